//! The `spec` of an Exchange, and the entries of its bindings.

use api::admin::{Binding, ExchangeKind, ExchangeSpec};
use serde_json::{Value, json};

use super::super::draft::destination;
use super::{Untyped, mapping, unless, word};

const DELAYED_TYPE: &str = "x-delayed-type";
const DELAYED_TYPES: [(&str, &str); 4] = [
    ("direct", "Direct"),
    ("fanout", "Fanout"),
    ("topic", "Topic"),
    ("headers", "Headers"),
];
const HASH_PROPERTIES: [(&str, &str); 3] = [
    ("correlation_id", "CorrelationId"),
    ("message_id", "MessageId"),
    ("timestamp", "Timestamp"),
];
const MATCHES: [(&str, &str); 4] = [
    ("all", "All"),
    ("any", "Any"),
    ("all-with-x", "AllWithX"),
    ("any-with-x", "AnyWithX"),
];

/// Without bindings.
pub(crate) fn of(vhost: &str, exchange: &ExchangeSpec) -> Value {
    let mut arguments = Untyped(exchange.arguments.clone());
    let kind = match exchange.kind {
        ExchangeKind::Direct => "Direct",
        ExchangeKind::Fanout => "Fanout",
        ExchangeKind::Topic => "Topic",
        ExchangeKind::Headers => "Headers",
        ExchangeKind::ConsistentHash => "ConsistentHash",
        ExchangeKind::ModulusHash => "ModulusHash",
        ExchangeKind::Random => "Random",
        ExchangeKind::LocalRandom => "LocalRandom",
        ExchangeKind::DelayedMessage => "DelayedMessage",
        ExchangeKind::RecentHistory => "RecentHistory",
    };
    let hash_on = mapping([
        ("header", arguments.verbatim("hash-header")),
        (
            "property",
            arguments.mandatory("hash-property", |v| word(&HASH_PROPERTIES, v)),
        ),
    ]);
    mapping([
        ("vhost", unless(vhost, &"/")),
        ("type", kind.into()),
        ("durable", unless(exchange.durable, &true)),
        ("autoDelete", unless(exchange.auto_delete, &false)),
        ("internal", unless(exchange.internal, &false)),
        (
            "delayedType",
            arguments.mandatory(DELAYED_TYPE, |v| word(&DELAYED_TYPES, v)),
        ),
        (
            "historyLength",
            arguments.verbatim("x-recent-history-length"),
        ),
        ("hashOn", hash_on),
        (
            "alternateExchange",
            arguments.verbatim("alternate-exchange"),
        ),
        ("arguments", arguments.into_value()),
    ])
}

/// `headers` always adds `x-match`. A binding without it keeps `arguments`, or it would be another binding.
pub(crate) fn entry(name: &str, exchange: &ExchangeSpec, binding: &Binding) -> Value {
    let by_headers = exchange.kind == ExchangeKind::Headers
        || (exchange.arguments.get(DELAYED_TYPE)).is_some_and(|routing| routing == "headers");
    let mut arguments = Untyped(binding.arguments.clone());
    let mode = arguments.optional("x-match", |v| word(&MATCHES, v).filter(|_| by_headers));
    let criteria = match mode {
        Value::Null => ("arguments", arguments.into_value()),
        mode => (
            "headers",
            json!({ "match": mode, "values": arguments.into_value() }),
        ),
    };
    let (kind, to) = destination(binding);
    mapping([
        ("name", name.into()),
        ("destination", json!({ kind: to })),
        ("routingKey", unless(binding.routing_key.as_str(), &"")),
        criteria,
    ])
}
