//! A shard of a stopped broker, rebuilt from its snapshot and its Raft log for [`crate::dump`].
//!
//! The shard runs on a scratch directory, because it truncates and rewrites its files. That directory usually stays empty:
//! only a ledger needs bodies and receipts to apply an entry, and only a snapshot of another broker brings bodies of its own.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Read};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use broker_raft::{Entry, GroupId, Snapshot, StateMachine, Stopped, Stuck};
use bytes::Bytes;
use machine::metadata::image::Queue;
use model::batch::{Batch, Record};
use model::{BrokerId, ShardId};
use uuid::Uuid;

use super::Shard;
use super::body_log::Shelving;
use crate::Config;
use crate::dump::{Damage, Dumped, Place, Segments, Sink};
use crate::links::Links;
use crate::message::Message;
use crate::metrics::Metrics;
use crate::pack::Packed;
use crate::protocol::QueueId;
use crate::store::{position, record};

/// Bytes of bodies that go to the scratch log at once.
const COPIED_BYTES: usize = 4 << 20;

pub struct StoppedShard {
    shard: Shard,
    /// The broker's directory of this shard.
    dir: PathBuf,
    /// The snapshot was restored, or an entry was applied.
    has_begun: bool,
    has_failed: bool,
    has_copied_bodies: bool,
    /// The first failure to read a body or a receipt while the shard had a ledger.
    ledger_failure: Option<String>,
    bodies: Option<Indexed>,
    /// Dropped after the shard.
    scratch: Scratch,
}

/// A directory that is removed with this value.
struct Scratch(PathBuf);

/// A log of bodies with the places of its batches.
struct Indexed {
    log: Segments,
    /// Each with the position behind its batch.
    places: Vec<(u64, Place)>,
    /// Reported once a message is missing, since most of the log may be unneeded.
    damage: Vec<Damage>,
    /// The batch that was read last.
    read: Option<(Place, BTreeMap<u64, Record>)>,
}

impl StoppedShard {
    /// After a failure the shard is as far as it came. `raft` is `None` if the Raft files cannot be opened.
    pub fn replay(raft: Option<&Stopped>, id: ShardId, dir: PathBuf, sink: &mut dyn Sink) -> Self {
        let scratch = Scratch::new();
        let links = Arc::new(Links::new(BrokerId(-1), Config::default(), None));
        let mut this = Self {
            shard: Shard::new(
                id,
                links,
                Metrics::default(),
                Arc::default(),
                scratch.shard(),
            ),
            dir,
            has_begun: false,
            has_failed: true,
            has_copied_bodies: false,
            ledger_failure: None,
            bodies: None,
            scratch,
        };
        let Some(raft) = raft else {
            return this;
        };
        let group = GroupId::shard(id);
        let is_damaged = raft.is_damaged(group) || !raft.groups().contains(&group);
        match raft.replay(group, &mut this) {
            Err(error) => sink.damage(format!("shard {id} cannot be read to its end: {error}")),
            Ok(()) if is_damaged => sink.damage(format!(
                "the Raft log of shard {id} is damaged, so its queues may lack their newest changes"
            )),
            Ok(()) => this.has_failed = false,
        }
        if let Some(failure) = &this.ledger_failure {
            sink.damage(format!(
                "a ledger of shard {id} may lack data, so the shard's queues may be inexact: {failure}"
            ));
        }
        this
    }

    /// Whether the shard has lost its snapshot, so that only [`Self::read_bodies`] finds messages.
    pub fn has_lost_queues(&self) -> bool {
        self.has_failed && !self.has_begun
    }

    pub fn queues(&self) -> Vec<Arc<Queue>> {
        let queues = self.shard.state.queues.values();
        // The classic queue still has the messages of an unfinished conversion.
        let queues = queues.filter(|hosted| hosted.stage.is_none_or(|stage| stage.is_complete));
        queues.map(|hosted| hosted.queue.clone()).collect()
    }

    /// Gives `sink` the ready, delayed, parked and unacknowledged messages and the held dead letters, in the order of their arrival.
    pub fn read(&mut self, id: QueueId, sink: &mut dyn Sink) -> io::Result<()> {
        let state = &self.shard.state;
        let Some(hosted) = state.queues.get(&id) else {
            return Ok(());
        };
        let mut positions: Vec<u64> = hosted.machine.positions().collect();
        if hosted.letters.volume().messages > 0 {
            let letters = state
                .letters
                .iter()
                .filter(|(_, letter)| letter.queue == id);
            positions.extend(letters.map(|(at, _)| *at));
        }
        positions.sort_unstable();
        let mut lost = 0_u64;
        for at in positions {
            let Some(message) = self.body(at) else {
                lost += 1;
                continue;
            };
            let letter = self.shard.state.letters.get(&at);
            sink.message(Dumped {
                position: at,
                time_ms: None,
                dead_letter: letter.map(|letter| letter.reason),
                message,
            })?;
        }
        if lost > 0 {
            for damage in self
                .bodies
                .iter_mut()
                .flat_map(|bodies| bodies.damage.drain(..))
            {
                damage.report(sink);
            }
            let dir = self.dir.display();
            sink.damage(format!(
                "{dir} has no intact body for {lost} of the messages"
            ));
        }
        Ok(())
    }

