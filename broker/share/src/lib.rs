//! Share groups on this broker (KIP-932): share sessions, the share partitions of the partitions that it leads, and
//! the state stores of the partitions of `__share_group_state` that it leads.
//!
//! ```text
//! ShareFetch -> sessions -> Cursor -> log
//!                             | lock
//! acknowledge -------------> Hosted <- driver ==mesh==> state (coordinator runtime) -> __share_group_state
//!                                        `-> dead_letters -> the group's dead-letter topic
//! ```
//!
//! [`broker_coordinator_machine::share`] decides on locks, acknowledgements and fencing. Members belong to the group
//! coordinator. All state of one group lives in one state store, so one append serves all of the group's partitions.

#![forbid(unsafe_code)]

mod compaction;
mod cursor;
mod dead_letters;
mod decoded;
mod driver;
mod frame;
mod guard;
mod hosted;
mod inbox;
mod losses;
mod marks;
mod metrics;
mod offsets;
mod originals;
mod outcomes;
mod parked;
mod remote;
mod retention;
mod sessions;
mod settings;
mod state;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use broker_config::Config;
use broker_coordinator::Coordinators;
use broker_coordinator::runtime::Runtime;
use broker_coordinator_machine::GroupId;
use broker_coordinator_machine::share::{Acknowledgements, Refusal, Sessions};
use broker_metadata as metadata;
use broker_partition::leaders::Leaders;
use broker_partition::{Handle, Roster};
use broker_peer::Mesh;
use broker_runtime::clock::Clock;
use broker_runtime::telemetry::Telemetry;
use model::{Epoch, TopicPartition};
use parking_lot::{Mutex, RwLock};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

pub use self::cursor::{Budget, Cursor, Fetched};
pub use self::hosted::Applied;
use self::hosted::Hosted;
use self::losses::Losses;
use self::metrics::Metrics;
pub use self::originals::size_bytes;
pub use self::outcomes::{Outcomes, OutcomesListener};
pub use self::parked::{Parked, ParkedKey};
pub use self::sessions::Member;
use self::settings::Defaults;
pub use self::settings::Settings;
use self::state::State;
pub use self::state::TOPIC;

/// Share partitions that one broker has loaded. Each takes about 14 KiB.
static LOADED_MAX: std::sync::LazyLock<usize> = std::sync::LazyLock::new(|| {
    (broker_config::available::memory_bytes() / (64 << 10)).min(100_000)
});

/// The reason why a fetch or an acknowledgement failed for one partition.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("This broker does not lead the partition.")]
    NotLeader,
    #[error("The state of the share partition was altered or deleted.")]
    Unloaded,
    #[error("No member has fetched from the partition on this broker.")]
    NotLoaded,
    #[error("The group has no state for the partition, and is not a share group with members.")]
    NoMembers,
    #[error(
        "The group is declared as a consumer group that reads an inbox. Set spec.type to Share."
    )]
    FeedsInbox,
    #[error("The broker has loaded its limit of {} share partitions.", *LOADED_MAX)]
    TooManyLoaded,
    #[error("The acknowledgements were not written within share.coordinator.write.timeout.ms.")]
    WriteTimedOut,
    #[error(transparent)]
    Refused(#[from] Refusal),
    #[error("{0}")]
    Storage(String),
}

/// The parts of the broker that share groups use.
pub struct Parts {
    pub config: Arc<Config>,
    pub metadata: metadata::Handle,
    pub roster: Roster,
    pub mesh: Mesh,
    pub leaders: Leaders,
    pub groups: Coordinators,
}

/// Cheap to clone.
#[derive(Clone)]
pub struct Shares(Arc<Inner>);

struct Inner {
    config: Arc<Config>,
    metadata: metadata::Handle,
    roster: Roster,
    mesh: Mesh,
    leaders: Leaders,
    groups: Coordinators,
    stores: Runtime<State>,
    defaults: Defaults,
    /// `share.coordinator.write.timeout.ms`.
    write_timeout: Duration,
    clock: Clock,
    sessions: Mutex<Sessions<CancellationToken>>,
    hosted: RwLock<HashMap<(GroupId, TopicPartition), Arc<Hosted>>>,
    decoded: decoded::Decoded,
    outcomes_listener: std::sync::OnceLock<OutcomesListener>,
    metrics: Metrics,
    losses: Arc<Losses>,
}

