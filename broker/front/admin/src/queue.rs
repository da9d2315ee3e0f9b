//! `/v1/vhosts/{vhost}/queues`.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use api::admin::{
    ErrorCode, Outcome, Put, Queue, QueueKind, QueueOverrides, QueueSpec, Rewind, RewindFrom,
    Salvaged,
};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::{Extension, Json};
use broker_queue::arguments::{Invalid, are_stored, check_overrides, check_queue, stream_command};
use broker_queue::conditional::{DeletionError, Unmet};
use broker_queue::stream::{Defaults, Start};
use broker_queue::{RewindError, SalvageError, Stats, group_size};
use futures::future::join_all;
use machine::metadata::command::{Command, Reply};
use machine::metadata::image::{self, Image, Vhost};
use machine::metadata::seal::Conditions;
use machine::metadata::security::Mandate;
use machine::metadata::topology::feed;
use machine::value::{Table, Value};
use model::BrokerId;
use serde::Deserialize;

use super::error::{Body, Failure, OnlyParams};
use super::{Api, arguments};

const QUEUE_TYPE: &str = "x-queue-type";
/// Time for a queue's host to say what is in it; a queue whose host is silent is shown without.
const STATS_TIMEOUT: Duration = Duration::from_secs(2);
/// Time for the leaders of a queue and of its topic to be found.
const REWIND_TIMEOUT: Duration = Duration::from_secs(20);

pub(super) async fn list(
    State(api): State<Api>,
    Path(vhost): Path<String>,
) -> Result<Json<Vec<Queue>>, Failure> {
    let image = api.image();
    let queues = find_vhost(&image, &vhost)?.queues.values();
    Ok(Json(
        shown_with_leaders(&api, &image, queues.collect()).await,
    ))
}

pub(super) async fn show(
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
) -> Result<Json<Queue>, Failure> {
    let (image, queue) = find(&api, &vhost, &name)?;
    let mut views = shown_with_leaders(&api, &image, vec![&queue]).await;
    Ok(Json(views.remove(0)))
}

pub(super) fn declaration(
    home: BrokerId,
    defaults: Defaults,
    image: &Image,
    vhost: &str,
    name: &str,
    spec: &QueueSpec,
) -> Result<Command, Failure> {
    let quorum = spec.kind == QueueKind::Quorum;
    let replicated = quorum || spec.kind == QueueKind::Stream;
    if replicated && (!spec.durable || spec.auto_delete) {
        let field = if spec.auto_delete {
            "auto_delete"
        } else {
            "durable"
        };
        let message = "a quorum queue or stream is durable and not auto-delete";
        return Err(Failure::invalid(field, message));
    }
    let mut arguments = table(&spec.arguments)?;
    if quorum {
        arguments.insert(QUEUE_TYPE.to_owned(), Value::String("quorum".to_owned()));
    }
    let command = if spec.kind == QueueKind::Stream {
        arguments.insert(QUEUE_TYPE.to_owned(), Value::String("stream".to_owned()));
        stream_command(image, vhost, name, arguments, defaults).map_err(invalid)?
    } else {
        if !are_stored(image, vhost, name, &arguments) {
            check_queue(vhost, name, quorum, &arguments).map_err(invalid)?;
        }
        Command::DeclareQueue {
            vhost: vhost.to_owned(),
            name: name.to_owned(),
            quorum,
            home,
            durable: spec.durable,
            auto_delete: spec.auto_delete,
            exclusive: None,
            arguments,
        }
    };
    Ok(command)
}

fn table(arguments: &api::admin::Arguments) -> Result<Table, Failure> {
    arguments::from_json(arguments)
        .map_err(|name| Failure::invalid(&format!("arguments.{name}"), "not an AMQP value"))
}

fn invalid(invalid: Invalid) -> Failure {
    Failure::invalid("arguments", arguments::with_advice(invalid.to_string()))
}

pub(super) async fn put(
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
    mandate: Option<Extension<Arc<Mandate>>>,
    Body(spec): Body<QueueSpec>,
) -> Result<Json<Put<Queue>>, Failure> {
    let (home, defaults) = (api.parts.config.node_id, api.parts.stream_defaults);
    let mut command = declaration(home, defaults, &api.image(), &vhost, &name, &spec)?;
    if let Some(Extension(mandate)) = mandate {
        let takes_over = match find(&api, &vhost, &name).ok().map(|(_, queue)| queue) {
            Some(queue) => api.parts.metadata.feed_denial(&queue).await.is_some(),
            None => false,
        };
        command = feed::with_mandate(&api.image(), command, takes_over, |_| mandate);
    }
    let reply = api.submit(command).await?;
    let outcome = declared(&reply);
    let (image, queue) = find(&api, &vhost, &name)?;
    group_size::report(&image, &queue, &reply);
    let begun = api.parts.queues.await_beginning(&queue);
    let (object, begun) = tokio::join!(shown(&api, &image, &queue), begun);
    begun.map_err(|error| Failure::new(ErrorCode::Unavailable, error.to_string()))?;
    Ok(Json(Put { outcome, object }))
}

