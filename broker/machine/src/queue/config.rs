//! What a queue's arguments ask for, checked as RabbitMQ checks them (`rabbit_amqqueue`:
//! `declare_args`, and what `rabbit_classic_queue` and `rabbit_quorum_queue` support).

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{GroupKey, Reason, Retry};
use crate::value::{Table, Value};

/// Returns before a quorum queue gives a message up, unless `x-delivery-limit` says else.
pub const DELIVERY_LIMIT_DEFAULT: u32 = 20;

/// How long a consumer of a quorum queue may keep a delivery, in milliseconds, unless `x-consumer-timeout`
/// says else.
const CONSUMER_TIMEOUT_MS_DEFAULT: u64 = 1_800_000;

/// The argument that has keys parked.
pub const MAX_PARKED: &str = "x-max-parked";

/// The argument that says whether a client's requeue counts towards the delivery limit. The client's broker reads it
/// and settles with [`super::Outcome::Fail`]; the machine does not.
pub const NACK_COUNTS: &str = "x-nack-counts";

/// With the value `classic`, a quorum queue stands for a classic one: see [`Config::was_classic`].
pub const FORMER_TYPE: &str = "x-former-type";

/// Highest priority of a quorum queue, and what a message without priority gets there.
const QUORUM_PRIORITY_MAX: u8 = 31;
const QUORUM_PRIORITY_DEFAULT: u8 = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    Classic,
    Quorum,
}

/// `x-overflow`: what gives way when the queue is full.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Overflow {
    #[default]
    DropHead,
    RejectPublish,
    RejectPublishDlx,
}

/// Unset limits are `None`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Config {
    pub kind: Kind,
    pub auto_delete: bool,
    /// `x-expires`, milliseconds.
    pub expires_ms: Option<u64>,
    /// `x-message-ttl`, milliseconds.
    pub message_ttl_ms: Option<u64>,
    /// `x-max-length`, ready messages.
    pub length_max: Option<u64>,
    /// `x-max-length-bytes`, bytes of the bodies of ready messages.
    pub length_bytes_max: Option<u64>,
    pub overflow: Overflow,
    pub dead_letter_exchange: Option<Arc<str>>,
    pub dead_letter_routing_key: Option<Arc<str>>,
    pub single_active_consumer: bool,
    /// Highest priority served apart; above it clamps. 0 on a classic queue without `x-max-priority`.
    pub priorities: u8,
    /// `x-group-key`: messages with the same key go one after another. Of level 4 of `metadata::feature`.
    pub group_key: Option<GroupKey>,
    /// `x-max-parked`, messages: a key of which one failed for good is parked, see [`super::parking`]. Quorum only.
    pub parked_max: Option<u64>,
    /// Quorum only; `None` = a negative limit, i.e. none.
    pub delivery_limit: Option<u32>,
    /// Quorum only: milliseconds after which a delivery that is not settled is taken back.
    pub consumer_timeout_ms: Option<u64>,
    /// Quorum only.
    pub retry: Option<Retry>,
    /// Quorum only: every return counts towards the delivery limit, not only those of failed deliveries. So
    /// it was up to RabbitMQ 4.2.
    pub every_return_counts: bool,
    /// Limits in bytes count the properties of messages beside their bodies.
    pub properties_count: bool,
    /// A message with a TTL of 0 may be delivered, also again, during the whole millisecond in which it arrived.
    /// Otherwise it goes only to a consumer that has credit as it arrives.
    pub zero_ttl_lasts_a_millisecond: bool,
    /// Quorum only: a delivery that comes back dies of [`Reason::DeliveryLimit`]. A ledger sets this, not an argument.
    #[serde(default)]
    pub delivers_once: bool,
    /// Quorum only: the queue ignores priorities and heeds exclusive consumers, as it did before its conversion.
    #[serde(default)]
    pub was_classic: bool,
    /// The cluster is restored and held: neither messages nor the queue expire.
    #[serde(default)]
    pub is_held: bool,
    /// Quorum only: an empty queue refuses no message for its size, because that would stop its feed for ever.
    #[serde(skip)]
    pub is_fed: bool,
}

/// RabbitMQ's 406 `invalid arg 'x-…' for queue …`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid arg '{name}': {reason}")]
pub struct InvalidArgument {
    pub name: &'static str,
    pub reason: &'static str,
}

