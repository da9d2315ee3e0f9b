//! The ledgers of a shard. A ledger lives with its `.refused` queue, and the queue that its consumer reads is in the same
//! shard. So an acknowledgement and its receipt are one entry, and so are a refusal and the kept input.

mod changes;
mod receipts;
mod requests;
mod stamps;
mod stores;
#[cfg(test)]
mod tests;
pub(crate) mod tree;
pub(crate) mod writer;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use machine::ledger::{Decision, Delivery, Event, Ledger, Note, Outcome, Stamp, Terms, Texts};
use machine::queue::{Effect, Reason};

use self::receipts::Access;
pub(super) use self::stores::{Captured, Recent, Stores};
use super::{Shard, State};
use crate::ledger::{call, stamping};
use crate::pack::{Pack, Packed};
use crate::protocol::QueueId;

const LEVEL: i16 = 9;

/// By the id of the `.refused` queue.
pub(super) type Ledgers = BTreeMap<QueueId, Ledger>;

impl State {
    /// Finds the ledger of each queue that a consumer reads. One that is in force comes before a suspended one.
    pub(super) fn bind_ledgers(&mut self) {
        self.ledger_of.clear();
        self.bind_ledgers_of(0..=QueueId::MAX);
    }

    fn bind_ledgers_of(&mut self, queues: RangeInclusive<QueueId>) {
        let mut by_name = BTreeMap::new();
        for is_in_force in [false, true] {
            for (id, ledger) in self
                .ledgers
                .iter()
                .filter(|(_, ledger)| ledger.terms.is_in_force == is_in_force)
            {
                if let (Delivery::Queue(name), Some(holder)) =
                    (&ledger.terms.delivery, self.queues.get(id))
                {
                    by_name.insert(
                        (holder.queue.vhost.clone(), name.as_str()),
                        (*id, is_in_force && ledger.terms.is_external),
                    );
                }
            }
        }
        for (id, hosted) in self.queues.range_mut(queues) {
            let found = by_name
                .get(&(hosted.queue.vhost.clone(), &*hosted.queue.name))
                .copied();
            hosted
                .machine
                .deliver_once(found.is_some_and(|(_, is_external)| is_external));
            self.ledger_of
                .extend(found.map(|(ledger, _)| (*id, ledger)));
        }
    }

    /// The ledger that judges what is published to a queue.
    pub(super) fn ledger_in_force(&self, queue: QueueId) -> Option<QueueId> {
        let id = *self.ledger_of.get(&queue)?;
        self.ledgers.get(&id)?.terms.is_in_force.then_some(id)
    }
}

impl Shard {
    /// A queue was declared, or has other arguments.
    pub(super) fn follow_terms(&mut self, id: QueueId, now_ms: i64) {
        let hosted = self
            .state
            .queues
            .get(&id)
            .filter(|_| self.state.level >= LEVEL);
        if let Some(terms) = hosted.and_then(|hosted| Terms::of(&hosted.queue)) {
            let ledger = self
                .state
                .ledgers
                .entry(id)
                .or_insert_with(|| Ledger::new(terms.clone(), now_ms));
            ledger.configure(terms);
            if !ledger.terms.is_in_force {
                self.outlook
                    .fed
                    .send_if_modified(|fed| fed.queues.remove(&id).is_some());
            }
        }
        if self.state.ledgers.contains_key(&id) {
            self.state.bind_ledgers();
        } else if !self.state.ledgers.is_empty() {
            // No ledger has changed, so the other queues keep theirs.
            self.state.bind_ledgers_of(id..=id);
        }
    }

    /// The queue `id` was deleted.
    pub(super) fn forget_ledger(&mut self, id: QueueId) {
        self.state.ledger_of.remove(&id);
        if let Some(ledger) = self.state.ledgers.remove(&id) {
            ledger
                .inbox
                .positions()
                .for_each(|position| self.release(position));
            self.ledger_writers.remove(&id);
            self.recent_store.clear();
            self.state.bind_ledgers();
        }
    }

    pub(super) fn advance_ledgers(&mut self, now_ms: i64) {
        let is_due = |ledger: &Ledger| {
            let deadline_ms = self.state.ledger_deadline_ms(ledger);
            deadline_ms.is_some_and(|at_ms| at_ms <= now_ms)
        };
        let due: Vec<QueueId> = self
            .state
            .ledgers
            .iter()
            .filter(|(_, ledger)| is_due(ledger))
            .map(|(id, _)| *id)
            .collect();
        for id in due {
            self.advance_ledger(id, now_ms);
        }
    }

