//! The numbered messages of one topic, and the rules about their deliveries.

use std::cell::{RefCell, RefMut};
use std::time::Duration;

use mqtt_wire::{Publish, Qos};
use simulated_os::time;

use super::number;
use crate::check::{self, Excuse, ensure};

pub(super) const REPEATED_PUBLISH: Excuse = Excuse {
    name: "a duplicate of a publish that was repeated after a broker's failure or a long wait",
    page: "mqtt.md",
    words: "A duplicate is possible, and never a loss, if the broker dies or is cut off before the PUBREC, or if the confirm comes more than 2 seconds after the connection's end.",
};

pub(super) struct Flow {
    pub(super) topic: String,
    pub(super) qos: Qos,
    /// Two subscribers compete for the messages.
    pub(super) is_shared: bool,
    /// By number.
    messages: RefCell<Vec<Message>>,
}

#[derive(Debug, Default)]
pub(super) struct Message {
    pub(super) sent: Duration,
    /// From then on it must arrive.
    pub(super) promised: Option<Duration>,
    /// It keeps its place before each message that is sent after the promise.
    pub(super) is_ordered: bool,
    pub(super) may_be_stored_twice: bool,
    deliveries: u32,
}

impl Flow {
    pub(super) fn new(topic: String, qos: Qos, is_shared: bool) -> Self {
        Self {
            topic,
            qos,
            is_shared,
            messages: RefCell::default(),
        }
    }

    /// Returns the new message's number.
    pub(super) fn add(&self) -> i64 {
        let mut messages = self.messages.borrow_mut();
        messages.push(Message {
            sent: time::now(),
            ..Message::default()
        });
        messages.len() as i64 - 1
    }

    pub(super) fn message(&self, number: i64) -> RefMut<'_, Message> {
        RefMut::map(self.messages.borrow_mut(), |all| &mut all[number as usize])
    }

    pub(super) fn deliver(&self, delivery: &Publish) {
        let (mut messages, topic) = (self.messages.borrow_mut(), &self.topic);
        let at = number(&delivery.payload).map_or(usize::MAX, |number| number as usize);
        if at >= messages.len() || delivery.topic.as_str() != topic || delivery.qos != self.qos {
            return check::fail(
                "a subscriber gets only its messages, with their QoS",
                format_args!("{topic} delivers {delivery:?}"),
            );
        }
        check::count(format!("mqtt: delivery with QoS {}", self.qos.number()));
        messages[at].deliveries += 1;
        let sent = messages[at].sent;
        let is_before =
            |other: &Message| other.is_ordered && other.promised.is_some_and(|at| at <= sent);
        let missing = messages
            .iter()
            .position(|other| other.deliveries == 0 && is_before(other));
        ensure!(
            self.is_shared || missing.is_none(),
            "a session gets the acknowledged messages in order",
            "{topic} delivers {at} without {missing:?}"
        );
    }

    /// The first promised message that has not arrived.
    pub(super) fn missing(&self) -> Option<usize> {
        let is_missing = |message: &Message| message.promised.is_some() && message.deliveries == 0;
        self.messages.borrow().iter().position(is_missing)
    }

    pub(super) fn judge(&self) {
        let (topic, messages) = (&self.topic, self.messages.borrow());
        if let Some(at) = self.missing() {
            check::fail(
                "an acknowledged message or a will reaches a persistent session",
                format_args!("{topic} lacks {at}: {:?}", messages[at]),
            );
        }
        for (at, message) in messages.iter().enumerate() {
            if self.qos == Qos::ExactlyOnce && message.deliveries > 1 {
                ensure!(
                    message.may_be_stored_twice,
                    "a message with QoS 2 arrives once",
                    "{topic} has repeated {at}: {message:?}"
                );
                check::excuse(&REPEATED_PUBLISH);
            }
        }
    }
}
