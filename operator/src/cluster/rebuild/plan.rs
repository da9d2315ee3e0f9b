//! The next step of a rebuild. Pure.
//!
//! 1. Record the broker with the uids of its pod and, if its volume is lost, of its claim.
//! 2. Delete that claim. Kubernetes keeps it for as long as the pod exists.
//! 3. Delete that pod. The StatefulSet makes a new pod, and a new claim.
//! 4. Wait until the broker is ready. Only then may another broker be rebuilt.
//!
//! Each deletion needs a fresh answer from the brokers. Without one, nothing is deleted.

use std::collections::BTreeMap;

use api::admin::{Holdings, Named};
use crds::broker_cluster::RebuildStatus;

#[derive(Clone, Debug)]
pub(super) struct Broker {
    pub(super) id: i32,
    pub(super) pod_uid: Option<String>,
    pub(super) ready: bool,
    pub(super) claim: Option<Claim>,
    pub(super) lost: Option<Lost>,
    /// The other brokers still hear from it.
    pub(super) unfenced: bool,
    /// `None`: the brokers gave no answer that a majority backs.
    pub(super) holdings: Option<Holdings>,
}

#[derive(Clone, Debug)]
pub(super) struct Claim {
    pub(super) uid: String,
    pub(super) deleted: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Lost {
    pub(super) volume: bool,
    /// Why the spec does not allow the rebuild yet.
    pub(super) wait: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// The reason of each broker that waits.
    Wait(BTreeMap<i32, String>),
    Record(RebuildStatus),
    DeleteClaim(i32),
    /// With `force` the pod goes without a word from its kubelet.
    DeletePod {
        broker: i32,
        force: bool,
    },
    Finish,
}

pub(super) fn next(brokers: &[Broker], current: Option<&RebuildStatus>) -> Next {
    if let Some(current) = current {
        let broker = brokers.iter().find(|broker| broker.id == current.broker);
        return broker.map_or(Next::Finish, |broker| go_on(brokers, broker, current));
    }
    let mut reasons = BTreeMap::new();
    for broker in brokers {
        match begin(brokers, broker) {
            Some(Ok(record)) => return Next::Record(record),
            Some(Err(why)) => drop(reasons.insert(broker.id, why)),
            None => {}
        }
    }
    Next::Wait(reasons)
}

/// The record of a rebuild that may begin now, or why it may not. `None` if the broker is not lost.
fn begin(brokers: &[Broker], broker: &Broker) -> Option<Result<RebuildStatus, String>> {
    let (lost, pod_uid) = (broker.lost.as_ref()?, broker.pod_uid.clone()?);
    let recovering = brokers.iter().find(|b| !b.ready && b.lost.is_none());
    let obstacle = lost.wait.clone().or_else(|| {
        let why = if broker.unfenced {
            "the other brokers still hear from it".to_owned()
        } else if let Some(why) = unconfirmed(broker, lost.volume) {
            why
        } else {
            format!("broker {} is not ready", recovering?.id)
        };
        Some(format!("it is not rebuilt, because {why}"))
    });
    let claim = broker.claim.as_ref().filter(|_| lost.volume);
    let record = RebuildStatus {
        broker: broker.id,
        pod_uid,
        claim_uid: claim.map(|claim| claim.uid.clone()),
    };
    Some(obstacle.map_or(Ok(record), Err))
}

fn go_on(brokers: &[Broker], broker: &Broker, current: &RebuildStatus) -> Next {
    let has_old_pod = broker.pod_uid.as_ref() == Some(&current.pod_uid);
    let claim = broker.claim.as_ref();
    let old_claim = claim.filter(|claim| Some(&claim.uid) == current.claim_uid.as_ref());
    let is_untouched = match current.claim_uid {
        Some(_) => old_claim.is_some_and(|claim| !claim.deleted),
        None => has_old_pod,
    };
    let delete_pod = Next::DeletePod {
        broker: broker.id,
        force: broker.lost.is_some(),
    };
    if is_untouched {
        return match begin(brokers, broker) {
            Some(Ok(record)) if record != *current => Next::Finish,
            Some(Ok(_)) if current.claim_uid.is_some() => Next::DeleteClaim(broker.id),
            Some(Ok(_)) => delete_pod,
            Some(Err(_)) | None => Next::Finish,
        };
    }
    // A deleted claim cannot be restored, so its pod goes even if the node has returned.
    if has_old_pod && (old_claim.is_some() || !broker.ready) {
        return unconfirmed(broker, true).map_or(delete_pod, |why| {
            let why = format!("its claim is deleted and its pod is kept, because {why}");
            Next::Wait([(broker.id, why)].into())
        });
    }
    if broker.ready || broker.lost.is_some() {
        Next::Finish
    } else {
        Next::Wait(BTreeMap::new())
    }
}

/// Why the brokers do not confirm that the broker can go, with its volume if `volume` is set.
fn unconfirmed(broker: &Broker, volume: bool) -> Option<String> {
    let Some(holdings) = &broker.holdings else {
        return Some("the brokers cannot confirm what it holds".to_owned());
    };
    let only_copies = Named {
        count: holdings.irreplaceable,
        first: holdings.irreplaceable_names.clone(),
    };
    (volume && only_copies.count > 0).then(|| format!("it has the only copy of {only_copies}"))
}
