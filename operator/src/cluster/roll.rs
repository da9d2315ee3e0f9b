//! Carries out what the [roller](crate::roller) decides, one step at a time.

use api::admin::{ErrorCode, NAMES_MAX, PermitRequest, Verdict};
use crds::broker_cluster::{
    APPROVE_RESTART, Restart, Roll, RollPhase, ScaleInPhase, UpdateStrategy,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;

use super::deployed::Deployed;
use super::pass::Pass;
use super::view::View;
use super::{peer_tls, pods, restore, spread, storage};
use crate::desk::Note;
use crate::error::{Doing, Error};
use crate::roller::{self, Brokers, Next, World};

#[cfg(test)]
mod tests;

/// Reason of a roll that may not go on.
pub(super) const BLOCKED: &str = "RollBlocked";
/// Life of a permit; a restart that takes longer asks again.
const PERMIT_MS: u64 = 10 * 60 * 1000;

/// For this long a roll waits for new brokers without counting as blocked.
const GROWTH_SECONDS: i64 = 300;

/// Takes at most one step, and writes `status.roll`. `applied`: the StatefulSet is made from the spec.
pub(super) async fn step(
    pass: &mut Pass<'_>,
    view: &View,
    deployed: &Deployed,
    applied: bool,
) -> Result<(), Error> {
    let (object, before) = (pass.object, pass.status.roll.clone());
    let current = before.as_ref().and_then(|roll| roll.current.as_ref());
    let pods = brokers_pods(pass, view, deployed);
    let holder = format!("operator of {}/{}", deployed.namespace, deployed.name);
    let hold = hold(pass, applied);
    let approved = object.annotations().get(APPROVE_RESTART);
    let mut world = World {
        replicas: deployed.replicas,
        target: &deployed.target,
        pods: &pods,
        current,
        brokers: None,
        paused: hold.is_some(),
        approved: (object.spec.update.strategy == UpdateStrategy::Supervised)
            .then(|| approved.map_or("", String::as_str)),
        holder: &holder,
        min_ready_ms: object.spec.update.min_ready.as_millis().unsigned_abs(),
    };
    let answers = ask(view, &world).await;
    world.brokers = answers.as_ref();
    let is_done = |pod: &&roller::Pod| pod.target == deployed.target && pod.ready;
    let verdict = answers.as_ref().and_then(|b| b.verdict.as_ref());
    let mut roll = Roll {
        target: deployed.target.clone(),
        phase: RollPhase::Rolling,
        done: i32::try_from(pods.iter().filter(is_done).count()).unwrap_or(i32::MAX),
        total: deployed.replicas,
        current: current.cloned(),
        waiting_for: Vec::new(),
        waiting_since: None,
        exposed: verdict.map(exposed).unwrap_or_default(),
        approval: None,
    };
    match roller::next(&world, pass.now.as_millisecond()) {
        Next::Idle => roll.phase = RollPhase::Idle,
        Next::Paused { outdated } => {
            roll.phase = RollPhase::Paused;
            let cause = hold.unwrap_or_default();
            roll.waiting_for = vec![format!("{outdated} brokers wait for {cause}")];
        }
        Next::Unapproved { approval } => {
            roll.phase = RollPhase::Paused;
            let why =
                format!("the next restart waits for the annotation {APPROVE_RESTART}={approval}");
            (roll.waiting_for, roll.approval) = (vec![why], Some(approval));
        }
        Next::Wait { why } => roll.waiting_for = vec![why],
        Next::Blocked { why } => (roll.phase, roll.waiting_for) = (RollPhase::Blocked, why),
        action => act(pass, view, deployed, &holder, action, &mut roll).await?,
    }
    let is_growing = view
        .seen
        .as_ref()
        .is_some_and(|seen| is_growing(seen, &pods, deployed.replicas));
    if roll.phase == RollPhase::Blocked && is_growing && is_short_wait(before.as_ref(), pass.now) {
        roll.phase = RollPhase::Rolling;
    }
    conclude(pass, before.as_ref(), roll).await;
    Ok(())
}

/// Whether new brokers are joining, and no pod is broken.
fn is_growing(seen: &api::admin::Cluster, pods: &[roller::Pod], replicas: i32) -> bool {
    let is_ready = |id: i32| pods.iter().any(|pod| pod.broker == id && pod.ready);
    let has_joined = |id: i32| {
        let mut brokers = seen.brokers.iter();
        brokers.any(|broker| broker.id == id && (broker.replicas > 0 || is_ready(id)))
    };
    (!seen.growing.is_empty() || !(0..replicas).all(has_joined))
        && pods.iter().all(|pod| !pod.broken)
}

fn is_short_wait(before: Option<&Roll>, now: Timestamp) -> bool {
    let since = before.and_then(|roll| roll.waiting_since.as_ref());
    since.is_none_or(|since| now.as_second() - since.0.as_second() < GROWTH_SECONDS)
}

/// The pods as the roller is to see them: a pod's target says whether it needs a restart.
fn brokers_pods(pass: &Pass<'_>, view: &View, deployed: &Deployed) -> Vec<roller::Pod> {
    let convert = |id: i32| {
        let real = view.pod(id)?;
        let mut pod = pods::for_roller(real, deployed)?;
        // A broker that does not run reads no dynamic config, and its file may be what stops it.
        if !pod.is_idle() && deployed.equivalent_targets.contains(&pod.target) {
            pod.target.clone_from(&deployed.target);
        }
        let claim = view.claim(id);
        if claim.is_some_and(|claim| storage::needs_restart(claim, real, pass.now))
            || peer_tls::needs_restart(real, view.answers.get(&id))
            || deployed.awaits_rollout(real)
            || spread::moving(&pass.status, &pod.uid).is_some()
        {
            pod.target.clear();
        }
        restore::adjust(&mut pod, real, view, deployed);
        Some(pod)
    };
    (0..deployed.replicas).filter_map(convert).collect()
}

/// The reason why a new restart cannot begin.
fn hold(pass: &Pass<'_>, applied: bool) -> Option<&'static str> {
    let scale_in = pass.status.scale_in.as_ref();
    if pass.is_paused() {
        Some("the end of the pause")
    } else if !applied {
        Some("a spec that can be applied")
    } else if pass.object.spec.update.strategy == UpdateStrategy::Paused {
        Some("update.strategy Auto")
    } else if pass.replacing {
        Some("the new StatefulSet")
    } else if scale_in.is_some_and(|scale_in| scale_in.phase == ScaleInPhase::Removing) {
        Some("the end of the scale-in")
    } else {
        None
    }
}

/// What the brokers say about the candidate; silence is no answer, not an error.
async fn ask(view: &View, world: &World<'_>) -> Option<Brokers> {
    if restore::is_following(view) {
        let ready = world.pods.iter().filter(|pod| pod.ready);
        return Some(Brokers {
            unfenced: ready.map(|pod| pod.broker).collect(),
            ..Brokers::default()
        });
    }
    let (admin, seen) = view.admin.as_ref().zip(view.seen.as_ref())?;
    let mut brokers = Brokers {
        controller: seen.controller,
        unfenced: pods::unfenced(seen),
        ..Brokers::default()
    };
    let with_controller = World {
        brokers: Some(&brokers),
        ..world.clone()
    };
    let candidate = roller::candidate(&with_controller).map(|pod| pod.broker);
    if candidate.is_none() && world.current.is_none() {
        return Some(brokers);
    }
    brokers.permit = admin.restart_permit().await.ok()?;
    let Some(id) = candidate else {
        return Some(brokers);
    };
    brokers.verdict = admin.verdict(id).await.ok();
    if world.current.is_some() {
        brokers.movable_leaders = match seen.brokers.iter().find(|b| b.id == id) {
            // A drain is asked for before the first look at what is left of it.
            Some(b) if !b.fenced => b.draining.then_some(b.leaders),
            // One that is out or never was in leads nothing that could move.
            _ => Some(0),
        };
        if brokers.movable_leaders.is_some_and(|n| n > 0)
            && let Ok(drain) = admin.drain(id).await
        {
            brokers.movable_leaders = Some(drain.leaders.saturating_sub(drain.stuck));
        }
    }
    Some(brokers)
}

/// Takes a step that changes something.
async fn act(
    pass: &mut Pass<'_>,
    view: &View,
    deployed: &Deployed,
    holder: &str,
    action: Next,
    roll: &mut Roll,
) -> Result<(), Error> {
    match (action, &view.admin) {
        // Only written here; the next reconcile acts on it.
        (Next::Record(restart), _) => roll.current = Some(restart),
        (Next::Acquire { broker }, Some(admin)) => {
            let request = PermitRequest {
                broker,
                holder: holder.to_owned(),
                ttl_ms: PERMIT_MS,
            };
            let refusals = [Some(ErrorCode::PermitHeld), Some(ErrorCode::UnsafeToStop)];
            match admin.acquire_restart_permit(&request).await {
                Err(e) if refusals.contains(&e.code()) => {
                    (roll.phase, roll.waiting_for) = (RollPhase::Blocked, vec![e.to_string()]);
                    return Ok(());
                }
                answer => {
                    let permit = Some(answer.doing("grant the restart permit")?.token);
                    roll.current = roll.current.take().map(|c| Restart { permit, ..c });
                }
            }
        }
        (Next::Drain { broker }, Some(admin)) => {
            admin.drain(broker).await.doing("drain the broker")?;
            roll.waiting_for = vec![format!("leaderships are moving away from broker {broker}")];
        }
        (
            Next::Delete {
                pod,
                uid,
                resource_version,
            },
            _,
        ) => {
            let relocation = spread::moving(&pass.status, &uid);
            if relocation.is_some_and(|r| r.claim_uid.is_some())
                && !(deployed.gates_pods && deployed.in_use)
            {
                roll.waiting_for = vec![format!("the successor of {pod} gets a scheduling gate")];
                pass.more = true;
                return Ok(());
            }
            let purpose =
                relocation.map_or("apply the current spec", |_| "move it to another node");
            let deleted = pods::delete(&pass.desk.client, deployed, &pod, uid, resource_version);
            if deleted.await? {
                let message = format!("deleted {pod} to {purpose}");
                let note = Note::normal("RestartingBroker", message);
                let pod = view.pods.iter().find(|p| p.name_any() == pod);
                pass.took(note.about(pod)).await;
            }
        }
        (Next::Finish { permit }, _) => finish(view, roll.current.take(), permit).await?,
        _ => {}
    }
    pass.more = true;
    Ok(())
}

/// Ends the drain of a broker whose restart was called off, and gives the permit back.
async fn finish(
    view: &View,
    restart: Option<Restart>,
    permit: Option<String>,
) -> Result<(), Error> {
    let (Some(token), Some(admin)) = (permit, &view.admin) else {
        return Ok(());
    };
    let spared = view.pods.iter().find(|pod| {
        let is_same = pod.uid().as_ref() == restart.as_ref().map(|restart| &restart.uid);
        is_same && pod.metadata.deletion_timestamp.is_none()
    });
    // Brokers of release 0.1.0 cannot end a drain.
    if let Some(id) = spared.and_then(pods::ordinal)
        && let Err(e) = admin.cancel_drain(id).await
        && e.is_transient()
    {
        return Err(e).doing("end the drain");
    }
    // Expired or unknown is as good as given back.
    match admin.release_restart_permit(&token).await {
        Err(e) if e.is_transient() => Err(e).doing("give the restart permit back"),
        _ => Ok(()),
    }
}

async fn conclude(pass: &mut Pass<'_>, before: Option<&Roll>, mut roll: Roll) {
    let same_wait = before.filter(|before| is_same_wait(before, &roll));
    let since = same_wait.and_then(|before| before.waiting_since.clone());
    if !roll.waiting_for.is_empty() {
        roll.waiting_since = since.or(Some(Time(pass.now)));
    }
    match roll.phase {
        RollPhase::Rolling => pass.working("Rolling", describe(&roll)),
        RollPhase::Blocked => {
            if before.is_none_or(|before| before.phase != RollPhase::Blocked) {
                let note = Note::warning(BLOCKED, describe(&roll));
                pass.desk.publish_once(pass.object, note).await;
            }
            pass.working(BLOCKED, describe(&roll));
        }
        RollPhase::Idle | RollPhase::Paused => {}
    }
    pass.status.roll = Some(roll);
}

/// Whether `waiting_since` carries over. Flapping readiness changes the phase and `done` without
/// progress, and must not reset the alert's timer. A step that leaves `waiting_for` empty resets it.
fn is_same_wait(before: &Roll, roll: &Roll) -> bool {
    let is_active = |roll: &Roll| matches!(roll.phase, RollPhase::Rolling | RollPhase::Blocked);
    (is_active(before) && is_active(roll)) || (before.phase, before.done) == (roll.phase, roll.done)
}

/// What the verdict tolerates: no order of restarts keeps it serving.
fn exposed(verdict: &Verdict) -> Vec<String> {
    let groups = verdict
        .tolerated_groups
        .iter()
        .map(|g| format!("quorum {g}"));
    let partitions = verdict.tolerated.iter().map(|p| format!("partition {p}"));
    let mut names: Vec<String> = groups.chain(partitions).take(NAMES_MAX).collect();
    let more = verdict.tolerated_groups.len() + verdict.tolerated.len() - names.len();
    names.extend((more > 0).then(|| format!("and {more} more")));
    names
}

/// The roll in one line.
pub(super) fn describe(roll: &Roll) -> String {
    let mut parts = vec![format!(
        "{} of {} brokers run the current spec",
        roll.done, roll.total
    )];
    parts.extend(roll.waiting_for.iter().cloned());
    if let Some(since) = &roll.waiting_since {
        parts.push(format!("waiting since {}", since.0.strftime("%FT%TZ")));
    }
    if !roll.exposed.is_empty() {
        parts.push(format!(
            "the restart interrupts {}",
            roll.exposed.join(", ")
        ));
    }
    parts.join("; ")
}
