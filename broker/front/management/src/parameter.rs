//! `/api/parameters` and `/api/global-parameters`: kept as they come, for the tools that read them back. Those of
//! shovels and federation are checked, and stored without their passwords. Any other of a virtual host may have no password.

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use broker_auth::Author;
use broker_queue_store::values::json;
use broker_shovel::Refused;
use broker_shovel::parameter::{COMPONENTS, has_password, shown};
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
        let of_component = parameters.iter().map(|(parameter, value)| {
            json!({
                "vhost": name,
                "component": component,
                "name": parameter,
                "value": shown(component, value),
            })
        });
        all.extend(of_component);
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
    let author = api.front.security.author(&visitor.origin, &visitor.login);
    set_in(&api, author, [vhost, component, name], &body).await
}

/// Keeps the value that a body gives. A shovel's or an upstream's local end gets the rights of `author`.
pub(super) async fn set_in(
    api: &Api,
    author: Author,
    [vhost, component, name]: [String; 3],
    body: &Body,
) -> Result<Declared, Failure> {
    let mut value = given(body)?;
    if COMPONENTS.contains(&component.as_str()) {
        let absent = || Failure::unavailable("this broker runs no shovels".to_owned());
        let shovels = api.shovels.as_ref().ok_or_else(absent)?;
        let prepared = shovels.prepare([&vhost, &component, &name], &value, author);
        value = prepared.await.map_err(|refused| match refused {
            Refused::Invalid(why) => Failure::validation_failed(&why),
            Refused::Unavailable(why) => Failure::unavailable(why),
        })?;
    } else if has_password(&value) {
        // RabbitMQ refuses every unknown component, with the first clause.
        return Err(Failure::validation_failed(&format!(
            "component {component} not found, so its password would be stored in plain text; use one of {}",
            COMPONENTS.join(", ")
        )));
    }
    set(api, Some(vhost), component, name, value).await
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
    set(api, None, GLOBAL.to_owned(), name, given(body)?).await
}

async fn delete_global(
    _: PolicyMaker,
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<StatusCode, Failure> {
    clear(&api, None, GLOBAL.to_owned(), name).await
}

// === both ===

/// Keeps a value, for a virtual host or without one for the cluster.
async fn set(
    api: &Api,
    vhost: Option<String>,
    component: String,
    name: String,
    value: value::Value,
) -> Result<Declared, Failure> {
    let set = Command::SetParameter {
        vhost,
        component,
        name,
        value: Some(value),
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

pub(super) async fn clear(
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
