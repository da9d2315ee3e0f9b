//! Quorum queues that are fed from a topic: how far each partition has come into the queue is replicated with
//! it, so each record enters once whoever leads.
//!
//! The leader's [`super::feeder`] reads the topic and proposes what is next as a [`Feed`]. It counts only if the
//! queue has come to just where it begins.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use machine::metadata::image::Queue;
use machine::metadata::topology::SOURCE_TOPIC;
use machine::queue::{Enqueued, Machine};
use machine::value::Value;
use model::TopicId;
use uuid::Uuid;

use super::letters::LIMITED_LEVEL;
use super::room::Room;
use super::{LEVEL_4, Shard, State, skips};
use crate::codec::{self, Malformed};
use crate::host;
use crate::message::Message;
use crate::pack::Packed;
use crate::protocol::QueueId;

/// How far a topic has come into a queue.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Source {
    pub(crate) topic: TopicId,
    /// Offset of the next record, by partition.
    pub(crate) cursors: BTreeMap<i32, i64>,
}

/// What comes into a queue at once.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Feed {
    pub(crate) queue: QueueId,
    pub(crate) topic: TopicId,
    pub(crate) parts: Vec<Part>,
}

/// What comes of one partition.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Part {
    pub(crate) partition: i32,
    /// Where the queue has come to; `None`: nowhere yet.
    pub(crate) from: Option<i64>,
    /// Where it comes to.
    pub(crate) to: i64,
    /// With their offsets.
    pub(crate) messages: Vec<(i64, Message)>,
}

impl Feed {
    /// Takes off the later half, which begins where this one then ends. `None` with one part of at most one message.
    pub(super) fn split_off(&mut self) -> Option<Self> {
        let parts = match self.parts.as_mut_slice() {
            [] => return None,
            [part] => {
                let middle = part.messages.len().div_ceil(2);
                let (from, _) = *part.messages.get(middle)?;
                vec![Part {
                    partition: part.partition,
                    from: Some(from),
                    to: std::mem::replace(&mut part.to, from),
                    messages: part.messages.split_off(middle),
                }]
            }
            _ => self.parts.split_off(self.parts.len() / 2),
        };
        Some(Self { parts, ..*self })
    }
}

/// What feeders have to know of the queues of a shard.
#[derive(Clone, Debug, Default)]
pub(crate) struct Fed {
    pub(crate) leading: bool,
    pub(crate) queues: BTreeMap<QueueId, Fill>,
}

#[derive(Clone, Debug)]
pub(crate) struct Fill {
    pub(crate) queue: Arc<Queue>,
    pub(crate) source: Source,
    /// `None` until the queue has become short of messages.
    pub(crate) room: Option<Room>,
    /// `None` below [`skips::LEVEL`].
    pub(crate) skipped_records: Option<u64>,
}

impl Shard {
    /// Answers whether all of it came in.
    pub(super) fn feed(&mut self, feed: Feed, now_ms: i64) -> Bytes {
        self.touched.insert(feed.queue);
        let mut came_in = self.comes_from(&feed);
        for part in feed.parts {
            came_in = came_in && self.feed_part(feed.queue, part, now_ms);
        }
        Bytes::copy_from_slice(&[u8::from(came_in)])
    }

    /// Whether the queue is fed from that topic. It is from now on where the topic begins: the first one, or
    /// one that was made anew under the name.
    fn comes_from(&mut self, feed: &Feed) -> bool {
        if !self.state.queues.contains_key(&feed.queue) {
            return false;
        }
        if self.retains(feed.queue) {
            return self.state.retention.ends.contains_key(&feed.queue);
        }
        let source = self.state.sources.entry(feed.queue).or_default();
        let begins = feed.parts.iter().all(|part| part.from.is_none());
        if source.topic != feed.topic && begins {
            *source = Source {
                topic: feed.topic,
                cursors: BTreeMap::new(),
            };
        }
        source.topic == feed.topic
    }

