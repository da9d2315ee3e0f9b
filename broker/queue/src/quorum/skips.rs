//! Counts the records of its topic that a fed queue never gets: deleted ones, and ones that are too large for the shard.
//!
//! From level 11 on, the command that moves the cursor also adds to the queue's replicated count, so each record counts once.
//! Below it, only the metric of the leader that moved the cursor has the count.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use broker_raft::Group;
use bytes::Bytes;
use machine::metadata::image::Queue;
use machine::queue::{Config, Kind};
use model::{Offset, TopicId, TopicPartition};
use tokio::sync::watch;

use super::Shard;
use super::command::Command;
use super::source::{Fed, Feed, Fill, Part};
use crate::dead_letter::{Dead, oversized};
use crate::links::Links;
use crate::message::Reason;
use crate::metrics::{Labels, Metrics};

/// From this level on shards know [`Command::Skip`].
pub(super) const LEVEL: i16 = 11;

impl Shard {
    /// Answers as [`Shard::feed`] does.
    pub(super) fn skip(&mut self, feed: Feed, records: u64, now_ms: i64) -> Bytes {
        let id = feed.queue;
        let reply = self.feed(feed, now_ms);
        if let Some(hosted) = self.state.queues.get_mut(&id).filter(|_| *reply == [1]) {
            hosted.skipped_records = hosted.skipped_records.saturating_add(records);
        }
        reply
    }
}

/// Moves the cursors of one queue past such records, on the leader of its shard.
pub(super) struct Skips {
    queue: Arc<Queue>,
    fills: watch::Receiver<Fed>,
    group: Group,
    links: Arc<Links>,
    metrics: Metrics,
    /// Skipped by this leader below [`LEVEL`].
    unreplicated: AtomicU64,
}

impl Skips {
    pub(super) fn new(
        queue: Arc<Queue>,
        fills: watch::Receiver<Fed>,
        group: Group,
        links: Arc<Links>,
        metrics: Metrics,
    ) -> Self {
        Self {
            queue,
            fills,
            group,
            links,
            metrics,
            unreplicated: AtomicU64::new(0),
        }
    }

    /// Brings the queue's metric up to date.
    pub(super) fn export(&self) {
        let replicated = self.fill().and_then(|fill| fill.skipped_records);
        let unreplicated = self.unreplicated.load(Ordering::Relaxed);
        let records = unreplicated.saturating_add(replicated.unwrap_or(0));
        let labels = Labels::of(&self.queue);
        self.metrics.set_source_skipped(&labels, Some(records));
    }

    /// Moves a cursor to the `start` of its partition. False if the cursor is elsewhere, or the shard has another leader.
    pub(super) async fn deleted(&self, place: TopicPartition, cursor: i64, start: Offset) -> bool {
        let part = Part {
            partition: place.partition,
            from: Some(cursor),
            to: start.0,
            messages: Vec::new(),
        };
        let records = start.0.abs_diff(cursor);
        let has_moved = self.pass(place.topic, part, records).await;
        if has_moved {
            let Queue { vhost, name, .. } = &*self.queue;
            tracing::warn!(%vhost, queue = %name, partition = place.partition, cursor, records, "records of the source topic were deleted before the queue took them");
        }
        has_moved
    }

    /// Moves a cursor past the only message of `part`, once its dead letter is confirmed. The record counts as skipped unless the
    /// letter has its body. Answers as [`Self::deleted`] does.
    pub(super) async fn too_large(&self, topic: TopicId, mut part: Part) -> bool {
        let (Some((offset, message)), Some(fill)) = (part.messages.pop(), self.fill()) else {
            return false;
        };
        let (partition, bytes) = (part.partition, message.size());
        if fill.source.topic != topic || fill.source.cursors.get(&partition) != part.from.as_ref() {
            return false;
        }
        let (config, _) = Config::fitting(Kind::Quorum, &fill.queue.arguments);
        let now_ms = broker_runtime::clock::wall_ms();
        let dead = Dead::new(&fill.queue, &config, message, Reason::MaxLen, now_ms, 0);
        let Some(letter) = oversized::publish(&self.links, &self.metrics, dead).await else {
            return false;
        };
        let records = u64::from(letter != oversized::Letter::Whole);
        let has_moved = self.pass(topic, part, records).await;
        if has_moved {
            let Queue { vhost, name, .. } = &*self.queue;
            tracing::warn!(%vhost, queue = %name, partition, offset, bytes, dead_letter = ?letter, "a record of the source topic is too large for the queue's shard; raise millrace.wal.file.bytes");
        }
        has_moved
    }

    async fn pass(&self, topic: TopicId, part: Part, records: u64) -> bool {
        let feed = Feed {
            queue: self.queue.id,
            topic,
            parts: vec![part],
        };
        let (command, unreplicated) = match self.fill().and_then(|fill| fill.skipped_records) {
            Some(_) => (Command::Skip { feed, records }, 0),
            None => (Command::Feed(feed), records),
        };
        let reply = self.group.propose(command.encode()).await;
        let has_moved = reply.is_ok_and(|reply| *reply == [1]);
        if has_moved {
            self.unreplicated.fetch_add(unreplicated, Ordering::Relaxed);
            self.export();
        }
        has_moved
    }

    fn fill(&self) -> Option<Fill> {
        self.fills.borrow().queues.get(&self.queue.id).cloned()
    }
}

impl Drop for Skips {
    fn drop(&mut self) {
        let labels = Labels::of(&self.queue);
        self.metrics.set_source_skipped(&labels, None);
    }
}
