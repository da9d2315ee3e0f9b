//! Moves the clusters without `spec.image` to the operator's image: one at a time, each in its window.
//!
//! Until its turn, a cluster's pod template keeps the earlier image. So an evicted pod does not upgrade by accident, and an
//! edit of the spec rolls at once. The turn is written to `status.upgrade` before the template changes, and lasts until the
//! roll has ended.

use std::sync::{Arc, Mutex, PoisonError};

use crds::broker_cluster::{
    BrokerCluster, BrokerClusterStatus, RollPhase, UpdateStrategy, Upgrade, UpgradePhase,
};
use crds::condition::STALLED;
use crds::window::Window;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::reflector::Store;

use super::deployed::Deployed;
use super::pass::Pass;
use super::view::View;
use crate::args::Args;
use crate::declared::is_paused;
use crate::directory::is_ready;
use crate::parsed::Parsed;

#[cfg(test)]
mod tests;

pub(super) struct Upgrades {
    image: String,
    /// For clusters without their own.
    window: Option<Window>,
    clusters: Store<Parsed<BrokerCluster>>,
    /// The uid of the cluster that got the turn last. The store shows its record only later.
    granted: Mutex<Option<String>>,
}

#[derive(Clone, Debug)]
struct World<'a> {
    /// The operator's image.
    wanted: &'a str,
    /// The image of the pod template.
    deployed: &'a str,
    record: Option<&'a Upgrade>,
    /// Every broker runs the pod template, and is ready.
    is_rolled: bool,
    /// Every broker is ready, and the cluster is not stalled.
    is_sound: bool,
    is_starting: bool,
    window: Option<&'a Window>,
    /// Another cluster that has the turn.
    holder: Option<String>,
}

impl Upgrades {
    pub(super) fn new(args: &Args, clusters: Store<Parsed<BrokerCluster>>) -> Self {
        Self {
            image: args.broker_image.clone(),
            window: args.upgrade_window.clone(),
            clusters,
            granted: Mutex::default(),
        }
    }

    /// Writes `status.upgrade`, and returns the image for a spec that names none.
    pub(super) fn step(
        &self,
        pass: &mut Pass<'_>,
        view: &View,
        before: Option<&Deployed>,
    ) -> String {
        let (object, record) = (pass.object, pass.status.upgrade.take());
        let mut granted = self.granted.lock().unwrap_or_else(PoisonError::into_inner);
        granted.take_if(|uid| object.metadata.uid.as_ref() == Some(&*uid));
        // Removing `spec.image` is an edit, and may be the way back from a broken image.
        let following = before.filter(|_| object.spec.image.is_none());
        let Some((before, deployed)) =
            following.and_then(|b| Some((b, b.followed_image.as_ref()?)))
        else {
            return self.image.clone();
        };
        if !pass.has_new_crds {
            return without_turns(&self.image, deployed, self.window.as_ref()).to_owned();
        }
        let window = object.spec.update.upgrade_window.as_ref();
        let world = World {
            wanted: &self.image,
            deployed,
            record: record.as_ref(),
            is_rolled: is_rolled(&pass.status, before),
            is_sound: pass.condition(STALLED).is_none()
                && (0..before.replicas).all(|id| view.pod(id).is_some_and(is_ready)),
            is_starting: pass.status.stop.is_some(),
            window: window.or(self.window.as_ref()),
            holder: holder(&self.clusters.state(), object, granted.as_deref()),
        };
        let (image, next) = next(&world, pass.now);
        if next.as_ref().is_some_and(|next| next.blocks_others) && world.holder.is_none() {
            *granted = object.uid();
        }
        if image != self.image && next.as_ref().is_some_and(is_rolling) {
            pass.working("Rolling", format!("the upgrade to {} begins", self.image));
            pass.more = true;
        }
        pass.status.upgrade = next;
        image.to_owned()
    }
}

/// The image of the pod template with the CRDs of 0.2.0, which cannot record a turn. With a window no upgrade begins.
fn without_turns<'a>(wanted: &'a str, deployed: &'a str, window: Option<&Window>) -> &'a str {
    window.map_or(wanted, |_| deployed)
}

/// The image of the pod template, and the next record.
fn next<'a>(world: &World<'a>, now: Timestamp) -> (&'a str, Option<Upgrade>) {
    let record = |waiting_for: Option<String>, blocks_others| Upgrade {
        image: world.wanted.to_owned(),
        phase: match waiting_for {
            Some(_) => UpgradePhase::Waiting,
            None => UpgradePhase::Rolling,
        },
        waiting_for,
        blocks_others,
    };
    let turn = world.record.filter(|record| is_rolling(record));
    // Brokers of two versions should not wait for the next window. Neither should the way back from an image that fails.
    if let Some(turn) = turn.filter(|turn| turn.image == world.deployed && !world.is_rolled) {
        return (world.wanted, Some(record(None, turn.blocks_others)));
    }
    if world.deployed == world.wanted {
        return (world.wanted, None);
    }
    let closed = world.window.filter(|window| !window.is_open(now));
    let obstacle = (closed.map(|window| format!("the window {window} UTC")))
        .or_else(|| Some(format!("the upgrade of {}", world.holder.as_ref()?)))
        .or_else(|| {
            world
                .is_starting
                .then(|| "the start of the brokers".to_owned())
        });
    match (obstacle, turn.filter(|turn| turn.image == world.wanted)) {
        (Some(obstacle), _) => (world.deployed, Some(record(Some(obstacle), false))),
        (None, None) => (world.deployed, Some(record(None, world.is_sound))),
        (None, Some(_)) => (world.wanted, Some(record(None, world.is_sound))),
    }
}

fn is_rolling(record: &Upgrade) -> bool {
    record.phase == UpgradePhase::Rolling
}

fn is_rolled(status: &BrokerClusterStatus, deployed: &Deployed) -> bool {
    status.roll.as_ref().is_some_and(|roll| {
        roll.target == deployed.target && roll.phase == RollPhase::Idle && roll.done >= roll.total
    })
}

/// The cluster other than `asking` that has the turn. One whose roll waits for a person does not count.
fn holder(
    clusters: &[Arc<Parsed<BrokerCluster>>],
    asking: &BrokerCluster,
    granted: Option<&str>,
) -> Option<String> {
    let has_turn = |cluster: &&BrokerCluster| {
        let record = cluster.status.as_ref().and_then(|s| s.upgrade.as_ref());
        let roll = cluster.status.as_ref().and_then(|s| s.roll.as_ref());
        let is_granted = granted.is_some_and(|uid| cluster.metadata.uid.as_deref() == Some(uid));
        (is_granted || record.is_some_and(|record| record.blocks_others))
            && cluster.metadata.uid != asking.metadata.uid
            && cluster.metadata.deletion_timestamp.is_none()
            && cluster.spec.update.strategy == UpdateStrategy::Auto
            && roll.is_none_or(|roll| roll.phase != RollPhase::Paused)
            && !cluster.is_stopped()
            && !is_paused(*cluster)
    };
    let holders = clusters.iter().filter_map(|c| c.valid()).filter(has_turn);
    let name =
        |c: &BrokerCluster| format!("{}/{}", c.namespace().unwrap_or_default(), c.name_any());
    holders.map(name).min()
}

/// The obstacle to a cluster's upgrade to the operator's image, in one line.
pub(super) fn pending(status: &BrokerClusterStatus) -> Option<String> {
    let record = status.upgrade.as_ref()?;
    let obstacle = record.waiting_for.as_ref()?;
    Some(format!(
        "the upgrade to {} waits for {obstacle}",
        record.image
    ))
}