impl Shares {
    /// Serves other brokers from now on. Must be called inside a runtime.
    pub fn start(parts: Parts, telemetry: &Telemetry) -> Self {
        let Parts {
            config,
            metadata,
            roster,
            mesh,
            leaders,
            groups,
        } = parts;
        let options = state::options(&config);
        let shares = Self(Arc::new(Inner {
            write_timeout: options.append_timeout,
            stores: Runtime::start((), options, metadata.clone(), roster.clone()),
            defaults: Defaults::of(&config),
            clock: Clock::start(),
            sessions: Mutex::new(Sessions::new(
                config.setting_or("group.share.max.share.sessions", 2_000),
            )),
            hosted: RwLock::default(),
            decoded: decoded::Decoded::default(),
            outcomes_listener: std::sync::OnceLock::new(),
            metrics: Metrics::default(),
            losses: Arc::new(Losses::new(metadata.clone())),
            config,
            metadata,
            roster,
            mesh,
            leaders,
            groups,
        }));
        let (mesh, served) = (&shares.0.mesh, shares.clone());
        mesh.serve_questions(move |request| served.clone().answer(request));
        shares
            .0
            .groups
            .attach_share_state(Arc::new(offsets::StateHandle(Arc::downgrade(&shares.0))));
        metrics::register(telemetry, &shares.0);
        tokio::spawn(inbox::supervise(Arc::downgrade(&shares.0)));
        tokio::spawn(guard::supervise(Arc::downgrade(&shares.0)));
        shares
    }

    /// The group's configs as of now.
    pub fn settings(&self, group: &GroupId) -> Settings {
        self.0.defaults.settings(&self.0.metadata.image(), group)
    }

    /// Begins a fetch of one partition. The first cursor of a share partition starts to load it.
    ///
    /// # Errors
    /// [`Error::NotLeader`], [`Error::TooManyLoaded`].
    pub fn cursor(&self, group: &GroupId, replica: Handle) -> Result<Cursor, Error> {
        let (partition, epoch) = (replica.partition(), leader_epoch(&replica)?);
        let is_current =
            |hosted: &Arc<Hosted>| hosted.leader_epoch >= epoch && hosted.closed().is_none();
        if let Some(hosted) = self.find(group, partition).filter(is_current) {
            return Ok(Cursor::new(self.clone(), hosted, replica));
        }
        let key = (group.clone(), partition);
        let mut all = self.0.hosted.write();
        let hosted = match all.get(&key).cloned() {
            Some(hosted) if is_current(&hosted) => hosted,
            None if all.len() >= *LOADED_MAX => return Err(Error::TooManyLoaded),
            earlier => {
                if let Some(earlier) = earlier {
                    earlier.close(Error::NotLeader);
                }
                let hosted = Arc::new(Hosted::new(
                    group.clone(),
                    partition,
                    epoch,
                    self.0.metrics.clone(),
                    self.0.losses.clone(),
                ));
                all.insert(key, hosted.clone());
                tokio::spawn(driver::run(self.clone(), hosted.clone()));
                hosted
            }
        };
        drop(all);
        Ok(Cursor::new(self.clone(), hosted, replica))
    }

    /// Applies a member's acknowledgements for one partition, all or none.
    ///
    /// # Errors
    /// See [`Error`]. Nothing was applied.
    pub fn acknowledge(
        &self,
        member: &Member,
        replica: &Handle,
        acknowledgements: &Acknowledgements,
        settings: &Settings,
    ) -> Result<Applied, Error> {
        leader_epoch(replica)?;
        let hosted = self
            .find(&member.key.group, replica.partition())
            .ok_or(Error::NotLoaded)?;
        let now_ms = self.0.clock.now_ms();
        let applied = hosted.change(|partition| {
            let applied = partition.acknowledge(
                &member.key.member,
                acknowledgements,
                &settings.rules,
                now_ms,
            );
            // A repeated acknowledgement changes nothing, and still waits for the write of the first.
            applied.map(|()| partition.version())
        });
        let version = applied.ok_or_else(|| hosted.closed().unwrap_or(Error::NotLoaded))??;
        Ok(Applied {
            hosted,
            version,
            deadline: Instant::now() + self.0.write_timeout,
        })
    }

    /// Counts as a use of the share partition.
    fn find(&self, group: &GroupId, partition: TopicPartition) -> Option<Arc<Hosted>> {
        let hosted = self
            .0
            .hosted
            .read()
            .get(&(group.clone(), partition))?
            .clone();
        hosted.is_used.store(true, Ordering::Relaxed);
        Some(hosted)
    }

    /// Removes a closed share partition, unless a newer one has taken its place.
    fn unlist(&self, closed: &Arc<Hosted>) {
        let key = (closed.group.clone(), closed.partition);
        let mut all = self.0.hosted.write();
        if all
            .get(&key)
            .is_some_and(|listed| Arc::ptr_eq(listed, closed))
        {
            all.remove(&key);
        }
    }
}

fn leader_epoch(replica: &Handle) -> Result<Epoch, Error> {
    let progress = *replica.progress().borrow();
    progress
        .leading
        .then_some(progress.leader_epoch)
        .ok_or(Error::NotLeader)
}
