//! The progress of moves. Only the controller exports it.

use std::fmt;
use std::sync::Arc;

use broker_metadata as metadata;
use broker_runtime::telemetry::Telemetry;
use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;

use super::report::{self, Progress};

pub(super) fn register(
    telemetry: &Telemetry,
    metadata: metadata::Handle,
    progress: Arc<Mutex<Progress>>,
) {
    let moves = Moves { metadata, progress };
    telemetry.register_named(|registry| registry.register_collector(Box::new(moves)));
}

struct Moves {
    metadata: metadata::Handle,
    progress: Arc<Mutex<Progress>>,
}

impl fmt::Debug for Moves {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Moves")
    }
}

impl Collector for Moves {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        if self.metadata.active_controller() != Some(self.metadata.this_broker()) {
            return Ok(());
        }
        let progress = self.progress.lock().clone();
        let started = ConstCounter::new(progress.moves_started);
        let status = report::status(&self.metadata.image(), progress);
        let gauges = [
            (
                "millrace_rebalance_moves_left",
                "Moves that the controller has planned and not completed",
                status.moves_left as u64,
            ),
            (
                "millrace_rebalance_bytes_left",
                "Bytes of partitions that those moves still have to copy",
                status.bytes_left,
            ),
            (
                "millrace_rebalance_blocked",
                "Reasons for which moves cannot start",
                status.blocked.len() as u64,
            ),
            (
                "millrace_brokers_cordoned",
                "Brokers that are being emptied",
                status.cordoned.len() as u64,
            ),
        ];
        for (name, help, value) in gauges {
            let gauge = ConstGauge::new(i64::try_from(value).unwrap_or(i64::MAX));
            gauge.encode(encoder.encode_descriptor(name, help, None, MetricType::Gauge)?)?;
        }
        let (name, help) = (
            "millrace_rebalance_moves_started",
            "Moves that this broker has started as the controller",
        );
        started.encode(encoder.encode_descriptor(name, help, None, MetricType::Counter)?)
    }
}
