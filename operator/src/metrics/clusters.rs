//! The brokers and the roll of each `BrokerCluster`, from its status.

use std::fmt;

use crds::broker_cluster::{
    BrokerCluster, BrokerClusterStatus, CERTIFICATES_HEALTHY, Roll, RollPhase, Stop,
};
use crds::condition::MAJORITY_COLOCATED;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

#[cfg(test)]
mod tests;

/// A roll that has waited this long is not healthy. `MillraceRollBlocked` has the same threshold.
const WAIT_SECONDS_MAX: i64 = 600;

/// The values of one cluster's series.
#[derive(Debug, PartialEq, Eq)]
struct Figures {
    wanted: i64,
    ready: i64,
    roll_left: i64,
    roll_waiting_seconds: i64,
    roll_is_healthy: bool,
    has_certificate_problem: bool,
    has_colocated_majority: bool,
    is_stopped: bool,
}

type Value = fn(&Figures) -> i64;

const GAUGES: [(&str, &str, Value); 8] = [
    (
        "millrace_cluster_brokers_wanted",
        "Brokers that should run now",
        |figures| figures.wanted,
    ),
    (
        "millrace_cluster_brokers_ready",
        "Brokers whose pod is ready",
        |figures| figures.ready,
    ),
    (
        "millrace_cluster_roll_brokers_left",
        "Brokers that the roll under way has not finished",
        |figures| figures.roll_left,
    ),
    (
        "millrace_cluster_roll_waiting_seconds",
        "Time for which the roll under way has waited",
        |figures| figures.roll_waiting_seconds,
    ),
    (
        "millrace_cluster_roll_healthy",
        "1 while a roll makes progress and no other broker is down",
        |figures| figures.roll_is_healthy.into(),
    ),
    (
        "millrace_cluster_certificate_problem",
        "1 while a certificate, or a Secret that should hold one, cannot be used",
        |figures| figures.has_certificate_problem.into(),
    ),
    (
        "millrace_cluster_majority_colocated",
        "1 while one node or zone has a majority of the voters, of a shard or of a partition",
        |figures| figures.has_colocated_majority.into(),
    ),
    (
        "millrace_cluster_stopped",
        "1 while the cluster stops, is stopped, or starts again",
        |figures| figures.is_stopped.into(),
    ),
];

/// `now` is in seconds since 1970.
pub(super) fn encode<'a>(
    clusters: impl Iterator<Item = &'a BrokerCluster>,
    now: i64,
    encoder: &mut DescriptorEncoder<'_>,
) -> fmt::Result {
    let mut all = Vec::new();
    for cluster in clusters {
        let metadata = &cluster.metadata;
        let labels = [
            ("namespace", metadata.namespace.as_deref().unwrap_or("")),
            ("cluster", metadata.name.as_deref().unwrap_or("")),
        ];
        if let Some(status) = &cluster.status {
            all.push((labels, figures(cluster.spec.replicas, status, now)));
        }
    }
    for (name, help, value) in GAUGES {
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
        for (labels, figures) in &all {
            ConstGauge::new(value(figures)).encode(family.encode_family(labels)?)?;
        }
    }
    Ok(())
}

fn figures(replicas: i32, status: &BrokerClusterStatus, now: i64) -> Figures {
    let roll = status.roll.as_ref();
    let active = roll.filter(|roll| matches!(roll.phase, RollPhase::Rolling | RollPhase::Blocked));
    let since = active.and_then(|roll| roll.waiting_since.as_ref());
    let waiting = since.map_or(0, |since| (now - since.0.as_second()).max(0));
    // The StatefulSet's size, which is above the spec's during a scale-in.
    let size = roll.map_or(replicas, |roll| roll.total);
    let is_down = status.stop.as_ref().is_some_and(Stop::is_down);
    Figures {
        wanted: if is_down { 0 } else { size.into() },
        is_stopped: status.stop.is_some(),
        ready: status.ready_replicas.unwrap_or_default().into(),
        roll_left: active.map_or(0, |roll| i64::from(roll.total) - i64::from(roll.done)),
        roll_waiting_seconds: waiting,
        roll_is_healthy: waiting < WAIT_SECONDS_MAX
            && active.is_some_and(|roll| explains_every_absence(roll, status)),
        has_certificate_problem: (status.conditions.iter())
            .any(|c| c.type_ == CERTIFICATES_HEALTHY && c.reason == "Unusable"),
        has_colocated_majority: (status.conditions.iter()).any(|c| c.type_ == MAJORITY_COLOCATED),
    }
}

/// Whether all brokers are ready, apart from the one that is being restarted. A blocked roll is not restarting one:
/// its pod has not been deleted yet, or cannot start.
fn explains_every_absence(roll: &Roll, status: &BrokerClusterStatus) -> bool {
    let current = roll.current.as_ref().map(|restart| &restart.pod);
    let restarting = current.filter(|_| roll.phase == RollPhase::Rolling);
    let brokers = status.brokers.iter();
    let others = brokers.filter(|broker| broker.ready && Some(&broker.pod) != restarting);
    let present = others.count() + usize::from(restarting.is_some());
    usize::try_from(roll.total).is_ok_and(|total| present >= total)
}
