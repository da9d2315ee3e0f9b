//! Lets a declare wait until a queue that is fed from a topic knows where in it it begins. Its leader finds that out by itself:
//! a record that is written before then is not `next` any more, and would be passed over.

use std::time::Duration;

use futures::FutureExt;
use futures::future::select_ok;
use machine::metadata::image::{Queue, QueueKind};

use super::Queues;
use super::quorum::feeder;
use crate::clock::timeout;

/// How long a declare waits. That a shard or a partition has no leader is no reason why it should fail.
pub(super) const TIMEOUT: Duration = Duration::from_secs(5);

impl Queues {
    /// Ends when records that are written from now on come into the queue, or after five seconds. At once for a queue that
    /// does not begin at the end of a topic.
    pub async fn await_beginning(&self, queue: &Queue) {
        let QueueKind::Quorum { shard } = queue.kind else {
            return;
        };
        if !feeder::begins_at_the_end(queue) {
            return;
        }
        let image = self.links.image();
        let members = image
            .shards
            .get(&shard)
            .map(|shard| shard.members.as_slice());
        let Some(members @ [_, ..]) = members else {
            return;
        };
        let asked = members.iter().map(|member| {
            let has_begun = self.links.has_begun(shard, *member, queue.id);
            has_begun
                .map(|has_begun| has_begun.then_some(()).ok_or(()))
                .boxed()
        });
        if !matches!(timeout(TIMEOUT, select_ok(asked)).await, Ok(Ok(_))) {
            tracing::warn!(queue = %queue.name, "a queue has not begun with its topic yet, and passes over what is written until it has");
        }
    }
}
