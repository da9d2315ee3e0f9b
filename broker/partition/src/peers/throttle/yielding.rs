//! Makes the copies to new replicas yield to live traffic.
//!
//! All copies of one direction share one pause. A copy waits for it only while it gains on its leader, so every move ends.

use std::collections::HashMap;
use std::time::Duration;

use broker_runtime::background::Pacer;
use model::{BrokerId, Offset, TopicPartition};
use parking_lot::Mutex;
use replica::Answer;
use tokio::time::Instant;

/// A copy without an answer for this long is forgotten.
const FORGET_AFTER: Duration = Duration::from_secs(60);
/// After this time without a copy, the next one begins slowly.
const BEGINS_AFTER: Duration = Duration::from_secs(2);

/// A partition, and the broker that gets its records.
pub(crate) type NewReplica = (TopicPartition, BrokerId);

#[derive(Debug)]
pub(super) struct Yielding(Mutex<State>);

#[derive(Debug)]
struct State {
    pacer: Pacer,
    resumes_at: Option<Instant>,
    lags: HashMap<NewReplica, Lag>,
}

#[derive(Clone, Copy, Debug)]
struct Lag {
    /// Where the last answer began.
    from: Offset,
    /// The fewest committed offsets that the replica has lacked.
    lowest: i64,
    /// The last answer has lowered `lowest`, and the replica still lacked offsets.
    gains: bool,
    /// The replica had all committed offsets at the last answer.
    is_caught_up: bool,
    at: Instant,
}

impl Yielding {
    pub(super) fn new(pacer: Pacer) -> Self {
        Self(Mutex::new(State {
            pacer,
            resumes_at: None,
            lags: HashMap::new(),
        }))
    }

    pub(super) fn is_limited(&self) -> bool {
        self.0.lock().pacer.is_limited()
    }

    pub(super) fn count(&self, replica: NewReplica, answer: &Answer, bytes: usize, now: Instant) {
        let Answer::Records {
            from,
            high_watermark,
            ..
        } = answer
        else {
            return;
        };
        let lag = high_watermark.0.saturating_sub(from.0);
        let mut state = self.0.lock();
        // An answer from an earlier offset begins another copy to the same broker.
        let last = state.lags.get(&replica).filter(|of| of.from <= *from);
        let before = last.map_or(i64::MAX, |of| of.lowest);
        let after = Lag {
            from: *from,
            lowest: before.min(lag),
            gains: 0 < lag && lag < before,
            is_caught_up: lag <= 0,
            at: now,
        };
        state.lags.insert(replica, after);
        if state.resumes_at.is_none_or(|at| now >= at + BEGINS_AFTER) {
            // Several leaders begin to send to one broker, and each has its own budget.
            state.pacer.begin_slowly();
        }
        let pause = if after.gains {
            state.pacer.after(bytes)
        } else {
            state.pacer.count(bytes);
            Duration::ZERO
        };
        state.resumes_at = state.resumes_at.max(Some(now + pause));
    }

    pub(super) fn pause(&self, replica: NewReplica, now: Instant) -> Option<Duration> {
        let state = self.0.lock();
        let pause = state.resumes_at?.saturating_duration_since(now);
        let waits = state.lags.get(&replica).is_none_or(|lag| lag.gains);
        (waits && !pause.is_zero()).then_some(pause)
    }

    pub(super) fn is_caught_up(&self, replica: NewReplica) -> bool {
        let state = self.0.lock();
        state.lags.get(&replica).is_some_and(|lag| lag.is_caught_up)
    }

    pub(super) fn forget_ended(&self, now: Instant) {
        let mut state = self.0.lock();
        state.lags.retain(|_, lag| now < lag.at + FORGET_AFTER);
    }
}

#[cfg(test)]
mod tests {
    use broker_runtime::background::{Background, Kind, STEP_BYTES};
    use model::TopicId;

    use super::*;

    const PARTITION: TopicPartition = TopicPartition {
        topic: TopicId(uuid::Uuid::nil()),
        partition: 0,
    };
    const NEW: NewReplica = (PARTITION, BrokerId(2));

    /// Whether the copy waits after each answer, given the lag before that answer.
    fn waits<const N: usize>(background: &Background, lags: [i64; N]) -> [bool; N] {
        let yielding = Yielding::new(background.pacer(Kind::Rebalance));
        let now = Instant::now();
        lags.map(|lag| {
            let answer = Answer::Records {
                from: Offset(0),
                high_watermark: Offset(lag),
                log_start: Offset(0),
                batches: vec![vec![0_u8; STEP_BYTES].into()],
                gaps: Default::default(),
            };
            yielding.count(NEW, &answer, STEP_BYTES, now);
            assert_eq!(yielding.is_caught_up(NEW), lag == 0);
            yielding.pause(NEW, now).is_some()
        })
    }

    #[test]
    fn a_second_copy_to_the_same_broker_waits_too() {
        let background = Background::default();
        background.pin_lowest();
        let yielding = Yielding::new(background.pacer(Kind::Rebalance));
        let now = Instant::now();
        let waits = [0, 50, 100, 0, 50].map(|from| {
            let answer = Answer::Records {
                from: Offset(from),
                high_watermark: Offset(100),
                log_start: Offset(0),
                batches: Vec::new(),
                gaps: Default::default(),
            };
            yielding.count(NEW, &answer, STEP_BYTES, now);
            yielding.pause(NEW, now).is_some()
        });
        assert_eq!(waits, [true, true, false, true, true]);
    }

    #[test]
    fn a_copy_that_does_not_gain_reports_no_pause() {
        let background = Background::default();
        background.pin_lowest();
        waits(&background, [0, 5, 5]);
        assert_eq!(background.usage(Kind::Rebalance).paused, Duration::ZERO);
    }

    #[test]
    fn a_move_begins_slowly_beside_live_traffic() {
        let background = Background::default();
        let mut before = None;
        while before.is_none() {
            background.answered(Instant::now());
            before = background.limit();
        }
        waits(&background, [90]);
        assert!(background.limit() < before);
    }

    #[test]
    fn a_move_waits_only_under_live_load_and_while_it_gains() {
        let background = Background::default();
        assert_eq!(waits(&background, [90, 80, 70]), [false; 3]);
        background.pin_lowest();
        assert_eq!(
            waits(&background, [90, 80, 95, 85, 70, 0]),
            [true, true, false, false, true, false]
        );
    }
}
