//! The messages between their delivery and their acknowledgement, in the source's order. Pure.
//!
//! An *orphan* is a message whose channel at the source has closed. The source has it again, and it cannot be acknowledged.

use std::collections::VecDeque;

use tokio::time::Instant;

use super::copies::Copies;
use crate::client::{Charge, Delivery, Message};

#[cfg(test)]
mod tests;

/// The header that a delayed exchange reads.
const DELAY: &[u8] = b"x-delay";

#[derive(Default)]
pub(super) struct Window {
    entries: VecDeque<Entry>,
    /// The number of the first entry. Entries leave only at the front.
    first: u64,
    /// No entry below this number is unsent.
    unsent_from: u64,
    /// The publish sequence number and the entry's number, ascending by the first.
    in_flight: VecDeque<(u64, u64)>,
    last_sequence: u64,
    copies: Copies,
    drops_unroutable: bool,
    /// An earlier message went back to the source, so later ones do not advance `next_offset`.
    has_gap: bool,
    pub(super) next_offset: Option<i64>,
    pub(super) forwarded: u64,
    pub(super) dropped: u64,
}

struct Entry {
    /// `None` for an orphan.
    tag: Option<u64>,
    received: Message,
    to_publish: Message,
    offset: Option<i64>,
    stage: Stage,
    at: Instant,
    charge: Option<Charge>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Unsent,
    Sent {
        is_returned: bool,
    },
    Confirmed,
    /// Dropped on purpose, or acknowledged out of order.
    Done,
    /// An orphan that the destination does not have.
    Abandoned,
}

pub(super) struct Arrival {
    pub(super) delivery: Delivery,
    /// `None` drops it.
    pub(super) to_publish: Option<Message>,
    pub(super) offset: Option<i64>,
    pub(super) charge: Option<Charge>,
}

/// The result of one confirm.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Verdict {
    pub(super) has_accepted: bool,
    pub(super) has_nacked: bool,
    pub(super) has_returned: bool,
    /// An exchange may have passed on a message that it has refused.
    pub(super) may_be_kept: bool,
}

