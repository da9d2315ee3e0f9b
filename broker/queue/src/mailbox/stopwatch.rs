//! Reports to the budget of background work how long a client's publishes wait for their host's answer.

use broker_runtime::background::Background;
use broker_runtime::clock::now;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::protocol::Response;

/// Times one publish of a session at a time. The first publish after its answer is the next, so no stall is missed.
pub(super) struct Stopwatch {
    background: Background,
    /// The number of the publish, and when it was handed on.
    running: Mutex<Option<(u64, Instant)>>,
}

impl Stopwatch {
    pub(super) fn new(background: Background) -> Self {
        Self {
            background,
            running: Mutex::default(),
        }
    }

    pub(super) fn start(&self, publish: u64) {
        self.running.lock().get_or_insert_with(|| (publish, now()));
    }

    /// The answer to a later publish stops it too. Otherwise one queue without a leader would end the session's reports.
    pub(super) fn hear(&self, response: &Response) {
        let (publishes, is_taken) = match response {
            Response::Confirmed { publishes } => (publishes, true),
            Response::Refused { publishes, .. } => (publishes, false),
            _ => return,
        };
        let is_answered = |timed: &mut (u64, Instant)| publishes.last() >= Some(&timed.0);
        let stopped = self.running.lock().take_if(is_answered);
        if is_taken && let Some((_, began)) = stopped {
            self.background.answered(began);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_publish_is_timed_until_it_or_a_later_one_is_answered() {
        let stopwatch = Stopwatch::new(Background::default());
        let timed = || stopwatch.running.lock().map(|(publish, _)| publish);
        let confirmed = |publishes| stopwatch.hear(&Response::Confirmed { publishes });
        stopwatch.start(3);
        stopwatch.start(4);
        confirmed(vec![1, 2]);
        assert_eq!(timed(), Some(3));
        confirmed(vec![4]);
        assert_eq!(timed(), None);
        stopwatch.start(5);
        stopwatch.hear(&Response::Refused {
            publishes: vec![5],
            by: None,
        });
        assert_eq!(timed(), None);
    }
}
