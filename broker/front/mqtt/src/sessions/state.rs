//! A session's stored state, and the commands and replies of its coordinator. All are JSON, on disk and between brokers.

use std::ops::Range;
use std::sync::Arc;

use api::admin::{MqttSession, MqttSessionSummary};
use broker_auth::Author;
use machine::metadata::image::{Broker, Image};
use model::{BrokerId, TopicId};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::outbound;
use crate::retained::Search;
use crate::subscriptions::Subscription;

/// The key of a session. A client id has no NUL.
pub(crate) fn key(scope: &str, client_id: &str) -> Arc<str> {
    format!("{scope}\0{client_id}").into()
}

/// The scope and the client id.
pub(crate) fn split(key: &str) -> (&str, &str) {
    key.rsplit_once('\0').unwrap_or_default()
}

/// One registration of a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Registration {
    pub(super) broker: BrokerId,
    /// The brokers of a restored cluster have the old ids, and may have lower epochs.
    pub(super) incarnation: Uuid,
    pub(super) epoch: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Owner {
    #[serde(rename = "life")]
    pub(super) registration: Registration,
    /// A random number.
    pub(crate) connection: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Will {
    /// The will is published with the rights that this user has by then.
    pub(crate) author: Author,
    /// Set if only the user's token allowed the will at CONNECT: the Kafka topics for which it needed the token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) allowed_by_token: Option<Vec<TopicId>>,
    pub(crate) topic: String,
    pub(crate) qos: u8,
    pub(crate) retain: bool,
    pub(crate) delay_s: u32,
    pub(crate) expiry_s: Option<u32>,
    /// In Base64.
    pub(crate) forwarded: String,
    pub(crate) payload: String,
}

/// The unfinished exchanges that the queue of the session does not hold.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct InFlight {
    pub(crate) received: Vec<u16>,
    pub(crate) sent: outbound::Saved,
    /// The retained messages that subscriptions have still to get. Needs level 11.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) replays: Vec<Search>,
    /// The replays that follow those, as positions among the session's subscriptions. Needs level 11.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) later_replays: Vec<Range<usize>>,
}

/// Who asks for a session. A broker of an older release neither sends nor reads it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Claim {
    /// `None` below level 11.
    pub(crate) user: Option<Box<str>>,
    /// The client's broker has had [`Reply::Foreign`], and has found that the user may take the session.
    pub(crate) is_checked: bool,
}

/// Each command is safe to repeat.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Command {
    Connect {
        owner: Owner,
        clean_start: bool,
        expiry_s: u32,
        will: Option<Will>,
        /// Without this flag, a session that has an owner is answered with [`Reply::InUse`].
        is_forced: bool,
        /// The only connection that the flag applies to. A broker of an older release neither sends nor reads it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        evicted: Option<u64>,
        claim: Option<Claim>,
    },
    /// Replaces the parts that are given.
    Save {
        connection: u64,
        subscriptions: Option<Vec<Subscription>>,
        #[serde(rename = "flights")]
        in_flight: Option<InFlight>,
        /// For a session that has none, because it was connected below level 11.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        user: Option<Box<str>>,
    },
    Disconnect {
        connection: u64,
        expiry_s: u32,
        sends_will: bool,
        #[serde(rename = "flights")]
        in_flight: Option<InFlight>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        user: Option<Box<str>>,
    },
    /// The client has sent DISCONNECT, and its connection has not ended yet.
    DiscardWill {
        connection: u64,
    },
    /// The CONNECT has failed. A session that it has resumed is as it was before.
    Withdraw {
        connection: u64,
    },
    /// Which of these messages of groups a session of the key's partition has taken. Needs level 11.
    FindTaken {
        marks: Vec<u64>,
    },
    /// The first sessions of the key's partition whose keys begin with `prefix`. Needs level 11.
    List {
        prefix: Arc<str>,
        after: Option<Arc<str>>,
        limit: usize,
    },
    /// Needs level 11.
    Describe,
    /// This command and the next come from the coordinator itself.
    WillHandedOver,
    WillSent {
        connection: u64,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Reply {
    Connected(Previous),
    InUse(Owner),
    /// The session is not known to be that of the [`Claim`]'s user. Nothing has changed.
    Foreign {
        has_user: bool,
        /// Empty for a clean start.
        subscriptions: Vec<Subscription>,
    },
    Done,
    Taken(Vec<u64>),
    Listed(Vec<MqttSessionSummary>),
    Described(Option<Box<MqttSession>>),
    /// The connection does not own the session.
    Fenced,
    /// The coordinator has no room for it.
    Full,
}

/// The state of a session before a CONNECT.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Previous {
    Resumed {
        subscriptions: Vec<Subscription>,
        #[serde(rename = "flights")]
        in_flight: InFlight,
    },
    /// The session is present, and began as [`Self::Unknown`]. Nothing was saved since, so it may still adopt an existing queue.
    Unsaved(InFlight),
    /// The session has expired, or the client has asked for a clean start.
    Ended,
    /// The coordinator has no record. A queue may have come from RabbitMQ or from a backup.
    Unknown,
}

impl Registration {
    pub(super) fn of(broker: &Broker) -> Self {
        Self {
            broker: broker.id,
            incarnation: broker.incarnation,
            epoch: broker.epoch,
        }
    }

    /// The registration, unless a later one has replaced it.
    pub(super) fn find(self, image: &Image) -> Option<&Broker> {
        let broker: &Broker = image.brokers.get(&self.broker)?;
        (broker.incarnation == self.incarnation && broker.epoch <= self.epoch).then_some(broker)
    }

    /// An image that lacks the registration yet does not show it as fenced.
    pub(super) fn serves(self, image: &Image) -> bool {
        self.find(image)
            .is_some_and(|broker| !broker.fenced || broker.epoch < self.epoch)
    }
}

impl InFlight {
    pub(crate) fn is_empty(&self) -> bool {
        self.received.is_empty() && self.sent.is_empty() && self.replays.is_empty()
    }
}
