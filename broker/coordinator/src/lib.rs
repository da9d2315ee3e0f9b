//! Group coordination on this broker: a shard per partition of `__consumer_offsets` led here, and the
//! lag of the groups that are coordinated here.
//!
//! Owns loading, appending and answering. What a group does is decided in [`broker_coordinator_machine`]; what
//! clients see of it is the fronts' business. The coordinators of transactions and of share state use the same [`runtime`].
//!
//! ```text
//! front ── submit / query ──> runtime (a shard by the group's partition) ──> groups ──> broker_coordinator_machine
//! lag: every interval, committed offsets of the shards against the log ends their leaders tell
//! ```
#![deny(unsafe_code)]

mod cluster;
mod config;
mod copied;
mod groups;
mod lag;
mod listing;
mod metrics;
mod offsets;
mod partitions;
mod record;
mod remote;
mod retry;
pub mod runtime;
mod share_hook;
mod stored;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use broker_coordinator_machine::{Command, GroupId, Listed, Reply, State};
use broker_metadata as metadata;
use broker_partition as partition;
use broker_peer::{Mesh, Service};
use broker_runtime::clock;
use broker_runtime::telemetry::Telemetry;
use model::BrokerId;
use model::batch::txn::Marker;
use tokio::sync::watch;

pub use cluster::Timeouts;
pub use config::Config;
pub use copied::{Arrival, OffsetSource};
pub use groups::TOPIC as OFFSETS_TOPIC;
pub use lag::{NAME_PRODUCERS, Report};
pub use listing::Incomplete;
pub use metrics::is_dead_letter;
pub use offsets::{Existing, ResetError, is_start_from};
pub use partitions::{by_topic, of_topic};
pub use retry::retry_while_unavailable;
pub use share_hook::{ClosedGroup, ShareState};
pub use stored::StoredOffsets;

use groups::{Groups, Input};
use runtime::Runtime;
use share_hook::AttachedState;

/// Why a coordinator did not answer. The request may or may not have had its effect; clients ask again.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unavailable {
    #[error("the coordinator is loading its state")]
    Loading,
    #[error("another broker is the coordinator")]
    NotCoordinator,
    #[error("no coordinator can take requests now")]
    NotAvailable,
}

/// Why a group was not deleted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DeleteError {
    #[error("there is no such group")]
    NotFound,
    #[error("the group has members")]
    HasMembers,
    #[error(transparent)]
    Unavailable(#[from] Unavailable),
}

/// The coordinators of this broker. Cheap to clone.
#[derive(Clone)]
pub struct Coordinators(Arc<Inner>);

struct Inner {
    config: Config,
    metadata: metadata::Handle,
    roster: partition::Roster,
    mesh: Mesh,
    groups: Runtime<Groups>,
    /// The newest measure of lag, and who waits for the next.
    report: watch::Sender<Arc<Report>>,
    share_state: AttachedState,
    leaders: std::sync::OnceLock<partition::leaders::Leaders>,
    offset_source: std::sync::OnceLock<std::sync::Weak<dyn OffsetSource>>,
}

impl Coordinators {
    /// Follows the roster from now on: coordinates what is led here.
    pub fn start(
        config: Config,
        metadata: metadata::Handle,
        roster: partition::Roster,
        mesh: Mesh,
        telemetry: &Telemetry,
    ) -> Self {
        let share_state = AttachedState::default();
        let groups = Runtime::start(
            (
                config.clone(),
                metrics::evicted_producers(telemetry),
                share_state.clone(),
            ),
            config.options(),
            metadata.clone(),
            roster.clone(),
        );
        let coordinators = Self(Arc::new(Inner {
            config,
            metadata,
            roster,
            mesh: mesh.clone(),
            groups,
            report: watch::Sender::default(),
            share_state,
            leaders: std::sync::OnceLock::new(),
            offset_source: std::sync::OnceLock::new(),
        }));
        mesh.serve(
            Service::Coordinator,
            Arc::new(remote::Server::new(coordinators.clone())),
        );
        metrics::register(telemetry, &coordinators);
        tokio::spawn(lag::monitor(Arc::downgrade(&coordinators.0)));
        coordinators
    }

    /// Has the group's coordinator, if that is this broker, carry out `command`. A refusal by the group
    /// is a [`Reply`]. Joins and syncs are answered when the group is ready.
    pub async fn submit(&self, group: &GroupId, command: Command) -> Result<Reply, Unavailable> {
        if copied::is_join(&command) {
            self.before_join(group).await?;
        }
        self.0.groups.submit(group, Input::Group(command)).await
    }

    /// Ends a transaction in a partition of `__consumer_offsets` that this broker leads. The reply is [`Reply::Marker`].
    pub async fn write_marker(&self, partition: i32, marker: Marker) -> Result<Reply, Unavailable> {
        self.0
            .groups
            .submit_to(partition, Input::Marker(marker))
            .await
    }

    /// Looks at the groups beside `group` in its partition; answers once what was seen is committed.
    pub async fn query<T: Send + 'static>(
        &self,
        group: &str,
        look: impl FnOnce(&State) -> T + Send + 'static,
    ) -> Result<T, Unavailable> {
        self.0
            .groups
            .query(group, |groups| look(&groups.state))
            .await
    }

    /// Groups that are coordinated here, and whether some are still being loaded.
    pub async fn list(&self) -> (Vec<Listed>, Option<Unavailable>) {
        let look = |groups: &Groups| groups.state.list().collect::<Vec<_>>();
        let (listed, incomplete) = self.0.groups.each(look).await;
        (listed.into_iter().flatten().collect(), incomplete)
    }

    /// Who coordinates `group`. Makes the offsets topic when the first group asks.
    ///
    /// # Errors
    /// [`Unavailable::NotAvailable`] while there is no such topic or its partition has no leader.
    pub async fn find(&self, group: &str) -> Result<BrokerId, Unavailable> {
        self.0.groups.find(group).await
    }

    /// Makes the offsets topic, with the configs that offsets need, unless it is there.
    ///
    /// # Errors
    /// [`Unavailable::NotAvailable`] while too few brokers have registered to hold it.
    pub async fn ensure_offsets_topic(&self) -> Result<(), Unavailable> {
        self.0.groups.ensure_topic().await
    }

    /// Standing and lag of every group of the cluster, as of the last interval. Groups of brokers that
    /// do not answer are left out.
    pub async fn groups(&self) -> Vec<api::admin::Group> {
        remote::groups_of_all(&self.0.mesh, &self.0.metadata).await
    }

    /// The committed offsets of a group in a topic, by partition. Empty while its coordinator does not answer.
    pub async fn committed(&self, group: &str, topic: &str) -> Vec<(i32, i64)> {
        let Ok(coordinator) = self.0.groups.coordinator(group) else {
            return Vec::new();
        };
        remote::committed(&self.0.mesh, coordinator, group, topic)
            .await
            .unwrap_or_default()
    }

    /// Deletes a group without members and its offsets, whichever broker coordinates it.
    pub async fn delete(&self, group: &str) -> Result<(), DeleteError> {
        let image = self.0.metadata.image();
        if Runtime::<Groups>::topic(&image).is_none() {
            return Err(DeleteError::NotFound);
        }
        let coordinator = self.0.groups.coordinator(group)?;
        remote::delete(&self.0.mesh, coordinator, group).await
    }

    /// Standing and lag of the groups coordinated here, as of the last interval.
    pub fn report(&self) -> Arc<Report> {
        self.0.report.borrow().clone()
    }
}
