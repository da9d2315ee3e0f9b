//! The system's clock without its short excursions.
//!
//! A clock that is an hour ahead for a second would expire messages, delete segments and stamp records an hour early.
//! So a step counts only when it has lasted for [`STEP_HOLD`]. Until then the time continues by the monotonic clock.

use std::sync::LazyLock;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// A smaller change of the system's clock is followed at once.
const STEP_MS_MIN: u64 = 500;
/// How long the system's clock must keep a step before the broker follows it.
const STEP_HOLD: Duration = Duration::from_secs(15);
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

static ORIGIN: LazyLock<Instant> = LazyLock::new(Instant::now);

/// The accepted difference between the system's clock and the monotonic clock, in milliseconds.
static OFFSET_MS: LazyLock<AtomicI64> = LazyLock::new(|| {
    let offset_ms = system_ms() - monotonic_ms();
    let thread = std::thread::Builder::new().name("clock".to_owned());
    if let Err(error) = thread.spawn(move || sample(Steps::new(offset_ms))) {
        tracing::error!(%error, "cannot start the clock thread: steps of the system clock are ignored until a restart");
    }
    AtomicI64::new(offset_ms)
});

/// Milliseconds since 1970.
pub(super) fn now_ms() -> i64 {
    let offset_ms = OFFSET_MS.load(Ordering::Relaxed);
    filtered(system_ms(), monotonic_ms() + offset_ms)
}

fn filtered(system_ms: i64, expected_ms: i64) -> i64 {
    match is_step(system_ms, expected_ms) {
        true => expected_ms,
        false => system_ms,
    }
}

fn is_step(a_ms: i64, b_ms: i64) -> bool {
    a_ms.abs_diff(b_ms) >= STEP_MS_MIN
}

fn sample(mut steps: Steps) {
    loop {
        std::thread::sleep(SAMPLE_INTERVAL);
        let offset_ms = system_ms() - monotonic_ms();
        if let Some(step_ms) = steps.observe(offset_ms, Instant::now()) {
            tracing::warn!(
                step_ms,
                "the system clock has stepped; the broker follows it"
            );
        }
        OFFSET_MS.store(steps.accepted_ms, Ordering::Relaxed);
    }
}

/// Decides which offset of the system's clock is accepted.
struct Steps {
    accepted_ms: i64,
    /// An offset that is a step away from the accepted one, and when it was first seen.
    pending: Option<(i64, Instant)>,
}

impl Steps {
    fn new(accepted_ms: i64) -> Self {
        Self {
            accepted_ms,
            pending: None,
        }
    }

    /// Takes a sample. Returns the size of the step that is accepted with it, if any.
    fn observe(&mut self, offset_ms: i64, now: Instant) -> Option<i64> {
        let pending = self.pending.take();
        if !is_step(offset_ms, self.accepted_ms) {
            self.accepted_ms = offset_ms;
            return None;
        }
        let pending = pending.filter(|(pending_ms, _)| !is_step(offset_ms, *pending_ms));
        let since = pending.map_or(now, |(_, since)| since);
        if now.duration_since(since) < STEP_HOLD {
            self.pending = Some((offset_ms, since));
            return None;
        }
        Some(offset_ms - std::mem::replace(&mut self.accepted_ms, offset_ms))
    }
}

fn system_ms() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    i64::try_from(since.unwrap_or_default().as_millis()).unwrap_or(i64::MAX)
}

fn monotonic_ms() -> i64 {
    i64::try_from(ORIGIN.elapsed().as_millis()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: i64 = 3_600_000;

    /// The accepted offset after one sample a second of each `(offset, seconds)`.
    fn accepted(samples: &[(i64, usize)]) -> i64 {
        let (mut steps, mut now) = (Steps::new(0), Instant::now());
        for (offset_ms, seconds) in samples {
            for _ in 0..*seconds {
                now += SAMPLE_INTERVAL;
                steps.observe(*offset_ms, now);
            }
        }
        steps.accepted_ms
    }

    #[test]
    fn a_short_step_is_ignored_however_often_it_comes() {
        assert_eq!(accepted(&[(HOUR_MS, 14), (0, 1), (HOUR_MS, 14)]), 0);
        assert_eq!(accepted(&[(HOUR_MS, 14), (-HOUR_MS, 14)]), 0);
        assert_eq!(filtered(7 + HOUR_MS, 7), 7);
        assert_eq!(filtered(7 - HOUR_MS, 7), 7);
    }

    #[test]
    fn a_lasting_step_is_followed_in_both_directions() {
        assert_eq!(accepted(&[(HOUR_MS, 16)]), HOUR_MS);
        assert_eq!(accepted(&[(HOUR_MS, 16), (-HOUR_MS, 16)]), -HOUR_MS);
    }

    #[test]
    fn a_small_correction_is_followed_at_once() {
        assert_eq!(accepted(&[(300, 1), (600, 1)]), 600);
        assert_eq!(filtered(307, 7), 307);
    }
}
