//! Metrics of certificates, logins and denials.

use api::metric;
use broker_net::PendingLogins;
use broker_net::tls::Status;
use broker_runtime::telemetry::Telemetry;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::{ConstCounter, Counter};
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::ConstGauge;

use super::Listeners;

#[derive(Default)]
pub(crate) struct Metrics {
    pub(crate) logins_failed: Family<[(&'static str, String); 1], Counter>,
    pub(crate) denied: Counter,
    pub(crate) audit_dropped: Counter,
    pub(crate) sessions_evicted: Counter,
}

#[derive(Debug)]
struct Evictions {
    sessions: Counter,
}

#[derive(Debug)]
struct Certificates(Listeners);

impl Metrics {
    pub(crate) fn register(&self, telemetry: &Telemetry, listeners: &Listeners) {
        telemetry.register_named(|registry| {
            registry.register(
                metric::LOGINS_FAILED,
                "Logins that were refused",
                self.logins_failed.clone(),
            );
            registry.register(
                metric::ACCESS_DENIED,
                "Operations that an ACL, a permission or a role denied",
                self.denied.clone(),
            );
            registry.register(
                metric::AUDIT_EVENTS_DROPPED,
                "Audit events that were not written",
                self.audit_dropped.clone(),
            );
            registry.register_collector(Box::new(Certificates(listeners.clone())));
            let sessions = self.sessions_evicted.clone();
            registry.register_collector(Box::new(Evictions { sessions }));
        });
    }
}

impl Collector for Evictions {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let help = "Pending logins and console sessions that were ended to make room for new ones";
        let mut family =
            encoder.encode_descriptor(metric::LOGINS_EVICTED, help, None, MetricType::Counter)?;
        for (stage, count) in [
            ("pending", PendingLogins::evicted()),
            ("console", self.sessions.get()),
        ] {
            ConstCounter::new(count).encode(family.encode_family(&[("stage", stage)])?)?;
        }
        Ok(())
    }
}

impl Collector for Certificates {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let mut gauge = |name, help, value: fn(Status) -> i64| {
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            for (listener, tls) in self.0.with_tls() {
                ConstGauge::new(value(tls.status()))
                    .encode(family.encode_family(&[("listener", listener)])?)?;
            }
            Ok(())
        };
        gauge(
            metric::CERTIFICATE_EXPIRY_TIMESTAMP,
            "When the certificate in use expires",
            |status| status.certificate.not_after,
        )?;
        gauge(
            metric::CERTIFICATE_UNUSABLE,
            "1 while the certificate files cannot be used, or the certificate has expired",
            |status| status.problem.is_some().into(),
        )
    }
}
