//! The message annotations that the broker sets on a delivery. They replace the publisher's of the same name.

use std::collections::BTreeSet;
use std::sync::Arc;

use amqp_wire::Properties;
use amqp10_wire::{Value, Writer, value};
use broker_queue::stream::STREAM_OFFSET;
use broker_queue::{Death, Deaths, Head, Packed, message};
use bytes::Bytes;

use super::Occasion;
use super::values::write_field;

const EXCHANGE: &str = "x-exchange";
const ROUTING_KEY: &str = "x-routing-key";
/// Headers that the broker writes into the stored properties.
const STORED: [&str; 3] = [STREAM_OFFSET, "x-stream-partition", "x-delay"];
const LEDGER_PREFIX: &[u8] = b"millrace-";
/// The headers of a ledger, each with its annotation. They cannot be application properties, because the bare message never changes.
const OF_LEDGERS: [(&str, &str); 4] = [
    ("millrace-intent", "x-millrace-intent"),
    ("millrace-outcome", "x-millrace-outcome"),
    ("millrace-reason", "x-millrace-reason"),
    ("millrace-refused-at", "x-millrace-refused-at"),
];

/// The facts that the broker adds to a message, apart from its address. Most messages have none.
pub(super) struct History {
    occasion: Occasion,
    deaths: Option<Arc<Deaths>>,
    /// From the outcome `modified`.
    modified: Option<Arc<message::Annotations>>,
    stored: Option<Properties>,
}

/// The names that are written.
pub(super) struct Names<'a>(BTreeSet<&'a str>);

impl History {
    #[inline]
    pub(super) fn of(message: &Packed, head: &Head<'_>, occasion: Occasion) -> Self {
        let mut parts = head.properties.windows(LEDGER_PREFIX.len());
        let has_headers =
            occasion.is_of_stream || head.is_delayed() || parts.any(|part| part == LEDGER_PREFIX);
        let stored = || Properties::parse(Bytes::copy_from_slice(head.properties)).ok();
        Self {
            occasion,
            deaths: head.has_died().then(|| message.unpack().deaths).flatten(),
            modified: message.annotations(),
            stored: has_headers.then(stored).flatten(),
        }
    }

    /// The deliveries that failed, in this queue and in those of which it is a dead letter.
    #[inline]
    pub(super) fn delivery_count(&self) -> u32 {
        let before = self.modified.as_deref().map_or(0, message::failures);
        self.occasion.delivery_count.saturating_add(before)
    }

    /// Writes entries of a map.
    #[inline]
    pub(super) fn write<'a>(&'a self, to: &mut Writer<'_>, head: &Head<'_>) -> Names<'a> {
        to.symbol(EXCHANGE).string(head.exchange());
        to.symbol(ROUTING_KEY).string(head.routing_key());
        let mut names = Names(BTreeSet::new());
        for (name, count) in [
            ("x-delivery-count", self.occasion.delivery_count),
            ("x-acquired-count", self.occasion.acquired_count),
        ] {
            if count > 0 && names.add(name) {
                to.symbol(name).value(Value::I64(count.into()));
            }
        }
        if let Some(deaths) = &self.deaths {
            write_deaths(to, deaths, &mut names);
        }
        if let Some(headers) = self
            .stored
            .as_ref()
            .and_then(|stored| stored.headers.as_ref())
        {
            let stored = STORED.map(|name| (name, name));
            for (header, name) in stored.into_iter().chain(OF_LEDGERS) {
                if let Some(field) = headers.get(header).filter(|_| names.add(name)) {
                    write_field(to.symbol(name), field);
                }
            }
        }
        for (name, encoded) in self.modified.iter().flat_map(|modified| modified.iter()) {
            if let Ok(value) = value::read_checked(&mut &encoded[..])
                && name != message::FAILURES
                && names.add(name)
            {
                to.symbol(name).value(value);
            }
        }
        names
    }
}

impl<'a> Names<'a> {
    #[inline]
    pub(super) fn has(&self, name: &str) -> bool {
        matches!(name, EXCHANGE | ROUTING_KEY) || self.0.contains(name)
    }

    /// False if the name was there already.
    fn add(&mut self, name: &'a str) -> bool {
        !self.has(name) && self.0.insert(name)
    }
}

fn write_deaths(to: &mut Writer<'_>, deaths: &Deaths, names: &mut Names<'_>) {
    let kept = &deaths.entries[..deaths.entries.len().min(message::DEATHS_MAX)];
    names.add("x-opt-deaths");
    to.symbol("x-opt-deaths").maps(kept, write_death);
    let mut write = |keys: [&'static str; 3], texts: [&str; 3]| {
        for (key, text) in keys.into_iter().zip(texts) {
            names.add(key);
            to.symbol(key).string(text);
        }
    };
    if let (queue, Some(reason), exchange) = &deaths.first {
        let keys = [
            "x-first-death-queue",
            "x-first-death-reason",
            "x-first-death-exchange",
        ];
        write(keys, [queue, reason.as_str(), exchange]);
    }
    if let Some(last) = kept.first() {
        let keys = [
            "x-last-death-queue",
            "x-last-death-reason",
            "x-last-death-exchange",
        ];
        write(keys, [&last.queue, last.reason.as_str(), &last.exchange]);
    }
}

/// The stored history has no time of the last death, so `last-time` repeats that of the first.
fn write_death(to: &mut Writer<'_>, death: &Death) {
    if let Some(ttl_ms) = death.original_expiration {
        to.symbol("ttl").uint(ttl_ms.try_into().unwrap_or(u32::MAX));
    }
    to.symbol("queue").string(&death.queue);
    to.symbol("reason").symbol(death.reason.as_str());
    to.symbol("count").value(Value::U64(death.count));
    to.symbol("first-time")
        .value(Value::Timestamp(death.time_ms));
    to.symbol("last-time")
        .value(Value::Timestamp(death.time_ms));
    to.symbol("exchange").string(&death.exchange);
    to.symbol("routing-keys")
        .strings(death.routing_keys.iter().map(|key| &**key));
}
