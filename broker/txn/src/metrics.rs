//! The count of ended transactions.

use api::metric;
use broker_coordinator_machine::txn::Outcome;
use broker_runtime::telemetry::Telemetry;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;

/// Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Metrics {
    ended: Family<[(&'static str, &'static str); 1], Counter>,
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
        });
    }

    pub(crate) fn count(&self, outcome: Outcome) {
        self.ended.get_or_create(&labels(outcome)).inc();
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
