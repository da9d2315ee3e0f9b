//! Where a new queue goes: RabbitMQ's `x-queue-leader-locator`, and its `x-quorum-initial-group-size`.
//!
//! Without it a classic queue lives on the broker that declares it, and a quorum queue in the shard with the fewest.
//! A durable queue that a cordoned broker declares is placed like a `balanced` one, and those avoid cordoned brokers.

use std::sync::Arc;

use model::{BrokerId, ShardId};

use super::{SHARD_REPLICAS_MAX, SHARDS};
use crate::metadata::command::Refusal;
use crate::metadata::feature::Level;
use crate::metadata::image::{Image, Queue, QueueKind};
use crate::placement;
use crate::policy::{Matcher, PARKED_FROM, Subject};
use crate::value::Value;

const LOCATOR: &str = "x-queue-leader-locator";
/// Older builds take the argument and do not heed it.
const HEEDED_FROM: Level = Level(5);

/// The locator in a policy.
const SETTING: &str = "queue-leader-locator";
const GROUP_SIZE: &str = "x-quorum-initial-group-size";
/// As [`HEEDED_FROM`], of these two.
const ALL_HEEDED_FROM: Level = Level(7);

/// How many members a quorum queue has asked for, if no shard has so many.
pub fn unmet_group_size(image: &Image, queue: &Queue) -> Option<usize> {
    let size = group_size(queue)?;
    let mut shards = image.shards.values();
    shards
        .all(|shard| shard.members.len() < size)
        .then_some(size)
}

/// The place of a queue that comes as a classic one of the declaring broker.
pub(in crate::metadata) fn locate(
    image: &mut Image,
    queue: &Queue,
    quorum: bool,
) -> Result<QueueKind, Refusal> {
    let QueueKind::Classic { home } = queue.kind else {
        return Ok(queue.kind);
    };
    let of_policy = of_policy(image, queue, quorum);
    // The policy wins, as in RabbitMQ.
    let locator = match of_policy.as_ref().or_else(|| queue.arguments.get(LOCATOR)) {
        Some(Value::String(locator)) if image.level >= HEEDED_FROM => locator.as_str(),
        _ => "",
    };
    if quorum {
        let size = group_size(queue).filter(|_| image.level >= ALL_HEEDED_FROM);
        let leader = (locator == "client-local").then_some(home);
        let shard = choose_shard(image, size.unwrap_or(0), leader)?;
        return Ok(QueueKind::Quorum { shard });
    }
    let avoids_home = queue.durable && image.cordoned.contains(&home);
    // An exclusive queue lives with its connection.
    if (locator != "balanced" && !avoids_home) || queue.exclusive.is_some() {
        return Ok(queue.kind);
    }
    let is_open = |id: &&BrokerId| image.is_active(**id) && image.accepts_replicas(**id);
    let active = image.brokers.keys().filter(is_open);
    let indexes = image.indexes();
    let home = active.min_by_key(|id| indexes.queues.on_broker(**id));
    Ok(home.map_or(queue.kind, |id| QueueKind::Classic { home: *id }))
}

/// The locator of the policy that holds for a new queue.
fn of_policy(image: &Image, queue: &Queue, quorum: bool) -> Option<Value> {
    let vhost = image.vhosts.get(&queue.vhost)?;
    let mut policies = vhost.policies.values();
    // Patterns are compiled only where they may decide something.
    if image.level < ALL_HEEDED_FROM
        || queue.arguments.contains_key(PARKED_FROM)
        || !policies.any(|policy| policy.definition.contains_key(SETTING))
    {
        return None;
    }
    let subject = if quorum {
        Subject::QuorumQueue
    } else {
        Subject::ClassicQueue
    };
    let policy = Matcher::new(vhost).held_by(&queue.name, subject).user?;
    policy.definition.get(SETTING).cloned()
}

fn group_size(queue: &Queue) -> Option<usize> {
    match queue.arguments.get(GROUP_SIZE)? {
        Value::Int(size) => usize::try_from(*size).ok(),
        _ => None,
    }
}

/// Chooses a shard by these rules, in order: it serves, it has `size` members or more, `leader` should lead it, and it has
/// the fewest queues. The first quorum queue brings the shards into being.
pub(super) fn choose_shard(
    image: &mut Image,
    size: usize,
    leader: Option<BrokerId>,
) -> Result<ShardId, Refusal> {
    if image.shards.is_empty() {
        image.shards = placement::shards(image, SHARDS, SHARD_REPLICAS_MAX)
            .into_iter()
            .map(|shard| (shard.id, Arc::new(shard)))
            .collect();
    }
    let indexes = image.indexes();
    let chosen = image.shards.values().min_by_key(|shard| {
        let queues = indexes.queues.in_shard(shard.id) + indexes.queues.converting_to(shard.id);
        let is_small = shard.members.len() < size;
        let is_down = image.observes_shards() && !shard.serves(image);
        (
            is_down,
            is_small,
            Some(shard.preferred) != leader,
            queues,
            shard.id,
        )
    });
    chosen.map(|shard| shard.id).ok_or_else(|| {
        Refusal::InvalidReplicationFactor(
            "no broker is available to carry a quorum queue".to_owned(),
        )
    })
}
