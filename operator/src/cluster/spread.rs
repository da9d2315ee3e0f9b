//! Warns of a majority on one node or in one zone, and moves one broker at a time to a free node. [`plan`] decides each step.
//!
//! 1. The move is recorded in the status. The roller then restarts that pod, when the verdict and the update strategy allow it.
//! 2. A volume that can follow its pod needs no more. The scheduler chooses the node by the pods' spread constraints.
//! 3. Otherwise the [scheduling gate](super::scheduling_gate) holds the new pod, and the broker counts as lost. The
//!    [rebuild](super::rebuild) deletes its claim if the other brokers confirm all of its data.
//! 4. If the rebuild does not begin, the gate is lifted, and the broker starts on its old volume.

use api::admin::{Holdings, Verdict};
use crds::broker_cluster::{
    BrokerClusterStatus, RebuildPolicy, Relocation, RelocationPhase, RollPhase, UpdateStrategy,
};
use crds::condition::{Finding, MAJORITY_COLOCATED};
use k8s_openapi::api::core::v1::{Node, PersistentVolume};
use kube::api::ListParams;
use kube::{Api, ResourceExt};

use super::build::PLACED;
use super::deployed::Deployed;
use super::loss::{Loss, SELECTED_NODE};
use super::pass::Pass;
use super::validated::Cluster;
use super::view::View;
use super::{pods, scheduling_gate};
use crate::desk::Note;
use crate::directory::is_ready;
use crate::error::{Doing, Error};

mod layout;
mod nodes;
mod plan;
#[cfg(test)]
mod tests;

use layout::{Domains, Layout, Place};
use plan::{Candidate, Next, Volume, World};

/// The longest time for which a stopped broker waits for its rebuild to begin.
const HOLD_SECONDS: i64 = 60;

/// The record of the move that restarts the pod `uid`.
pub(super) fn moving<'a>(status: &'a BrokerClusterStatus, uid: &str) -> Option<&'a Relocation> {
    under_way(status).filter(|record| record.pod_uid == uid)
}

fn under_way(status: &BrokerClusterStatus) -> Option<&Relocation> {
    (status.relocation.as_ref()).filter(|record| record.phase == RelocationPhase::Moving)
}

/// The record of a move whose claim is still to be deleted.
fn replacing<'a>(status: &'a BrokerClusterStatus, view: &View) -> Option<&'a Relocation> {
    let record = under_way(status)?;
    let claim = view.claim(record.broker)?;
    (claim.uid() == record.claim_uid && claim.metadata.deletion_timestamp.is_none())
        .then_some(record)
}

/// Whether the pod template needs the gate: from the drain of the broker until its next pod exists.
pub(super) fn needs_gate(status: &BrokerClusterStatus, view: &View) -> bool {
    let Some(record) = replacing(status, view) else {
        return false;
    };
    let mut brokers = view.seen.iter().flat_map(|seen| &seen.brokers);
    let is_draining = brokers.any(|broker| broker.id == record.broker && broker.draining);
    view.pod(record.broker).is_none_or(|pod| {
        pod.uid().as_ref() == Some(&record.pod_uid)
            && (is_draining || pod.metadata.deletion_timestamp.is_some())
    })
}

/// The broker that is stopped, and waits behind the gate for its rebuild.
pub(super) fn held(pass: &Pass<'_>, view: &View) -> Option<i32> {
    let id = replacing(&pass.status, view)?.broker;
    view.pod(id)
        .is_some_and(scheduling_gate::holds)
        .then_some(id)
}

/// The broker whose pod keeps the gate. A pod whose claim has been deleted keeps it until the rebuild deletes the pod too.
pub(super) fn gated(pass: &Pass<'_>, view: &View) -> Option<i32> {
    let rebuild = pass.status.rebuild.as_ref().filter(|_| !pass.is_paused());
    let rebuild = rebuild
        .filter(|r| view.pod(r.broker).and_then(ResourceExt::uid).as_ref() == Some(&r.pod_uid));
    held(pass, view).or_else(|| Some(rebuild?.broker))
}

/// The loss of a [`held`] broker.
pub(super) fn loss() -> Loss {
    Loss {
        words: "its volume cannot follow it to a free node".to_owned(),
        volume: true,
    }
}

/// `cluster` is absent if the spec was not applied. No move begins or goes on then.
pub(super) async fn step(
    pass: &mut Pass<'_>,
    view: &View,
    deployed: &Deployed,
    cluster: Option<&Cluster>,
) -> Result<(), Error> {
    let layout = observe(view, deployed);
    follow(pass, view, layout.as_ref(), cluster.is_some()).await;
    let judged = match layout {
        Some(layout) => Box::pin(judge(pass, view, deployed, layout, cluster.is_some())).await,
        None => Ok(false),
    };
    if !matches!(judged, Ok(true)) {
        pass.keep_warning(MAJORITY_COLOCATED);
        // The layout is unknown, so a broker that still runs must not stop for it.
        if let Some(record) = pass
            .status
            .relocation
            .as_mut()
            .filter(|r| is_untouched(r, view))
        {
            record.phase = RelocationPhase::Cancelled;
        }
    }
    judged.map(drop)
}

