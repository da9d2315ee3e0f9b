//! The count of ended transactions, and the memory of transactional ids.

use api::metric;
use broker_coordinator_machine::txn::Outcome;
use broker_runtime::telemetry::Telemetry;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;

/// Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Metrics {
    ended: Family<[(&'static str, &'static str); 1], Counter>,
    memory_bytes: Gauge,
    limit_bytes: Gauge,
    evicted: Counter,
    refused: Counter,
}

/// One partition's part of the gauges of memory. Dropping it takes that part out.
pub(crate) struct Memory {
    metrics: Metrics,
    bytes: i64,
    limit_bytes: i64,
}

impl Metrics {
    pub(crate) fn register(&self, telemetry: &Telemetry) {
        // Each series starts at 0, so that a rule sees the first increase.
        for outcome in [
            Outcome::Committed,
            Outcome::Aborted,
            Outcome::Fenced,
            Outcome::TimedOut,
        ] {
            self.ended.get_or_create(&labels(outcome)).inc_by(0);
        }
        telemetry.register_named(|registry| {
            let help = "Transactions that the coordinators of this broker have ended";
            registry.register(metric::TRANSACTIONS_ENDED, help, self.ended.clone());
            registry.register(
                metric::TRANSACTION_MEMORY_BYTES,
                "Memory of the transactional ids that this broker coordinates",
                self.memory_bytes.clone(),
            );
            registry.register(
                metric::TRANSACTION_MEMORY_LIMIT_BYTES,
                "The shares of millrace.transaction.bytes of the partitions that this broker leads",
                self.limit_bytes.clone(),
            );
            registry.register(
                metric::TRANSACTION_IDS_EVICTED,
                "Transactional ids that expired early for lack of memory",
                self.evicted.clone(),
            );
            registry.register(
                metric::TRANSACTION_REQUESTS_REFUSED,
                "Requests of transactional producers that were refused for lack of memory",
                self.refused.clone(),
            );
        });
    }

    /// Logs the first eviction, and then each time that the count has doubled.
    pub(crate) fn count_eviction(&self) {
        let count = self.evicted.inc() + 1;
        if count.is_power_of_two() {
            tracing::warn!(
                count,
                "transactional ids expire before transactional.id.expiration.ms; raise millrace.transaction.bytes"
            );
        }
    }

    /// Logs as [`Self::count_eviction`] does.
    pub(crate) fn count_refusal(&self) {
        let count = self.refused.inc() + 1;
        if count.is_power_of_two() {
            tracing::warn!(
                count,
                "transactional producers are refused for lack of memory; raise millrace.transaction.bytes"
            );
        }
    }

    pub(crate) fn count(&self, outcome: Outcome) {
        self.ended.get_or_create(&labels(outcome)).inc();
    }
}

impl Memory {
    pub(crate) fn new(metrics: &Metrics, limit_bytes: usize) -> Self {
        let limit_bytes = i64::try_from(limit_bytes).unwrap_or(i64::MAX);
        metrics.limit_bytes.inc_by(limit_bytes);
        Self {
            metrics: metrics.clone(),
            bytes: 0,
            limit_bytes,
        }
    }

    pub(crate) fn set(&mut self, bytes: usize) {
        let bytes = i64::try_from(bytes).unwrap_or(i64::MAX);
        self.metrics.memory_bytes.inc_by(bytes - self.bytes);
        self.bytes = bytes;
    }
}

impl Drop for Memory {
    fn drop(&mut self) {
        self.set(0);
        self.metrics.limit_bytes.dec_by(self.limit_bytes);
    }
}

fn labels(outcome: Outcome) -> [(&'static str, &'static str); 1] {
    let name = match outcome {
        Outcome::Committed => "committed",
        Outcome::Aborted => "aborted",
        Outcome::Fenced => "fenced",
        Outcome::TimedOut => "timed_out",
    };
    [("outcome", name)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_gauges_of_memory_follow_the_partitions_that_the_broker_leads() {
        let metrics = Metrics::default();
        let gauges = || (metrics.memory_bytes.get(), metrics.limit_bytes.get());
        let (mut first, mut second) = (Memory::new(&metrics, 100), Memory::new(&metrics, 100));
        first.set(70);
        second.set(30);
        second.set(20);
        assert_eq!(gauges(), (90, 200));
        drop(first);
        assert_eq!(gauges(), (20, 100));
    }
}
