//! `/api/exchanges`. The default exchange, whose name is empty, is `amq.default` in a path.

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use broker_queue_store::values::json;
use broker_vhost::{Direct, NewExchange};
use machine::metadata::image::{Exchange, ExchangeKind, Vhost};
use machine::policy::{Matcher, Subject};
use serde_json::{Value, json};

use super::body::{Body, short};
use super::declared::Declared;
use super::listing::Listing;
use super::merge::merge;
use super::precondition::Preconditions;
use super::publishes::Publishes;
use super::scope::Scope;
use super::{Api, Failure, Visitor};

const DEFAULT: &str = "amq.default";

/// All that can be declared.
pub(super) const KINDS: [ExchangeKind; 10] = [
    ExchangeKind::Direct,
    ExchangeKind::Fanout,
    ExchangeKind::Headers,
    ExchangeKind::Topic,
    ExchangeKind::ConsistentHash,
    ExchangeKind::DelayedMessage,
    ExchangeKind::LocalRandom,
    ExchangeKind::ModulusHash,
    ExchangeKind::Random,
    ExchangeKind::RecentHistory,
];

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/exchanges", get(list))
        .route("/exchanges/{vhost}", get(list))
        .route(
            "/exchanges/{vhost}/{name}",
            get(show).put(put).delete(delete),
        )
}

/// The name of an exchange in a path.
pub(super) fn named(in_path: &str) -> &str {
    if in_path == DEFAULT { "" } else { in_path }
}

pub(super) fn types() -> Value {
    let types = KINDS.map(kind).into_iter();
    types
        .map(|name| json!({ "name": name, "description": "", "enabled": true }))
        .collect()
}

/// What clients call it.
pub(super) fn kind(kind: ExchangeKind) -> &'static str {
    match kind {
        ExchangeKind::Direct => "direct",
        ExchangeKind::Fanout => "fanout",
        ExchangeKind::Topic => "topic",
        ExchangeKind::Headers => "headers",
        ExchangeKind::ConsistentHash => "x-consistent-hash",
        ExchangeKind::ModulusHash => "x-modulus-hash",
        ExchangeKind::Random => "x-random",
        ExchangeKind::LocalRandom => "x-local-random",
        ExchangeKind::DelayedMessage => "x-delayed-message",
        ExchangeKind::RecentHistory => "x-recent-history",
    }
}

async fn list(
    scope: Scope,
    State(api): State<Api>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let publishes = &api.survey.publishes().await;
    let shown = scope.vhosts().flat_map(|(name, vhost)| {
        let policies = Matcher::new(vhost);
        let exchanges = vhost.exchanges.values();
        exchanges.map(move |exchange| shown(name, exchange, &policies, publishes))
    });
    listing.of(shown)
}

async fn show(
    visitor: Visitor,
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let (_, found) = api.enter(&visitor, &vhost)?;
    let exchange = find(&found, named(&name))?;
    let publishes = api.survey.publishes().await;
    let shown = shown(&vhost, exchange, &Matcher::new(&found), &publishes);
    let rates = json!({ "incoming": [], "outgoing": [] });
    Ok(Json(listing.columns_of(merge(shown, rates))))
}

fn find<'a>(vhost: &'a Vhost, name: &str) -> Result<&'a Exchange, Failure> {
    let found = vhost.exchanges.get(name).map(|exchange| &**exchange);
    found.ok_or_else(Failure::not_found)
}

fn shown(vhost: &str, exchange: &Exchange, policies: &Matcher, publishes: &Publishes) -> Value {
    let held = policies.held_by(&exchange.name, Subject::Exchange);
    let policy = held.user.map(|policy| policy.name.clone());
    let shown = merge(definition(vhost, exchange), json!({ "policy": policy }));
    merge(shown, publishes.of_exchange(vhost, &exchange.name))
}

/// What was declared.
pub(super) fn definition(vhost: &str, exchange: &Exchange) -> Value {
    json!({
        "name": exchange.name,
        "vhost": vhost,
        "type": kind(exchange.kind),
        "durable": exchange.durable,
        "auto_delete": exchange.auto_delete,
        "internal": exchange.internal,
        "arguments": json::object(&exchange.arguments),
    })
}

async fn put(
    visitor: Visitor,
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
    body: Body,
) -> Result<Declared, Failure> {
    let direct = api.direct(&visitor, &vhost)?;
    declare(&direct, named(&name), &body).await
}

/// Declares an exchange as its definition says.
pub(super) async fn declare(
    direct: &Direct,
    name: &str,
    definition: &Body,
) -> Result<Declared, Failure> {
    let kind = match short(definition.text("type")?)? {
        "" => "direct",
        kind => kind,
    };
    let new = NewExchange {
        name: short(name)?.to_owned(),
        kind: kind.to_owned(),
        durable: definition.flag("durable")?,
        auto_delete: definition.flag("auto_delete")?,
        internal: definition.flag("internal")?,
        arguments: definition.table("arguments")?,
    };
    let is_new = direct.declare_exchange(&new).await?;
    Ok(Declared { is_new })
}

async fn delete(
    visitor: Visitor,
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
    Query(only): Query<Preconditions>,
) -> Result<StatusCode, Failure> {
    let (_, found) = api.enter(&visitor, &vhost)?;
    find(&found, named(&name))?;
    let direct = api.direct(&visitor, &vhost)?;
    let deleted = direct.delete_exchange(named(&name), only.if_unused());
    deleted.await?;
    Ok(StatusCode::NO_CONTENT)
}
