//! `/api/topic-permissions`: which routing keys of a topic exchange a user may write and read.

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use machine::metadata::command::Command;
use machine::metadata::image::Image;
use machine::metadata::user::TopicPermission;
use serde_json::{Value, json};

use super::body::Body;
use super::declared::Declared;
use super::grantee::Grantee;
use super::listing::Listing;
use super::role::Administrator;
use super::selector::Selector;
use super::{Api, Failure};

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/topic-permissions", get(list))
        .route("/vhosts/{vhost}/topic-permissions", get(list))
        .route("/users/{user}/topic-permissions", get(list))
        .route(
            "/topic-permissions/{vhost}/{user}",
            get(of_grantee).put(put).delete(delete_all),
        )
        .route(
            "/topic-permissions/{vhost}/{user}/{exchange}",
            axum::routing::delete(delete),
        )
}

pub(super) fn all(image: &Image) -> Vec<Value> {
    let mut all = Vec::new();
    for (name, vhost) in &image.vhosts {
        for (user, exchanges) in &vhost.topic_permissions {
            let granted = exchanges.iter().map(|(exchange, permission)| {
                json!({
                    "user": user,
                    "vhost": name,
                    "exchange": exchange,
                    "write": &*permission.write,
                    "read": &*permission.read,
                })
            });
            all.extend(granted);
        }
    }
    all
}

async fn list(
    _: Administrator,
    State(api): State<Api>,
    selector: Selector,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let image = api.image();
    selector.check_vhost(&image)?;
    listing.of(selector.of(all(&image)))
}

/// 404 for somebody who has none.
async fn of_grantee(
    _: Administrator,
    State(api): State<Api>,
    selector: Selector,
) -> Result<Json<Value>, Failure> {
    let granted = selector.of(all(&api.image()));
    if granted.is_empty() {
        return Err(Failure::not_found());
    }
    Ok(Json(Value::Array(granted)))
}

async fn put(
    _: Administrator,
    State(api): State<Api>,
    Path(to): Path<Grantee>,
    body: Body,
) -> Result<Declared, Failure> {
    grant(&api, to, &body).await
}

/// For the exchange that the body names.
pub(super) async fn grant(api: &Api, to: Grantee, body: &Body) -> Result<Declared, Failure> {
    body.require(&["exchange", "write", "read"])?;
    to.check(api).await?;
    let permission = TopicPermission {
        write: to.pattern(body, "write")?,
        read: to.pattern(body, "read")?,
    };
    set(api, &to, body.text("exchange")?, Some(permission)).await
}

async fn delete(
    _: Administrator,
    State(api): State<Api>,
    Path((vhost, user, exchange)): Path<(String, String, String)>,
) -> Result<StatusCode, Failure> {
    set(&api, &Grantee { vhost, user }, &exchange, None).await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn delete_all(
    _: Administrator,
    State(api): State<Api>,
    Path(from): Path<Grantee>,
) -> Result<StatusCode, Failure> {
    let image = api.image();
    let vhost = image.vhosts.get(&*from.vhost);
    let granted = vhost.and_then(|vhost| vhost.topic_permissions.get(&*from.user));
    let granted = granted.ok_or_else(Failure::not_found)?;
    for exchange in granted.keys() {
        set(&api, &from, exchange, None).await?;
    }
    Ok(StatusCode::NO_CONTENT)
}

pub(super) async fn set(
    api: &Api,
    of: &Grantee,
    exchange: &str,
    permission: Option<TopicPermission>,
) -> Result<Declared, Failure> {
    let set = Command::SetTopicPermission {
        vhost: of.vhost.clone(),
        user: of.user.clone(),
        exchange: exchange.to_owned(),
        permission,
    };
    api.submit(set).await.map(Declared::from)
}
