//! The next step of a scale-in. Pure.
//!
//! 1. Record the brokers that leave, and which of them were cordoned before.
//! 2. Cordon them. The brokers then move everything off them.
//! 3. When all of them are empty, lower the StatefulSet by one pod.
//! 4. When that pod is gone, remove its broker's registration and then its claim.
//! 5. Forget that broker, and go back to step 3.
//!
//! Each step follows from the record and a fresh observation, so a crash repeats at most one step. A
//! recorded broker that the spec wants again is uncordoned, unless its pod has been removed already.

use std::collections::{BTreeMap, BTreeSet};

use api::admin::Holdings;
use crds::broker_cluster::LeavingBroker;

use super::super::report::count;

#[derive(Clone, Debug)]
pub(super) struct World {
    /// `spec.replicas`.
    pub(super) wanted: i32,
    /// Replicas of the StatefulSet.
    pub(super) deployed: i32,
    /// From the status.
    pub(super) recorded: Vec<LeavingBroker>,
    /// One entry for each of [`World::ids`].
    pub(super) brokers: BTreeMap<i32, Broker>,
}

#[derive(Clone, Debug)]
pub(super) struct Broker {
    pub(super) holdings: Holdings,
    pub(super) pod: Presence,
    pub(super) claim: Presence,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Presence {
    There,
    Terminating,
    /// A pod that has outlived its grace period while its broker is fenced.
    Stuck,
    Gone,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Next {
    Record(Vec<i32>),
    Cordon(Vec<i32>),
    AwaitEmpty,
    /// Give the StatefulSet this many pods.
    Resize(i32),
    AwaitRemoval(i32),
    ForceDeletePod(i32),
    Unregister(i32),
    DeleteClaim(i32),
    Uncordon(i32),
    Forget(i32),
}

impl World {
    /// The brokers that the next step may concern. Empty when no scale-in is due or under way.
    pub(super) fn ids(&self) -> BTreeSet<i32> {
        let recorded = self.recorded.iter().map(|broker| broker.id);
        recorded.chain(self.wanted..self.deployed).collect()
    }

    /// The size of the StatefulSet, unless the step is [`Next::Resize`]. A removal is completed before the
    /// cluster grows again, or the new pod would start on a claim that is about to be deleted.
    pub(super) fn replicas(&self) -> i32 {
        if self.recorded.iter().any(|b| b.id >= self.deployed) {
            self.deployed
        } else {
            self.deployed.max(self.wanted)
        }
    }
}

pub(super) fn next(world: &World) -> Next {
    let recorded = |id: i32| world.recorded.iter().find(|broker| broker.id == id);
    if let Some((id, broker)) = world.brokers.range(world.deployed..).next_back() {
        return remove(*id, broker);
    }
    if let Some((id, broker)) = world.brokers.range(..world.wanted).next() {
        let is_ours = recorded(*id).is_some_and(|record| !record.cordoned_before);
        return if is_ours && broker.holdings.cordoned {
            Next::Uncordon(*id)
        } else {
            Next::Forget(*id)
        };
    }
    let those = |wanted: &dyn Fn(i32, &Holdings) -> bool| -> Vec<i32> {
        let brokers = world.brokers.iter();
        let chosen = brokers.filter(|(id, broker)| wanted(**id, &broker.holdings));
        chosen.map(|(id, _)| *id).collect()
    };
    let unrecorded = those(&|id, _| recorded(id).is_none());
    if !unrecorded.is_empty() {
        return Next::Record(unrecorded);
    }
    // A broker that never registered, such as one whose pod found no node, gets no replicas.
    let open = those(&|_, held| !held.cordoned && (held.registered || !held.is_empty()));
    if !open.is_empty() {
        return Next::Cordon(open);
    }
    if those(&|_, held| !held.is_empty()).is_empty() {
        Next::Resize(world.deployed - 1)
    } else {
        Next::AwaitEmpty
    }
}

/// The StatefulSet no longer has a pod for this broker.
fn remove(id: i32, broker: &Broker) -> Next {
    let held = &broker.holdings;
    if !held.is_empty() {
        // It was uncordoned or registered just before its pod was removed, and was given replicas.
        return Next::Resize(id + 1);
    }
    match (broker.pod, broker.claim) {
        (Presence::Stuck, _) => Next::ForceDeletePod(id),
        (Presence::There | Presence::Terminating, _) => Next::AwaitRemoval(id),
        _ if held.registered || held.cordoned => Next::Unregister(id),
        (_, Presence::There) => Next::DeleteClaim(id),
        (_, Presence::Terminating | Presence::Stuck) => Next::AwaitRemoval(id),
        (_, Presence::Gone) => Next::Forget(id),
    }
}

/// Brings the record up to date with `next` and with what each broker holds.
pub(super) fn record(recorded: &mut Vec<LeavingBroker>, next: &Next, world: &World) {
    match next {
        Next::Record(ids) => recorded.extend(ids.iter().map(|id| LeavingBroker {
            id: *id,
            cordoned_before: world.brokers.get(id).is_some_and(|b| b.holdings.cordoned),
            ..LeavingBroker::default()
        })),
        Next::Forget(id) => recorded.retain(|broker| broker.id != *id),
        _ => {}
    }
    recorded.sort_by_key(|broker| broker.id);
    for record in recorded {
        if let Some(Broker { holdings, .. }) = world.brokers.get(&record.id) {
            record.partitions = count(holdings.partitions);
            record.shards = count(holdings.shards);
            record.queues = count(holdings.queues);
            record.voter = holdings.voter;
        }
    }
}
