//! `/api/consumers`: those of the connections that a visitor may see.

use axum::extract::{Query, State};
use axum::routing::get;
use axum::{Json, Router};
use broker_amqp::tracking::{Channel, Connection, Consumer};
use broker_queue_store::values::json;
use machine::metadata::image::{Image, Queue};
use serde_json::{Value, json};

use super::listing::Listing;
use super::scope::Scope;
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
    listing.of(attached(&connections).map(|consumer| shown(&scope.image, consumer)))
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
    own.map(|consumer| shown(image, consumer)).collect()
}

fn shown(image: &Image, (connection, channel, consumer): Attached<'_>) -> Value {
    let arguments = json::object(&consumer.arguments);
    // Without one of its own its queue's holds, which is shown there.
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
        "consumer_timeout": timeout_ms.unwrap_or_else(|| json!(0)),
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
