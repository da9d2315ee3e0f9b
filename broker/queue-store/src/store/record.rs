//! What a queue's log holds: a message (key: kind 0 and envelope, value: body), one whose body is shared (kind 2, and
//! a reference for a value) or a settlement (key: kind 1 and positions).
//! A log that was closed in order ends with a settlement of nothing, whose value says how far
//! messages were handed out; builds that do not know of that pass over it.

use std::path::Path;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use model::batch::{self, Builder, Record};

use super::read_ahead::Extent;
use super::{Error, offset, position};
use crate::codec::{self, Malformed};
use crate::message::Message;
use crate::pack::{Packed, Packs};
use crate::shared_store::{Reader, Reference};

/// A batch is closed beyond this, so that reading one message back does not read much more.
const BATCH_BYTES_MAX: usize = 64 << 10;
/// About what a record takes beside its message.
const RECORD_BYTES: usize = 12;
/// Positions of one settlement record.
pub(super) const SETTLED_MAX: usize = 8_192;

pub(super) const MESSAGE: u8 = 0;
const SETTLED: u8 = 1;
pub(super) const SHARED: u8 = 2;

/// A message that the log shall hold.
pub struct Unwritten {
    /// Its place there.
    pub at: u64,
    pub time_ms: i64,
    pub message: Packed,
    /// To be logged in the place of its body.
    pub reference: Option<Reference>,
}

#[expect(
    clippy::large_enum_variant,
    reason = "nearly every entry is a message, and a box would cost each an allocation"
)]
pub enum Entry {
    /// With a reference it has no body.
    Message(Message, Option<Reference>),
    Settled(Vec<u64>),
    /// No message from this position on had been handed out when the log was closed.
    Closed {
        delivered_to: u64,
    },
}

impl Entry {
    pub fn parse(record: &Record) -> Result<Self, Malformed> {
        let mut key = record.key.clone().unwrap_or_default();
        match key.try_get_u8() {
            Ok(MESSAGE) => {
                let mut message = codec::message::envelope(&mut key)?;
                message.body = record.value.clone().unwrap_or_default();
                Ok(Self::Message(message, None))
            }
            Ok(SHARED) => {
                let message = codec::message::envelope(&mut key)?;
                let reference = Reference::parse(record.value.as_deref().unwrap_or_default())?;
                Ok(Self::Message(message, Some(reference)))
            }
            Ok(SETTLED) => Ok(match record.value.clone() {
                None => Self::Settled(codec::positions(&mut key)?),
                Some(mut value) => Self::Closed {
                    delivered_to: codec::uint(&mut value)?,
                },
            }),
            _ => Err(Malformed),
        }
    }
}

/// Gives `each` the messages in what a read gave, with their places and times, of those whose places are `wanted` and
/// within `extent`. Shared bodies are read in `dir`; who has lost one is left out.
pub fn messages(
    runs: impl IntoIterator<Item = Bytes>,
    extent: Extent,
    wanted: impl Fn(u64) -> bool,
    dir: &Path,
    mut each: impl FnMut(u64, i64, Packed),
) -> Result<(), Error> {
    let (mut packs, mut shared, mut shared_bytes) = (Packs::default(), Reader::new(dir), 0);
    'read: for run in runs {
        for batch in batch::split(run)? {
            for record in batch.records() {
                let record = record?;
                let (at, mut key) = (position(record.offset), record.key.unwrap_or_default());
                if !wanted(at) {
                    continue;
                }
                let value = record.value.as_deref().unwrap_or_default();
                let body = match key.try_get_u8() {
                    Ok(MESSAGE) => Some(value),
                    Ok(SHARED) => {
                        let reference = Reference::parse(value)?;
                        shared_bytes += reference.len;
                        shared.read(reference)?
                    }
                    Ok(SETTLED) => None,
                    _ => return Err(Malformed.into()),
                };
                if let Some(body) = body {
                    key.truncate(codec::message::envelope_len(&key)?);
                    packs.push((at, record.timestamp), &key, body);
                }
                if packs.len() >= extent.messages || shared_bytes >= extent.bytes as u64 {
                    break 'read;
                }
            }
        }
    }
    packs.finish(|(at, time_ms), message| each(at, time_ms, message));
    Ok(())
}

/// Batches of one append: neighbours share one while it is small.
#[derive(Default)]
pub struct Batches {
    done: Vec<Bytes>,
    builder: Builder,
    /// Place behind the last message.
    expected: Option<u64>,
    key: BytesMut,
    reference: BytesMut,
}

impl Batches {
    /// Places ascend. `behind`: how many more are to follow.
    pub fn message(&mut self, unwritten: &Unwritten, behind: usize) {
        let (envelope, body) = unwritten.message.split();
        let (kind, value_bytes) = match unwritten.reference {
            None => (MESSAGE, body.len()),
            Some(_) => (SHARED, Reference::BYTES_MAX),
        };
        let follows = self.expected == Some(unwritten.at);
        if !follows || self.builder.size_bytes() > BATCH_BYTES_MAX {
            let goes_on = follows || self.expected.is_none();
            self.end_batch(unwritten.at);
            if goes_on {
                // Growing step by step, it would be copied as often. Behind a gap there may be many more gaps.
                let each = envelope.len() + value_bytes + RECORD_BYTES;
                self.builder
                    .reserve(each + BATCH_BYTES_MAX.min(each * behind));
            }
        }
        self.key.clear();
        self.key.put_u8(kind);
        self.key.put_slice(envelope);
        let value = match unwritten.reference {
            None => body,
            Some(reference) => {
                self.reference.clear();
                reference.put(&mut self.reference);
                &self.reference
            }
        };
        self.builder
            .push(unwritten.time_ms, Some(&self.key), Some(value));
        self.expected = Some(unwritten.at + 1);
    }

    /// Behind all messages.
    pub(super) fn settled(&mut self, at: u64, positions: &[u64]) {
        self.settlement(at, positions, None);
    }

    /// Behind everything: see [`Entry::Closed`].
    pub(super) fn closed(&mut self, at: u64, delivered_to: u64) {
        let mut value = BytesMut::new();
        codec::put_uint(&mut value, delivered_to);
        self.settlement(at, &[], Some(&value));
    }

    fn settlement(&mut self, at: u64, positions: &[u64], value: Option<&[u8]>) {
        self.end_batch(at);
        self.key.clear();
        self.key.put_u8(SETTLED);
        codec::put_positions(&mut self.key, positions);
        self.builder.push(0, Some(&self.key), value);
        self.expected = None;
    }

    fn end_batch(&mut self, next: u64) {
        let builder = std::mem::replace(&mut self.builder, Builder::new(offset(next)));
        self.done.extend(builder.build());
    }

    pub fn build(mut self) -> Vec<Bytes> {
        self.done.extend(self.builder.build());
        self.done
    }
}