/// `None` unless every broker has a place, and a broker that is not cut off has listed all replicas.
fn observe(view: &View, deployed: &Deployed) -> Option<Layout> {
    let seen = view.seen.as_ref().filter(|seen| seen.cut_off.is_none())?;
    let place = |id: i32| {
        let pod = view
            .pod(id)
            .filter(|pod| pod.annotations().contains_key(PLACED))?;
        let node = pod.spec.as_ref()?.node_name.clone()?;
        let zone = pods::rack(pod);
        Some((id, Place { node, zone }))
    };
    let places = (0..deployed.replicas).map(place).collect::<Option<_>>()?;
    let (shards, topics) = view.shards.as_ref().zip(view.topics.as_ref())?;
    Some(Layout::new(places, &seen.voters, shards, topics))
}

/// Whether a move is under way, and its broker has not been stopped yet.
fn is_untouched(record: &Relocation, view: &View) -> bool {
    record.phase == RelocationPhase::Moving
        && view.pod(record.broker).is_some_and(|pod| {
            pod.uid().as_ref() == Some(&record.pod_uid) && pod.metadata.deletion_timestamp.is_none()
        })
}

/// Ends a move whose broker has been stopped, once the result is known.
async fn follow(pass: &mut Pass<'_>, view: &View, layout: Option<&Layout>, is_applied: bool) {
    let Some(record) = under_way(&pass.status).cloned() else {
        return;
    };
    let id = record.broker;
    let Some(pod) = view
        .pod(id)
        .filter(|pod| pod.uid().as_ref() != Some(&record.pod_uid))
    else {
        return;
    };
    let failure = if held(pass, view).is_some() {
        pass.more = true;
        let since = pod
            .creation_timestamp()
            .map_or(0, |time| time.0.as_second());
        let only_copies = holdings(view, id)
            .await
            .as_ref()
            .and_then(plan::only_copies);
        let is_late = pass.now.as_second() - since > HOLD_SECONDS;
        match only_copies {
            Some(why) => why,
            None if is_late || !is_applied => "its rebuild did not begin".to_owned(),
            None => return,
        }
    } else {
        match layout.filter(|_| pass.status.rebuild.is_none()) {
            None => return,
            Some(layout) if layout.shared_pairs() < record.shared_pairs => {
                pass.status.relocation = None;
                let node = pod.spec.as_ref().and_then(|spec| spec.node_name.as_deref());
                let message = format!("broker {id} has moved to node {}", node.unwrap_or_default());
                return pass.took(Note::normal("BrokerMoved", message)).await;
            }
            Some(_) => "the scheduler did not choose a free node".to_owned(),
        }
    };
    pass.status.relocation = Some(Relocation {
        phase: RelocationPhase::Failed,
        failures: record.failures + 1,
        ..record
    });
    let message = format!("broker {id} has not moved, because {failure}");
    pass.took(Note::warning("BrokerNotMoved", message)).await;
}

/// Reports the majorities, and records or cancels a move. Returns true once the condition is decided.
async fn judge(
    pass: &mut Pass<'_>,
    view: &View,
    deployed: &Deployed,
    layout: Layout,
    is_applied: bool,
) -> Result<bool, Error> {
    // Most clusters have no majority in one place even with any number of nodes, and need no list of them.
    let mut nodes = Vec::new();
    if !layout.risks(Domains::PLENTY).is_empty() {
        nodes = eligible_nodes(pass).await?;
    }
    let zone_label = deployed.zone_label.as_deref().unwrap_or_default();
    let domains = layout.domains(nodes.iter().map(|node| nodes::place(node, zone_label)));
    let risks = layout.risks(domains);
    let Some(first) = risks.first() else {
        let is_over = |record: &Relocation| {
            record.phase != RelocationPhase::Moving || is_untouched(record, view)
        };
        pass.status.relocation.take_if(|record| is_over(record));
        return Ok(true);
    };
    nodes.retain(|node| nodes::is_open(node) && !layout.uses(&node.name_any()));
    let mut candidates = Vec::new();
    for id in layout::brokers_of(&risks) {
        let improves =
            |node: &&Node| layout.is_improved(domains, id, nodes::place(node, zone_label));
        let targets: Vec<&Node> = nodes.iter().filter(improves).collect();
        if !targets.is_empty() {
            candidates.extend(candidate(pass, view, id, &targets).await?);
        }
    }
    let record = pass.status.relocation.clone();
    let world = World {
        candidates,
        is_untouched: record.as_ref().is_some_and(|r| is_untouched(r, view)),
        record,
        shared_pairs: layout.shared_pairs(),
        forbidden: forbidden(pass, is_applied),
        rebuild_waits: rebuild_waits(pass),
        is_settled: is_settled(pass, view, deployed),
    };
    let step = match plan::next(&world) {
        Next::Wait(why) => why,
        Next::Cancel(why) => {
            if let Some(record) = &mut pass.status.relocation {
                record.phase = RelocationPhase::Cancelled;
            }
            why
        }
        Next::Record(record) => {
            let message = format!("broker {} is being moved to a free node", record.broker);
            pass.status.relocation = Some(record);
            pass.took(Note::normal("MovingBroker", message.clone()))
                .await;
            message
        }
    };
    let described: Vec<String> = risks.iter().map(ToString::to_string).collect();
    let message = format!("{}; {step}", super::report::first_of(&described, "; "));
    pass.findings.push(Finding {
        reason: first.reason().to_owned(),
        ..Finding::warning(MAJORITY_COLOCATED, message)
    });
    Ok(true)
}

