//! The one place where this crate reads the wall clock. What a simulation runs also waits by this module: in tests
//! the time may be a virtual one (`process`).
//!
//! [`wall_ms`] is for what ends up in records and logs. What is measured (sessions, lag, timeouts)
//! uses a [`Clock`], which never jumps: a corrected clock must not expire every member of a group or
//! put every follower out of sync. Deadlines that are stored (TTLs, retries, delays) use [`steady_ms`].

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
#[cfg(not(any(test, feature = "testing")))]
pub use tokio::time::{Sleep, Timeout, error::Elapsed, sleep, sleep_until, timeout, timeout_at};

#[cfg(any(test, feature = "testing"))]
pub use crate::process::{Elapsed, Sleep, Timeout, now, sleep, sleep_until, timeout, timeout_at};

mod steady;
mod wall;

pub use steady::Steady;

#[cfg(not(any(test, feature = "testing")))]
pub fn now() -> Instant {
    Instant::now()
}

/// Milliseconds since 1970 that never go back, from when it was started.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    began: Instant,
    began_ms: i64,
}

impl Clock {
    pub fn start() -> Self {
        Self {
            began: Instant::now(),
            began_ms: wall_ms(),
        }
    }

    pub fn now_ms(self) -> i64 {
        let elapsed = i64::try_from(self.began.elapsed().as_millis()).unwrap_or(i64::MAX);
        self.began_ms.saturating_add(elapsed)
    }

    /// When this clock shows `at_ms`.
    pub fn instant(self, at_ms: i64) -> Instant {
        let after = u64::try_from(at_ms.saturating_sub(self.began_ms)).unwrap_or(0);
        self.began + Duration::from_millis(after)
    }
}

/// Milliseconds since 1970 by the system's clock. A step of that clock shows only once it has lasted.
pub fn wall_ms() -> i64 {
    #[cfg(any(test, feature = "testing"))]
    if let Some(simulated) = crate::process::wall_ms() {
        return simulated;
    }
    wall::now_ms()
}

/// As [`wall_ms`], but after a step back the time continues from where it was.
pub fn steady_ms() -> i64 {
    static STEADY: Mutex<Steady> = Mutex::new(Steady::new());
    #[cfg(any(test, feature = "testing"))]
    if let Some(simulated) = crate::process::wall_ms() {
        return simulated;
    }
    let mut steady = STEADY.lock();
    steady.advance(wall::now_ms(), std::time::Instant::now())
}
