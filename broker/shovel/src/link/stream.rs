//! Copies a stream by offset. The copies carry their offset at the source, so the stream here is the only position.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use amqp_wire::method::basic;
use amqp_wire::{Properties, Table, Value};
use broker_queue::Queues;
use bytes::Bytes;
use futures::future::BoxFuture;
use machine::metadata::image::Queue;
use parking_lot::Mutex;
use sha2::{Digest as _, Sha256};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use super::line::Tap;
use crate::client::{Connection, Delivery, Error, Event, Message};
use crate::transfer::{self, Plan, Progress, STREAM_OFFSET, SourceQueue};

/// The header with a copy's offset at the source.
const OFFSET: &str = "x-link-offset";
/// The header with the link's [`signature`], an offset and the message's [`digest`]. Every message of the source before that
/// offset was confirmed here before this one.
const RESUME: &str = "x-link-resume";

const WAY_OUT: &str = "to copy it from its start, delete the stream here";

/// Messages that are read at once in the search for the last copy.
const PAGE: u32 = 256;
/// Twice the largest prefetch. A copy beyond it is made again.
const COPIES_MAX: usize = 1 << 17;

/// A stream that delivers nothing for this long counts as empty.
pub(super) const EMPTY_AFTER: Duration = Duration::from_secs(1);
/// As [`EMPTY_AFTER`], for a stream that is known to have had messages.
pub(super) const OVERDUE_AFTER: Duration = Duration::from_secs(10);
/// The last chunk counts as read after this time without a message.
const CHUNK_IDLE_TIMEOUT: Duration = Duration::from_millis(250);
/// A busy stream never falls silent.
const READ_MAX: Duration = Duration::from_secs(2);

/// The copies at the end of the stream here.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Resume {
    /// The offset from which the source is read.
    from: Option<i64>,
    /// The offsets from there on that are here already.
    copied: BTreeSet<i64>,
    /// The last copy.
    witness: Option<Witness>,
}

/// A message that the source's stream has had. RabbitMQ tells no id of a stream, so this shows whether it is still the same one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Witness {
    offset: i64,
    digest: u64,
}

/// Whether a pump's failure says that the source's stream does not continue the one here.
pub(super) fn is_halt(why: &str) -> bool {
    why.ends_with(WAY_OUT)
}

/// Names a link and its source in the copies. An offset of one cluster says nothing about another cluster's stream.
pub(super) fn signature(link: &str, pinned: &str) -> Arc<str> {
    let digest: [u8; 32] = Sha256::digest(pinned).into();
    let [a, b, c, d, ..] = digest;
    format!("{link}@{:08x}", u32::from_be_bytes([a, b, c, d])).into()
}

impl Resume {
    /// Reads the stream backwards, past the messages of local publishers.
    pub(super) async fn find(queues: &Queues, queue: &Queue, link: &str) -> Result<Self, String> {
        let (mut resume, mut before) = (Self::default(), None);
        loop {
            let page = queues.stream_properties(queue, before, PAGE).await;
            let Some((first, page)) = page.map_err(|error| error.to_string())? else {
                return Ok(resume);
            };
            let mut marks = page.into_iter().rev().filter_map(|of| mark(of, link));
            let goes_on = marks.all(|(witness, from)| {
                resume.witness.get_or_insert(witness);
                resume.add(witness.offset, from)
            });
            if !goes_on {
                return Ok(resume);
            }
            before = Some(first);
        }
    }

    /// Takes the marks newest first. False when no earlier one matters.
    fn add(&mut self, offset: i64, from: i64) -> bool {
        let from = *self.from.get_or_insert(from);
        if offset >= from {
            self.copied.insert(offset);
        }
        offset > from && self.copied.len() < COPIES_MAX
    }

