//! Whether `basic.nack` with requeue and `basic.recover` count towards the delivery limit of a quorum queue, as in
//! RabbitMQ up to 4.2.
//!
//! The client's broker decides, and the shard's log records the outcome. So the members of a shard stay equal when
//! their settings differ, and when they learn of a policy at different times.

use std::collections::BTreeSet;

use machine::metadata::image::{Queue, QueueKind};
use machine::queue::NACK_COUNTS;
use machine::value::Value;

use super::{Outcome, Receipt, Session};

impl Session {
    /// Makes requeues count in the queues whose arguments and policies do not set [`NACK_COUNTS`].
    pub fn count_requeues_by_default(&mut self) {
        self.requeues_count = true;
    }

    /// Gives back deliveries at the client's request.
    pub fn requeue(&mut self, receipts: impl IntoIterator<Item = Receipt>) {
        self.settle_by(receipts, |session, queue| {
            if session.counts_requeues(queue) {
                Outcome::Fail
            } else {
                Outcome::Requeue
            }
        });
    }

    /// Ends the consumers of these deliveries. A quorum queue gets them back as if they had never arrived: in their order,
    /// ahead of the rest, and without a count or a retry delay.
    pub(crate) fn give_back(&mut self, queue: &Queue, receipts: Vec<Receipt>) {
        if !matches!(queue.kind, QueueKind::Quorum { .. }) && self.links.converted(queue).is_none()
        {
            return self.settle(receipts, Outcome::Requeue);
        }
        let consumers: BTreeSet<_> = receipts.iter().map(|one| one.consumer.0).collect();
        for consumer in consumers {
            let ended = self
                .shared
                .consumers
                .lock()
                .get_mut(&consumer)
                .map(|attached| (attached.queue.clone(), attached.give_back()));
            if let Some((queue, op)) = ended {
                self.gather(&queue, op);
            }
        }
    }

    fn counts_requeues(&self, queue: &Queue) -> bool {
        // Below level 4 a shard does not know `Outcome::Fail`, and counts every return.
        if !matches!(queue.kind, QueueKind::Quorum { .. }) || !self.links.is_at_level_4() {
            return false;
        }
        let image = self.links.image();
        let arguments = self.links.policies().arguments_of(&image, queue);
        match arguments.get(NACK_COUNTS) {
            Some(Value::Bool(counts)) => *counts,
            _ => self.requeues_count,
        }
    }
}
