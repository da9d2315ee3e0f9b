//! `/api/vhost-limits` and `/api/user-limits`.

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use broker_queue_store::values::json;
use machine::metadata::command::Command;
use machine::metadata::parameter::LIMITS;
use machine::metadata::user::User;
use machine::value::{Table, Value as Argument};
use serde_json::{Map, Value, json};

use super::body::Body;
use super::listing::Listing;
use super::role::Administrator;
use super::selector::Selector;
use super::{Api, Failure};

/// What can be limited, by RabbitMQ's names.
const OF_VHOSTS: [&str; 2] = ["max-connections", "max-queues"];
const OF_USERS: [&str; 2] = ["max-connections", "max-channels"];

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/vhost-limits", get(list_vhosts))
        .route("/vhost-limits/{vhost}", get(list_vhosts))
        .route(
            "/vhost-limits/{vhost}/{name}",
            axum::routing::put(limit_vhost).delete(free_vhost),
        )
        .route("/user-limits", get(list_users))
        .route("/user-limits/{user}", get(list_users))
        .route(
            "/user-limits/{user}/{name}",
            axum::routing::put(limit_user).delete(free_user),
        )
}

/// The limit that a body gives.
fn given(body: &Body, name: &str, known: &[&str]) -> Result<i64, Failure> {
    body.require(&["value"])?;
    let value = body.get("value").unwrap_or(&Value::Null);
    if !known.contains(&name) {
        let why = format!("Unrecognised terms [{{<<\"{name}\">>,{value}}}] in limits");
        return Err(Failure::validation_failed(&why));
    }
    let number = body.number("value").ok().flatten();
    number.ok_or_else(|| {
        let why = format!("{name} should be a number, actually was {value}");
        Failure::validation_failed(&why)
    })
}

// === of virtual hosts ===

/// Those that have limits.
async fn list_vhosts(
    _: Administrator,
    State(api): State<Api>,
    selector: Selector,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let image = api.image();
    selector.check_vhost(&image)?;
    let limits = image.vhosts.iter().map(|(name, of)| (name, of.limits()));
    let limited = limits.filter(|(_, limits)| !limits.is_empty());
    let shown = limited.map(|(name, of)| json!({ "vhost": name, "value": json::object(&of) }));
    listing.of(selector.of(shown.collect()))
}

fn limits_of(api: &Api, vhost: &str) -> Result<Table, Failure> {
    let image = api.image();
    let found = image.vhosts.get(vhost).map(|vhost| vhost.limits());
    found.ok_or_else(Failure::not_found)
}

async fn limit_vhost(
    _: Administrator,
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
    body: Body,
) -> Result<StatusCode, Failure> {
    let mut limits = limits_of(&api, &vhost)?;
    let limit = given(&body, &name, &OF_VHOSTS)?;
    limits.insert(name, Argument::Int(limit));
    set(&api, vhost, limits).await
}

async fn free_vhost(
    _: Administrator,
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
) -> Result<StatusCode, Failure> {
    let mut limits = limits_of(&api, &vhost)?;
    if limits.remove(&name).is_none() {
        return Ok(StatusCode::NO_CONTENT);
    }
    set(&api, vhost, limits).await
}

async fn set(api: &Api, vhost: String, limits: Table) -> Result<StatusCode, Failure> {
    let (component, name) = LIMITS;
    let set = Command::SetParameter {
        vhost: Some(vhost),
        component: component.to_owned(),
        name: name.to_owned(),
        value: (!limits.is_empty()).then_some(Argument::Table(limits)),
    };
    api.submit(set).await?;
    Ok(StatusCode::NO_CONTENT)
}

// === of users ===

/// Those that have limits.
async fn list_users(
    _: Administrator,
    State(api): State<Api>,
    selector: Selector,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let image = api.image();
    if let Some(user) = selector.get("user")
        && !image.users.contains_key(user)
    {
        return Err(Failure::not_found());
    }
    let limited = image.users.values().filter(|user| !user.limits.is_empty());
    let shown = limited.map(|user| json!({ "user": user.name, "value": of_user(user) }));
    listing.of(selector.of(shown.collect()))
}

/// By name.
pub(super) fn of_user(user: &User) -> Map<String, Value> {
    let limits = user.limits.iter();
    limits
        .map(|(name, limit)| (name.to_string(), json!(limit)))
        .collect()
}

/// Only users of the metadata can be limited.
fn find(api: &Api, name: &str) -> Result<User, Failure> {
    let found = api.image().users.get(name).map(|user| User::clone(user));
    let found = found.filter(|user| !user.is_deleted());
    found.ok_or_else(|| Failure::bad_request(json!(["no_such_user", name])))
}

async fn limit_user(
    _: Administrator,
    State(api): State<Api>,
    Path((user, name)): Path<(String, String)>,
    body: Body,
) -> Result<StatusCode, Failure> {
    let mut user = find(&api, &user)?;
    let limit = given(&body, &name, &OF_USERS)?;
    user.limits.insert(name.into(), limit);
    api.submit(Command::PutUser(user)).await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn free_user(
    _: Administrator,
    State(api): State<Api>,
    Path((user, name)): Path<(String, String)>,
) -> Result<StatusCode, Failure> {
    let mut user = find(&api, &user)?;
    if user.limits.remove(name.as_str()).is_some() {
        api.submit(Command::PutUser(user)).await?;
    }
    Ok(StatusCode::NO_CONTENT)
}
