//! `/api/connections`. Who is no monitor sees its own.

use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::get;
use axum::{Json, Router};
use broker_queue_store::values::json;
use broker_vhost::tracking::{Connection, Which};
use machine::metadata::image::Image;
use serde_json::{Value, json};

use super::listing::Listing;
use super::role::Role;
use super::scope::Scope;
use super::{Api, Failure, Visitor, node};

/// What a client reads in its close when the one who asked for it gives no reason.
const REASON: &str = "Closed via management plugin";

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/connections", get(list))
        .route("/vhosts/{vhost}/connections", get(list))
        .route("/connections/{name}", get(show).delete(close))
        .route(
            "/connections/username/{name}",
            get(of_user).delete(close_of_user),
        )
}

/// The open connections that a request is about and its visitor may see.
pub(super) async fn seen(api: &Api, scope: &Scope) -> Vec<Connection> {
    let sees_all = scope.visitor.is(Role::Monitor);
    let mut connections = api.front.tracking.list().await;
    connections.retain(|connection| {
        let is_own = connection.user == scope.visitor.name;
        (sees_all || is_own) && scope.leaves(&connection.vhost)
    });
    connections
}

/// The one of that name.
pub(super) async fn one(api: &Api, scope: &Scope, name: String) -> Result<Connection, Failure> {
    let which = Which::Named(name);
    let mut connections = seen(api, scope).await.into_iter();
    let found = connections.find(|connection| which.is(connection));
    found.ok_or_else(Failure::not_found)
}

async fn list(
    scope: Scope,
    State(api): State<Api>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let connections = seen(&api, &scope).await;
    let connections = connections.iter();
    listing.of(connections.map(|connection| shown(&scope.image, connection)))
}

async fn of_user(
    scope: Scope,
    State(api): State<Api>,
    Path(user): Path<String>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let connections = seen(&api, &scope).await.into_iter();
    let own = connections.filter(|connection| connection.user == user);
    listing.of(own.map(|connection| {
        json!({
            "name": connection.name,
            "vhost": connection.vhost,
            "user": connection.user,
            "node": node::name(&scope.image, connection.broker),
        })
    }))
}

async fn show(
    scope: Scope,
    State(api): State<Api>,
    Path(name): Path<String>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let connection = one(&api, &scope, name).await?;
    Ok(Json(listing.columns_of(shown(&scope.image, &connection))))
}

async fn close(
    scope: Scope,
    State(api): State<Api>,
    Path(name): Path<String>,
    headers: HeaderMap,
) -> Result<StatusCode, Failure> {
    let which = if scope.visitor.is(Role::Administrator) {
        Which::Named(name)
    } else {
        Which::Named(one(&api, &scope, name).await?.pid())
    };
    match api.front.tracking.close(which, reason(&headers)).await {
        0 => Err(Failure::not_found()),
        _ => Ok(StatusCode::NO_CONTENT),
    }
}

async fn close_of_user(
    visitor: Visitor,
    State(api): State<Api>,
    Path(user): Path<String>,
    headers: HeaderMap,
) -> Result<StatusCode, Failure> {
    if user != visitor.name {
        visitor.must_be(Role::Administrator)?;
    }
    let tracking = &api.front.tracking;
    tracking.close(Which::OfUser(user), reason(&headers)).await;
    Ok(StatusCode::NO_CONTENT)
}

fn reason(headers: &HeaderMap) -> &str {
    let given = headers.get("x-reason");
    let given = given.and_then(|reason| reason.to_str().ok());
    given.filter(|reason| !reason.is_empty()).unwrap_or(REASON)
}

fn shown(image: &Image, connection: &Connection) -> Value {
    let activity = connection.activity.clone().unwrap_or_default();
    let state = match &connection.activity {
        None => "closing",
        Some(activity) if activity.blocked => "blocked",
        Some(_) => "running",
    };
    let mut shown = json!({
        "name": connection.name,
        "pid": connection.pid(),
        "node": node::name(image, connection.broker),
        "type": "network",
        "protocol": connection.protocol.as_deref().unwrap_or("AMQP 0-9-1"),
        "state": state,
        "user": connection.user,
        "user_who_performed_action": connection.user,
        "user_provided_name": connection.client_given_name(),
        "vhost": connection.vhost,
        "auth_mechanism": connection.mechanism,
        "ssl": connection.has_tls,
        "host": connection.local.ip(),
        "port": connection.local.port(),
        "peer_host": connection.peer.ip(),
        "peer_port": connection.peer.port(),
        "client_properties": json::object(&connection.client_properties),
        "connected_at": connection.connected_at_ms,
        "channel_max": connection.channel_max,
        "frame_max": connection.frame_max,
        "timeout": connection.heartbeat_s,
        "channels": activity.channels.len(),
        "recv_oct": activity.received_bytes,
        "send_oct": activity.sent_bytes,
    });
    if connection.protocol.as_deref() == Some("AMQP 1-0") {
        let container = shown.pointer("/client_properties/container_id").cloned();
        if let Some(fields) = shown.as_object_mut() {
            fields.insert("container_id".to_owned(), container.unwrap_or_default());
        }
    }
    shown
}
