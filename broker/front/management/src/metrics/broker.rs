//! What is told of this broker: who it is, its process and machine, its connections, and the messages that go
//! through them.

use broker_vhost as vhost;

use super::super::survey::NodeStats;
use super::super::{Api, node};
use super::exposition::{Exposition, Metric, counter, gauge};

const OF_NODE: [Metric<NodeStats>; 17] = [
    gauge(
        "alarms_memory_used_watermark",
        "is 1 if VM memory watermark alarm is in effect",
        |of| u64::from(of.alarms.0),
    ),
    gauge(
        "alarms_free_disk_space_watermark",
        "is 1 if free disk space watermark alarm is in effect",
        |of| u64::from(of.alarms.1),
    ),
    gauge(
        "alarms_file_descriptor_limit",
        "is 1 if file descriptor limit alarm is in effect",
        |_| 0,
    ),
    gauge("process_open_fds", "Open file descriptors", |of| {
        of.process.files
    }),
    gauge("process_max_fds", "Open file descriptors limit", |of| {
        of.process.files_max
    }),
    gauge("process_open_tcp_sockets", "Open TCP sockets", |of| {
        of.connections
    }),
    gauge("process_max_tcp_sockets", "Open TCP sockets limit", |of| {
        of.process.files_max
    }),
    gauge(
        "process_resident_memory_bytes",
        "Memory used in bytes",
        |of| of.process.resident_bytes,
    ),
    gauge(
        "resident_memory_limit_bytes",
        "Memory high watermark in bytes",
        |of| of.memory_bytes_max,
    ),
    gauge(
        "disk_space_available_bytes",
        "Disk space available in bytes",
        |of| of.disk_free_bytes,
    ),
    gauge(
        "disk_space_available_limit_bytes",
        "Free disk space low watermark in bytes",
        |of| of.disk_free_bytes_min,
    ),
    gauge("connections", "Connections currently open", |of| {
        of.connections
    }),
    counter(
        "connections_opened_total",
        "Total number of connections opened",
        |of| of.connections_opened,
    ),
    counter(
        "connections_closed_total",
        "Total number of connections closed",
        NodeStats::connections_closed,
    ),
    gauge("channels", "Channels currently open", |of| of.channels),
    counter(
        "channels_opened_total",
        "Total number of channels opened",
        |of| of.channels_opened,
    ),
    counter(
        "channels_closed_total",
        "Total number of channels closed",
        |of| of.channels_opened.saturating_sub(of.channels),
    ),
];

/// `global_messages_NAME_total`.
const OF_MESSAGES: [Metric<vhost::Metrics>; 12] = [
    counter("received", "received from publishers", |of| {
        of.messages_published.get()
    }),
    counter("confirmed", "confirmed to publishers", |of| {
        of.messages_confirmed.get()
    }),
    counter("routed", "routed to queues or streams", |of| {
        let unroutable = of.messages_unroutable.get();
        of.messages_published.get().saturating_sub(unroutable)
    }),
    counter(
        "unroutable_dropped",
        "published as non-mandatory into an exchange and dropped as unroutable",
        |of| {
            let returned = of.messages_returned.get();
            of.messages_unroutable.get().saturating_sub(returned)
        },
    ),
    counter(
        "unroutable_returned",
        "published as mandatory into an exchange and returned to the publisher as unroutable",
        |of| of.messages_returned.get(),
    ),
    counter("delivered", "delivered to consumers", |of| {
        of.messages_delivered.get()
    }),
    counter(
        "delivered_consume_auto_ack",
        "delivered to consumers using basic.consume with automatic acknowledgment",
        |of| of.messages_delivered_without_ack.get(),
    ),
    counter(
        "delivered_consume_manual_ack",
        "delivered to consumers using basic.consume with manual acknowledgment",
        |of| {
            let got = of.messages_got.get();
            let consumed = of.messages_delivered.get().saturating_sub(got);
            consumed.saturating_sub(of.messages_delivered_without_ack.get())
        },
    ),
    counter(
        "delivered_get_auto_ack",
        "delivered to consumers using basic.get with automatic acknowledgment",
        |of| of.messages_got_without_ack.get(),
    ),
    counter(
        "delivered_get_manual_ack",
        "delivered to consumers using basic.get with manual acknowledgment",
        |of| {
            let without_ack = of.messages_got_without_ack.get();
            of.messages_got.get().saturating_sub(without_ack)
        },
    ),
    counter("redelivered", "redelivered to consumers", |of| {
        of.messages_redelivered.get()
    }),
    counter("acknowledged", "acknowledged by consumers", |of| {
        of.messages_acknowledged.get()
    }),
];

/// What dashboards join everything with, to tell clusters and brokers apart.
pub(super) fn identity(api: &Api, to: &mut Exposition) {
    let version = &*api.front.config.version;
    to.family("untyped", "build_info", "Version that clients are told");
    let labels = [
        ("rabbitmq_version", version),
        ("prometheus_plugin_version", version),
        ("prometheus_client_version", env!("CARGO_PKG_VERSION")),
        ("erlang_version", "0"),
    ];
    to.sample("build_info", &labels, 1);
    let name = node::name(&api.image(), api.metadata().this_broker());
    let cluster = &*api.front.cluster_name;
    to.family("untyped", "identity_info", "Names of broker and cluster");
    let labels = [
        ("rabbitmq_node", &*name),
        ("rabbitmq_cluster", cluster),
        ("rabbitmq_cluster_permanent_id", cluster),
    ];
    to.sample("identity_info", &labels, 1);
}

/// With how many queues it hosts.
pub(super) async fn all(api: &Api, queues: usize, to: &mut Exposition) {
    identity(api, to);
    let node = [api.survey.node().await];
    for metric in &OF_NODE {
        to.sum(metric, &node);
    }
    let amqp = &api.front.metrics;
    let consumers = u64::try_from(amqp.consumers.get()).unwrap_or(0);
    for (name, help, value) in [
        ("consumers", "Consumers currently connected", consumers),
        ("queues", "Queues available", queues as u64),
    ] {
        to.family("gauge", name, help);
        to.sample(name, &[], value);
    }
    for metric in &OF_MESSAGES {
        let name = format!("global_messages_{}_total", metric.name);
        let help = format!("Total number of messages {}", metric.help);
        to.family(metric.kind, &name, &help);
        to.sample(&name, &[("protocol", "amqp091")], (metric.value)(amqp));
    }
}
