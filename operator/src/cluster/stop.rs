//! `spec.stopped`: scales the StatefulSet to 0, and back.
//!
//! The StatefulSet [keeps its number of brokers](BROKERS), so a stop is no scale-in and no claim is deleted. While the
//! cluster is down, the operator only renews its certificates: nothing is rolled, moved, rebuilt or counted as lost.

use crds::broker_cluster::{BrokerClusterStatus, RelocationPhase, RollPhase, Stop, StopPhase};
use crds::condition::{AVAILABLE, DEGRADED, Finding, PAUSE, STOPPED, Summary};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::api::{Patch, PatchParams};
use kube::{Api, ResourceExt};
use serde_json::json;

use super::build::BROKERS;
use super::deployed::Deployed;
use super::pass::Pass;
use super::view::View;
use super::{certificates, exposure, report};
use crate::MANAGER;
use crate::desk::Note;
use crate::directory::is_ready;
use crate::error::{Doing, Error};

#[cfg(test)]
mod tests;

/// After this time, brokers that have not started count as down.
const START_SECONDS: i64 = 300;

#[derive(Clone, Copy, Debug, Default)]
struct World {
    is_asked: bool,
    is_paused: bool,
    /// A pod exists, or the StatefulSet may still create one.
    has_pods: bool,
    /// Every broker is ready, and there is a controller.
    serves: bool,
}

fn next(before: Option<&Stop>, world: World, now: Timestamp) -> Option<Stop> {
    let was_down = before.is_some_and(Stop::is_down);
    let is_down = if world.is_paused {
        was_down
    } else {
        world.is_asked
    };
    let phase = match (is_down, world.has_pods) {
        (true, true) => StopPhase::Stopping,
        (true, false) => StopPhase::Stopped,
        (false, _) if was_down => StopPhase::Starting,
        (false, _) => {
            let is_recent =
                |stop: &&Stop| now.as_second() - stop.since.0.as_second() < START_SECONDS;
            return before.filter(is_recent).filter(|_| !world.serves).cloned();
        }
    };
    let same = before.filter(|before| before.phase == phase);
    let since = same.map_or(Time(now), |before| before.since.clone());
    Some(Stop { phase, since })
}

/// Writes `status.stop`. Returns whether the cluster is down, which ends the reconcile.
pub(super) async fn step(
    pass: &mut Pass<'_>,
    view: &View,
    set: Option<&StatefulSet>,
) -> Result<bool, Error> {
    let deployed = set.map(Deployed::of);
    let running = deployed.as_ref().filter(|d| !d.is_scaled_to_zero);
    let world = World {
        is_asked: pass.object.is_stopped(),
        is_paused: pass.is_paused(),
        has_pods: running.is_some() || !view.pods.is_empty(),
        serves: running.is_some_and(|deployed| serves(view, deployed)),
    };
    let stop = next(pass.status.stop.as_ref(), world, pass.now);
    let is_down = stop.as_ref().is_some_and(Stop::is_down);
    if let Some(deployed) = running.filter(|_| is_down && !world.is_paused) {
        scale(pass, deployed, 0).await?;
        let message = format!("stopping {} brokers; their volumes stay", deployed.replicas);
        pass.took(Note::normal("Stopping", message)).await;
    }
    let was_down = pass.status.stop.as_ref().is_some_and(Stop::is_down);
    pass.status.stop = stop;
    if !is_down {
        if was_down {
            let note = Note::normal("Starting", "starting the brokers on their volumes");
            pass.took(note).await;
        }
        return Ok(false);
    }
    if let Some(deployed) = &deployed {
        certificates::step(pass, view, deployed).await;
        let secured = exposure::finding(&view.files(deployed), &pass.status);
        pass.findings.push(secured);
    }
    let pods: Vec<String> = view.pods.iter().map(ResourceExt::name_any).collect();
    clear_observations(&mut pass.status, pods.len());
    let (summary, findings) = conditions(world, &pods);
    pass.state = Some(summary);
    pass.findings.extend(findings);
    Ok(true)
}

/// An applied spec starts the brokers by itself. This starts them, as they were, while the spec is refused.
pub(super) async fn start(pass: &mut Pass<'_>, deployed: &Deployed) -> Result<(), Error> {
    if deployed.is_scaled_to_zero && deployed.replicas > 0 && !pass.is_paused() && !pass.replacing {
        scale(pass, deployed, deployed.replicas).await?;
        pass.more = true;
    }
    Ok(())
}

fn serves(view: &View, deployed: &Deployed) -> bool {
    let stays = |pod: &Pod| is_ready(pod) && pod.metadata.deletion_timestamp.is_none();
    (0..deployed.replicas).all(|id| view.pod(id).is_some_and(stays))
        && (view.seen.as_ref()).is_some_and(|seen| seen.controller.is_some())
}

async fn scale(pass: &Pass<'_>, deployed: &Deployed, pods: i32) -> Result<(), Error> {
    let api: Api<StatefulSet> = Api::namespaced(pass.desk.client.clone(), &deployed.namespace);
    let patch = Patch::Merge(json!({
        "metadata": { "uid": deployed.uid, "annotations": { BROKERS: deployed.replicas.to_string() } },
        "spec": { "replicas": pods },
    }));
    let params = PatchParams::apply(MANAGER);
    let scaled = api.patch(&deployed.name, &params, &patch).await;
    scaled.doing("scale the StatefulSet").map(drop)
}

/// Drops what was observed of the brokers, and every time from which a rebuild or an alert counts. The records of a
/// restart, a scale-in and a rebuild stay, and the start goes on from them.
fn clear_observations(status: &mut BrokerClusterStatus, pods: usize) {
    // A resource whose brokers have never started keeps no count. By that a restored `spec.recovery` is refused.
    status.replicas = status.replicas.and_then(|_| i32::try_from(pods).ok());
    status.ready_replicas = Some(0);
    status.brokers.clear();
    status.pending_restart.clear();
    (status.controller_id, status.health) = (None, None);
    if let Some(roll) = &mut status.roll {
        (roll.phase, roll.done) = (RollPhase::Idle, 0);
        (roll.waiting_since, roll.approval) = (None, None);
        roll.waiting_for.clear();
        roll.exposed.clear();
    }
    let moving = status.relocation.as_mut();
    if let Some(record) = moving.filter(|record| record.phase == RelocationPhase::Moving) {
        record.phase = RelocationPhase::Cancelled;
    }
}

/// Of a cluster that is down. `pods` are those that are left.
fn conditions(world: World, pods: &[String]) -> (Summary, [Finding; 2]) {
    let summary = if world.has_pods {
        Summary::Reconciling {
            reason: "Stopping",
            message: format!("these pods still exist: {}", report::first_of(pods, ", ")),
        }
    } else {
        let field = world.is_asked.then(|| "spec.stopped".to_owned());
        let pause = world.is_paused.then(|| format!("the annotation {PAUSE}"));
        let obstacles = Vec::from_iter(field.into_iter().chain(pause)).join(" and ");
        Summary::Stopped {
            reason: STOPPED,
            message: format!(
                "no broker runs, and the volumes are kept; remove {obstacles} to start"
            ),
        }
    };
    let cause = if world.is_asked {
        "spec.stopped is true"
    } else {
        "the cluster was paused while it was stopped"
    };
    let findings = [AVAILABLE, DEGRADED].map(|kind| Finding {
        kind,
        holds: Some(false),
        reason: STOPPED.to_owned(),
        message: cause.to_owned(),
    });
    (summary, findings)
}
