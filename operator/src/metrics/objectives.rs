//! How far behind groups may be, as the alert rules read it: a series for each topic that a ConsumerGroup
//! declares, so that a rule knows which topics count.

use std::collections::BTreeMap;

use crds::broker_cluster::BrokerCluster;
use crds::consumer_group::{ConsumerGroup, Slo};
use kube::ResourceExt;
use kube::runtime::reflector::{ObjectRef, Store};
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use crate::parsed::Parsed;

/// The alert rules have the same default for groups without an objective.
const STALLED_SECONDS: f64 = 600.0;

/// By the cluster's namespace and name, as in the brokers' series, and by group id.
type Groups<'a> = BTreeMap<(&'a str, &'a str, &'a str), &'a ConsumerGroup>;

pub(super) fn encode<'a>(
    groups: impl Iterator<Item = &'a ConsumerGroup>,
    clusters: &Store<Parsed<BrokerCluster>>,
    encoder: &mut DescriptorEncoder<'_>,
) -> std::fmt::Result {
    // Of two resources for one group the older one counts, as in the reconcile.
    let mut by_age: Vec<_> = groups.filter(|g| is_allowed(g, clusters)).collect();
    by_age.sort_by_cached_key(|group| (group.creation_timestamp().map(|t| t.0), group.uid()));
    let mut all = Groups::new();
    for group in by_age {
        let namespace = group.metadata.namespace.as_deref().unwrap_or_default();
        let cluster = &group.spec.cluster_ref;
        all.entry((cluster.namespace_or(namespace), &cluster.name, group.id()))
            .or_insert(group);
    }
    gauges(
        encoder,
        "millrace_group_slo_lag_seconds",
        "Greatest lag in time that a ConsumerGroup allows",
        &all,
        |slo| slo.max_lag_time.map(crds::duration::Duration::as_secs_f64),
    )?;
    gauges(
        encoder,
        "millrace_group_slo_lag_records",
        "Greatest lag in records, over all of its topics, that a ConsumerGroup allows",
        &all,
        |slo| slo.max_lag_records,
    )?;
    gauges(
        encoder,
        "millrace_group_slo_retention_used_ratio",
        "Greatest share of a topic's retention that a ConsumerGroup lets an unread record use",
        &all,
        |slo| {
            slo.max_retention_used_percent
                .map(|percent| f64::from(percent) / 100.0)
        },
    )?;
    gauges(
        encoder,
        "millrace_group_slo_dead_letter_seconds",
        "Greatest age of a dead letter that a ConsumerGroup allows",
        &all,
        |slo| {
            slo.max_dead_letter_age
                .map(crds::duration::Duration::as_secs_f64)
        },
    )?;
    gauges(
        encoder,
        "millrace_group_slo_stalled_seconds",
        "Longest time with lag and without a commit that a ConsumerGroup allows",
        &all,
        |slo| {
            Some(
                slo.max_stall_time
                    .map_or(STALLED_SECONDS, crds::duration::Duration::as_secs_f64),
            )
        },
    )
}

/// A resource must not set the objectives of a cluster that refuses its namespace.
fn is_allowed(group: &ConsumerGroup, clusters: &Store<Parsed<BrokerCluster>>) -> bool {
    let own = group.metadata.namespace.as_deref().unwrap_or_default();
    let target = &group.spec.cluster_ref;
    let namespace = target.namespace_or(own);
    namespace == own
        || clusters
            .get(&ObjectRef::new(&target.name).within(namespace))
            .is_some_and(|cluster| cluster.valid().is_some_and(|c| c.allows_namespace(own)))
}

fn gauges<N>(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    all: &Groups<'_>,
    allowed: impl Fn(&Slo) -> Option<N>,
) -> std::fmt::Result
where
    N: Copy,
    ConstGauge<N>: EncodeMetric,
{
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
    for (&(namespace, cluster, id), group) in all {
        let Some(allowed) = group.spec.slo.as_ref().and_then(&allowed) else {
            continue;
        };
        for topic in &group.spec.topics {
            let labels = [
                ("namespace", namespace),
                ("cluster", cluster),
                ("group", id),
                ("topic", topic.as_str()),
            ];
            ConstGauge::new(allowed).encode(family.encode_family(&labels)?)?;
        }
    }
    Ok(())
}
