//! The keys `millrace.mqtt.*`.

use std::sync::Arc;
use std::time::Duration;

use broker_coordinator::runtime::Options;

/// A session with this expiry never ends.
pub(crate) const FOR_EVER: u32 = u32::MAX;

/// A retained message must fit a segment of its topic, and a frame between brokers.
pub(crate) const RETAINED_PAYLOAD_BYTES_MAX: usize = 32 << 20;

/// The largest packet that MQTT can describe.
const PACKET_BYTES_MAX: usize = 268_435_455;

/// The settings of the front. The configuration reference describes each key.
#[derive(Clone, Debug)]
pub struct Config {
    pub(crate) exchange: Arc<str>,
    pub(crate) vhost: String,
    pub(crate) connections_max: usize,
    pub(crate) connections_per_address_max: usize,
    pub(crate) session_expiry_max_s: u32,
    pub(crate) sessions_max: usize,
    pub(crate) subscriptions_max: usize,
    pub(crate) prefetch: u16,
    pub(crate) topic_aliases_max: u16,
    pub(crate) packet_bytes_max: usize,
    pub(crate) retained_max: usize,
    pub(crate) retained_bytes_max: u64,
    pub(crate) subscriber_bytes_max: usize,
    pub(crate) allows_anonymous: bool,
    pub(crate) allows_certificates: bool,
    state_partitions: i32,
    state_replication_factor: i16,
}

impl Config {
    pub fn of(broker: &broker_config::Config) -> Self {
        let packet_bytes_max: usize = broker.setting_or("millrace.mqtt.packet.max.bytes", 16 << 20);
        Self {
            exchange: broker
                .setting_or("millrace.mqtt.exchange", "amq.topic".to_owned())
                .into(),
            vhost: broker.setting_or("millrace.mqtt.vhost", "/".to_owned()),
            connections_max: broker.setting_or("millrace.mqtt.connections.max", 100_000),
            connections_per_address_max: broker
                .setting_or("millrace.mqtt.connections.per.ip.max", 100_000),
            session_expiry_max_s: broker.setting_or("millrace.mqtt.session.expiry.max.s", 86_400),
            sessions_max: broker.setting_or("millrace.mqtt.sessions.max", 1_000_000),
            subscriptions_max: broker.setting_or("millrace.mqtt.subscriptions.max", 10_000),
            prefetch: broker.setting_or("millrace.mqtt.prefetch", 10).max(1),
            topic_aliases_max: broker.setting_or("millrace.mqtt.topic.aliases.max", 16),
            packet_bytes_max: packet_bytes_max.min(PACKET_BYTES_MAX),
            retained_max: broker.setting_or("millrace.mqtt.retained.max", 100_000),
            retained_bytes_max: broker.setting_or("millrace.mqtt.retained.max.bytes", 1 << 30),
            subscriber_bytes_max: broker.setting_or("millrace.mqtt.subscriber.max.bytes", 1 << 20),
            allows_anonymous: broker.is_set("millrace.mqtt.anonymous"),
            allows_certificates: broker.is_set("millrace.mqtt.certificate.login"),
            state_partitions: broker
                .setting_or("millrace.mqtt.state.topic.partitions", 12)
                .max(1),
            state_replication_factor: broker
                .setting_or("millrace.mqtt.state.topic.replication.factor", 3),
        }
    }

    /// The settings of the topic of the sessions.
    pub(crate) fn state_topic(&self) -> Options {
        let topic_configs = [
            ("cleanup.policy", "compact".to_owned()),
            ("compression.type", "producer".to_owned()),
            ("min.insync.replicas", "2".to_owned()),
            ("segment.bytes", (64 << 20).to_string()),
            (
                "max.message.bytes",
                (RETAINED_PAYLOAD_BYTES_MAX + (8 << 20)).to_string(),
            ),
        ];
        Options {
            partitions: self.state_partitions,
            replication_factor: self.state_replication_factor,
            topic_configs: topic_configs
                .map(|(key, value)| (key.to_owned(), value))
                .into(),
            append_timeout: Duration::from_secs(5),
            sweep_every: Duration::from_secs(1),
        }
    }

    /// One partition, so that one read shows a broker every retained message that was acknowledged before.
    pub(crate) fn retained_topic(&self) -> Options {
        Options {
            partitions: 1,
            ..self.state_topic()
        }
    }
}
