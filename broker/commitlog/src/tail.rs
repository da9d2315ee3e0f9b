//! The newest batches in memory, so that followers and consumers at the end of the log cost no read.

use std::{
    collections::VecDeque,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError, RwLock, Weak,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
};

use bytes::Bytes;
use model::{Offset, batch::Header};

/// Bytes of tails kept over all logs when nothing else is said.
const TAILS_BYTES_MAX: usize = 64 << 20;

/// When more logs than this keep something, batches are copied before they are kept. Each is a part of a
/// request or an answer of megabytes, which stays as long as the last of its parts: with thousands of logs,
/// most of them quiet, some part always does.
const SHARING_LOGS_MAX: usize = 256;

/// Bound on the tails of all logs of a process. Beyond it those go that were written longest ago: the newest
/// batches are the ones that followers are about to ask for.
#[derive(Debug)]
pub struct Budget {
    bytes_max: usize,
    used: AtomicUsize,
    /// Logs that keep something.
    logs: AtomicUsize,
    /// Batches kept so far.
    clock: AtomicU64,
    /// No tail is locked by the holder of this lock.
    tails: Mutex<Tails>,
    /// Held while [`Self::relieve`] has taken the tails out.
    relieving: Mutex<()>,
}

/// The tails that got a batch since [`Budget::relieve`] last found them empty. Idle logs cost it nothing.
#[derive(Debug, Default)]
struct Tails {
    all: Vec<Weak<RwLock<Tail>>>,
    /// When there are so many, those of closed logs are taken out.
    look_at: usize,
}

/// Consecutive batches up to the end of the log.
#[derive(Debug)]
pub(crate) struct Tail {
    bytes_max: usize,
    bytes: usize,
    batches: VecDeque<Kept>,
    budget: Arc<Budget>,
    /// This tail, while it is not among the budget's [`Tails`].
    unlisted: Option<Weak<RwLock<Tail>>>,
}

#[derive(Debug)]
struct Kept {
    /// By the clock of the budget.
    at: u64,
    base: Offset,
    last: Offset,
    bytes: Bytes,
}

// === impl Budget ===

impl Default for Budget {
    fn default() -> Self {
        Self::new(TAILS_BYTES_MAX)
    }
}

impl Budget {
    pub fn new(bytes_max: usize) -> Self {
        Self {
            bytes_max,
            used: AtomicUsize::new(0),
            logs: AtomicUsize::new(0),
            clock: AtomicU64::new(0),
            tails: Mutex::default(),
            relieving: Mutex::default(),
        }
    }

    /// The tail of another log, of at most `bytes_max`.
    pub(crate) fn tail(self: &Arc<Self>, bytes_max: usize) -> Arc<RwLock<Tail>> {
        Arc::new_cyclic(|this| {
            RwLock::new(Tail {
                bytes_max: bytes_max.min(self.bytes_max),
                bytes: 0,
                batches: VecDeque::new(),
                budget: self.clone(),
                unlisted: Some(this.clone()),
            })
        })
    }

    fn list(&self, tail: Weak<RwLock<Tail>>) {
        let mut tails = lock(&self.tails);
        if tails.all.len() >= tails.look_at {
            tails.all.retain(|tail| tail.strong_count() > 0);
            tails.look_at = 2 * tails.all.len() + 16;
        }
        tails.all.push(tail);
    }

    /// Drops the oldest batches of all logs until a quarter is free, if there are too many. To be called with no
    /// tail locked.
    pub(crate) fn relieve(&self) {
        if self.used_bytes() <= self.bytes_max {
            return;
        }
        let _turn = lock(&self.relieving);
        // Another append may have made room meanwhile.
        if self.used_bytes() <= self.bytes_max {
            return;
        }
        let now = self.clock.load(Ordering::Relaxed);
        let listed = std::mem::take(&mut lock(&self.tails).all);
        let mut filled: Vec<_> = listed
            .into_iter()
            .filter_map(|tail| Some((trim(&tail, 0)?, tail)))
            .collect();
        let mut before = filled.iter().map(|(at, _)| *at).min().unwrap_or(now);
        while before < now && self.used_bytes() > self.bytes_max / 4 * 3 {
            before += (now - before).div_ceil(4);
            filled.retain_mut(|(oldest, tail)| {
                if *oldest >= before {
                    return true;
                }
                let left = trim(tail, before);
                *oldest = left.unwrap_or(now);
                left.is_some()
            });
        }
        let filled = filled.into_iter().map(|(_, tail)| tail);
        lock(&self.tails).all.extend(filled);
    }

    /// Bytes that all tails hold now.
    pub fn used_bytes(&self) -> usize {
        self.used.load(Ordering::Relaxed)
    }
}

