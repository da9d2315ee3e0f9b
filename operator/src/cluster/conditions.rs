//! The conditions of a `BrokerCluster`. Pure.

use std::fmt::Display;

use api::admin::{self, Named};
use crds::broker_cluster::{BrokerClusterStatus, RollPhase};
use crds::condition::{AVAILABLE, DEGRADED, Finding, PAUSE, PAUSED, PROGRESSING, Summary};

use super::pass::Work;
use super::report::{NO_POD, first_of};
use super::{pods, retained, roll};

#[cfg(test)]
mod tests;

const STARTING: &str = "Starting";

pub(super) struct Observed<'a> {
    /// Up to date, except for its conditions.
    pub(super) status: &'a BrokerClusterStatus,
    /// Replicas of the StatefulSet.
    pub(super) replicas: i32,
    pub(super) seen: Option<&'a admin::Cluster>,
    pub(super) health: Option<&'a admin::Health>,
    /// A change is under way that may move replicas.
    pub(super) moving: bool,
}

/// `Ready`, `Reconciling` and `Stalled`. A stall comes first, then another fault, then the brokers' state.
pub(super) fn summary(
    faults: Vec<Summary>,
    state: Option<Summary>,
    work: &[Work],
    paused: bool,
) -> Summary {
    let (mut stalled, mut messages, mut failed) = (None, Vec::new(), None);
    for fault in faults {
        if let Summary::Stalled { reason, message } = fault {
            stalled.get_or_insert(reason);
            messages.push(message);
        } else {
            failed.get_or_insert(fault);
        }
    }
    if let Some(reason) = stalled {
        let message = first_of(&messages, "; ");
        return Summary::Stalled { reason, message };
    }
    let required = work.iter().find(|work| work.required);
    match (failed.or(state), required) {
        (None, _) => Summary::Reconciling {
            reason: PAUSED,
            message: format!("no broker is created while {PAUSE} is true"),
        },
        (Some(Summary::Ready { .. }), Some(work)) => Summary::Reconciling {
            reason: work.reason,
            message: work.message.clone(),
        },
        (Some(Summary::Ready { message, .. }), None) if paused => Summary::Ready {
            reason: PAUSED,
            message: format!("{message}; changes of the spec are not applied"),
        },
        (Some(summary), _) => summary,
    }
}

/// `work` has the roll too, unless that is idle or paused. Brokers that are not ready count as a change
/// only while they start, and not in a `degraded` cluster.
pub(super) fn progressing(summary: &Summary, work: &[Work], degraded: bool) -> Finding {
    let mut work: Vec<&Work> = work.iter().collect();
    work.sort_by_key(|work| !work.required);
    let messages: Vec<String> = work.iter().map(|work| work.message.clone()).collect();
    let (holds, reason, message) = match (work.first(), summary) {
        (Some(first), _) => (true, first.reason, messages.join("; ")),
        (None, Summary::Reconciling { reason, message }) => {
            (*reason != PAUSED && !degraded, *reason, message.clone())
        }
        (None, Summary::Stalled { reason, message }) => (false, reason.as_str(), message.clone()),
        (None, Summary::Ready { .. } | Summary::Stopped { .. }) => {
            (false, "Settled", "no change is under way".to_owned())
        }
    };
    finding(PROGRESSING, Some(holds), reason, message)
}

pub(super) fn paused() -> Finding {
    let message = format!("the operator applies no change while the annotation {PAUSE} is true");
    finding(PAUSED, Some(true), PAUSED, message)
}

/// `Available` and `Degraded` of a cluster whose brokers this reconcile has not looked at.
pub(super) fn unobserved(status: &BrokerClusterStatus) -> [Finding; 2] {
    let (holds, reason, message) = match status.replicas {
        None => (Some(false), STARTING, "no broker has been created"),
        Some(_) => (None, "NotObserved", "see the condition Ready"),
    };
    [AVAILABLE, DEGRADED].map(|kind| finding(kind, holds, reason, message.to_owned()))
}

/// True while a broker is ready and the metadata can change. Single partitions and queues are `Degraded`'s.
pub(super) fn available(observed: &Observed<'_>) -> Finding {
    let ready = observed.status.ready_replicas.unwrap_or_default();
    let (holds, reason, message) = match observed.seen.map(|seen| seen.controller) {
        _ if ready == 0 => (
            Some(false),
            "NoBrokerReady",
            "no broker is ready".to_owned(),
        ),
        None => (None, "BrokersUnreachable", "no broker answers".to_owned()),
        Some(None) => (
            Some(false),
            "NoController",
            "the metadata group has no leader".to_owned(),
        ),
        Some(Some(_)) => (Some(true), "Serving", format!("{ready} brokers serve")),
    };
    finding(AVAILABLE, holds, reason, message)
}

