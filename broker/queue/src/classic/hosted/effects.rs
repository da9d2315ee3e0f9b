//! What the machine has decided is carried out, in order, and waits where it cannot be.

use machine::queue::{Effect, NEVER, Outcome};

use super::Hosted;
use super::letters::{Died, Letters};
use crate::classic::Context;
use crate::dead_letter::NO_EXCHANGE;
use crate::host;
use crate::outbox::Outbox;
use crate::protocol::{Delivered, Response};

impl Hosted {
    /// False if no delivery waits for an allowance, or none can go.
    fn deliver_held_back(&mut self, now_ms: i64, context: &Context, outbox: &mut Outbox) -> bool {
        let wanted = self.machine.held_back_bytes().filter(|_| !self.is_frozen());
        let Some(wanted) = wanted else {
            self.held_back_since_ms = NEVER;
            return false;
        };
        self.held_back_since_ms = self.held_back_since_ms.min(now_ms);
        let deliveries = &context.links.budget().deliveries;
        let Some(allowance) = deliveries.allow(wanted, self.held_back_since_ms, now_ms) else {
            self.machine.deliver_out_of_turn(now_ms, &mut self.effects);
            return !self.effects.is_empty();
        };
        let mut left = allowance;
        self.machine
            .deliver_within(now_ms, &mut left, &mut self.effects);
        let used = usize::try_from(allowance - left).unwrap_or(usize::MAX);
        outbox.allowed.push(deliveries.count(used));
        self.held_back_since_ms = NEVER;
        true
    }

    /// Carries out what the machine has decided, as far as it can be.
    pub(in crate::classic) fn settle_effects(
        &mut self,
        now_ms: i64,
        context: &Context,
        outbox: &mut Outbox,
    ) {
        loop {
            if self.pending.is_empty() {
                // Neither is copied.
                let spare = Vec::from(std::mem::take(&mut self.pending));
                self.pending = std::mem::replace(&mut self.effects, spare).into();
            }
            let Some(effect) = self.pending.pop_front() else {
                if self.deliver_held_back(now_ms, context, outbox) {
                    continue;
                }
                return;
            };
            match effect {
                Effect::Deliver {
                    consumer,
                    position,
                    redelivered,
                    delivery_count,
                    acquired_count,
                } => match self.store.get(position) {
                    Ok(Some(message)) => {
                        self.store.delivered(position);
                        self.counts.delivered(redelivered);
                        let delivered = Delivered {
                            position,
                            redelivered,
                            delivery_count,
                            acquired_count,
                            message,
                        };
                        outbox.deliver(consumer, delivered);
                    }
                    Ok(None) => {
                        self.report_lost(position);
                        let (machine, effects) = (&mut self.machine, &mut self.effects);
                        machine.refund(consumer);
                        machine.settle(now_ms, consumer, &[position], Outcome::Ack, effects);
                    }
                    Err(error) => {
                        self.pending.push_front(effect);
                        self.pending.extend(self.effects.drain(..));
                        return self.fail(&error, now_ms);
                    }
                },
                Effect::Settled {
                    position,
                    enqueued_ms,
                } => {
                    self.spent
                        .get_or_insert_default()
                        .count(enqueued_ms, now_ms);
                    self.store.settle(position);
                }
                Effect::Purged { positions } => {
                    for position in positions {
                        self.store.settle(position);
                    }
                }
                Effect::Died {
                    position,
                    reason,
                    size,
                    ..
                } => {
                    if self.machine.config().passes_on(reason) {
                        let new = || Box::new(Letters::new(context.links.budget()));
                        self.letters.get_or_insert_with(new).add(Died {
                            position,
                            reason,
                            at_ms: now_ms,
                            size,
                        });
                    } else {
                        context.metrics.dropped(&self.labels, reason, NO_EXCHANGE);
                        self.store.settle(position);
                    }
                }
                Effect::Cancelled { consumer } => outbox.push(
                    host::session_of(consumer),
                    Response::Cancelled {
                        consumer: consumer.number,
                        by_client: true,
                    },
                ),
                Effect::TimedOut { consumer, after_ms } => outbox.push(
                    host::session_of(consumer),
                    host::timed_out(consumer, after_ms),
                ),
                Effect::Balance { .. } | Effect::Activity { .. } | Effect::Recounted { .. } => {
                    host::notify(&effect, outbox)
                }
                Effect::Unused => context.links.delete_unused(&self.queue),
            }
        }
    }
}
