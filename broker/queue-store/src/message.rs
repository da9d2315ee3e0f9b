//! A message taken apart: properties and body as the publisher sent them, and its death history. Queues keep it packed
//! ([`super::pack`]).

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use machine::metadata::image::Vhost;
pub use machine::queue::Reason;
use machine::queue::{Config, GroupKey};
use machine::routing::recent_history;
use machine::routing::{self, DELAY, Property, Routed};
use machine::value::{Table, Value};
use model::BrokerId;
use uuid::Uuid;

use crate::values;

/// What a message takes in memory beside its bytes and names: itself, what carries it, and what the
/// allocator adds.
const OVERHEAD_BYTES: usize = 384;

/// What an entry of a death history takes beside its routing keys, and each of those.
const DEATH_BYTES: usize = 256;
const DEATH_KEY_BYTES: usize = 48;

/// Deaths that a message remembers beside its first one. They come with each delivery, in the one frame that all
/// its properties share, and with each command of a shard that carries it.
pub const DEATHS_MAX: usize = 100;
/// Bytes of memory for all routing keys in a death history, beside the first of each death.
const DEATH_COPIES_BYTES_MAX: usize = 16 << 10;

/// One published message.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct Message {
    /// Exchange it was last published to; on a dead letter, the dead-letter exchange.
    pub exchange: Arc<str>,
    pub routing_key: Arc<str>,
    /// Encoded property flags and property list of an AMQP content header, as received.
    pub properties: Bytes,
    pub body: Bytes,
    /// Delivery mode 2.
    pub persistent: bool,
    /// Milliseconds, from the `expiration` property.
    pub expiration: Option<u64>,
    pub priority: Option<u8>,
    /// Milliseconds before which no consumer gets it.
    pub delay_ms: Option<u64>,
    /// Routing keys of its `BCC` header, which is not among the properties any more. Dead letters go by them.
    pub blind_copies: Option<Arc<[Arc<str>]>>,
    /// Where it died before; empty for a fresh message.
    pub deaths: Option<Arc<Deaths>>,
    /// An encoded `machine::ledger::Stamp`, on the copy for a queue with a ledger.
    pub stamp: Option<Arc<[u8]>>,
    /// `None` if it was published by AMQP 0-9-1, or if its properties say all.
    pub original: Option<Original>,
    /// The annotations that consumers added when they gave the message back. Its headers have them too.
    pub annotations: Option<Arc<Annotations>>,
}

/// AMQP 1.0 values by name, encoded. A front reads them as untrusted input, like an [`Original`].
pub type Annotations = BTreeMap<String, Bytes>;

/// The limit of the annotations of one message.
pub const ANNOTATIONS_BYTES_MAX: usize = 16 << 10;

/// The annotation that counts the deliveries that failed in a dead letter's former queues. A consumer can set only names that begin with `x-`.
pub const FAILURES: &str = "failures";
/// The format code of AMQP 1.0's `uint`.
const UINT: u8 = 0x70;

/// The value of [`FAILURES`].
pub fn failures(annotations: &Annotations) -> u32 {
    match annotations.get(FAILURES).map(|value| &value[..]) {
        Some(&[UINT, a, b, c, d]) => u32::from_be_bytes([a, b, c, d]),
        _ => 0,
    }
}

/// Bytes of their names and values.
pub fn annotations_len(annotations: &Annotations) -> usize {
    let sizes = annotations
        .iter()
        .map(|(name, value)| name.len() + value.len());
    sizes.sum()
}

/// The metadata of a message in the protocol of its publisher. Consumers of that protocol get it, and all others get the
/// properties. Kafka producers can write anything here, so a front reads it as untrusted input.
#[derive(Clone, Debug, PartialEq)]
pub struct Original {
    /// One of the constants of this type.
    pub protocol: u8,
    pub metadata: Bytes,
}

impl Original {
    pub const MQTT: u8 = 1;
    pub const AMQP_1_0: u8 = 2;

    /// The limit of [`Self::metadata`].
    pub const BYTES_MAX: usize = 128 << 10;
}

/// Death history of one message (RabbitMQ 4 keeps it beside the message, not in its headers: an
/// `x-death` header that a client republishes means nothing).
#[derive(Clone, Debug, PartialEq, Default)]
pub struct Deaths {
    /// Newest first, one per (queue, reason). Of more than [`DEATHS_MAX`] the oldest are forgotten.
    pub entries: Vec<Death>,
    /// (queue, reason, exchange) of the very first death; never changes.
    pub first: (Arc<str>, Option<Reason>, Arc<str>),
}

