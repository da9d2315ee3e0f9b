//! Bytes of memory that the messages of this broker's queues take: one count, one bound.
//!
//! A message counts with all that is around it (`Pack::memory_bytes`), so that many small ones weigh
//! what they take.
//! Whoever holds bodies counts them in once per batch through a [`Share`] (or, on their way to a host,
//! an `inflight::Permit`): classic caches, bodies of quorum shards, what is in flight. Above the *tight*
//! mark the classic caches give way to their logs; at the bound the broker is *short* of memory and
//! publishers wait (`pressure`). Both marks fall with the level of the broker's memory budget. Consumers wait only for
//! `deliveries`.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use broker_runtime::memory;
use tokio::sync::Notify;

use crate::deliveries::Deliveries;
use crate::mailbox::charge::Delivering;

pub(super) use broker_config::available;

const SMALL_LIMIT_BYTES: usize = 1 << 30;

/// `millrace.queue.memory.bytes` when it is not given: two fifths of the memory of this machine or
/// container, RabbitMQ's long-standing high watermark. A small broker gets one fifth, because busy shards keep
/// copies in Raft's entries and snapshots that do not shrink with the limit.
pub(crate) fn default_bytes() -> usize {
    match available::memory_bytes() {
        memory @ ..SMALL_LIMIT_BYTES => memory / 5,
        memory => memory / 5 * 2,
    }
}

/// The count. Relaxed throughout: a mark passed a moment late does no harm.
#[derive(Debug)]
pub(crate) struct Budget {
    used: AtomicUsize,
    bytes_max: AtomicUsize,
    /// A mark was passed, in either direction.
    passed: Arc<Notify>,
    memory: &'static memory::Budget,
    pub(crate) delivering: Delivering,
    pub(crate) deliveries: Arc<Deliveries>,
}

/// What one holder has counted in; counts it out when dropped.
#[derive(Debug)]
pub(crate) struct Share {
    budget: Arc<Budget>,
    bytes: usize,
}

impl Budget {
    pub(crate) fn new(bytes_max: usize) -> Self {
        Self::within(bytes_max, &memory::PROCESS)
    }

    fn within(bytes_max: usize, memory: &'static memory::Budget) -> Self {
        let passed = Arc::new(Notify::new());
        let weak = Arc::downgrade(&passed);
        memory.follow(move || {
            weak.upgrade()
                .inspect(|passed| passed.notify_one())
                .is_some()
        });
        Self {
            used: AtomicUsize::new(0),
            bytes_max: AtomicUsize::new(bytes_max),
            passed,
            memory,
            deliveries: Deliveries::new(bytes_max, memory),
            delivering: Delivering::default(),
        }
    }

    pub(crate) fn add(&self, bytes: usize) {
        if bytes == 0 {
            return;
        }
        let before = self.used.fetch_add(bytes, Ordering::Relaxed);
        let passes = |mark: usize| before < mark && before + bytes >= mark;
        if passes(self.tight_at()) || passes(self.short_at()) {
            self.passed.notify_one();
        }
    }

    pub(crate) fn remove(&self, bytes: usize) {
        if bytes == 0 {
            return;
        }
        let before = self.used.fetch_sub(bytes, Ordering::Relaxed);
        let relief = self.relief_at();
        if before >= relief && before - bytes < relief {
            self.passed.notify_one();
        }
    }

    /// Caches shall give way.
    pub(crate) fn is_tight(&self) -> bool {
        self.used.load(Ordering::Relaxed) >= self.tight_at()
    }

    /// Whether the broker is short of memory, if it `was` before: shortage begins at the bound and ends a
    /// tenth below it, so that it does not flicker.
    pub(crate) fn is_short(&self, was: bool) -> bool {
        let mark = if was {
            self.relief_at()
        } else {
            self.short_at()
        };
        self.used.load(Ordering::Relaxed) >= mark
    }

    /// Waits until a mark is passed; one passed since the last call counts.
    pub(crate) async fn passed(&self) {
        self.passed.notified().await;
    }

    pub(crate) fn used_bytes(&self) -> usize {
        self.used.load(Ordering::Relaxed)
    }

    pub(crate) fn bytes_max(&self) -> usize {
        self.bytes_max.load(Ordering::Relaxed)
    }

    /// Moves the bound, and the marks with it.
    pub(crate) fn set_bytes_max(&self, bytes_max: usize) {
        self.bytes_max.store(bytes_max, Ordering::Relaxed);
        self.passed.notify_one();
    }

    fn tight_at(&self) -> usize {
        self.memory.level().cache_bound(self.bytes_max()) / 5 * 4
    }

    fn short_at(&self) -> usize {
        self.memory.level().bound(self.bytes_max())
    }

    fn relief_at(&self) -> usize {
        self.short_at() / 10 * 9
    }
}

impl Share {
    pub(crate) fn of(budget: &Arc<Budget>) -> Self {
        Self {
            budget: budget.clone(),
            bytes: 0,
        }
    }

    /// What the holder holds now.
    pub(crate) fn set(&mut self, bytes: usize) {
        if bytes > self.bytes {
            self.budget.add(bytes - self.bytes);
        } else {
            self.budget.remove(self.bytes - bytes);
        }
        self.bytes = bytes;
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.budget.remove(self.bytes);
    }
}

#[cfg(test)]
mod tests;