/// The nodes that the spec allows, also those that are cordoned or down.
async fn eligible_nodes(pass: &Pass<'_>) -> Result<Vec<Node>, Error> {
    let spec = &pass.object.spec;
    let labels: Vec<String> = (spec.node_selector.iter())
        .map(|(key, value)| format!("{key}={value}"))
        .collect();
    let params = ListParams::default().labels(&labels.join(",")).match_any();
    let nodes = Api::<Node>::all(pass.desk.client.clone())
        .list(&params)
        .await;
    let mut nodes = nodes.doing("list the nodes")?.items;
    nodes.retain(|node| nodes::is_eligible(node, spec));
    nodes.sort_by_key(ResourceExt::name_any);
    Ok(nodes)
}

/// Broker `id` with the nodes of `targets` that it can reach.
async fn candidate(
    pass: &Pass<'_>,
    view: &View,
    id: i32,
    targets: &[&Node],
) -> Result<Option<Candidate>, Error> {
    let Some((pod, claim)) = view.pod(id).zip(view.claim(id)) else {
        return Ok(None);
    };
    let Some(name) = claim.spec.as_ref().and_then(|s| s.volume_name.as_ref()) else {
        return Ok(None);
    };
    let volumes: Api<PersistentVolume> = Api::all(pass.desk.client.clone());
    let Some(volume) = volumes.get_opt(name).await.doing("read a volume")? else {
        return Ok(None);
    };
    let mut followed = targets.to_vec();
    followed.retain(|node| nodes::can_mount(node, &volume));
    let (targets, volume) = if !followed.is_empty() {
        (&*followed, Volume::Follows)
    } else if claim.annotations().contains_key(SELECTED_NODE) {
        let replaced = Volume::Replaced {
            claim_uid: claim.uid().unwrap_or_default(),
            obstacle: plan::obstacle(
                holdings(view, id).await.as_ref(),
                verdict(view, id).await.as_ref(),
            ),
        };
        (targets, replaced)
    } else {
        (targets, Volume::Static)
    };
    Ok(Some(Candidate {
        broker: id,
        pod_uid: pod.uid().unwrap_or_default(),
        is_alive: view.is_unfenced(id),
        nodes: targets.iter().map(|node| node.name_any()).collect(),
        volume,
    }))
}

async fn holdings(view: &View, id: i32) -> Option<Holdings> {
    view.admin.as_ref()?.holdings(id).await.ok()
}

async fn verdict(view: &View, id: i32) -> Option<Verdict> {
    view.admin.as_ref()?.verdict(id).await.ok()
}

fn forbidden(pass: &Pass<'_>, is_applied: bool) -> Option<&'static str> {
    if !pass.has_new_crds {
        Some("the CRDs are older than the operator")
    } else if !is_applied {
        Some("the spec is paused or refused")
    } else if pass.object.spec.update.strategy == UpdateStrategy::Paused {
        Some("spec.update.strategy is Paused")
    } else {
        None
    }
}

fn rebuild_waits(pass: &Pass<'_>) -> Option<String> {
    let settings = pass.object.spec.rebuild.clone().unwrap_or_default();
    let since = pass
        .condition(MAJORITY_COLOCATED)
        .map(|c| c.last_transition_time.0);
    let lasted_ms = since.map_or(0, |since| {
        pass.now.as_millisecond() - since.as_millisecond()
    });
    if settings.policy == RebuildPolicy::Never {
        Some("spec.rebuild.policy is Never".to_owned())
    } else {
        (lasted_ms < settings.after.as_millis()).then(|| {
            format!(
                "the operator first waits for spec.rebuild.after, which is {}",
                settings.after
            )
        })
    }
}

/// Every broker is ready, every replica is in sync, and no other change is under way.
fn is_settled(pass: &Pass<'_>, view: &View, deployed: &Deployed) -> bool {
    let status = &pass.status;
    let is_whole = view.health.as_ref().is_some_and(|health| {
        let partitions = health.offline.count + health.under_replicated.count;
        partitions + health.queues_unavailable.count + health.queues_degraded.count == 0
    });
    is_whole
        && (0..deployed.replicas)
            .all(|id| view.pod(id).is_some_and(is_ready) && view.is_unfenced(id))
        && view
            .seen
            .as_ref()
            .is_some_and(|seen| seen.growing.is_empty())
        && (status.roll.as_ref())
            .is_some_and(|r| r.phase == RollPhase::Idle && r.target == deployed.target)
        && status.scale_in.is_none()
        && status.rebuild.is_none()
        && pass.work.is_empty()
}
