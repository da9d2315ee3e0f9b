//! The controller's next commands for a plan and for the moves that are under way. Pure.

use model::{BrokerId, TopicPartition};

use super::holdings::{movable_queues, move_queue};
use super::plan::Plan;
use super::shard_move;
use crate::metadata::command::Command;
use crate::metadata::image::{Image, Partition};
use crate::metadata::rebalance::{Request, Run};

/// Classic queues that move at once. Shards move one at a time, since a snapshot is not throttled.
const QUEUE_MOVES_MAX: usize = 4;
/// A rebalance ends after this many moves for each partition and shard of the cluster.
const MOVES_OF_EACH_MAX: u64 = 4;

/// The partitions that the controller is moving.
pub fn moving_partitions(image: &Image) -> impl Iterator<Item = (TopicPartition, &Partition)> {
    let moved = image.indexes().partitions.moved().clone();
    moved.into_iter().filter_map(|id| {
        let partitions = &image.topics.get(&id.topic)?.partitions;
        Some((id, &**partitions.get(usize::try_from(id.partition).ok()?)?))
    })
}

/// The number of the controller's moves that are under way.
pub fn moving(image: &Image) -> usize {
    moving_partitions(image).count() + image.rebalance.shards.len() + moving_queues(image)
}

fn moving_queues(image: &Image) -> usize {
    if image.cordoned.is_empty() {
        return 0;
    }
    let queues = movable_queues(image);
    queues
        .filter(|(queue, _)| queue.moving_to.is_some())
        .count()
}

/// Takes from `plan` the moves for which there is room now.
pub fn start(image: &Image, plan: &mut Plan, partition_moves_max: usize) -> Vec<Command> {
    let mut commands = Vec::new();
    let copying = moving_partitions(image).filter(|(_, state)| !state.is_stranded(image));
    let room = partition_moves_max.saturating_sub(copying.count());
    let taken = room.min(plan.partitions.len());
    if taken > 0 {
        let moves = plan.partitions.drain(..taken).collect();
        commands.push(Command::Rebalance(Request::MovePartitions { moves }));
    }
    if image.rebalance.shards.is_empty() && !plan.shards.is_empty() {
        let planned = plan.shards.remove(0);
        commands.push(Command::Rebalance(Request::MoveShard {
            shard: planned.shard,
            from: planned.from,
            to: planned.to,
            purpose: planned.purpose,
        }));
    }
    let room = QUEUE_MOVES_MAX.saturating_sub(moving_queues(image));
    let queues = plan.queues.drain(..room.min(plan.queues.len()));
    commands.extend(queues.map(|(queue, to)| move_queue(&queue, Some(to))));
    commands
}

/// Advances the shard moves, and cancels the moves that cannot complete. `is_overdue` tells a broker that has been down
/// for too long to wait for it.
pub fn follow_up(image: &Image, is_overdue: &dyn Fn(BrokerId) -> bool) -> Vec<Command> {
    let cannot_receive = |id: BrokerId| !image.accepts_replicas(id) || is_overdue(id);
    let mut requests = Vec::new();
    let stuck = moving_partitions(image).filter(|(_, state)| {
        let is_dead = |id| !image.is_active(id) && cannot_receive(id);
        state.can_revert(image)
            && (state.adding.iter().any(|id| cannot_receive(*id)) || state.target().any(is_dead))
    });
    let partitions: Vec<_> = stuck.map(|(id, _)| (id.topic, id.partition)).collect();
    if !partitions.is_empty() {
        requests.push(Request::CancelMoves { partitions });
    }
    for (id, planned) in &image.rebalance.shards {
        let shard = image.shards.get(id);
        requests.extend(
            shard.and_then(|shard| shard_move::next(image, shard, &planned.to, &cannot_receive)),
        );
    }
    if !image.settled_factors().is_empty() {
        requests.push(Request::SettleFactors);
    }
    let mut commands: Vec<Command> = requests.into_iter().map(Command::Rebalance).collect();
    if !image.cordoned.is_empty() {
        let leaving = movable_queues(image).filter(|(_, home)| image.cordoned.contains(home));
        let stuck = leaving.filter(|(queue, home)| {
            let is_stuck = |to| cannot_receive(to) || is_overdue(*home);
            queue.moving_to.is_some_and(is_stuck)
        });
        commands.extend(stuck.map(|(queue, _)| move_queue(queue, None)));
    }
    commands
}

/// Whether a rebalance that has `plan` left is complete. It waits for preferred leaders that are catching up.
pub fn is_balanced(image: &Image, plan: &Plan) -> bool {
    let mut partitions = image.topics.values().flat_map(|topic| &topic.partitions);
    let is_behind = |state: &Partition| {
        let preferred = state.replicas.first().filter(|id| image.is_active(**id));
        state.leader.is_some()
            && !state.is_moving()
            && preferred.is_some_and(|id| !state.isr.contains(id))
    };
    plan.is_empty()
        && image.accepting().all(|id| image.is_active(id))
        && !partitions.any(|state| is_behind(state))
}

/// Whether a rebalance is chasing sizes that change faster than it moves. A steady cluster needs far fewer moves.
pub fn is_endless(image: &Image, run: Run) -> bool {
    let partitions: usize = image
        .topics
        .values()
        .map(|topic| topic.partitions.len())
        .sum();
    run.moves_started > MOVES_OF_EACH_MAX * (partitions + image.shards.len()) as u64
}

/// False if no move can be required. It is much cheaper than a plan.
pub fn may_require_moves(image: &Image) -> bool {
    !image.cordoned.is_empty()
        || moving_partitions(image).any(|(_, state)| !state.can_revert(image))
        || !image.rebalance.factors.is_empty()
        || image.indexes().has_zone_rules()
}

/// Whether a plan made from `before` still serves at `now`.
pub fn has_same_premises(before: &Image, now: &Image) -> bool {
    before.brokers == now.brokers
        && before.cordoned == now.cordoned
        && before.configs == now.configs
        && before.rebalance.factors == now.rebalance.factors
        && before.rebalance.state() == now.rebalance.state()
}
