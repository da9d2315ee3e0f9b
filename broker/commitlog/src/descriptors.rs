//! How many segment files are open at once, over all logs of the process.

use std::sync::{
    Arc, Mutex, PoisonError, Weak,
    atomic::{AtomicU64, Ordering},
};

/// Open files kept when nothing else is said. A process has some 20,000; sockets need the rest.
const OPEN_FILES_MAX: usize = 8192;

/// Bounds open segment files: the least recently used quarter is closed when there are too many.
#[derive(Debug)]
pub struct Descriptors {
    open_files_max: usize,
    clock: AtomicU64,
    open: Mutex<Vec<Weak<dyn Closable>>>,
}

/// Something that holds a descriptor and can do without.
pub(crate) trait Closable: Send + Sync + std::fmt::Debug {
    /// Tick of the last use.
    fn last_used(&self) -> u64;
    /// False if it is in use at this moment, and stays open.
    fn close(&self) -> bool;
}

impl Default for Descriptors {
    fn default() -> Self {
        Self::new(OPEN_FILES_MAX)
    }
}

impl Descriptors {
    /// Keeps at most `open_files_max` segment files open (plus those in use at that moment).
    pub fn new(open_files_max: usize) -> Self {
        Self {
            open_files_max: open_files_max.max(4),
            clock: AtomicU64::new(0),
            open: Mutex::new(Vec::new()),
        }
    }

    /// A tick to stamp a use with.
    pub(crate) fn tick(&self) -> u64 {
        self.clock.fetch_add(1, Ordering::Relaxed)
    }

    /// Counts a file that was just opened and closes others when there are too many. Must not be
    /// called with the lock held that [`Closable::close`] takes.
    pub(crate) fn opened(&self, file: &Arc<dyn Closable>) {
        let victims = {
            let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
            if open.len() == open.capacity() {
                // An entry keeps the memory of a deleted segment. The new capacity spaces these walks out.
                open.retain(|file| file.strong_count() > 0);
                let alive = open.len();
                open.reserve(alive);
            }
            open.push(Arc::downgrade(file));
            if open.len() <= self.open_files_max {
                return;
            }
            let mut alive: Vec<_> = open.drain(..).filter_map(|w| w.upgrade()).collect();
            // Other threads update `last_used` meanwhile, and `sort_by_key` may panic if a key changes.
            alive.sort_by_cached_key(|f| f.last_used());
            alive.dedup_by(|a, b| Arc::ptr_eq(a, b));
            let closing = alive
                .len()
                .saturating_sub(self.open_files_max - self.open_files_max / 4);
            let kept = alive.split_off(closing);
            open.extend(kept.iter().map(Arc::downgrade));
            alive
        };
        let busy: Vec<_> = victims.into_iter().filter(|file| !file.close()).collect();
        if !busy.is_empty() {
            let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
            open.extend(busy.iter().map(Arc::downgrade));
        }
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[derive(Debug)]
    struct Unused;

    impl Closable for Unused {
        fn last_used(&self) -> u64 {
            0
        }

        fn close(&self) -> bool {
            true
        }
    }

    /// Refuses its first close.
    #[derive(Debug, Default)]
    struct Busy(AtomicU64);

    impl Closable for Busy {
        fn last_used(&self) -> u64 {
            0
        }

        fn close(&self) -> bool {
            self.0.fetch_add(1, Ordering::Relaxed) > 0
        }
    }

    #[test]
    fn file_that_was_in_use_is_closed_at_a_later_try() {
        let descriptors = Descriptors::new(4);
        let busy = Arc::new(Busy::default());
        descriptors.opened(&(busy.clone() as _));
        let others: Vec<Arc<dyn Closable>> = (0..40).map(|_| Arc::new(Unused) as _).collect();
        others.iter().for_each(|file| descriptors.opened(file));
        assert_eq!(busy.0.load(Ordering::Relaxed), 2);
    }

    #[test]
    fn deleted_segments_are_forgotten_far_below_the_bound() {
        let descriptors = Descriptors::new(1 << 20);
        let kept: Vec<Arc<dyn Closable>> = (0..10).map(|_| Arc::new(Unused) as _).collect();
        kept.iter().for_each(|file| descriptors.opened(file));
        for _ in 0..10_000 {
            descriptors.opened(&(Arc::new(Unused) as _));
        }
        let open = descriptors.open.lock().unwrap();
        assert!(open.len() < 100, "{} entries", open.len());
        let alive = open.iter().filter(|file| file.strong_count() > 0);
        assert_eq!(alive.count(), kept.len());
    }
}
