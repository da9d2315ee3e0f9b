//! Moving the replicas of a partition to other brokers (KIP-455).
//!
//! While a partition moves it has the replicas of both sets, those of the target first. The move is
//! complete when the whole target is in sync: then the others leave, and the leadership with them where
//! one of them had it. Called off, it goes back to the replicas from before the first move that was not
//! completed.
//!
//! Invariants: no partition is left moving whose target is in sync; nobody leaves the ISR by a move
//! unless another member stays, but where an unclean election is allowed; the leader epoch grows
//! whenever a replica leaves, so that it cannot answer for a time at which it is none any more.

use std::sync::Arc;

use model::{BrokerId, TopicId};

use super::command::{Reassignment, Refusal, Reply};
use super::feature::Level;
use super::image::{Image, Partition};
use super::rebalance::Purpose;
use super::{partition, topic};

/// From this level on, a cancel does not rely on the copy of a broker that is away.
const PROVEN_COPY_LEVEL: Level = Level(11);

/// Decides each partition by itself, in order; the answers are in the same order.
pub(super) fn reassign(
    image: &mut Image,
    partitions: Vec<Reassignment>,
    allow_factor_change: bool,
) -> Reply {
    let outcomes = partitions.into_iter().map(|wanted| {
        let place = (wanted.topic, wanted.partition);
        let outcome = match wanted.replicas {
            Some(target) => begin(image, place, &target, allow_factor_change, None),
            None => cancel(image, place),
        };
        outcome.err()
    });
    Reply::Reassigned(outcomes.collect())
}

/// `purpose` is given for a move of the controller. A client that reassigns such a partition takes the move over.
pub(super) fn begin(
    image: &mut Image,
    (topic, number): (TopicId, i32),
    target: &[BrokerId],
    allow_factor_change: bool,
    purpose: Option<Purpose>,
) -> Result<(), Refusal> {
    let present = partition::find(image, topic, number)?;
    topic::check_replicas(image, target)?;
    let factor = present.target().count();
    if !allow_factor_change && factor != target.len() {
        return Err(Refusal::InvalidReplicationFactor(format!(
            "The replication factor is changed from {factor} to {}",
            target.len()
        )));
    }
    let mut changed = Partition::clone(present);
    let mut removing: Vec<_> = present.replicas.clone();
    removing.retain(|id| !target.contains(id));
    removing.sort_unstable();
    let fresh = target.iter().filter(|id| !present.replicas.contains(id));
    let fresh: Vec<_> = fresh.copied().collect();
    topic::check_not_cordoned(image, &fresh)?;
    changed.adding.extend_from_slice(&fresh);
    changed.adding.sort_unstable();
    changed.replicas = [target, &removing].concat();
    changed.removing = removing;
    changed.isr = partition::in_replica_order(&changed.replicas, &changed.isr);
    changed.emptied.extend(fresh);
    changed.moved_for = purpose.filter(|_| changed.is_moving());
    if changed == *present {
        return Ok(());
    }
    changed.partition_epoch += 1;
    partition::replace(image, topic, number, changed);
    Ok(())
}

pub(super) fn cancel(image: &mut Image, (topic, number): (TopicId, i32)) -> Result<(), Refusal> {
    let present = partition::find(image, topic, number)?;
    if !present.is_moving() {
        return Err(Refusal::NoReassignmentInProgress);
    }
    let stays = |id: &BrokerId| !present.adding.contains(id);
    let replicas: Vec<_> = present.replicas.iter().copied().filter(stays).collect();
    let in_sync: Vec<_> = present.isr.iter().copied().filter(stays).collect();
    let lossy = in_sync.is_empty() && !present.isr.is_empty();
    let drops_restarted =
        present.isr.is_empty() && !present.restarted.iter().all(|r| stays(&r.broker));
    let drops_copy = present.relies_on_added(image) && !present.can_revert(image);
    if (lossy || drops_restarted || drops_copy) && !partition::unclean_allowed(image, topic) {
        let name = image
            .topics
            .get(&topic)
            .map(|topic| Arc::clone(&topic.name));
        return Err(Refusal::InvalidReplicaAssignment(format!(
            "Unable to revert partition assignment for {}:{number} because it would require an unclean leader election.",
            name.unwrap_or_default()
        )));
    }
    let mut changed = Partition::clone(present);
    changed.isr = in_sync;
    come_to(image, topic, &mut changed, replicas);
    if lossy && changed.isr.is_empty() && !image.compares_logs() {
        // Nobody is active: whoever has something shall lead when it comes.
        let has_nothing = |id: &&BrokerId| changed.emptied.contains(id);
        changed
            .isr
            .extend(changed.replicas.iter().min_by_key(has_nothing));
    }
    changed.partition_epoch += 1;
    partition::replace(image, topic, number, changed);
    Ok(())
}

