//! Notices to consumers with link credit: the answers to their grants, and which consumer is the single active one.

use std::collections::BTreeSet;

use super::{Consumer, Consumers, State};
use crate::queue::credit::{Account, Ask};
use crate::queue::{ConsumerKey, Effect};

/// Both are empty in a queue without such consumers.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Notices {
    /// Their grants have no answer yet.
    pub(super) asking: BTreeSet<ConsumerKey>,
    /// These consumers are told whether they are active before the current command ends.
    announced: BTreeSet<ConsumerKey>,
}

impl Consumer {
    /// Whether a drain can still bring deliveries. It never waits for an acknowledgement, because the client may
    /// send none before the answer. A consumer without a window settles a delivery by writing it.
    fn can_drain_more(&self, account: &Account) -> bool {
        let attach = &self.attach;
        let is_full = attach.prefetch > 0 && self.taken.len() >= attach.prefetch as usize;
        self.state == State::Consuming && account.has_credit() && !(is_full && attach.window > 0)
    }
}

impl Consumers {
    pub(in crate::queue) fn change_account(
        &mut self,
        key: ConsumerKey,
        change: impl FnOnce(&mut Account),
    ) {
        let consumer = self.by_key.get_mut(&key);
        let consumer = consumer.filter(|consumer| consumer.state != State::Holding);
        if let Some(account) = consumer.and_then(|consumer| consumer.account.as_mut()) {
            change(account);
            if account.is_asking {
                self.notices.asking.insert(key);
            }
            self.refresh(key);
        }
    }

    /// A conversion has taken the window away.
    pub(in crate::queue) fn restore_window(&mut self, attach: &super::Attach) {
        if let Some(consumer) = self.by_key.get_mut(&attach.key).filter(|c| c.is_awaited) {
            consumer.attach.window = attach.window;
            consumer.attach.window_bytes = attach.window_bytes;
        }
    }

    pub(in crate::queue) fn announce(&mut self, key: ConsumerKey) {
        if self.single_active && self.by_key.get(&key).is_some_and(|c| c.account.is_some()) {
            self.notices.announced.insert(key);
        }
    }

    #[inline]
    pub(in crate::queue) fn tell_activity(&mut self, effects: &mut Vec<Effect>) {
        if self.notices.announced.is_empty() {
            return;
        }
        for key in std::mem::take(&mut self.notices.announced) {
            if self.is_consuming(key) {
                effects.push(Effect::Activity {
                    consumer: key,
                    is_active: self.active == Some(key),
                });
            }
        }
    }

    #[inline]
    pub(in crate::queue) fn has_askers(&self) -> bool {
        !self.notices.asking.is_empty()
    }

    /// Answers every echo, and each drain that can get no more. `has_next`: some ready message may be deliverable.
    pub(in crate::queue) fn answer(
        &mut self,
        has_next: bool,
        available: u64,
        effects: &mut Vec<Effect>,
    ) {
        for key in std::mem::take(&mut self.notices.asking) {
            let Some(consumer) = self.by_key.get_mut(&key) else {
                continue;
            };
            let Some(mut account) = consumer.account.filter(|account| account.is_asking) else {
                continue;
            };
            let is_served = !self.single_active || self.active == Some(key);
            let is_drain = account.credit.grant.ask == Ask::Drain;
            if is_drain && has_next && is_served && consumer.can_drain_more(&account) {
                self.notices.asking.insert(key);
                continue;
            }
            let balance = account.answer(available);
            if consumer.state != State::Holding {
                effects.push(Effect::Balance {
                    consumer: key,
                    balance,
                });
            }
            consumer.account = Some(account);
            self.refresh(key);
        }
    }
}
