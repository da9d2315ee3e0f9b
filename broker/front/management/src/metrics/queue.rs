//! What is told of queues, by the families that `/metrics/detailed` is asked for.

use broker_queue::Figures;

use super::exposition::{Exposition, Metric, counter, gauge};

pub(super) struct Family {
    pub(super) name: &'static str,
    pub(super) metrics: &'static [Metric<Figures>],
}

pub(super) const FAMILIES: [Family; 5] = [
    Family {
        name: "queue_coarse_metrics",
        metrics: &[
            gauge(
                "queue_messages_ready",
                "Messages ready to be delivered to consumers",
                |of| of.stats.ready,
            ),
            gauge(
                "queue_messages_unacked",
                "Messages delivered to consumers but not yet acknowledged",
                |of| of.stats.unacked,
            ),
            gauge(
                "queue_messages",
                "Sum of ready and unacknowledged messages - total queue depth",
                |of| of.stats.messages(),
            ),
        ],
    },
    Family {
        name: "queue_consumer_count",
        metrics: &[gauge("queue_consumers", "Consumers on a queue", |of| {
            u64::from(of.stats.consumers)
        })],
    },
    Family {
        name: "queue_metrics",
        metrics: &[gauge(
            "queue_messages_ready_bytes",
            "Size in bytes of ready messages",
            |of| of.stats.ready_bytes,
        )],
    },
    Family {
        name: "queue_exchange_metrics",
        metrics: &[counter(
            "queue_messages_published_total",
            "Total number of messages published to queues",
            |of| of.counts.published,
        )],
    },
    Family {
        name: "queue_delivery_metrics",
        metrics: &[
            counter(
                "queue_messages_redelivered_total",
                "Total number of messages redelivered from a queue to consumers",
                |of| of.counts.redelivered,
            ),
            counter(
                "queue_messages_acked_total",
                "Total number of messages acknowledged by consumers on a queue",
                |of| of.counts.acknowledged,
            ),
        ],
    },
];

/// The family of [`Exposition::heads`].
pub(super) const HEADS_FAMILY: &str = "queue_metrics";

impl Exposition {
    /// One sample for each queue.
    pub(super) fn by_queue(&mut self, metric: &Metric<Figures>, queues: &[Figures]) {
        self.family(metric.kind, metric.name, metric.help);
        for queue in queues {
            let labels = [("vhost", &*queue.vhost), ("queue", &*queue.queue)];
            self.sample(metric.name, &labels, (metric.value)(queue));
        }
    }

    /// When the oldest message of each queue came in, in seconds since 1970. RabbitMQ adds these up too, which says
    /// nothing.
    pub(super) fn heads(&mut self, queues: &[Figures]) {
        let name = "queue_head_message_timestamp";
        let help = "Timestamp of the first message in the queue, if any";
        self.family("gauge", name, help);
        for queue in queues {
            let labels = [("vhost", &*queue.vhost), ("queue", &*queue.queue)];
            let since_ms = queue.oldest.any_ms();
            if let Some(since_ms) = since_ms.and_then(|since_ms| u64::try_from(since_ms).ok()) {
                self.sample(name, &labels, since_ms / 1_000);
            }
        }
    }
}
