//! How long reconciles have been running. The histogram of durations shows nothing of one that never ends.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use tokio::time::Instant;

#[cfg(test)]
mod tests;

/// The starts of the reconciles under way, by kind. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(super) struct Running(Arc<Mutex<BTreeMap<String, Vec<Instant>>>>);

/// One reconcile. It counts as running until this is dropped.
#[must_use]
pub(crate) struct Reconcile {
    running: Running,
    kind: String,
    start: Instant,
}

impl Running {
    pub(super) fn begin(&self, kind: &str) -> Reconcile {
        let start = Instant::now();
        self.starts()
            .entry(kind.to_owned())
            .or_default()
            .push(start);
        Reconcile {
            running: self.clone(),
            kind: kind.to_owned(),
            start,
        }
    }

    fn starts(&self) -> MutexGuard<'_, BTreeMap<String, Vec<Instant>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Reconcile {
    fn drop(&mut self) {
        if let Some(starts) = self.running.starts().get_mut(&self.kind)
            && let Some(position) = starts.iter().position(|start| *start == self.start)
        {
            starts.swap_remove(position);
        }
    }
}

impl Collector for Running {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut family = encoder.encode_descriptor(
            "millrace_operator_reconcile_running_seconds",
            "Age of the oldest reconcile under way, or 0",
            None,
            MetricType::Gauge,
        )?;
        for (kind, starts) in &*self.starts() {
            let oldest = starts.iter().min();
            let age = oldest.map_or(0.0, |start| start.elapsed().as_secs_f64());
            ConstGauge::new(age).encode(family.encode_family(&[("kind", kind.as_str())])?)?;
        }
        Ok(())
    }
}