    /// `None` if there is no such ledger.
    fn advance_ledger(&mut self, id: QueueId, now_ms: i64) -> Option<()> {
        if self.state.is_held {
            self.with_ledger(id, |ledger, store| ledger.advance_leases(store, now_ms))
        } else {
            self.with_ledger(id, |ledger, store| ledger.advance(store, now_ms))
        }
    }

    /// Prepares the look-ups of these messages' keys, if `queue` has a ledger. It changes no state.
    pub(super) fn prefetch_keys(&mut self, queue: QueueId, messages: &Pack) {
        if messages.len() > 1
            && let Some(id) = self.state.ledger_in_force(queue)
        {
            let mut keys = Vec::with_capacity(messages.len());
            for message in messages.iter() {
                keys.extend(message.stamp().as_deref().and_then(stamps::key));
            }
            self.recent_store.of(&self.stores, id).prefetch(&keys);
        }
    }

    /// Whether the ledger has dealt with a message for `queue`. False asks the sender to try again.
    pub(super) fn enqueue_judged(
        &mut self,
        id: QueueId,
        queue: QueueId,
        message: &Packed,
        now_ms: i64,
        effects: &mut Vec<Effect>,
    ) -> bool {
        let encoded = message.stamp();
        let plain = encoded.as_deref().and_then(stamps::plain);
        let stamp = plain
            .map(|(stamp, _)| stamp)
            .filter(|stamp| stamp.ledger == id)
            .or_else(|| stamp_for(id, message));
        let decision = match stamp {
            Some(stamp) => self.offer(id, queue, &stamp, message, now_ms, effects),
            // Its broker did not know the contract yet. A refusal would lose a publish without a confirm.
            None => Decision::Rejected("not-checked".to_owned()),
        };
        if decision != Decision::Admitted {
            // Only the journal needs the event's texts.
            let event = stamp_for(id, message).map(|stamp| stamp.event);
            self.decline(id, &event.unwrap_or_default(), &decision, message, now_ms);
        }
        decision != Decision::Full
    }

    /// Hands an admitted event to `queue`, or to the inbox if that is the ledger's own queue.
    fn offer(
        &mut self,
        id: QueueId,
        queue: QueueId,
        stamp: &Stamp,
        message: &Packed,
        now_ms: i64,
        effects: &mut Vec<Effect>,
    ) -> Decision {
        let decision = self
            .with_ledger(id, |ledger, store| ledger.decide(store, stamp))
            .unwrap_or(Decision::Full);
        if decision != Decision::Admitted {
            return decision;
        }
        let position = self.state.next;
        if queue == id {
            self.state.next += 1;
            self.state.bodies.insert(position, message);
        } else if !self.enqueue_unjudged(queue, message, now_ms, effects) {
            return Decision::Full;
        }
        self.with_ledger(id, |ledger, store| {
            ledger.admit(store, &stamp.event, position);
            if queue == id {
                let partition = stamp.record.as_ref().map_or(0, |record| record.partition);
                ledger.inbox.add(
                    partition,
                    position,
                    u32::try_from(message.encoded().len()).unwrap_or(u32::MAX),
                );
            }
        });
        decision
    }

    fn decline(
        &mut self,
        id: QueueId,
        event: &Event,
        decision: &Decision,
        message: &Packed,
        now_ms: i64,
    ) {
        let declined = self
            .state
            .ledgers
            .get_mut(&id)
            .and_then(|ledger| ledger.decline(event, decision, now_ms));
        self.touched.insert(id);
        if let Some((outcome, reason)) =
            declined.filter(|(outcome, _)| *outcome != Outcome::Suppressed)
        {
            self.set_aside(id, message, outcome, reason.as_deref(), now_ms);
        }
    }

    /// The `.refused` queue has no limit, so it takes everything.
    fn set_aside(
        &mut self,
        id: QueueId,
        message: &Packed,
        outcome: Outcome,
        reason: Option<&str>,
        now_ms: i64,
    ) {
        let kept = Packed::from(&stamping::set_aside(
            message.unpack(),
            outcome,
            reason,
            now_ms,
        ));
        let mut effects = Vec::new();
        self.enqueue_unjudged(id, &kept, now_ms, &mut effects);
        self.carry_effects(id, effects, now_ms);
    }