    /// Gives `sink` all of the log of bodies. It mixes the shard's queues, and includes acknowledged messages.
    pub fn read_bodies(&self, sink: &mut dyn Sink) -> io::Result<()> {
        let log = match Segments::open(&self.dir) {
            Ok(log) => log,
            Err(error) => {
                sink.damage(format!("cannot list {}: {error}", self.dir.display()));
                return Ok(());
            }
        };
        for batch in log.batches() {
            let records = batch.map_err(|damage| damage.report(sink));
            for (at, record) in records.as_ref().map(by_position).unwrap_or_default() {
                if let Some(message) = message_of(&record) {
                    sink.message(Dumped {
                        position: at,
                        time_ms: None,
                        dead_letter: None,
                        message,
                    })?;
                }
            }
        }
        Ok(())
    }

    fn body(&mut self, at: u64) -> Option<Message> {
        if let Some(message) = self.shard.state.bodies.get(at) {
            return Some(message.unpack());
        }
        if self.bodies.is_none() {
            let dir = if self.is_snapshot_whole() {
                self.scratch.shard()
            } else {
                self.dir.clone()
            };
            self.bodies = Segments::open(&dir).ok().map(Indexed::new);
        }
        self.bodies.as_mut()?.get(at)
    }

    /// Whether the snapshot has brought its bodies, which are then in the scratch log.
    fn is_snapshot_whole(&self) -> bool {
        self.shard.log.usage(0).is_snapshot_whole
    }

    /// Copies the bodies that the queues hold into the scratch log, once the shard has a ledger.
    fn copy_bodies_for_ledgers(&mut self) -> io::Result<()> {
        if self.has_copied_bodies || self.shard.state.ledgers.is_empty() {
            return Ok(());
        }
        self.has_copied_bodies = true;
        if self.is_snapshot_whole() {
            return Ok(());
        }
        let log = self.shard.log.clone();
        let mut shelving = Shelving {
            generation: log.generation(),
            bodies: Vec::new(),
            reach: log.reach(),
        };
        let queues = self.shard.state.queues.values();
        let positions = queues.flat_map(|hosted| hosted.machine.positions());
        let mut positions: Vec<u64> = positions.filter(|at| *at < shelving.reach).collect();
        positions.sort_unstable();
        let mut bytes = 0;
        for at in positions {
            if let Some(message) = self.body(at) {
                bytes += message.memory_bytes();
                shelving.bodies.push((at, Packed::from(&message)));
            }
            if bytes >= COPIED_BYTES {
                log.append(&shelving)?;
                shelving.bodies.clear();
                bytes = 0;
            }
        }
        log.append(&shelving)
    }
}

impl StateMachine for StoppedShard {
    fn apply(&mut self, entry: &Entry) -> Result<Vec<Bytes>, Stuck> {
        self.has_begun = true;
        if let Err(error) = self.copy_bodies_for_ledgers() {
            self.ledger_failure.get_or_insert_with(|| error.to_string());
        }
        match self.shard.apply(entry) {
            // The entry has been applied. Without a ledger, a missing body changes only replies.
            Err(Stuck::Disk(why) | Stuck::Damaged(why)) => {
                if !self.shard.state.ledgers.is_empty() {
                    self.ledger_failure.get_or_insert(why);
                }
                Ok(vec![Bytes::new(); entry.commands.len()])
            }
            applied => applied,
        }
    }

    fn leadership(&mut self, _leading: bool, _term: u64) {}

    fn snapshot(&self) -> Snapshot {
        Box::new(|_| Err(io::ErrorKind::Unsupported.into()))
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        let receipts = self.dir.join("ledgers");
        if receipts.exists()
            && let Err(error) = copy_tree(&receipts, &self.scratch.shard().join("ledgers"))
        {
            let (from, to) = (receipts.display(), self.scratch.0.display());
            self.ledger_failure = Some(format!("cannot copy {from} to {to}: {error}"));
        }
        let restored = self.shard.restore(from);
        self.has_begun = restored.is_ok() || !self.shard.state.queues.is_empty();
        restored
    }
}

impl Indexed {
    fn new(log: Segments) -> Self {
        let (mut places, mut damage) = (Vec::new(), Vec::new());
        for item in log.placed() {
            match item {
                Ok((place, batch)) => places.push((position(batch.header.next_offset()), place)),
                Err(found) => damage.push(found),
            }
        }
        Self {
            log,
            places,
            damage,
            read: None,
        }
    }

    fn get(&mut self, at: u64) -> Option<Message> {
        let (_, place) = *self
            .places
            .get(self.places.partition_point(|(end, _)| *end <= at))?;
        if self.read.as_ref().is_none_or(|(read, _)| *read != place) {
            self.read = Some((place, by_position(&self.log.batch_at(place)?)));
        }
        message_of(self.read.as_ref()?.1.get(&at)?)
    }
}

impl Scratch {
    fn new() -> Self {
        let path = std::env::temp_dir().join(format!("millrace-dump-{}", Uuid::new_v4()));
        // Most shards write nothing, and the others report the failure with their first write.
        drop(fs::DirBuilder::new().mode(0o700).create(&path));
        Self(path)
    }

    /// The shard may remove this directory and make it again.
    fn shard(&self) -> PathBuf {
        self.0.join("shard")
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        drop(fs::remove_dir_all(&self.0));
    }
}

fn by_position(batch: &Batch) -> BTreeMap<u64, Record> {
    let records = batch.records().flatten();
    records
        .map(|record| (position(record.offset), record))
        .collect()
}

fn message_of(record: &Record) -> Option<Message> {
    match record::Entry::parse(record) {
        Ok(record::Entry::Message(message, None)) => Some(message),
        _ => None,
    }
}

/// The copies are writable even if the originals are not.
fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let copy = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_tree(&entry.path(), &copy)?;
        } else {
            io::copy(
                &mut fs::File::open(entry.path())?,
                &mut fs::File::create(copy)?,
            )?;
        }
    }
    Ok(())
}
