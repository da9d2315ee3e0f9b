//! The [`Receipts`] of all ledgers of a shard, and their part of a snapshot.
//!
//! That part comes last, with one section for each ledger in the order of their ids:
//!
//! ```text
//! generation of the tree, last generation, change ..., 0,
//! 0                      the tree is on this broker
//! or 1, change ..., 0    all keys of the tree in order, for another broker
//! ```
//! A change is `bytes(key, entry)`, without the entry for a removed key.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::path::PathBuf;
use std::sync::Arc;

use bytes::BytesMut;
use machine::ledger::{Entry, Key};
use parking_lot::{Mutex, RwLock};

use super::Ledgers;
use super::changes::Changes;
use super::receipts::Receipts;
use super::tree::{ENTRY_BYTES_MAX, Resources, decode, encode};
use crate::codec;
use crate::protocol::QueueId;
use crate::quorum::snapshot::input::Input;

const CHUNK_BYTES: usize = 256 << 10;
const TREE_BESIDE: u64 = 0;
const TREE_FOLLOWS: u64 = 1;

/// The last generation of each ledger in a snapshot.
type Generations = BTreeMap<QueueId, u64>;
type Change = io::Result<(Key, Option<Entry>)>;

pub(in crate::quorum) struct Stores {
    dir: PathBuf,
    resources: Arc<Resources>,
    /// A deleted ledger stays until no snapshot on the disk has it.
    by_id: Mutex<BTreeMap<QueueId, Arc<Receipts>>>,
    /// Of the last snapshot that was written whole. It is durable or discarded by the time the next one is captured.
    written: Mutex<Generations>,
    /// What `written` was at the last capture, unless the shard was restored since.
    before_capture: Mutex<Option<Generations>>,
    /// Counts restores. Every other use of the files holds it for reading.
    restores: RwLock<u64>,
}

/// The stores at one index.
pub(in crate::quorum) struct Captured {
    stores: Arc<Stores>,
    restores: u64,
    durable: Generations,
    own: Generations,
    deleted: Vec<QueueId>,
}

/// The store that the shard used last, so that an event takes no lock to find it.
#[derive(Default)]
pub(in crate::quorum) struct Recent(Option<(QueueId, Arc<Receipts>)>);

impl Recent {
    pub(super) fn of(&mut self, stores: &Stores, id: QueueId) -> &Receipts {
        self.0.take_if(|(recent, _)| *recent != id);
        &self.0.get_or_insert_with(|| (id, stores.of(id))).1
    }

    /// Call it before a store is closed or deleted.
    pub(in crate::quorum) fn clear(&mut self) {
        self.0 = None;
    }
}

impl Stores {
    pub(in crate::quorum) fn new(shard_dir: &std::path::Path, resources: Arc<Resources>) -> Self {
        Self {
            dir: shard_dir.join("ledgers"),
            resources,
            by_id: Mutex::default(),
            written: Mutex::default(),
            before_capture: Mutex::default(),
            restores: RwLock::new(0),
        }
    }

    pub(super) fn of(&self, id: QueueId) -> Arc<Receipts> {
        let new = || {
            Arc::new(Receipts::new(
                self.dir.join(id.to_string()),
                self.resources.clone(),
            ))
        };
        self.by_id.lock().entry(id).or_insert_with(new).clone()
    }

    pub(in crate::quorum) fn capture(self: &Arc<Self>, ledgers: &Ledgers) -> Captured {
        let own: Generations = ledgers
            .iter()
            .map(|(id, ledger)| (*id, self.of(*id).end_generation(ledger.horizon.first)))
            .collect();
        let durable = self.written.lock().clone();
        *self.before_capture.lock() = Some(durable.clone());
        let deleted = self
            .by_id
            .lock()
            .keys()
            .copied()
            .filter(|id| !own.contains_key(id) && !durable.contains_key(id))
            .collect();
        Captured {
            stores: self.clone(),
            restores: *self.restores.read(),
            durable,
            own,
            deleted,
        }
    }

    /// The snapshot of the last capture will not be durable, so the trees must not advance to it.
    pub(in crate::quorum) fn discard_snapshot(&self) {
        if let Some(durable) = self.before_capture.lock().take() {
            *self.written.lock() = durable;
        }
    }

    /// Ends every use of the files, before the shard's directory is replaced.
    pub(in crate::quorum) fn close(&self) {
        *self.restores.write() += 1;
        self.by_id.lock().clear();
        self.written.lock().clear();
        *self.before_capture.lock() = None;
    }

