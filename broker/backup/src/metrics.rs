//! The metrics of a broker with an object store.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use api::admin::BackupState;
use archive::Store;
use broker_runtime::telemetry::Telemetry;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;

use crate::participant::Counts;
use crate::{Backups, status};

pub(crate) fn register(telemetry: &Telemetry, backups: Backups, counts: Arc<Counts>) {
    let figures = Figures { backups, counts };
    telemetry.register_named(|registry| registry.register_collector(Box::new(figures)));
}

struct Figures {
    backups: Backups,
    counts: Arc<Counts>,
}

/// A name, a help text and a value.
type Figure = (&'static str, &'static str, f64);

impl fmt::Debug for Figures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Figures")
    }
}

impl Collector for Figures {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let Some(store) = &self.backups.store else {
            return Ok(());
        };
        for (name, help, value) in self.counters(store) {
            let counter = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
            ConstCounter::new(value).encode(counter)?;
        }
        for (name, help, value) in self.gauges(store) {
            let gauge = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            ConstGauge::new(value).encode(gauge)?;
        }
        Ok(())
    }
}

impl Figures {
    fn counters(&self, store: &Store) -> [Figure; 7] {
        let (store, cuts) = (store.counts(), &self.counts);
        [
            (
                "millrace_object_store_requests",
                "Requests to the object store",
                store.requests as f64,
            ),
            (
                "millrace_object_store_failures",
                "Requests to the object store that failed",
                store.failures as f64,
            ),
            (
                "millrace_object_store_written_bytes",
                "Bytes written to the object store",
                store.bytes_written as f64,
            ),
            (
                "millrace_object_store_read_bytes",
                "Bytes read from the object store",
                store.bytes_read as f64,
            ),
            (
                "millrace_backup_cuts",
                "Times that this broker held its writes for a point",
                cuts.cuts.load(Ordering::Relaxed) as f64,
            ),
            (
                "millrace_backup_cuts_voided",
                "Holds that this broker ended itself, because the controller was late",
                cuts.voided.load(Ordering::Relaxed) as f64,
            ),
            (
                "millrace_backup_hold_seconds",
                "Time for which this broker held its writes",
                cuts.closed_micros.load(Ordering::Relaxed) as f64 / 1e6,
            ),
        ]
    }

    /// Every broker exports the window, so that it is still known while the cluster has no controller.
    fn gauges(&self, store: &Store) -> Vec<Figure> {
        let flag = |is_set: bool| f64::from(u8::from(is_set));
        let mut gauges = vec![(
            "millrace_object_store_failing",
            "1 while this broker's latest request to the object store has failed",
            flag(store.last_failure().is_some()),
        )];
        let Some(schedule) = &self.backups.settings.schedule else {
            return gauges;
        };
        let (metadata, seen) = (&self.backups.metadata, self.backups.observed.get(store));
        let (image, identity) = (metadata.image(), Some(store.identity()));
        let has_fault = seen.store_fault.is_some();
        let status = status::of(&image, identity, Some(schedule), seen, metadata.now_ms());
        let seconds = |time_ms: Option<i64>| time_ms.unwrap_or(0) as f64 / 1e3;
        gauges.extend([
            (
                "millrace_backup_interval_seconds",
                "Configured time between two points",
                schedule.interval.as_secs_f64(),
            ),
            (
                "millrace_backup_newest_point_timestamp_seconds",
                "Time of the newest point that can be restored, or 0",
                seconds(status.newest.map(|of| of.time_ms)),
            ),
            (
                "millrace_backup_newest_whole_point_timestamp_seconds",
                "Time of the newest point without a log that is behind, or 0",
                seconds(status.newest_whole.map(|of| of.time_ms)),
            ),
            (
                "millrace_backup_oldest_point_timestamp_seconds",
                "Time of the oldest point of the window, or 0",
                seconds(status.oldest.map(|of| of.time_ms)),
            ),
            (
                "millrace_backup_last_gap_timestamp_seconds",
                "End of the latest gap in the window, or 0",
                seconds(status.gaps.last().map(|gap| gap.to_ms)),
            ),
            (
                "millrace_backup_collided",
                "1 while a copy of this cluster writes to its timeline",
                flag(status.state == BackupState::Collided),
            ),
            (
                "millrace_backup_logs_behind",
                "On the controller: logs that the last point has as of an earlier time",
                status.behind_count as f64,
            ),
            (
                "millrace_backup_logs_incomplete",
                "On the controller: logs whose older part is still being uploaded",
                status.incomplete_count as f64,
            ),
            (
                "millrace_backup_sweep_failing",
                "On the controller: 1 while expired objects cannot be deleted",
                flag(has_fault),
            ),
        ]);
        gauges
    }
}