pub(super) async fn put_overrides(
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
    Body(asked): Body<QueueOverrides>,
) -> Result<Json<Queue>, Failure> {
    let (_, queue) = find(&api, &vhost, &name)?;
    let overrides = table(&asked.arguments)?;
    check_overrides(&queue, &overrides).map_err(invalid)?;
    let command = Command::OverrideQueue {
        vhost: vhost.clone(),
        name: name.clone(),
        id: queue.id,
        overrides,
    };
    api.submit(command).await?;
    let (image, queue) = find(&api, &vhost, &name)?;
    Ok(Json(shown(&api, &image, &queue).await))
}

pub(super) async fn rewind(
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
    Body(rewind): Body<Rewind>,
) -> Result<StatusCode, Failure> {
    let (_, queue) = find(&api, &vhost, &name)?;
    let rewound = api.parts.queues.rewind(&queue, start(rewind.from));
    match tokio::time::timeout(REWIND_TIMEOUT, rewound).await {
        Ok(Ok(())) => Ok(StatusCode::NO_CONTENT),
        Ok(Err(error @ (RewindError::NotFed | RewindError::HasLedger))) => {
            Err(Failure::new(ErrorCode::Invalid, error.to_string()))
        }
        Ok(Err(error)) => Err(Failure::new(ErrorCode::NotFound, error.to_string())),
        Err(_) => {
            let message = "the queue or its topic has no leader now; it may still be rewound";
            Err(Failure::new(ErrorCode::Unavailable, message))
        }
    }
}

pub(super) async fn salvage(
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
) -> Result<Json<Salvaged>, Failure> {
    let (_, queue) = find(&api, &vhost, &name)?;
    let salvaged = api.parts.queues.salvage(&queue).await;
    salvaged.map(Json).map_err(|error| {
        let code = match error {
            SalvageError::NotClassic => ErrorCode::Invalid,
            SalvageError::Deleted => ErrorCode::NotFound,
            SalvageError::NoAnswer(_) | SalvageError::Disk(_) => ErrorCode::Unavailable,
        };
        Failure::new(code, error.to_string())
    })
}

pub(super) fn start(from: RewindFrom) -> Start {
    match from {
        RewindFrom::First => Start::First,
        RewindFrom::Next => Start::Next,
        RewindFrom::Offset(offset) => Start::Offset(offset),
        RewindFrom::TimeMs(at) => Start::Time(at),
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct DeleteIf {
    #[serde(default)]
    if_unused: bool,
    #[serde(default)]
    if_empty: bool,
}

pub(super) async fn delete(
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
    OnlyParams(DeleteIf {
        if_unused,
        if_empty,
    }): OnlyParams<DeleteIf>,
) -> Result<StatusCode, Failure> {
    let (_, queue) = find(&api, &vhost, &name)?;
    let silent = || {
        let message = format!("the host of queue '{name}' does not answer");
        Failure::new(ErrorCode::Unavailable, message)
    };
    let in_use =
        |count: String| Failure::new(ErrorCode::InUse, format!("queue '{name}' has {count}"));
    let stats = match if_unused || if_empty {
        true => stats(&api, &queue).await.ok_or_else(silent)?,
        false => Stats::default(),
    };
    let conditions = Conditions {
        if_unused,
        if_empty,
        ignores_unacked: false,
    };
    let (queues, metadata) = (&api.parts.queues, &api.parts.metadata);
    let cleared = queues
        .clear_deletion(metadata, &queue, &stats, conditions)
        .await;
    let cleared = cleared.map_err(|error| match error {
        DeletionError::Unmet(Unmet::Consumers(count)) => in_use(format!("{count} consumers")),
        DeletionError::Unmet(Unmet::Messages(count)) => in_use(format!("{count} messages")),
        DeletionError::Refused(refusal) => refusal.into(),
        DeletionError::Host(_) => silent(),
        DeletionError::Metadata(unavailable) => unavailable.into(),
    })?;
    match api.submit(cleared.command.clone()).await {
        // The queue's host completes a deletion that takes long.
        Err(_)
            if (if_unused || if_empty) && api.image().indexes().queues.get(queue.id).is_none() => {}
        deleted => drop(deleted?),
    }
    Ok(StatusCode::NO_CONTENT)
}

/// What a declaration did: properties cannot change, so an equal one is all there can be.
pub(super) fn declared(reply: &Reply) -> Outcome {
    match reply {
        Reply::Declared { created: true } => Outcome::Created,
        _ => Outcome::Unchanged,
    }
}

pub(super) fn find_vhost<'a>(image: &'a Image, name: &str) -> Result<&'a Vhost, Failure> {
    let vhost = image.vhosts.get(name);
    vhost
        .map(|v| &**v)
        .ok_or_else(|| Failure::not_found("virtual host", name))
}

