//! What the front is told at start.

use std::time::Duration;

use amqp_wire::session::Credentials;
use broker_queue::stream::Defaults;
use machine::metadata::image::{Queue, QueueKind, Vhost};
use machine::policy::Matcher;

/// Bounds of the front; each is a `millrace.amqp.*` key of the broker's configuration.
#[derive(Clone, Debug)]
pub struct Config {
    /// `millrace.amqp.connections.max`: connections open at once; the next one is closed unanswered.
    pub connections_max: usize,
    /// `millrace.amqp.connections.per.ip.max`: of these, from one address.
    pub connections_per_address_max: usize,
    /// `millrace.amqp.handshake.timeout.ms`: from accept to the open vhost.
    pub handshake_timeout: Duration,
    /// `millrace.amqp.channel.max`: channels of one connection.
    pub channel_max: u16,
    /// `millrace.amqp.frame.max.bytes`: a frame, overhead included.
    pub frame_max: u32,
    /// `millrace.amqp.heartbeat.s`: interval offered to clients; 0 = none.
    pub heartbeat_s: u16,
    /// `millrace.amqp.message.max.bytes`: a message body.
    pub message_bytes_max: u64,
    /// `millrace.amqp.transaction.max.bytes`: publishes that one channel holds before a commit.
    pub transaction_bytes_max: usize,
    /// `millrace.amqp.consumers.max`: consumers of one connection.
    pub consumers_max: usize,
    /// `millrace.amqp.operation.timeout.ms`: how long a method waits for a queue's host or for the metadata
    /// group before its client hears that they are not available (RabbitMQ's `channel_operation_timeout`).
    pub operation_timeout: Duration,
    /// `millrace.amqp.publish.wait.ms`: how long a publish waits for its confirm, while a queue has no majority or a
    /// stream no leader, before it is refused with a nack. `None` (0): for as long as that lasts, as in RabbitMQ.
    pub publish_wait_max: Option<Duration>,
    /// `millrace.amqp.waiting.bytes.max`: frames that wait behind such methods of their channels, over all
    /// channels of a connection. Above it its socket is not read.
    pub waiting_bytes_max: usize,
    /// `millrace.amqp.replies.bytes.max`: direct replies that wait for one connection; what comes above it
    /// is dropped.
    pub replies_bytes_max: usize,
    /// `millrace.amqp.contents.bytes`: bytes of frames and messages that have not come whole, over all
    /// connections. When it is used up one connection at a time goes on with its own.
    pub contents_bytes_max: usize,
    /// `millrace.amqp.contents.stall.ms`: longest time in which a client sends less than 64 KiB of a message
    /// that it has begun. Its connection is closed then.
    pub contents_stall: Duration,
    /// `millrace.amqp.full.stall.ms`: the same while `contents_bytes_max` is used up, and the longest time
    /// in which a client takes less than 64 KiB of what is sent to it while the broker is short of memory.
    pub full_stall: Duration,
    /// `millrace.amqp.read.coalescing`: a client that writes many small frames is read in batches.
    pub coalesces_reads: bool,
    /// `millrace.amqp.nack.counts`: a nack with requeue, and a recover, count towards the delivery limit of a quorum
    /// queue as they did up to RabbitMQ 4.2. The policy key `nack-counts` overrides it.
    pub nacks_count: bool,
    /// `millrace.amqp.consumer.timeout.ms`: for consumers of a quorum queue whose arguments and policies set none.
    pub consumer_timeout_ms: Option<u64>,
    /// `millrace.amqp.default.queue.type`, unless it is `classic`.
    pub default_queue_type: Option<String>,
    /// `millrace.amqp.anonymous.login.user` and `millrace.amqp.anonymous.login.password`: the login of clients that
    /// choose the mechanism ANONYMOUS. It is checked like any other.
    pub anonymous: Option<Credentials>,
    /// `millrace.websocket.allowed.origins`: the sites whose pages may open a WebSocket. Empty: all.
    pub websocket_origins: Vec<String>,
    /// `millrace.amqp.guest.loopback`.
    pub has_loopback_guest: bool,
    /// `default.replication.factor`: of the topics that stream queues make.
    pub replication_factor: i16,
    /// `millrace.amqp.product` and `millrace.amqp.version`: what clients read in the server properties
    /// before they use RabbitMQ's extensions.
    pub product: String,
    pub version: String,
}

impl Default for Config {
    fn default() -> Self {
        let wire = amqp_wire::session::Config::default();
        Self {
            connections_max: 10_000,
            connections_per_address_max: 1_024,
            handshake_timeout: Duration::from_secs(10),
            channel_max: wire.channel_max,
            frame_max: wire.frame_max,
            heartbeat_s: wire.heartbeat_s,
            message_bytes_max: wire.message_bytes_max,
            transaction_bytes_max: 64 << 20,
            consumers_max: 10_000,
            operation_timeout: Duration::from_secs(30),
            publish_wait_max: None,
            waiting_bytes_max: 4 << 20,
            replies_bytes_max: 16 << 20,
            contents_bytes_max: 256 << 20,
            contents_stall: Duration::from_secs(30),
            full_stall: Duration::from_secs(5),
            coalesces_reads: broker_net::Reader::has_low_water(),
            nacks_count: false,
            consumer_timeout_ms: None,
            default_queue_type: None,
            anonymous: None,
            websocket_origins: Vec::new(),
            has_loopback_guest: false,
            replication_factor: 1,
            product: wire.product,
            version: wire.version,
        }
    }
}

