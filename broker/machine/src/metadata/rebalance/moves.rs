//! Starting and cancelling the moves that the controller has planned.
//!
//! A plan is older than the entry that carries it. A move that no longer fits the image is skipped, and the controller
//! plans again.

use std::sync::Arc;

use model::{BrokerId, ShardId, TopicId};

use super::{PartitionMove, Purpose, ShardMove};
use crate::metadata::command::Refusal;
use crate::metadata::image::{ConfigResource, Image};
use crate::metadata::shard::{self, Change};
use crate::metadata::{eligible, partition, reassignment};
use crate::placement::zones::Rules;

pub(super) fn set_factor(image: &mut Image, id: TopicId, factor: usize) -> Result<(), Refusal> {
    let topic = image.topics.get(&id).ok_or(Refusal::UnknownTopic)?;
    let name = &topic.name;
    let refuse = |why: String| Refusal::InvalidReplicationFactor(format!("topic {name} {why}"));
    if topic.internal {
        return Err(refuse(
            "belongs to the cluster, and its replication factor follows the cluster's size"
                .to_owned(),
        ));
    }
    if factor == 0 {
        return Err(refuse("needs at least one replica".to_owned()));
    }
    Rules::of(image, name)
        .check(image, factor)
        .map_err(refuse)?;
    let configs = image.configs.get(&ConfigResource::Topic(Arc::clone(name)));
    let own_min = configs.and_then(|set| set.get(eligible::KEY)?.trim().parse::<usize>().ok());
    let shrinks = topic.partitions.iter().any(|p| p.target().count() > factor);
    if let Some(min) = own_min.filter(|min| shrinks && *min > factor) {
        return Err(refuse(format!(
            "has min.insync.replicas {min}; lower that before the replication factor becomes {factor}"
        )));
    }
    image.rebalance.factors.insert(id, factor);
    let misses = |p: &crate::metadata::image::Partition| p.target().count() != factor;
    let outdated = (0..).zip(&topic.partitions).filter(|(_, p)| misses(p));
    let outdated = outdated.map(|(number, _)| (id, number)).collect();
    cancel(image, outdated);
    settle_factors(image);
    Ok(())
}

pub(super) fn settle_factors(image: &mut Image) {
    for topic in image.settled_factors() {
        image.rebalance.factors.remove(&topic);
    }
}

impl Image {
    /// Topics whose recorded replication factor every partition has reached.
    pub fn settled_factors(&self) -> Vec<TopicId> {
        let is_settled = |id: &TopicId, factor: usize| {
            let mut partitions = self.topics.get(id).into_iter().flat_map(|t| &t.partitions);
            partitions.all(|p| !p.is_moving() && p.replicas.len() == factor)
        };
        let factors = self.rebalance.factors.iter();
        let settled = factors.filter(|(id, factor)| is_settled(id, **factor));
        settled.map(|(id, _)| *id).collect()
    }
}

pub(super) fn start(image: &mut Image, moves: Vec<PartitionMove>) {
    for planned in moves {
        let place = (planned.topic, planned.partition);
        let is_as_planned = partition::find(image, planned.topic, planned.partition)
            .is_ok_and(|p| (!p.is_moving() || p.is_stranded(image)) && p.replicas == planned.from);
        let factor = image.rebalance.factors.get(&planned.topic).copied();
        if !is_as_planned
            || factor.is_some_and(|factor| factor != planned.to.len())
            || !is_wanted(image, planned.purpose)
        {
            continue;
        }
        if reassignment::begin(image, place, &planned.to, true, Some(planned.purpose)).is_err() {
            continue;
        }
        // A move that only reorders the replicas is complete at once.
        let is_complete = partition::find(image, place.0, place.1).is_ok_and(|p| !p.is_moving());
        if is_complete && partition::elect_preferred(image, Some(vec![place])).is_err() {
            continue;
        }
        count(image, planned.purpose);
    }
}

pub(super) fn cancel(image: &mut Image, partitions: Vec<(TopicId, i32)>) {
    for (topic, number) in partitions {
        // A move has to go on if only its new replicas are complete, also where unclean elections are allowed.
        let found = partition::find(image, topic, number);
        if found.is_ok_and(|p| p.moved_for.is_some() && p.can_revert(image)) {
            reassignment::cancel(image, (topic, number)).ok();
        }
    }
}

pub(super) fn start_shard(
    image: &mut Image,
    id: ShardId,
    from: &[BrokerId],
    to: Vec<BrokerId>,
    purpose: Purpose,
) {
    let Some(shard) = image.shards.get(&id) else {
        return;
    };
    if shard.change.is_some()
        || shard.members != from
        || to.is_empty()
        || image.rebalance.shards.contains_key(&id)
        || !is_wanted(image, purpose)
    {
        return;
    }
    let was_shrunk = shard.is_shrunk();
    let planned = ShardMove { to, was_shrunk };
    image.rebalance.shards.insert(id, planned);
    count(image, purpose);
}

pub(super) fn step_shard(image: &mut Image, id: ShardId, change: Change) -> Result<(), Refusal> {
    if image.rebalance.shards.contains_key(&id) {
        shard::begin(image, id, change)?;
    }
    Ok(())
}

pub(super) fn end_shard(image: &mut Image, id: ShardId) {
    if let Some(ended) = image.rebalance.shards.remove(&id)
        && let Some(shard) = image.shards.get_mut(&id)
    {
        Arc::make_mut(shard).shrunk = Some(ended.was_shrunk);
    }
}

fn is_wanted(image: &Image, purpose: Purpose) -> bool {
    purpose == Purpose::Required || image.rebalance.is_running()
}

fn count(image: &mut Image, purpose: Purpose) {
    if let Some(run) = &mut image.rebalance.run
        && purpose == Purpose::Balance
    {
        run.moves_started += 1;
    }
}