impl Config {
    pub fn new(kind: Kind) -> Self {
        Self {
            kind,
            auto_delete: false,
            expires_ms: None,
            message_ttl_ms: None,
            length_max: None,
            length_bytes_max: None,
            overflow: Overflow::DropHead,
            dead_letter_exchange: None,
            dead_letter_routing_key: None,
            single_active_consumer: false,
            group_key: None,
            parked_max: None,
            priorities: match kind {
                Kind::Classic => 0,
                Kind::Quorum => QUORUM_PRIORITY_MAX,
            },
            delivery_limit: match kind {
                Kind::Classic => None,
                Kind::Quorum => Some(DELIVERY_LIMIT_DEFAULT),
            },
            consumer_timeout_ms: match kind {
                Kind::Classic => None,
                Kind::Quorum => Some(CONSUMER_TIMEOUT_MS_DEFAULT),
            },
            retry: None,
            every_return_counts: false,
            properties_count: false,
            zero_ttl_lasts_a_millisecond: false,
            delivers_once: false,
            was_classic: false,
            is_held: false,
            is_fed: false,
        }
    }

    /// With the rules of a topic-fed queue from level 11 on. Its limits bound a window of the topic, so a delivery
    /// that comes back must push no record out, unless `x-overflow` asks for that.
    #[must_use]
    pub fn fed(self, arguments: &Table) -> Self {
        let overflow = if arguments.contains_key("x-overflow") {
            self.overflow
        } else {
            Overflow::RejectPublish
        };
        Self {
            overflow,
            is_fed: true,
            ..self
        }
    }

    /// With the rules of a shard below level 9 of `metadata::feature`.
    #[must_use]
    pub fn before_level_9(self) -> Self {
        Self {
            zero_ttl_lasts_a_millisecond: true,
            ..self
        }
    }

    /// As builds before level 4 of `metadata::feature` had it, which know nothing of the rest.
    #[must_use]
    pub fn before_level_4(self) -> Self {
        Self {
            consumer_timeout_ms: None,
            retry: None,
            group_key: None,
            parked_max: None,
            every_return_counts: true,
            properties_count: true,
            ..self.before_level_9()
        }
    }

    /// Unknown `x-` arguments are ignored, as RabbitMQ does; known ones of the other kind are refused.
    pub fn from_arguments(kind: Kind, arguments: &Table) -> Result<Self, InvalidArgument> {
        let mut config = Self::new(kind);
        config.expires_ms = number(arguments, "x-expires", 1)?;
        config.message_ttl_ms = number(arguments, "x-message-ttl", 0)?;
        config.length_max = number(arguments, "x-max-length", 0)?;
        config.length_bytes_max = number(arguments, "x-max-length-bytes", 0)?;
        config.overflow = overflow(kind, arguments)?;
        config.dead_letter_exchange = text(arguments, "x-dead-letter-exchange")?;
        config.dead_letter_routing_key = text(arguments, "x-dead-letter-routing-key")?;
        if config.dead_letter_routing_key.is_some() && config.dead_letter_exchange.is_none() {
            return refuse(
                "x-dead-letter-routing-key",
                "'x-dead-letter-exchange' is not set",
            );
        }
        config.group_key = text(arguments, "x-group-key")?.map(|key| match &*key {
            "routing-key" => GroupKey::RoutingKey,
            _ => GroupKey::Header(key),
        });
        config.parked_max = number(arguments, MAX_PARKED, 1)?;
        if config.parked_max.is_some() && kind == Kind::Classic {
            return refuse(MAX_PARKED, "for quorum queues only");
        }
        if config.parked_max.is_some() && config.group_key.is_none() {
            return refuse(MAX_PARKED, "'x-group-key' is not set");
        }
        config.single_active_consumer = match arguments.get("x-single-active-consumer") {
            None => false,
            Some(Value::Bool(on)) => *on,
            Some(_) => return refuse("x-single-active-consumer", "not a boolean"),
        };
        match (kind, arguments.get("x-max-priority")) {
            (_, None) => {}
            (Kind::Classic, Some(Value::Int(max))) => match u8::try_from(*max) {
                Ok(max) => config.priorities = max,
                Err(_) => return refuse("x-max-priority", "not in 0..255"),
            },
            (Kind::Classic, Some(_)) => return refuse("x-max-priority", "not an integer"),
            (Kind::Quorum, Some(_)) => return refuse("x-max-priority", "not for quorum queues"),
        }
        match (kind, arguments.get("x-delivery-limit")) {
            (_, None) => {}
            (Kind::Quorum, Some(Value::Int(limit))) => {
                config.delivery_limit = u32::try_from(*limit).ok();
            }
            (Kind::Quorum, Some(_)) => return refuse("x-delivery-limit", "not an integer"),
            (Kind::Classic, Some(_)) => {
                return refuse("x-delivery-limit", "for quorum queues only");
            }
        }
        if let Some(timeout) = number(arguments, "x-consumer-timeout", 0)? {
            if kind == Kind::Classic {
                return refuse("x-consumer-timeout", "for quorum queues only");
            }
            config.consumer_timeout_ms = (timeout > 0).then_some(timeout);
        }
        config.retry = Retry::from_arguments(kind, arguments)?;
        if kind == Kind::Quorum && was_classic(arguments) {
            (config.was_classic, config.priorities) = (true, 0);
        }
        Ok(config)
    }

