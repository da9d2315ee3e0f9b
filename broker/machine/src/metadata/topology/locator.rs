//! Where a new queue goes: RabbitMQ's `x-queue-leader-locator`.
//!
//! Without it a classic queue lives on the broker that declares it, and a quorum queue in the shard with the fewest.

use std::sync::Arc;

use model::{BrokerId, ShardId};

use super::{SHARD_REPLICAS_MAX, SHARDS};
use crate::metadata::command::Refusal;
use crate::metadata::feature::Level;
use crate::metadata::image::{Image, Queue, QueueKind};
use crate::placement;
use crate::value::Value;

const LOCATOR: &str = "x-queue-leader-locator";
/// Older builds take the argument and do not heed it.
const HEEDED_FROM: Level = Level(5);

/// The place of a queue that comes as a classic one of the declaring broker.
pub(super) fn locate(image: &mut Image, queue: &Queue, quorum: bool) -> Result<QueueKind, Refusal> {
    let QueueKind::Classic { home } = queue.kind else {
        return Ok(queue.kind);
    };
    let locator = match queue.arguments.get(LOCATOR) {
        Some(Value::String(locator)) if image.level >= HEEDED_FROM => locator.as_str(),
        _ => "",
    };
    if quorum {
        let shard = choose_shard(image, (locator == "client-local").then_some(home))?;
        return Ok(QueueKind::Quorum { shard });
    }
    // An exclusive queue lives with its connection.
    if locator != "balanced" || queue.exclusive.is_some() {
        return Ok(queue.kind);
    }
    let active = image.brokers.keys().filter(|id| image.is_active(**id));
    let homes = active.map(|id| QueueKind::Classic { home: *id });
    Ok(homes
        .min_by_key(|kind| queues_of(image, *kind))
        .unwrap_or(queue.kind))
}

/// The shard with the fewest queues, of those that `leader` should lead if there are any. The first quorum queue
/// brings the shards into being.
fn choose_shard(image: &mut Image, leader: Option<BrokerId>) -> Result<ShardId, Refusal> {
    if image.shards.is_empty() {
        image.shards = placement::shards(image, SHARDS, SHARD_REPLICAS_MAX)
            .into_iter()
            .map(|shard| (shard.id, Arc::new(shard)))
            .collect();
    }
    let chosen = image.shards.values().min_by_key(|shard| {
        let queues = queues_of(image, QueueKind::Quorum { shard: shard.id });
        (Some(shard.preferred) != leader, queues, shard.id)
    });
    chosen.map(|shard| shard.id).ok_or_else(|| {
        Refusal::InvalidReplicationFactor(
            "no broker is available to carry a quorum queue".to_owned(),
        )
    })
}

fn queues_of(image: &Image, kind: QueueKind) -> usize {
    let queues = image
        .vhosts
        .values()
        .flat_map(|vhost| vhost.queues.values());
    queues.filter(|queue| queue.kind == kind).count()
}
