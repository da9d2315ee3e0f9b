//! Reads the log after a start: every file in order, up to the torn tail of the last.
//!
//! A record that does not check out ends the log only where a crash can have cut it: behind the last
//! sync. Each record carries how far the file was synced before it; one that lies beyond the bad spot
//! and knows it as synced proves that the disk lost what it had. Reading then goes on behind a [`Hole`].

#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;

use super::super::GroupId;
use super::damage::{self, Hole};
use super::file;
use super::log::{Log, Position, Replay};
use super::record::{HEADER_BYTES, Kind, Record};

/// Offsets of records are multiples of this.
const STEP: usize = 8;
/// What was never written is skipped in pieces of this size: a file is mostly that.
const PAGE: usize = 4096;
const UNUSED: [u8; PAGE] = [0; PAGE];

pub(crate) struct Recovered {
    pub(crate) logs: BTreeMap<GroupId, Log>,
    pub(crate) files: BTreeMap<u64, Arc<File>>,
    /// The file to go on with and where; `None` when there is none.
    pub(super) end: Option<Position>,
    pub(super) holes: Vec<Hole>,
    /// The groups that may have lost an entry or a vote.
    pub(crate) affected: BTreeSet<GroupId>,
}

/// Changes no file. `open` opens one.
pub(crate) fn read(dir: &Path, open: fn(&Path) -> io::Result<File>) -> io::Result<Recovered> {
    let sequences = file::list(dir, "wal")?;
    let mut replays = BTreeMap::new();
    let mut files = BTreeMap::new();
    let (mut end, mut holes) = (None, Vec::new());
    for sequence in &sequences {
        let path = file::path(dir, *sequence);
        files.insert(*sequence, Arc::new(open(&path)?));
        let content = Bytes::from(std::fs::read(&path)?);
        let last = Some(sequence) == sequences.last();
        let offset = replay(*sequence, &content, last, &mut replays, &mut holes);
        end = Some(Position {
            file: *sequence,
            offset,
        });
    }
    let lacks_file = sequences
        .iter()
        .zip(sequences.iter().skip(1))
        .any(|(a, b)| a + 1 != *b);
    let (logs, affected) = damage::assess(replays, &holes, lacks_file);
    Ok(Recovered {
        logs,
        files,
        end,
        holes,
        affected,
    })
}

/// Where the file's records end.
fn replay(
    sequence: u64,
    content: &Bytes,
    last: bool,
    replays: &mut BTreeMap<GroupId, Replay>,
    holes: &mut Vec<Hole>,
) -> u64 {
    let mut at = 0;
    loop {
        while let Some(found) = Record::find(content, sequence, at) {
            if found.record.kind == Kind::End {
                return content.len() as u64;
            }
            let position = Position {
                file: sequence,
                offset: found.payload_at,
            };
            replays
                .entry(found.record.group)
                .or_default()
                .take(&found.record, position);
            at = found.next;
        }
        if last && synced_beyond(content, sequence, at).is_none() {
            return at as u64;
        }
        let mut behind = (at + HEADER_BYTES..content.len()).step_by(STEP);
        let next = behind.find(|at| Record::find(content, sequence, *at).is_some());
        holes.push(Hole::new(content, sequence, at, next, replays));
        match next {
            Some(next) => at = next,
            None => return content.len() as u64,
        }
    }
}

/// A sound record behind `bad` that was written when `bad` had been synced already.
fn synced_beyond(content: &Bytes, sequence: u64, bad: usize) -> Option<usize> {
    let mut at = bad + STEP;
    while at < content.len() {
        if content
            .get(at..at + PAGE)
            .is_some_and(|page| page == UNUSED)
        {
            // The last place where a header's kind, which is not 0, could lie beyond the page.
            at += PAGE - STEP;
            continue;
        }
        if Record::find(content, sequence, at).is_some_and(|found| found.durable > bad as u64) {
            return Some(at);
        }
        at += STEP;
    }
    None
}
