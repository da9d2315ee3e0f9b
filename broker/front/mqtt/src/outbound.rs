//! Deliveries with QoS 1 and 2 that the client has not finished, and their packet ids.
//!
//! A message of the session's queue takes its id from its position, so every broker resends it with the same id and nothing
//! is stored for QoS 1. Retained messages and those of groups take the upper half of the ids. A lasting session
//! stores each of them as a [`Resend`], apart from those of groups with QoS 1, which go to another member.
//!
//! For QoS 2 a lasting session is saved before the PUBLISH and before the PUBREL. A client remembers an id until its PUBREL,
//! and would take another message with that id for a repeat. So an id whose message does not come back gets a PUBREL
//! before it is used again.

mod resend;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use mqtt_wire::Qos;
use serde::{Deserialize, Serialize};

pub(crate) use self::resend::{Copied, Resend};

/// The ids from 1 up to this belong to the session's queue.
const QUEUE_IDS: u16 = 0x7fff;

/// Marks of released messages that a session keeps over its connections.
const RELEASED_MARKS_MAX: usize = 256;

/// Marks of shared messages that a session keeps from earlier connections, beside one for each place in its window.
const SHARED_MARKS_MAX: usize = 64;

/// No further message of a group is copied while the copies have so many bytes. Each save writes them all.
const COPIED_BYTES_MAX: usize = 64 << 10;

/// A delivery with QoS 2, as the coordinator stores it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Stored {
    id: u16,
    /// A hash that identifies the message on every broker.
    mark: u64,
    is_released: bool,
}

/// The stored state of a session's deliveries.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Saved {
    #[serde(rename = "flights")]
    in_flight: Vec<Stored>,
    /// The client has these messages, and their queue may not have the acknowledgements.
    released_marks: Vec<u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    resends: Vec<Resend>,
    /// The session has taken these messages, and the queues of their groups may still have them. Needs level 11.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) shared_marks: Vec<u64>,
}

/// `R` is the receipt of a queue's delivery.
#[derive(Debug)]
pub(crate) struct Outbound<R> {
    window: u16,
    in_flight: Vec<Delivery<R>>,
    /// Deliveries that were sent on an earlier connection, without a PUBREC. The queue may deliver them again.
    reserved: Vec<Stored>,
    released_marks: Vec<u64>,
    /// The marks of the last messages that had their PUBREC on this connection.
    /// A shard that has lost the consumer delivers them again.
    recent_marks: Vec<u64>,
    /// Those of earlier connections that this one has not sent yet.
    due: VecDeque<Resend>,
    /// Of earlier connections.
    shared_marks: Vec<u64>,
    last_other_id: u16,
    is_changed: bool,
}

#[derive(Debug)]
struct Delivery<R> {
    id: u16,
    mark: u64,
    receipt: Option<R>,
    stage: Stage,
    /// Until the client has the message.
    resend: Option<Box<Resend>>,
    /// Set if this connection has taken the message from a group. That queue has the acknowledgement before the PUBREL.
    shared_mark: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// It waits for its PUBACK.
    Unacknowledged,
    /// It waits for its PUBREC.
    Unreceived,
    /// It waits for its PUBCOMP.
    Released,
}

/// A message that is to be sent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Offer {
    pub(crate) qos: Qos,
    /// The position in the session's queue. `None` for a message from elsewhere.
    pub(crate) position: Option<u64>,
    /// 0 unless it has QoS 2 and comes from the queue of a lasting session.
    pub(crate) mark: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    /// The caller sends the message with this id. It then calls [`Outbound::sent`], or gives the message up.
    Send(u16),
    /// The message waits until the client has acknowledged another one.
    Wait,
    /// The caller sends a PUBREL with this id, and waits.
    ReleaseFirst(u16),
    /// The client has it already. The caller acknowledges it to the queue.
    Skip,
}

impl Saved {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl<R> Outbound<R> {
    /// Also returns the ids whose PUBREL is due.
    pub(crate) fn resumed(window: u16, mut saved: Saved) -> (Self, Vec<u16>) {
        let excess =
            (saved.shared_marks.len()).saturating_sub(SHARED_MARKS_MAX + usize::from(window));
        saved.shared_marks.drain(..excess);
        let mut outbound = Self {
            window: window.min(QUEUE_IDS),
            in_flight: Vec::new(),
            reserved: Vec::new(),
            released_marks: saved.released_marks,
            recent_marks: Vec::new(),
            due: saved.resends.into(),
            shared_marks: saved.shared_marks,
            last_other_id: QUEUE_IDS,
            is_changed: false,
        };
        for stored in saved.in_flight {
            if outbound.due.iter().any(|resend| resend.id == stored.id) {
                continue;
            }
            if stored.is_released || stored.id > QUEUE_IDS {
                outbound.release(stored, stored.is_released);
            } else {
                outbound.reserved.push(stored);
            }
        }
        let due = outbound
            .in_flight
            .iter()
            .map(|delivery| delivery.id)
            .collect();
        (outbound, due)
    }