    /// Makes `plan` a copy of the stream at `tap`.
    pub(super) fn steer(
        self,
        link: Arc<str>,
        tap: Tap,
        progress: watch::Receiver<Progress>,
        plan: impl FnOnce(Box<dyn transfer::Source>) -> Plan,
    ) -> Plan {
        let witness = Arc::new(Mutex::new(self.witness));
        let mut plan = plan(Box::new(Continued {
            tap,
            witness: Arc::clone(&witness),
            reached: self.copied.last().map(|last| last.saturating_add(1)),
            progress: progress.clone(),
        }));
        let start = self.from.map_or_else(|| text("first"), Value::I64);
        plan.consumer_arguments.set(STREAM_OFFSET, start);
        let first = OnceLock::new();
        plan.rewrite = Some(Box::new(move |delivery, _| {
            let offset = offset_of(delivery).ok_or("it has no offset")?;
            let first = *first.get_or_init(|| offset);
            let from = progress.borrow().next_offset.unwrap_or(first);
            let digest = digest(&delivery.message);
            let seen = Witness { offset, digest };
            *witness.lock() = Some(seen);
            match self.copied.contains(&offset) {
                true => Ok(None),
                false => marked(&delivery.message, &link, seen, from).map(Some),
            }
        }));
        plan
    }
}

fn text(text: &str) -> Value {
    Value::LongStr(Bytes::copy_from_slice(text.as_bytes()))
}

fn offset_of(delivery: &Delivery) -> Option<i64> {
    let properties = Properties::parse(delivery.message.properties.clone()).ok()?;
    properties.headers?.get(STREAM_OFFSET)?.as_int()
}

/// It leaves the headers out, because releases of RabbitMQ add different ones.
fn digest(message: &Message) -> u64 {
    let properties = Properties::parse(message.properties.clone()).unwrap_or_default();
    let id = properties.message_id.as_ref().map_or("", |id| id.as_str());
    let mut hasher = Sha256::new();
    hasher.update(properties.timestamp.unwrap_or_default().to_be_bytes());
    for part in [id, message.routing_key.as_str()] {
        hasher.update(part);
        hasher.update(b"\0");
    }
    hasher.update(&message.body);
    let digest: [u8; 32] = hasher.finalize().into();
    u64::from_be_bytes(digest.first_chunk().copied().unwrap_or_default())
}

fn marked(message: &Message, link: &str, own: Witness, from: i64) -> Result<Message, String> {
    let Witness { offset, digest } = own;
    let properties = Properties::parse(message.properties.clone());
    let mut properties = properties.map_err(|error| error.to_string())?;
    let headers = properties.headers.get_or_insert_default();
    headers.remove(STREAM_OFFSET);
    headers.set(OFFSET, Value::I64(offset));
    headers.set(RESUME, text(&format!("{link} {from} {digest:x}")));
    Ok(Message {
        properties: properties.to_bytes(),
        ..message.clone()
    })
}

/// A copy that `link` has made, and the offset to resume from.
fn mark(properties: Bytes, link: &str) -> Option<(Witness, i64)> {
    let headers = Properties::parse(properties).ok()?.headers?;
    let (name, rest) = headers.get(RESUME)?.as_text()?.split_once(' ')?;
    (name == link).then_some(())?;
    let (from, digest) = rest.split_once(' ')?;
    let witness = Witness {
        offset: headers.get(OFFSET)?.as_int()?,
        digest: u64::from_str_radix(digest, 16).ok()?,
    };
    Some((witness, from.parse().ok()?))
}

/// RabbitMQ moves an offset that it lacks to the nearest one, so each new consumer looks at both ends first, and at the witness.
struct Continued {
    tap: Tap,
    witness: Arc<Mutex<Option<Witness>>>,
    reached: Option<i64>,
    progress: watch::Receiver<Progress>,
}

impl transfer::Source for Continued {
    fn open(&self) -> BoxFuture<'_, Result<SourceQueue, Error>> {
        Box::pin(async move {
            let queue = self.tap.open().await?;
            let Some(next) = self.reached.max(self.progress.borrow().next_offset) else {
                return Ok(queue);
            };
            let (connection, name) = (&queue.connection, &*queue.name);
            let first = read(connection, name, Edge::First, OVERDUE_AFTER).await?;
            let fault = match first.as_ref().and_then(offset_of) {
                Some(first) if first > next => format!(
                    "it has deleted the offsets {next} to {} before they were copied",
                    first - 1
                ),
                Some(first) if end(connection, name, OVERDUE_AFTER).await? >= Some(next) => {
                    let witness = *self.witness.lock();
                    let Some(witness) = witness.filter(|of| of.offset >= first) else {
                        return Ok(queue);
                    };
                    if witness.is_in(connection, name).await? {
                        return Ok(queue);
                    }
                    format!(
                        "its stream has another message at the offset {}, so it was created again",
                        witness.offset
                    )
                }
                _ => format!(
                    "its stream ends before the offset {next}, and may have been created again"
                ),
            };
            Err(Error::Unusable(format!("{fault}; {WAY_OUT}")))
        })
    }
}

