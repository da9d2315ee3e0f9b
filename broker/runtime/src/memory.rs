//! The one budget of a broker's memory.
//!
//! The budget measures the process, so every buffer, cache and copy is charged without a count for each message. The
//! [`Level`] tells the parts how far to give way. Work that allocates much in one step takes a [`Reservation`] first.

mod gauge;
mod level;
mod promised;
#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::atomic::{AtomicU8, AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::Notify;

use self::promised::{Promised, Purpose};

pub use gauge::watch;
pub use level::Level;

/// A smaller allocation needs no reservation.
pub const LARGE_BYTES: usize = 4 << 20;

/// A waiting thread looks at the budget this often.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// A waiting read is also woken by the end of another one.
const READ_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// After this wait, a reservation may take a part of the reserve.
const PATIENCE: Duration = Duration::from_secs(2);

/// It has no limit until [`watch`] sets one.
pub static PROCESS: Budget = Budget::new(usize::MAX);

/// Returns false when its owner is gone.
type Follower = Box<dyn Fn() -> bool + Send>;

pub struct Budget {
    limit_bytes: AtomicUsize,
    /// The last measurement, and what reservations have kept since.
    used_bytes: AtomicUsize,
    promised: Mutex<Promised>,
    /// The largest reservation that was refused since the gauge last asked.
    wanted_bytes: AtomicUsize,
    level: AtomicU8,
    exhausted_since: Mutex<Option<Instant>>,
    followers: Mutex<Vec<Follower>>,
    released: Notify,
}

/// Memory that is promised to one piece of work, until it is dropped.
#[derive(Debug)]
#[must_use]
pub struct Reservation<'a> {
    budget: &'a Budget,
    bytes: usize,
    purpose: Purpose,
}

impl Budget {
    pub const fn new(limit_bytes: usize) -> Self {
        Self {
            limit_bytes: AtomicUsize::new(limit_bytes),
            used_bytes: AtomicUsize::new(0),
            promised: Mutex::new(Promised::NOTHING),
            wanted_bytes: AtomicUsize::new(0),
            level: AtomicU8::new(Level::Ample as u8),
            exhausted_since: Mutex::new(None),
            followers: Mutex::new(Vec::new()),
            released: Notify::const_new(),
        }
    }

    #[inline]
    pub fn level(&self) -> Level {
        Level::of_code(self.level.load(Relaxed))
    }

    /// Calls `follower` after each change of the level, until it returns false.
    pub fn follow(&self, follower: impl Fn() -> bool + Send + 'static) {
        self.followers.lock().push(Box::new(follower));
    }

    /// Takes a measurement. `wanted_bytes` make the other parts give way to a waiting reservation, and never cause a refusal.
    pub fn record(&self, used_bytes: usize, wanted_bytes: usize) -> Level {
        self.used_bytes.store(used_bytes, Relaxed);
        self.promised.lock().age(Instant::now());
        let (before, limit) = (self.level(), self.limit_bytes.load(Relaxed));
        let with_wanted = before.after(used_bytes.saturating_add(wanted_bytes), limit);
        let level = before
            .after(used_bytes, limit)
            .max(with_wanted.min(Level::Short));
        if level != before {
            self.level.store(level as u8, Relaxed);
            *self.exhausted_since.lock() = (level == Level::Exhausted).then(Instant::now);
            self.followers.lock().retain(|follower| follower());
        }
        level
    }

    /// Refuses metadata, such as a queue. Its clients seldom retry, and it grows slowly, so a short peak refuses none.
    ///
    /// # Errors
    /// The level has been [`Level::Exhausted`] for a while.
    pub fn admit_metadata(&self, now: Instant) -> Result<(), Exhausted> {
        let since = *self.exhausted_since.lock();
        match since.is_some_and(|since| now >= since + PATIENCE) {
            true => Err(self.exhausted()),
            false => Ok(()),
        }
    }

    /// The cause of a refusal, for the client.
    pub fn exhausted(&self) -> Exhausted {
        Exhausted {
            limit_mib: self.limit_bytes.load(Relaxed) >> 20,
        }
    }

