//! The figures of this broker's MQTT front, under Mosquitto's names below `$SYS/broker/`.
//!
//! They pass no exchange. A connection that subscribes to them reads them itself.

use std::time::Duration;

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use tokio::time::Instant;

use crate::Mqtt;
use crate::message::Message;

pub(crate) const PREFIX: &str = "$SYS/";

/// Mosquitto's default for `sys_interval`.
pub(crate) const INTERVAL: Duration = Duration::from_secs(10);

pub(crate) struct Statistics {
    started_at: Instant,
    subscriptions: Gauge,
    received: Totals,
    sent: Totals,
}

#[derive(Default)]
struct Totals {
    bytes: Counter,
    packets: Counter,
    publishes: Counter,
}

/// What one connection has moved since it was last added to the totals.
#[derive(Default)]
pub(crate) struct Traffic {
    pub(crate) received: Counts,
    pub(crate) sent: Counts,
    /// The connection's part of the total.
    subscriptions: i64,
}

#[derive(Default)]
pub(crate) struct Counts {
    pub(crate) bytes: u64,
    pub(crate) packets: u64,
    pub(crate) publishes: u64,
}

impl Totals {
    fn add(&self, counts: &mut Counts) {
        let Counts {
            bytes,
            packets,
            publishes,
        } = std::mem::take(counts);
        for (total, count) in [
            (&self.bytes, bytes),
            (&self.packets, packets),
            (&self.publishes, publishes),
        ] {
            if count > 0 {
                total.inc_by(count);
            }
        }
    }
}

impl Statistics {
    pub(crate) fn start() -> Self {
        Self {
            started_at: Instant::now(),
            subscriptions: Gauge::default(),
            received: Totals::default(),
            sent: Totals::default(),
        }
    }

    /// `subscriptions` is the number that the connection has now, and 0 at its end.
    pub(crate) fn add(&self, traffic: &mut Traffic, subscriptions: usize) {
        self.received.add(&mut traffic.received);
        self.sent.add(&mut traffic.sent);
        let now = i64::try_from(subscriptions).unwrap_or_default();
        let before = std::mem::replace(&mut traffic.subscriptions, now);
        if now != before {
            self.subscriptions.inc_by(now - before);
        }
    }
}

/// The version does not change, so only a new subscription gets it.
pub(crate) fn version() -> Message {
    message(
        "version",
        format!("millrace version {}", env!("CARGO_PKG_VERSION")),
    )
}

pub(crate) fn figures(mqtt: &Mqtt) -> Vec<Message> {
    let Statistics {
        started_at,
        subscriptions,
        received,
        sent,
    } = &mqtt.statistics;
    let gauges = [
        ("clients/connected", &mqtt.front.metrics.mqtt_connections),
        ("subscriptions/count", subscriptions),
        ("retained messages/count", &mqtt.metrics.retained_messages),
    ];
    let counters = [
        ("bytes/received", &received.bytes),
        ("bytes/sent", &sent.bytes),
        ("messages/received", &received.packets),
        ("messages/sent", &sent.packets),
        ("publish/messages/received", &received.publishes),
        ("publish/messages/sent", &sent.publishes),
        ("publish/messages/dropped", &mqtt.metrics.messages_dropped),
    ];
    let mut all = vec![message(
        "uptime",
        format!("{} seconds", started_at.elapsed().as_secs()),
    )];
    all.extend(gauges.map(|(name, gauge)| message(name, gauge.get().to_string())));
    all.extend(counters.map(|(name, counter)| message(name, counter.get().to_string())));
    all
}

fn message(name: &str, value: String) -> Message {
    Message {
        topic: format!("{PREFIX}broker/{name}"),
        retain: true,
        payload: value.into(),
        ..Message::default()
    }
}
