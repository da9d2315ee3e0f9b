//! The index of a log's aborted transactions, in the order of their markers.
//!
//! The newest entries are in memory, and the others are in the file `aborted`. The file is not synced when it grows: opening
//! checks every entry, and the log is read again where one is missing. A log without aborts has no file.

#[cfg(test)]
mod tests;

use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use bytes::{Buf, BufMut};
use machine::replica::transactions::Abort;
use model::Offset;
use model::batch::txn::Aborted;

const FILE: &str = "aborted";
/// Four offsets or ids, and their CRC32C.
const ENTRY_BYTES: usize = 36;
/// Entries that stay in memory, so that a reader near the end of the log needs no file.
const RECENT: usize = 128;
/// Entries that a search reads with one call.
const READ_ENTRIES: u64 = 128;
/// The producer id of a removed entry that stays to show how far the index reaches.
const REMOVED: i64 = -1;

/// Cheap to clone. The replica writes, and any thread reads.
#[derive(Clone, Debug)]
pub struct AbortedIndex(Arc<RwLock<Inner>>);

#[derive(Debug)]
struct Inner {
    path: PathBuf,
    /// The number of entries in the file.
    stored: u64,
    /// The newest entries. The first `recent_stored` of them are in the file too.
    recent: Vec<Abort>,
    recent_stored: usize,
    /// Every entry with a marker at this offset or later is in `recent`.
    recent_from: Offset,
    /// The marker offset of the newest entry.
    last: Option<Offset>,
    /// The index is being rebuilt from the log, and lacks entries that it had.
    is_partial: bool,
}

impl AbortedIndex {
    /// An index that is empty until [`Self::rewind`] reads the file.
    pub(crate) fn new(directory: &Path) -> Self {
        Self(Arc::new(RwLock::new(Inner {
            path: directory.join(FILE),
            stored: 0,
            recent: Vec::new(),
            recent_stored: 0,
            recent_from: Offset(0),
            last: None,
            is_partial: false,
        })))
    }

    /// The aborted transactions that overlap `range`. May wait for the disk.
    ///
    /// # Errors
    /// The file cannot be read or is damaged, or the index is being rebuilt.
    pub fn overlapping(&self, range: Range<Offset>) -> io::Result<Vec<Aborted>> {
        let inner = self.read();
        if inner.is_partial {
            return Err(io::Error::other(
                "the index of aborted transactions is being rebuilt",
            ));
        }
        let mut search = Search {
            range,
            found: Vec::new(),
        };
        if search.range.start < inner.recent_from && inner.search_file(&mut search)? {
            return Ok(search.found);
        }
        inner.search_recent(&mut search);
        Ok(search.found)
    }

    /// As [`Self::overlapping`], from memory alone. `None` when the file would be needed.
    pub fn overlapping_cached(&self, range: Range<Offset>) -> Option<Vec<Aborted>> {
        // The replica holds the lock while it writes the file.
        let inner = self.0.try_read().ok()?;
        let mut search = Search {
            range,
            found: Vec::new(),
        };
        (!inner.is_partial && search.range.start >= inner.recent_from).then(|| {
            inner.search_recent(&mut search);
            search.found
        })
    }

    /// False if no entry has its marker at `offset` or later. Does not wait for the disk.
    pub fn reaches(&self, offset: Offset) -> bool {
        self.0
            .try_read()
            .map_or(true, |inner| inner.is_partial || inner.last >= Some(offset))
    }

    /// Refuses searches until [`Self::end_rebuild`], unless the index is empty. Returns whether the log has ever had an abort.
    pub(crate) fn begin_rebuild(&self) -> bool {
        let mut inner = self.write();
        inner.is_partial |= inner.last.is_some();
        inner.is_partial || inner.path.exists()
    }

    pub(crate) fn end_rebuild(&self) {
        self.write().is_partial = false;
    }

    /// Adds entries whose markers are in the log.
    pub(crate) fn extend(&self, aborts: Vec<Abort>) {
        let Some(last) = aborts.last().map(|abort| abort.aborted.marker_offset) else {
            return;
        };
        let mut inner = self.write();
        inner.recent.extend(aborts);
        inner.last = Some(last);
        if inner.recent.len() >= 2 * RECENT
            && let Err(error) = inner.store()
        {
            tracing::warn!(file = %inner.path.display(), %error, "the index of aborted transactions cannot be written; its entries stay in memory");
        }
    }

