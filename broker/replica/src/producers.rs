//! Idempotent producers of a log, written down so that opening does not read all of it.
//!
//! Three files: the newest, the one before it for a log that is cut below the newest, and a synced one for the producers
//! of deleted batches. Each names the epoch of the last record that it counts, and is believed only where the log has one
//! of that epoch there: records that were cut may have made place for others.

mod skipped;

use std::{
    fs, io,
    io::Write,
    path::{Path, PathBuf},
};

use bytes::{Buf, Bytes};
use commitlog::{Error, Reader};
use machine::replica::producers::Producers;
use model::{Epoch, Offset, batch::Batch, batch::txn::Marker};

use crate::AbortedIndex;

const FILE: &str = "producers";
const BEFORE: &str = "producers-before";
const KEPT: &str = "producers-kept";
/// Precedes the producers in the file of a log with aborts. The marker offset of the newest abort follows it.
const LAST_ABORT: u8 = 0xab;

/// Producers as they were at one end of the log.
#[derive(Debug)]
pub(crate) struct Snapshot {
    directory: PathBuf,
    bytes: Vec<u8>,
}

/// Producers written down, but not where they are looked for.
#[derive(Debug)]
pub struct Prepared {
    directory: PathBuf,
    temporary: PathBuf,
}

/// What [`recount`] found.
pub(crate) struct Counted {
    pub producers: Producers,
    /// Of the log, that had to be read.
    pub bytes: u64,
    /// The log's start, if it is above 0 and no file had the producers below it.
    pub from: Option<Offset>,
    /// The start of each damaged part. The producers of its batches are not counted.
    pub damaged_at: Vec<Offset>,
}

impl Snapshot {
    /// What is known at the end of the log. Nothing of a log without records, which may have no directory.
    pub(crate) fn of(
        directory: &Path,
        reader: &Reader,
        producers: &Producers,
        aborted: &AbortedIndex,
    ) -> Option<Self> {
        let end = reader.end_offset();
        if end.0 == 0 {
            return None;
        }
        // That there are none is worth a file, too: else all of the log would be read for them.
        let epoch = last_epoch(reader, end).unwrap_or(Epoch::UNKNOWN);
        let mut bytes = end.0.to_be_bytes().to_vec();
        bytes.extend(epoch.0.to_be_bytes());
        let stored = aborted.store();
        let stored = stored.inspect_err(|error| {
            tracing::warn!(log = %directory.display(), %error, "the index of aborted transactions cannot be written; the producer snapshot is skipped");
        });
        if let Some(last_abort) = stored.ok()? {
            bytes.push(LAST_ABORT);
            bytes.extend(last_abort.0.to_be_bytes());
        }
        bytes.extend(producers.encode());
        bytes.extend(commitlog::seal_of(&bytes));
        Some(Self {
            directory: directory.into(),
            bytes,
        })
    }

    /// Writes it to where `temporary` says, which is nobody else's meanwhile. A failure is told and only costs
    /// reading.
    pub(crate) fn prepare(&self, temporary: &str) -> Option<Prepared> {
        let temporary = self.directory.join(FILE).with_extension(temporary);
        let write = || fs::File::create(&temporary)?.write_all(&self.bytes);
        noting(&self.directory, &write()).then(|| Prepared {
            directory: self.directory.clone(),
            temporary,
        })
    }

    /// Writes it down, synced by and by: a crash that leaves it torn or missing only costs reading.
    pub(crate) fn store(&self, temporary: &str) {
        if let Some(prepared) = self.prepare(temporary) {
            prepared.put(true);
        }
    }

    /// Writes and syncs it, because the log will not have the batches to count again. False after a failure.
    pub(crate) fn keep(&self) -> bool {
        noting(
            &self.directory,
            &durable::replace(&self.directory.join(KEPT), &self.bytes),
        )
    }

    /// As [`Self::keep`], when the damaged parts have changed. The snapshot counts all but those at `damaged_at`.
    pub(crate) fn keep_without(&self, damaged_at: &[Offset]) {
        // The older files may lack batches that were repaired.
        for file in [FILE, BEFORE] {
            let _missing = fs::remove_file(self.directory.join(file));
        }
        if self.keep() {
            noting(
                &self.directory,
                &skipped::store(&self.directory, damaged_at),
            );
        }
    }
}

