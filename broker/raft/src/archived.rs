//! A group's entries and snapshots as the object store has them. Numbers are big-endian.
//!
//! ```text
//! entries: u8 1, u64 first index, then for each: u64 term, u32 length, the entry's time and commands
//! base:    u8 1, u64 next index, u64 term, i64 clock, the machine's state as another broker gets it
//! ```
//! An entry without commands has the length 0. Neither format names the members, because a restore has other ones.
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

use std::io::{self, Read, Write};

use bytes::{Buf, BufMut, Bytes, BytesMut};

use super::Completion;
use super::codec::Malformed;
use super::outgoing::{CHUNK_BYTES, Outgoing};
use super::snapshot::Stored;
use super::types::{Entry, EntryPayload, LogId, Payload, log_id, term};

const VERSION: u8 = 1;
const BASE_HEAD_BYTES: usize = 25;

/// The end of a group's log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct End {
    pub next_index: u64,
    /// Of the last entry.
    pub term: u64,
}

/// A group's snapshot with all that it leaves to other files. Dropping it ends the reading thread.
pub struct Base {
    pub end: End,
    chunks: Option<Outgoing>,
}

impl End {
    pub(super) fn behind(last: LogId) -> Self {
        Self {
            next_index: last.index + 1,
            term: term(&last),
        }
    }
}

impl Base {
    pub(super) fn of(stored: Stored, last: LogId) -> Self {
        let end = End::behind(last);
        let write = move |to: &mut dyn Write| {
            let (preamble, mut state) = stored.read()?;
            let mut head = vec![VERSION];
            head.put_u64(end.next_index);
            head.put_u64(end.term);
            head.put_i64(preamble.clock_ms);
            to.write_all(&head)?;
            match &stored.completion {
                Some(Completion(complete)) => complete(&mut state, to),
                None => io::copy(&mut state, to).map(drop),
            }
        };
        let chunks = Some(Outgoing::written_by(write));
        Self { end, chunks }
    }

    /// The next MiB. The base has ended after an error.
    pub async fn next(&mut self) -> io::Result<Option<Bytes>> {
        let Some(mut chunks) = self.chunks.take() else {
            return Ok(None);
        };
        let chunk = chunks.next().await?;
        self.chunks = (chunk.len() == CHUNK_BYTES).then_some(chunks);
        Ok((!chunk.is_empty()).then(|| chunk.into()))
    }
}

/// The end and the clock of a base. The machine's state follows.
pub(super) fn read_base_head(from: &mut dyn Read) -> io::Result<(End, i64)> {
    let mut head = [0; BASE_HEAD_BYTES];
    from.read_exact(&mut head)?;
    let mut head = head.as_slice();
    if head.get_u8() != VERSION {
        return Err(Malformed("base").into());
    }
    let (next_index, term) = (head.get_u64(), head.get_u64());
    Ok((End { next_index, term }, head.get_i64()))
}

/// The entries are consecutive.
pub(super) fn encode_entries(entries: &[Entry]) -> Bytes {
    let mut out = BytesMut::new();
    out.put_u8(VERSION);
    out.put_u64(entries.first().map_or(0, |first| first.log_id.index));
    for entry in entries {
        let commands: &[u8] = match &entry.payload {
            EntryPayload::Normal(Payload(commands)) => commands,
            EntryPayload::Blank | EntryPayload::Membership(_) => &[],
        };
        out.put_u64(term(&entry.log_id));
        out.put_u32(u32::try_from(commands.len()).unwrap_or(u32::MAX));
        out.put_slice(commands);
    }
    out.freeze()
}

pub(super) fn decode_entries(mut bytes: Bytes) -> Result<Vec<(LogId, Option<Payload>)>, Malformed> {
    let malformed = Malformed("chunk of entries");
    if bytes.try_get_u8().map_err(|_| malformed)? != VERSION {
        return Err(malformed);
    }
    let mut index = bytes.try_get_u64().map_err(|_| malformed)?;
    let mut entries = Vec::new();
    while !bytes.is_empty() {
        let term = bytes.try_get_u64().map_err(|_| malformed)?;
        let len = bytes.try_get_u32().map_err(|_| malformed)? as usize;
        if len > bytes.len() {
            return Err(malformed);
        }
        let payload = (len > 0).then(|| Payload(bytes.split_to(len)));
        entries.push((log_id(term, index), payload));
        index = index.checked_add(1).ok_or(malformed)?;
    }
    Ok(entries)
}
