//! The moves that take a cluster from its image to where its replicas should be. Pure.
//!
//! Required moves are always planned: see [`super::repair`]. A rebalance adds [`super::balance`] and [`super::leaders`].
//! Each partition has at most one move, straight to its final replicas. A partition that is moving already counts at its
//! target and is left alone, unless its move is stranded.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use model::{BrokerId, ShardId, TopicPartition};

use super::holdings::movable_queues;
use super::layout::{Layout, shuffled};
use super::repair::{self, Need, Obstacle};
use super::zones::Rules;
use super::{balance, factor_of, fitted, leaders};
use crate::metadata::image::{Image, Partition, Queue, Topic};
use crate::metadata::rebalance::{PartitionMove, Purpose};
use crate::metadata::shard::Shard;

/// Bytes of each partition. A partition that is not listed counts as empty.
pub type Sizes = BTreeMap<TopicPartition, u64>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    Required,
    Balance,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    /// Required moves come first. The order otherwise mixes topics and brokers.
    pub partitions: Vec<PartitionMove>,
    pub shards: Vec<ShardPlan>,
    /// Durable classic queues, each with its new home.
    pub queues: Vec<(Arc<Queue>, BrokerId)>,
    pub blocked: Blocked,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardPlan {
    pub shard: ShardId,
    pub from: Vec<BrokerId>,
    pub to: Vec<BrokerId>,
    pub purpose: Purpose,
}

/// The moves that cannot start now, by reason: the first subject and the number of all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Blocked(BTreeMap<String, (String, usize)>);

impl Plan {
    pub fn new(image: &Image, sizes: &Sizes, scope: Scope) -> Self {
        let mut plan = Self::default();
        // Balancing without a broker would move more than its return leaves necessary.
        let down = image.accepting().find(|id| !image.is_active(*id));
        let balances = scope == Scope::Balance && down.is_none();
        if let (Scope::Balance, Some(id)) = (scope, down) {
            plan.blocked
                .add(Obstacle::Down(id).reason(), || "the rebalance".to_owned());
        }
        plan.place_partitions(image, sizes, balances);
        plan.place_shards(image, balances);
        plan.place_queues(image);
        plan
    }