impl Prepared {
    /// Puts it in its place, synced before unless it `is_synced` or need not be.
    pub fn put(&self, is_synced: bool) {
        let file = self.directory.join(FILE);
        let put = || {
            if !is_synced {
                durable::sync_all(&fs::File::open(&self.temporary)?)?;
            }
            match fs::rename(&file, self.directory.join(BEFORE)) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
            fs::rename(&self.temporary, &file)
        };
        noting(&self.directory, &put());
    }
}

/// False after a failure. It is said unless the log is gone, or is being removed.
fn noting(directory: &Path, outcome: &io::Result<()>) -> bool {
    match outcome {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            tracing::warn!(log = %directory.display(), %error, "producers cannot be written down");
        }
        _ => {}
    }
    outcome.is_ok()
}

/// What was written down, and what the log has since. From the log alone when no file is there and whole that speaks
/// of its records, or when `aborted` lacks an entry that the file counts. Brings `aborted` in line with the log. Markers
/// below `watermark` are committed.
///
/// # Errors
/// The index of aborted transactions cannot be read or cut, or a log with transactions cannot be read.
pub(crate) fn recount(
    directory: &Path,
    reader: &Reader,
    aborted: &AbortedIndex,
    watermark: Offset,
) -> Result<Counted, Error> {
    let (start, kept_path) = (reader.start_offset(), directory.join(KEPT));
    // Its batches below the start are committed, also if the log was cut below its end.
    let kept = load(&kept_path).filter(|kept| kept.end >= start);
    let is_kept_outdated = kept.as_ref().is_some_and(|kept| !kept.fits(reader));
    let known = [FILE, BEFORE, KEPT].into_iter().filter_map(|file| {
        let path = directory.join(file);
        let known = load(&path).filter(|stored| stored.fits(reader));
        if known.is_none() && !(file == KEPT && is_kept_outdated) {
            let _missing = fs::remove_file(path);
        }
        known
    });
    let newest = known.max_by_key(|stored| stored.end);
    let skipped = skipped::load(directory);
    let counted_to = newest.as_ref().map_or(start, |stored| stored.end);
    let mut damaged_at = skipped.clone();
    damaged_at.retain(|offset| (start..counted_to).contains(offset));
    let is_repaired = |offset: &Offset| matches!(reader.hole_at(*offset), Ok(None));
    // The files lack the producers of a part that was repaired since.
    let newest = newest.filter(|_| !damaged_at.iter().any(is_repaired));
    let had_aborts = aborted.begin_rebuild();
    let rewind = |end| {
        aborted
            .rewind(end)
            .map_err(Error::io("check the aborted transactions of", directory))
    };
    let mut counted_from = None;
    let (from, mut producers) = match newest {
        Some(stored) if rewind(stored.end)? >= stored.last_abort => (stored.end, stored.producers),
        _ => {
            rewind(Offset(0))?;
            damaged_at.clear();
            let mut producers = Producers::default();
            match kept {
                Some(kept) => producers.inherit(kept.producers, start),
                None => counted_from = Some(start).filter(|start| start.0 > 0),
            }
            (start, producers)
        }
    };
    let (mut bytes, mut has_transactions) = (0, had_aborts || producers.has_transactions());
    let counted = intact_batches(reader, from, &mut damaged_at, |batch| {
        bytes += batch.header.size_bytes() as u64;
        has_transactions |= batch.header.is_transactional() && batch.header.is_idempotent();
        let Some(marker) = Marker::of(batch) else {
            return producers.observe(&batch.header);
        };
        producers.observe_marker(&batch.header, marker);
        let transactions = producers.transactions_mut();
        transactions.settle(watermark);
        aborted.extend(transactions.take_aborts());
    });
    match counted {
        // An abort that was missed would show its records to readers of committed records.
        Err(error) if has_transactions => return Err(error),
        Err(error) => tracing::error!(
            directory = %directory.display(),
            error = &error as &dyn std::error::Error,
            "producers are known in part only"
        ),
        Ok(()) => {}
    }
    aborted.end_rebuild();
    let replace =
        || Snapshot::of(directory, reader, &producers, aborted).is_some_and(|now| now.keep());
    if is_kept_outdated && !replace() {
        let _missing = fs::remove_file(kept_path);
    }
    if damaged_at != skipped {
        // A synced snapshot behind the damage lets the log open again after its first transaction.
        let now = Snapshot::of(directory, reader, &producers, aborted);
        let now = now.filter(|_| counted_from.is_none());
        // The file names each part before a snapshot skips it, and until a snapshot counts it.
        let mut all = Vec::from_iter(skipped.iter().chain(&damaged_at).copied());
        all.sort_unstable();
        all.dedup();
        if noting(directory, &skipped::store(directory, &all))
            && let Some(now) = now
        {
            now.keep_without(&damaged_at);
        }
    }
    Ok(Counted {
        producers,
        bytes,
        from: counted_from,
        damaged_at,
    })
}