    /// `None` if the work would reach into the reserve.
    pub fn try_reserve(&self, bytes: usize) -> Option<Reservation<'_>> {
        self.reserve_free(bytes, |_| Purpose::Work)
    }

    /// For a caller that has waited, or cannot wait: one at a time may take half of the reserve.
    pub fn try_reserve_late(&self, bytes: usize) -> Option<Reservation<'_>> {
        self.try_reserve(bytes).or_else(|| {
            let mut promised = self.promised.lock();
            let may_go = !promised.has_work() && self.fits_late(bytes);
            may_go.then(|| self.promise(&mut promised, bytes, Purpose::Work))
        })
    }

    /// Blocks the thread until `bytes` fit. The caller must hold no other reservation.
    pub fn reserve_blocking(&self, bytes: usize) -> Reservation<'_> {
        loop {
            if let Ok(reservation) = self.reserve_or_refuse(bytes) {
                return reservation;
            }
        }
    }

    /// As [`Self::reserve_blocking`], for a few seconds.
    ///
    /// # Errors
    /// The bytes do not fit in that time.
    pub fn reserve_or_refuse(&self, bytes: usize) -> Result<Reservation<'_>, Exhausted> {
        let began = Instant::now();
        while began.elapsed() < 2 * PATIENCE {
            let reservation = match began.elapsed() < PATIENCE {
                true => self.try_reserve(bytes),
                false => self.try_reserve_late(bytes),
            };
            if let Some(reservation) = reservation {
                return Ok(reservation);
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        self.try_reserve_late(bytes).ok_or_else(|| self.exhausted())
    }

    /// Runs a read whose size only its result tells, once `bytes_max` fit. `read` is called at once if they do.
    pub fn bound_read<T, F: Future<Output = T>, R: FnOnce() -> F, S: FnOnce(&T) -> usize>(
        &'static self,
        bytes_max: usize,
        read: R,
        size_of: S,
    ) -> impl Future<Output = T> + use<T, F, R, S> {
        let begun = match self.reserve_free(bytes_max, Promised::read) {
            Some(reservation) => Ok((reservation, read())),
            None => Err(read),
        };
        async move {
            let (reservation, reading) = match begun {
                Ok(begun) => begun,
                Err(read) => (self.reserve_read(bytes_max).await, read()),
            };
            let result = reading.await;
            reservation.keep(size_of(&result));
            result
        }
    }

    async fn reserve_read(&self, bytes: usize) -> Reservation<'_> {
        loop {
            let late = || {
                let mut promised = self.promised.lock();
                let purpose = promised.read();
                let may_go = self.fits_late(bytes) && promised.take_late_read(Instant::now());
                may_go.then(|| self.promise(&mut promised, bytes, purpose))
            };
            if let Some(reservation) = self.reserve_free(bytes, Promised::read).or_else(late) {
                return reservation;
            }
            let _woken = tokio::time::timeout(READ_POLL_INTERVAL, self.released.notified()).await;
        }
    }

    fn reserve_free(
        &self,
        bytes: usize,
        purpose: fn(&Promised) -> Purpose,
    ) -> Option<Reservation<'_>> {
        let mark = Level::Exhausted.mark(self.limit_bytes.load(Relaxed));
        let free = mark.saturating_sub(self.used_bytes.load(Relaxed));
        let mut promised = self.promised.lock();
        if promised.bytes().saturating_add(bytes) > free {
            self.wanted_bytes.fetch_max(bytes, Relaxed);
            return None;
        }
        let purpose = purpose(&promised);
        Some(self.promise(&mut promised, bytes, purpose))
    }

    /// Work that is too large for this broker goes on while little else is in memory.
    fn fits_late(&self, bytes: usize) -> bool {
        let (used, limit) = (
            self.used_bytes.load(Relaxed),
            self.limit_bytes.load(Relaxed),
        );
        let mark = Level::Exhausted.mark(limit).midpoint(limit);
        used.saturating_add(bytes) <= mark || used < Level::Tight.mark(limit)
    }

    fn promise(&self, promised: &mut Promised, bytes: usize, purpose: Purpose) -> Reservation<'_> {
        promised.add(purpose, bytes);
        Reservation {
            budget: self,
            bytes,
            purpose,
        }
    }
}

impl fmt::Debug for Budget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Budget").field(&self.level()).finish()
    }
}

impl Reservation<'_> {
    /// The work has ended, and leaves `bytes` in memory. They count until the next measurement has them.
    pub fn keep(self, bytes: usize) {
        if bytes >= LARGE_BYTES / 4 {
            self.budget.used_bytes.fetch_add(bytes, Relaxed);
        }
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        self.budget.promised.lock().remove(self.purpose, self.bytes);
        self.budget.released.notify_one();
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the broker is at its memory limit of {limit_mib} MiB; try again later, or raise the limit"
)]
pub struct Exhausted {
    limit_mib: usize,
}
