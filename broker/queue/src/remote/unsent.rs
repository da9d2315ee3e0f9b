//! Requests of a failed frame that are sent again, before all later ones.
//!
//! A resume tells a home what the consumers hold. It cannot tell what they have acknowledged, or that they have left.

use crate::protocol::{Op, Outcome, Request};
use crate::quorum::command::Batches;

/// Maximum requests kept for one home. Later ones are dropped: most are the leaves of refused `basic.consume` calls.
const REQUESTS_MAX: usize = 100_000;

#[derive(Default)]
pub(super) struct Unsent {
    batches: Batches,
    count: usize,
}

impl Unsent {
    pub(super) fn is_empty(&self) -> bool {
        self.batches.is_empty()
    }

    /// Takes the requests to send again out of `requests`.
    pub(super) fn keep(&mut self, session: u64, requests: &mut Vec<Request>) {
        let kept = requests.extract_if(.., |request| is_repeatable(&request.op));
        let kept: Vec<Request> = kept.take(REQUESTS_MAX - self.count).collect();
        if !kept.is_empty() {
            self.count += kept.len();
            self.batches.push((session, kept));
            if self.count == REQUESTS_MAX {
                tracing::warn!(
                    limit = REQUESTS_MAX,
                    "too many requests wait for an unreachable broker; later acknowledgements for its classic queues are dropped"
                );
            }
        }
    }

    /// Moves the kept requests to the front of `batches`.
    pub(super) fn put_before(&mut self, batches: &mut Batches) {
        if !self.is_empty() {
            let later = std::mem::replace(batches, std::mem::take(self).batches);
            batches.extend(later);
        }
    }
}

/// Whether a request is safe to apply twice. A second requeue could return a later delivery of the same message.
fn is_repeatable(op: &Op) -> bool {
    matches!(
        op,
        Op::Leave { .. }
            | Op::Settle {
                outcome: Outcome::Ack | Outcome::Reject,
                ..
            }
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(op: Op) -> Request {
        Request { queue: 1, op }
    }

    fn settle(outcome: Outcome) -> Request {
        request(Op::Settle {
            consumer: 1,
            positions: vec![7],
            outcome,
        })
    }

    #[test]
    fn final_settlements_and_leaves_go_first_and_requeues_are_dropped() {
        let leave = || request(Op::Leave { consumer: 1 });
        let stats = || request(Op::Stats { call: 1 });
        let outcomes = [
            Outcome::Ack,
            Outcome::Requeue,
            Outcome::Reject,
            Outcome::Fail,
        ];
        let mut failed = Vec::from(outcomes.map(settle));
        failed.extend([stats(), leave()]);
        let mut unsent = Unsent::default();
        unsent.keep(5, &mut failed);
        let dropped = [settle(Outcome::Requeue), settle(Outcome::Fail), stats()];
        assert_eq!(failed, dropped);

        let mut next = vec![(6, vec![stats()])];
        unsent.put_before(&mut next);
        let kept = vec![settle(Outcome::Ack), settle(Outcome::Reject), leave()];
        assert_eq!(next, [(5, kept), (6, vec![stats()])]);
        assert!(unsent.is_empty());
    }

    #[test]
    fn the_newest_requests_past_the_bound_are_not_kept() {
        let leave = |consumer| request(Op::Leave { consumer });
        let mut failed: Vec<Request> = (0..).map(leave).take(REQUESTS_MAX + 1).collect();
        let mut unsent = Unsent::default();
        unsent.keep(5, &mut failed);
        unsent.keep(5, &mut failed);
        assert_eq!(failed, [leave(REQUESTS_MAX as u32)]);
    }
}
