//! Tells a busy broker from a quiet one, by what it sends to all shards together. Pure: the caller gives the time.
//!
//! A busy broker waits for larger commands, because each command costs every member a sync. A quiet one can afford those syncs.

use std::time::Duration;

use tokio::time::Instant;

const PERIOD: Duration = Duration::from_millis(100);
/// Messages, settlements and other requests in one period. This is a queue at 1,500 acknowledged messages a second.
pub(crate) const BUSY_COUNT_MIN: usize = 300;

#[derive(Debug, Default)]
pub(crate) struct ShardLoad {
    period_began: Option<Instant>,
    count: usize,
    /// In the period just before this one.
    was_busy: bool,
}

impl ShardLoad {
    /// Counts a command that carried so many requests. True if the broker is busy.
    pub(crate) fn add(&mut self, count: usize, now: Instant) -> bool {
        let began = *self.period_began.get_or_insert(now);
        if now >= began + PERIOD {
            self.was_busy = self.count >= BUSY_COUNT_MIN && now < began + PERIOD * 2;
            self.period_began = Some(now);
            self.count = 0;
        }
        self.count = self.count.saturating_add(count);
        self.was_busy || self.count >= BUSY_COUNT_MIN
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The answers to a command of that size in each millisecond of a second.
    fn answers(count: usize) -> Vec<bool> {
        let (mut load, began) = (ShardLoad::default(), Instant::now());
        (0..1_000)
            .map(|ms| load.add(count, began + Duration::from_millis(ms)))
            .collect()
    }

    #[test]
    fn a_thousand_acknowledged_messages_a_second_are_quiet() {
        assert!(!answers(2).contains(&true));
    }

    #[test]
    fn five_thousand_are_busy_without_a_gap() {
        assert!(answers(10).into_iter().skip(30).all(|is_busy| is_busy));
    }

    #[test]
    fn a_broker_is_quiet_again_after_a_quiet_period_or_a_pause() {
        let now = Instant::now();
        let (mut slowed, mut paused) = (ShardLoad::default(), ShardLoad::default());
        assert!(slowed.add(BUSY_COUNT_MIN, now));
        assert!(slowed.add(1, now + PERIOD));
        assert!(!slowed.add(1, now + PERIOD * 2));
        assert!(paused.add(BUSY_COUNT_MIN, now));
        assert!(!paused.add(1, now + PERIOD * 2));
    }
}
