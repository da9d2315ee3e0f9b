//! Writes what was observed of the pods and brokers into the status. Sends no request.

use crds::broker_cluster::{ADMIN_PORT, BrokerClusterStatus, BrokerStatus, RollPhase};
use crds::condition::Summary;
use crds::topic::Health;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt;

use super::deployed::Deployed;
use super::loss::Losses;
use super::pass::Pass;
use super::view::View;
use super::{conditions, exposure, fault_names, pods, quorum, roll, trouble, upgrade};
use crate::directory::is_ready;
use crate::error::API_SERVER_REFUSED;

/// Items of a list that a message shows.
const SHOWN_MAX: usize = 8;

/// The problem of a broker whose pod does not exist.
pub(super) const NO_POD: &str = "it has no pod";

/// `losses` is absent if the nodes or volumes could not be read. Each broker then keeps its `lostSince`.
pub(super) fn brokers(
    pass: &mut Pass<'_>,
    view: &View,
    deployed: &Deployed,
    losses: Option<&Losses>,
) {
    let status = &mut pass.status;
    let broker = |pod: &Pod| {
        let id = pods::ordinal(pod)?;
        let before = status.brokers.iter().find(|broker| broker.id == id);
        let since = before.and_then(|broker| broker.lost_since.clone());
        let loss = losses.and_then(|losses| losses.get(&id));
        let trouble = || Some(trouble::of(pod, deployed.users_secret.as_deref())?.words);
        Some(BrokerStatus {
            id,
            pod: pod.name_any(),
            zone: pods::rack(pod),
            ready: is_ready(pod),
            problem: loss.map(|loss| loss.words.clone()).or_else(trouble),
            lost_since: match loss {
                Some(_) => since.or(Some(Time(pass.now))),
                None => since.filter(|_| losses.is_none() && !is_ready(pod)),
            },
        })
    };
    let mut brokers: Vec<BrokerStatus> = view.pods.iter().filter_map(broker).collect();
    let count = |n: usize| i32::try_from(n).unwrap_or(i32::MAX);
    let service = format!("{}.{}.svc", deployed.name, deployed.namespace);
    status.replicas = Some(count(brokers.len()));
    status.ready_replicas = Some(count(brokers.iter().filter(|b| b.ready).count()));
    add_missing(&mut brokers, &deployed.name, deployed.replicas);
    status.brokers = brokers;
    let cluster_id = pass.has_new_crds.then(|| deployed.cluster_id.clone());
    status.cluster_id = cluster_id.filter(|id| !id.is_empty());
    status.selector = Some(deployed.selector.clone());
    status.image.clone_from(&deployed.image);
    status.kafka_bootstrap = deployed.kafka_port.map(|port| format!("{service}:{port}"));
    status.amqp_address = deployed.amqp_port.map(|port| format!("{service}:{port}"));
    status.controller_id = view.seen.as_ref().and_then(|seen| seen.controller);
    status.health = view.seen.as_ref().map(|seen| Health {
        offline: count(seen.partitions.offline),
        under_min_in_sync: count(seen.partitions.under_min_isr),
        under_replicated: count(seen.partitions.under_replicated),
    });
}

/// Adds the brokers without a pod, and sorts all by id.
fn add_missing(brokers: &mut Vec<BrokerStatus>, cluster: &str, replicas: i32) {
    for id in 0..replicas {
        if brokers.iter().all(|broker| broker.id != id) {
            brokers.push(BrokerStatus {
                id,
                pod: format!("{cluster}-{id}"),
                zone: None,
                ready: false,
                problem: Some(NO_POD.to_owned()),
                lost_since: None,
            });
        }
    }
    brokers.sort_by_key(|broker| broker.id);
}

/// Sums up the brokers after all steps. `refusal` is why the API server does not create a missing pod.
pub(super) fn state(
    pass: &mut Pass<'_>,
    view: &View,
    deployed: &Deployed,
    refusal: Option<String>,
) {
    let (seen, status) = (view.seen.as_ref(), &pass.status);
    let topics = view.topics.as_deref().unwrap_or_default();
    let health = (view.health.clone()).map(|health| fault_names::users_first(health, topics));
    let observed = conditions::Observed {
        status,
        replicas: deployed.replicas,
        seen,
        health: health.as_ref(),
        moving: !pass.work.is_empty(),
    };
    let findings = [
        conditions::available(&observed),
        conditions::degraded(&observed),
        quorum::finding(seen, status),
        exposure::finding(&view.files(deployed), status),
    ];
    pass.findings.extend(findings);
    pass.state = Some(match refusal {
        Some(message) => Summary::Reconciling {
            reason: API_SERVER_REFUSED,
            message,
        },
        None => summary(deployed.replicas, status, seen),
    });
}

