//! Queues, exchanges and bindings in RabbitMQ's terms, from its resources and its definitions alike.

use std::collections::BTreeMap;

use api::admin::{self, Arguments, ExchangeKind, QueueKind};
use crds::deletion::DeletionPolicy;
use serde_json::Value;

use super::super::draft::{Draft, Envelope, Object, Scoped, is_reserved};
use super::super::remark::Origin;
use super::collected::Collected;
use super::remainder;

pub(super) const QUEUE_TYPE: &str = "x-queue-type";
/// Some exports have the name of the Erlang module.
const QUEUE_TYPES: [(QueueKind, &str, &str); 3] = [
    (QueueKind::Classic, "classic", "rabbit_classic_queue"),
    (QueueKind::Quorum, "quorum", "rabbit_quorum_queue"),
    (QueueKind::Stream, "stream", "rabbit_stream_queue"),
];
const EXCHANGE_TYPES: [(ExchangeKind, &str); 10] = [
    (ExchangeKind::Direct, "direct"),
    (ExchangeKind::Fanout, "fanout"),
    (ExchangeKind::Topic, "topic"),
    (ExchangeKind::Headers, "headers"),
    (ExchangeKind::ConsistentHash, "x-consistent-hash"),
    (ExchangeKind::ModulusHash, "x-modulus-hash"),
    (ExchangeKind::Random, "x-random"),
    (ExchangeKind::LocalRandom, "x-local-random"),
    (ExchangeKind::DelayedMessage, "x-delayed-message"),
    (ExchangeKind::RecentHistory, "x-recent-history"),
];
/// The exchanges of every virtual host that applications bind to.
const PREDEFINED: [(&str, ExchangeKind); 5] = [
    ("amq.direct", ExchangeKind::Direct),
    ("amq.fanout", ExchangeKind::Fanout),
    ("amq.headers", ExchangeKind::Headers),
    ("amq.match", ExchangeKind::Headers),
    ("amq.topic", ExchangeKind::Topic),
];

/// A queue or an exchange as it is declared.
pub(super) struct Declaration {
    pub(super) at: Scoped,
    /// RabbitMQ's name of the type. Empty: the default.
    pub(super) kind: String,
    pub(super) durable: bool,
    pub(super) auto_delete: bool,
    pub(super) arguments: Arguments,
}

pub(super) fn queue_kind(name: &str) -> Option<QueueKind> {
    let found = QUEUE_TYPES.iter().find(|t| t.1 == name || t.2 == name);
    found.map(|t| t.0)
}

pub(super) fn queue_type_name(kind: QueueKind) -> &'static str {
    QUEUE_TYPES.iter().find(|t| t.0 == kind).map_or("", |t| t.1)
}

pub(super) fn exchange_type_name(kind: ExchangeKind) -> &'static str {
    let found = EXCHANGE_TYPES.iter().find(|t| t.0 == kind);
    found.map_or("", |t| t.1)
}

/// Turns the arguments of a classic queue into those of the quorum queue that stands for it.
pub(super) fn stand_for_classic(arguments: &mut Arguments) {
    arguments.retain(|name, _| !admin::CLASSIC_HINTS.contains(&name.as_str()));
    arguments.insert(admin::FORMER_TYPE.to_owned(), "classic".into());
}

