//! Makes the declare of a fed queue wait until the queue knows its start offsets in the source topic.
//!
//! The shard's leader looks the offsets up after the queue is made. A record that is written before that lies below the
//! end of the topic, and never enters the queue. So a declare succeeds only after the look-up.

use std::sync::Arc;
use std::time::Duration;

use broker_runtime::clock::{sleep, timeout};
use futures::FutureExt;
use futures::future::select_all;
use machine::metadata::image::{Image, Queue, QueueKind};

use super::Queues;
use super::quorum::feeder;

/// How long a declare waits for leaders of the shard and of the topic's partitions.
pub(super) const TIMEOUT: Duration = Duration::from_secs(15);
/// Pause before a member that does not carry the shard yet, or was not reached, is asked again.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// The queue exists, and records that are written now may not enter it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "queue '{0}' has no start offset yet: it, or a partition of its source topic, has no leader; declare it again before you produce"
)]
pub struct NotBegun(Arc<str>);

impl Queues {
    /// Returns when every record that is written from now on enters the queue. Returns at once for a queue that is not
    /// fed from a topic, starts at its first record, or has been deleted.
    ///
    /// # Errors
    /// [`NotBegun`] after 15 seconds.
    pub async fn await_beginning(&self, queue: &Queue) -> Result<(), NotBegun> {
        let (QueueKind::Quorum { shard }, Some(mut images)) = (queue.kind, self.links.images())
        else {
            return Ok(());
        };
        let image = self.links.image();
        if !feeder::start_depends_on_time(&image, queue) {
            return Ok(());
        }
        let members = image.shards.get(&shard).into_iter();
        let members = members.flat_map(|shard| shard.members.iter().copied());
        let mut ends = Vec::new();
        for member in members {
            let begun = async move {
                while !self.links.has_begun(shard, member, queue.id).await {
                    sleep(RETRY_INTERVAL).await;
                }
            };
            ends.push(begun.boxed());
        }
        let is_deleted = |image: &Arc<Image>| {
            let vhost = image.vhosts.get(&queue.vhost);
            let there = vhost.and_then(|vhost| vhost.queues.get(&queue.name));
            there.is_none_or(|there| there.id != queue.id)
        };
        ends.push(async move { drop(images.wait_for(is_deleted).await) }.boxed());
        let ended = timeout(TIMEOUT, select_all(ends)).await;
        if ended.is_err() {
            return Err(NotBegun(queue.name.clone()));
        }
        Ok(())
    }
}
