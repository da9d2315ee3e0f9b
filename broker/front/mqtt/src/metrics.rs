//! The counters that only MQTT has.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

#[derive(Clone, Debug, Default)]
pub(crate) struct Metrics {
    pub(crate) messages_dropped: Counter,
    pub(crate) retained_messages: Gauge,
    pub(crate) wills_sent: Counter,
    pub(crate) connection_errors: Counter,
}

impl Metrics {
    pub(crate) fn register(&self, registry: &mut Registry, connections: &Gauge) {
        let registry = registry.sub_registry_with_prefix("millrace_mqtt");
        registry.register(
            "connections",
            "MQTT connections open now",
            connections.clone(),
        );
        registry.register(
            "connection_errors",
            "MQTT connections that the broker closed because of an error",
            self.connection_errors.clone(),
        );
        registry.register(
            "messages_dropped",
            "Messages that an MQTT subscriber did not get because it was too slow for QoS 0, or takes only smaller packets",
            self.messages_dropped.clone(),
        );
        registry.register(
            "retained_messages",
            "Retained messages of the cluster, as this broker has read them",
            self.retained_messages.clone(),
        );
        registry.register(
            "wills_sent",
            "Wills that this broker has published",
            self.wills_sent.clone(),
        );
    }
}
