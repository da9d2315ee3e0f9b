//! Queues that retain what was acknowledged (`x-retain`), as all members of their shard know them.
//!
//! A message is published, confirmed and delivered as in any quorum queue. Once it is acknowledged the shard keeps
//! it, as it keeps a dead letter, until the queue's topic has it. A [`Recall`] feeds a range of that topic back in.
//!
//! ```text
//! ack -> Retention::acknowledged -> the leader's Retainer => topic => Buried: the body goes
//! Recall -> Retention::ends, a Source -> the leader's feeder <= topic => Feed
//! ```

use std::collections::BTreeMap;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use imbl::{OrdMap, OrdSet};
use machine::metadata::topology::retention;

use super::Shard;
use super::source::Source;
use crate::codec::{self, Malformed};
use crate::protocol::QueueId;

/// Acknowledged messages that a shard keeps for topics that take nothing, before it refuses publishes.
pub(super) const ACKNOWLEDGED_MAX: usize = 250_000;

/// What is replicated of it. Cheap to clone.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Retention {
    /// Messages that their topics may not have yet, by position.
    pub(super) acknowledged: OrdMap<u64, QueueId>,
    /// Positions of messages that came back from a topic, which is not to get them a second time.
    pub(super) recalled: OrdSet<u64>,
    /// Offset at which each recall that is under way ends.
    pub(super) ends: OrdMap<QueueId, i64>,
}

/// Has what a queue retains at offsets `from..end` delivered again. Takes the place of a recall that is under way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Recall {
    pub(crate) queue: QueueId,
    pub(crate) from: i64,
    pub(crate) end: i64,
}

impl Shard {
    pub(super) fn retains(&self, id: QueueId) -> bool {
        let hosted = self.state.queues.get(&id);
        self.state.level >= retention::LEVEL.0
            && hosted.is_some_and(|hosted| retention::is_asked(&hosted.queue.arguments))
    }

    /// Whether the queue takes nothing until the topics have caught up.
    pub(super) fn awaits_topics(&self, id: QueueId) -> bool {
        self.state.retention.acknowledged.len() >= ACKNOWLEDGED_MAX && self.retains(id)
    }

    /// A message of a queue that retains is acknowledged.
    pub(super) fn retain(&mut self, id: QueueId, position: u64) {
        if self.state.retention.recalled.contains(&position) {
            return self.release(position);
        }
        self.state.retention.acknowledged.insert(position, id);
        if let Some(retainer) = &mut self.retainer {
            retainer.add(position);
        }
    }

    /// Gives a message up if it was kept for its topic.
    pub(super) fn retained(&mut self, position: u64) {
        if self
            .state
            .retention
            .acknowledged
            .remove(&position)
            .is_some()
        {
            self.release(position);
            if let Some(retainer) = &mut self.retainer {
                retainer.done(position);
            }
        }
    }

    /// Answers whether this shard has the queue, and that retains.
    pub(super) fn recall(&mut self, recall: Recall) -> Bytes {
        let Recall { queue, from, end } = recall;
        if !self.retains(queue) {
            return Bytes::from_static(&[0]);
        }
        self.forget_source(queue);
        if from < end {
            let source = Source {
                topic: retention::topic_id(queue),
                cursors: BTreeMap::from([(0, from)]),
            };
            self.state.sources.insert(queue, source);
            self.state.retention.ends.insert(queue, end);
            self.touched.insert(queue);
        }
        Bytes::from_static(&[1])
    }

    /// Their queue is deleted.
    pub(super) fn forget_acknowledged(&mut self, id: QueueId) {
        for (position, queue) in self.state.retention.acknowledged.clone() {
            if queue == id {
                self.retained(position);
            }
        }
    }
}

// === bytes ===

impl Recall {
    pub(super) fn put(&self, out: &mut BytesMut) {
        codec::put_uint(out, self.queue);
        out.put_i64(self.from);
        out.put_i64(self.end);
    }

    pub(super) fn parse(input: &mut Bytes) -> Result<Self, Malformed> {
        Ok(Self {
            queue: codec::uint(input)?,
            from: input.try_get_i64().map_err(|_| Malformed)?,
            end: input.try_get_i64().map_err(|_| Malformed)?,
        })
    }
}

impl Retention {
    pub(super) fn put(&self, out: &mut BytesMut) {
        codec::put_uint(out, self.acknowledged.len() as u64);
        for (position, queue) in &self.acknowledged {
            codec::put_uint(out, *position);
            codec::put_uint(out, *queue);
        }
        codec::put_uint(out, self.recalled.len() as u64);
        for position in &self.recalled {
            codec::put_uint(out, *position);
        }
        codec::put_uint(out, self.ends.len() as u64);
        for (queue, end) in &self.ends {
            codec::put_uint(out, *queue);
            out.put_i64(*end);
        }
    }

    pub(super) fn parse(input: &mut Bytes) -> Result<Self, Malformed> {
        let mut parsed = Self::default();
        for _ in 0..codec::count(input)? {
            let position = codec::uint(input)?;
            parsed.acknowledged.insert(position, codec::uint(input)?);
        }
        for _ in 0..codec::count(input)? {
            parsed.recalled.insert(codec::uint(input)?);
        }
        for _ in 0..codec::count(input)? {
            let queue = codec::uint(input)?;
            let end = input.try_get_i64().map_err(|_| Malformed)?;
            parsed.ends.insert(queue, end);
        }
        Ok(parsed)
    }
}