    /// As [`Self::from_arguments`], for a queue that is there, to which policies may have added what it cannot go by:
    /// only that is left out, and named.
    pub fn fitting(kind: Kind, arguments: &Table) -> (Self, Vec<InvalidArgument>) {
        let mut arguments = arguments.clone();
        let mut unfit = Vec::new();
        loop {
            match Self::from_arguments(kind, &arguments) {
                Ok(config) => return (config, unfit),
                Err(invalid) => {
                    let refused = arguments.remove(invalid.name);
                    unfit.push(invalid);
                    if refused.is_none() {
                        // Nothing that could be left out: it would be refused for ever.
                        return (Self::new(kind), unfit);
                    }
                }
            }
        }
    }

    /// Whether a message that dies of `reason` goes on from here, and is not just gone: to the dead-letter
    /// exchange, or, one that nobody could handle, to where somebody looks at it.
    pub fn passes_on(&self, reason: Reason) -> bool {
        self.dead_letter_exchange.is_some() || reason == Reason::DeliveryLimit
    }

    /// The lane that a message's own priority leads to.
    pub(super) fn priority_of(&self, own: Option<u8>) -> u8 {
        let missing = match self.kind {
            Kind::Classic => 0,
            Kind::Quorum => QUORUM_PRIORITY_DEFAULT,
        };
        own.unwrap_or(missing).min(self.priorities)
    }
}

pub fn was_classic(arguments: &Table) -> bool {
    matches!(arguments.get(FORMER_TYPE), Some(Value::String(kind)) if kind == "classic")
}

fn overflow(kind: Kind, arguments: &Table) -> Result<Overflow, InvalidArgument> {
    let overflow = match arguments.get("x-overflow") {
        None => return Ok(Overflow::default()),
        Some(Value::String(overflow)) => overflow.as_str(),
        Some(_) => return refuse("x-overflow", "not a string"),
    };
    match (overflow, kind) {
        ("drop-head", _) => Ok(Overflow::DropHead),
        ("reject-publish", _) => Ok(Overflow::RejectPublish),
        ("reject-publish-dlx", Kind::Classic) => Ok(Overflow::RejectPublishDlx),
        _ => refuse("x-overflow", "not one of the queue type's behaviours"),
    }
}

pub(super) fn number(
    arguments: &Table,
    name: &'static str,
    min: u64,
) -> Result<Option<u64>, InvalidArgument> {
    match arguments.get(name) {
        None => Ok(None),
        Some(Value::Int(number)) => match u64::try_from(*number) {
            Ok(number) if number >= min => Ok(Some(number)),
            _ => refuse(name, "out of range"),
        },
        Some(_) => refuse(name, "not an integer"),
    }
}

fn text(arguments: &Table, name: &'static str) -> Result<Option<Arc<str>>, InvalidArgument> {
    match arguments.get(name) {
        None => Ok(None),
        Some(Value::String(text)) => Ok(Some(text.as_str().into())),
        Some(_) => refuse(name, "not a string"),
    }
}

pub(super) fn refuse<T>(name: &'static str, reason: &'static str) -> Result<T, InvalidArgument> {
    Err(InvalidArgument { name, reason })
}
