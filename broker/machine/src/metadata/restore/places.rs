//! Places the logs of a primary on the brokers of its standby.
//!
//! A log's place depends only on its id and on the step, so it stays while other objects come and go. All brokers of a
//! standby must compute the same places.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::archive::LogKey;
use model::{BrokerId, TopicPartition};

use super::super::image::{Image, Partition, Queue, QueueKind, Topic};
use super::super::partition;
use super::super::shard::Shard;
use super::super::topology::{self, SHARD_REPLICAS_MAX};
use super::standby::Step;
use crate::placement;

/// The replicas of each log. The first one is the preferred leader.
pub type Places = BTreeMap<LogKey, Vec<BrokerId>>;

/// `brokers`, with neighbours in different racks.
pub fn ring(image: &Image, brokers: &[BrokerId]) -> Vec<BrokerId> {
    let (mut rows, mut ranked) = (BTreeMap::new(), Vec::new());
    for &id in brokers {
        let rack = image.brokers.get(&id).and_then(|of| of.rack.as_deref());
        let row: &mut usize = rows.entry(rack).or_default();
        ranked.push((*row, rack, id));
        *row += 1;
    }
    ranked.sort_unstable();
    ranked.into_iter().map(|(_, _, id)| id).collect()
}

/// The places of the partitions, the shards and the lasting classic queues of `parent`.
pub fn places(parent: &Image, step: &Step) -> Places {
    let mut places = Places::new();
    for topic in parent.topics.values() {
        let factors = topic.partitions.iter();
        let factor = factors.map(|of| placement::factor_of(parent, topic, of));
        let (factor, first) = (factor.max().unwrap_or(1), topic.id.0.as_u64_pair().1 >> 1);
        for (partition, _) in (0_i32..).zip(&topic.partitions) {
            let (topic, start) = (topic.id, first + u64::from(partition.unsigned_abs()));
            let log = LogKey::Partition(TopicPartition { topic, partition });
            places.insert(log, walk(step, start, factor));
        }
    }
    for shard in parent.shards.values() {
        let size = shard.target().len().max(SHARD_REPLICAS_MAX);
        places.insert(LogKey::Shard(shard.id), walk(step, shard.id.0.into(), size));
    }
    for queue in parent.vhosts.values().flat_map(|of| of.queues.values()) {
        let is_lasting = queue.durable && queue.exclusive.is_none();
        if is_lasting && matches!(queue.kind, QueueKind::Classic { .. }) {
            places.insert(LogKey::Classic(queue.id), walk(step, queue.id, 1));
        }
    }
    places
}

/// `count` neighbours in the ring. If all of them are absent, the next member replaces the first.
fn walk(step: &Step, start: u64, count: usize) -> Vec<BrokerId> {
    let size = step.ring.len();
    let start = start.checked_rem(size as u64).unwrap_or(0) as usize;
    let round = || step.ring.iter().copied().cycle().skip(start).take(size);
    let mut replicas: Vec<BrokerId> = round().take(count.max(1)).collect();
    let member = round().find(|id| !step.absent.contains(id));
    if let Some(member) = member.filter(|id| !replicas.contains(id))
        && let Some(first) = replicas.first_mut()
    {
        *first = member;
    }
    replicas
}

/// Moves the logs of a transplanted image to their places. A broker that is not in the image keeps its place in a
/// partition, and copies it later.
///
/// # Errors
/// A log of which no broker of the image has a replica.
pub fn settle(image: &mut Image, places: &Places) -> Result<(), LogKey> {
    for (&log, replicas) in places {
        let (present, away): (Vec<BrokerId>, Vec<BrokerId>) = replicas
            .iter()
            .partition(|id| image.brokers.contains_key(*id));
        let &first = present.first().ok_or(log)?;
        match log {
            LogKey::Partition(at) => settle_partition(image, at, present, away),
            LogKey::Shard(id) => {
                let shard = Shard::new(id, present, first);
                image.shards.insert(id, Arc::new(shard));
            }
            LogKey::Classic(_) | LogKey::Metadata => {}
        }
    }
    let vhosts = image.vhosts.clone();
    for queue in vhosts.values().flat_map(|vhost| vhost.queues.values()) {
        let replicas = places.get(&LogKey::Classic(queue.id));
        if let Some(&home) = replicas.and_then(|replicas| replicas.first()) {
            let queue = Queue {
                kind: QueueKind::Classic { home },
                ..Queue::clone(queue)
            };
            topology::replace_queue(image, queue);
        }
    }
    image.update_indexes();
    Ok(())
}

fn settle_partition(
    image: &mut Image,
    at: TopicPartition,
    present: Vec<BrokerId>,
    away: Vec<BrokerId>,
) {
    let mut placed = partition::fresh(image, present);
    placed.replicas.extend(&away);
    placed.emptied = away;
    let topic = image.topics.get_mut(&at.topic).map(Arc::<Topic>::make_mut);
    let number = usize::try_from(at.partition).unwrap_or(usize::MAX);
    if let Some(before) = topic.and_then(|topic| topic.partitions.get_mut(number)) {
        *before = Arc::new(Partition {
            leader_epoch: before.leader_epoch,
            partition_epoch: before.partition_epoch,
            ..placed
        });
    }
}