    /// Writes every entry to the file. Returns the marker offset of the newest one.
    pub(crate) fn store(&self) -> io::Result<Option<Offset>> {
        let mut inner = self.write();
        inner.store()?;
        Ok(inner.last)
    }

    /// Keeps the intact entries of the file whose markers lie below `end`. Returns the marker offset of the newest one.
    pub(crate) fn rewind(&self, end: Offset) -> io::Result<Option<Offset>> {
        let mut inner = self.write();
        let (mut stored, mut last) = (0, None);
        let file = match File::options().read(true).write(true).open(&inner.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            opened => Some(opened?),
        };
        if let Some(file) = file {
            let (mut reader, mut bytes) = (BufReader::new(&file), [0; ENTRY_BYTES]);
            while reader.read_exact(&mut bytes).is_ok()
                && let Ok(abort) = decode(&bytes)
                && abort.aborted.marker_offset < end
                && Some(abort.aborted.marker_offset) > last
            {
                (stored, last) = (stored + 1, Some(abort.aborted.marker_offset));
            }
            if file.metadata()?.len() > position(stored) {
                file.set_len(position(stored))?;
                // The entries of a truncated log must not come back after a crash.
                durable::sync_all(&file)?;
            }
        }
        inner.reset(stored, last);
        Ok(last)
    }

    /// Removes the entries below the log's start, once they are more than half of the file.
    pub(crate) fn trim(&self, start: Offset) -> io::Result<()> {
        let mut inner = self.write();
        if inner.stored < RECENT as u64 {
            return Ok(());
        }
        let middle = read_entries(&File::open(&inner.path)?, inner.stored / 2, 1)?;
        if middle
            .iter()
            .all(|abort| abort.aborted.marker_offset < start)
        {
            inner.rewrite(|marker| marker >= start)?;
        }
        Ok(())
    }

    /// Removes the entries of these markers, given in ascending order. A client would otherwise wait for the missing marker,
    /// and drop the producer's later records.
    ///
    /// # Errors
    /// The file cannot be rewritten. The markers must then stay in the log.
    pub fn remove(&self, markers: &[Offset]) -> io::Result<()> {
        if markers.is_empty() {
            return Ok(());
        }
        self.write()
            .rewrite(|marker| markers.binary_search(&marker).is_err())
    }

    fn read(&self) -> RwLockReadGuard<'_, Inner> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self) -> RwLockWriteGuard<'_, Inner> {
        self.0.write().unwrap_or_else(PoisonError::into_inner)
    }
}

struct Search {
    range: Range<Offset>,
    found: Vec<Aborted>,
}

impl Search {
    /// Takes entries whose markers are not below the range. True when no later entry can overlap it.
    fn take(&mut self, entries: &[Abort]) -> bool {
        entries.iter().any(|abort| {
            if abort.aborted.first_offset < self.range.end && abort.aborted.producer_id != REMOVED {
                self.found.push(abort.aborted);
            }
            abort.stable_below >= self.range.end
        })
    }
}

impl Inner {
    fn reset(&mut self, stored: u64, last: Option<Offset>) {
        (self.stored, self.last) = (stored, last);
        (self.recent, self.recent_stored) = (Vec::new(), 0);
        self.recent_from = last.map_or(Offset(0), |last| Offset(last.0 + 1));
    }

    fn search_recent(&self, search: &mut Search) {
        let first = self
            .recent
            .partition_point(|abort| abort.aborted.marker_offset < search.range.start);
        search.take(self.recent.get(first..).unwrap_or_default());
    }