    pub(crate) fn window(&self) -> u16 {
        self.window
    }

    pub(crate) fn len(&self) -> usize {
        self.in_flight.len()
    }

    pub(crate) fn has_room(&self) -> bool {
        self.in_flight.len() < usize::from(self.window)
    }

    pub(crate) fn decide(&mut self, offer: Offer) -> Decision {
        let is_exact = offer.qos == Qos::ExactlyOnce;
        let mut marks = self.released_marks.iter().chain(&self.recent_marks);
        if is_exact && marks.any(|mark| *mark == offer.mark) {
            return Decision::Skip;
        }
        if !self.has_room() {
            return Decision::Wait;
        }
        let Some(position) = offer.position else {
            return Decision::Send(self.other_id());
        };
        let id = 1 + u16::try_from(position % u64::from(QUEUE_IDS)).unwrap_or_default();
        if self.in_flight.iter().any(|delivery| delivery.id == id) {
            return Decision::Wait;
        }
        let is_other =
            |stored: &Stored| stored.id == id && !(is_exact && stored.mark == offer.mark);
        match self.reserved.iter().position(is_other) {
            Some(at) => {
                let stored = self.reserved.swap_remove(at);
                self.release(stored, false);
                Decision::ReleaseFirst(id)
            }
            None => Decision::Send(id),
        }
    }

    pub(crate) fn sent(&mut self, id: u16, offer: Offer, receipt: Option<R>) {
        let is_exact = offer.qos == Qos::ExactlyOnce;
        self.reserved.retain(|stored| stored.id != id);
        self.is_changed |= is_exact;
        let stage = if is_exact {
            Stage::Unreceived
        } else {
            Stage::Unacknowledged
        };
        self.in_flight.push(Delivery {
            id,
            mark: offer.mark,
            receipt,
            stage,
            resend: None,
            shared_mark: None,
        });
    }

    /// Follows [`Self::sent`], for a delivery that is to come again on the next connection.
    pub(crate) fn keep(&mut self, resend: Resend) {
        let is_new = self.take_due(|due| due.id == resend.id).is_none();
        if let Some(delivery) = self.in_flight.iter_mut().find(|of| of.id == resend.id) {
            delivery.shared_mark = (is_new && resend.copy.is_some()).then_some(resend.mark);
            delivery.resend = Some(Box::new(resend));
            self.is_changed = true;
        }
    }

    /// Whether this connection has taken a message from a group, and has not finished its exchange.
    pub(crate) fn has_taken_shared(&self) -> bool {
        self.in_flight.iter().any(|of| of.shared_mark.is_some())
    }

    pub(crate) fn has_room_for_copy(&self) -> bool {
        let copies = self.resends().filter_map(|resend| resend.copy.as_ref());
        copies.map(Copied::bytes).sum::<usize>() < COPIED_BYTES_MAX
    }

    /// It comes before any other message. The caller sends it and calls [`Self::keep`], or calls [`Self::give_up`].
    pub(crate) fn next_due(&self) -> Option<&Resend> {
        self.due.front()
    }

    /// Ends a delivery that was due, without sending it. Returns whether the caller sends a PUBREL.
    pub(crate) fn give_up(&mut self, id: u16) -> bool {
        let resend = self.take_due(|due| due.id == id);
        let is_exact = resend.is_some_and(|resend| resend.subscription.qos() == Qos::ExactlyOnce);
        if is_exact {
            self.release(
                Stored {
                    id,
                    mark: 0,
                    is_released: true,
                },
                false,
            );
        }
        is_exact
    }

    /// PUBACK. Returns the receipt to settle.
    pub(crate) fn acknowledged(&mut self, id: u16) -> Option<R> {
        self.take_due(|due| due.id == id && due.subscription.qos() == Qos::AtLeastOnce);
        self.remove(id, Stage::Unacknowledged)
    }

    /// A PUBREC with an error, which ends the delivery. Returns the receipt to settle.
    pub(crate) fn refused(&mut self, id: u16) -> Option<R> {
        self.take_due(|due| due.id == id && due.subscription.qos() == Qos::ExactlyOnce);
        self.remove(id, Stage::Unreceived)
    }