#[derive(Clone, Debug, PartialEq)]
pub struct Death {
    pub queue: Arc<str>,
    pub reason: Reason,
    pub count: u64,
    /// Milliseconds since 1970 of the first death of this (queue, reason).
    pub time_ms: i64,
    /// Before this death.
    pub exchange: Arc<str>,
    pub routing_keys: Vec<Arc<str>>,
    /// The `expiration` that the message lost when it died.
    pub original_expiration: Option<u64>,
}

impl Message {
    /// Whether exchanges that remember do so with this one.
    pub fn is_remembered(&self) -> bool {
        self.body.len() <= recent_history::BODY_BYTES_MAX
            && self.headers().get(recent_history::NO_STORE) != Some(&Value::Bool(true))
    }

    /// Bytes of properties and body.
    pub fn size(&self) -> usize {
        self.properties.len() + self.body.len()
    }

    /// What it weighs in the limits of a queue with that config.
    pub fn limited_size(&self, config: &Config) -> u32 {
        limited_size(config, &self.properties, &self.body)
    }

    /// What it takes in memory.
    pub fn memory_bytes(&self) -> usize {
        let names = self.exchange.len() + self.routing_key.len();
        let deaths = self.deaths.as_ref().map_or(0, |deaths| {
            let entries = deaths.entries.iter();
            entries
                .map(|death| DEATH_BYTES + death.routing_keys.len() * DEATH_KEY_BYTES)
                .sum()
        });
        OVERHEAD_BYTES
            + names
            + self.size()
            + deaths
            + self.stamp.as_ref().map_or(0, |stamp| stamp.len())
            + self.original_len()
            + self.annotations.as_deref().map_or(0, annotations_len)
    }

    /// Whether it has an original or annotations. Brokers below level 10 can read neither.
    pub fn has_protocol_metadata(&self) -> bool {
        self.original.is_some() || self.annotations.is_some()
    }

    /// Leaves its properties as the only metadata.
    pub fn drop_protocol_metadata(&mut self) {
        (self.original, self.annotations) = (None, None);
    }

    /// See [`FAILURES`].
    pub fn add_failures(&mut self, count: u32) {
        if count > 0 {
            let all = Arc::make_mut(self.annotations.get_or_insert_default());
            let [a, b, c, d] = failures(all).saturating_add(count).to_be_bytes();
            all.insert(
                FAILURES.to_owned(),
                Bytes::copy_from_slice(&[UINT, a, b, c, d]),
            );
        }
    }

    pub fn without_failures(mut self) -> Self {
        if let Some(all) = &mut self.annotations {
            Arc::make_mut(all).remove(FAILURES);
        }
        self.annotations.take_if(|all| all.is_empty());
        self
    }

    /// Bytes of the metadata of its original.
    pub fn original_len(&self) -> usize {
        self.original.as_ref().map_or(0, |of| of.metadata.len())
    }

    /// As queues get it where it has to wait. Its header says that it has, so that it does not wait again.
    pub fn delayed(mut self, delay_ms: u64) -> Self {
        self.delay_ms = Some(delay_ms);
        // They were read when it was routed.
        if let Ok(mut properties) = amqp_wire::Properties::parse(self.properties.clone()) {
            let headers = properties.headers.get_or_insert_default();
            let waited = 0_i64.saturating_sub_unsigned(delay_ms);
            let waited = match i32::try_from(waited) {
                Ok(waited) => amqp_wire::Value::I32(waited),
                Err(_) => amqp_wire::Value::I64(waited),
            };
            headers.set(DELAY, waited);
            self.properties = properties.to_bytes();
        }
        self
    }

    /// The headers among the properties, decoded anew at each call. None when they cannot be read.
    pub fn headers(&self) -> Table {
        let properties = amqp_wire::Properties::parse(self.properties.clone()).ok();
        let headers = properties.and_then(|properties| properties.headers);
        headers
            .map(|headers| values::from_wire(&headers))
            .unwrap_or_default()
    }

    /// The number of its key in a queue that goes by keys; 0 without one.
    pub fn group(&self, of: Option<&GroupKey>) -> u64 {
        let key = of.and_then(|of| self.key(of));
        key.map_or(0, |key| machine::queue::group(&key))
    }

