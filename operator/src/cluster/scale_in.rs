//! Removes the brokers with the highest ids when `spec.replicas` is lowered. [`plan`] decides each step.

use std::collections::BTreeMap;

use api::admin::{ErrorCode, Holdings};
use api::client::Admin;
use crds::broker_cluster::{LeavingBroker, ScaleIn, ScaleInPhase};
use kube::ResourceExt;

use super::deployed::Deployed;
use super::pass::Pass;
use super::view::View;
use super::{level, pods, report, storage};
use crate::desk::Note;
use crate::error::{Doing, Error};

mod plan;
#[cfg(test)]
mod tests;

use plan::{Next, Presence, World};

const SCALING_IN: &str = "ScalingIn";

/// Takes one step, and returns the number of pods that the StatefulSet is to have now.
pub(super) async fn step(pass: &mut Pass<'_>, view: &View, deployed: &Deployed) -> i32 {
    let record = pass.status.scale_in.as_ref();
    let recorded = record.map(|r| r.brokers.clone()).unwrap_or_default();
    let mut world = World {
        wanted: pass.object.spec.replicas,
        deployed: deployed.replicas,
        recorded,
        brokers: BTreeMap::new(),
    };
    if world.ids().is_empty() {
        pass.status.scale_in = None;
        return world.wanted;
    }
    let stepped = advance(pass, view, deployed, &mut world).await;
    pass.attempt(stepped)
        .flatten()
        .unwrap_or_else(|| world.replicas())
}

/// `Some` if the step is a change of the StatefulSet's size.
async fn advance(
    pass: &mut Pass<'_>,
    view: &View,
    deployed: &Deployed,
    world: &mut World,
) -> Result<Option<i32>, Error> {
    let Some(admin) = &view.admin else {
        let message = "no broker answers, so none is removed";
        pass.working(SCALING_IN, message);
        return Ok(None);
    };
    for id in world.ids() {
        let holdings = match admin.holdings(id).await {
            Err(e) if e.is_not_found() => return Err(level::too_old("spec.replicas: scaling in")),
            answer => answer.doing("say what a broker holds")?,
        };
        world.brokers.insert(id, observe(pass, view, holdings));
    }
    let next = plan::next(world);
    let mut brokers = std::mem::take(&mut world.recorded);
    plan::record(&mut brokers, &next, world);
    world.recorded.clone_from(&brokers);
    let phase = match next {
        Next::Record(_) | Next::Cordon(_) | Next::AwaitEmpty | Next::Uncordon(_) => {
            ScaleInPhase::Emptying
        }
        Next::Forget(id) if id < world.deployed => ScaleInPhase::Emptying,
        _ => ScaleInPhase::Removing,
    };
    let is_over = brokers.is_empty() && world.wanted >= world.deployed;
    if !is_over {
        pass.working(SCALING_IN, describe(pass, world, &next));
    }
    pass.status.scale_in = (!is_over).then_some(ScaleIn { phase, brokers });
    take(pass, view, deployed, admin, next).await
}

fn observe(pass: &Pass<'_>, view: &View, holdings: Holdings) -> plan::Broker {
    let id = holdings.broker;
    let pod = match view.pod(id).map(|pod| &pod.metadata.deletion_timestamp) {
        None => Presence::Gone,
        Some(None) => Presence::There,
        Some(Some(deadline)) if deadline.0 < pass.now && !view.is_unfenced(id) => Presence::Stuck,
        Some(Some(_)) => Presence::Terminating,
    };
    let claim = match view.claim(id).map(|c| &c.metadata.deletion_timestamp) {
        None => Presence::Gone,
        Some(None) => Presence::There,
        Some(Some(_)) => Presence::Terminating,
    };
    plan::Broker {
        holdings,
        pod,
        claim,
    }
}

