//! Counts the reads from the object store, and logs their failures.

use std::collections::HashMap;
use std::sync::Weak;
use std::time::Duration;

use broker_runtime::telemetry::Telemetry;
use model::TopicPartition;
use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::{MetricType, counter::Counter, gauge::ConstGauge};
use tokio::time::Instant;

use super::Remote;

/// The same failure is logged once in this time.
const LOG_INTERVAL: Duration = Duration::from_secs(30);
/// Different failures that are logged in one interval.
const LOGGED_MAX: usize = 16;

#[derive(Debug, Default)]
pub(super) struct Metrics {
    pub(super) read_bytes: Counter,
    pub(super) loaded_bytes: Counter,
    errors: Counter,
    logged: Mutex<HashMap<String, Instant>>,
}

#[derive(Debug)]
struct CacheSize(Weak<Remote>);

impl Metrics {
    pub(super) fn register(&self, telemetry: &Telemetry, remote: Weak<Remote>) {
        telemetry.register("tiering", |registry| {
            registry.register(
                "read_bytes",
                "Bytes of batches that readers got from the object store",
                self.read_bytes.clone(),
            );
            registry.register(
                "loaded_bytes",
                "Bytes of blocks that were downloaded for readers",
                self.loaded_bytes.clone(),
            );
            registry.register(
                "read_errors",
                "Reads of tiered records that failed",
                self.errors.clone(),
            );
            registry.register_collector(Box::new(CacheSize(remote)));
        });
    }

    pub(super) fn failed(&self, partition: TopicPartition, why: &str) {
        self.errors.inc();
        let (mut logged, now) = (self.logged.lock(), Instant::now());
        logged.retain(|_, at| now < *at + LOG_INTERVAL);
        if logged.len() < LOGGED_MAX && !logged.contains_key(why) {
            logged.insert(why.to_owned(), now);
            tracing::warn!(%partition, error = why, "tiered records cannot be read");
        }
    }
}

impl Collector for CacheSize {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let bytes = self.0.upgrade().map_or(0, |remote| remote.cached_bytes());
        let help = "Memory of the blocks, footers and manifests that are kept for readers";
        let gauge = encoder.encode_descriptor("cache_bytes", help, None, MetricType::Gauge)?;
        ConstGauge::new(i64::try_from(bytes).unwrap_or(i64::MAX)).encode(gauge)
    }
}
