//! `/api/shovels` and `/api/federation-links`, in the shapes of RabbitMQ's two management plugins.

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::{delete, get};
use axum::{Json, Router};
use broker_shovel::parameter::SHOVEL;
use broker_shovel::transfer::State as Transfer;
use broker_shovel::{Key, Status, Subject};
use machine::metadata::image::Image;
use serde_json::{Value, json};

use super::listing::Listing;
use super::merge::merge;
use super::role::{Monitor, PolicyMaker};
use super::scope::Scope;
use super::selector::Selector;
use super::{Api, Failure, node, parameter};

/// The keys of a shovel that its status repeats, with underscores.
const ENDPOINT_KEYS: [&str; 6] = [
    "src-queue",
    "src-exchange",
    "src-exchange-key",
    "dest-queue",
    "dest-exchange",
    "dest-exchange-key",
];

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/shovels", get(list))
        .route("/shovels/{vhost}", get(list))
        .route("/shovels/vhost/{vhost}/{name}", get(show).delete(remove))
        .route("/shovels/vhost/{vhost}/{name}/restart", delete(restart))
        .route("/federation-links", get(list_links))
        .route("/federation-links/{vhost}", get(list_links))
        .route("/federation-links/state/down", get(list_down))
        .route("/federation-links/{vhost}/state/down", get(list_down))
        .route(
            "/federation-links/vhost/{vhost}/{id}/{node}/restart",
            delete(restart_link),
        )
}

async fn within(api: &Api, scope: &Scope, of_shovels: bool) -> Vec<Status> {
    let mut all = match &api.shovels {
        Some(shovels) => shovels.statuses().await,
        None => Vec::new(),
    };
    all.retain(|Status { key, .. }| {
        (key.subject == Subject::Shovel) == of_shovels
            && scope.leaves(&key.vhost)
            && scope.visitor.enters(&scope.image, &key.vhost)
    });
    all
}

async fn restart_key(api: &Api, key: Key) -> Result<StatusCode, Failure> {
    match &api.shovels {
        Some(shovels) if shovels.restart(key).await => Ok(StatusCode::NO_CONTENT),
        _ => Err(Failure::not_found()),
    }
}

/// The fields of both kinds.
fn common(image: &Image, status: &Status) -> Value {
    let progress = &status.progress;
    let since = jiff::Timestamp::from_millisecond(progress.since_ms).unwrap_or_default();
    json!({
        "node": status.broker.map(|broker| node::name(image, broker)),
        "vhost": status.key.vhost,
        "timestamp": since.strftime("%Y-%m-%d %H:%M:%S").to_string(),
        "forwarded": progress.forwarded,
        "dropped": progress.dropped,
        "pending": progress.pending,
    })
}

fn reason(state: &Transfer) -> Option<&str> {
    match state {
        Transfer::Refused(why)
        | Transfer::Failed(why)
        | Transfer::Stuck(why)
        | Transfer::Paused(why) => Some(why),
        Transfer::Starting | Transfer::Running | Transfer::Blocked => None,
    }
}

// === shovels ===

fn shovel(image: &Image, status: &Status) -> Value {
    let progress = &status.progress;
    let (state, blocked) = match progress.state {
        Transfer::Starting => ("starting", None),
        Transfer::Running => ("running", Some("running")),
        Transfer::Blocked | Transfer::Refused(_) => ("running", Some("blocked")),
        Transfer::Failed(_) | Transfer::Stuck(_) => ("terminated", None),
        Transfer::Paused(_) => ("paused", None),
    };
    let own = json!({
        "name": status.key.name,
        "type": "dynamic",
        "state": state,
        "remaining": progress.remaining.map_or_else(|| json!("unlimited"), Value::from),
        "src_uri": progress.source_uri,
        "src_protocol": "amqp091",
        "dest_uri": progress.destination_uri,
        "dest_protocol": "amqp091",
    });
    let texts = [
        ("blocked_status", blocked),
        ("reason", reason(&progress.state)),
    ];
    let texts = texts.map(|(name, text)| (name.to_owned(), text.map(Value::from)));
    let ends =
        ENDPOINT_KEYS.map(|key| (key.replace('-', "_"), status.definition.get(key).cloned()));
    let optional = texts.into_iter().chain(ends);
    let present = optional.filter_map(|(name, value)| Some((name, value?)));
    merge(merge(common(image, status), own), present.collect())
}

async fn shovels(api: &Api, scope: &Scope) -> Vec<Value> {
    let all = within(api, scope, true).await;
    all.iter().map(|of| shovel(&scope.image, of)).collect()
}

async fn list(
    _: Monitor,
    scope: Scope,
    State(api): State<Api>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    listing.of(shovels(&api, &scope).await)
}

async fn show(
    _: Monitor,
    scope: Scope,
    selector: Selector,
    State(api): State<Api>,
) -> Result<Json<Value>, Failure> {
    selector.one_of(shovels(&api, &scope).await).map(Json)
}

async fn remove(
    PolicyMaker(visitor): PolicyMaker,
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
) -> Result<StatusCode, Failure> {
    api.enter(&visitor, &vhost)?;
    parameter::clear(&api, Some(vhost), SHOVEL.to_owned(), name).await
}

async fn restart(
    PolicyMaker(visitor): PolicyMaker,
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
) -> Result<StatusCode, Failure> {
    api.enter(&visitor, &vhost)?;
    restart_key(&api, Key::shovel(&vhost, &name)).await
}

// === federation links ===

fn link(image: &Image, status: &Status) -> Value {
    let Status { key, progress, .. } = status;
    let kind = match key.subject {
        Subject::Exchange => "exchange",
        Subject::Queue | Subject::Shovel => "queue",
    };
    let state = match progress.state {
        Transfer::Starting => "starting",
        Transfer::Running | Transfer::Blocked | Transfer::Refused(_) => "running",
        Transfer::Failed(_) | Transfer::Stuck(_) => "error",
        Transfer::Paused(_) => "paused",
    };
    let own = json!({
        "id": key.id(),
        "type": kind,
        (kind): key.name,
        (format!("upstream_{kind}")): key.upstream_name,
        "upstream": key.upstream,
        "status": state,
        "uri": progress.source_uri,
    });
    let error = reason(&progress.state).map_or_else(|| json!({}), |why| json!({ "error": why }));
    merge(merge(common(image, status), own), error)
}

async fn list_links(
    _: Monitor,
    scope: Scope,
    State(api): State<Api>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let all = within(&api, &scope, false).await;
    listing.of(all.iter().map(|of| link(&scope.image, of)))
}

async fn list_down(
    _: Monitor,
    scope: Scope,
    State(api): State<Api>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let all = within(&api, &scope, false).await;
    let down = all.iter().filter(|of| reason(&of.progress.state).is_some());
    listing.of(down.map(|of| link(&scope.image, of)))
}

/// The path's node is not needed: the link restarts wherever it runs.
async fn restart_link(
    _: PolicyMaker,
    scope: Scope,
    selector: Selector,
    State(api): State<Api>,
) -> Result<StatusCode, Failure> {
    let mut all = within(&api, &scope, false).await.into_iter();
    let found = all.find(|of| selector.get("id") == Some(of.key.id().as_str()));
    restart_key(&api, found.ok_or_else(Failure::not_found)?.key).await
}
