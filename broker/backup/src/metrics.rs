//! The metrics of a broker with an object store.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use archive::Store;
use broker_partition::tier::Remote;
use broker_runtime::telemetry::Telemetry;
use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use tokio::time::Instant;

use crate::consolidator::Backlog;
use crate::participant::{Counts, Participant};
use crate::{Backups, status};

pub(crate) fn register(telemetry: &Telemetry, backups: Backups, participant: &Participant) {
    let figures = Figures {
        backups,
        counts: participant.counts(),
        backlog: participant.backlog(),
        remote: participant.remote(),
    };
    telemetry.register_named(|registry| registry.register_collector(Box::new(figures)));
}

struct Figures {
    backups: Backups,
    counts: Arc<Counts>,
    backlog: Arc<Mutex<Backlog>>,
    remote: Arc<Remote>,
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
        for (name, help, value) in self.gauges(store).into_iter().chain(self.tiering()) {
            let gauge = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            ConstGauge::new(value).encode(gauge)?;
        }
        Ok(())
    }
}

impl Figures {
    fn counters(&self, store: &Store) -> [Figure; 8] {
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
            (
                "millrace_tiering_failures",
                "Uploads and copies of tiered partitions that failed",
                self.backlog.lock().failures as f64,
            ),
        ]
    }

    /// Each is of the tiered partitions that this broker leads.
    fn tiering(&self) -> [Figure; 4] {
        let backlog = self.backlog.lock();
        let stalled = backlog.stalled(Instant::now()).unwrap_or_default();
        [
            (
                "millrace_tiering_stored_bytes",
                "Size of the slabs of the tiered partitions that this broker leads",
                backlog.tiered_bytes() as f64,
            ),
            (
                "millrace_tiering_waiting_bytes",
                "Size of the records of those partitions whose upload is due",
                backlog.waiting_bytes as f64,
            ),
            (
                "millrace_tiering_stalled_seconds",
                "Longest time for which one of those partitions has waited for an upload or a copy without progress",
                stalled.as_secs_f64(),
            ),
            (
                "millrace_tiering_inherited_partitions",
                "Those partitions that still read objects of an earlier timeline",
                backlog.inherited_partitions() as f64,
            ),
        ]
    }

    /// Every broker exports the window, so that it is still known while the cluster has no controller.
    fn gauges(&self, store: &Store) -> Vec<Figure> {
        let flag = |is_set: bool| f64::from(u8::from(is_set));
        let (metadata, seen) = (&self.backups.metadata, self.backups.observed.get(store));
        let (image, identity) = (metadata.image(), Some(store.identity()));
        let mut gauges = vec![
            (
                "millrace_tiering_unreadable",
                "1 while tiered records that this broker was asked for are missing or damaged",
                flag(self.remote.damage(&image).is_some()),
            ),
            (
                "millrace_object_store_failing",
                "1 while this broker's latest request to the object store has failed",
                flag(store.last_failure().is_some()),
            ),
        ];
        let schedule = self.backups.settings.schedule.as_ref();
        if schedule.is_some() || status::has_tiered(&image) {
            let timeline = status::timeline_in(&image, identity);
            let last_damage = self.backups.verification.lock().last_damage.clone();
            gauges.extend([
                (
                    "millrace_backup_last_damage_timestamp_seconds",
                    "On the controller: the last time at which an object was found missing or damaged, or 0",
                    last_damage.map_or(0.0, |(_, time_ms)| time_ms as f64 / 1e3),
                ),
                (
                    "millrace_backup_collided",
                    "1 while a copy of this cluster writes to its timeline",
                    flag(timeline.is_some_and(|of| of.has_collided)),
                ),
                (
                    "millrace_backup_sweep_failing",
                    "On the controller: 1 while expired objects cannot be deleted",
                    flag(seen.store_fault.is_some()),
                ),
            ]);
        }
        let Some(schedule) = schedule else {
            return gauges;
        };
        let status = status::of(
            &image,
            identity,
            Some(schedule),
            seen,
            crate::clock::now_ms(metadata),
        );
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
                "millrace_backup_logs_behind",
                "On the controller: logs that the last point has as of an earlier time",
                status.behind_count as f64,
            ),
            (
                "millrace_backup_logs_incomplete",
                "On the controller: logs whose older part is still being uploaded",
                status.incomplete_count as f64,
            ),
        ]);
        gauges
    }
}
