//! Consumers with link credit, as their session sees them.
//!
//! The session counts the deliveries that it admits. Each resume carries that count and the newest grant, so a lost
//! grant, delivery or answer is made up for.

use machine::queue::{Ask, Balance, Credit, Grant};

use super::attached::Attached;
use super::{Attaching, ConsumeRequest, Consumer, Session};
use crate::Error;
use crate::protocol::Op;
use crate::stream::Selection;

/// The unsettled deliveries of a consumer with link credit and no prefetch. It is the largest prefetch of AMQP 0-9-1.
pub const UNSETTLED_MAX: u16 = u16::MAX;

/// The session's own state beside the consumer's [`Credit`].
#[derive(Default)]
pub(super) struct Link {
    /// The last grant that asked for an answer.
    asked: u64,
    /// The last grant that was sent.
    sent: u64,
    /// The last value that the front was told.
    is_active: Option<bool>,
}

impl Attached {
    #[inline]
    pub(super) fn count_deliveries(&mut self, count: usize) {
        if let Some(credit) = &mut self.resume.credit {
            credit.count = credit.count.saturating_add(count as u64);
        }
    }

    /// Whether the front is to hear this answer. It gets the session's count, which leaves out lost deliveries.
    pub(super) fn take_balance(&mut self, balance: &mut Balance) -> bool {
        let Some(credit) = &mut self.resume.credit else {
            return false;
        };
        if balance.drained {
            credit.count = credit.count.max(balance.count);
        }
        balance.count = credit.count;
        let is_awaited = credit.grant.ask != Ask::Nothing && balance.serial >= self.link.asked;
        if is_awaited {
            credit.grant.ask = Ask::Nothing;
        }
        is_awaited || balance.drained
    }

    /// Whether that is a change.
    pub(super) fn take_activity(&mut self, is_active: bool) -> bool {
        self.link.is_active.replace(is_active) != Some(is_active)
    }
}

impl Session {
    /// As [`Self::attach`], for a consumer that gets nothing before its first [grant](Self::grant).
    pub fn attach_on_credit(&mut self, request: ConsumeRequest) -> Attaching {
        if !self.links.is_at_links_level() {
            self.next_consumer += 1;
            let error = Error::Unavailable(request.queue.name.clone());
            return Attaching {
                consumer: Consumer(self.next_consumer),
                attached: Box::pin(std::future::ready(Err(error.into()))),
            };
        }
        self.attach_with(bounded(request), Some(Credit::default()))
    }

    /// As [`Self::read`], for a consumer that gets nothing before its first [grant](Self::grant).
    pub fn read_on_credit(&mut self, request: ConsumeRequest, selection: Selection) -> Attaching {
        self.read_with(bounded(request), selection, Some(Credit::default()))
    }

    /// Lets a consumer have deliveries until its count is `limit`. It replaces the last grant, and ends an unfinished drain.
    pub fn grant(&mut self, consumer: Consumer, limit: u64, ask: Ask) {
        let mut consumers = self.shared.consumers.lock();
        let Some(Attached { resume, link, .. }) = consumers.get_mut(&consumer.0) else {
            return;
        };
        let Some(Credit { grant, .. }) = &mut resume.credit else {
            return;
        };
        let (last, was_sent) = (*grant, grant.serial == link.sent);
        *grant = Grant {
            serial: last.serial + 1,
            limit,
            ask,
        };
        if ask != Ask::Nothing {
            link.asked = grant.serial;
        } else if last.ask == Ask::Echo {
            grant.ask = Ask::Echo;
        }
        drop(consumers);
        // A lower limit must come before later requeues. Top-ups wait, so that the settlements between them are joined.
        if ask != Ask::Nothing || limit < last.limit {
            self.gather_grant(consumer);
        } else if was_sent {
            self.topped_up.push(consumer);
        }
    }

    pub(super) fn gather_top_ups(&mut self) {
        for consumer in std::mem::take(&mut self.topped_up) {
            self.gather_grant(consumer);
        }
    }

    fn gather_grant(&mut self, Consumer(consumer): Consumer) {
        let mut consumers = self.shared.consumers.lock();
        if let Some(attached) = consumers.get_mut(&consumer)
            && let Some(Credit { grant, .. }) = attached.resume.credit
            && grant.serial > attached.link.sent
            && !attached.resume.holding
        {
            attached.link.sent = grant.serial;
            let queue = attached.queue.clone();
            drop(consumers);
            self.gather(&queue, Op::Grant { consumer, grant });
        }
    }
}

fn bounded(mut request: ConsumeRequest) -> ConsumeRequest {
    if request.prefetch == 0 {
        request.prefetch = UNSETTLED_MAX;
    }
    request
}