/// Ends the move of a partition about to be written if its target is in sync.
pub(super) fn complete(image: &Image, topic: TopicId, partition: &mut Partition) {
    let is_in_sync = |id| {
        partition.isr.contains(&id)
            && (partition.leader.is_some() || partition.kept_by(id).is_none())
    };
    if partition.is_moving() && partition.target().all(is_in_sync) {
        let target = partition.target().collect();
        let is_planned = partition.moved_for.is_some();
        come_to(image, topic, partition, target);
        // The controller's plan includes the leader.
        let preferred = partition.replicas.first().copied();
        if is_planned && preferred.is_some_and(|id| image.is_active(id)) {
            partition::lead(partition, preferred);
        }
    }
}

/// The partition is on `replicas` and moves no more.
fn come_to(image: &Image, topic: TopicId, partition: &mut Partition, replicas: Vec<BrokerId>) {
    let leaves = partition.replicas.iter().any(|id| !replicas.contains(id));
    partition.replicas = replicas;
    partition.adding.clear();
    partition.removing.clear();
    partition.moved_for = None;
    partition.isr = partition::in_replica_order(&partition.replicas, &partition.isr);
    let epoch = partition.leader_epoch;
    let leader = partition::choose_leader(image, topic, partition);
    partition::lead(partition, leader);
    if leaves && partition.leader_epoch == epoch {
        partition.leader_epoch.0 += 1;
    }
}

impl Partition {
    /// Replicas are being added or removed.
    pub fn is_moving(&self) -> bool {
        !self.adding.is_empty() || !self.removing.is_empty()
    }

    /// Whether a replica from before the move has all acknowledged records, so that a cancel loses none.
    pub fn can_revert(&self, image: &Image) -> bool {
        let mut old = self.replicas.iter().filter(|id| !self.adding.contains(id));
        let needs_proof = self.relies_on_added(image);
        old.any(|id| self.counts_on(*id) && (image.is_active(*id) || !needs_proof))
    }

    /// Whether an added replica may have the last copy. A broker that is away can return with an empty disk.
    fn relies_on_added(&self, image: &Image) -> bool {
        image.level >= PROVEN_COPY_LEVEL && self.adding.iter().any(|id| self.is_candidate(*id))
    }

    /// Whether a move of the controller can neither be cancelled nor reach its target. The planner gives it a new target.
    pub fn is_stranded(&self, image: &Image) -> bool {
        self.moved_for.is_some()
            && !self.can_revert(image)
            && self.target().any(|id| !image.accepts_replicas(id))
    }

    /// A replica is not in sync; those that are only being added are not missed (KIP-455).
    pub fn is_under_replicated(&self) -> bool {
        self.isr.len() < self.replicas.len() - self.adding.len()
    }

    /// The most in-sync replicas that a write can require, whatever `min.insync.replicas` says. Replicas that the
    /// controller is adding do not count: producers of a partition with one replica would wait for the whole copy.
    pub fn in_sync_max(&self) -> usize {
        match self.moved_for {
            Some(_) => self.replicas.len() - self.adding.len(),
            None => self.replicas.len(),
        }
    }

    /// The replicas that it is to have: those it has, unless it moves.
    pub fn target(&self) -> impl Iterator<Item = BrokerId> {
        let stays = |id: &BrokerId| !self.removing.contains(id);
        self.replicas.iter().copied().filter(stays)
    }
}
