//! Where replicas go: over racks first, then over brokers, leaders evenly. Semantics of Kafka's
//! rack-aware striped placement; deterministic, since every broker computes it from the log.
//!
//! The modules below plan the moves of replicas that exist: see [`plan`].

mod balance;
pub mod holdings;
mod layout;
mod leaders;
pub mod plan;
mod repair;
mod shard_move;
#[cfg(test)]
mod tests;
pub mod upkeep;
pub mod voters;
pub mod zones;

use model::BrokerId;

use crate::metadata::growth;
use crate::metadata::image::{Image, Partition, Topic};
use crate::metadata::shard::Shard;
use zones::Rules;

/// A shard with queues never shrinks below this number of members because brokers leave.
pub const SHARD_MEMBERS_MIN: usize = 3;

/// Fewer brokers than replicas asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TooFewBrokers {
    pub active: usize,
    pub registered: usize,
}

struct Candidate<'a> {
    id: BrokerId,
    zone: &'a str,
    rack: usize,
    active: bool,
}

/// Replicas of `partitions` new partitions. The first of each is active; fenced brokers follow only
/// where there are too few active ones.
pub fn spread(
    image: &Image,
    partitions: usize,
    replication_factor: usize,
) -> Result<Vec<Vec<BrokerId>>, TooFewBrokers> {
    spread_within(image, partitions, replication_factor, &Rules::default())
}

/// As [`spread`], for a topic with zone rules. A leader is outside the rules only while no broker within them is active.
pub fn spread_within(
    image: &Image,
    partitions: usize,
    replication_factor: usize,
    rules: &Rules,
) -> Result<Vec<Vec<BrokerId>>, TooFewBrokers> {
    let mut candidates = striped(image);
    candidates.retain(|c| !rules.avoided.contains(c.zone));
    let mut active: Vec<_> = candidates.iter().filter(|c| c.active).collect();
    let has_spare = replication_factor > rules.required.len();
    let may_lead = |c: &&Candidate<'_>| {
        rules.may_lead(c.zone) && (has_spare || rules.required.contains(c.zone))
    };
    if active.iter().any(may_lead) {
        active.retain(may_lead);
    }
    if active.is_empty() || candidates.len() < replication_factor {
        return Err(TooFewBrokers {
            active: active.len(),
            registered: candidates.len(),
        });
    }
    let first = least_leading(image, &active);
    let placed = (0..partitions)
        .map(|p| {
            // Each round over the leaders shifts the followers, so that one broker's loss is shared.
            let leader = active[(first + p) % active.len()];
            replicas(
                &candidates,
                leader,
                p / active.len(),
                replication_factor,
                rules,
            )
        })
        .collect();
    Ok(placed)
}

/// Members of `count` new queue shards, as many as there are brokers up to `replicas`, leaders spread.
pub fn shards(image: &Image, count: u32, replicas_max: usize) -> Vec<Shard> {
    let factor = replicas_max.min(image.accepting().count());
    let Ok(placed) = spread(image, count as usize, factor) else {
        return Vec::new();
    };
    (0..count)
        .zip(placed)
        .filter_map(|(id, members)| {
            let preferred = *members.first()?;
            let incarnation = |id: &BrokerId| Some(image.brokers.get(id)?.incarnation);
            let directories = members.iter().filter_map(incarnation).collect();
            Some(Shard {
                directories,
                ..Shard::new(model::ShardId(id), members, preferred)
            })
        })
        .collect()
}

/// The number of replicas that a partition should have. The cluster's own topics shrink with the cluster.
pub fn factor_of(image: &Image, topic: &Topic, partition: &Partition) -> usize {
    let recorded = image.rebalance.factors.get(&topic.id).copied();
    let factor = recorded.unwrap_or_else(|| partition.target().count());
    match topic.internal {
        true => fitted(image, factor),
        false => factor,
    }
}

/// `size`, or the largest odd number of replicas that fits if cordons leave fewer brokers than that.
fn fitted(image: &Image, size: usize) -> usize {
    match !image.cordoned.is_empty() && size > image.accepting().count() {
        true => growth::target(image, size),
        false => size,
    }
}

/// Brokers, neighbours in different racks: the first of each rack, then the second of each, and so on.
fn striped(image: &Image) -> Vec<Candidate<'_>> {
    let mut racks: Vec<(Option<&str>, Vec<BrokerId>)> = Vec::new();
    for (id, broker) in image
        .brokers
        .iter()
        .filter(|(id, _)| image.accepts_replicas(**id))
    {
        let rack = broker.rack.as_deref();
        match racks.iter_mut().find(|(name, _)| *name == rack) {
            Some((_, members)) => members.push(*id),
            None => racks.push((rack, vec![*id])),
        }
    }
    racks.sort();
    let longest = racks.iter().map(|(_, m)| m.len()).max().unwrap_or(0);
    (0..longest)
        .flat_map(|row| {
            racks
                .iter()
                .enumerate()
                .filter_map(move |(rack, (_, members))| Some((rack, *members.get(row)?)))
        })
        .map(|(rack, id)| Candidate {
            id,
            zone: image.zone(id),
            rack,
            active: image.is_active(id),
        })
        .collect()
}

/// Position of the active broker that is preferred leader of the fewest partitions.
fn least_leading(image: &Image, active: &[&Candidate<'_>]) -> usize {
    let indexes = image.indexes();
    (0..active.len())
        .min_by_key(|i| indexes.partitions.preferring(active[*i].id))
        .unwrap_or(0)
}

fn replicas(
    candidates: &[Candidate<'_>],
    leader: &Candidate<'_>,
    shift: usize,
    replication_factor: usize,
    rules: &Rules,
) -> Vec<BrokerId> {
    let n = candidates.len();
    let at = candidates
        .iter()
        .position(|c| c.id == leader.id)
        .unwrap_or(0);
    let mut others: Vec<_> = (1..n)
        .map(|step| &candidates[(at + 1 + (step - 1 + shift) % (n - 1)) % n])
        .collect();
    let mut chosen = vec![leader];
    while chosen.len() < replication_factor && !others.is_empty() {
        let used = |rack: usize| chosen.iter().filter(|c| c.rack == rack).count();
        let is_missing = |c: &Candidate<'_>| used(c.rack) == 0 && rules.required.contains(c.zone);
        let next = (0..others.len())
            .min_by_key(|i| {
                (
                    !is_missing(others[*i]),
                    !others[*i].active,
                    used(others[*i].rack),
                )
            })
            .unwrap_or(0);
        chosen.push(others.remove(next));
    }
    chosen.into_iter().map(|c| c.id).collect()
}
