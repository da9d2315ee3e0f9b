//! Link credit: a consumer gets deliveries until its count reaches a limit, and settlements do not raise that limit.
//!
//! Limits are absolute and grants are numbered, so a repeated or late grant changes nothing.

use super::consumers::Consumer;
use super::{Attach, ConsumerKey, Effect, ExclusiveInUse, Machine};

/// The answer that a grant asks for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Ask {
    #[default]
    Nothing,
    /// The count and the number of ready messages.
    Echo,
    /// Deliveries for the credit that can be used now. The rest lapses, and then comes the answer.
    Drain,
}

impl Ask {
    /// In snapshots and on the mesh.
    pub fn code(self) -> u8 {
        match self {
            Self::Nothing => 0,
            Self::Echo => 1,
            Self::Drain => 2,
        }
    }

    pub fn of_code(code: u8) -> Option<Self> {
        let all = [Self::Nothing, Self::Echo, Self::Drain];
        all.into_iter().find(|ask| ask.code() == code)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Grant {
    /// A grant replaces those with lower numbers.
    pub serial: u64,
    /// The count at which deliveries stop.
    pub limit: u64,
    pub ask: Ask,
}

/// The credit of one consumer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Credit {
    /// Its deliveries, and the credit that has lapsed in drains.
    pub count: u64,
    pub grant: Grant,
}

/// The answer to an [`Ask`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Balance {
    /// Of the grant that it answers.
    pub serial: u64,
    pub count: u64,
    /// Ready messages.
    pub available: u64,
    pub drained: bool,
}

/// The credit as the queue keeps it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Account {
    pub(super) credit: Credit,
    /// Of the last [`Machine::recount`].
    pub(super) epoch: u32,
    /// The grant has no answer yet.
    pub(super) is_asking: bool,
}

impl Account {
    fn new(credit: Credit, epoch: u32) -> Self {
        Self {
            credit,
            epoch,
            is_asking: credit.grant.ask != Ask::Nothing,
        }
    }

    #[inline]
    pub(super) fn has_credit(&self) -> bool {
        self.credit.count < self.credit.grant.limit
    }

    pub(super) fn answer(&mut self, available: u64) -> Balance {
        let Credit { count, grant } = &mut self.credit;
        let drained = grant.ask == Ask::Drain;
        if drained {
            *count = grant.limit.max(*count);
        }
        self.is_asking = false;
        Balance {
            serial: grant.serial,
            count: *count,
            available,
            drained,
        }
    }
}

impl Machine {
    /// As [`Self::attach`], for a consumer with link credit. One that is attached already keeps its own credit.
    pub fn attach_on_credit(
        &mut self,
        now_ms: i64,
        attach: Attach,
        credit: Credit,
        epoch: u32,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ExclusiveInUse> {
        let mut consumer = Consumer::new(attach);
        consumer.account = Some(Account::new(credit, epoch));
        self.admit(now_ms, consumer, effects)
    }

    pub fn grant(
        &mut self,
        now_ms: i64,
        key: ConsumerKey,
        grant: Grant,
        effects: &mut Vec<Effect>,
    ) {
        self.consumers.change_account(key, |account| {
            if grant.serial > account.credit.grant.serial {
                let count = account.credit.count;
                *account = Account::new(Credit { count, grant }, account.epoch);
            }
        });
        self.advance(now_ms, effects);
    }

    /// Takes over the count of the consumer's session, so that lost deliveries use no credit. The session discards all
    /// that comes before [`Effect::Recounted`]. [`Self::resume`] must follow.
    pub fn recount(
        &mut self,
        key: ConsumerKey,
        mut credit: Credit,
        epoch: u32,
        effects: &mut Vec<Effect>,
    ) {
        effects.push(Effect::Recounted {
            consumer: key,
            epoch,
        });
        self.consumers.change_account(key, |account| {
            if epoch > account.epoch {
                // A grant that has overtaken the recount is answered again.
                if account.credit.grant.serial > credit.grant.serial {
                    credit.grant = account.credit.grant;
                }
                *account = Account::new(credit, epoch);
            }
        });
        self.consumers.announce(key);
    }

    /// Gives back the credit of a delivery that its host could not make.
    pub fn refund(&mut self, key: ConsumerKey) {
        self.consumers.change_account(key, |account| {
            let has_lapsed = account.credit.grant.ask == Ask::Drain && !account.is_asking;
            if !has_lapsed {
                account.credit.count = account.credit.count.saturating_sub(1);
            }
        });
    }
}
