//! The subscriptions of one session, and which of them a message matches.
//!
//! Bindings only bring a message to a session. The exact topic is matched again here, so a message that matches several
//! filters is delivered once.

#[cfg(test)]
mod tests;

use std::collections::HashMap;

use mqtt_wire::{Qos, topic};
use serde::{Deserialize, Serialize};
use siphasher::sip::SipHasher13;

use crate::message::Arrived;
use crate::statistics;

/// A subscription, as the coordinator stores it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Subscription {
    /// Without `$share/GROUP/`.
    pub(crate) filter: Box<str>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) group: Option<Box<str>>,
    pub(crate) qos: u8,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) no_local: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) retain_as_published: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) id: Option<u32>,
    /// The connection's user has no right to it. It keeps its binding, and delivers nothing.
    /// It is stored from level 11 on, only to be shown. Each connection decides it again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_suspended: bool,
}

/// Whose session a client resumes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Standing {
    Own,
    /// The session has no record of its user.
    Unknown,
    OfAnotherUser,
}

/// The way by which a subscription's messages come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    FanOut,
    SessionQueue,
    GroupQueue,
}

/// How a message is delivered, by all subscriptions that match it.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct DeliveryOptions {
    pub(crate) qos: Qos,
    pub(crate) retain: bool,
    pub(crate) ids: Vec<u32>,
}

#[derive(Clone, Debug)]
pub(crate) struct Subscriptions {
    pub(crate) all: Vec<Subscription>,
    /// Whether the session can outlast its connection. Then its queue takes QoS 0 too.
    pub(crate) is_stored: bool,
    /// The hash of the client id.
    own: u64,
}

impl Subscription {
    pub(crate) fn qos(&self) -> Qos {
        Qos::from_number(self.qos).unwrap_or_default()
    }

    pub(crate) fn wants_statistics(&self) -> bool {
        self.group.is_none() && self.filter.starts_with(statistics::PREFIX)
    }

    pub(crate) fn is(&self, group: Option<&str>, filter: &str) -> bool {
        self.group.as_deref() == group && *self.filter == *filter
    }
}

impl Standing {
    /// Whether the client may resume a session with these subscriptions.
    pub(crate) fn admits(self, all: &[Subscription]) -> bool {
        let suspended = all.iter().filter(|of| of.is_suspended).count();
        match self {
            Self::Own => true,
            Self::Unknown => suspended == 0 || suspended < all.len(),
            Self::OfAnotherUser => suspended == 0,
        }
    }
}

impl DeliveryOptions {
    fn add(&mut self, subscription: &Subscription, arrived: &Arrived) {
        self.qos = self.qos.max(subscription.qos().min(arrived.message.qos));
        self.retain |= subscription.retain_as_published && arrived.message.retain;
        self.ids.extend(subscription.id);
    }
}

impl Subscriptions {
    pub(crate) fn new(client_id: &str, is_stored: bool, all: Vec<Subscription>) -> Self {
        Self {
            all,
            is_stored,
            own: SipHasher13::new().hash(client_id.as_bytes()),
        }
    }

    pub(crate) fn source(&self, subscription: &Subscription) -> Source {
        match subscription.group {
            Some(_) => Source::GroupQueue,
            None if self.is_stored || subscription.qos > 0 => Source::SessionQueue,
            None => Source::FanOut,
        }
    }

    pub(crate) fn of(&self, source: Source) -> impl Iterator<Item = &Subscription> {
        self.all
            .iter()
            .filter(move |subscription| self.source(subscription) == source)
    }

    pub(crate) fn active(&self) -> impl Iterator<Item = &Subscription> {
        self.all.iter().filter(|of| !of.is_suspended)
    }

    pub(crate) fn get(&self, group: Option<&str>, filter: &str) -> Option<&Subscription> {
        self.all.iter().find(|known| known.is(group, filter))
    }

    /// The index in [`Self::all`] of each group and filter.
    pub(crate) fn positions(&self) -> HashMap<(Option<&str>, &str), usize> {
        let keys = self.all.iter().map(|of| (of.group.as_deref(), &*of.filter));
        keys.zip(0..).collect()
    }

    /// Replaces the subscription with the same filter.
    pub(crate) fn insert(&mut self, subscription: Subscription) {
        let same = |known: &&mut Subscription| {
            known.is(subscription.group.as_deref(), &subscription.filter)
        };
        match self.all.iter_mut().find(same) {
            Some(known) => *known = subscription,
            None => {
                self.all.reserve_exact(1);
                self.all.push(subscription);
            }
        }
    }

    /// The sender id that the session's publishes carry, so that No Local can recognise them.
    pub(crate) fn sender(&self) -> Option<u64> {
        self.all
            .iter()
            .any(|subscription| subscription.no_local)
            .then_some(self.own)
    }

    /// The options of a message from a group's queue. `None` if only the binding matches it.
    pub(crate) fn group_terms(
        &self,
        arrived: &Arrived,
        group: &str,
        filter: &str,
    ) -> Option<DeliveryOptions> {
        let matches =
            !arrived.is_by_filter || arrived.topics().any(|of| topic::matches(filter, of));
        let mut options = DeliveryOptions::default();
        options.add(self.get(Some(group), filter).filter(|_| matches)?, arrived);
        Some(options)
    }

    /// The options of a message from the fan-out or the session's queue. `None` if this copy is not delivered.
    pub(crate) fn options(&self, arrived: &Arrived, came_by: Source) -> Option<DeliveryOptions> {
        let is_own = arrived.message.sender == Some(self.own);
        let (mut options, mut best) = (DeliveryOptions::default(), None);
        for subscription in self.active() {
            let is_excluded = subscription.group.is_some() || (subscription.no_local && is_own);
            if !is_excluded
                && arrived
                    .topics()
                    .any(|of| topic::matches(&subscription.filter, of))
            {
                options.add(subscription, arrived);
                // If the fan-out and the queue both have a copy, the queue's is delivered.
                if best != Some(Source::SessionQueue) {
                    best = Some(self.source(subscription));
                }
            }
        }
        if came_by == Source::SessionQueue && !arrived.is_by_filter && best != Some(came_by) {
            // A binding between exchanges may have led it to the binding of a suspended subscription.
            let mut suspended = self.of(came_by).filter(|of| of.is_suspended);
            if suspended.any(|of| {
                arrived
                    .topics()
                    .any(|name| topic::matches(&of.filter, name))
            }) {
                return None;
            }
            // A client of another protocol has addressed the session's queue.
            options.qos = arrived.message.qos.min(Qos::AtLeastOnce);
            return Some(options);
        }
        (best == Some(came_by)).then_some(options)
    }
}
