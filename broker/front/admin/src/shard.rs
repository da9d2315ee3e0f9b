//! `/v1/shards`: the Raft groups that carry quorum queues, and their members.

use std::sync::Arc;

use api::admin::{ErrorCode, MemberDigest, Shard, ShardDigests};
use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use broker_queue::digest;
use machine::metadata::command::{Command, Refusal};
use machine::metadata::image::{Image, QueueKind};
use machine::metadata::shard::{self, Change};
use model::{BrokerId, ShardId};
use tokio::time::timeout;

use super::error::Failure;
use super::{Api, SUBMIT_TIMEOUT};

pub(super) async fn list(State(api): State<Api>) -> Json<Vec<Shard>> {
    let distant = api.parts.queues.distant_leaders().await;
    let image = api.image();
    let shards = image.shards.values();
    let views = shards.map(|shard| view(&api, &image, shard, distant.get(&shard.id).copied()));
    Json(views.collect())
}

pub(super) async fn add_member(
    State(api): State<Api>,
    Path((id, broker)): Path<(u32, i32)>,
) -> Result<StatusCode, Failure> {
    begin(&api, id, Change::Add(BrokerId(broker))).await
}

pub(super) async fn remove_member(
    State(api): State<Api>,
    Path((id, broker)): Path<(u32, i32)>,
) -> Result<StatusCode, Failure> {
    begin(&api, id, Change::Remove(BrokerId(broker))).await
}

pub(super) async fn digests(
    State(api): State<Api>,
    Path(id): Path<u32>,
) -> Result<Json<ShardDigests>, Failure> {
    let shard = find(&api, id)?;
    let Ok(digests) = timeout(SUBMIT_TIMEOUT, api.parts.queues.digests(&shard)).await else {
        let message = format!("shard {id} has no leader; start a majority of its members");
        return Err(Failure::new(ErrorCode::Unavailable, message));
    };
    let digests = digests.ok_or_else(|| Refusal::LevelTooLow {
        needed: digest::LEVEL.0,
        finalized: api.image().level.0,
    })?;
    let members = digests.members.iter().map(|(broker, digest)| MemberDigest {
        broker: broker.0,
        digest: digest.as_ref().map(|digest| format!("{digest:x}")),
    });
    Ok(Json(ShardDigests {
        shard: id,
        index: digests.index,
        members: members.collect(),
    }))
}

async fn begin(api: &Api, id: u32, change: Change) -> Result<StatusCode, Failure> {
    let shard = find(api, id)?.id;
    api.submit(Command::ChangeShard { shard, change }).await?;
    Ok(StatusCode::ACCEPTED)
}

fn find(api: &Api, id: u32) -> Result<Arc<shard::Shard>, Failure> {
    let shard = api.image().shards.get(&ShardId(id)).cloned();
    shard.ok_or_else(|| Failure::not_found("shard", &id.to_string()))
}

fn view(api: &Api, image: &Image, shard: &shard::Shard, distant_leader: Option<BrokerId>) -> Shard {
    let queues = image
        .vhosts
        .values()
        .flat_map(|vhost| vhost.queues.values());
    let kind = QueueKind::Quorum { shard: shard.id };
    let (joining, leaving) = match shard.change {
        Some(Change::Add(broker)) => (Some(broker.0), None),
        Some(Change::Remove(broker)) => (None, Some(broker.0)),
        None => (None, None),
    };
    let is_led = !shard.is_leaderless && api.parts.metadata.outage().is_none();
    let leader = api.parts.queues.shard_leader(shard.id);
    let leader = leader.or(distant_leader).filter(|_| is_led);
    Shard {
        id: shard.id.0,
        members: shard.members.iter().map(|member| member.0).collect(),
        joining,
        leaving,
        preferred: shard.preferred.0,
        leader: leader.map(|id| id.0),
        queues: queues.filter(|queue| queue.kind == kind).count(),
    }
}
