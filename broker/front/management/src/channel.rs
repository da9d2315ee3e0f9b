//! `/api/channels`: those of the connections that a visitor may see.

use axum::extract::{Path, Query, State};
use axum::routing::get;
use axum::{Json, Router};
use broker_vhost::tracking::{Channel, Connection};
use machine::metadata::image::Image;
use serde_json::{Value, json};

use super::listing::Listing;
use super::merge::merge;
use super::scope::Scope;
use super::selector::Selector;
use super::{Api, Failure, connection, consumer, node};

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/channels", get(list))
        .route("/vhosts/{vhost}/channels", get(list))
        .route("/channels/{name}", get(show))
        .route("/connections/{name}/channels", get(of_connection))
}

async fn list(
    scope: Scope,
    State(api): State<Api>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let connections = connection::seen(&api, &scope).await;
    listing.of(shown(&scope.image, &connections))
}

async fn of_connection(
    scope: Scope,
    State(api): State<Api>,
    Path(name): Path<String>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let connection = connection::one(&api, &scope, name).await?;
    listing.of(shown(&scope.image, &[connection]))
}

async fn show(
    scope: Scope,
    State(api): State<Api>,
    selector: Selector,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let connections = connection::seen(&api, &scope).await;
    let found = selector.one_of(shown(&scope.image, &connections))?;
    let own = consumer::attached(&connections).filter(|(connection, channel, _)| {
        found.get("name") == Some(&json!(name(connection, channel)))
    });
    let own = own.collect();
    let consumers = consumer::shown(&api, &scope.image, own).await;
    let details = json!({ "consumer_details": consumers, "publishes": [], "deliveries": [] });
    Ok(Json(listing.columns_of(merge(found, details))))
}

/// The open channels of these connections.
pub(super) fn open(connections: &[Connection]) -> impl Iterator<Item = (&Connection, &Channel)> {
    connections.iter().flat_map(|connection| {
        let activity = connection.activity.iter();
        let channels = activity.flat_map(|activity| &activity.channels);
        channels.map(move |channel| (connection, channel))
    })
}

/// `CONNECTION (NUMBER)`.
pub(super) fn name(connection: &Connection, channel: &Channel) -> String {
    format!("{} ({})", connection.name, channel.number)
}

fn shown(image: &Image, connections: &[Connection]) -> Vec<Value> {
    let shown = open(connections).map(|(connection, channel)| {
        json!({
            "name": name(connection, channel),
            "number": channel.number,
            "node": node::name(image, connection.broker),
            "connection_details": {
                "name": connection.name,
                "peer_host": connection.peer.ip(),
                "peer_port": connection.peer.port(),
            },
            "user": connection.user,
            "user_who_performed_action": connection.user,
            "vhost": connection.vhost,
            "state": "running",
            "consumer_count": channel.consumers.len(),
            "confirm": channel.confirms,
            "transactional": channel.transactional,
            "prefetch_count": channel.prefetch,
            "global_prefetch_count": channel.window,
            "messages_unacknowledged": channel.unacked,
            "messages_unconfirmed": channel.unconfirmed,
            "messages_uncommitted": channel.uncommitted,
            "acks_uncommitted": channel.acks_uncommitted,
        })
    });
    shown.collect()
}
