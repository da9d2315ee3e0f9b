//! The faults of a scenario: their kinds, when they strike, and which broker they hit.

mod flip;
mod loss;
mod store;
mod strike;

use std::time::Duration;

use clap::ValueEnum;
use fastrand::Rng;
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use simulated_os::{time, trace};

use crate::cluster::{Broker, Cluster};
use crate::world::World;

/// A fault strikes without its event after this wait.
const EVENT_WAIT: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Kind {
    Kill,
    KillAll,
    /// SIGTERM
    Restart,
    Pause,
    PowerLoss,
    /// Only one broker loses power, unless the scenario syncs each batch
    PowerLossAll,
    LostDisk,
    OldDisk,
    /// In any file but the log of a classic queue
    FlippedBit,
    FullDisk,
    FailingSyncs,
    SlowSyncs,
    /// One direction between two brokers
    Cut,
    /// From the other brokers, but not from clients
    Isolation,
    /// The broker hears no other broker
    Deafness,
    /// No other broker hears it
    Muteness,
    /// The broker's answers do not reach the clients
    LostAnswers,
    SlowNetwork,
    Reset,
    /// Some connections to the broker stall, and new ones overtake them
    LateRequests,
    ClockStep,
    /// For one broker or for all
    StoreOutage,
    /// The store answers with 5xx
    StoreErrors,
    LostStoreAnswers,
    /// An upload takes effect after its broker has given it up
    LatePuts,
    /// They are put back afterwards
    MissingObjects,
    /// They are put back afterwards
    DamagedObjects,
    /// An object that the brokers can write again is removed or damaged for good
    LostObject,
    /// While the brokers still have each record. An administrator then begins a new timeline
    EmptiedStore,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Fault {
    pub(crate) kind: Kind,
    /// Since the cluster has formed.
    pub(crate) at_ms: u64,
    pub(crate) after: Event,
    /// Modulo the number of brokers.
    pub(crate) broker: usize,
    pub(crate) lasts_ms: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Event {
    Nothing,
    /// The broker has begun a sync.
    Sync,
    /// Any broker has logged a line, such as that of an election. The fault hits that broker.
    LogLine,
    /// A client has noted an answer.
    Answer,
}

/// Each seed has only some kinds, so that those meet each other often.
pub(crate) fn draw(rng: &mut Rng, load_ms: u64, has_store: bool, only: &[Kind]) -> Vec<Fault> {
    let mut kinds = Kind::value_variants().to_vec();
    kinds.retain(|kind| !store::KINDS.contains(kind));
    rng.shuffle(&mut kinds);
    kinds.truncate(rng.usize(2..=8));
    if has_store {
        let count = rng.usize(1..=4);
        kinds.extend(rng.choose_multiple(store::KINDS, count));
    }
    let kinds = if only.is_empty() { &kinds } else { only };
    let mut faults: Vec<_> = (0..load_ms / rng.u64(1_500..=5_000))
        .map(|_| Fault {
            kind: kinds[rng.usize(..kinds.len())],
            at_ms: rng.u64(..load_ms),
            after: [Event::Sync, Event::LogLine, Event::Answer]
                .get(rng.usize(..6))
                .copied()
                .unwrap_or(Event::Nothing),
            broker: rng.usize(..60),
            lasts_ms: match rng.u8(..40) {
                0 => rng.u64(30_000..=130_000),
                1..6 => rng.u64(5_000..=30_000),
                6..22 => rng.u64(700..=5_000),
                _ => rng.u64(..=700),
            },
        })
        .collect();
    faults.sort_by_key(|fault| fault.at_ms);
    faults
}

/// Returns when the last fault has ended.
pub(crate) async fn inject_all(world: &World) {
    let began = time::now();
    let end = began + Duration::from_millis(world.scenario.load_ms);
    join_all(world.scenario.faults.iter().map(|fault| async move {
        time::sleep_until(began + Duration::from_millis(fault.at_ms)).await;
        match store::KINDS.contains(&fault.kind) {
            true => store::strike(world, fault, end).await,
            false => strike::strike(world, fault, end).await,
        }
    }))
    .await;
    time::sleep_until(end).await;
}

impl Fault {
    /// Waits for the event, and returns the broker to hit.
    async fn await_event<'a>(&self, cluster: &'a Cluster) -> &'a Broker {
        let drawn = &cluster.brokers[self.broker % cluster.brokers.len()];
        let logger = |line: &trace::Line| {
            cluster
                .brokers
                .iter()
                .find(|broker| broker.host.name == line.source)
        };
        let event = async {
            match self.after {
                Event::Nothing => {}
                Event::Sync => drawn.host.disk.next_sync().await,
                Event::LogLine => {
                    return logger(&trace::next_line(|line| logger(line).is_some()).await);
                }
                Event::Answer => drop(
                    trace::next_line(|line| logger(line).is_none() && &*line.source != "fault")
                        .await,
                ),
            }
            None
        };
        time::timeout(EVENT_WAIT, event)
            .await
            .flatten()
            .unwrap_or(drawn)
    }
}

impl std::fmt::Display for Kind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(
            self.to_possible_value()
                .expect("no kind is hidden")
                .get_name(),
        )
    }
}
