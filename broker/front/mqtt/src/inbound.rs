//! A client's publishes with QoS 1 and 2, from their arrival to their acknowledgement.
//!
//! Queues confirm in any order, and the acknowledgements leave in the order of the publishes. A packet id of QoS 2 counts
//! as received only after the confirm. So a broker that dies in between causes a duplicate, and never a loss.

#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, VecDeque};

use mqtt_wire::{Qos, Reason};

/// Publishes that may wait for their acknowledgement. A client has no more packet ids.
const WAITING_MAX: usize = u16::MAX as usize;

#[derive(Debug, Default)]
pub(crate) struct Inbound {
    waiting: VecDeque<Waiting>,
    /// The number of the first that waits.
    first: u64,
    /// The ids of QoS 2 among those that wait.
    unconfirmed: BTreeSet<u16>,
    /// The ids of QoS 2 that are confirmed and have had no PUBREL.
    received: BTreeSet<u16>,
    /// Whether `received` has changed since [`Self::mark_as_saved`].
    is_changed: bool,
    is_silent: bool,
}

#[derive(Debug)]
struct Waiting {
    answer: Answer,
    is_decided: bool,
    is_repeat: bool,
}

/// A PUBACK or a PUBREC.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Answer {
    pub(crate) packet_id: u16,
    pub(crate) qos: Qos,
    pub(crate) reason: Reason,
    pub(crate) text: Option<Box<str>>,
}

impl Inbound {
    pub(crate) fn resumed(received: Vec<u16>) -> Self {
        Self {
            received: received.into_iter().collect(),
            ..Self::default()
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.waiting.len()
    }

    pub(crate) fn is_full(&self) -> bool {
        self.waiting.len() >= WAITING_MAX
    }

    /// The number under which the publish is decided. `None` if it repeats one of QoS 2: it is only answered again.
    pub(crate) fn enter(&mut self, packet_id: u16, qos: Qos) -> Option<u64> {
        let is_repeat = qos == Qos::ExactlyOnce
            && (self.received.contains(&packet_id) || !self.unconfirmed.insert(packet_id));
        let number = self.first + self.waiting.len() as u64;
        self.waiting.push_back(Waiting {
            answer: Answer {
                packet_id,
                qos,
                reason: Reason::SUCCESS,
                text: None,
            },
            is_decided: is_repeat,
            is_repeat,
        });
        (!is_repeat).then_some(number)
    }

    /// The publish has reached no queue. It is still confirmed.
    pub(crate) fn note_no_subscribers(&mut self, number: u64) {
        if let Some(waiting) = self.get(number) {
            waiting.answer.reason = Reason::NO_MATCHING_SUBSCRIBERS;
        }
    }

    pub(crate) fn confirm(&mut self, number: u64) {
        let Some(waiting) = self.get(number) else {
            return;
        };
        waiting.is_decided = true;
        let Answer { packet_id, qos, .. } = waiting.answer;
        self.is_changed |= qos == Qos::ExactlyOnce && self.received.insert(packet_id);
    }

    pub(crate) fn refuse(&mut self, number: u64, reason: Reason, text: &str) {
        if let Some(waiting) = self.get(number) {
            (waiting.answer.reason, waiting.answer.text) = (reason, Some(text.into()));
            waiting.is_decided = true;
        }
    }

    /// The next acknowledgement that is due.
    pub(crate) fn next_answer(&mut self) -> Option<Answer> {
        while self.is_silent && self.pop().is_some() {}
        self.pop()
    }

    fn pop(&mut self) -> Option<Answer> {
        let Waiting {
            mut answer,
            is_repeat,
            ..
        } = self.waiting.pop_front_if(|first| first.is_decided)?;
        self.first += 1;
        if is_repeat && !self.received.contains(&answer.packet_id) {
            // The publish that it repeats was refused.
            answer.reason = Reason::UNSPECIFIED_ERROR;
        } else if answer.qos == Qos::ExactlyOnce && !is_repeat {
            self.unconfirmed.remove(&answer.packet_id);
        }
        Some(answer)
    }

    /// No acknowledgement may follow one that the client did not get.
    pub(crate) fn stop_answering(&mut self) {
        self.is_silent = true;
    }

    /// PUBREL. False if the id is unknown.
    pub(crate) fn release(&mut self, packet_id: u16) -> bool {
        let was_there = self.received.remove(&packet_id);
        self.is_changed |= was_there;
        was_there
    }

    /// Whether a lasting session must be saved before the client gets more output.
    pub(crate) fn is_changed(&self) -> bool {
        self.is_changed
    }

    pub(crate) fn received(&self) -> Vec<u16> {
        self.received.iter().copied().collect()
    }

    pub(crate) fn mark_as_saved(&mut self) {
        self.is_changed = false;
    }

    pub(crate) fn shrink(&mut self) {
        self.waiting.shrink_to_fit();
    }

    fn get(&mut self, number: u64) -> Option<&mut Waiting> {
        self.waiting
            .get_mut(usize::try_from(number.checked_sub(self.first)?).ok()?)
    }
}
