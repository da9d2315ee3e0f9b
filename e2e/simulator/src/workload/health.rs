//! A probe that writes to each broker, and compares refusals with the health that the brokers report.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use futures::future::{join_all, select};
use kafka_wire::ErrorCode;
use model::Offset;
use model::batch::Builder;
use simulated_os::{random, time, trace};

use super::Workload;
use crate::check::{self, ensure};
use crate::client::kafka::{Client, Error, Partition, topic};
use crate::world::{Phase, World};

pub(super) const WORKLOAD: Workload = Workload {
    name: "health",
    settings: &[],
    bounds: &[],
    expects: &["health: refused write", "health: reported problem"],
    excuses: &[],
    run: |world| Box::pin(run(world)),
};

/// For the cluster to notice a failure, and to tell each broker.
const PATIENCE: Duration = Duration::from_secs(15);
const WRITE_WAIT: Duration = Duration::from_secs(2);

/// By broker and kind of refusal: the first refusal since which the broker has reported full health, and no write has passed.
type Disagreements = BTreeMap<(i32, Refusal), Duration>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Refusal {
    /// A slow follower causes these until it leaves the ISR.
    Timeout,
    Other,
}

async fn run(world: Rc<World>) {
    let partitions = create(&world).await;
    let healing = world.await_phase(Phase::Healing);
    select(Box::pin(watch(&world, &partitions)), Box::pin(healing)).await;
}

/// Each broker leads one of the partitions at first.
pub(super) async fn create(world: &World) -> Vec<Partition> {
    topic::create(world, "probe", world.cluster.brokers.len() as i32, &[]).await
}

/// It never ends.
pub(super) async fn watch(world: &World, partitions: &[Partition]) {
    join_all(partitions.iter().map(|partition| probe(world, partition))).await;
}

async fn probe(world: &World, partition: &Partition) {
    let mut client = Client::new(&world.cluster, "probe");
    let mut disagreements = Disagreements::new();
    loop {
        time::sleep(random::millis(500..=3_000)).await;
        let refusal = match time::timeout(WRITE_WAIT, write(&mut client, partition)).await {
            Some(Ok(_)) => {
                disagreements.clear();
                continue;
            }
            Some(Err(Error::Code(ErrorCode::RequestTimedOut))) => Some(Refusal::Timeout),
            Some(Err(Error::Code(code))) => {
                trace::note("health", format_args!("{partition} refuses with {code:?}"));
                Some(Refusal::Other)
            }
            // The fault may lie between the client and the cluster.
            None | Some(Err(Error::Unanswered)) => None,
        };
        client.forget_leader(partition);
        compare(world, partition, refusal, &mut disagreements).await;
    }
}

async fn write(client: &mut Client, partition: &Partition) -> Result<i64, Error> {
    let mut batch = Builder::new(Offset(0));
    batch.push(time::wall_ms(), None, Some(b"probe"));
    let batch = batch.build().expect("it has a record");
    client.produce(partition, batch).await
}

async fn compare(
    world: &World,
    partition: &Partition,
    refusal: Option<Refusal>,
    disagreements: &mut Disagreements,
) {
    let (brokers, refused_at) = (&world.cluster.brokers, time::now());
    let reports = brokers.iter().map(|broker| broker.check_health());
    let reports = join_all(reports.map(|report| time::timeout(WRITE_WAIT, report))).await;
    for (broker, report) in brokers.iter().zip(reports) {
        if report != Some(Ok(())) {
            check::count("health: reported problem");
            disagreements.retain(|(id, _), _| *id != broker.id);
        } else if let Some(refusal) = refusal {
            check::count("health: refused write");
            let since = disagreements.entry((broker.id, refusal));
            let lasts = refused_at - *since.or_insert(refused_at);
            ensure!(
                lasts < patience(world, refusal),
                "health agrees with the clients",
                "{} has reported full health for {lasts:?}, while {partition} refused writes ({refusal:?})",
                broker.host.name
            );
        }
    }
}

fn patience(world: &World, refusal: Refusal) -> Duration {
    match refusal {
        Refusal::Timeout => PATIENCE + world.scenario.duration("replica.lag.time.max.ms", 30_000),
        Refusal::Other => PATIENCE,
    }
}
