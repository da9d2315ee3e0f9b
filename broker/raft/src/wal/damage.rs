//! Damaged ranges of the log: which groups they affect, and their repair.
//!
//! An affected group keeps the part of its log that is certainly one of its earlier states. Its member may have lost entries that it
//! acknowledged, or a vote, so it rejoins the group ([`crate::rejoin`]).

#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use bytes::Bytes;

use super::log::{Log, Position, Replay};
use super::record::{HEADER_BYTES, Kind, Record};
use crate::GroupId;

/// Synced bytes that are no records any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Hole {
    pub(super) at: Position,
    /// `None` if no record follows in the file.
    bytes: Option<usize>,
    /// The group and the index, if the hole is exactly one entry.
    entry: Option<(GroupId, u64)>,
}

impl Hole {
    /// `replays` have the records before the hole. The damaged header is believed only if it fits them and the next record.
    pub(super) fn new(
        content: &Bytes,
        file: u64,
        at: usize,
        next: Option<usize>,
        replays: &BTreeMap<GroupId, Replay>,
    ) -> Self {
        let claim = Record::claimed_entry(content, at).filter(|(group, index, end)| {
            let follows = replays
                .get(group)
                .is_some_and(|replay| replay.expects(*index));
            follows && Some(*end) == next
        });
        Self {
            at: Position {
                file,
                offset: at as u64,
            },
            bytes: next.map(|next| next - at),
            entry: claim.map(|(group, index, _)| (group, index)),
        }
    }

    /// Overwrites the hole with a record that has no effect, durably.
    pub(super) fn fill(&self, file: &File) -> io::Result<()> {
        let filler = match self.bytes {
            Some(bytes) => Record {
                payload: vec![0; bytes - HEADER_BYTES].into(),
                ..Record::truncate(GroupId::METADATA, u64::MAX)
            },
            None => Record::marker(Kind::End),
        };
        let Position {
            file: sequence,
            offset,
        } = self.at;
        file.write_all_at(&filler.payload, offset + HEADER_BYTES as u64)?;
        file.write_all_at(&filler.header(sequence, offset), offset)?;
        durable::sync_data(file)
    }
}

/// The logs, and the groups that are affected. A hole of unknown content affects every group.
pub(super) fn assess(
    replays: BTreeMap<GroupId, Replay>,
    holes: &[Hole],
    lacks_file: bool,
) -> (BTreeMap<GroupId, Log>, BTreeSet<GroupId>) {
    let unknown = holes.iter().filter(|hole| hole.entry.is_none());
    let unknown: Vec<Position> = unknown.map(|hole| hole.at).collect();
    let affects_all = lacks_file || !unknown.is_empty();
    let mut affected = BTreeSet::from_iter(affects_all.then_some(GroupId::METADATA));
    let mut logs = BTreeMap::new();
    for (group, replay) in replays {
        let (log, is_cut) = replay.finish(&unknown);
        // A lost entry does no harm once it is purged or was written again.
        let mut lost = holes.iter().filter_map(|hole| hole.entry);
        let lacks_entry =
            lost.any(|(of, index)| of == group && log.last().is_none_or(|last| last.index < index));
        if is_cut || lacks_entry || affects_all {
            affected.insert(group);
        }
        logs.insert(group, log);
    }
    (logs, affected)
}
