//! Has a queue that is fed from a topic go on elsewhere in it: what was consumed comes again, or what waits is
//! left out. Has a queue that retains deliver again what was acknowledged.

use std::collections::BTreeMap;

use broker_partition::leaders::Gone;
use futures::future::try_join_all;
use machine::metadata::image::{Queue, QueueKind};
use machine::metadata::topology::retention;
use model::TopicPartition;

use super::Queues;
use super::quorum::command::Command;
use super::quorum::feeder;
use super::quorum::retention::Recall;
use super::quorum::source::Source;
use super::stream::{Start, first};

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RewindError {
    #[error(
        "the queue retains nothing and is fed from no topic; declare a quorum queue with the argument x-retain or x-source-topic"
    )]
    NotFed,
    #[error("the queue has a ledger; use millrace ledger replay, which does not repeat effects")]
    HasLedger,
    #[error("the topic that the queue is fed from does not exist")]
    NoTopic,
    #[error("the queue is deleted, or its shard took the command from nobody")]
    NotFound,
}

impl From<Gone> for RewindError {
    fn from(_: Gone) -> Self {
        Self::NoTopic
    }
}

impl Queues {
    /// Feeds the queue from `start` on. Waits until the shard and each partition have a leader.
    ///
    /// A queue that is fed from a topic drops what waits in it. One that retains keeps that, which is nowhere else,
    /// and gets behind it what it has retained until now. What consumers hold stays theirs.
    ///
    /// # Errors
    /// [`RewindError`].
    pub async fn rewind(&self, queue: &Queue, start: Start) -> Result<(), RewindError> {
        let QueueKind::Quorum { shard } = queue.kind else {
            return Err(RewindError::NotFed);
        };
        let image = self.links.image();
        if broker_contract::Stamper::of_queue(self.checks(), &image, queue).is_some() {
            return Err(RewindError::HasLedger);
        }
        let retains = retention::topic_of(&image, queue).is_some();
        if !retains && !feeder::is_fed(queue) {
            return Err(RewindError::NotFed);
        }
        let leaders = self.links.streams().ok_or(RewindError::NoTopic)?.leaders();
        let (topic, partitions) = feeder::source(&image, queue).ok_or(RewindError::NoTopic)?;
        let place = |partition| TopicPartition { topic, partition };
        let command = if retains {
            // The end first: from `next` on nothing is recalled, whatever is acknowledged meanwhile.
            let end = leaders.ends(place(0)).await?.end.0;
            let from = first(leaders, place(0), start).await?.0;
            let queue = queue.id;
            Command::Recall(Recall { queue, from, end })
        } else {
            let cursors = (0..partitions).map(|partition| async move {
                let from = first(leaders, place(partition), start).await?;
                Ok::<_, Gone>((partition, from.0))
            });
            let cursors = try_join_all(cursors).await?.into_iter().collect();
            Command::Rewind(BTreeMap::from([(queue.id, Source { topic, cursors })]))
        };
        match self.links.command(shard, command.encode()).await {
            Some(reply) if *reply == [1] => Ok(()),
            _ => Err(RewindError::NotFound),
        }
    }
}
