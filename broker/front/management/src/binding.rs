//! `/api/bindings`. Every queue is bound to the default exchange by its name, without a record of it.

mod key;

use std::sync::Arc;

use axum::extract::{Path, Query, State};
use axum::http::{HeaderName, StatusCode, header};
use axum::routing::get;
use axum::{Json, Router};
use broker_queue_store::values::json;
use broker_vhost::Direct;
use machine::metadata::bindings::Bindings;
use machine::metadata::image::{Binding, Destination, Vhost};
use machine::value::Table;
use serde_json::{Value, json};

use super::body::{Body, short};
use super::exchange::named;
use super::listing::Listing;
use super::merge::merge;
use super::scope::Scope;
use super::{Api, Failure, Visitor};

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/bindings", get(list))
        .route("/bindings/{vhost}", get(list))
        .route("/queues/{vhost}/{name}/bindings", get(to_queue))
        .route(
            "/exchanges/{vhost}/{name}/bindings/source",
            get(from_exchange),
        )
        .route(
            "/exchanges/{vhost}/{name}/bindings/destination",
            get(to_exchange),
        )
        .route(
            "/bindings/{vhost}/e/{name}/{kind}/{destination}",
            get(between).post(bind),
        )
        .route(
            "/bindings/{vhost}/e/{name}/{kind}/{destination}/{key}",
            get(show).delete(unbind),
        )
}

/// `e` or `q`, and the name behind it.
fn destination(kind: &str, name: &str) -> Result<Destination, Failure> {
    match kind {
        "q" => Ok(Destination::Queue(name.into())),
        "e" => Ok(Destination::Exchange(named(name).into())),
        _ => Err(Failure::not_found()),
    }
}

// === lists ===

/// Those that are wanted of what a request is about.
fn listed(
    scope: &Scope,
    listing: &Listing,
    wanted: impl Fn(&Binding) -> bool,
) -> Result<Json<Value>, Failure> {
    let wanted = &wanted;
    listing.of(scope.vhosts().flat_map(|(name, vhost)| {
        let bindings = all(vhost).filter(move |binding| wanted(binding));
        bindings.map(move |binding| shown(name, &binding))
    }))
}

async fn list(scope: Scope, Query(listing): Query<Listing>) -> Result<Json<Value>, Failure> {
    listed(&scope, &listing, |_| true)
}

async fn to_queue(
    scope: Scope,
    Path((_, name)): Path<(String, String)>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let to = Destination::Queue(name.into());
    listed(&scope, &listing, |binding| binding.destination == to)
}

async fn to_exchange(
    scope: Scope,
    Path((_, name)): Path<(String, String)>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let to = Destination::Exchange(named(&name).into());
    listed(&scope, &listing, |binding| binding.destination == to)
}

async fn from_exchange(
    scope: Scope,
    Path((_, name)): Path<(String, String)>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let from = named(&name);
    listed(&scope, &listing, |binding| *binding.source == *from)
}

async fn between(
    scope: Scope,
    Path((_, source, kind, to)): Path<(String, String, String, String)>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let (source, to) = (named(&source), destination(&kind, &to)?);
    listed(&scope, &listing, |binding| {
        *binding.source == *source && binding.destination == to
    })
}

/// All bindings of a virtual host, those of the default exchange first.
fn all(vhost: &Vhost) -> impl Iterator<Item = Arc<Binding>> {
    let implicit = vhost.queues.keys().map(|name| {
        Arc::new(Binding {
            source: "".into(),
            destination: Destination::Queue(Arc::clone(name)),
            routing_key: Arc::clone(name),
            arguments: Table::new(),
        })
    });
    let made = vhost.bindings.values().flat_map(Bindings::all);
    implicit.chain(made.cloned())
}

fn shown(vhost: &str, binding: &Binding) -> Value {
    let key = json!({ "properties_key": key::of(binding) });
    merge(definition(vhost, binding), key)
}

/// What was bound.
pub(super) fn definition(vhost: &str, binding: &Binding) -> Value {
    let (kind, destination) = match &binding.destination {
        Destination::Queue(name) => ("queue", name),
        Destination::Exchange(name) => ("exchange", name),
    };
    json!({
        "source": binding.source,
        "vhost": vhost,
        "destination": destination,
        "destination_type": kind,
        "routing_key": binding.routing_key,
        "arguments": json::object(&binding.arguments),
    })
}

// === one of them ===

type OnePath = Path<(String, String, String, String, String)>;

async fn show(
    visitor: Visitor,
    State(api): State<Api>,
    Path((vhost, source, kind, to, key)): OnePath,
) -> Result<Json<Value>, Failure> {
    let (_, found) = api.enter(&visitor, &vhost)?;
    let binding = find(&found, named(&source), &destination(&kind, &to)?, &key)?;
    Ok(Json(shown(&vhost, &binding)))
}

fn find(
    vhost: &Vhost,
    source: &str,
    destination: &Destination,
    key: &str,
) -> Result<Arc<Binding>, Failure> {
    let mut bindings = all(vhost);
    let found = bindings.find(|binding| {
        *binding.source == *source
            && binding.destination == *destination
            && key::names(key, binding)
    });
    found.ok_or_else(Failure::not_found)
}

/// Answers with where the binding can be found.
async fn bind(
    visitor: Visitor,
    State(api): State<Api>,
    Path((vhost, source, kind, to)): Path<(String, String, String, String)>,
    body: Body,
) -> Result<(StatusCode, [(HeaderName, String); 1]), Failure> {
    let direct = api.direct(&visitor, &vhost)?;
    let destination = destination(&kind, short(&to)?)?;
    let binding = make(&direct, named(&source), destination, &body).await?;
    let place = format!("{}/{}", key::quoted(&to), key::quoted(&key::of(&binding)));
    Ok((StatusCode::CREATED, [(header::LOCATION, place)]))
}

/// Binds with the routing key and arguments of a definition.
pub(super) async fn make(
    direct: &Direct,
    source: &str,
    destination: Destination,
    definition: &Body,
) -> Result<Binding, Failure> {
    let binding = Binding {
        source: short(source)?.into(),
        destination,
        routing_key: short(definition.text("routing_key")?)?.into(),
        arguments: definition.table("arguments")?,
    };
    direct.bind(&binding).await?;
    Ok(binding)
}

async fn unbind(
    visitor: Visitor,
    State(api): State<Api>,
    Path((vhost, source, kind, to, key)): OnePath,
) -> Result<StatusCode, Failure> {
    let (_, found) = api.enter(&visitor, &vhost)?;
    let binding = find(&found, named(&source), &destination(&kind, &to)?, &key)?;
    api.direct(&visitor, &vhost)?.unbind(&binding).await?;
    Ok(StatusCode::NO_CONTENT)
}