fn summary(
    replicas: i32,
    status: &BrokerClusterStatus,
    seen: Option<&api::admin::Cluster>,
) -> Summary {
    let going = |reason, message| Summary::Reconciling { reason, message };
    let is_cut_off = seen.is_some_and(|seen| seen.cut_off.is_some());
    let roll = status.roll.as_ref();
    match roll.map(|roll| (roll.phase, roll)) {
        Some((RollPhase::Rolling, roll)) => return going("Rolling", roll::describe(roll)),
        Some((RollPhase::Blocked, roll)) => return going(roll::BLOCKED, roll::describe(roll)),
        _ => {}
    }
    let is_serving = |broker: &&BrokerStatus| broker.ready && broker.id < replicas;
    let ready = status.brokers.iter().filter(is_serving).count();
    if count(ready) < replicas.into() {
        let problems = problems(&status.brokers, is_cut_off);
        let message = format!("{ready} of {replicas} brokers are ready{problems}");
        return going("BrokersNotReady", message);
    }
    let Some(seen) = seen else {
        let message = format!("no broker answers the operator at port {ADMIN_PORT}");
        return going("BrokersUnreachable", message);
    };
    if seen.controller.is_none() {
        let message = match is_cut_off {
            true => quorum::NO_MAJORITY,
            false => "the metadata group has no leader",
        };
        return going("NoController", message.to_owned());
    }
    match roll.filter(|roll| roll.phase == RollPhase::Paused) {
        Some(roll) => Summary::Ready {
            reason: "UpdatePaused",
            message: roll::describe(roll),
        },
        None if !seen.growing.is_empty() => going("Growing", seen.growing.join("; ")),
        None => match upgrade::pending(status) {
            Some(pending) => Summary::Ready {
                reason: "UpgradePending",
                message: format!("{ready} brokers are ready; {pending}"),
            },
            None => Summary::Ready {
                reason: "BrokersReady",
                message: match status.feature_level.and_then(api::admin::level_warning) {
                    Some(warning) => format!("{ready} brokers are ready; {warning}"),
                    None => format!("{ready} brokers are ready"),
                },
            },
        },
    }
}

/// Each problem once with its pods, and the next step if the brokers have no majority. Each part begins with a semicolon.
fn problems(brokers: &[BrokerStatus], is_cut_off: bool) -> String {
    let mut grouped: Vec<(&str, Vec<&str>)> = Vec::new();
    for broker in brokers.iter().filter(|broker| !broker.ready) {
        let Some(problem) = broker.problem.as_deref() else {
            continue;
        };
        match grouped.iter_mut().find(|(known, _)| *known == problem) {
            Some((_, pods)) => pods.push(&broker.pod),
            None => grouped.push((problem, vec![&broker.pod])),
        }
    }
    let names_recovery = grouped
        .iter()
        .any(|(problem, _)| problem.contains(trouble::RECOVERY_FIELD));
    let parts = grouped
        .iter()
        .map(|(problem, pods)| format!("; {}: {problem}", pods.join(", ")));
    let next = (is_cut_off && !names_recovery).then(|| format!("; {}", quorum::NO_MAJORITY));
    parts.chain(next).collect()
}

/// The first few of `items`, and the number of the rest.
pub(super) fn first_of(items: &[String], separator: &str) -> String {
    match items.split_at_checked(SHOWN_MAX) {
        Some((first, rest)) if !rest.is_empty() => {
            format!("{} and {} more", first.join(separator), rest.len())
        }
        _ => items.join(separator),
    }
}

/// A number as a status holds it.
pub(super) fn count(n: impl TryInto<i64>) -> i64 {
    n.try_into().unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_broker_without_a_pod_is_listed() {
        let mut brokers =
            serde_json::from_value(json!([{ "id": 1, "pod": "main-1", "ready": true }])).unwrap();
        add_missing(&mut brokers, "main", 2);
        let listed: Vec<_> = brokers
            .iter()
            .map(|b| (&*b.pod, b.problem.as_deref()))
            .collect();
        assert_eq!(listed, [("main-0", Some(NO_POD)), ("main-1", None)]);
    }

    #[test]
    fn a_problem_and_the_way_to_a_recovery_each_stand_once() {
        let told = |problem: &str, is_cut_off| {
            let broker = |id| json!({ "id": id, "pod": format!("main-{id}"), "ready": false, "problem": problem });
            let brokers: Vec<_> = serde_json::from_value(json!([broker(1), broker(2)])).unwrap();
            problems(&brokers, is_cut_off)
        };
        assert_eq!(told("no node", false), "; main-1, main-2: no node");
        for problem in ["no node", trouble::RECOVERY_FIELD] {
            assert_eq!(told(problem, true).matches("spec.recovery").count(), 1);
        }
    }
}
