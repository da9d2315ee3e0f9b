//! The stored state of the controller's moves: the rebalance, cordons, and replication factors that are not reached yet.
//!
//! [`crate::placement`] plans the moves, and the controller submits them as a [`Request`]. All state is in the image, so a
//! new controller continues the work of the previous one. Everything here is of level 9.

mod cordon;
mod moves;
mod schedule;

use std::sync::Arc;

use imbl::OrdMap;
use model::{BrokerId, ShardId, TopicId};
use serde::{Deserialize, Serialize};

use super::command::{Refusal, Reply};
use super::feature::Level;
use super::image::Image;
use super::shard::Change;

pub use schedule::ZONE_OUTAGE_MS;
pub(super) use schedule::{broker_added, placed, zones_changed};

pub const LEVEL: Level = Level(9);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Rebalance {
    /// The latest rebalance.
    pub run: Option<Run>,
    /// The id of the latest request that had one.
    pub request: Option<Arc<str>>,
    /// Replication factors that some partition of the topic has not reached.
    pub factors: OrdMap<TopicId, usize>,
    /// Shards whose members the controller is replacing.
    pub shards: OrdMap<ShardId, ShardMove>,
    /// Zones without an active broker, and since when.
    pub outages: OrdMap<Arc<str>, i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    pub cause: Cause,
    pub state: State,
    /// When it came into this state, by the log's clock.
    pub since_ms: i64,
    pub moves_started: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cause {
    Request,
    ScaleOut,
    ZoneReturned,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum State {
    Waiting,
    Running,
    Done,
    Cancelled,
}

/// Why the controller moves something.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Purpose {
    /// A cordon, a replication factor or a zone rule demands the move.
    Required,
    /// The move belongs to a rebalance, and is cancelled with it.
    Balance,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardMove {
    pub to: Vec<BrokerId>,
    /// [`super::shard::Shard::is_shrunk`] before the move. The move restores it.
    pub was_shrunk: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionMove {
    pub topic: TopicId,
    pub partition: i32,
    /// The replicas that the plan was made for. The move is skipped if the partition has others.
    pub from: Vec<BrokerId>,
    pub to: Vec<BrokerId>,
    pub purpose: Purpose,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    /// Starts a rebalance, unless `id` is that of the latest request.
    Start {
        id: Option<String>,
    },
    /// Moves the rebalance on, unless it has changed since the controller saw it as `seen`.
    Advance {
        seen: Run,
        to: State,
    },
    /// Ends the rebalance and cancels its partition moves. A shard move is completed.
    Cancel,
    Cordon {
        brokers: Vec<BrokerId>,
    },
    Uncordon {
        broker: BrokerId,
    },
    /// Unregisters a broker that is fenced and holds nothing.
    RemoveBroker {
        broker: BrokerId,
    },
    SetFactor {
        topic: TopicId,
        factor: usize,
    },
    /// Forgets the replication factors that have been reached.
    SettleFactors,
    MovePartitions {
        moves: Vec<PartitionMove>,
    },
    /// Cancels moves of the controller. Other reassignments are left alone.
    CancelMoves {
        partitions: Vec<(TopicId, i32)>,
    },
    MoveShard {
        shard: ShardId,
        from: Vec<BrokerId>,
        to: Vec<BrokerId>,
        purpose: Purpose,
    },
    /// One change of members within a [`ShardMove`].
    StepShard {
        shard: ShardId,
        change: Change,
    },
    EndShardMove {
        shard: ShardId,
    },
}

impl Rebalance {
    pub(super) fn is_unused(&self) -> bool {
        *self == Self::default()
    }

    pub fn state(&self) -> Option<State> {
        self.run.map(|run| run.state)
    }

    pub fn is_running(&self) -> bool {
        self.state() == Some(State::Running)
    }
}

impl Image {
    /// Whether new replicas may be placed on a broker.
    pub fn accepts_replicas(&self, id: BrokerId) -> bool {
        self.brokers.contains_key(&id) && !self.cordoned.contains(&id)
    }

    /// The brokers that [accept replicas](Self::accepts_replicas).
    pub fn accepting(&self) -> impl Iterator<Item = BrokerId> {
        let brokers = self.brokers.keys().copied();
        brokers.filter(|id| !self.cordoned.contains(id))
    }

    /// The zone of a broker. It is empty for a broker without a rack, or an unknown one.
    pub fn zone(&self, id: BrokerId) -> &str {
        let broker = self.brokers.get(&id);
        broker.and_then(|b| b.rack.as_deref()).unwrap_or_default()
    }
}

pub(super) fn carry_out(
    image: &mut Image,
    request: Request,
    now_ms: i64,
) -> Result<Reply, Refusal> {
    match request {
        Request::Start { id } => schedule::start(image, id, now_ms),
        Request::Advance { seen, to } => schedule::advance(image, seen, to, now_ms),
        Request::Cancel => schedule::cancel(image, now_ms),
        Request::Cordon { brokers } => cordon::cordon(image, &brokers)?,
        Request::Uncordon { broker } => cordon::uncordon(image, broker, now_ms)?,
        Request::RemoveBroker { broker } => cordon::remove(image, broker)?,
        Request::SetFactor { topic, factor } => moves::set_factor(image, topic, factor)?,
        Request::SettleFactors => moves::settle_factors(image),
        Request::MovePartitions { moves } => moves::start(image, moves),
        Request::CancelMoves { partitions } => moves::cancel(image, partitions),
        Request::MoveShard {
            shard,
            from,
            to,
            purpose,
        } => moves::start_shard(image, shard, &from, to, purpose),
        Request::StepShard { shard, change } => moves::step_shard(image, shard, change)?,
        Request::EndShardMove { shard } => moves::end_shard(image, shard),
    }
    Ok(Reply::Done)
}
