//! Bodies of a shard's messages on this broker's disk, from where they are read once they have left memory.
//!
//! The log of entries has every body, but only up to the next snapshot. So a snapshot first brings here what is
//! still needed and not here yet, each body once, and holds no bodies itself. A position is an offset. A body goes
//! once a durable snapshot does not need it ([`reclaim`]).

pub(super) mod reclaim;

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use commitlog::{Log, Reader, Resources, Shutdown};
use parking_lot::{Mutex, RwLock};

use self::reclaim::Snapshots;
use crate::cache::Cache;
use crate::pacing::GradualDisk;
use crate::pack::Packed;
use crate::store::read_ahead::Extent;
use crate::store::record::{self, Batches, Unwritten};
use crate::store::{offset, position};

pub(super) const SEGMENT_BYTES: u64 = 64 << 20;
/// Bytes of an offset index: one entry per 4 KiB of log.
const INDEX_BYTES_MAX: usize = 256 << 10;
/// Bytes of bodies that are written at once.
const APPEND_BYTES: usize = 4 << 20;

/// Held while a shard writes a body of at least [`APPEND_BYTES`]. A batch is a copy, and all shards may have the same message.
static LARGE_APPEND: Mutex<()> = Mutex::new(());

pub(super) struct BodyLog {
    dir: PathBuf,
    written: Mutex<Written>,
    reader: RwLock<Option<Reader>>,
    /// Everything below that was needed at the last snapshot is here.
    reach: AtomicU64,
    /// Raised when the shard had its state from elsewhere: whoever began to write before is too late. Changes
    /// while `written` is held.
    generation: AtomicU64,
    /// Held while somebody reads all of it.
    whole: RwLock<()>,
    /// Apart from `written`, which is held during syncs. Taken after it.
    snapshots: Mutex<Snapshots>,
    /// Held while a cleaning step writes into the directory. Taken before `written`.
    cleaning: Mutex<()>,
    /// Ends that step early.
    stops_cleaning: AtomicBool,
}

#[derive(Default)]
struct Written {
    log: Option<Log>,
    /// The last try to open the files has failed.
    is_closed: bool,
}

/// What a snapshot brings here.
pub(super) struct Shelving {
    pub(super) generation: u64,
    pub(super) bodies: Vec<(u64, Packed)>,
    /// Behind the last position that the shard has given.
    pub(super) reach: u64,
}

impl BodyLog {
    /// Makes no file before there is something to be written.
    pub(super) fn new(dir: PathBuf) -> Self {
        Self {
            dir,
            written: Mutex::default(),
            reader: RwLock::default(),
            reach: AtomicU64::new(0),
            generation: AtomicU64::new(0),
            whole: RwLock::default(),
            snapshots: Mutex::default(),
            cleaning: Mutex::default(),
            stops_cleaning: AtomicBool::new(false),
        }
    }

    pub(super) fn reach(&self) -> u64 {
        self.reach.load(Ordering::Acquire)
    }

    pub(super) fn generation(&self) -> u64 {
        self.generation.load(Ordering::Acquire)
    }

    /// Takes over what an earlier life left, as its last snapshot knew it: up to `reach`.
    pub(super) fn open(&self, reach: u64) -> io::Result<()> {
        let _cleaning = self.pause_cleaning();
        let mut written = self.written.lock();
        self.generation.fetch_add(1, Ordering::AcqRel);
        *self.snapshots.lock() = Snapshots::default();
        self.reach.store(reach, Ordering::Release);
        if self.dir.exists() {
            self.open_log(&mut written)?;
        }
        Ok(())
    }