async fn take(
    pass: &mut Pass<'_>,
    view: &View,
    deployed: &Deployed,
    admin: &Admin,
    next: Next,
) -> Result<Option<i32>, Error> {
    let client = &pass.desk.client;
    let note = match next {
        Next::Resize(replicas) => return Ok(Some(replicas)),
        Next::AwaitEmpty => None,
        Next::Record(_) | Next::Forget(_) | Next::AwaitRemoval(_) => {
            pass.more = true;
            None
        }
        Next::Cordon(ids) => {
            cordon(pass, admin, &ids).await?;
            let message = format!("cordoned {}", named(&ids));
            Some(Note::normal("Cordoned", message))
        }
        Next::Uncordon(id) => {
            admin.uncordon(id).await.doing("uncordon a broker")?;
            let message = format!("uncordoned broker {id}, which stays in the cluster");
            Some(Note::normal("Uncordoned", message))
        }
        Next::ForceDeletePod(id) => match view.pod(id) {
            Some(pod) if pods::remove(client, deployed, pod, true).await? => {
                let message = format!(
                    "deleted {} by force: its broker is empty, and its node did not stop it in time",
                    pod.name_any()
                );
                Some(Note::warning("PodForceDeleted", message))
            }
            _ => None,
        },
        Next::Unregister(id) => match admin.remove_broker(id).await {
            // The brokers have not noticed yet that it has stopped.
            Err(e) if e.code() == Some(ErrorCode::InUse) => {
                pass.more = true;
                None
            }
            answer => {
                answer.doing("remove a broker's registration")?;
                let message = format!("removed the registration of broker {id}");
                Some(Note::normal("BrokerRemoved", message))
            }
        },
        Next::DeleteClaim(id) => match view.claim(id) {
            Some(claim) if storage::delete(client, claim).await? => {
                let name = claim.name_any();
                let message = format!("deleted {name}: the brokers assign nothing to broker {id}");
                Some(Note::normal("ClaimDeleted", message))
            }
            _ => None,
        },
    };
    if let Some(note) = note {
        pass.took(note).await;
    }
    Ok(None)
}

async fn cordon(pass: &mut Pass<'_>, admin: &Admin, ids: &[i32]) -> Result<(), Error> {
    let refusal = match admin.cordon(ids).await {
        Err(e) if matches!(e.code(), Some(ErrorCode::Conflict | ErrorCode::Invalid)) => e,
        answer => return answer.doing("cordon the brokers that leave"),
    };
    if let Some(record) = &mut pass.status.scale_in {
        record.phase = ScaleInPhase::Refused;
    }
    pass.work.retain(|work| work.reason != SCALING_IN);
    Err(Error::Stalled {
        reason: "ScaleInRefused",
        message: format!(
            "spec.replicas: {} cannot be emptied: {refusal}; {}",
            named(ids),
            level::advice(&pass.status)
                .unwrap_or("change or delete these objects, or raise spec.replicas again")
        ),
    })
}

fn describe(pass: &Pass<'_>, world: &World, next: &Next) -> String {
    let goal = format!("spec.replicas is {}", world.wanted);
    match next {
        Next::Uncordon(id) => format!("{goal}; broker {id} stays"),
        Next::Resize(replicas) if *replicas < world.deployed => {
            format!("{goal}; broker {replicas} is being removed")
        }
        Next::AwaitRemoval(id)
        | Next::ForceDeletePod(id)
        | Next::Unregister(id)
        | Next::DeleteClaim(id) => format!("{goal}; broker {id} is being removed"),
        _ => {
            let held = world.recorded.iter().filter_map(holds);
            let blocked = pass.status.rebalance.iter().flat_map(|r| r.blocked.clone());
            let details: Vec<String> = [goal].into_iter().chain(held).chain(blocked).collect();
            report::first_of(&details, "; ")
        }
    }
}

/// Such as `broker 3 holds partitions (12), its vote`; `None` for an empty broker.
fn holds(broker: &LeavingBroker) -> Option<String> {
    let counts = [
        ("partitions", broker.partitions),
        ("shards", broker.shards),
        ("classic queues", broker.queues),
    ];
    let counts = counts.iter().filter(|(_, count)| *count > 0);
    let mut held: Vec<String> = counts.map(|(what, n)| format!("{what} ({n})")).collect();
    held.extend(broker.voter.then(|| "its vote".to_owned()));
    (!held.is_empty()).then(|| format!("broker {} holds {}", broker.id, held.join(", ")))
}

fn named(ids: &[i32]) -> String {
    let list: Vec<String> = ids.iter().map(ToString::to_string).collect();
    let plural = if ids.len() == 1 { "" } else { "s" };
    format!("broker{plural} {}", list.join(", "))
}
