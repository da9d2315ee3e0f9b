//! The one budget of a broker's memory.
//!
//! The budget measures the process, so every buffer, cache and copy is charged without a count for each message. The
//! [`Level`] tells the parts how far to give way. Work that allocates much in one step takes a [`Reservation`] first.

mod gauge;
mod level;
#[cfg(test)]
mod tests;

use std::fmt;
use std::pin::pin;
use std::sync::atomic::{AtomicU8, AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::Notify;

pub use gauge::watch;
pub use level::Level;

/// A smaller allocation needs no reservation.
pub const LARGE_BYTES: usize = 4 << 20;

/// A waiting reservation looks at the budget this often.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// After this wait, a reservation may take a part of the reserve.
const PATIENCE: Duration = Duration::from_secs(2);
/// A read that takes longer is waiting for another broker, and gives up its reservation.
const READ_HOLD_MAX: Duration = Duration::from_secs(1);

/// It has no limit until [`watch`] sets one.
pub static PROCESS: Budget = Budget::new(usize::MAX);

/// Returns false when its owner is gone.
type Follower = Box<dyn Fn() -> bool + Send>;

pub struct Budget {
    limit_bytes: AtomicUsize,
    /// The last measurement, and what reservations have kept since.
    used_bytes: AtomicUsize,
    reserved_bytes: AtomicUsize,
    /// The largest reservation that was refused since the gauge last asked.
    wanted_bytes: AtomicUsize,
    level: AtomicU8,
    exhausted_since: Mutex<Option<Instant>>,
    followers: Mutex<Vec<Follower>>,
    blocking_turn: Mutex<()>,
    read_turn: tokio::sync::Mutex<()>,
    released: Notify,
}

/// Memory that is promised to one piece of work, until it is dropped.
#[derive(Debug)]
#[must_use]
pub struct Reservation<'a> {
    budget: &'a Budget,
    bytes: usize,
}

impl Budget {
    pub const fn new(limit_bytes: usize) -> Self {
        Self {
            limit_bytes: AtomicUsize::new(limit_bytes),
            used_bytes: AtomicUsize::new(0),
            reserved_bytes: AtomicUsize::new(0),
            wanted_bytes: AtomicUsize::new(0),
            level: AtomicU8::new(Level::Ample as u8),
            exhausted_since: Mutex::new(None),
            followers: Mutex::new(Vec::new()),
            blocking_turn: Mutex::new(()),
            read_turn: tokio::sync::Mutex::const_new(()),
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
        let mark = Level::Exhausted.mark(self.limit_bytes.load(Relaxed));
        let free = mark.saturating_sub(self.used_bytes.load(Relaxed));
        let add = |reserved: usize| reserved.checked_add(bytes).filter(|all| *all <= free);
        let added = self.reserved_bytes.fetch_update(Relaxed, Relaxed, add);
        if added.is_err() {
            self.wanted_bytes.fetch_max(bytes, Relaxed);
            return None;
        }
        Some(Reservation {
            budget: self,
            bytes,
        })
    }

    /// For a caller that has waited: one at a time may take half of the reserve. Work that is too large for this broker
    /// goes on while little else is in memory.
    pub fn try_reserve_late(&self, bytes: usize) -> Option<Reservation<'_>> {
        let (used, limit) = (
            self.used_bytes.load(Relaxed),
            self.limit_bytes.load(Relaxed),
        );
        let fits = used.saturating_add(bytes) <= Level::Exhausted.mark(limit).midpoint(limit);
        if !fits && used >= Level::Tight.mark(limit) {
            return None;
        }
        let alone = self
            .reserved_bytes
            .compare_exchange(0, bytes, Relaxed, Relaxed);
        alone.ok().map(|_| Reservation {
            budget: self,
            bytes,
        })
    }

    /// Blocks the thread until `bytes` fit.
    pub fn reserve_blocking(&self, bytes: usize) -> Reservation<'_> {
        if let Some(reservation) = self.try_reserve(bytes) {
            return reservation;
        }
        let _turn = self.blocking_turn.lock();
        let began = Instant::now();
        loop {
            if let Some(reservation) = self.retry(bytes, began.elapsed()) {
                return reservation;
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    async fn reserve(&self, bytes: usize) -> Reservation<'_> {
        let _turn = self.read_turn.lock().await;
        let began = tokio::time::Instant::now();
        loop {
            let released = self.released.notified();
            if let Some(reservation) = self.retry(bytes, began.elapsed()) {
                return reservation;
            }
            // A lower measurement wakes no waiter.
            let _woken = tokio::time::timeout(POLL_INTERVAL, released).await;
        }
    }

    fn retry(&self, bytes: usize, waited: Duration) -> Option<Reservation<'_>> {
        let late = || (waited >= PATIENCE).then(|| self.try_reserve_late(bytes))?;
        self.try_reserve(bytes).or_else(late)
    }

    /// Runs a read whose size only its result tells, once `bytes_max` fit. `read` is called at once if they do.
    pub fn bound_read<T, F: Future<Output = T>, R: FnOnce() -> F, S: FnOnce(&T) -> usize>(
        &'static self,
        bytes_max: usize,
        read: R,
        size_of: S,
    ) -> impl Future<Output = T> + use<T, F, R, S> {
        let begun = match self.try_reserve(bytes_max) {
            Some(reservation) => Ok((reservation, read())),
            None => Err(read),
        };
        async move {
            let (reservation, reading) = match begun {
                Ok(begun) => begun,
                Err(read) => (self.reserve(bytes_max).await, read()),
            };
            let mut reading = pin!(reading);
            let Ok(result) = tokio::time::timeout(READ_HOLD_MAX, &mut reading).await else {
                drop(reservation);
                return reading.await;
            };
            reservation.keep(size_of(&result));
            result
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
        self.budget.reserved_bytes.fetch_sub(self.bytes, Relaxed);
        self.budget.released.notify_waiters();
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the broker is at its memory limit of {limit_mib} MiB; try again later, or raise the limit"
)]
pub struct Exhausted {
    limit_mib: usize,
}
