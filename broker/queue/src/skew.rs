//! Times of a queue that are ahead of this broker's clock, because some clock was ahead when they were taken.

use broker_runtime::clock::wall_ms;
use machine::queue::{Machine, Message, NEVER, Oldest};

/// Treats a stored message from the future as if it came in now, so that its TTL and its delay run. Returns its new
/// `due_ms`.
pub(super) fn rebase(message: &mut Message, due_ms: Option<i64>, now_ms: i64) -> Option<i64> {
    let ahead_ms = message.enqueued_ms.saturating_sub(now_ms).max(0);
    let shift = |ms: i64| if ms == NEVER { NEVER } else { ms - ahead_ms };
    message.enqueued_ms -= ahead_ms;
    message.deadline_ms = shift(message.deadline_ms);
    due_ms.map(shift)
}

/// When the oldest messages came in by the wall clock, of a queue whose own clock shows `now_ms`.
pub(super) fn oldest(machine: &Machine, now_ms: i64) -> Oldest {
    let ahead_ms = now_ms.saturating_sub(wall_ms()).max(0);
    let oldest = machine.oldest();
    Oldest {
        ready_ms: oldest.ready_ms.map(|ms| ms - ahead_ms),
        unacked_ms: oldest.unacked_ms.map(|ms| ms - ahead_ms),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Enqueue time, deadline and due time after a restart at 1,000.
    fn rebased(enqueued_ms: i64, deadline_ms: i64, due_ms: Option<i64>) -> (i64, i64, Option<i64>) {
        let mut message = Message {
            position: 0,
            size: 0,
            enqueued_ms,
            deadline_ms,
            priority: 0,
            delivery_count: 0,
            acquired_count: 0,
            redelivered: false,
            group: 0,
        };
        let due_ms = rebase(&mut message, due_ms, 1_000);
        (message.enqueued_ms, message.deadline_ms, due_ms)
    }

    #[test]
    fn only_a_message_from_the_future_is_moved() {
        assert_eq!(
            rebased(9_000, 9_050, Some(9_020)),
            (1_000, 1_050, Some(1_020))
        );
        assert_eq!(rebased(9_000, NEVER, None), (1_000, NEVER, None));
        assert_eq!(rebased(900, 5_000, Some(2_000)), (900, 5_000, Some(2_000)));
    }
}
