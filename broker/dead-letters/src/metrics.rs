//! Gauges of the groups whose failed records this broker coordinates.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::admin::FailureCounts;
use broker_runtime::telemetry::Telemetry;
use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

type Gauge = (&'static str, &'static str, fn(&FailureCounts) -> f64);

const GAUGES: [Gauge; 6] = [
    (
        "failure_reports",
        "Failure reports that the brokers have not moved on yet.",
        |counts| counts.reports as f64,
    ),
    (
        "retry_records",
        "Records in the group's retry tiers.",
        |counts| counts.retries as f64,
    ),
    (
        "held_records",
        "Records that are in flight, wait for a retry or for their key, or are parked.",
        |counts| counts.held as f64,
    ),
    (
        "parked_keys",
        "Keys that wait for an administrator.",
        |counts| counts.parked_keys as f64,
    ),
    (
        "dead_letters",
        "Dead letters that were neither replayed nor dropped.",
        |counts| counts.dead_letters.records as f64,
    ),
    (
        "oldest_dead_letter_seconds",
        "Age of the oldest such dead letter, or 0.",
        |counts| counts.dead_letters.oldest_seconds.unwrap_or(0.0),
    ),
];

#[derive(Clone, Debug, Default)]
pub(crate) struct Gauges(Arc<Mutex<BTreeMap<Arc<str>, FailureCounts>>>);

/// Removes the group's gauges when it is dropped.
pub(crate) struct Published(Gauges, Arc<str>);

impl Gauges {
    pub(crate) fn register(telemetry: &Telemetry) -> Self {
        let gauges = Self::default();
        telemetry.register("group", |registry| {
            registry.register_collector(Box::new(gauges.clone()))
        });
        gauges
    }

    pub(crate) fn parked_keys(&self) -> Vec<(Arc<str>, u64)> {
        let groups = self.0.lock();
        let parked = groups.iter().filter(|(_, counts)| counts.parked_keys > 0);
        parked
            .map(|(group, counts)| (Arc::clone(group), counts.parked_keys.unsigned_abs()))
            .collect()
    }

    pub(crate) fn of(&self, group: &Arc<str>) -> Published {
        Published(self.clone(), group.clone())
    }
}

impl Published {
    pub(crate) fn set(&self, counts: FailureCounts) {
        self.0.0.lock().insert(self.1.clone(), counts);
    }
}

impl Drop for Published {
    fn drop(&mut self) {
        self.0.0.lock().remove(&self.1);
    }
}

impl Collector for Gauges {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let groups = self.0.lock().clone();
        for (name, help, value) in GAUGES.into_iter().filter(|_| !groups.is_empty()) {
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            for (group, counts) in &groups {
                ConstGauge::new(value(counts))
                    .encode(family.encode_family(&[("group", &**group)])?)?;
            }
        }
        Ok(())
    }
}