/// As [`Reader::batches`], but goes on behind each damaged part. Returns the first error.
fn intact_batches(
    reader: &Reader,
    mut from: Offset,
    damaged_at: &mut Vec<Offset>,
    mut see: impl FnMut(&Batch),
) -> Result<(), Error> {
    let mut outcome = Ok(());
    while let Err(error) = reader.batches(from, &mut see) {
        let hole = damaged_offset(&error).and_then(|offset| reader.hole_at(offset).ok()?);
        damaged_at.extend(hole.as_ref().map(|hole| hole.from));
        outcome = outcome.and(Err(error));
        match hole.filter(|hole| hole.next > from) {
            Some(hole) => from = hole.next,
            None => break,
        }
    }
    outcome
}

fn damaged_offset(error: &Error) -> Option<Offset> {
    match error {
        Error::Corrupt { offset, .. } => Some(*offset),
        _ => None,
    }
}

/// Of a log that begins anew the files say nothing.
pub(crate) fn forget(directory: &Path) {
    for file in [FILE, BEFORE, KEPT] {
        let _missing = fs::remove_file(directory.join(file));
    }
    let _missing = skipped::store(directory, &[]);
}

/// Epoch of the record before `end`, if it is there.
fn last_epoch(reader: &Reader, end: Offset) -> Option<Epoch> {
    reader.epoch_at(Offset(end.0 - 1))
}

/// The contents of a file.
struct Stored {
    end: Offset,
    epoch: Option<Epoch>,
    last_abort: Option<Offset>,
    producers: Producers,
}

impl Stored {
    /// Whether it describes this log up to its end.
    fn fits(&self, reader: &Reader) -> bool {
        (reader.start_offset()..=reader.end_offset()).contains(&self.end)
            // Of records that were all deleted nothing is known.
            && last_epoch(reader, self.end)
                .zip(self.epoch)
                .is_none_or(|(there, named)| there == named)
    }
}

fn load(path: &Path) -> Option<Stored> {
    let bytes = fs::read(path).ok()?;
    let (bytes, seal) = bytes.split_last_chunk()?;
    if *seal != commitlog::seal_of(bytes) {
        return None;
    }
    let mut bytes = Bytes::copy_from_slice(bytes);
    let end = Offset(bytes.try_get_i64().ok()?);
    // Older builds named no epoch. An upgrade is not to read whole logs for that.
    if let Some(producers) = Producers::decode(bytes.clone()) {
        return Some(Stored {
            end,
            epoch: None,
            last_abort: None,
            producers,
        });
    }
    let epoch = Epoch(bytes.try_get_i32().ok()?);
    let mut last_abort = None;
    if bytes.first() == Some(&LAST_ABORT) {
        bytes.advance(1);
        last_abort = Some(Offset(bytes.try_get_i64().ok()?));
    }
    Some(Stored {
        end,
        epoch: Some(epoch),
        last_abort,
        producers: Producers::decode(bytes)?,
    })
}

#[cfg(test)]
mod tests;
