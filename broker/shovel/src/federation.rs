//! Makes the pumps of federated queues and exchanges, with the names and headers of RabbitMQ's federation.

mod bindings;
mod exchange;
mod queue;

use amqp_wire::{Properties, Table, Value};

use crate::Key;
use crate::client::{Delivery, Dialer};
use crate::headers::{self, text};
use crate::parameter::Upstream;
use crate::transfer::{Destination, Ends, Plan, Source};
pub(crate) use exchange::UpstreamExchange;
pub(crate) use queue::plan as queue_plan;

/// The header that lists the upstreams of a message.
const RECEIVED_FROM: &str = "x-received-from";

fn plan(key: &Key, upstream: &Upstream, source: Box<dyn Source>, local: Dialer) -> Plan {
    let destination = Destination::Amqp {
        dialer: local,
        queue: None,
    };
    let (options, default_tag) = (&upstream.options, || {
        format!("federation-link-{}", key.upstream)
    });
    Plan {
        prefetch: options.prefetch,
        consumer_tag: options.consumer_tag.clone().unwrap_or_else(default_tag),
        reconnect_delay: Some(options.reconnect_delay),
        ..Plan::new(key.to_string(), source, destination)
    }
}

/// The upstream has checked `user_id` against its own users, which need not be ours.
fn properties_of(delivery: &Delivery, trusts_user_id: bool) -> Result<Properties, String> {
    let mut properties = headers::properties_of(&delivery.message)?;
    properties.user_id = properties.user_id.filter(|_| trusts_user_id);
    Ok(properties)
}

/// The fields that both kinds write into [`RECEIVED_FROM`]. `kind` is `queue` or `exchange`.
fn visit(kind: &str, name: &str, delivery: &Delivery, ends: Ends<'_>) -> Table {
    let mut entry = Table::default();
    entry.set("uri", text(&ends.source.uri));
    entry.set(kind, text(name));
    entry.set("redelivered", Value::Bool(delivery.is_redelivered));
    entry
}