    /// Searches the entries that are not in memory. True when the search is complete.
    fn search_file(&self, search: &mut Search) -> io::Result<bool> {
        let end = self.stored - self.recent_stored as u64;
        if end == 0 {
            return Ok(false);
        }
        let file = File::open(&self.path)?;
        let (mut low, mut high) = (0, end);
        while low < high {
            let middle = low.midpoint(high);
            let entry = read_entries(&file, middle, 1)?;
            if entry
                .iter()
                .all(|abort| abort.aborted.marker_offset < search.range.start)
            {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        while low < end {
            let count = READ_ENTRIES.min(end - low);
            if search.take(&read_entries(&file, low, count)?) {
                return Ok(true);
            }
            low += count;
        }
        Ok(false)
    }

    fn store(&mut self) -> io::Result<()> {
        let new = self.recent.get(self.recent_stored..).unwrap_or_default();
        if new.is_empty() {
            return Ok(());
        }
        let bytes: Vec<u8> = new.iter().flat_map(encode).collect();
        let file = File::options()
            .create(true)
            .truncate(false)
            .write(true)
            .open(&self.path)?;
        file.write_all_at(&bytes, position(self.stored))?;
        self.stored += new.len() as u64;
        let surplus = self.recent.len().saturating_sub(RECENT);
        if let Some(dropped) = self.recent.drain(..surplus).next_back() {
            self.recent_from = Offset(dropped.aborted.marker_offset.0 + 1);
        }
        self.recent_stored = self.recent.len();
        Ok(())
    }

    /// Replaces the file, durably, by one with the entries whose markers `keeps` accepts.
    fn rewrite(&mut self, keeps: impl Fn(Offset) -> bool) -> io::Result<()> {
        self.store()?;
        if self.stored == 0 {
            return Ok(());
        }
        let temporary = self.path.with_extension("tmp");
        let mut from = BufReader::new(File::open(&self.path)?);
        let mut to = BufWriter::new(File::create(&temporary)?);
        let (mut bytes, mut kept) = ([0; ENTRY_BYTES], 0);
        for left in (0..self.stored).rev() {
            from.read_exact(&mut bytes)?;
            let mut abort = decode(&bytes)?;
            if !keeps(abort.aborted.marker_offset) {
                abort.aborted.producer_id = REMOVED;
            }
            if abort.aborted.producer_id != REMOVED || left == 0 {
                to.write_all(&encode(&abort))?;
                kept += 1;
            }
        }
        durable::sync_all(&to.into_inner()?)?;
        fs::rename(&temporary, &self.path)?;
        self.reset(kept, self.last);
        self.path.parent().map_or(Ok(()), durable::sync_directory)
    }
}

fn position(entries: u64) -> u64 {
    entries * ENTRY_BYTES as u64
}

fn read_entries(file: &File, first: u64, count: u64) -> io::Result<Vec<Abort>> {
    let mut bytes = vec![0; usize::try_from(position(count)).map_err(io::Error::other)?];
    file.read_exact_at(&mut bytes, position(first))?;
    bytes.as_chunks().0.iter().map(decode).collect()
}

fn checksum(bytes: &[u8]) -> [u8; 4] {
    let [.., a, b, c, d] =
        crc_fast::checksum(crc_fast::CrcAlgorithm::Crc32Iscsi, bytes).to_be_bytes();
    [a, b, c, d]
}

fn encode(abort: &Abort) -> [u8; ENTRY_BYTES] {
    let mut bytes = [0; ENTRY_BYTES];
    let (fields, sum) = bytes.split_at_mut(ENTRY_BYTES - 4);
    let mut out = &mut *fields;
    out.put_i64(abort.aborted.producer_id);
    out.put_i64(abort.aborted.first_offset.0);
    out.put_i64(abort.aborted.marker_offset.0);
    out.put_i64(abort.stable_below.0);
    sum.copy_from_slice(&checksum(fields));
    bytes
}

fn decode(bytes: &[u8; ENTRY_BYTES]) -> io::Result<Abort> {
    let (mut fields, sum) = bytes.split_at(ENTRY_BYTES - 4);
    if checksum(fields) != sum {
        let message =
            "the index of aborted transactions is damaged; restart the broker to rebuild it";
        return Err(io::Error::new(io::ErrorKind::InvalidData, message));
    }
    Ok(Abort {
        aborted: Aborted {
            producer_id: fields.get_i64(),
            first_offset: Offset(fields.get_i64()),
            marker_offset: Offset(fields.get_i64()),
        },
        stable_below: Offset(fields.get_i64()),
    })
}
