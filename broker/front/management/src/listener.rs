//! Where brokers listen, by RabbitMQ's names of the protocols.

use std::collections::HashMap;
use std::net::SocketAddr;

use api::listener::Plugin;
use machine::metadata::image::{Endpoint, Image, Listener};
use model::BrokerId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::survey::NodeStats;
use super::{Api, node};

/// A listener for MQTT or STOMP. It is in no registration, so each broker tells its own in the survey.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PluginListener {
    pub(super) protocol: String,
    pub(super) address: SocketAddr,
}

impl From<(Plugin, bool, SocketAddr)> for PluginListener {
    fn from((plugin, has_tls, address): (Plugin, bool, SocketAddr)) -> Self {
        let protocol = plugin.rabbitmq_protocol(has_tls).to_owned();
        Self { protocol, address }
    }
}

impl PluginListener {
    /// Such as `rabbitmq_web_mqtt`.
    pub(super) fn plugin_name(&self) -> String {
        let name = self.protocol.trim_end_matches("/ssl").rsplit('/').next();
        format!("rabbitmq_{}", name.unwrap_or_default().replace('-', "_"))
    }
}

/// The name of a protocol in the list of listeners, from any name that RabbitMQ's health check takes for it.
pub(super) fn listed_name(asked: &str) -> String {
    let asked = asked.to_ascii_lowercase();
    let endings = ["/ssl", "/tls", "+ssl", "+tls"];
    let secured = endings.iter().find_map(|ending| asked.strip_suffix(ending));
    let bare = secured.unwrap_or(&asked);
    let bare = bare.trim_end_matches(|sign: char| sign.is_ascii_digit() || "._-".contains(sign));
    let (plugin, has_tls) = match (bare.replace(['-', '_'], "").as_str(), secured.is_some()) {
        ("amqp", false) => return "amqp".to_owned(),
        ("management", false) => return "http".to_owned(),
        ("mqtt", has_tls) => (Plugin::Mqtt, has_tls),
        ("mqtts", _) => (Plugin::Mqtt, true),
        ("stomp", has_tls) => (Plugin::Stomp, has_tls),
        ("stomps", _) => (Plugin::Stomp, true),
        ("webmqtt", has_tls) => (Plugin::WebMqtt, has_tls),
        ("webstomp", has_tls) => (Plugin::WebStomp, has_tls),
        _ => return asked,
    };
    plugin.rabbitmq_protocol(has_tls).to_owned()
}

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
pub(super) fn all(api: &Api, image: &Image, nodes: &HashMap<BrokerId, NodeStats>) -> Vec<Value> {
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
    let plugins = image.brokers.keys().flat_map(|id| {
        let node = node::name(image, *id);
        let told = nodes.get(id).into_iter().flat_map(|stats| &stats.listeners);
        told.map(move |listener| {
            json!({
                "node": node,
                "protocol": listener.protocol,
                "ip_address": listener.address.ip(),
                "port": listener.address.port(),
            })
        })
    });
    own.chain(listeners).chain(plugins).collect()
}
