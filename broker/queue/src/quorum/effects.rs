//! What the machines of a shard's queues decide is done here: bodies are given up by every member, what can be seen
//! from outside is done by the leader alone.

use machine::queue::{ConsumerKey, Effect, Reason};

use super::Shard;
use crate::host;
use crate::pack::Packed;
use crate::protocol::{Delivered, QueueId, Response};

impl Shard {
    /// What the machine of a queue has decided.
    pub(super) fn carry_effects(&mut self, id: QueueId, effects: Vec<Effect>, now_ms: i64) {
        self.touched.insert(id);
        // Looked up once, and only where something is acknowledged.
        let mut retains = None;
        let has_ledger = self.state.ledger_of.contains_key(&id);
        for effect in effects {
            if has_ledger && self.tell_ledger(id, &effect, now_ms) {
                continue;
            }
            match effect {
                Effect::Deliver {
                    consumer,
                    position,
                    redelivered,
                    delivery_count,
                    acquired_count,
                } => {
                    if self.leading
                        && let Some(message) = self.body(position)
                    {
                        if let Some(hosted) = self.state.queues.get_mut(&id) {
                            hosted.counts.delivered(redelivered);
                        }
                        let delivered = Delivered {
                            position,
                            redelivered,
                            delivery_count,
                            acquired_count,
                            message,
                        };
                        self.outbox.deliver(consumer, delivered);
                    }
                }
                Effect::Settled {
                    position,
                    enqueued_ms,
                } => {
                    if self.leading {
                        self.spent.count(enqueued_ms, now_ms);
                    }
                    if *retains.get_or_insert_with(|| self.retains(id)) {
                        self.retain(id, position);
                    } else {
                        self.release(position);
                    }
                }
                Effect::Purged { positions } => {
                    for position in positions {
                        self.release(position);
                    }
                }
                // Its topic still has it, and no consumer has failed at it.
                Effect::Died {
                    position,
                    reason: Reason::Expired | Reason::MaxLen,
                    ..
                } if self.state.retention.recalled.contains(&position) => self.release(position),
                Effect::Died {
                    position,
                    reason,
                    size,
                    delivery_count,
                } => self.die(id, position, reason, size, delivery_count, now_ms),
                Effect::Cancelled { consumer } => self.push_cancelled(consumer, true),
                Effect::TimedOut { consumer, after_ms } => {
                    if self.leading {
                        let timed_out = host::timed_out(consumer, after_ms);
                        self.outbox.push(host::session_of(consumer), timed_out);
                    }
                }
                Effect::Balance { .. } | Effect::Activity { .. } | Effect::Recounted { .. } => {
                    if self.leading {
                        host::notify(&effect, &mut self.outbox);
                    }
                }
                Effect::Unused => {
                    if self.leading
                        && let Some(hosted) = self.state.queues.get(&id)
                    {
                        self.links.delete_unused(&hosted.queue);
                    }
                }
            }
        }
    }

    /// The shard has no more use for a message.
    pub(super) fn release(&mut self, position: u64) {
        self.state.bodies.remove(position);
        self.state.annotated.remove(position);
        let recalled = &mut self.state.retention.recalled;
        if !recalled.is_empty() {
            recalled.remove(&position);
        }
    }

    /// The body of a message that the shard has. Reads files when it has left memory.
    pub(super) fn body(&mut self, position: u64) -> Option<Packed> {
        if let Some(message) = self.state.bodies.get(position) {
            return Some(self.state.annotated.apply(position, message));
        }
        match self.ahead.take(&self.log, position) {
            Ok(message) => Some(self.state.annotated.apply(position, message)),
            Err(error) => {
                self.lost.get_or_insert(error);
                None
            }
        }
    }

    pub(super) fn push_cancelled(&mut self, key: ConsumerKey, by_client: bool) {
        if self.leading {
            let cancelled = Response::Cancelled {
                consumer: key.number,
                by_client,
            };
            self.outbox.push(host::session_of(key), cancelled);
        }
    }
}
