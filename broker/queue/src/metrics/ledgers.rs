//! The figures of the ledgers that this broker leads, read when `/metrics` is.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::metric;
use machine::ledger::Outcome;
use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use tokio::sync::watch;

use crate::protocol::QueueId;
use crate::quorum::ledgers::writer::View;

#[derive(Clone, Default)]
pub(super) struct Ledgers(pub(super) Arc<Mutex<BTreeMap<QueueId, watch::Receiver<Arc<View>>>>>);

type Figure = fn(&View) -> u64;

const GAUGES: [(&str, &str, Figure); 7] = [
    (metric::LEDGER_RECEIPTS, "Receipts that count.", |view| {
        view.ledger.horizon.receipts()
    }),
    (
        metric::LEDGER_PENDING,
        "Admitted events without a receipt.",
        |view| view.ledger.pending,
    ),
    (
        metric::LEDGER_UNCERTAIN,
        "External effects that wait for a decision.",
        |view| view.ledger.uncertain.len() as u64,
    ),
    (
        metric::LEDGER_REFUSED,
        "Events in the consumer's .refused queue.",
        |view| view.refused,
    ),
    (
        metric::LEDGER_KEEP_SECONDS,
        "How long receipts are to be kept.",
        |view| view.ledger.terms.keep_ms.unsigned_abs() / 1_000,
    ),
    (
        metric::LEDGER_HORIZON_SECONDS,
        "How far back duplicates are found.",
        horizon_seconds,
    ),
    (
        metric::LEDGER_UNWRITTEN,
        "Records that the journal or the inbox does not have yet.",
        |view| (view.ledger.journal.unwritten.len() + view.ledger.inbox.unwritten.len()) as u64,
    ),
];

fn horizon_seconds(view: &View) -> u64 {
    let forgotten = view
        .ledger
        .horizon
        .forgotten_ms
        .map(|at_ms| crate::host::now_ms() - at_ms);
    forgotten
        .unwrap_or(i64::MAX)
        .clamp(0, view.ledger.terms.keep_ms.max(0))
        .unsigned_abs()
        / 1_000
}

impl std::fmt::Debug for Ledgers {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Ledgers")
    }
}

impl Ledgers {
    /// Drops the ledgers that this broker no longer leads.
    pub(super) fn in_force(&self) -> Vec<Arc<View>> {
        let mut all = self.0.lock();
        all.retain(|_, views| views.has_changed().is_ok());
        all.values()
            .map(|views| views.borrow().clone())
            .filter(|view| view.ledger.terms.is_in_force)
            .collect()
    }
}

impl Collector for Ledgers {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let views = self.in_force();
        if views.is_empty() {
            return Ok(());
        }
        let label = |view: &View| ("consumer", view.ledger.terms.consumer.clone());
        for (name, help, figure) in GAUGES {
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            for view in &views {
                ConstGauge::new(figure(view).cast_signed())
                    .encode(family.encode_family(&[label(view)])?)?;
            }
        }
        let mut family = encoder.encode_descriptor(
            metric::LEDGER_OUTCOMES,
            "Events by outcome.",
            None,
            MetricType::Counter,
        )?;
        for view in &views {
            for (outcome, count) in Outcome::ALL.into_iter().zip(view.ledger.journal.counts) {
                ConstCounter::new(count).encode(
                    family
                        .encode_family(&[label(view), ("outcome", outcome.as_str().to_owned())])?,
                )?;
            }
        }
        let help = "Outcomes that found no room in the journal's backlog.";
        let mut family = encoder.encode_descriptor(
            metric::LEDGER_JOURNAL_DROPPED,
            help,
            None,
            MetricType::Counter,
        )?;
        for view in &views {
            ConstCounter::new(view.ledger.journal.dropped)
                .encode(family.encode_family(&[label(view)])?)?;
        }
        Ok(())
    }
}
