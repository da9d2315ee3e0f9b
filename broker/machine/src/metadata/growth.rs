//! What a cluster replicates further once it has more brokers: shards and the offsets topic.
//!
//! Only plans. The controller submits the result as ordinary commands, so an older build replays them alike.

use std::collections::BTreeMap;

use model::{BrokerId, ShardId};

use super::command::{Command, Reassignment};
use super::image::{Image, Topic};
use super::shard::{Change, Shard};

/// Members that a Raft group should have: `size`, or the largest odd number that the registered brokers allow.
/// An even number survives no more failures than one fewer.
pub fn target(image: &Image, size: usize) -> usize {
    let most = size.min(image.accepting().count()).max(1);
    most - usize::from(most.is_multiple_of(2))
}

/// Shards that have fewer members than [`target`] and that grow without a request.
pub fn short_shards(image: &Image, size: usize) -> impl Iterator<Item = &Shard> {
    let target = target(image, size);
    let probe = Command::EndShardChange {
        shard: ShardId(0),
        epoch: 0,
    };
    let may_change = image.admits(&probe).is_ok();
    let shards = image.shards.values().map(|shard| &**shard);
    shards.filter(move |shard| may_change && !shard.is_shrunk() && shard.members.len() < target)
}

/// The next member of each short shard. A shard waits until it can reach its target: a shard of two members
/// needs both.
pub fn grow_shards(image: &Image, size: usize) -> Vec<Command> {
    let target = target(image, size);
    let mut load = Load::of(image.shards.values().flat_map(|shard| shard.target()));
    let mut commands = Vec::new();
    for shard in short_shards(image, size) {
        let members = &shard.members;
        let can_grow = shard.change.is_none()
            && !image.rebalance.shards.contains_key(&shard.id)
            && members.iter().all(|member| image.is_active(*member))
            && members.len() + spare(image, members).count() >= target;
        if can_grow && let Some(broker) = load.take(image, members) {
            commands.push(Command::ChangeShard {
                shard: shard.id,
                change: Change::Add(broker),
            });
        }
    }
    commands
}

/// Partitions of `topic` that have fewer than `factor` complete replicas. A partition without a leader cannot be
/// copied and does not count.
pub fn short_partitions(topic: &Topic, factor: usize) -> usize {
    let led = topic.partitions.iter().filter(|p| p.leader.is_some());
    led.filter(|p| p.replicas.len() - p.adding.len() < factor)
        .count()
}

/// Adds replicas to the partitions of `topic` that have fewer than `factor`. Leaves a move under way alone.
pub fn grow_topic(image: &Image, topic: &Topic, factor: usize) -> Option<Command> {
    let replicas = topic.partitions.iter().flat_map(|p| &p.replicas);
    let mut load = Load::of(replicas.copied());
    let mut partitions = Vec::new();
    for (number, partition) in (0..).zip(&topic.partitions) {
        let present = &partition.replicas;
        let can_grow = present.len() < factor
            && partition.leader.is_some()
            && !partition.is_moving()
            && present.iter().all(|id| image.brokers.contains_key(id))
            && present.len() + spare(image, present).count() >= factor;
        if !can_grow {
            continue;
        }
        let mut replicas = present.clone();
        for _ in present.len()..factor {
            replicas.extend(load.take(image, &replicas));
        }
        partitions.push(Reassignment {
            topic: topic.id,
            partition: number,
            replicas: Some(replicas),
        });
    }
    (!partitions.is_empty()).then_some(Command::ReassignPartitions {
        partitions,
        allow_factor_change: true,
    })
}

/// Active brokers outside `members` that accept replicas.
pub fn spare<'a>(image: &'a Image, members: &'a [BrokerId]) -> impl Iterator<Item = BrokerId> + 'a {
    let brokers = image.accepting();
    brokers.filter(|id| image.is_active(*id) && !members.contains(id))
}

/// How many copies each broker holds.
struct Load(BTreeMap<BrokerId, usize>);

impl Load {
    fn of(copies: impl Iterator<Item = BrokerId>) -> Self {
        let mut load = BTreeMap::new();
        for broker in copies {
            *load.entry(broker).or_default() += 1;
        }
        Self(load)
    }

    /// Chooses one more broker for `members`: the least used rack first, then the least loaded broker.
    fn take(&mut self, image: &Image, members: &[BrokerId]) -> Option<BrokerId> {
        let rack = |id: &BrokerId| image.brokers.get(id).and_then(|b| b.rack.as_deref());
        let chosen = spare(image, members).min_by_key(|id| {
            let in_rack = members.iter().filter(|member| rack(member) == rack(id));
            (in_rack.count(), self.0.get(id).copied().unwrap_or(0), *id)
        })?;
        *self.0.entry(chosen).or_default() += 1;
        Some(chosen)
    }
}
