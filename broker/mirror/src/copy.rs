//! Copies the source's batches into the mirrors that this broker leads.
//!
//! ```text
//! image ──> roster ──> router (one for each link) ──> fetcher (one for each broker of the source) ──> partition's driver
//!                         ^───── a partition that needs a new leader or a new check ─────┘
//! ```
//!
//! The end of the local log is the only position. The copier stops a mirror itself, with every cause but
//! [`Cause::Deleted`](machine::metadata::link::Cause::Deleted). The controller has these parts in the other phases:
//!
//! - **Promoting.** When its checks pass, the controller calls [`Copier::seal`] on each leader. It promotes only if every
//!   answer [is settled](PartitionProgress::is_settled) at the source's end. Without the seal, a stray write at the source
//!   could be copied behind the offsets of promotion.
//! - **FailingOver.** The leaders abort the open transactions by themselves, also without a link. The controller waits until
//!   every partition is settled, and promotes at the partitions' `log_end`.
//! - **Resyncing.** No replica is truncated: a manifest in the object store is never cut, and an absent replica could bring
//!   the records back. The copier only stops. To discard records, the controller deletes the topic and creates the
//!   mirror again under a new topic id.

mod assignment;
mod comparison;
mod cursor;
mod entries;
mod fetcher;
mod halt;
mod joining;
mod peer;
mod progress;
mod roster;
mod router;
mod session;
#[cfg(test)]
mod testing;
mod verify;

use std::collections::HashMap;
use std::sync::Arc;

use broker_partition::Roster;
use futures::future::{BoxFuture, join_all};
use machine::metadata::image::Image;
use model::{BrokerId, TopicId, TopicPartition};
use parking_lot::Mutex;
use tokio::task::coop::unconstrained;
use tokio_util::sync::CancellationToken;

use crate::forward::Forwarder;
use crate::sources::Sources;
use assignment::Assignment;

pub use progress::{PartitionProgress, Transaction, Verified};
pub use verify::Extent;

pub struct Parts {
    pub this: BrokerId,
    pub config: Arc<broker_config::Config>,
    pub metadata: broker_metadata::Handle,
    pub roster: Roster,
    pub sources: Sources,
    pub forwarder: Forwarder,
}

/// Cheap to clone.
#[derive(Clone)]
pub struct Copier(Arc<Shared>);

struct Shared {
    parts: Parts,
    /// The partitions that are to be copied now.
    assignments: Mutex<HashMap<TopicPartition, Arc<Assignment>>>,
}

impl Copier {
    /// The future copies until `stop`.
    pub fn start(parts: Parts, stop: CancellationToken) -> (Self, BoxFuture<'static, ()>) {
        let shared = Arc::new(Shared {
            parts,
            assignments: Mutex::default(),
        });
        let following = roster::follow(shared.clone());
        let running = async move {
            stop.run_until_cancelled(following).await;
        };
        (Self(shared), Box::pin(running))
    }

    /// The partitions of the link's unpromoted mirrors that this broker leads. The link may be deleted.
    pub async fn progress(&self, link: &str) -> Vec<PartitionProgress> {
        let image = self.0.parts.metadata.image();
        let of_link = image.links.mirrors.iter();
        let of_link = of_link.filter(|(_, mirror)| &*mirror.link == link);
        let topics: Vec<TopicId> = of_link.map(|(id, _)| *id).collect();
        self.describe(&image, &topics, false).await
    }

    /// As [`Self::progress`] for these topics. Those that are being promoted first stop copying, until that phase ends.
    /// The caller may repeat it until the answers are settled.
    pub async fn seal(&self, topics: &[TopicId]) -> Vec<PartitionProgress> {
        let image = self.0.parts.metadata.image();
        self.describe(&image, topics, true).await
    }

    /// Compares a partition that this broker leads with the source. Reading both logs whole can take long.
    pub fn verify(&self, partition: TopicPartition, extent: Extent) -> BoxFuture<'_, Verified> {
        Box::pin(verify::verify(&self.0.parts, partition, extent))
    }

    async fn describe(
        &self,
        image: &Image,
        topics: &[TopicId],
        seal: bool,
    ) -> Vec<PartitionProgress> {
        let mirrors = topics
            .iter()
            .filter(|id| image.links.mirror(**id).is_some());
        let mut described = Vec::new();
        for topic in mirrors.filter_map(|id| image.topics.get(id)) {
            for (number, agreed) in (0..).zip(&topic.partitions) {
                if agreed.leader == Some(self.0.parts.this) {
                    let partition = TopicPartition {
                        topic: topic.id,
                        partition: number,
                    };
                    described.push(self.describe_one(partition, seal));
                }
            }
        }
        // Within its budget the task would poll all answers again for each 128 that it takes.
        let described = unconstrained(join_all(described)).await;
        described.into_iter().flatten().collect()
    }

    async fn describe_one(
        &self,
        partition: TopicPartition,
        seal: bool,
    ) -> Option<PartitionProgress> {
        let parts = &self.0.parts;
        let forwards_in_flight = parts.forwarder.in_flight(partition);
        let state = parts.roster.get(partition)?.mirror_state(seal).await?;
        let mut progress = PartitionProgress::of(partition, state);
        progress.forwards_in_flight = forwards_in_flight;
        if let Some(assignment) = self.0.assignments.lock().get(&partition) {
            assignment.report(&mut progress);
        }
        Some(progress)
    }
}