    /// PUBREC. Returns whether the id is known, and the receipt to settle once the session is saved.
    pub(crate) fn received(&mut self, id: u16) -> (bool, Option<R>) {
        if self
            .due
            .iter()
            .any(|due| due.id == id && due.subscription.qos() == Qos::ExactlyOnce)
        {
            return (self.give_up(id), None);
        }
        if let Some(at) = self.reserved.iter().position(|stored| stored.id == id) {
            let stored = self.reserved.swap_remove(at);
            self.release(stored, true);
            self.is_changed = true;
            return (true, None);
        }
        let mut in_flight = self.in_flight.iter_mut();
        let Some(delivery) =
            in_flight.find(|delivery| delivery.id == id && delivery.stage != Stage::Unacknowledged)
        else {
            return (false, None);
        };
        self.is_changed |= delivery.stage == Stage::Unreceived;
        (delivery.stage, delivery.resend) = (Stage::Released, None);
        if delivery.mark != 0 && delivery.receipt.is_some() {
            let excess = (self.recent_marks.len() + 1).saturating_sub(2 * usize::from(self.window));
            self.recent_marks.drain(..excess);
            self.recent_marks.push(delivery.mark);
        }
        (true, delivery.receipt.take())
    }

    /// PUBCOMP. It needs no save: a repeated PUBREL does no harm.
    pub(crate) fn completed(&mut self, id: u16) {
        self.remove(id, Stage::Released);
    }

    /// Whether a lasting session must be saved before the client gets more output.
    pub(crate) fn is_changed(&self) -> bool {
        self.is_changed
    }

    pub(crate) fn mark_as_changed(&mut self) {
        self.is_changed = true;
    }

    pub(crate) fn mark_as_saved(&mut self) {
        self.is_changed = false;
    }

    pub(crate) fn saved(&self) -> Saved {
        let exact = self
            .in_flight
            .iter()
            .filter(|delivery| delivery.stage != Stage::Unacknowledged);
        let in_flight = exact.map(|delivery| Stored {
            id: delivery.id,
            mark: delivery.mark,
            is_released: delivery.stage == Stage::Released,
        });
        let taken = self
            .in_flight
            .iter()
            .filter_map(|delivery| delivery.shared_mark);
        Saved {
            in_flight: self.reserved.iter().copied().chain(in_flight).collect(),
            released_marks: self.released_marks.clone(),
            resends: self.resends().cloned().collect(),
            shared_marks: self.shared_marks.iter().copied().chain(taken).collect(),
        }
    }

    /// In the order in which they were first sent.
    fn resends(&self) -> impl Iterator<Item = &Resend> {
        let sent = self
            .in_flight
            .iter()
            .filter_map(|delivery| delivery.resend.as_deref());
        sent.chain(&self.due)
    }

    fn take_due(&mut self, is_wanted: impl Fn(&Resend) -> bool) -> Option<Resend> {
        let at = self.due.iter().position(is_wanted)?;
        self.is_changed = true;
        self.due.remove(at)
    }

    /// `has_arrived` is whether the client has said that it has the message. Otherwise the delivery gets no mark, so that its
    /// message is not skipped.
    fn release(&mut self, stored: Stored, has_arrived: bool) {
        let mark = if has_arrived { stored.mark } else { 0 };
        if mark != 0 && !self.released_marks.contains(&mark) {
            let excess = (self.released_marks.len() + 1).saturating_sub(RELEASED_MARKS_MAX);
            self.released_marks.drain(..excess);
            self.released_marks.push(mark);
        }
        self.in_flight.push(Delivery {
            id: stored.id,
            mark,
            receipt: None,
            stage: Stage::Released,
            resend: None,
            shared_mark: None,
        });
    }

    fn remove(&mut self, id: u16, stage: Stage) -> Option<R> {
        let at = self
            .in_flight
            .iter()
            .position(|delivery| delivery.id == id && delivery.stage == stage)?;
        let delivery = self.in_flight.remove(at);
        self.is_changed |= delivery.resend.is_some();
        delivery.receipt
    }

    /// The window is smaller than the number of these ids, so one is free.
    fn other_id(&mut self) -> u16 {
        loop {
            self.last_other_id = self.last_other_id.checked_add(1).unwrap_or(QUEUE_IDS + 1);
            if self
                .in_flight
                .iter()
                .all(|delivery| delivery.id != self.last_other_id)
            {
                return self.last_other_id;
            }
        }
    }
}