    pub fn len(&self) -> usize {
        self.partitions.len() + self.shards.len() + self.queues.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    fn place_partitions(&mut self, image: &Image, sizes: &Sizes, balances: bool) {
        let topics = image.topics.values();
        let rules: Vec<Rules> = topics.map(|topic| Rules::of(image, &topic.name)).collect();
        let mut layout = Layout::new(image);
        let mut subjects: Vec<(&Topic, i32, &Partition)> = Vec::new();
        for (topic, rules) in image.topics.values().zip(&rules) {
            for (partition, state) in (0..).zip(&topic.partitions) {
                let id = TopicPartition {
                    topic: topic.id,
                    partition,
                };
                let bytes = sizes.get(&id).copied().unwrap_or(0);
                let pinned =
                    state.is_moving() && !state.is_stranded(image) || state.leader.is_none();
                let target: Vec<BrokerId> = state.target().collect();
                layout.add(image, &target, bytes, rules, pinned);
                subjects.push((topic, partition, state));
            }
        }
        let mut purposes = vec![Purpose::Balance; subjects.len()];
        let mut order: Vec<usize> = (0..subjects.len()).collect();
        // The small partitions come last and fill the gaps that the large ones leave.
        order.sort_by_key(|unit| Reverse(layout.units[*unit].size));
        let mean = layout.mean();
        for unit in order {
            let (topic, number, state) = subjects[unit];
            let subject = || format!("partition {}-{number}", topic.name);
            let is_stranded = state.is_stranded(image);
            if state.moved_for.is_some() && !is_stranded {
                if let Some(id) = state.target().find(|id| !image.is_active(*id)) {
                    self.blocked.add(Obstacle::Down(id).reason(), subject);
                }
                continue;
            }
            let mut need = Need {
                factor: factor_of(image, topic, state),
                in_sync: &state.isr,
                replaces_unregistered: is_stranded,
            };
            if repair::is_needed(&layout, unit, &need) {
                purposes[unit] = Purpose::Required;
            } else {
                need.replaces_unregistered = true;
                if !balances
                    || layout.units[unit].pinned
                    || !repair::is_needed(&layout, unit, &need)
                {
                    continue;
                }
            }
            let reason = match (state.is_moving() && !is_stranded, state.leader) {
                (true, _) => "waiting for a reassignment that a client started".to_owned(),
                (false, None) => "offline; start a broker that has the data".to_owned(),
                (false, Some(_)) => match repair::repair(&mut layout, unit, &need, mean) {
                    Ok(()) => continue,
                    Err(obstacle) => obstacle.reason(),
                },
            };
            layout.units[unit].pinned = true;
            self.blocked.add(reason, subject);
        }
        if balances {
            balance::over_zones(&mut layout);
            balance::over_brokers(&mut layout);
            leaders::balance(&mut layout);
        }
        let mut order: Vec<usize> = (0..subjects.len()).collect();
        order.sort_by_key(|unit| (purposes[*unit], shuffled(*unit, 0)));
        for unit in order.into_iter().filter(|unit| !layout.units[*unit].pinned) {
            let ((topic, partition, state), to) = (subjects[unit], layout.brokers(unit));
            if to != state.replicas {
                self.partitions.push(PartitionMove {
                    topic: topic.id,
                    partition,
                    from: state.replicas.clone(),
                    to,
                    purpose: purposes[unit],
                });
            }
        }
    }

    fn place_shards(&mut self, image: &Image, balances: bool) {
        let no_rules = Rules::default();
        let mut layout = Layout::new(image);
        let shards: Vec<&Shard> = image.shards.values().map(Arc::as_ref).collect();
        for shard in &shards {
            let planned = image.rebalance.shards.get(&shard.id);
            let target = planned.map_or_else(|| shard.target(), |planned| planned.to.clone());
            layout.add(
                image,
                &target,
                0,
                &no_rules,
                planned.is_some() || shard.change.is_some(),
            );
        }
        let mut purposes = vec![Purpose::Balance; shards.len()];
        let mean = layout.mean();
        for (unit, shard) in shards.iter().enumerate() {
            let members = shard.members.iter().copied();
            let active: Vec<BrokerId> = members.filter(|id| image.is_active(*id)).collect();
            let need = Need {
                factor: fitted(image, layout.units[unit].replicas.len()),
                in_sync: &active,
                replaces_unregistered: balances,
            };
            if image.rebalance.shards.contains_key(&shard.id)
                || !repair::is_needed(&layout, unit, &need)
            {
                continue;
            }
            purposes[unit] = Purpose::Required;
            let repaired = match shard.change {
                Some(_) => Err("waiting for another change of its members".to_owned()),
                None => repair::repair(&mut layout, unit, &need, mean).map_err(Obstacle::reason),
            };
            if let Err(reason) = repaired {
                layout.units[unit].pinned = true;
                self.blocked.add(reason, || format!("shard {}", shard.id));
            }
        }
        if balances {
            balance::over_zones(&mut layout);
            balance::over_brokers(&mut layout);
        }
        for (unit, shard) in shards.iter().enumerate() {
            let (from, to) = (shard.members.clone(), layout.brokers(unit));
            let is_same = from.len() == to.len() && to.iter().all(|id| from.contains(id));
            if !layout.units[unit].pinned && !is_same {
                let (shard, purpose) = (shard.id, purposes[unit]);
                self.shards.push(ShardPlan {
                    shard,
                    from,
                    to,
                    purpose,
                });
            }
        }
        self.shards.sort_by_key(|planned| planned.purpose);
    }

    /// Classic queues move only off a cordoned broker, each to the broker with the fewest.
    fn place_queues(&mut self, image: &Image) {
        if image.cordoned.is_empty() {
            return;
        }
        let usable = image.accepting().filter(|id| image.is_active(*id));
        let mut homes: BTreeMap<BrokerId, usize> = usable.map(|id| (id, 0)).collect();
        for (queue, home) in movable_queues(image) {
            homes
                .entry(queue.moving_to.unwrap_or(home))
                .and_modify(|count| *count += 1);
        }
        for (queue, home) in movable_queues(image) {
            if !image.cordoned.contains(&home) || queue.is_leaving() {
                continue;
            }
            let is_up = image
                .brokers
                .get(&home)
                .is_some_and(|broker| !broker.fenced);
            let reason = match homes.iter_mut().min_by_key(|(_, count)| **count) {
                Some((to, count)) if is_up => {
                    *count += 1;
                    self.queues.push((Arc::clone(queue), *to));
                    continue;
                }
                Some(_) => format!(
                    "only on broker {home}, which is down; start the broker or delete the queue"
                ),
                None => Obstacle::TooFewBrokers.reason(),
            };
            let subject = || format!("queue {} in vhost {}", queue.name, queue.vhost);
            self.blocked.add(reason, subject);
        }
    }
}

impl Blocked {
    fn add(&mut self, reason: String, subject: impl FnOnce() -> String) {
        self.0.entry(reason).or_insert_with(|| (subject(), 0)).1 += 1;
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// One sentence for each reason.
    pub fn sentences(&self) -> Vec<String> {
        let sentence = |(reason, (first, count)): (&String, &(String, usize))| match count - 1 {
            0 => format!("{first}: {reason}"),
            more => format!("{first} and {more} more: {reason}"),
        };
        self.0.iter().map(sentence).collect()
    }
}

impl Obstacle {
    fn reason(self) -> String {
        match self {
            Self::Down(id) => format!("waiting for broker {id}, which is down; start it or cordon it"),
            Self::TooFewBrokers => {
                "too few brokers for the replication factor and the zone rules; add brokers or change the topic".to_owned()
            }
        }
    }
}

/// Bytes that a move copies.
pub fn bytes_copied(planned: &PartitionMove, sizes: &Sizes) -> u64 {
    let (topic, partition) = (planned.topic, planned.partition);
    let size = sizes.get(&TopicPartition { topic, partition });
    let added = planned.to.iter().filter(|id| !planned.from.contains(id));
    size.copied()
        .unwrap_or(0)
        .saturating_mul(added.count() as u64)
}
