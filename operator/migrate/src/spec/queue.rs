//! The `spec` of a Queue.

use api::admin::{QueueKind, QueueSpec};
use serde_json::Value;

use super::{Untyped, bytes, duration, mapping, tiering, unless, with_tiering, word};

const OVERFLOWS: [(&str, &str); 3] = [
    ("drop-head", "DropHead"),
    ("reject-publish", "RejectPublish"),
    ("reject-publish-dlx", "RejectPublishDlx"),
];
const STRATEGIES: [(&str, &str); 2] = [
    ("at-most-once", "AtMostOnce"),
    ("at-least-once", "AtLeastOnce"),
];

pub(crate) fn of(vhost: &str, queue: &QueueSpec) -> Value {
    let mut arguments = Untyped(queue.arguments.clone());
    let kind = match queue.kind {
        QueueKind::Classic => "Classic",
        QueueKind::Quorum => "Quorum",
        QueueKind::Stream => "Stream",
    };
    let exchange = arguments.verbatim("x-dead-letter-exchange");
    let strategy = arguments.optional("x-dead-letter-strategy", |value| {
        word(&STRATEGIES, value).filter(|_| !exchange.is_null())
    });
    let dead_letter = mapping([
        ("exchange", exchange),
        (
            "routingKey",
            arguments.verbatim("x-dead-letter-routing-key"),
        ),
        ("strategy", strategy),
    ]);
    let priority = |value: &Value| Some(value.as_i64().filter(|n| *n > 0)?.into());
    let is_true = |value: &Value| (*value == true).then_some(Value::Bool(true));
    let tiering = match queue.kind {
        QueueKind::Stream => tiering(&mut arguments, crds::tiering::ARGUMENTS),
        _ => None,
    };
    let spec = mapping([
        ("vhost", unless(vhost, &"/")),
        ("type", kind.into()),
        ("durable", unless(queue.durable, &true)),
        ("deadLetter", dead_letter),
        ("deliveryLimit", arguments.verbatim("x-delivery-limit")),
        ("maxLength", arguments.verbatim("x-max-length")),
        (
            "maxLengthBytes",
            arguments.optional("x-max-length-bytes", bytes),
        ),
        (
            "overflow",
            arguments.optional("x-overflow", |v| word(&OVERFLOWS, v)),
        ),
        (
            "messageTtl",
            arguments.mandatory("x-message-ttl", |v| duration(v, 0)),
        ),
        (
            "expires",
            arguments.optional("x-expires", |v| duration(v, 1000)),
        ),
        (
            "maxPriority",
            arguments.optional("x-max-priority", priority),
        ),
        (
            "singleActiveConsumer",
            arguments.optional("x-single-active-consumer", is_true),
        ),
        ("arguments", arguments.into_value()),
    ]);
    with_tiering(spec, tiering)
}
