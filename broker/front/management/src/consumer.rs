//! `/api/consumers`: those of the connections that a visitor may see.

use std::collections::HashMap;

use axum::extract::{Query, State};
use axum::routing::get;
use axum::{Json, Router};
use broker_queue_store::values::json;
use broker_vhost::tracking::{Channel, Connection, Consumer};
use machine::metadata::image::{Image, Queue, QueueKind};
use machine::policy::Matcher;
use machine::queue::{Config, Kind};
use serde_json::{Value, json};

use super::listing::Listing;
use super::merge::merge;
use super::scope::Scope;
use super::survey::Hosted;
use super::{Api, Failure, channel, connection, node};

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/consumers", get(list))
        .route("/consumers/{vhost}", get(list))
}

/// A consumer, on its channel, on its connection.
type Attached<'a> = (&'a Connection, &'a Channel, &'a Consumer);

async fn list(
    scope: Scope,
    State(api): State<Api>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let connections = connection::seen(&api, &scope).await;
    listing.of(shown(&api, &scope.image, attached(&connections).collect()).await)
}

/// All that these connections have.
pub(super) fn attached(connections: &[Connection]) -> impl Iterator<Item = Attached<'_>> {
    channel::open(connections).flat_map(|(connection, channel)| {
        let consumers = channel.consumers.iter();
        consumers.map(move |consumer| (connection, channel, consumer))
    })
}

/// Those of one queue, whoever sees them.
pub(super) async fn of_queue(api: &Api, image: &Image, queue: &Queue) -> Vec<Value> {
    let connections = api.front.tracking.list().await;
    let own = attached(&connections).filter(|(connection, _, consumer)| {
        *connection.vhost == *queue.vhost && *consumer.queue == *queue.name
    });
    let own = own.collect();
    shown(api, image, own).await
}

pub(super) async fn shown(api: &Api, image: &Image, consumers: Vec<Attached<'_>>) -> Vec<Value> {
    let queue_of = |(connection, _, consumer): &Attached<'_>| {
        let vhost = image.vhosts.get(&*connection.vhost)?;
        Some((vhost, vhost.queues.get(&*consumer.queue)?))
    };
    let mut queues = consumers.iter().filter_map(queue_of);
    let has_single =
        queues.any(|(_, queue)| queue.arguments.contains_key("x-single-active-consumer"));
    let hosted = match has_single {
        true => api.survey.queues().await,
        false => Hosted::default(),
    };
    // A matcher compiles its patterns once.
    let mut policies = HashMap::new();
    let shown = consumers.iter().map(|attached| {
        let Some((vhost, queue)) = queue_of(attached) else {
            return one(image, *attached, 0);
        };
        let policies = policies
            .entry(&queue.vhost)
            .or_insert_with(|| Matcher::new(vhost));
        let of_broker = api.front.config.consumer_timeout_of(vhost, queue);
        let timeout_ms = of_broker.or_else(|| timeout_ms(queue, policies));
        let shown = one(image, *attached, timeout_ms.unwrap_or(0));
        let active = hosted
            .get(queue)
            .and_then(|(_, figures)| figures.single_active);
        match active
            .zip(attached.2.key)
            .map(|(active, own)| active == own)
        {
            None => shown,
            Some(true) => merge(shown, json!({ "activity_status": "single_active" })),
            Some(false) => merge(
                shown,
                json!({ "active": false, "activity_status": "waiting" }),
            ),
        }
    });
    shown.collect()
}

fn one(
    image: &Image,
    (connection, channel, consumer): Attached<'_>,
    queue_timeout_ms: u64,
) -> Value {
    let arguments = json::object(&consumer.arguments);
    let timeout_ms = arguments.get("x-consumer-timeout").cloned();
    json!({
        "consumer_tag": consumer.tag,
        "queue": { "name": consumer.queue, "vhost": connection.vhost },
        "ack_required": !consumer.no_ack,
        "exclusive": consumer.exclusive,
        "prefetch_count": consumer.prefetch,
        "arguments": arguments,
        "active": true,
        "activity_status": "up",
        "consumer_timeout": timeout_ms.unwrap_or_else(|| json!(queue_timeout_ms)),
        "channel_details": {
            "name": channel::name(connection, channel),
            "number": channel.number,
            "user": connection.user,
            "connection_name": connection.name,
            "node": node::name(image, connection.broker),
            "peer_host": connection.peer.ip(),
            "peer_port": connection.peer.port(),
        },
    })
}

/// Only a quorum queue times out its consumers.
fn timeout_ms(queue: &Queue, policies: &Matcher) -> Option<u64> {
    let is_quorum = matches!(queue.kind, QueueKind::Quorum { .. });
    let arguments = is_quorum.then(|| policies.queue_arguments(queue))?;
    Config::fitting(Kind::Quorum, &arguments)
        .0
        .consumer_timeout_ms
}