pub(super) fn add_queue(
    all: &mut Collected<'_>,
    origin: Origin,
    mut envelope: Envelope,
    mut queue: Declaration,
) {
    if queue.at.name.is_empty() {
        return all
            .problems
            .push(origin.problem("", "the queue has no name"));
    }
    if is_reserved(&queue.at.name) {
        let text = "the broker named it for a client, so it gets no resource";
        return all.remarks.push(origin.note("", text));
    }
    let argument = queue.arguments.remove(QUEUE_TYPE).unwrap_or_default();
    let stated = match (queue.kind.as_str(), argument) {
        ("", Value::Null) => String::new(),
        ("", Value::String(name)) => name,
        ("", other) => other.to_string(),
        (name, _) => name.to_owned(),
    };
    let kind = match stated.as_str() {
        // Only a classic queue can be transient or auto-delete.
        "" | "undefined" if !queue.durable || queue.auto_delete => Some(QueueKind::Classic),
        "" | "undefined" => {
            let vhost = (envelope.cluster.clone(), queue.at.vhost.clone());
            let default = all.default_queue_types.get(&vhost);
            let of_cluster = || {
                queue_kind(super::installation::default_queue_type(
                    all,
                    &envelope.cluster,
                )?)
            };
            default
                .copied()
                .or_else(of_cluster)
                .or(Some(QueueKind::Classic))
        }
        name => queue_kind(name),
    };
    let Some(kind) = kind else {
        let reason = format!("there is no queue type '{stated}'; write classic, quorum or stream");
        return all.remarks.push(origin.left_out("", reason));
    };
    let spec = admin::QueueSpec {
        kind,
        durable: queue.durable,
        auto_delete: queue.auto_delete,
        arguments: queue.arguments,
    };
    envelope.deletion = all.options.deletion.or(envelope.deletion);
    let object = Object::Queue(queue.at, spec);
    all.drafts.push(Draft::new(origin, envelope, object));
}

pub(super) fn add_exchange(
    all: &mut Collected<'_>,
    origin: Origin,
    mut envelope: Envelope,
    exchange: Declaration,
    internal: bool,
) {
    if is_reserved(&exchange.at.name) {
        let text = "the exchange belongs to the broker, and needs no declaration";
        return all.remarks.push(origin.note("", text));
    }
    let name = super::fields::stated(&exchange.kind).unwrap_or("direct");
    let Some((kind, _)) = EXCHANGE_TYPES.iter().find(|t| t.1 == name) else {
        let types = EXCHANGE_TYPES.map(|t| t.1).join(", ");
        let reason = format!("there is no exchange type '{name}'; use one of {types}");
        return all.remarks.push(origin.left_out("", reason));
    };
    let spec = admin::ExchangeSpec {
        kind: *kind,
        durable: exchange.durable,
        auto_delete: exchange.auto_delete,
        internal,
        arguments: exchange.arguments,
    };
    envelope.deletion = all.options.deletion.or(envelope.deletion);
    let object = Object::Exchange(exchange.at, spec);
    all.drafts.push(Draft::new(origin, envelope, object));
}

/// Moves each binding into the draft of its source exchange.
pub(super) fn join(all: &mut Collected<'_>) {
    let mut sources = BTreeMap::new();
    for (index, draft) in all.drafts.iter().enumerate() {
        if let Object::Exchange(at, _) = &draft.object {
            let key = (draft.envelope.cluster.clone(), at.clone());
            sources.entry(key).or_insert(index);
        }
    }
    for (envelope, source, entry) in std::mem::take(&mut all.bindings) {
        if source.name.is_empty() {
            let text =
                "the default exchange reaches every queue by its name, and has no other bindings";
            all.remarks.push(entry.origin.note("", text));
            continue;
        }
        let key = (envelope.cluster.clone(), source.clone());
        if !sources.contains_key(&key)
            && let Some(draft) = predefined(&entry.origin, envelope, &source)
        {
            sources.insert(key.clone(), all.drafts.len());
            all.drafts.push(draft);
        }
        match sources.get(&key).and_then(|at| all.drafts.get_mut(*at)) {
            Some(draft) => draft.bindings.push(entry),
            None => {
                let reason = format!(
                    "a binding is a part of its Exchange, and the input yields none for '{}'",
                    source.name
                );
                remainder::add_binding(all, key.0, &source, entry, reason);
            }
        }
    }
}

/// An Exchange that only holds the bindings of a predefined exchange.
fn predefined(origin: &Origin, of_binding: Envelope, source: &Scoped) -> Option<Draft> {
    let (_, kind) = PREDEFINED.iter().find(|(name, _)| *name == source.name)?;
    let envelope = Envelope {
        cluster: of_binding.cluster,
        namespace: of_binding.namespace,
        is_remote: of_binding.is_remote,
        deletion: Some(DeletionPolicy::Retain),
        ..Envelope::default()
    };
    let spec = admin::ExchangeSpec {
        kind: *kind,
        durable: true,
        auto_delete: false,
        internal: false,
        arguments: Arguments::new(),
    };
    let object = Object::Exchange(source.clone(), spec);
    Some(Draft::new(origin.clone(), envelope, object))
}
