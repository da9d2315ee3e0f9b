//! A classic queue's messages as the object store has them.
//!
//! ```text
//! u8 1, then for each unsettled position in ascending order:
//!   position, u8 0                                       it has no message that a restart would bring back
//!   position, u8 1, time, bytes(envelope), bytes(body)
//! ```
//! Every unsettled position is named, so a restore can tell a transient message from a missing chunk.

use std::iter::Peekable;
use std::ops::Range;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use model::batch::{self, Record};

use super::capture::Capture;
use super::copy::Copied;
use super::read_ahead::Extent;
use super::record::{MESSAGE, SHARED};
use super::{Error, offset, position};
use crate::codec::{self, Malformed};
use crate::live::Live;
use crate::pack::Packs;
use crate::shared_store::{Reader, Reference};

const VERSION: u8 = 1;
const ABSENT: u8 = 0;
const PRESENT: u8 = 1;

pub struct Chunk {
    /// The next unsettled position, or the end of the range.
    pub to: u64,
    pub bytes: Bytes,
    /// A body was not found. It is lost, unless the queue has removed it since the capture.
    pub has_missing: bool,
}

/// The messages that a restore has yet to find.
pub struct Expected {
    unsettled: Live,
    next: u64,
    missing: u64,
}

struct Writer<'a, I: Iterator<Item = u64>> {
    wanted: Peekable<I>,
    shared: Reader<'a>,
    out: BytesMut,
    has_missing: bool,
}

impl Capture {
    /// The first of the `unsettled` messages in that range, until they have `bytes_max`. Blocks.
    pub fn read(
        &self,
        unsettled: &Live,
        range: Range<u64>,
        bytes_max: usize,
    ) -> Result<Chunk, Error> {
        let wanted = unsettled.positions_from(range.start);
        let mut writer = Writer {
            wanted: wanted.take_while(|at| *at < range.end).peekable(),
            shared: Reader::new(&self.dir),
            out: BytesMut::from(&[VERSION][..]),
            has_missing: false,
        };
        while writer.out.len() < bytes_max
            && let Some(first) = writer.wanted.peek().copied()
        {
            let log = self.reader.as_ref().ok_or(Error::Closed)?;
            match log.read(offset(first), Extent::MAX.bytes) {
                Ok(runs) => writer.take(runs, bytes_max)?,
                Err(commitlog::Error::OutOfRange { start, .. }) => {
                    writer.miss_below(position(start));
                }
                Err(error) => return Err(error.into()),
            }
            writer.miss_below(first + 1);
        }
        Ok(Chunk {
            to: writer.wanted.peek().copied().unwrap_or(range.end),
            bytes: writer.out.freeze(),
            has_missing: writer.has_missing,
        })
    }
}

impl<I: Iterator<Item = u64>> Writer<'_, I> {
    fn take(&mut self, runs: Vec<Bytes>, bytes_max: usize) -> Result<(), Error> {
        for run in runs {
            for batch in batch::split(run)? {
                for record in batch.records() {
                    let record = record?;
                    let at = position(record.offset);
                    self.miss_below(at);
                    if self.wanted.next_if_eq(&at).is_none() {
                        continue;
                    }
                    self.put(at, record)?;
                    if self.out.len() >= bytes_max {
                        return Ok(());
                    }
                }
            }
        }
        Ok(())
    }

    fn put(&mut self, at: u64, record: Record) -> Result<(), Error> {
        let mut envelope = record.key.unwrap_or_default();
        let value = record.value.as_deref().unwrap_or_default();
        let kind = envelope.try_get_u8().map_err(|_| Malformed)?;
        codec::put_uint(&mut self.out, at);
        let body = match kind {
            MESSAGE | SHARED if !codec::message::is_persistent(&envelope) => {
                self.out.put_u8(ABSENT);
                return Ok(());
            }
            MESSAGE => Some(value),
            SHARED => self.shared.read(Reference::parse(value)?)?,
            _ => None,
        };
        let Some(body) = body else {
            self.out.put_u8(ABSENT);
            self.has_missing = true;
            return Ok(());
        };
        envelope.truncate(codec::message::envelope_len(&envelope)?);
        self.out.put_u8(PRESENT);
        codec::put_uint(&mut self.out, record.timestamp.cast_unsigned());
        codec::put_bytes(&mut self.out, &envelope);
        codec::put_bytes(&mut self.out, body);
        Ok(())
    }

    fn miss_below(&mut self, end: u64) {
        while let Some(at) = self.wanted.next_if(|at| *at < end) {
            codec::put_uint(&mut self.out, at);
            self.out.put_u8(ABSENT);
            self.has_missing = true;
        }
    }
}

impl Expected {
    /// Of [`Capture::unsettled`].
    pub fn new(unsettled: &[u8]) -> Result<Self, Malformed> {
        let unsettled = Live::decode(unsettled)?;
        Ok(Self {
            missing: unsettled.count(),
            unsettled,
            next: 0,
        })
    }

    /// The unsettled messages of the next chunk. Chunks may overlap.
    pub fn take(&mut self, mut chunk: Bytes) -> Result<Vec<Copied>, Malformed> {
        if codec::byte(&mut chunk)? != VERSION {
            return Err(Malformed);
        }
        let mut packs = Packs::default();
        while !chunk.is_empty() {
            let at = codec::uint(&mut chunk)?;
            let is_expected = at >= self.next && self.unsettled.contains(at);
            if is_expected {
                (self.next, self.missing) = (at.saturating_add(1), self.missing.saturating_sub(1));
            }
            match codec::byte(&mut chunk)? {
                ABSENT => continue,
                PRESENT => {}
                _ => return Err(Malformed),
            }
            let time_ms = codec::uint(&mut chunk)?.cast_signed();
            let (envelope, body) = (codec::bytes(&mut chunk)?, codec::bytes(&mut chunk)?);
            if codec::message::envelope_len(&envelope)? != envelope.len() {
                return Err(Malformed);
            }
            if is_expected {
                packs.push((at, time_ms), &envelope, &body);
            }
        }
        let mut messages = Vec::with_capacity(packs.len());
        packs.finish(|(position, time_ms), message| {
            messages.push(Copied {
                position,
                time_ms,
                message,
            });
        });
        Ok(messages)
    }

    /// The unsettled positions that no chunk has named so far.
    pub fn missing(&self) -> u64 {
        self.missing
    }
}