impl Witness {
    async fn is_in(self, connection: &Connection, stream: &str) -> Result<bool, Error> {
        let found = read(connection, stream, Edge::At(self.offset), OVERDUE_AFTER).await?;
        let found = found.ok_or_else(|| {
            Error::Unusable(format!(
                "stream '{stream}' does not deliver the offset {}",
                self.offset
            ))
        })?;
        Ok(offset_of(&found) == Some(self.offset) && digest(&found.message) == self.digest)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Edge {
    First,
    At(i64),
    Last,
}

/// The offset after the last message. `None` if the stream delivers nothing within `patience`.
pub(super) async fn end(
    connection: &Connection,
    stream: &str,
    patience: Duration,
) -> Result<Option<i64>, Error> {
    let last = read(connection, stream, Edge::Last, patience).await?;
    let last = last.as_ref().and_then(offset_of);
    Ok(last.map(|last| last.saturating_add(1)))
}

/// AMQP has no question for a stream's offsets, so a consumer reads them.
async fn read(
    connection: &Connection,
    stream: &str,
    edge: Edge,
    patience: Duration,
) -> Result<Option<Delivery>, Error> {
    let (start, prefetch_count) = match edge {
        Edge::First => (text("first"), 1),
        Edge::At(offset) => (Value::I64(offset), 1),
        Edge::Last => (text("last"), u16::MAX),
    };
    let mut arguments = Table::default();
    arguments.set(STREAM_OFFSET, start);
    let qos = basic::Qos {
        prefetch_count,
        ..basic::Qos::default()
    };
    let consume = basic::Consume {
        queue: stream.into(),
        arguments,
        ..basic::Consume::default()
    };
    let mut channel = connection.channel().await?;
    channel.call(qos.into()).await?;
    channel.call(consume.into()).await?;
    let (mut deadline, mut limit, mut found) = (Instant::now() + patience, None, None);
    while let Ok(event) = timeout_at(deadline, channel.receive()).await {
        match event?.0 {
            Event::Delivered(delivery) => found = Some(delivery),
            Event::Unreadable(why) => {
                return Err(Error::Unusable(format!(
                    "a message of stream '{stream}' cannot be read: {why}"
                )));
            }
            _ => continue,
        }
        let now = Instant::now();
        if edge != Edge::Last || *limit.get_or_insert(now + READ_MAX) < now {
            break;
        }
        deadline = now + CHUNK_IDLE_TIMEOUT;
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_resumes_before_a_refused_message_and_knows_the_later_ones() {
        let mut resume = Resume::default();
        let mut newest_first = [(14, 11), (13, 10), (11, 10), (10, 9)].into_iter();
        assert!(!newest_first.all(|(offset, from)| resume.add(offset, from)));
        assert_eq!(
            (resume.from, resume.copied),
            (Some(11), [11, 13, 14].into())
        );
    }

    #[test]
    fn only_the_link_that_made_a_copy_reads_its_mark() {
        let message = Message {
            properties: Properties::default().to_bytes(),
            ..Message::default()
        };
        let own = Witness {
            offset: 7,
            digest: digest(&message),
        };
        let copy = marked(&message, "old", own, 5).unwrap();
        assert_eq!(digest(&copy), own.digest);
        assert_eq!(mark(copy.properties.clone(), "old"), Some((own, 5)));
        assert_eq!(mark(copy.properties, "other"), None);

        let (first, second) = (signature("old", "a cluster"), signature("old", "another"));
        let copy = marked(&message, &first, own, 5).unwrap();
        assert_eq!(mark(copy.properties.clone(), &first), Some((own, 5)));
        assert_eq!(mark(copy.properties, &second), None);
    }
}