/// The one broker that a roll has stopped on purpose does not count, unless something stops serving.
pub(super) fn degraded(observed: &Observed<'_>) -> Finding {
    let status = observed.status;
    if status.stop.is_some() {
        let message = "the brokers are starting after a stop".to_owned();
        return finding(DEGRADED, Some(false), "Resuming", message);
    }
    let mut earlier = status.conditions.iter();
    let has_served = earlier.any(|c| c.type_ == DEGRADED && c.reason != STARTING);
    let is_complete = status.ready_replicas >= Some(observed.replicas);
    let mut problems = status.brokers.iter().filter_map(|b| b.problem.as_deref());
    let has_data = has_served || problems.any(|words| retained::id_in(words).is_some());
    if !has_data && !is_complete && observed.seen.is_none_or(|s| s.partitions.total == 0) {
        let message = "the brokers are starting for the first time".to_owned();
        return finding(DEGRADED, Some(false), STARTING, message);
    }
    let health = observed
        .health
        .cloned()
        .or_else(|| observed.seen.map(counted));
    let health = health.unwrap_or_default();
    let outages = [
        fault("PartitionsOffline", "offline partitions", &health.offline),
        fault(
            "QueuesUnavailable",
            "queues without a quorum or a broker",
            &health.queues_unavailable,
        ),
        fault(
            "UnderMinInSync",
            "partitions that refuse acks=all",
            &health.under_min_isr,
        ),
        fault(
            "DiskFull",
            "brokers that refuse writes for lack of disk space",
            &health.disks_full,
        ),
    ];
    let mut faults: Vec<(&str, String)> = outages.into_iter().flatten().collect();
    let down = down(observed);
    let roll = status
        .roll
        .as_ref()
        .filter(|r| r.phase == RollPhase::Rolling);
    let restarting = roll.and_then(|roll| pods::ordinal_of(&roll.current.as_ref()?.pod));
    let is_lost = status.brokers.iter().any(|b| b.lost_since.is_some());
    if let Some(roll) = roll
        && faults.is_empty()
        && !is_lost
        && down.iter().all(|(id, _)| Some(*id) == restarting)
    {
        return finding(DEGRADED, Some(false), "Rolling", roll::describe(roll));
    }
    if !down.is_empty() {
        let reason = if is_lost { "BrokerLost" } else { "BrokersDown" };
        let words: Vec<String> = down.into_iter().map(|(_, words)| words).collect();
        faults.push((reason, first_of(&words, "; ")));
    }
    let misplaced = fault(
        "PartitionsMisplaced",
        "partitions that break a zone rule or share a zone",
        &health.misplaced,
    );
    let weaknesses = [
        fault(
            "UnderReplicated",
            "under-replicated partitions",
            &health.under_replicated,
        ),
        fault(
            "QueuesDegraded",
            "queues that miss a member",
            &health.queues_degraded,
        ),
        misplaced.filter(|_| !observed.moving),
    ];
    faults.extend(weaknesses.into_iter().flatten());
    let messages: Vec<&str> = faults.iter().map(|(_, words)| words.as_str()).collect();
    let (holds, reason, message) = match faults.first() {
        Some((reason, _)) => (Some(true), *reason, messages.join("; ")),
        None if observed.seen.is_none() => (None, "BrokersUnreachable", "no broker answers".into()),
        None => (Some(false), "Healthy", "every replica is in sync".into()),
    };
    finding(DEGRADED, holds, reason, message)
}

/// The brokers that should serve and do not. One that is joining has not served yet.
fn down(observed: &Observed<'_>) -> Vec<(i32, String)> {
    let describe = |id: i32| {
        let pod = observed.status.brokers.iter().find(|b| b.id == id);
        let pod = pod.filter(|broker| broker.problem.as_deref() != Some(NO_POD));
        let registered = observed.seen.map(|s| s.brokers.iter().find(|b| b.id == id));
        let is_fenced = registered.flatten().is_some_and(|broker| broker.fenced);
        let state = match pod {
            _ if registered.is_some_and(|broker| broker.is_none()) => return None,
            None => "has no pod".to_owned(),
            Some(pod) if pod.ready && is_fenced => "is fenced".to_owned(),
            Some(pod) if pod.ready => return None,
            Some(pod) => (pod.problem.as_ref()).map_or_else(
                || "is not ready".to_owned(),
                |why| format!("is not ready: {why}"),
            ),
        };
        Some((id, format!("broker {id} {state}")))
    };
    (0..observed.replicas).filter_map(describe).collect()
}

/// Brokers of release 0.1.0 give counts and no names.
fn counted(seen: &admin::Cluster) -> admin::Health {
    let unnamed = |count| Named {
        count,
        first: Vec::new(),
    };
    admin::Health {
        offline: unnamed(seen.partitions.offline),
        under_min_isr: unnamed(seen.partitions.under_min_isr),
        under_replicated: unnamed(seen.partitions.under_replicated),
        ..admin::Health::default()
    }
}

fn fault<T: Display>(
    reason: &'static str,
    what: &str,
    named: &Named<T>,
) -> Option<(&'static str, String)> {
    match (named.count, named.first.len()) {
        (0, _) => None,
        (count, 0) => Some((reason, format!("{what}: {count}"))),
        _ => Some((reason, format!("{what}: {named}"))),
    }
}

fn finding(kind: &'static str, holds: Option<bool>, reason: &str, message: String) -> Finding {
    Finding {
        kind,
        holds,
        reason: reason.to_owned(),
        message,
    }
}
