//! Where brokers listen, by RabbitMQ's names of the protocols.

use machine::metadata::image::{Endpoint, Image, Listener};
use serde_json::{Value, json};

use super::{Api, node};

pub(super) fn protocol(listener: Listener) -> &'static str {
    match listener {
        Listener::Amqp => "amqp",
        Listener::Kafka => "kafka",
        Listener::Admin => "http/admin",
        Listener::Peer => "clustering",
        Listener::Management => "http",
        Listener::Registry => "http/registry",
    }
}

/// Those of this broker, but for the management API: other brokers are not told where that is.
pub(super) fn own<'a>(api: &Api, image: &'a Image) -> &'a [Endpoint] {
    let this = image.brokers.get(&api.metadata().this_broker());
    let endpoints = this.map(|broker| broker.endpoints.as_slice());
    endpoints.unwrap_or_default()
}

/// Of all brokers; of the management API only where this was asked.
pub(super) fn all(api: &Api, image: &Image) -> Vec<Value> {
    let this = node::name(image, api.metadata().this_broker());
    let own = api
        .ports
        .iter()
        .map(|port| json!({ "node": this, "protocol": "http", "ip_address": "::", "port": port }));
    let brokers = image.brokers.values();
    let listeners = brokers.flat_map(|broker| {
        let node = node::name(image, broker.id);
        broker.endpoints.iter().map(move |endpoint| {
            json!({
                "node": node,
                "protocol": protocol(endpoint.listener),
                "ip_address": endpoint.host,
                "port": endpoint.port,
            })
        })
    });
    own.chain(listeners).collect()
}
