//! The metrics of links. Only the controller reports them.

use std::sync::atomic::AtomicU64;

use api::admin::{LinkState, LinkStatus};
use api::metric;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

type Labels = [(&'static str, String); 1];

/// Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct LinkMetrics {
    lag: Family<Labels, Gauge<f64, AtomicU64>>,
    remaining: Family<Labels, Gauge>,
    stopped: Family<Labels, Gauge>,
    paused: Family<Labels, Gauge>,
    failing: Family<Labels, Gauge>,
}

impl LinkMetrics {
    pub(super) fn register(registry: &mut Registry) -> Self {
        let metrics = Self::default();
        registry.register(
            metric::LINK_LAG_SECONDS,
            "Age of the newest observation of the source that is wholly copied",
            metrics.lag.clone(),
        );
        let counts = [
            (
                metric::LINK_REMAINING_RECORDS,
                "Records or messages of the source that are not here yet",
                &metrics.remaining,
            ),
            (
                metric::LINK_STOPPED,
                "Topics or virtual hosts of the link that have stopped",
                &metrics.stopped,
            ),
            (
                metric::LINK_PAUSED,
                "1 while the link is paused",
                &metrics.paused,
            ),
            (
                metric::LINK_UNREACHABLE,
                "1 while the link cannot reach its source or lacks its credentials",
                &metrics.failing,
            ),
        ];
        for (name, help, family) in counts {
            registry.register(name, help, family.clone());
        }
        metrics
    }

    pub fn set(&self, name: &str, status: &LinkStatus) {
        let labels = labels(name);
        // A promoted link copies nothing, so it has no lag that could raise an alert.
        let is_promoted = status.state == LinkState::Promoted;
        if let Some(seconds) = status.lag_seconds.filter(|_| !is_promoted) {
            self.lag.get_or_create(&labels).set(seconds);
        } else {
            self.lag.remove(&labels);
        }
        let members = status.members.iter();
        let stopped = members.filter(|of| of.state == LinkState::Stopped).count();
        let is_failing = matches!(
            status.state,
            LinkState::Unreachable | LinkState::NeedsCredentials
        );
        for (family, value) in [
            (&self.remaining, status.remaining),
            (&self.stopped, stopped as u64),
            (&self.paused, u64::from(status.state == LinkState::Paused)),
            (&self.failing, u64::from(is_failing)),
        ] {
            let value = i64::try_from(value).unwrap_or(i64::MAX);
            family.get_or_create(&labels).set(value);
        }
    }

    pub fn remove(&self, name: &str) {
        let labels = labels(name);
        self.lag.remove(&labels);
        for family in self.counts() {
            family.remove(&labels);
        }
    }

    /// Removes the links of both kinds. It is for a broker that has ceased to be the controller.
    pub fn clear(&self) {
        self.lag.clear();
        self.counts().into_iter().for_each(Family::clear);
    }

    fn counts(&self) -> [&Family<Labels, Gauge>; 4] {
        [&self.remaining, &self.stopped, &self.paused, &self.failing]
    }
}

/// A link's name has no character that a label must escape.
fn labels(name: &str) -> Labels {
    [("link", name.to_owned())]
}
