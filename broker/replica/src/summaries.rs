//! The summaries of a broker's replicas, in one file that a stop writes and the next start reads.
//!
//! Each summary is valid for as long as its log's files are unchanged, which [`commitlog::Log::resume`] checks. So the
//! file needs no sync and stays after a start. Without it, every log is opened from its own files.
//!
//! ```text
//! u8 format
//! n x (u128 topic, i32 partition, u32 length, the log's summary, u32 length, the producers or nothing)
//! u32 crc32c of all before
//! ```

#[cfg(test)]
mod tests;

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
};

use bytes::{Buf, BufMut, Bytes};
use machine::replica::producers::Producers;
use model::{Offset, TopicPartition};

use crate::{Local, Prepared, producers::Counted};

/// In the data directory.
const FILE: &str = "log-summaries";
const FORMAT: u8 = 1;
/// More producers than this stay in the log's own file.
const PRODUCERS_MAX: usize = 16;
/// A start without the summaries reads at most this much of a log for its producers.
const UNCOUNTED_BYTES_MAX: u64 = 64 << 10;

/// The summaries of one data directory. Shared by its replicas.
#[derive(Debug)]
pub struct Summaries {
    path: PathBuf,
    /// From the file, by topic id and partition.
    loaded: Mutex<BTreeMap<(u128, i32), Summary>>,
    /// The entries of the next file. `None` once that is stored.
    noted: Mutex<Option<Vec<u8>>>,
}

#[derive(Debug)]
pub(crate) struct Summary {
    pub log: Vec<u8>,
    /// The uncounted bytes and the producers. Empty unless the replica [is plain](Local::is_plain).
    producers: Vec<u8>,
}

// === impl Summaries ===

impl Summaries {
    /// A file that is missing, damaged or of another format counts as empty.
    pub fn load(directory: &Path) -> Self {
        let path = directory.join(FILE);
        let bytes = fs::read(&path).unwrap_or_default();
        Self {
            path,
            loaded: Mutex::new(decode(&bytes).unwrap_or_default()),
            noted: Mutex::new(Some(Vec::new())),
        }
    }

    /// Writes the summaries of the replicas that were [suspended](Local::suspend). A failure only slows the next start.
    /// Only the first call has an effect.
    pub fn store(&self) {
        let Some(noted) = lock(&self.noted).take() else {
            return;
        };
        if noted.is_empty() {
            // The old file may have the summary of a log that is now known to be damaged.
            let _missing = fs::remove_file(&self.path);
            return;
        }
        let mut bytes = vec![FORMAT];
        bytes.extend(noted);
        bytes.extend(sum(&bytes));
        let temporary = self.path.with_extension("tmp");
        let stored = fs::write(&temporary, bytes).and_then(|()| fs::rename(&temporary, &self.path));
        if let Err(error) = stored {
            tracing::warn!(path = %self.path.display(), %error, "the summaries of the logs cannot be written; the next start takes longer");
            let _missing = fs::remove_file(temporary);
        }
    }

    /// Each summary is used once: a log that is opened again has had a fault.
    pub(crate) fn take(&self, partition: TopicPartition) -> Option<Summary> {
        lock(&self.loaded).remove(&(partition.topic.0.as_u128(), partition.partition))
    }

    fn note(&self, partition: TopicPartition, log: &[u8], producers: &[u8]) {
        let (Ok(log_bytes), Ok(producers_bytes)) =
            (u32::try_from(log.len()), u32::try_from(producers.len()))
        else {
            return;
        };
        let Some(noted) = &mut *lock(&self.noted) else {
            return;
        };
        noted.put_u128(partition.topic.0.as_u128());
        noted.put_i32(partition.partition);
        noted.put_u32(log_bytes);
        noted.put_slice(log);
        noted.put_u32(producers_bytes);
        noted.put_slice(producers);
    }
}

// === impl Summary ===

impl Summary {
    /// `None` if the replica's state has to come from the files beside its log.
    pub(crate) fn counted(self) -> Option<Counted> {
        let mut encoded = Bytes::from(self.producers);
        let bytes = encoded.try_get_u64().ok()?;
        Some(Counted {
            producers: Producers::decode(encoded)?,
            bytes,
            from: None,
            damaged_at: Vec::new(),
        })
    }
}

// === impl Local ===

impl Local {
    /// The first step of [`Self::suspend`]. As [`Self::prepare_close`], unless the summary makes the file needless.
    #[must_use]
    pub fn prepare_suspend(&mut self) -> Option<Prepared> {
        self.uncounted_bytes += self.log.unsynced_bytes();
        let is_unchanged = self.uncounted_bytes == 0 && self.log.is_resting();
        // If the log has deleted nothing, a start can count all producers from its batches.
        let is_cheap_to_count = self.is_plain()
            && self.log.start_offset() == Offset(0)
            && self.uncounted_bytes <= UNCOUNTED_BYTES_MAX;
        if is_unchanged || is_cheap_to_count {
            return None;
        }
        let prepared = self.prepare_close()?;
        self.uncounted_bytes = 0;
        Some(prepared)
    }

    /// As [`Self::flush`], and notes the summary for [`crate::Opening::resume`].
    ///
    /// # Errors
    /// As [`Self::close`].
    pub fn suspend(&mut self, summaries: &Summaries) -> Result<(), commitlog::Error> {
        if self.fault.is_some() || !self.staged.is_empty() {
            return self.flush();
        }
        self.holding.store(&self.directory, self.log.start_offset());
        self.note_watermark();
        let mut producers = Vec::new();
        if self.is_plain() {
            producers.put_u64(self.uncounted_bytes);
            producers.put_slice(&self.machine.producers().encode());
        }
        if let Some(log) = self.log.suspend()? {
            summaries.note(self.partition, &log, &producers);
        }
        Ok(())
    }

    /// Whether a few producers are all the state that the replica derives from its batches.
    fn is_plain(&self) -> bool {
        !self.holding.is_on()
            && !self.aborted.reaches(Offset(0))
            && self.uncounted_below().is_none()
            && self.machine.producers().len() <= PRODUCERS_MAX
    }
}

fn decode(bytes: &[u8]) -> Option<BTreeMap<(u128, i32), Summary>> {
    let (mut bytes, stored_sum) = bytes.split_last_chunk::<4>()?;
    if *stored_sum != sum(bytes) || bytes.try_get_u8().ok()? != FORMAT {
        return None;
    }
    let mut summaries = BTreeMap::new();
    while bytes.has_remaining() {
        let partition = (bytes.try_get_u128().ok()?, bytes.try_get_i32().ok()?);
        let (log, producers) = (part(&mut bytes)?, part(&mut bytes)?);
        summaries.insert(partition, Summary { log, producers });
    }
    Some(summaries)
}

/// Takes a length, and that many bytes.
fn part(bytes: &mut &[u8]) -> Option<Vec<u8>> {
    let length = usize::try_from(bytes.try_get_u32().ok()?).ok()?;
    let (part, rest) = bytes.split_at_checked(length)?;
    *bytes = rest;
    Some(part.to_vec())
}

fn sum(bytes: &[u8]) -> [u8; 4] {
    let sum = crc_fast::checksum(crc_fast::CrcAlgorithm::Crc32Iscsi, bytes);
    u32::try_from(sum).unwrap_or_default().to_be_bytes()
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
