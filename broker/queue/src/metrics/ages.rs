//! How old messages are and how long they stayed, worked out when `/metrics` is read: a message ages while nothing
//! happens to its queue. A queue has no series of what it does not hold.

#[cfg(test)]
mod tests;

use api::metric;
use broker_runtime::clock::wall_ms;
use machine::queue::Oldest;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use super::{Labels, Metrics};

pub(super) struct Ages(pub(super) Metrics);

impl std::fmt::Debug for Ages {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Ages")
    }
}

impl Collector for Ages {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let held = self.held();
        let (name, help) = (
            metric::QUEUE_OLDEST_READY_SECONDS,
            "Age of the oldest message that is ready",
        );
        gauges(&mut encoder, name, help, &held, |oldest| oldest.ready_ms)?;
        let (name, help) = (
            metric::QUEUE_OLDEST_UNACKED_SECONDS,
            "Age of the oldest message that is delivered and not acknowledged",
        );
        gauges(&mut encoder, name, help, &held, |oldest| oldest.unacked_ms)?;
        let help = "Time from when queues took messages until they were acknowledged";
        let name = metric::QUEUE_TIME_SECONDS;
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Histogram)?;
        for (kind, spent) in [("classic", &self.0.classic), ("quorum", &self.0.quorum)] {
            let spent = *spent.lock();
            spent.encode(&mut family.encode_family(&[("queue_type", kind)])?)?;
        }
        Ok(())
    }
}

impl Ages {
    /// Queues with messages. They are not written out while their hosts wait.
    fn held(&self) -> Vec<(Labels, Oldest)> {
        let known = self.0.known.lock();
        let held = known
            .iter()
            .filter(|(_, known)| known.oldest.any_ms().is_some());
        held.map(|(labels, known)| (labels.clone(), known.oldest))
            .collect()
    }
}

fn gauges(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    held: &[(Labels, Oldest)],
    since_ms: fn(&Oldest) -> Option<i64>,
) -> std::fmt::Result {
    let series = held.iter();
    let series = series.filter_map(|(labels, oldest)| Some((labels, since_ms(oldest)?)));
    let mut series = series.peekable();
    if series.peek().is_none() {
        return Ok(());
    }
    let now_ms = wall_ms();
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
    for (labels, since_ms) in series {
        let age = ConstGauge::new(seconds(now_ms - since_ms));
        age.encode(family.encode_family(labels)?)?;
    }
    Ok(())
}

/// As a message's age is told: never less than nothing, since clocks may have been set back.
pub fn seconds(ms: i64) -> f64 {
    ms.max(0) as f64 / 1_000.0
}
