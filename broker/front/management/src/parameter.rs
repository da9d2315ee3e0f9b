//! `/api/parameters` and `/api/global-parameters`: kept as they come, for the tools that read them back.

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use broker_queue_store::values::json;
use machine::metadata::command::Command;
use machine::metadata::image::{Image, Vhost};
use machine::value;
use serde_json::{Value, json};

use super::body::Body;
use super::declared::Declared;
use super::definition::{OPERATOR_POLICY, operator_policies};
use super::listing::Listing;
use super::role::PolicyMaker;
use super::scope::Scope;
use super::selector::Selector;
use super::{Api, Failure};

/// Component under which the parameters of the cluster are kept.
const GLOBAL: &str = "global";

/// Components of plugins that move messages. Nothing here does, and whoever declares one must not count on it.
const MOVING: [&str; 3] = ["shovel", "federation-upstream", "federation-upstream-set"];

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/parameters", get(list))
        .route("/parameters/{component}", get(list))
        .route("/parameters/{component}/{vhost}", get(list))
        .route(
            "/parameters/{component}/{vhost}/{name}",
            get(show).put(put).delete(delete),
        )
        .route("/global-parameters", get(list_global))
        .route(
            "/global-parameters/{name}",
            get(show_global).put(put_global).delete(delete_global),
        )
}

// === of virtual hosts ===

/// Those of a virtual host, of every component.
pub(super) fn all(name: &str, vhost: &Vhost) -> Vec<Value> {
    let mut all = Vec::new();
    for (component, parameters) in &vhost.parameters {
        let shown = parameters.iter().map(|(parameter, value)| {
            json!({
                "vhost": name,
                "component": component,
                "name": parameter,
                "value": json::of(value),
            })
        });
        all.extend(shown);
    }
    all
}

fn within(scope: &Scope) -> Vec<Value> {
    let vhosts = scope.vhosts();
    vhosts
        .flat_map(|(name, vhost)| {
            all(name, vhost)
                .into_iter()
                .chain(operator_policies(name, vhost))
        })
        .collect()
}

async fn list(
    _: PolicyMaker,
    scope: Scope,
    selector: Selector,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    listing.of(selector.of(within(&scope)))
}

async fn show(_: PolicyMaker, scope: Scope, selector: Selector) -> Result<Json<Value>, Failure> {
    selector.one_of(within(&scope)).map(Json)
}

async fn put(
    PolicyMaker(visitor): PolicyMaker,
    State(api): State<Api>,
    Path((component, vhost, name)): Path<(String, String, String)>,
    body: Body,
) -> Result<Declared, Failure> {
    api.enter(&visitor, &vhost)?;
    if ["policy", OPERATOR_POLICY].contains(&&*component) {
        // Exported and imported again it would be one.
        let why = "policies may not be set using this method";
        return Err(Failure::bad_request(why));
    }
    set(&api, Some(vhost), component, name, &body).await
}

async fn delete(
    PolicyMaker(visitor): PolicyMaker,
    State(api): State<Api>,
    Path((component, vhost, name)): Path<(String, String, String)>,
) -> Result<StatusCode, Failure> {
    api.enter(&visitor, &vhost)?;
    clear(&api, Some(vhost), component, name).await
}

// === of the cluster ===

pub(super) fn all_global(image: &Image) -> Vec<Value> {
    let globals = image.parameters.get(GLOBAL);
    let globals = globals.into_iter().flatten();
    globals
        .map(|(name, value)| json!({ "name": name, "value": json::of(value) }))
        .collect()
}

async fn list_global(
    _: PolicyMaker,
    State(api): State<Api>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    listing.of(all_global(&api.image()))
}

async fn show_global(
    _: PolicyMaker,
    State(api): State<Api>,
    selector: Selector,
) -> Result<Json<Value>, Failure> {
    selector.one_of(all_global(&api.image())).map(Json)
}

async fn put_global(
    _: PolicyMaker,
    State(api): State<Api>,
    Path(name): Path<String>,
    body: Body,
) -> Result<Declared, Failure> {
    set_global(&api, name, &body).await
}

pub(super) async fn set_global(api: &Api, name: String, body: &Body) -> Result<Declared, Failure> {
    set(api, None, GLOBAL.to_owned(), name, body).await
}

async fn delete_global(
    _: PolicyMaker,
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<StatusCode, Failure> {
    clear(&api, None, GLOBAL.to_owned(), name).await
}

// === both ===

/// Keeps the value that a body gives, for a virtual host or without one for the cluster.
pub(super) async fn set(
    api: &Api,
    vhost: Option<String>,
    component: String,
    name: String,
    body: &Body,
) -> Result<Declared, Failure> {
    if MOVING.contains(&component.as_str()) {
        return Err(Failure::bad_request(format!(
            "a {component} would move nothing here; run a shovel on a RabbitMQ, with this cluster at its other end"
        )));
    }
    let set = Command::SetParameter {
        vhost,
        component,
        name,
        value: Some(given(body)?),
    };
    api.submit(set).await.map(Declared::from)
}

fn given(body: &Body) -> Result<value::Value, Failure> {
    body.require(&["value"])?;
    let given = body.get("value").and_then(json::value);
    given.ok_or_else(|| {
        let why = "the value has a number beyond 64 bits, or nests too deep";
        Failure::bad_request(why)
    })
}

async fn clear(
    api: &Api,
    vhost: Option<String>,
    component: String,
    name: String,
) -> Result<StatusCode, Failure> {
    let clear = Command::SetParameter {
        vhost,
        component,
        name,
        value: None,
    };
    api.submit(clear).await?;
    Ok(StatusCode::NO_CONTENT)
}