pub(super) fn find(
    api: &Api,
    vhost: &str,
    name: &str,
) -> Result<(Arc<Image>, Arc<image::Queue>), Failure> {
    let image = api.image();
    let queue = find_vhost(&image, vhost)?.queues.get(name).cloned();
    let queue = queue.ok_or_else(|| Failure::not_found("queue", name))?;
    Ok((image, queue))
}

pub(super) async fn stats(api: &Api, queue: &Arc<image::Queue>) -> Option<Stats> {
    let asked = api.parts.queues.stats(queue);
    tokio::time::timeout(STATS_TIMEOUT, asked).await.ok()?.ok()
}

/// Also names the leaders of the shards that this broker does not carry.
async fn shown_with_leaders(
    api: &Api,
    image: &Image,
    queues: Vec<&Arc<image::Queue>>,
) -> Vec<Queue> {
    let mut views = join_all(queues.iter().map(|queue| shown(api, image, queue))).await;
    let lacks_leader = |view: &Queue| view.kind == QueueKind::Quorum && view.leader.is_none();
    if !views.iter().any(lacks_leader) {
        return views;
    }
    let distant = api.parts.queues.distant_leaders().await;
    for (view, queue) in views.iter_mut().zip(queues) {
        if let image::QueueKind::Quorum { shard } = queue.kind {
            view.leader = distant
                .get(&shard)
                .map_or(view.leader, |leader| Some(leader.0));
        }
    }
    views
}

async fn shown(api: &Api, image: &Image, queue: &Arc<image::Queue>) -> Queue {
    let failure = tokio::time::timeout(STATS_TIMEOUT, api.parts.queues.conversion_failure(queue));
    let (stats, failure) = tokio::join!(stats(api, queue), failure);
    let feed_denial = api.parts.metadata.feed_denial(queue).await;
    let (kind, members) = match queue.kind {
        image::QueueKind::Classic { home } => (QueueKind::Classic, vec![home.0]),
        image::QueueKind::Quorum { shard } => {
            let members = image.shards.get(&shard).map(|s| s.members.as_slice());
            let members = members.unwrap_or_default().iter().map(|b| b.0).collect();
            (QueueKind::Quorum, members)
        }
        image::QueueKind::Stream { topic, .. } => {
            let partitions = image
                .topics
                .get(&topic)
                .map(|topic| topic.partitions.iter());
            let replicas = partitions.into_iter().flatten().flat_map(|p| &p.replicas);
            let members: BTreeSet<i32> = replicas.map(|broker| broker.0).collect();
            (QueueKind::Stream, members.into_iter().collect())
        }
    };
    let mut arguments = arguments::to_json(&queue.running_arguments());
    arguments.remove(QUEUE_TYPE);
    let overrides = queue.overrides.as_deref().map(arguments::to_json);
    let behind = match queue.kind {
        image::QueueKind::Quorum { shard } => image.shards.get(&shard).map(|s| &s.behind),
        image::QueueKind::Classic { .. } | image::QueueKind::Stream { .. } => None,
    };
    let is_online = |id: &i32| {
        image.brokers.get(&BrokerId(*id)).is_some_and(|b| !b.fenced)
            && behind.is_none_or(|behind| !behind.contains(&BrokerId(*id)))
    };
    Queue {
        overrides: overrides.unwrap_or_default(),
        converting: queue.converting_to.is_some(),
        conversion_failure: failure.ok().flatten(),
        online: Some(members.iter().copied().filter(is_online).collect()),
        vhost: queue.vhost.to_string(),
        name: queue.name.to_string(),
        kind,
        durable: queue.durable,
        auto_delete: queue.auto_delete,
        exclusive: queue.exclusive.is_some(),
        arguments,
        leader: api.parts.queues.served_by(queue).map(|b| b.0),
        members,
        ready: stats.map(|s| s.ready),
        unacked: stats.map(|s| s.unacked),
        delayed: stats.map(|s| s.delayed),
        parked: stats.map(|s| s.parked),
        consumers: stats.map(|s| s.consumers),
        held: stats.map(|s| s.held_letters),
        skipped_records: stats.map(|s| s.skipped_records).filter(|count| *count > 0),
        feed_denial,
    }
}