    fn feed_part(&mut self, id: QueueId, part: Part, now_ms: i64) -> bool {
        let inbox = self.state.ledgers.contains_key(&id).then_some(id);
        if let Some(ledger) = inbox.or_else(|| self.state.ledger_in_force(id)) {
            return self.feed_judged(ledger, id, part, now_ms);
        }
        let State {
            queues,
            sources,
            bodies,
            next,
            retention,
            ..
        } = &mut self.state;
        let (Some(hosted), Some(source)) = (queues.get_mut(&id), sources.get_mut(&id)) else {
            return false;
        };
        if source.cursors.get(&part.partition).copied() != part.from {
            return false;
        }
        let mut effects = Vec::new();
        let mut to = part.to;
        let recall_end = retention.ends.get(&id).copied();
        let is_beyond = |offset| recall_end.is_some_and(|end| offset >= end);
        for (offset, message) in part.messages {
            if is_beyond(offset) {
                break;
            }
            if recall_end.is_some() && would_displace(&hosted.machine, &message) {
                to = offset;
                break;
            }
            let message = Packed::from(&message);
            let arrival = host::arrival(*next, &message, hosted.machine.config());
            let enqueued = hosted.machine.enqueue(now_ms, arrival, &mut effects);
            if let Enqueued::Refused { .. } = enqueued {
                // Somebody else has filled the queue: it comes again.
                to = offset;
                break;
            }
            bodies.insert(*next, &message);
            if recall_end.is_some() {
                retention.recalled.insert(*next);
            }
            *next += 1;
        }
        source.cursors.insert(part.partition, to);
        if is_beyond(to) {
            self.forget_source(id);
        }
        self.carry_effects(id, effects, now_ms);
        to == part.to
    }

    /// Has queues go on elsewhere in their topics. What waits in them is dropped: from there on it comes again.
    /// Answers whether this shard has them.
    pub(super) fn rewind(&mut self, sources: BTreeMap<QueueId, Source>, now_ms: i64) -> Bytes {
        let mut here = true;
        for (id, source) in sources {
            let Some(hosted) = self.state.queues.get_mut(&id) else {
                here = false;
                continue;
            };
            let mut effects = Vec::new();
            hosted.machine.purge(&mut effects);
            self.state.sources.insert(id, source);
            self.carry_effects(id, effects, now_ms);
        }
        Bytes::copy_from_slice(&[u8::from(here)])
    }

    pub(super) fn forget_source(&mut self, id: QueueId) {
        self.state.sources.remove(&id);
        self.state.retention.ends.remove(&id);
        let told = &self.outlook.fed;
        told.send_if_modified(|fed| fed.queues.remove(&id).is_some());
    }

    /// Tells the feeders how full their queues are.
    pub(super) fn tell_feeders(&self, touched: &BTreeSet<QueueId>) {
        let fills: Vec<_> = touched
            .iter()
            .filter_map(|id| Some((*id, self.fill(*id)?)))
            .collect();
        if !fills.is_empty() {
            self.outlook.fed.send_modify(|fed| fed.queues.extend(fills));
        }
    }

    /// `None` where no topic comes in, or some member may not know how.
    fn fill(&self, id: QueueId) -> Option<Fill> {
        if self.state.level < LEVEL_4 {
            return None;
        }
        if self.state.ledgers.contains_key(&id) {
            return self.inbox_fill(id);
        }
        let hosted = self.state.queues.get(&id)?;
        let is_recall = self.state.retention.ends.contains_key(&id);
        if !is_recall {
            topic_of(&hosted.queue)?;
        }
        let letters = (self.state.level >= LIMITED_LEVEL).then(|| hosted.letters.volume());
        Some(Fill {
            queue: hosted.queue.clone(),
            source: self.state.sources.get(&id).cloned().unwrap_or_default(),
            room: Room::of(&hosted.machine, letters.unwrap_or_default(), is_recall),
            skipped_records: self.skipped_records(id),
        })
    }

