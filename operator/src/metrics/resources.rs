//! Series about single resources, read from the watches' stores at each scrape. A deleted resource
//! therefore has none, however it went.

use std::collections::BTreeMap;
use std::fmt;

use crds::condition::READY;
use kube::{Resource, ResourceExt};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use super::objectives;
use crate::drift::Resources;
use crate::status::Kind;
use crate::watch::Watched;

#[cfg(test)]
mod tests;

/// The stores are empty on an operator that does not lead.
impl Collector for Resources {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut ready = BTreeMap::new();
        readiness(&self.clusters, &mut ready);
        readiness(&self.topics, &mut ready);
        readiness(&self.queues, &mut ready);
        readiness(&self.exchanges, &mut ready);
        readiness(&self.groups, &mut ready);
        let mut family = encoder.encode_descriptor(
            "millrace_resource_ready",
            "1 while the resource's Ready condition holds",
            None,
            MetricType::Gauge,
        )?;
        for (labels, ready) in &ready {
            ConstGauge::new(i64::from(*ready)).encode(family.encode_family(labels)?)?;
        }
        let groups = self.groups.store.state();
        objectives::encode(groups.iter().filter_map(|g| g.valid()), &mut encoder)
    }
}

impl fmt::Debug for Resources {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Resources").finish_non_exhaustive()
    }
}

/// A `Ready` condition of an earlier generation does not count.
fn readiness<K: Kind>(kind: &Watched<K>, all: &mut BTreeMap<[(&'static str, String); 3], bool>) {
    for object in kind.store.state() {
        let generation = object.meta().generation;
        let ready = object
            .conditions()
            .iter()
            .any(|c| c.type_ == READY && c.status == "True" && c.observed_generation == generation);
        let labels = [
            ("kind", K::kind(&()).into_owned()),
            ("namespace", object.namespace().unwrap_or_default()),
            ("name", object.name_any()),
        ];
        all.insert(labels, ready);
    }
}
