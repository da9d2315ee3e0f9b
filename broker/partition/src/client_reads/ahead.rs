//! Read-ahead for a consumer that catches up.
//!
//! Such a consumer's batches are read past the page cache, where the kernel reads nothing ahead. So the read that its
//! next fetch will ask for begins as soon as this one ends. The disk then works while the reply is sent and processed.

use std::{
    collections::{HashMap, hash_map::Entry},
    sync::{Arc, OnceLock},
};

use bytes::Bytes;
use commitlog::{Buffers, FetchOptions, Fetched, Reader, headers_in};
use model::{Offset, TopicPartition, batch::Header};
use parking_lot::Mutex;
use prometheus_client::metrics::counter::Counter;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::Pool;

/// Threads for read-ahead. They are separate from the readers, so that no fetch queues behind them.
const THREADS: usize = 4;

/// The arguments of one read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Wanted {
    pub partition: TopicPartition,
    pub from: Offset,
    pub limit: Offset,
    pub bytes_max: usize,
}

#[derive(Debug)]
pub(super) struct ReadAhead {
    slots: Mutex<HashMap<(TopicPartition, Offset), Listed>>,
    /// Bytes that further slots may have.
    free_bytes: Arc<Semaphore>,
    buffers: Arc<Buffers>,
    /// `None` if they could not be set up. Nothing is read ahead then.
    threads: Option<Pool>,
    used_bytes: Counter,
}

#[derive(Debug)]
struct Listed {
    slot: Arc<Slot>,
    has_seen_sweep: bool,
}

/// One read ahead, which is queued, running or done.
#[derive(Debug)]
struct Slot {
    wanted: Wanted,
    /// [`Reader::compactions`] before the read.
    compactions: u64,
    /// Filled by a thread of the pool or by the fetch, whichever comes first. The other one waits.
    /// `None` if the read failed: the fetch repeats it and reports the error.
    fetched: OnceLock<Option<Fetched>>,
    _bytes: OwnedSemaphorePermit,
}

// === impl ReadAhead ===

impl ReadAhead {
    pub(super) fn new(bytes_max: usize, buffers: Arc<Buffers>) -> Self {
        Self {
            slots: Mutex::default(),
            free_bytes: Arc::new(Semaphore::new(bytes_max.min(Semaphore::MAX_PERMITS))),
            buffers,
            threads: Pool::giving_way("log-read-ahead", THREADS).ok(),
            used_bytes: Counter::default(),
        }
    }

    pub(super) fn used_bytes(&self) -> Counter {
        self.used_bytes.clone()
    }

    /// The batches of `wanted`, if they were read ahead. May wait for that read.
    pub(super) fn take(&self, reader: &Reader, wanted: Wanted) -> Option<Fetched> {
        let key = (wanted.partition, wanted.from);
        let Listed { slot, .. } = self.slots.lock().remove(&key)?;
        let ahead = slot.fill(reader, &self.buffers)?;
        let (batches, last) = fitting(&ahead.batches, wanted)?;
        // A fresh read could give more, which a fetch with `min_bytes` would otherwise wait for.
        let is_short = wanted.bytes_max > slot.wanted.bytes_max
            || (last.next_offset() >= slot.wanted.limit && wanted.limit > slot.wanted.limit);
        // The log may have been truncated and filled again. Equal epochs at one offset mean equal logs up to it.
        let is_in_log = reader.epoch_at(last.base_offset) == Some(last.leader_epoch);
        // Compaction removes aborted batches, and then the entries that mark them as aborted.
        let is_compacted = reader.compactions() != slot.compactions;
        if is_short || !is_in_log || is_compacted {
            return None;
        }
        self.used_bytes.inc_by(size_bytes(&batches) as u64);
        Some(Fetched {
            is_cold: ahead.is_cold,
            ..batches.into()
        })
    }

    /// Begins the read that follows `wanted`, if that gave `fetched` from the disk and there is memory for it.
    pub(super) fn continue_after(&self, reader: &Reader, wanted: Wanted, fetched: &Fetched) {
        // Batches that exceed the consumer's bound would exceed the slot's too.
        if !fetched.is_cold || size_bytes(&fetched.batches) > wanted.bytes_max {
            return;
        }
        let last = fetched
            .batches
            .last()
            .and_then(|run| headers_in(run).last());
        let Some((last, threads)) = last.zip(self.threads.as_ref()) else {
            return;
        };
        let from = last.next_offset();
        let Some(slot) = self.reserve(Wanted { from, ..wanted }, reader.compactions()) else {
            return;
        };
        let (reader, buffers) = (reader.clone(), self.buffers.clone());
        threads.spawn(move || {
            // Otherwise it was swept away or served while it was queued.
            if Arc::strong_count(&slot) > 1 {
                slot.fill(&reader, &buffers);
            }
        });
    }

    /// Drops what no fetch has taken since the sweep before this one.
    pub(super) fn sweep(&self) {
        let mut slots = self.slots.lock();
        slots.retain(|_, listed| !std::mem::replace(&mut listed.has_seen_sweep, true));
    }

    fn reserve(&self, wanted: Wanted, compactions: u64) -> Option<Arc<Slot>> {
        if wanted.from >= wanted.limit {
            return None;
        }
        let bytes = u32::try_from(wanted.bytes_max).ok()?;
        let permit = self.free_bytes.clone().try_acquire_many_owned(bytes).ok()?;
        let mut slots = self.slots.lock();
        let Entry::Vacant(vacant) = slots.entry((wanted.partition, wanted.from)) else {
            return None;
        };
        let slot = Arc::new(Slot {
            wanted,
            compactions,
            fetched: OnceLock::new(),
            _bytes: permit,
        });
        vacant.insert(Listed {
            slot: slot.clone(),
            has_seen_sweep: false,
        });
        Some(slot)
    }
}

// === impl Slot ===

impl Slot {
    fn fill(&self, reader: &Reader, buffers: &Arc<Buffers>) -> Option<&Fetched> {
        let Wanted {
            from,
            limit,
            bytes_max,
            ..
        } = self.wanted;
        let options = FetchOptions {
            ranges: None,
            buffers: Some(buffers),
            admits: Some(&|bytes| bytes <= bytes_max),
        };
        let read = || {
            let fetched = reader.fetch(from, limit, bytes_max, options).ok();
            let fetched = fetched.filter(|fetched| !fetched.batches.is_empty());
            fetched.filter(|fetched| size_bytes(&fetched.batches) <= bytes_max)
        };
        self.fetched.get_or_init(read).as_ref()
    }
}

/// The first batches of `runs` that are within the bounds of `wanted`, and the header of the last. `None` if there are none.
fn fitting(runs: &[Bytes], wanted: Wanted) -> Option<(Vec<Bytes>, Header)> {
    let (mut kept, mut last) = (Vec::new(), None);
    let mut left = wanted.bytes_max;
    for run in runs {
        let mut len = 0;
        for header in headers_in(run) {
            if header.last_offset() >= wanted.limit || len + header.size_bytes() > left {
                break;
            }
            len += header.size_bytes();
            last = Some(header);
        }
        left -= len;
        if len > 0 {
            // A small slice would keep the whole buffer in memory, and the reply counts only the slice.
            let part = run.slice(..len);
            let is_small = len < run.len() / 2;
            kept.push(if is_small {
                Bytes::copy_from_slice(&part)
            } else {
                part
            });
        }
        if len < run.len() {
            break;
        }
    }
    Some((kept, last?))
}

fn size_bytes(runs: &[Bytes]) -> usize {
    runs.iter().map(Bytes::len).sum()
}

#[cfg(test)]
mod tests;
