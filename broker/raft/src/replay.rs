//! Applies a group's snapshot and its whole log to a machine outside the group.
//!
//! A member without a quorum does not know which of its entries are committed. A forced recovery commits them all, so all
//! are applied.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::path::Path;

use parking_lot::{Mutex, RwLock};

use super::snapshot::Shelf;
use super::types::{EntryPayload, term};
use super::wal::log::Log;
use super::wal::{Files, recovery};
use super::{Entry, GroupId, StateMachine, codec};

const READ_BYTES: usize = 1 << 20;

/// The Raft files of a broker that does not run. Nothing here changes a file, and every method blocks.
pub struct Stopped {
    shelf: Shelf,
    logs: BTreeMap<GroupId, Mutex<Log>>,
    files: Files,
    affected: BTreeSet<GroupId>,
}

impl Stopped {
    pub fn open(dir: &Path) -> io::Result<Self> {
        let recovered = recovery::read(&dir.join("wal"), |path| File::open(path))?;
        let logs = recovered.logs.into_iter();
        Ok(Self {
            shelf: Shelf::read_only(&dir.join("snapshots")),
            logs: logs.map(|(group, log)| (group, Mutex::new(log))).collect(),
            files: RwLock::new(recovered.files),
            affected: recovered.affected,
        })
    }

    pub fn groups(&self) -> Vec<GroupId> {
        self.logs.keys().copied().collect()
    }

    /// Whether damage in the write-ahead log may have cost the group its newest entries.
    pub fn is_damaged(&self, group: GroupId) -> bool {
        self.affected.contains(&group)
    }

    pub fn replay(&self, group: GroupId, machine: &mut dyn StateMachine) -> io::Result<()> {
        let empty = Mutex::default();
        let log = self.logs.get(&group).unwrap_or(&empty);
        replay(&self.shelf, log, &self.files, group, machine)
    }
}

pub(super) fn replay(
    shelf: &Shelf,
    log: &Mutex<Log>,
    files: &Files,
    group: GroupId,
    machine: &mut dyn StateMachine,
) -> io::Result<()> {
    let (mut next, mut clock_ms) = (0, 0);
    if let Some(stored) = shelf.get(group)? {
        let (preamble, mut state) = stored.read()?;
        machine.restore(&mut state)?;
        next = preamble.meta.last_log_id.map_or(0, |id| id.index + 1);
        clock_ms = preamble.clock_ms;
    }
    loop {
        let found = {
            let log = log.lock();
            if log.purged().is_some_and(|purged| purged.index >= next) {
                let why = "the snapshot is missing, or is older than the log";
                return Err(io::Error::new(io::ErrorKind::InvalidData, why));
            }
            log.find(files, next..u64::MAX, READ_BYTES)?
        };
        if found.is_empty() {
            return Ok(());
        }
        for found in found {
            let entry = found.load()?;
            next = entry.log_id.index + 1;
            let EntryPayload::Normal(payload) = entry.payload else {
                continue;
            };
            let (now_ms, commands) = codec::decode_commands(&payload)?;
            clock_ms = clock_ms.max(now_ms);
            let entry = Entry {
                index: entry.log_id.index,
                term: term(&entry.log_id),
                now_ms: clock_ms,
                commands,
                leading: false,
                is_recovered: true,
            };
            let applied = machine.apply(&entry);
            applied.map_err(|stuck| io::Error::other(format!("entry {} {stuck}", entry.index)))?;
        }
    }
}
