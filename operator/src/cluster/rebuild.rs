//! Replaces the pod of a lost broker, and its claim if the volume is lost too. [`plan`] decides each step.

use crds::broker_cluster::RebuildPolicy;
use kube::ResourceExt;

use super::deployed::Deployed;
use super::loss::Losses;
use super::pass::Pass;
use super::view::View;
use super::{pods, spread, storage};
use crate::desk::Note;
use crate::directory::is_ready;
use crate::error::Error;

mod plan;
#[cfg(test)]
mod tests;

use plan::{Broker, Claim, Lost, Next};

/// Runs after `status.brokers` is up to date, and adds to the problem of each broker that has to wait.
pub(super) async fn step(
    pass: &mut Pass<'_>,
    view: &View,
    deployed: &Deployed,
    losses: &Losses,
) -> Result<(), Error> {
    let current = pass.status.rebuild.clone();
    if losses.is_empty() && current.is_none() {
        return Ok(());
    }
    let mut brokers = Vec::new();
    for id in 0..deployed.replicas {
        let mut broker = observe(pass, view, losses, id);
        let is_due = broker.lost.as_ref().is_some_and(|lost| lost.wait.is_none());
        if let Some(admin) = &view.admin
            && (is_due || current.as_ref().is_some_and(|c| c.broker == id))
        {
            broker.holdings = admin.holdings(id).await.ok();
        }
        brokers.push(broker);
    }
    let client = &pass.desk.client;
    let cause = |id: i32| losses.get(&id).map_or("", |loss| loss.words.as_str());
    let next = plan::next(&brokers, current.as_ref());
    match &next {
        Next::Wait(reasons) => {
            for broker in &mut pass.status.brokers {
                if let Some(why) = reasons.get(&broker.id) {
                    let problem = broker.problem.iter().chain([why]).cloned();
                    broker.problem = Some(problem.collect::<Vec<_>>().join("; "));
                }
            }
        }
        Next::Record(record) => {
            pass.status.rebuild = Some(record.clone());
            pass.more = true;
        }
        Next::DeleteClaim(id) => {
            if let Some(claim) = view.claim(*id)
                && storage::delete(client, claim).await?
            {
                let message = format!(
                    "deleted {} of broker {id}: {}, and the brokers confirm that its data exists elsewhere",
                    claim.name_any(),
                    cause(*id)
                );
                pass.took(Note::warning("LostClaimDeleted", message)).await;
            }
        }
        Next::DeletePod { broker, force } => {
            if let Some(pod) = view.pod(*broker)
                && pods::remove(client, deployed, pod, *force).await?
            {
                let message = format!("deleted {} to rebuild broker {broker}", pod.name_any());
                pass.took(Note::warning("LostPodDeleted", message)).await;
            }
        }
        Next::Finish => {
            pass.status.rebuild = None;
            pass.more = true;
        }
    }
    if let Some(record) = &pass.status.rebuild {
        let message = format!("broker {} is being rebuilt", record.broker);
        pass.working("Rebuilding", message);
    }
    Ok(())
}

fn observe(pass: &Pass<'_>, view: &View, losses: &Losses, id: i32) -> Broker {
    let settings = pass.object.spec.rebuild.clone().unwrap_or_default();
    let status = pass.status.brokers.iter().find(|broker| broker.id == id);
    let since = status.and_then(|broker| broker.lost_since.as_ref());
    let lost_ms = since.map_or(0, |since| {
        pass.now.as_millisecond() - since.0.as_millisecond()
    });
    let wait = if settings.policy == RebuildPolicy::Never {
        Some("spec.rebuild.policy is Never".to_owned())
    } else if lost_ms < settings.after.as_millis() && spread::held(pass, view) != Some(id) {
        Some(format!("it is rebuilt after {}", settings.after))
    } else if view
        .seen
        .as_ref()
        .is_some_and(|seen| seen.cut_off.is_some())
    {
        Some("it is not rebuilt, because no majority of the voters answers".to_owned())
    } else {
        None
    };
    Broker {
        id,
        pod_uid: view.pod(id).and_then(ResourceExt::uid),
        ready: view.pod(id).is_some_and(is_ready),
        claim: view.claim(id).map(|claim| Claim {
            uid: claim.uid().unwrap_or_default(),
            deleted: claim.metadata.deletion_timestamp.is_some(),
        }),
        lost: losses.get(&id).map(|loss| Lost {
            volume: loss.volume,
            wait,
        }),
        unfenced: view.is_unfenced(id),
        holdings: None,
    }
}