/// Drops the batches of a listed tail that are older than `before`, and gives the time of the oldest that is left.
/// With `None` the caller must take the tail off the list: it is closed, or lists itself at its next batch.
fn trim(listed: &Weak<RwLock<Tail>>, before: u64) -> Option<u64> {
    let alive = listed.upgrade()?;
    let mut tail = alive.write().unwrap_or_else(PoisonError::into_inner);
    tail.drop_before(before);
    let oldest = tail.batches.front().map(|kept| kept.at);
    if oldest.is_none() {
        tail.unlisted = Some(listed.clone());
    }
    oldest
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

// === impl Tail ===

impl Tail {
    /// Adds the batch that was just written and drops the oldest ones beyond the log's own bound.
    pub(crate) fn push(&mut self, header: &Header, bytes: Bytes) {
        if let Some(this) = self.unlisted.take() {
            self.budget.list(this);
        }
        self.add(bytes.len());
        if self.batches.is_empty() {
            self.budget.logs.fetch_add(1, Ordering::Relaxed);
        }
        // A batch above the log's bound is dropped below.
        let is_kept = bytes.len() <= self.bytes_max;
        let bytes = if is_kept && self.budget.logs.load(Ordering::Relaxed) > SHARING_LOGS_MAX {
            Bytes::copy_from_slice(&bytes)
        } else {
            bytes
        };
        self.batches.push_back(Kept {
            at: self.budget.clock.fetch_add(1, Ordering::Relaxed),
            base: header.base_offset,
            last: header.last_offset(),
            bytes,
        });
        while self.bytes > self.bytes_max && self.drop_oldest() {}
    }

    /// Whole batches from the one that holds `from`, all below `limit`, the first one whatever its
    /// size and then up to `bytes_max`; `None` when `from` is older than what is kept.
    pub(crate) fn read(&self, from: Offset, limit: Offset, bytes_max: usize) -> Option<Vec<Bytes>> {
        if self.batches.front().is_none_or(|k| from < k.base) {
            return None;
        }
        let first = self.batches.partition_point(|k| k.last < from);
        let mut found = Vec::new();
        let mut left = bytes_max;
        for kept in self.batches.range(first..) {
            let fits = found.is_empty() || kept.bytes.len() <= left;
            if kept.last >= limit || !fits {
                break;
            }
            left = left.saturating_sub(kept.bytes.len());
            found.push(kept.bytes.clone());
        }
        Some(found)
    }

    /// Drops batches with an offset of `from` or later.
    pub(crate) fn truncate(&mut self, from: Offset) {
        while let Some(kept) = self.batches.pop_back_if(|k| k.last >= from) {
            self.sub(&kept);
        }
    }

    /// Drops the batches that begin below `end`.
    pub(crate) fn drop_below(&mut self, end: Offset) {
        while self.batches.front().is_some_and(|kept| kept.base < end) {
            self.drop_oldest();
        }
    }

    pub(crate) fn clear(&mut self) {
        while self.drop_oldest() {}
        self.batches.shrink_to_fit();
    }

    fn drop_before(&mut self, at: u64) {
        while self.batches.front().is_some_and(|kept| kept.at < at) {
            self.drop_oldest();
        }
    }

    fn drop_oldest(&mut self) -> bool {
        let Some(kept) = self.batches.pop_front() else {
            return false;
        };
        self.sub(&kept);
        true
    }

    fn add(&mut self, n: usize) {
        self.bytes += n;
        self.budget.used.fetch_add(n, Ordering::Relaxed);
    }

    fn sub(&mut self, gone: &Kept) {
        let n = gone.bytes.len();
        self.bytes -= n;
        self.budget.used.fetch_sub(n, Ordering::Relaxed);
        if self.batches.is_empty() {
            self.budget.logs.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

impl Drop for Tail {
    fn drop(&mut self) {
        self.clear();
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;
    use crate::log::tests::one;

    fn push(tail: &RwLock<Tail>, batch: Bytes) {
        let header = Header::parse(&batch).unwrap();
        tail.write().unwrap().push(&header, batch);
    }

    #[test]
    fn tails_of_many_logs_do_not_hold_on_to_what_their_batches_came_in() {
        let budget = Arc::new(Budget::default());
        let few: Vec<_> = (0..=SHARING_LOGS_MAX)
            .map(|_| {
                let tail = budget.tail(1 << 20);
                push(&tail, one(0, 0, 0));
                tail
            })
            .collect();
        let frame = one(0, 0, 0);
        let another = budget.tail(1 << 20);
        push(&another, frame.slice(..));
        assert!(frame.is_unique());
        drop((few, another));
        assert_eq!(budget.logs.load(Ordering::Relaxed), 0);
        assert_eq!(budget.used_bytes(), 0);
    }

    #[test]
    fn batches_that_were_written_longest_ago_go_first() {
        let bytes = one(0, 0, 0).len();
        let budget = Arc::new(Budget::new(8 * bytes));
        let tails: Vec<_> = (0..4).map(|_| budget.tail(1 << 20)).collect();
        for round in 0..3 {
            for tail in &tails {
                push(tail, one(round, 0, 0));
            }
        }
        budget.relieve();
        let kept = tails.iter().map(|tail| tail.read().unwrap().batches.len());
        assert_eq!(kept.collect::<Vec<_>>(), [1, 1, 2, 2]);
    }

    #[test]
    fn making_room_looks_only_at_logs_that_keep_a_batch() {
        let bytes = one(0, 0, 0).len();
        let budget = Arc::new(Budget::new(8 * bytes));
        let tails: Vec<_> = (0..1000).map(|_| budget.tail(1 << 20)).collect();
        let listed = || budget.tails.lock().unwrap().all.len();
        assert_eq!(listed(), 0);
        // In the second round each tail has been taken off the list, and must come back.
        for round in 0..2 {
            for tail in &tails {
                push(tail, one(round, 0, 0));
                budget.relieve();
                assert!(budget.used_bytes() <= 8 * bytes);
                assert_eq!(listed(), budget.used_bytes() / bytes);
            }
        }
    }

    #[test]
    fn closed_logs_are_forgotten() {
        let budget = Arc::new(Budget::default());
        for _ in 0..1000 {
            push(&budget.tail(0), one(0, 0, 0));
        }
        assert!(budget.tails.lock().unwrap().all.len() < 40);
    }
}
