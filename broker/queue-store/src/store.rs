//! Bodies of one classic queue: in memory while they fit, in a log of its own when they must survive or
//! when memory is full, read back by position.
//!
//! A position is an offset of the log; a message that stays in memory only leaves a gap there, and gets a
//! place of its own in the log when memory has to be given back. Appends gather until [`Store::append`]:
//! one write per wake-up. After a failure nothing is forgotten: the append is tried again, or
//! `store/recovery.rs` opens the log anew.

pub mod archived;
pub mod capture;
pub mod copy;
mod lives;
pub mod read_ahead;
pub mod reclaim;
pub mod record;
mod recovery;
mod salvage;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use commitlog::{Log, Resources, Shutdown, SyncTask};
use model::Offset;
use model::batch;

use self::copy::Outbound;
use self::read_ahead::{Extent, ReadAhead};
use self::reclaim::Reclaim;
use self::record::{Batches, Unwritten};
use super::cache::Cache;
use super::codec;
use super::live::Live;
use super::pack::Packed;
use super::shared_store::{self, HardLinks, Reference, Stored};

/// Bytes of a segment of a queue's log.
const SEGMENT_BYTES: u64 = 32 << 20;
/// Bytes of its offset index: one entry per 4 KiB of log.
const INDEX_BYTES_MAX: usize = 128 << 10;
/// A sync is due when this much is not synced, also when nobody waits for it: what a failed sync puts
/// in doubt is read back and written again.
const UNSYNCED_BYTES_MAX: u64 = 8 << 20;
/// While less than so many bytes of memory are read ahead of a backlog, more is.
const AHEAD_BYTES: usize = 384 << 10;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Log(#[from] commitlog::Error),
    #[error("a batch of a queue's log is not whole")]
    Batch(#[from] batch::Invalid),
    #[error("a record of a queue's log is not a message or settlement")]
    Record(#[from] codec::Malformed),
    #[error("the directory of a queue cannot be removed")]
    Remove(#[source] std::io::Error),
    #[error("the log of a queue is closed after a failure")]
    Closed,
    #[error("the copy of a queue lacks {0} messages")]
    Incomplete(u64),
}

#[derive(Clone, Debug)]
pub struct Config {
    /// Where the queue's log is, or would be.
    pub dir: PathBuf,
    pub opened_after: Shutdown,
    /// Bytes of memory for the messages that are kept there.
    pub cache_bytes_max: usize,
    pub resources: Resources,
}

pub struct Store {
    config: Config,
    /// Made with the first record.
    log: Option<Box<Log>>,
    /// The log could not be opened: what is only there cannot be read.
    closed: bool,
    next: u64,
    /// How far the log was synced when it failed.
    synced_to: Offset,
    /// No message from here on has been handed out, in this life or an earlier one.
    delivered_to: u64,
    /// In memory, and in the log as well.
    logged: Cache,
    /// In memory only.
    unlogged: Cache,
    /// Read back and not asked for yet, by place in the log.
    ahead: Cache,
    read_ahead: ReadAhead,
    /// Where in the log those are that were in memory only and had to leave it.
    moved: BTreeMap<u64, u64>,
    /// To be written at the next [`Store::append`], in order.
    unwritten: Vec<Unwritten>,
    settled: Vec<u64>,
    live: Live,
    /// From the first shared body on.
    links: Option<Box<HardLinks>>,
    /// Bytes appended since the head was last looked at.
    untrimmed: u64,
    reclaim: Reclaim,
    /// While it is being copied to another broker.
    outbound: Option<Box<Outbound>>,
    tracking: Option<Box<capture::Tracking>>,
}

impl Store {
    /// Nothing is known before [`Store::open`].
    pub fn new(config: Config) -> Self {
        Self {
            config,
            log: None,
            closed: true,
            next: 0,
            synced_to: Offset(0),
            delivered_to: 0,
            logged: Cache::default(),
            unlogged: Cache::default(),
            ahead: Cache::default(),
            read_ahead: ReadAhead::default(),
            moved: BTreeMap::new(),
            unwritten: Vec::new(),
            settled: Vec::new(),
            live: Live::default(),
            links: None,
            untrimmed: 0,
            reclaim: Reclaim::default(),
            outbound: None,
            tracking: None,
        }
    }

    fn open_log(&self) -> Result<Box<Log>, Error> {
        let config = commitlog::Config {
            segment_bytes: SEGMENT_BYTES,
            segment_ms: i64::MAX,
            index_bytes_max: INDEX_BYTES_MAX,
            retention_ms: None,
            retention_bytes: None,
            delete_delay_ms: 0,
            tail_bytes_max: 0,
            opened_after: self.config.opened_after,
            resources: self.config.resources.clone(),
            ..commitlog::Config::default()
        };
        let (log, _) = Log::open(&self.config.dir, config)?;
        Ok(Box::new(log))
    }

    /// Whether the log has to be opened (anew) before it takes anything.
    pub fn is_broken(&self) -> bool {
        self.closed || self.log.as_deref().is_some_and(Log::is_poisoned)
    }

    /// The position that the next [`Store::put`] gives.
    pub fn next(&self) -> u64 {
        self.next
    }

    /// Bytes of memory that messages take here.
    pub fn held_bytes(&self) -> usize {
        self.cached_bytes() + self.ahead.bytes()
    }

    fn cached_bytes(&self) -> usize {
        self.logged.bytes() + self.unlogged.bytes()
    }

    /// Keeps a message. With `durable` it is in the log after the next append; without, only when it may
    /// not be `cached` or the cache is full.
    #[inline]
    pub fn put(&mut self, now_ms: i64, message: Packed, durable: bool, cached: bool) {
        let at = self.next;
        self.next += 1;
        if let Some(outbound) = &mut self.outbound {
            outbound.uncopied.insert(at);
        }
        let room = self
            .config
            .cache_bytes_max
            .saturating_sub(self.cached_bytes());
        let cache = if durable {
            &mut self.logged
        } else {
            &mut self.unlogged
        };
        let fits = cached && cache.cost(at, &message) <= room;
        if fits {
            cache.insert(at, &message);
        }
        if durable || !fits {
            self.live.add(at);
            self.unwritten.push(Unwritten {
                at,
                time_ms: now_ms,
                message,
                reference: None,
            });
        }
    }

    /// Keeps these bodies for the next messages that are put, one for each reference at most.
    pub fn refer_to(&mut self, stored: &Stored) -> Result<(), Error> {
        if self.closed {
            return Err(Error::Closed);
        }
        if self.log.is_none() {
            // Before there is a directory, which it would take for that of an earlier life.
            self.log = Some(self.open_log()?);
        }
        let (dir, positions) = (
            &self.config.dir,
            self.next..self.next + stored.references.len() as u64,
        );
        let linked = self
            .links
            .get_or_insert_default()
            .refer(dir, &stored.file, positions);
        Ok(linked.map_err(commitlog::Error::io("link shared bodies into", dir))?)
    }

    /// If the message that was put last, at `position`, is to be logged: then without its body, which is among those of
    /// [`Self::refer_to`].
    pub fn log_reference(&mut self, position: u64, reference: Reference) {
        if let Some(last) = self.unwritten.last_mut().filter(|last| last.at == position) {
            last.reference = Some(reference);
        }
    }

    /// The message at a position that is not settled. None: its body is lost.
    #[inline]
    pub fn get(&mut self, position: u64) -> Result<Option<Packed>, Error> {
        if let Some(message) = self.cached(position) {
            return Ok(Some(message));
        }
        let at = self.place(position);
        if let Some(message) = self.ahead.take(at) {
            self.read_ahead.hit();
            return Ok(Some(message));
        }
        if let Ok(index) = self.unwritten.binary_search_by_key(&at, |u| u.at) {
            return Ok(self.unwritten.get(index).map(|u| u.message.clone()));
        }
        self.forget_ahead();
        let extent = self.read_ahead.miss();
        self.read(at, extent)?;
        Ok(self.ahead.take(at))
    }

    /// A client gets that message: after a restart it is marked as redelivered, and so is all before it.
    #[inline]
    pub fn delivered(&mut self, position: u64) {
        self.delivered_to = self.delivered_to.max(position + 1);
    }

    fn place(&self, position: u64) -> u64 {
        if self.moved.is_empty() {
            return position;
        }
        self.moved.get(&position).copied().unwrap_or(position)
    }

    #[inline]
    fn cached(&self, position: u64) -> Option<Packed> {
        let logged = self.logged.get(position);
        logged.or_else(|| self.unlogged.get(position))
    }

    fn forget_ahead(&mut self) {
        self.ahead = Cache::default();
    }

    /// Reads what a backlog that is being drained needs next. For a moment in which nobody waits: an error is left to
    /// whoever asks for those messages.
    pub fn read_on(&mut self) {
        if self.ahead.bytes() < AHEAD_BYTES
            && let Some(last) = self.ahead.last()
            && let Some(extent) = self.read_ahead.more()
            && let Err(error) = self.read(last + 1, extent)
        {
            tracing::debug!(dir = %self.config.dir.display(), %error, "a backlog cannot be read ahead");
        }
    }

    /// Adds to what is read ahead, which lies before `from`.
    fn read(&mut self, from: u64, extent: Extent) -> Result<(), Error> {
        if self.closed {
            return Err(Error::Closed);
        }
        let runs = match &self.log {
            // Beyond the end is nothing.
            Some(log) if offset(from) < log.end_offset() => log.read(offset(from), extent.bytes)?,
            _ => return Ok(()),
        };
        let wanted = |at| at >= from && !self.logged.has(at) && !self.unlogged.has(at);
        let add = |at, _, message| self.ahead.insert(at, &message);
        record::messages(runs, extent, wanted, &self.config.dir, add)
    }

    /// The message at `position` is done with.
    #[inline]
    pub fn settle(&mut self, position: u64) {
        if let Some(outbound) = &mut self.outbound {
            outbound.uncopied.remove(position);
        }
        if !self.logged.remove(position) {
            if self.unlogged.remove(position) {
                return;
            }
            if let Some(at) = self.moved.remove(&position) {
                // A restart forgets it by itself.
                self.ahead.remove(at);
                self.live.remove(at);
                self.reclaim.is_checked = false;
                return;
            }
            self.ahead.remove(position);
        }
        self.live.remove(position);
        self.settled.push(position);
    }

    /// Settles messages of the last [`Store::put`]s that shall not be written either.
    pub fn withdraw(&mut self, positions: &[u64]) {
        for position in positions {
            self.settle(*position);
        }
        self.unwritten.retain(|u| !positions.contains(&u.at));
    }

    /// Moves bodies out of memory, those last that are delivered first, until `bytes` are free or none is
    /// left. What was only there is in the log after the next append. How many bytes it was.
    pub fn evict(&mut self, bytes: usize) -> usize {
        let before = self.held_bytes();
        self.forget_ahead();
        while before - self.held_bytes() < bytes
            && let Some(position) = self.logged.last().max(self.unlogged.last())
        {
            if !self.logged.remove(position)
                && let Some(message) = self.unlogged.take(position)
            {
                let at = self.next;
                self.next += 1;
                self.live.add(at);
                self.moved.insert(position, at);
                self.unwritten.push(Unwritten {
                    at,
                    time_ms: 0,
                    message,
                    reference: None,
                });
            }
        }
        before - self.held_bytes()
    }

    /// Writes what has gathered, in one go. True when there was something. After an error all of it is
    /// still there to be written.
    pub fn append(&mut self) -> Result<bool, Error> {
        if self.unwritten.is_empty() && self.settled.is_empty() {
            return Ok(false);
        }
        if self.closed {
            return Err(Error::Closed);
        }
        let batches = self.batches();
        if self.log.is_none() {
            self.log = Some(self.open_log()?);
        }
        if let Some(log) = &mut self.log {
            log.append(&batches)?;
        }
        self.unwritten.clear();
        self.settled.clear();
        let bytes = batches.iter().map(|batch| batch.len() as u64).sum::<u64>();
        self.reclaim.written_bytes += bytes;
        self.untrimmed += bytes;
        if self.untrimmed > SEGMENT_BYTES {
            self.untrimmed = 0;
            if let Err(error) = self.trim() {
                // Tried again with the next segment.
                tracing::warn!(dir = %self.config.dir.display(), %error, "old segments of a queue remain");
            }
        }
        Ok(true)
    }

    /// Lets go of shared bodies whose settlements are in the log.
    pub fn trim_shared(&mut self) {
        if self.links.is_none() || !self.settled.is_empty() {
            return;
        }
        let needed_from = self.first_needed().unwrap_or(u64::MAX);
        if let Some(links) = &mut self.links {
            links.trim(&self.config.dir, needed_from);
        }
    }

    /// Ids of the files of shared bodies that it keeps because more may be written to them.
    pub fn open_shared(&self) -> impl Iterator<Item = u64> {
        self.links.iter().flat_map(|links| links.open())
    }

    /// Gives back the room that the largest append needed.
    pub fn free_buffers(&mut self) {
        self.unwritten.shrink_to_fit();
        self.settled.shrink_to_fit();
    }

    fn batches(&mut self) -> Vec<Bytes> {
        let mut batches = Batches::default();
        for (behind, unwritten) in (0..self.unwritten.len()).rev().zip(&self.unwritten) {
            batches.message(unwritten, behind);
        }
        for positions in self.settled.chunks(record::SETTLED_MAX) {
            batches.settled(self.next, positions);
            self.next += 1;
        }
        batches.build()
    }

    /// Deletes segments at the head that hold nothing unsettled.
    fn trim(&mut self) -> Result<(), Error> {
        self.trim_before(self.first_needed().unwrap_or(self.next))
    }

    fn trim_before(&mut self, needed: u64) -> Result<(), Error> {
        if let Some(log) = &mut self.log {
            let needed = offset(needed).min(log.end_offset());
            log.delete_before(needed)?;
            log.remove_retired(i64::MAX)?;
        }
        Ok(())
    }

    /// Whether so much is not synced that it shall be, though nobody waits.
    pub fn wants_sync(&self) -> bool {
        let log = self.log.as_ref();
        log.is_some_and(|log| log.unsynced_bytes() > UNSYNCED_BYTES_MAX)
    }

    /// A sync of everything appended so far; `None` when all of it is durable.
    pub fn begin_sync(&mut self) -> Result<Option<SyncTask>, Error> {
        match &mut self.log {
            Some(log) => {
                log.list_segments();
                Ok(log.begin_sync()?)
            }
            None => Ok(None),
        }
    }

    /// What goes before the sync of the log.
    pub fn begin_sync_of_bodies(&mut self) -> shared_store::SyncTask {
        let links = self.links.as_deref_mut();
        links.map(HardLinks::begin_sync).unwrap_or_default()
    }

    pub fn close(mut self) -> Result<(), Error> {
        self.append()?;
        self.begin_sync_of_bodies().run()?;
        match self.log {
            Some(mut log) => {
                let mut last = Batches::default();
                last.closed(self.next, self.delivered_to);
                let holds_some = self.live.first().is_some();
                let marked = holds_some.then(|| log.append(&last.build())).transpose();
                // What was settled is synced also where that finds no room.
                log.sync()?;
                log.list_segments();
                log.close_lazily()?;
                Ok(marked.map(drop)?)
            }
            None if self.closed => Err(Error::Closed),
            None => Ok(()),
        }
    }

    /// The queue is deleted: so are its files.
    pub fn delete(mut self) -> Result<(), Error> {
        self.outdate_captures();
        if let Some(log) = self.log {
            // A sync that is under way would write its recovery point into the directory.
            log.abandon();
        }
        remove(&self.config.dir)
    }
}

pub fn remove(dir: &Path) -> Result<(), Error> {
    let mut removed = std::fs::remove_dir_all(dir);
    // A sync that had begun before writes the leader epochs: under one name, then under another.
    for _ in 0..2 {
        if matches!(&removed, Err(error) if error.kind() == std::io::ErrorKind::DirectoryNotEmpty) {
            removed = std::fs::remove_dir_all(dir);
        }
    }
    match removed {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(Error::Remove(error)),
        _ => Ok(()),
    }
}

pub fn offset(position: u64) -> Offset {
    Offset(i64::try_from(position).unwrap_or(i64::MAX))
}

pub fn position(offset: Offset) -> u64 {
    u64::try_from(offset.0).unwrap_or(0)
}
