//! Plans and progress in the terms of the admin API. Pure.

use std::collections::{BTreeMap, HashMap};

use api::admin::{
    BrokerLoad, Load, Move, Moved, NAMES_MAX, PartitionName, QueueName, Rebalance, RebalanceCause,
    RebalancePlan, RebalanceRun, RebalanceState,
};
use machine::metadata::image::{Image, QueueKind};
use machine::metadata::rebalance::{Cause, State};
use machine::placement::plan::{Plan, Sizes, bytes_copied};
use machine::placement::upkeep;
use model::{BrokerId, TopicPartition};
use serde::{Deserialize, Serialize};

use super::Usage;

/// The progress of the moves. Only the controller has it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Progress {
    /// Planned moves that have not started.
    pub(super) moves_waiting: usize,
    pub(super) bytes_left: u64,
    pub(super) blocked: Vec<String>,
    /// Since this process started.
    pub(super) moves_started: u64,
}

/// Bytes that the planned moves and those under way still have to copy. `copied` covers the latter.
pub(super) fn bytes_left(image: &Image, plan: &Plan, sizes: &Sizes, copied: &Usage) -> u64 {
    let waiting = plan
        .partitions
        .iter()
        .map(|planned| bytes_copied(planned, sizes));
    let current = copied.sizes();
    let under_way = upkeep::moving_partitions(image).map(|(id, state)| {
        let size = current
            .get(&id)
            .or_else(|| sizes.get(&id))
            .copied()
            .unwrap_or(0);
        let lacking = state
            .adding
            .iter()
            .map(|to| size.saturating_sub(copied.bytes(id, *to)));
        lacking.sum::<u64>()
    });
    waiting.chain(under_way).sum()
}

pub(super) fn status(image: &Image, progress: Progress) -> Rebalance {
    let moving = upkeep::moving(image);
    let run = image.rebalance.run.map(|run| RebalanceRun {
        cause: match run.cause {
            Cause::Request => RebalanceCause::Request,
            Cause::ScaleOut => RebalanceCause::ScaleOut,
            Cause::ZoneReturned => RebalanceCause::ZoneReturned,
        },
        state: match run.state {
            State::Waiting => RebalanceState::Waiting,
            State::Running => RebalanceState::Running,
            State::Done => RebalanceState::Done,
            State::Cancelled => RebalanceState::Cancelled,
        },
        since_ms: run.since_ms,
        moves_started: run.moves_started,
        request: image.rebalance.request.as_deref().map(str::to_owned),
    });
    Rebalance {
        run,
        moving,
        moves_left: moving + progress.moves_waiting,
        bytes_left: progress.bytes_left,
        cordoned: image.cordoned.iter().map(|id| id.0).collect(),
        blocked: progress.blocked.into_iter().take(NAMES_MAX).collect(),
    }
}

pub(super) fn preview(image: &Image, plan: &Plan, sizes: &Sizes) -> RebalancePlan {
    let ids = |brokers: &[BrokerId]| brokers.iter().map(|id| id.0).collect();
    let partitions = plan.partitions.iter().filter_map(|planned| {
        let topic = image.topics.get(&planned.topic)?.name.to_string();
        let partition = planned.partition;
        Some(Move {
            subject: Moved::Partition(PartitionName { topic, partition }),
            from: ids(&planned.from),
            to: ids(&planned.to),
            bytes: bytes_copied(planned, sizes),
        })
    });
    let shards = plan.shards.iter().map(|planned| Move {
        subject: Moved::Shard(planned.shard.0),
        from: ids(&planned.from),
        to: ids(&planned.to),
        bytes: 0,
    });
    let queues = plan.queues.iter().filter_map(|(queue, to)| {
        let QueueKind::Classic { home } = queue.kind else {
            return None;
        };
        let (vhost, name) = (queue.vhost.to_string(), queue.name.to_string());
        Some(Move {
            subject: Moved::Queue(QueueName { vhost, name }),
            from: vec![home.0],
            to: vec![to.0],
            bytes: 0,
        })
    });
    let mut moves: Vec<Move> = partitions.chain(shards).chain(queues).collect();
    moves.sort_by(|a, b| a.subject.cmp(&b.subject));
    RebalancePlan {
        bytes: moves.iter().map(|planned| planned.bytes).sum(),
        moves,
        brokers: loads(image, plan, sizes),
        blocked: plan
            .blocked
            .sentences()
            .into_iter()
            .take(NAMES_MAX)
            .collect(),
    }
}

fn loads(image: &Image, plan: &Plan, sizes: &Sizes) -> Vec<BrokerLoad> {
    let targets = plan.partitions.iter();
    let targets: HashMap<_, _> = targets.map(|m| ((m.topic, m.partition), &m.to)).collect();
    let brokers = image.brokers.keys();
    let mut loads: BTreeMap<BrokerId, [Load; 2]> =
        brokers.map(|id| (*id, Default::default())).collect();
    for topic in image.topics.values() {
        for (partition, state) in (0..).zip(&topic.partitions) {
            let size = sizes.get(&TopicPartition {
                topic: topic.id,
                partition,
            });
            let before: Vec<BrokerId> = state.target().collect();
            let after = targets
                .get(&(topic.id, partition))
                .copied()
                .unwrap_or(&before);
            for (side, replicas) in [&before, after].into_iter().enumerate() {
                for (position, id) in replicas.iter().enumerate() {
                    if let Some(load) = loads.get_mut(id).and_then(|sides| sides.get_mut(side)) {
                        load.replicas += 1;
                        load.leaders += usize::from(position == 0);
                        load.bytes += size.copied().unwrap_or(0);
                    }
                }
            }
        }
    }
    let shown = |(id, [before, after]): (BrokerId, [Load; 2])| BrokerLoad {
        broker: id.0,
        before,
        after,
    };
    loads.into_iter().map(shown).collect()
}