    pub(super) fn skipped_records(&self, id: QueueId) -> Option<u64> {
        let hosted = self.state.queues.get(&id)?;
        (self.state.level >= skips::LEVEL).then_some(hosted.skipped_records)
    }
}

/// Whether the queue would be over a limit with it, and drop one that waits: perhaps one that nobody has had yet.
/// The leader keeps to its [`Room`]; this is for what was published while it proposed.
fn would_displace(machine: &Machine, message: &Message) -> bool {
    let (config, ready) = (machine.config(), machine.ready_len());
    let bytes = machine.ready_bytes() + message.size() as u64;
    let is_over = config.length_max.is_some_and(|max| ready >= max)
        || config.length_bytes_max.is_some_and(|max| bytes > max);
    ready > 0 && is_over
}

/// The topic that a queue is fed from.
pub(crate) fn topic_of(queue: &Queue) -> Option<&str> {
    match queue.arguments.get(SOURCE_TOPIC) {
        Some(Value::String(topic)) => Some(topic),
        _ => None,
    }
}

// === bytes ===

pub(super) fn put_feed(out: &mut BytesMut, feed: &Feed) {
    codec::put_uint(out, feed.queue);
    out.put_u128(feed.topic.0.as_u128());
    codec::put_uint(out, feed.parts.len() as u64);
    for part in &feed.parts {
        out.put_i32(part.partition);
        out.put_i64(part.from.unwrap_or(-1));
        out.put_i64(part.to);
        codec::put_uint(out, part.messages.len() as u64);
        for (offset, message) in &part.messages {
            out.put_i64(*offset);
            codec::message::put_message(out, message);
        }
    }
}

pub(super) fn feed(input: &mut Bytes) -> Result<Feed, Malformed> {
    let queue = codec::uint(input)?;
    let topic = topic(input)?;
    let mut parts = Vec::new();
    for _ in 0..codec::count(input)? {
        let partition = input.try_get_i32().map_err(|_| Malformed)?;
        let from = Some(offset(input)?).filter(|from| *from >= 0);
        let to = offset(input)?;
        let mut messages = Vec::new();
        for _ in 0..codec::count(input)? {
            messages.push((offset(input)?, codec::message::message(input)?));
        }
        parts.push(Part {
            partition,
            from,
            to,
            messages,
        });
    }
    Ok(Feed {
        queue,
        topic,
        parts,
    })
}

pub(super) fn put_sources(out: &mut BytesMut, sources: &BTreeMap<QueueId, Source>) {
    codec::put_uint(out, sources.len() as u64);
    for (queue, source) in sources {
        codec::put_uint(out, *queue);
        out.put_u128(source.topic.0.as_u128());
        codec::put_uint(out, source.cursors.len() as u64);
        for (partition, cursor) in &source.cursors {
            out.put_i32(*partition);
            out.put_i64(*cursor);
        }
    }
}

pub(super) fn sources(input: &mut Bytes) -> Result<BTreeMap<QueueId, Source>, Malformed> {
    let mut sources = BTreeMap::new();
    for _ in 0..codec::count(input)? {
        let queue = codec::uint(input)?;
        let topic = topic(input)?;
        let mut cursors = BTreeMap::new();
        for _ in 0..codec::count(input)? {
            let partition = input.try_get_i32().map_err(|_| Malformed)?;
            cursors.insert(partition, offset(input)?);
        }
        sources.insert(queue, Source { topic, cursors });
    }
    Ok(sources)
}

fn topic(input: &mut Bytes) -> Result<TopicId, Malformed> {
    let id = input.try_get_u128().map_err(|_| Malformed)?;
    Ok(TopicId(Uuid::from_u128(id)))
}

fn offset(input: &mut Bytes) -> Result<i64, Malformed> {
    input.try_get_i64().map_err(|_| Malformed)
}

#[cfg(test)]
mod tests;
