//! How much each queue holds and has passed on, written out when `/metrics` is read. A family of gauges would keep the labels of every
//! queue once more for each.

use api::metric;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;

use super::{Labels, Metrics};
use crate::protocol::Stats;
use crate::traffic::Counts;

/// Of a queue's figures, and whether it has ever parked something: most never do, and have no series of that.
type Value = fn(&Stats, bool) -> Option<u64>;

const GAUGES: [(&str, &str, Value); 7] = [
    (metric::QUEUE_READY, "Messages ready.", |stats, _| {
        Some(stats.ready)
    }),
    (
        metric::QUEUE_UNACKED,
        "Messages unacknowledged.",
        |stats, _| Some(stats.unacked),
    ),
    (
        metric::QUEUE_DELAYED,
        "Messages that wait for their time.",
        |stats, _| Some(stats.delayed),
    ),
    (metric::QUEUE_CONSUMERS, "Consumers.", |stats, _| {
        Some(stats.consumers.into())
    }),
    (
        metric::QUEUE_PARKED,
        "Messages held because one before them failed, with the same key.",
        |stats, has_parked| has_parked.then_some(stats.parked),
    ),
    (
        metric::QUEUE_PARKED_KEYS,
        "Keys of which messages are held.",
        |stats, has_parked| has_parked.then_some(stats.parked_keys),
    ),
    (
        metric::QUEUE_HELD_LETTERS,
        "Dead letters that no destination has confirmed.",
        |stats, _| Some(stats.held_letters).filter(|held| *held > 0),
    ),
];

type Count = fn(&Counts) -> u64;

const COUNTERS: [(&str, &str, Count); 2] = [
    (metric::QUEUE_PUBLISHED, "Messages taken in.", |counts| {
        counts.published
    }),
    (
        metric::QUEUE_ACKNOWLEDGED,
        "Messages acknowledged.",
        |counts| counts.acknowledged,
    ),
];

pub(super) struct Depths(pub(super) Metrics);

impl std::fmt::Debug for Depths {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Depths")
    }
}

impl Collector for Depths {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let queues = self.queues();
        if queues.is_empty() {
            return Ok(());
        }
        for (name, help, value) in GAUGES {
            let series = queues.iter().filter_map(|(labels, stats, _, has_parked)| {
                Some((labels, value(stats, *has_parked)?))
            });
            let mut series = series.peekable();
            if series.peek().is_none() {
                continue;
            }
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            for (labels, value) in series {
                let value = i64::try_from(value).unwrap_or(i64::MAX);
                ConstGauge::new(value).encode(family.encode_family(labels)?)?;
            }
        }
        for (name, help, count) in COUNTERS {
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
            for (labels, _, counts, _) in &queues {
                ConstCounter::new(count(counts)).encode(family.encode_family(labels)?)?;
            }
        }
        Ok(())
    }
}

impl Depths {
    /// Copied, so that no host waits for the lock while they are written out.
    fn queues(&self) -> Vec<(Labels, Stats, Counts, bool)> {
        let known = self.0.known.lock();
        let queues = known.iter();
        let queues = queues.map(|(labels, of)| {
            let traffic = &of.traffic;
            (labels.clone(), traffic.stats, traffic.counts, of.has_parked)
        });
        queues.collect()
    }
}