    /// Follows [`Self::close`]. The directory is empty if the snapshot brings the trees.
    pub(in crate::quorum) fn restore(
        &self,
        ledgers: &Ledgers,
        from: &mut dyn Read,
    ) -> io::Result<()> {
        let mut input = Input::new(from);
        for id in ledgers.keys() {
            let receipts = self.of(*id);
            let (base, last, changes) = read_changes(&mut input)?;
            if input.uint()? == TREE_FOLLOWS {
                receipts.fill(base, changes_in(&mut input))?;
            }
            receipts.resume(base, last, changes)?;
            self.written.lock().insert(*id, last);
        }
        for entry in std::fs::read_dir(&self.dir).into_iter().flatten() {
            let id = entry?
                .file_name()
                .to_str()
                .and_then(|name| name.parse().ok());
            id.filter(|id| !ledgers.contains_key(id))
                .into_iter()
                .for_each(|id| self.delete(id));
        }
        Ok(())
    }

    /// Turns the sections of this member's own snapshot into those for another broker. `bodies` writes what precedes them.
    pub(in crate::quorum) fn complete(
        &self,
        ledgers: &Ledgers,
        from: &mut dyn Read,
        to: &mut dyn Write,
        bodies: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> io::Result<()> {
        let (_restores, mut input, mut sections) =
            (self.restores.read(), Input::new(from), Vec::new());
        for id in ledgers.keys() {
            let (base, last, changes) = read_changes(&mut input)?;
            input.uint()?;
            let receipts = self.by_id.lock().get(id).cloned();
            let receipts = receipts
                .ok_or_else(|| io::Error::other("a newer snapshot has replaced this one"))?;
            sections.push((base, last, changes, receipts.stored(last)?));
        }
        bodies(to)?;
        for (base, last, changes, stored) in sections {
            write_run(to, &[base, last], changes.list().iter().copied().map(Ok))?;
            write_run(to, &[TREE_FOLLOWS], stored)?;
        }
        Ok(())
    }

    fn delete(&self, id: QueueId) {
        self.by_id.lock().remove(&id);
        let dir = self.dir.join(id.to_string());
        if let Err(error) = std::fs::remove_dir_all(&dir)
            && error.kind() != io::ErrorKind::NotFound
        {
            tracing::warn!(dir = %dir.display(), %error, "receipts of a deleted ledger remain until the next start");
        }
    }
}

impl Captured {
    pub(in crate::quorum) fn write(&self, to: &mut dyn Write) -> io::Result<()> {
        let restores = self.stores.restores.read();
        if *restores != self.restores {
            // A newer snapshot came from the leader, so this one is thrown away.
            return Ok(());
        }
        self.deleted.iter().for_each(|id| self.stores.delete(*id));
        for (id, last) in &self.own {
            let receipts = self.stores.of(*id);
            receipts.flush(self.durable.get(id).copied().unwrap_or(0))?;
            let (base, generations) = receipts.unflushed(*last);
            let changes = generations
                .iter()
                .flat_map(|generation| generation.changes.list());
            write_run(to, &[base, *last], changes.copied().map(Ok))?;
            to.write_all(&[TREE_BESIDE as u8])?;
        }
        self.stores.written.lock().clone_from(&self.own);
        Ok(())
    }
}

fn write_run(
    to: &mut dyn Write,
    numbers: &[u64],
    changes: impl Iterator<Item = Change>,
) -> io::Result<()> {
    let mut out = BytesMut::new();
    numbers
        .iter()
        .for_each(|number| codec::put_uint(&mut out, *number));
    let mut buffer = [0; ENTRY_BYTES_MAX];
    for change in changes {
        let (key, entry) = change?;
        let entry = match entry {
            Some(entry) => encode(&entry, &mut buffer)?,
            None => &[],
        };
        codec::put_uint(&mut out, (key.len() + entry.len()) as u64);
        out.extend_from_slice(&key);
        out.extend_from_slice(entry);
        if out.len() > CHUNK_BYTES {
            to.write_all(&out)?;
            out.clear();
        }
    }
    codec::put_uint(&mut out, 0);
    to.write_all(&out)
}

fn read_changes(input: &mut Input<'_>) -> io::Result<(u64, u64, Changes)> {
    Ok((
        input.uint()?,
        input.uint()?,
        changes_in(input).collect::<io::Result<_>>()?,
    ))
}

fn changes_in<'a>(input: &'a mut Input<'_>) -> impl Iterator<Item = Change> + 'a {
    let mut next = move || {
        let bytes = input.bytes()?;
        let Some((key, entry)) = bytes.split_first_chunk() else {
            return Ok(None);
        };
        Ok(Some((
            *key,
            (!entry.is_empty()).then(|| decode(entry)).transpose()?,
        )))
    };
    std::iter::from_fn(move || next().transpose())
}