impl Config {
    /// The replicated type that a durable queue of `vhost` gets if its client names none.
    pub fn queue_type_in<'a>(&'a self, vhost: &'a Vhost) -> Option<&'a str> {
        match vhost.about.contains_key("default_queue_type") {
            true => vhost.default_queue_type(),
            false => self.default_queue_type.as_deref(),
        }
    }

    /// The timeout that this broker gives a consumer of `queue` which has none of its own.
    pub fn consumer_timeout_of(&self, vhost: &Vhost, queue: &Queue) -> Option<u64> {
        self.consumer_timeout_ms.filter(|_| {
            matches!(queue.kind, QueueKind::Quorum { .. })
                && !(Matcher::new(vhost).queue_arguments(queue)).contains_key("x-consumer-timeout")
        })
    }

    /// Reads the keys of the front; what is not given has its default.
    pub fn from_broker(broker: &broker_config::Config, declared: Defaults) -> Self {
        let own = Self::default();
        let text = |key: &str, default: String| broker.setting(key).map_or(default, str::to_owned);
        Self {
            connections_max: broker
                .setting_or("millrace.amqp.connections.max", own.connections_max),
            connections_per_address_max: broker.setting_or(
                "millrace.amqp.connections.per.ip.max",
                own.connections_per_address_max,
            ),
            handshake_timeout: broker
                .millis_or("millrace.amqp.handshake.timeout.ms", own.handshake_timeout),
            channel_max: broker
                .setting_or("millrace.amqp.channel.max", own.channel_max)
                .max(1),
            frame_max: broker
                .setting_or("millrace.amqp.frame.max.bytes", own.frame_max)
                .max(amqp_wire::session::FRAME_MIN),
            heartbeat_s: broker.setting_or("millrace.amqp.heartbeat.s", own.heartbeat_s),
            message_bytes_max: declared.message_bytes_max,
            transaction_bytes_max: broker.setting_or(
                "millrace.amqp.transaction.max.bytes",
                own.transaction_bytes_max,
            ),
            consumers_max: broker.setting_or("millrace.amqp.consumers.max", own.consumers_max),
            operation_timeout: broker
                .millis_or("millrace.amqp.operation.timeout.ms", own.operation_timeout),
            publish_wait_max: Some(
                broker.millis_or("millrace.amqp.publish.wait.ms", Duration::ZERO),
            )
            .filter(|wait_max| !wait_max.is_zero()),
            waiting_bytes_max: broker
                .setting_or("millrace.amqp.waiting.bytes.max", own.waiting_bytes_max),
            replies_bytes_max: broker
                .setting_or("millrace.amqp.replies.bytes.max", own.replies_bytes_max),
            contents_bytes_max: broker
                .setting_or("millrace.amqp.contents.bytes", own.contents_bytes_max),
            contents_stall: broker.millis_or("millrace.amqp.contents.stall.ms", own.contents_stall),
            full_stall: broker.millis_or("millrace.amqp.full.stall.ms", own.full_stall),
            coalesces_reads: own.coalesces_reads
                && broker.is_set_or_absent("millrace.amqp.read.coalescing"),
            nacks_count: broker.is_set("millrace.amqp.nack.counts"),
            consumer_timeout_ms: (broker.setting("millrace.amqp.consumer.timeout.ms"))
                .and_then(|ms| ms.trim().parse().ok()),
            default_queue_type: (broker.setting("millrace.amqp.default.queue.type"))
                .map(|kind| kind.trim().to_owned())
                .filter(|kind| kind != "classic"),
            anonymous: anonymous(broker),
            has_loopback_guest: broker.is_set("millrace.amqp.guest.loopback"),
            websocket_origins: text("millrace.websocket.allowed.origins", String::new())
                .split(',')
                .map(|origin| origin.trim().to_owned())
                .filter(|origin| !origin.is_empty())
                .collect(),
            replication_factor: declared.replication_factor,
            product: text("millrace.amqp.product", own.product),
            version: text("millrace.amqp.version", own.version),
        }
    }
}

/// `None` unless a user is configured. The password's default is RabbitMQ's.
fn anonymous(broker: &broker_config::Config) -> Option<Credentials> {
    let user = broker.setting("millrace.amqp.anonymous.login.user");
    // `none` is how RabbitMQ's configuration switches the mechanism off.
    let user = user.filter(|user| !matches!(*user, "" | "none"))?;
    let password = broker.setting("millrace.amqp.anonymous.login.password");
    Some(Credentials {
        user: user.to_owned(),
        password: password.unwrap_or("guest").to_owned().into(),
    })
}

#[cfg(test)]
mod tests {
    use api::config::{Scope, catalogue};

    use super::*;

    #[test]
    fn the_catalogue_shows_the_version_that_clients_read() {
        let key = catalogue(Scope::Broker).get("millrace.amqp.version");
        let shown = key.and_then(|key| key.default);
        assert_eq!(shown, Some(&*Config::default().version));
    }
}