    /// Forgets everything, for a snapshot that holds its bodies itself.
    pub(super) fn reset(&self) -> io::Result<()> {
        let _cleaning = self.pause_cleaning();
        let mut written = self.written.lock();
        *self.reader.write() = None;
        *written = Written::default();
        *self.snapshots.lock() = Snapshots::whole();
        self.generation.fetch_add(1, Ordering::AcqRel);
        self.reach.store(0, Ordering::Release);
        match std::fs::remove_dir_all(&self.dir) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    /// Writes and syncs. What a try before this one has written is not written again.
    pub(super) fn append(&self, shelving: &Shelving) -> io::Result<()> {
        let is_poisoned = self
            .written
            .lock()
            .log
            .as_ref()
            .is_some_and(Log::is_poisoned);
        let _cleaning = is_poisoned.then(|| self.pause_cleaning());
        let mut written = self.written.lock();
        if self.generation() != shelving.generation {
            return Ok(());
        }
        if let Err(error) = self.trim(&mut written) {
            // Tried again at the next snapshot.
            tracing::warn!(dir = %self.dir.display(), %error, "old bodies remain on the disk");
        }
        if shelving.bodies.is_empty() {
            self.reach.store(shelving.reach, Ordering::Release);
            return Ok(());
        }
        if written.log.as_ref().is_none_or(Log::is_poisoned) {
            self.open_log(&mut written)?;
        }
        let Some(log) = &mut written.log else {
            return Err(io::Error::other("the log of bodies is not open"));
        };
        let end = position(log.end_offset());
        let mut missing = shelving
            .bodies
            .iter()
            .filter(|(at, _)| *at >= end)
            .peekable();
        while let Some((_, first)) = missing.peek() {
            let _turn = (first.encoded().len() >= APPEND_BYTES).then(|| LARGE_APPEND.lock());
            let (mut batches, mut bytes) = (Batches::default(), 0);
            while let Some((at, message)) = missing
                .next_if(|(_, next)| bytes == 0 || bytes + next.encoded().len() <= APPEND_BYTES)
            {
                bytes += message.encoded().len();
                let unwritten = Unwritten {
                    at: *at,
                    time_ms: 0,
                    message: message.clone(),
                    reference: None,
                };
                batches.message(&unwritten, missing.size_hint().1.unwrap_or(0));
            }
            log.append(&batches.build()).map_err(failed)?;
        }
        log.sync().map_err(failed)?;
        self.reach.store(shelving.reach, Ordering::Release);
        Ok(())
    }

    /// Messages from `from` on, as far as one read brings them.
    pub(super) fn read(&self, from: u64, extent: Extent) -> io::Result<Cache> {
        let reader = self.reader.read().clone();
        let reader = reader.ok_or_else(|| no_body_at(from))?;
        let runs = reader.read(offset(from), extent.bytes).map_err(failed)?;
        let mut messages = Cache::default();
        let add = |at, _, message| messages.insert(at, &message);
        record::messages(runs, extent, |at| at >= from, &self.dir, add)
            .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
        Ok(messages)
    }

    /// Gives every message at `positions`, which ascend, to `each`. No file goes meanwhile.
    pub(super) fn read_all(
        &self,
        positions: &[u64],
        mut each: impl FnMut(u64, &Packed) -> io::Result<()>,
    ) -> io::Result<()> {
        let _whole = self.whole.read();
        let mut run = Cache::default();
        for position in positions {
            if !run.has(*position) {
                run = self.read(*position, Extent::MAX)?;
            }
            let message = run.get(*position).ok_or_else(|| no_body_at(*position))?;
            each(*position, &message)?;
        }
        Ok(())
    }

    fn open_log(&self, written: &mut Written) -> io::Result<()> {
        (written.log, written.is_closed) = (None, true);
        let config = commitlog::Config {
            segment_bytes: SEGMENT_BYTES,
            segment_ms: i64::MAX,
            index_bytes_max: INDEX_BYTES_MAX,
            retention_ms: None,
            retention_bytes: None,
            delete_delay_ms: 0,
            tail_bytes_max: 0,
            // It is never closed in order: its end is that of the last snapshot.
            opened_after: Shutdown::Unclean,
            resources: Resources {
                disk: Arc::new(GradualDisk),
                ..Resources::default()
            },
            ..commitlog::Config::default()
        };
        let (mut log, _) = Log::open(&self.dir, config).map_err(failed)?;
        log.truncate_to(offset(self.reach())).map_err(failed)?;
        *self.reader.write() = Some(log.reader());
        (written.log, written.is_closed) = (Some(log), false);
        Ok(())
    }
}

pub(super) fn no_body_at(position: u64) -> io::Error {
    let what = format!("no body is at {position}");
    io::Error::new(io::ErrorKind::InvalidData, what)
}

/// Says so where only room was missing: whoever writes waits for it then.
fn failed(error: commitlog::Error) -> io::Error {
    if error.is_out_of_space() {
        io::Error::new(io::ErrorKind::StorageFull, error)
    } else if error.is_damage() || matches!(error, commitlog::Error::OutOfRange { .. }) {
        io::Error::new(io::ErrorKind::InvalidData, error)
    } else {
        io::Error::other(error)
    }
}
