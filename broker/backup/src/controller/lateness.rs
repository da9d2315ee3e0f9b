//! Lengthens the hold while brokers answer too late for it.

use std::time::Duration;

/// The hold doubles after each so many late cuts.
const LATE_CUTS: u32 = 3;
const DOUBLINGS_MAX: u32 = 3;
/// So many punctual cuts make up for one late one.
const PUNCTUAL_CUTS: u32 = 10;

#[derive(Default)]
pub(super) struct Lateness(u32);

impl Lateness {
    pub(super) fn note(&mut self, was_late: bool) {
        self.0 = if was_late {
            (self.0 + PUNCTUAL_CUTS).min(PUNCTUAL_CUTS * (LATE_CUTS * DOUBLINGS_MAX + 1))
        } else {
            self.0.saturating_sub(1)
        };
    }

    pub(super) fn hold(&self, configured: Duration) -> Duration {
        configured * (1 << (self.0 / PUNCTUAL_CUTS / LATE_CUTS))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hold_doubles_at_most_three_times_and_returns_slowly() {
        let mut lateness = Lateness::default();
        let mut after = |was_late: bool, cuts: u32| {
            (0..cuts).for_each(|_| lateness.note(was_late));
            lateness.hold(Duration::from_millis(25)).as_millis()
        };
        assert_eq!(
            [after(true, 2), after(true, 1), after(true, 50)],
            [25, 50, 200]
        );
        assert_eq!([after(false, 10), after(false, 100)], [200, 25]);
    }
}
