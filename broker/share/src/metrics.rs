//! Metrics of the share partitions that this broker leads.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Weak};

use broker_coordinator_machine::GroupId;
use broker_coordinator_machine::share::Tally;
use broker_runtime::telemetry::Telemetry;
use model::TopicPartition;
use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::{ConstCounter, Counter};
use prometheus_client::metrics::gauge::ConstGauge;

use crate::Inner;

/// The values of the label `event`, in the order of [`Metrics::count`].
const EVENTS: [&str; 7] = [
    "acquired",
    "accepted",
    "released",
    "rejected",
    "renewed",
    "expired",
    "exhausted",
];

#[derive(Clone, Debug, Default)]
pub(crate) struct Metrics {
    records: Arc<[Counter; EVENTS.len()]>,
    pub(crate) writes: Counter,
    pub(crate) write_failures: Counter,
    pub(crate) dead_letters: Counter,
    pub(crate) dead_letter_failures: Counter,
    /// The group for which the retention or the compaction of a partition waits.
    pub(crate) retention_waits: Arc<Mutex<HashMap<TopicPartition, GroupId>>>,
}

#[derive(Debug)]
struct Gauges(Weak<Inner>);

impl Metrics {
    pub(crate) fn count(&self, tally: &Tally) {
        let Tally {
            acquired,
            accepted,
            released,
            rejected,
            renewed,
            expired,
            exhausted,
            lost: _,
        } = *tally;
        let counts = [
            acquired, accepted, released, rejected, renewed, expired, exhausted,
        ];
        for (counter, count) in self
            .records
            .iter()
            .zip(counts)
            .filter(|(_, count)| *count > 0)
        {
            counter.inc_by(count);
        }
    }
}

pub(crate) fn register(telemetry: &Telemetry, inner: &Arc<Inner>) {
    let metrics = &inner.metrics;
    telemetry.register("share", |registry| {
        let counters = [
            (
                "state_writes",
                "Writes of share partitions to __share_group_state",
                &metrics.writes,
            ),
            (
                "state_write_failures",
                "Writes to __share_group_state that failed and were repeated",
                &metrics.write_failures,
            ),
            (
                "dead_letters",
                "Dead letters that share groups wrote",
                &metrics.dead_letters,
            ),
            (
                "dead_letter_failures",
                "Writes of dead letters that failed and were repeated",
                &metrics.dead_letter_failures,
            ),
        ];
        for (name, help, counter) in counters {
            registry.register(name, help, counter.clone());
        }
        registry.register_collector(Box::new(Gauges(Arc::downgrade(inner))));
    });
}

impl Collector for Gauges {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let Some(inner) = self.0.upgrade() else {
            return Ok(());
        };
        let help = "Records of share groups, by the event in their delivery.";
        let mut family = encoder.encode_descriptor("records", help, None, MetricType::Counter)?;
        for (event, counter) in EVENTS.iter().zip(inner.metrics.records.iter()) {
            counter.encode(family.encode_family(&[("event", *event)])?)?;
        }

        let help = "Records that left the log before the group finished them, and that have no dead letter.";
        let mut family =
            encoder.encode_descriptor("lost_records", help, None, MetricType::Counter)?;
        for (group, topic, lost) in inner.losses.list(&inner.metadata.image()) {
            ConstCounter::new(lost)
                .encode(family.encode_family(&[("group", group), ("topic", topic)])?)?;
        }

        let hosted: Vec<_> = inner.hosted.read().values().cloned().collect();
        let totals = [
            (
                "sessions",
                "Open share sessions.",
                inner.sessions.lock().count(),
            ),
            (
                "partitions",
                "Share partitions that are loaded.",
                hosted.len(),
            ),
        ];
        for (name, help, count) in totals {
            ConstGauge::new(count as u64).encode(encoder.encode_descriptor(
                name,
                help,
                None,
                MetricType::Gauge,
            )?)?;
        }

        let mut groups: BTreeMap<&str, [u64; 3]> = BTreeMap::new();
        let policies = inner.metadata.image().failure_policies.clone();
        let waits = inner.metrics.retention_waits.lock().clone();
        // No round runs after the last policy is removed.
        for group in waits.values().filter(|group| policies.contains_key(*group)) {
            groups.entry(group).or_default()[2] += 1;
        }
        for hosted in &hosted {
            if let Some((locked, archiving)) =
                hosted.look(|p| (p.locked_records(), p.archiving_records()))
            {
                let sums = groups.entry(&hosted.group).or_default();
                *sums = [sums[0] + locked, sums[1] + archiving, sums[2]];
            }
        }
        let by_group = [
            (
                "locked_records",
                "Records that members of a share group hold.",
            ),
            (
                "waiting_dead_letters",
                "Records of a share group whose dead letter is not written yet.",
            ),
            (
                "retention_waiting_partitions",
                "Partitions whose retention or compaction waits for the dead letters of a group.",
            ),
        ];
        for (n, (name, help)) in by_group.into_iter().enumerate() {
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            for (group, sums) in &groups {
                ConstGauge::new(sums[n]).encode(family.encode_family(&[("group", *group)])?)?;
            }
        }
        Ok(())
    }
}