impl Window {
    pub(super) fn new(drops_unroutable: bool) -> Self {
        Self {
            drops_unroutable,
            ..Self::default()
        }
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(super) fn has_in_flight(&self) -> bool {
        !self.in_flight.is_empty()
    }

    /// When the oldest message came.
    pub(super) fn oldest(&self) -> Option<Instant> {
        self.entries.front().map(|entry| entry.at)
    }

    pub(super) fn push(&mut self, arrival: Arrival, now: Instant) {
        let stage = if self.copies.take(&arrival.delivery) {
            Stage::Confirmed
        } else if arrival.to_publish.is_none() {
            self.dropped += 1;
            Stage::Done
        } else {
            Stage::Unsent
        };
        self.next_offset = self.next_offset.or(arrival.offset);
        self.entries.push_back(Entry {
            tag: Some(arrival.delivery.tag),
            received: arrival.delivery.message,
            to_publish: arrival.to_publish.unwrap_or_default(),
            offset: arrival.offset,
            stage,
            at: now,
            charge: arrival.charge,
        });
    }

    /// The first unsent message with its sequence number. The caller must publish it.
    pub(super) fn send_next(&mut self) -> Option<(u64, &Message)> {
        let mut number = self.unsent_from.max(self.first);
        while self.entry(number)?.stage != Stage::Unsent {
            number += 1;
            self.unsent_from = number;
        }
        self.unsent_from = number + 1;
        self.last_sequence += 1;
        let sequence = self.last_sequence;
        self.in_flight.push_back((sequence, number));
        let entry = self.entry(number)?;
        entry.stage = Stage::Sent { is_returned: false };
        Some((sequence, &entry.to_publish))
    }

    /// `basic.return` has no sequence number. Every publish that it may mean counts as returned, which risks a duplicate
    /// and no loss.
    pub(super) fn mark_returned(&mut self, returned: &Message) {
        let is_sent = |entry: &Entry| matches!(entry.stage, Stage::Sent { .. });
        let is_equal = |entry: &Entry| is_sent(entry) && entry.to_publish == *returned;
        let is_alike = |entry: &Entry| {
            let own = &entry.to_publish;
            is_sent(entry) && own.routing_key == returned.routing_key && own.body == returned.body
        };
        // A server may change the properties, or the exchange's name.
        let is_meant: &dyn Fn(&Entry) -> bool = match self.entries.iter().any(is_equal) {
            true => &is_equal,
            false => &is_alike,
        };
        for entry in self.entries.iter_mut().filter(|entry| is_meant(entry)) {
            entry.stage = Stage::Sent { is_returned: true };
        }
    }

    /// A sequence number that is not in flight changes nothing.
    pub(super) fn confirm(&mut self, sequence: u64, is_multiple: bool, is_ack: bool) -> Verdict {
        let end = self.in_flight.partition_point(|(own, _)| *own <= sequence);
        let start = match is_multiple {
            true => 0,
            false => self.in_flight.partition_point(|(own, _)| *own < sequence),
        };
        let mut verdict = Verdict::default();
        for _ in start..end {
            if let Some((_, number)) = self.in_flight.remove(start) {
                self.conclude(number, is_ack, &mut verdict);
            }
        }
        if verdict.has_nacked || verdict.has_returned {
            self.abandon_orphans(true);
        }
        verdict
    }

    fn conclude(&mut self, number: u64, is_ack: bool, verdict: &mut Verdict) {
        let returned = Stage::Sent { is_returned: true };
        let is_returned = self.entry(number).is_some_and(|of| of.stage == returned);
        let stage = if is_ack && !is_returned {
            self.forwarded += 1;
            Stage::Confirmed
        } else if is_ack && self.drops_unroutable {
            self.dropped += 1;
            Stage::Done
        } else {
            self.unsent_from = self.unsent_from.min(number);
            verdict.has_nacked |= !is_ack;
            verdict.has_returned |= is_ack;
            let is_kept = |of: &mut Entry| may_be_kept(&of.to_publish, is_ack);
            verdict.may_be_kept |= self.entry(number).is_some_and(is_kept);
            Stage::Unsent
        };
        verdict.has_accepted |= stage != Stage::Unsent;
        if let Some(entry) = self.entry(number) {
            entry.stage = stage;
        }
    }

    /// Publishes without a confirm are sent again on the next channel.
    pub(super) fn lose_destination(&mut self) {
        self.confirm(u64::MAX, true, false);
        self.last_sequence = 0;
    }

    /// Removes the finished messages at the front. Returns the tag that acknowledges all of them, and their number.
    pub(super) fn take_finished(&mut self) -> Option<(u64, u64)> {
        let is_open = |entry: &Entry| matches!(entry.stage, Stage::Unsent | Stage::Sent { .. });
        let mut acknowledged = None;
        while let Some(entry) = self.entries.pop_front_if(|entry| !is_open(entry)) {
            self.first += 1;
            self.has_gap |= entry.stage == Stage::Abandoned;
            if let Some(offset) = entry.offset.filter(|_| !self.has_gap) {
                self.next_offset = Some(offset.saturating_add(1));
            }
            match (entry.tag, entry.stage) {
                (Some(tag), _) => {
                    let count = acknowledged.map_or(0, |(_, count)| count);
                    acknowledged = Some((tag, count + 1));
                }
                (None, Stage::Confirmed) => self.copies.add(&entry.received),
                (None, _) => {}
            }
        }
        self.has_gap &= !self.entries.is_empty();
        acknowledged
    }

    /// The tags of the finished messages behind an open one, to be acknowledged before the source's channel is closed.
    pub(super) fn take_scattered(&mut self) -> Vec<u64> {
        let is_finished =
            |entry: &&mut Entry| matches!(entry.stage, Stage::Confirmed | Stage::Done);
        let take = |entry: &mut Entry| {
            let tag = entry.tag.take()?;
            entry.stage = Stage::Done;
            Some(tag)
        };
        let finished = self.entries.iter_mut().filter(is_finished);
        finished.filter_map(take).collect()
    }

    /// Makes every message an orphan. With `keeps_probe` the first unsent one is still published, to find out when the
    /// destination takes messages again.
    pub(super) fn lose_source(&mut self, keeps_probe: bool) {
        for entry in &mut self.entries {
            (entry.tag, entry.charge) = (None, None);
        }
        self.abandon_orphans(keeps_probe);
    }

    fn abandon_orphans(&mut self, keeps_probe: bool) {
        let is_unsent = |entry: &&mut Entry| entry.tag.is_none() && entry.stage == Stage::Unsent;
        let orphans = self.entries.iter_mut().filter(is_unsent);
        for entry in orphans.skip(usize::from(keeps_probe)) {
            entry.stage = Stage::Abandoned;
            (entry.received, entry.to_publish) = Default::default();
        }
    }

    fn entry(&mut self, number: u64) -> Option<&mut Entry> {
        let index = usize::try_from(number.checked_sub(self.first)?).ok()?;
        self.entries.get_mut(index)
    }
}

/// One full queue of an exchange causes a nack, though the others take the message. RabbitMQ's delayed exchange returns a
/// message that it routes later.
fn may_be_kept(message: &Message, is_returned: bool) -> bool {
    let is_delay = |part: &[u8]| part == DELAY;
    !message.exchange.is_empty()
        && (!is_returned || message.properties.windows(DELAY.len()).any(is_delay))
}
