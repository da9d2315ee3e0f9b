//! Brings a machine outside its group to one end of the log, from a base and entries of the object store.
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

use std::io::{self, BufReader, Read, Seek, Write};
use std::path::{Path, PathBuf};

use bytes::Bytes;

use super::archived::{self, End};
use super::snapshot::{Shelf, Stored};
use super::types::term;
use super::{Entry, GroupId, StateMachine, codec};

/// After so many bytes of entries a machine may move what they brought from memory to its files.
const UNFLUSHED_BYTES_MAX: usize = 16 << 20;

/// Every method blocks, and each call must get the same machine.
pub struct Rebuild {
    target: End,
    reached: End,
    clock_ms: i64,
    /// Where a base waits until it is whole. `None` is memory.
    dir: Option<PathBuf>,
    base: Option<Spool>,
    unflushed_bytes: usize,
}

enum Spool {
    Memory(Vec<u8>),
    File(Stored),
}

impl Rebuild {
    /// A base waits in a file without a name in `dir`, and otherwise in memory.
    pub fn new(target: End, dir: Option<&Path>) -> Self {
        Self {
            target,
            reached: End::default(),
            clock_ms: 0,
            dir: dir.map(Path::to_owned),
            base: None,
            unflushed_bytes: 0,
        }
    }

    /// Moves the target to a later end of the same log.
    pub fn aim(&mut self, target: End) {
        self.target = target;
    }

    /// Takes the next chunk. Those of a base come first. Entries that the machine already has are skipped.
    pub fn take(
        &mut self,
        machine: &mut dyn StateMachine,
        chunk: Bytes,
        is_of_base: bool,
    ) -> io::Result<()> {
        if is_of_base {
            return self.spool(&chunk);
        }
        self.restore_base(machine)?;
        self.unflushed_bytes += chunk.len();
        self.apply(machine, chunk)?;
        if self.unflushed_bytes > UNFLUSHED_BYTES_MAX && machine.completion().is_some() {
            self.unflushed_bytes = 0;
            machine.snapshot()(&mut io::sink())?;
            machine.snapshot_ended(true);
        }
        Ok(())
    }

    /// Fails unless the machine is exactly at the target.
    pub fn finish(&mut self, machine: &mut dyn StateMachine) -> io::Result<()> {
        self.restore_base(machine)?;
        let (reached, target) = (self.reached, self.target);
        if reached != target {
            return Err(invalid(format!(
                "the backup ends before entry {} in term {}, and the point ends before entry {} in term {}",
                reached.next_index, reached.term, target.next_index, target.term
            )));
        }
        Ok(())
    }

    pub(super) fn reached(&self) -> End {
        self.reached
    }

    /// The time of the newest entry.
    pub fn clock_ms(&self) -> i64 {
        self.clock_ms
    }

    fn spool(&mut self, chunk: &[u8]) -> io::Result<()> {
        let spool = match (self.base.take(), &self.dir) {
            (Some(spool), _) => spool,
            (None, None) => Spool::Memory(Vec::new()),
            (None, Some(dir)) => {
                let stored = Shelf::read_only(dir).temporary(GroupId::METADATA)?;
                std::fs::remove_file(&stored.path)?;
                Spool::File(stored)
            }
        };
        match self.base.insert(spool) {
            Spool::Memory(bytes) => bytes.write_all(chunk),
            Spool::File(stored) => stored.file.write_all(chunk),
        }
    }

    fn restore_base(&mut self, machine: &mut dyn StateMachine) -> io::Result<()> {
        match self.base.take() {
            None => Ok(()),
            Some(Spool::Memory(bytes)) => self.restore(machine, &mut bytes.as_slice()),
            Some(Spool::File(mut stored)) => {
                stored.file.rewind()?;
                self.restore(machine, &mut stored.consuming(BufReader::new(&stored.file)))
            }
        }
    }

    fn restore(&mut self, machine: &mut dyn StateMachine, from: &mut dyn Read) -> io::Result<()> {
        (self.reached, self.clock_ms) = archived::read_base_head(from)?;
        machine.restore(from)
    }

    fn apply(&mut self, machine: &mut dyn StateMachine, chunk: Bytes) -> io::Result<()> {
        for (id, payload) in archived::decode_entries(chunk)? {
            let next = self.reached.next_index;
            if id.index < next || next >= self.target.next_index {
                continue;
            }
            if id.index > next {
                return Err(invalid(format!("the backup lacks entry {next}")));
            }
            self.reached = End::behind(id);
            let Some(payload) = payload else {
                continue;
            };
            let (now_ms, commands) = codec::decode_commands(&payload)?;
            self.clock_ms = self.clock_ms.max(now_ms);
            let applied = machine.apply(&Entry {
                index: id.index,
                term: term(&id),
                now_ms: self.clock_ms,
                commands,
                leading: false,
                is_recovered: true,
            });
            applied.map_err(|stuck| io::Error::other(format!("entry {} {stuck}", id.index)))?;
        }
        Ok(())
    }
}

fn invalid(why: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}
