//! Series about single resources, read from the watches' stores at each scrape. A deleted resource
//! therefore has none, however it went.

use std::collections::BTreeMap;
use std::fmt;

use crds::broker_cluster::RESTORE_HELD;
use crds::condition::{
    DEGRADED, DRIFTED, PAUSED, PROGRESSING, READY, RECONCILING, STALLED, STOPPED,
};
use k8s_openapi::jiff::Timestamp;
use kube::{Resource, ResourceExt};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use super::{clusters, objectives};
use crate::drift::Resources;
use crate::status::Kind;
use crate::watch::Watched;

#[cfg(test)]
mod tests;

/// Conditions that are not true of a settled, healthy resource. Such a resource therefore has one series only.
const ABNORMAL: [&str; 8] = [
    RECONCILING,
    STALLED,
    PROGRESSING,
    DEGRADED,
    PAUSED,
    DRIFTED,
    STOPPED,
    RESTORE_HELD,
];

/// Values by their labels.
type Series = BTreeMap<Vec<(&'static str, String)>, i64>;

#[derive(Default)]
struct Conditions {
    ready: Series,
    seconds: Series,
}

/// The stores are empty on an operator that does not lead.
impl Collector for Resources {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let now = Timestamp::now().as_second();
        let mut conditions = Conditions::default();
        conditions.add(&self.clusters, now);
        conditions.add(&self.topics, now);
        conditions.add(&self.queues, now);
        conditions.add(&self.exchanges, now);
        conditions.add(&self.groups, now);
        conditions.add(&self.users, now);
        conditions.add(&self.schemas, now);
        conditions.add(&self.contracts, now);
        conditions.add(&self.backups, now);
        conditions.add(&self.restores, now);
        conditions.add(&self.links, now);
        conditions.encode(&mut encoder)?;
        let all = self.clusters.store.state();
        clusters::encode(all.iter().filter_map(|c| c.valid()), now, &mut encoder)?;
        let groups = self.groups.store.state();
        let groups = groups.iter().filter_map(|g| g.valid());
        objectives::encode(groups, &self.clusters.store, &mut encoder)
    }
}

impl fmt::Debug for Resources {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Resources").finish_non_exhaustive()
    }
}

impl Conditions {
    /// A `Ready` condition of an earlier generation does not count. `now` is in seconds since 1970.
    fn add<K: Kind>(&mut self, kind: &Watched<K>, now: i64) {
        for object in kind.store.state() {
            let labels = vec![
                ("kind", K::kind(&()).into_owned()),
                ("namespace", object.namespace().unwrap_or_default()),
                ("name", object.name_any()),
            ];
            let mut ready = false;
            for condition in object.conditions().iter().filter(|c| c.status == "True") {
                ready |= condition.type_ == READY
                    && condition.observed_generation == object.meta().generation;
                if ABNORMAL.contains(&condition.type_.as_str()) {
                    let mut labels = labels.clone();
                    labels.push(("condition", condition.type_.clone()));
                    labels.push(("reason", condition.reason.clone()));
                    let since = condition.last_transition_time.0.as_second();
                    self.seconds.insert(labels, (now - since).max(0));
                }
            }
            self.ready.insert(labels, ready.into());
        }
    }

    fn encode(&self, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
        for (name, help, series) in [
            (
                "millrace_resource_ready",
                "1 while the resource's Ready condition holds",
                &self.ready,
            ),
            (
                "millrace_resource_condition_seconds",
                "Time for which an abnormal condition of the resource has been true",
                &self.seconds,
            ),
        ] {
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            for (labels, value) in series {
                ConstGauge::new(*value).encode(family.encode_family(labels)?)?;
            }
        }
        Ok(())
    }
}