    /// Tells the ledger of a message that leaves its consumer's queue. True if the message was set aside in place of dying.
    pub(super) fn tell_ledger(&mut self, queue: QueueId, effect: &Effect, now_ms: i64) -> bool {
        match effect {
            Effect::Settled { position, .. } => {
                let message = self.body(*position);
                let encoded = message.as_ref().and_then(Packed::stamp);
                let encoded = encoded.as_deref().unwrap_or_default();
                if let Some((stamp, texts)) = stamps::plain(encoded) {
                    self.record_settled(queue, &stamp, texts, now_ms);
                } else if let Ok(stamp) = call::decode::<Stamp>(encoded) {
                    self.record_settled(queue, &stamp, stamp.event.texts(), now_ms);
                }
            }
            Effect::Died {
                position, reason, ..
            } => {
                if *reason == Reason::DeliveryLimit
                    && self.keep_unanswered(queue, *position, now_ms)
                {
                    self.release(*position);
                    return true;
                }
                self.free_key(*position, reason.as_str(), now_ms);
            }
            Effect::Purged { positions } => {
                let mut positions = positions.clone();
                positions.sort_unstable();
                positions
                    .into_iter()
                    .for_each(|position| self.free_key(position, "purged", now_ms));
            }
            _ => {}
        }
        false
    }

    fn record_settled(&mut self, queue: QueueId, stamp: &Stamp, texts: Texts<'_>, now_ms: i64) {
        // An earlier result version may have admitted the event.
        let later = self
            .state
            .ledger_in_force(queue)
            .filter(|id| *id != stamp.ledger);
        for id in std::iter::once(stamp.ledger).chain(later) {
            self.with_ledger(id, |ledger, store| {
                ledger.record_with_texts(store, &stamp.event, texts, now_ms);
            });
        }
    }

    pub(super) fn free_key(&mut self, position: u64, reason: &str, now_ms: i64) {
        if let Some((_, stamp)) = self.stamped(position) {
            self.with_ledger(stamp.ledger, |ledger, store| {
                if ledger.free(store, &stamp.event, position) {
                    ledger.journal.add(
                        Note::new(Outcome::Rejected, &stamp.event, now_ms).because(Some(reason)),
                    );
                }
            });
        }
    }

    /// A delivery has ended without an answer. True if the queue's consumer is external: its ledger then keeps the message.
    pub(super) fn keep_unanswered(&mut self, queue: QueueId, position: u64, now_ms: i64) -> bool {
        let is_external = |id: &QueueId| {
            self.state
                .ledgers
                .get(id)
                .is_some_and(|ledger| ledger.terms.is_external)
        };
        let Some(id) = self.state.ledger_in_force(queue).filter(is_external) else {
            return false;
        };
        let Some((message, stamp)) = self.stamped(position) else {
            // The message is older than the ledger, so its key is unknown.
            if let Some(message) = self.body(position) {
                let decision = Decision::Rejected("delivered-without-check".to_owned());
                self.decline(id, &Event::default(), &decision, &message, now_ms);
            }
            return true;
        };
        if stamp.ledger != id {
            self.free_key(position, "result-version-replaced", now_ms);
        }
        self.with_ledger(id, |ledger, store| {
            if ledger.entry(store, &stamp.event.key).is_none() {
                ledger.admit(store, &stamp.event, position);
            }
            ledger.mark_uncertain(store, &stamp.event, position, now_ms);
        });
        self.set_aside(
            id,
            &message,
            Outcome::Uncertain,
            Some("delivery-ended-without-ack"),
            now_ms,
        );
        true
    }

    fn stamped(&mut self, position: u64) -> Option<(Packed, Stamp)> {
        let message = self.body(position)?;
        let stamp = call::decode(&message.stamp()?).ok()?;
        Some((message, stamp))
    }

    fn with_ledger<T>(
        &mut self,
        id: QueueId,
        work: impl FnOnce(&mut Ledger, &mut Access<'_>) -> T,
    ) -> Option<T> {
        let ledger = self.state.ledgers.get_mut(&id)?;
        self.touched.insert(id);
        let receipts = self.recent_store.of(&self.stores, id);
        Some(work(ledger, &mut receipts.access(&mut self.lost)))
    }
}

pub(super) fn stamp_for(ledger: QueueId, message: &Packed) -> Option<Stamp> {
    call::decode(&message.stamp()?)
        .ok()
        .filter(|stamp: &Stamp| stamp.ledger == ledger)
}
