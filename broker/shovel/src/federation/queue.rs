//! A federated queue consumes its upstream queue at a low priority, and only while a consumer waits here.

use amqp_wire::{Table, Value};
use broker_queue_store::values;

use super::RECEIVED_FROM;
use crate::client::{Delivery, Dialer, Message, QueueDeclaration};
use crate::headers::{self, text};
use crate::parameter::Upstream;
use crate::transfer::{Ends, NamedQueue, Plan};
use crate::{Demand, Key};

pub(crate) fn plan(
    key: &Key,
    upstream: &Upstream,
    arguments: &machine::value::Table,
    demand: &Demand,
    [remote, local]: [Dialer; 2],
) -> Plan {
    let source = NamedQueue {
        dialer: remote,
        queue: QueueDeclaration {
            name: key.upstream_name.to_string(),
            arguments: Some(values::to_wire(arguments)),
        },
    };
    let mut plan = super::plan(key, upstream, Box::new(source), local);
    plan.consumer_arguments.set("x-priority", Value::I64(-1));
    plan.gate = Some(demand.gate(key.vhost.clone(), key.name.clone()));
    let (key, trusts_user_id) = (key.clone(), upstream.options.trusts_user_id);
    plan.rewrite = Some(Box::new(move |delivery, ends| {
        let mut properties = super::properties_of(delivery, trusts_user_id)?;
        record(
            properties.headers.get_or_insert_default(),
            &key,
            delivery,
            ends,
        );
        Ok(Some(Message {
            exchange: "".into(),
            routing_key: (*key.name).into(),
            properties: properties.to_bytes(),
            body: delivery.message.body.clone(),
        }))
    }));
    plan
}

/// A message may move back and forth, so each upstream has one entry with a count.
fn record(headers: &mut Table, key: &Key, delivery: &Delivery, ends: Ends<'_>) {
    let mut entry = super::visit("queue", &key.upstream_name, delivery, ends);
    let is_same = |other: &Table| {
        ["uri", "queue"]
            .iter()
            .all(|name| other.get(name) == entry.get(name))
    };
    let earlier = headers::entries(headers, RECEIVED_FROM).find(|other| is_same(other));
    let count = earlier.and_then(|earlier| earlier.get("visit-count")?.as_int());
    if let Some(Value::Array(mut visits)) = headers.remove(RECEIVED_FROM) {
        visits.retain(|visit| !matches!(visit, Value::Table(other) if is_same(other)));
        headers.set(RECEIVED_FROM, Value::Array(visits));
    } else {
        headers.set("x-original-exchange", text(&delivery.message.exchange));
        headers.set(
            "x-original-routing-key",
            text(&delivery.message.routing_key),
        );
    }
    entry.set(
        "visit-count",
        Value::I64(count.unwrap_or(0).saturating_add(1)),
    );
    headers::prepend(headers, RECEIVED_FROM, entry);
    // The default exchange would route copies by it.
    if let Some(copies) = headers.remove("CC") {
        headers.set("x-original-cc", copies);
    }
}
