//! Makes the copy of a backlog yield to live traffic.

use std::time::Duration;

use broker_runtime::background::{Background, Kind, Pacer, STEP_BYTES};

/// The pauses of one fetcher.
pub(super) struct Yielding {
    pacer: Pacer,
    /// Copied since the last fetch began.
    bytes: usize,
    has_paused: bool,
}

impl Yielding {
    pub(super) fn new(background: &Background) -> Self {
        Self {
            pacer: background.pacer(Kind::Link),
            bytes: 0,
            has_paused: false,
        }
    }

    /// Begins a fetch, and returns the limit of its response.
    /// Only a fetch after a pause is small, because small fetches limit the rate of a distant source.
    pub(super) fn begin(&mut self, bytes_max: i32) -> i32 {
        self.bytes = 0;
        match std::mem::take(&mut self.has_paused) {
            true => i32::try_from(STEP_BYTES).unwrap_or(bytes_max),
            false => bytes_max,
        }
    }

    pub(super) fn copied(&mut self, bytes: usize) {
        self.bytes += bytes;
    }

    /// The pause after a fetch that has left `lag` offsets at the source.
    pub(super) fn pause(&mut self, lag: u64, is_promoting: bool) -> Duration {
        if is_promoting {
            self.pacer.count(self.bytes);
            return Duration::ZERO;
        }
        let pause = self.pacer.after_gaining(self.bytes, lag);
        self.has_paused = !pause.is_zero();
        pause
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether each fetch is followed by a pause, given the lag after it.
    fn pauses(background: &Background, lags: [u64; 4], is_promoting: bool) -> [bool; 4] {
        let mut yielding = Yielding::new(background);
        lags.map(|lag| {
            yielding.copied(8 * STEP_BYTES);
            let pauses = !yielding.pause(lag, is_promoting).is_zero();
            assert_eq!(yielding.begin(i32::MAX) < i32::MAX, pauses);
            pauses
        })
    }

    #[test]
    fn a_link_pauses_only_under_live_load_while_it_gains_and_never_in_a_promotion() {
        let (background, lags) = (Background::default(), [90, 80, 85, 70]);
        assert_eq!(pauses(&background, lags, false), [false; 4]);
        background.pin_lowest();
        assert_eq!(pauses(&background, lags, false), [false, true, false, true]);
        assert_eq!(pauses(&background, lags, true), [false; 4]);
    }
}
