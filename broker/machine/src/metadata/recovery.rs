//! The commands of level 10 that bring partitions and shards back after an outage.

use std::sync::Arc;

use model::{BrokerId, Epoch, ShardId, TopicId};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::command::Reply;
use super::feature::Level;
use super::image::Image;
use super::partition::{self, Keeps};
use super::{PRODUCER_ID_BLOCK, broker, topology};

pub const LEVEL: Level = Level(10);

impl Image {
    /// Whether the metadata log takes [`Request::Resume`].
    pub fn has_forced_recovery(&self) -> bool {
        self.level >= LEVEL
    }

    /// Whether the metadata log takes [`Request::ObserveShards`].
    pub fn observes_shards(&self) -> bool {
        self.level >= LEVEL
    }

    /// Whether the metadata log takes [`Request::AlterPartitions`].
    pub fn has_batched_isr_changes(&self) -> bool {
        self.level >= LEVEL
    }

    /// Whether the metadata log takes [`Request::Fence`].
    pub fn fences_together(&self) -> bool {
        self.level >= LEVEL
    }
}

/// A forced recovery skips so many epochs and blocks of ids.
const SKIPPED: i32 = 10_000;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    /// Fences these lives in one step. An ISR that they make up does not shrink on the way, so each member stays a candidate.
    Fence {
        lives: Vec<(BrokerId, i64)>,
    },
    /// A choice for a partition that has changed meanwhile is skipped.
    Elect {
        choices: Vec<Choice>,
    },
    /// Each change follows the rules of `Command::AlterPartition`. One that they refuse is skipped.
    AlterPartitions {
        changes: Vec<IsrChange>,
    },
    ObserveShards {
        shards: Vec<ShardView>,
    },
    /// The metadata go on after a forced recovery, without these data directories. Each number takes effect once.
    Resume {
        number: u64,
        lost: Vec<(BrokerId, Uuid)>,
        /// The metadata log itself may have lost its end.
        is_cut: bool,
    },
}

/// A result of [`super::longest::choose`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Choice {
    pub topic: TopicId,
    pub partition: i32,
    pub partition_epoch: i32,
    pub leader: BrokerId,
    /// The leader has every acknowledged record.
    pub is_clean: bool,
}

/// A leader's proposal of another ISR.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IsrChange {
    pub topic: TopicId,
    pub partition: i32,
    pub leader: BrokerId,
    pub leader_epoch: Epoch,
    pub partition_epoch: i32,
    pub isr: Vec<BrokerId>,
}

/// The state of a shard's Raft group, as the controller has heard it from the members.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardView {
    pub shard: ShardId,
    /// Each member that was heard, with its broker epoch and whether it votes.
    pub members: Vec<(BrokerId, i64, bool)>,
    pub is_leaderless: bool,
}

pub(super) fn carry_out(image: &mut Image, request: Request) -> Reply {
    match request {
        Request::Fence { lives } => fence(image, &lives),
        Request::Elect { choices } => choices.into_iter().for_each(|one| elect(image, one)),
        Request::AlterPartitions { changes } => {
            for change in changes {
                let place = (change.topic, change.partition);
                let leader = (change.leader, change.leader_epoch);
                let _shown_by_the_image =
                    partition::alter(image, place, leader, change.partition_epoch, change.isr);
            }
        }
        Request::ObserveShards { shards } => shards.iter().for_each(|one| observe(image, one)),
        Request::Resume {
            number,
            lost,
            is_cut,
        } if number > image.recoveries => {
            image.recoveries = number;
            give_up(image, &lost);
            if is_cut {
                skip_numbers(image);
                super::link::stop_after_cut(&mut image.links);
            }
        }
        Request::Resume { .. } => {}
    }
    Reply::Done
}

fn fence(image: &mut Image, lives: &[(BrokerId, i64)]) {
    let mut fenced = Vec::new();
    for &(id, epoch) in lives {
        if broker::change(image, id, epoch, |broker| broker.fenced = true).is_ok() {
            fenced.push(id);
        }
    }
    partition::withdraw_together(image, &fenced);
    for id in fenced {
        topology::moving::broker_changed(image, id);
    }
}

fn elect(image: &mut Image, choice: Choice) {
    let Ok(before) = partition::find(image, choice.topic, choice.partition) else {
        return;
    };
    if before.partition_epoch != choice.partition_epoch
        || before.leader.is_some()
        || !before.replicas.contains(&choice.leader)
        || !image.is_active(choice.leader)
    {
        return;
    }
    let mut after = before.clone();
    after.isr = vec![choice.leader];
    after.restarted.retain(|one| one.broker != choice.leader);
    partition::lead(&mut after, Some(choice.leader));
    after.partition_epoch += 1;
    partition::replace(image, choice.topic, choice.partition, after);
}

fn observe(image: &mut Image, view: &ShardView) {
    let Some(mut shard) = image.shards.get(&view.shard).cloned() else {
        return;
    };
    let changed = Arc::make_mut(&mut shard);
    changed.is_leaderless = view.is_leaderless;
    for &(id, epoch, votes) in &view.members {
        if image
            .brokers
            .get(&id)
            .is_some_and(|broker| broker.epoch == epoch)
        {
            changed.set_behind(id, !votes);
        }
    }
    image.shards.insert(view.shard, shard);
}

fn give_up(image: &mut Image, lost: &[(BrokerId, Uuid)]) {
    let registered = lost.iter().filter_map(|(id, incarnation)| {
        let broker = image.brokers.get(id)?;
        (broker.incarnation == *incarnation).then_some((*id, broker.epoch))
    });
    let lives: Vec<_> = registered.collect();
    fence(image, &lives);
    for (id, _) in lives {
        partition::disown(image, id, Keeps::Nothing);
        super::shard::restarted(image, id);
    }
    for (topic, number) in
        partition::all(image, |p| !p.replicas.iter().any(|id| p.is_candidate(*id)))
    {
        partition::change(image, topic, number, |changed| changed.accepts_loss = true);
    }
}

/// Clients and logs may know epochs and ids that the metadata have forgotten.
pub(super) fn skip_numbers(image: &mut Image) {
    for (topic, number) in partition::all(image, |_| true) {
        partition::change(image, topic, number, |changed| {
            changed.leader_epoch.0 += SKIPPED;
            changed.partition_epoch += SKIPPED;
        });
    }
    image.next_broker_epoch += i64::from(SKIPPED);
    image.next_producer_id += i64::from(SKIPPED) * i64::from(PRODUCER_ID_BLOCK);
    image.registry.skip_ids(SKIPPED);
    let first = image.next_queue_id;
    image.next_queue_id += u64::from(SKIPPED.unsigned_abs()) * 100;
    image.skipped_queues.push(first..image.next_queue_id);
    // A new origin makes brokers keep the logs of unknown topics, as they do for the logs of another cluster.
    if let Some(origin) = &mut image.origin {
        origin.at_ms += 1;
    }
}
