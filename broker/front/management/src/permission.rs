//! `/api/permissions`. Users of a users file that were granted nothing may do everything, and are shown so.

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use machine::metadata::command::Command;
use machine::metadata::user::Permission;
use serde_json::{Value, json};

use super::body::Body;
use super::declared::Declared;
use super::grantee::Grantee;
use super::listing::Listing;
use super::role::Administrator;
use super::selector::Selector;
use super::{Api, Failure, topic_permission, user};

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/permissions", get(list))
        .route("/vhosts/{vhost}/permissions", get(list))
        .route("/users/{user}/permissions", get(list))
        .route(
            "/permissions/{vhost}/{user}",
            get(show).put(put).delete(delete),
        )
}

/// All permissions, with those that go without saying.
pub(super) async fn all(api: &Api) -> Vec<Value> {
    let image = api.image();
    let users = user::known(api).await;
    let mut all = Vec::new();
    for (name, vhost) in &image.vhosts {
        let granted = vhost.permissions.iter();
        all.extend(granted.map(|(user, granted)| shown(name, user, granted)));
        let trusted = users.keys().filter(|user| {
            !image.users.contains_key(&***user) && !vhost.permissions.contains_key(&***user)
        });
        all.extend(trusted.map(|user| shown(name, user, &everything())));
    }
    all
}

fn everything() -> Permission {
    Permission {
        configure: ".*".into(),
        write: ".*".into(),
        read: ".*".into(),
    }
}

fn shown(vhost: &str, user: &str, permission: &Permission) -> Value {
    json!({
        "user": user,
        "vhost": vhost,
        "configure": &*permission.configure,
        "write": &*permission.write,
        "read": &*permission.read,
    })
}

async fn list(
    _: Administrator,
    State(api): State<Api>,
    selector: Selector,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    selector.check_vhost(&api.image())?;
    listing.of(selector.of(all(&api).await))
}

async fn show(
    _: Administrator,
    State(api): State<Api>,
    selector: Selector,
) -> Result<Json<Value>, Failure> {
    selector.one_of(all(&api).await).map(Json)
}

async fn put(
    _: Administrator,
    State(api): State<Api>,
    Path(to): Path<Grantee>,
    body: Body,
) -> Result<Declared, Failure> {
    grant(&api, to, &body).await
}

pub(super) async fn grant(api: &Api, to: Grantee, body: &Body) -> Result<Declared, Failure> {
    body.require(&["configure", "write", "read"])?;
    to.check(api).await?;
    let permission = Permission {
        configure: to.pattern(body, "configure")?,
        write: to.pattern(body, "write")?,
        read: to.pattern(body, "read")?,
    };
    set(api, to, Some(permission)).await
}

/// Lets somebody do everything there.
pub(super) async fn grant_everything(api: &Api, to: Grantee) -> Result<Declared, Failure> {
    set(api, to, Some(everything())).await
}

async fn delete(
    _: Administrator,
    State(api): State<Api>,
    Path(from): Path<Grantee>,
) -> Result<StatusCode, Failure> {
    set(&api, from, None).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Takes everything away from a user that the metadata keeps.
pub(super) async fn revoke_all(api: &Api, user: &str) -> Result<(), Failure> {
    for (vhost, of) in &api.image().vhosts {
        let from = Grantee {
            vhost: vhost.to_string(),
            user: user.to_owned(),
        };
        for exchange in of.granted(user).topics.keys() {
            topic_permission::set(api, &from, exchange, None).await?;
        }
        if of.permissions.contains_key(user) {
            set(api, from, None).await?;
        }
    }
    Ok(())
}

async fn set(api: &Api, of: Grantee, permission: Option<Permission>) -> Result<Declared, Failure> {
    let set = Command::SetPermission {
        vhost: of.vhost,
        user: of.user,
        permission,
    };
    api.submit(set).await.map(Declared::from)
}