    /// Its key in a queue that goes by keys, as text.
    pub fn key(&self, of: &GroupKey) -> Option<Cow<'_, str>> {
        match of {
            GroupKey::RoutingKey => Some(Cow::from(&*self.routing_key)),
            GroupKey::Header(name) => match self.headers().remove(&**name)? {
                Value::String(key) => Some(key.into()),
                Value::Int(key) => Some(key.to_string().into()),
                other => Some(format!("{other:?}").into()),
            },
        }
    }

    /// Where `exchange` sends it by these keys. `None`: there is no such exchange.
    pub fn routed(
        &self,
        exchange: &str,
        keys: &[String],
        vhost: &Arc<Vhost>,
        routes: &mut routing::Cache,
        here: BrokerId,
    ) -> Option<Arc<Routed>> {
        let keys: Vec<&str> = keys.iter().map(String::as_str).collect();
        let publish = routing::Publish {
            keys: &keys,
            headers: &|| self.headers(),
            property: &|property| self.property(property),
            broker: here,
            random: &|| Uuid::new_v4().as_u64_pair().0,
        };
        routes.route(vhost, exchange, &publish).ok()
    }

    /// Whether it is addressed to a single queue by name, so that no binding decides where it goes.
    pub fn names_one_queue(&self) -> bool {
        self.exchange.is_empty()
            && self.blind_copies.is_none()
            && !self.headers().contains_key("CC")
    }

    /// A property that exchanges may look at, decoded as the headers are.
    fn property(&self, property: Property) -> Option<String> {
        let properties = amqp_wire::Properties::parse(self.properties.clone()).ok()?;
        values::property(&properties, property)
    }
}

/// What a message weighs in the limits of a queue with that config.
#[inline]
pub fn limited_size(config: &Config, properties: &[u8], body: &[u8]) -> u32 {
    let properties = if config.properties_count {
        properties.len()
    } else {
        0
    };
    u32::try_from(properties + body.len()).unwrap_or(u32::MAX)
}

impl Deaths {
    /// Forgets what is beyond the bounds.
    pub fn shorten(&mut self) {
        self.entries.truncate(DEATHS_MAX);
        let mut room = DEATH_COPIES_BYTES_MAX;
        for death in &mut self.entries {
            let copies = death.routing_keys.iter().skip(1);
            let fitting = copies.take_while(|key| {
                let left = room.checked_sub(key.len() + DEATH_KEY_BYTES);
                room = left.unwrap_or(room);
                left.is_some()
            });
            let kept = 1 + fitting.count();
            death.routing_keys.truncate(kept);
        }
    }

    /// Headers to set on delivery: `x-death`, `x-first-death-*`, `x-last-death-*` (RabbitMQ's guide
    /// "Dead Letter Exchanges", effects on messages).
    /// A front that finds deaths also leaves out the `expiration` property when it delivers.
    pub fn headers(&self) -> Table {
        let text = |text: &Arc<str>| Value::String(text.to_string());
        let mut table = BTreeMap::new();
        // Builds that forgot none have kept more than a frame may hold.
        let entries = self.entries.iter().take(DEATHS_MAX).map(|death| {
            let mut entry = BTreeMap::new();
            let count = i64::try_from(death.count).unwrap_or(i64::MAX);
            let seconds = u64::try_from(death.time_ms / 1_000).unwrap_or(0);
            entry.insert("count".to_owned(), Value::Int(count));
            let reason = death.reason.as_str().to_owned();
            entry.insert("reason".to_owned(), Value::String(reason));
            entry.insert("queue".to_owned(), text(&death.queue));
            entry.insert("time".to_owned(), Value::Timestamp(seconds));
            entry.insert("exchange".to_owned(), text(&death.exchange));
            let keys = death.routing_keys.iter().map(text).collect();
            entry.insert("routing-keys".to_owned(), Value::Array(keys));
            if let Some(expiration) = death.original_expiration {
                let expiration = Value::String(expiration.to_string());
                entry.insert("original-expiration".to_owned(), expiration);
            }
            Value::Table(entry)
        });
        table.insert("x-death".to_owned(), Value::Array(entries.collect()));
        if let (queue, Some(reason), exchange) = &self.first {
            let reason = Value::String(reason.as_str().to_owned());
            table.insert("x-first-death-queue".to_owned(), text(queue));
            table.insert("x-first-death-reason".to_owned(), reason);
            table.insert("x-first-death-exchange".to_owned(), text(exchange));
        }
        if let Some(last) = self.entries.first() {
            let reason = Value::String(last.reason.as_str().to_owned());
            table.insert("x-last-death-queue".to_owned(), text(&last.queue));
            table.insert("x-last-death-reason".to_owned(), reason);
            table.insert("x-last-death-exchange".to_owned(), text(&last.exchange));
        }
        table
    }
}

#[cfg(test)]
mod tests;
