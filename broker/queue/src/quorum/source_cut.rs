//! Takes the cursor of a fed queue back when an unclean election has cut its partition.
//!
//! The feeder notices such a cut only while it reads. A full queue does not read, and would skip the new records that reuse the offsets.

use std::collections::BTreeMap;
use std::sync::Arc;

use broker_raft::Group;
use model::TopicPartition;
use tokio::sync::watch;

use super::command::Command;
use super::feeder;
use super::source::{Fed, Feed, Part};
use crate::links::Links;
use crate::protocol::QueueId;

/// Compares each cursor with the end of its log, once in each leader epoch, for as long as it is polled.
pub(super) async fn watch(
    id: QueueId,
    fills: watch::Receiver<Fed>,
    group: Group,
    links: Arc<Links>,
) -> Option<()> {
    let mut images = links.images()?;
    let queue = fills.borrow().queues.get(&id)?.queue.clone();
    feeder::is_fed(&queue).then_some(())?;
    links.streams_started().await;
    let leaders = links.streams()?.leaders();
    let mut compared = BTreeMap::new();
    loop {
        let image = images.borrow_and_update().clone();
        // Every broker knows the question for a log's end from this level on.
        let source = feeder::source(&image, &queue).filter(|_| image.has_forced_recovery());
        let topic = source.and_then(|(topic, _)| image.topics.get(&topic).cloned());
        drop(image);
        for (number, partition) in (0..).zip(topic.iter().flat_map(|topic| &topic.partitions)) {
            let (topic, epoch) = (topic.as_ref()?.id, partition.leader_epoch);
            if partition.leader.is_none()
                || compared.insert(number, (topic, epoch)) == Some((topic, epoch))
            {
                continue;
            }
            // Read before the end is, so that a cursor which has moved on is not taken for one beyond it.
            let cursor = {
                let fills = fills.borrow();
                let source = &fills.queues.get(&id)?.source;
                source
                    .cursors
                    .get(&number)
                    .copied()
                    .filter(|_| source.topic == topic)
            };
            let place = TopicPartition {
                topic,
                partition: number,
            };
            if let Some(cursor) = cursor
                && let Ok(end) = leaders.log_end(place).await
                && end.0 < cursor
            {
                let part = Part {
                    partition: number,
                    from: Some(cursor),
                    to: end.0,
                    messages: Vec::new(),
                };
                let feed = Feed {
                    queue: id,
                    topic,
                    parts: vec![part],
                };
                // If this fails, the feeder has moved the cursor, or the shard's next leader compares again.
                let _moved = group.propose(Command::Feed(feed).encode()).await;
                tracing::warn!(queue = %queue.name, partition = number, cursor, end = end.0, "the source partition has lost records, so the queue goes back to its end");
            }
        }
        images.changed().await.ok()?;
    }
}
