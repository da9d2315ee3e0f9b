//! `/api/users`: those of the metadata, and those of this broker's users file with `guest` on loopback, which are shown
//! as administrators. Whoever changes or deletes one of the latter does so in the metadata, which comes before the
//! file.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Json, Router};
use broker_auth::password::scram_keys;
use broker_auth::{algorithm_of, hashed, is_hash};
use broker_vhost::tracking::Which;
use imbl::OrdMap;
use machine::metadata::command::Command;
use machine::metadata::security;
use machine::metadata::user::User;
use serde_json::{Value, json};

use super::body::Body;
use super::declared::Declared;
use super::grantee::Grantee;
use super::listing::Listing;
use super::role::Administrator;
use super::{Api, Failure, limit, permission};

const SHA256: &str = "rabbit_password_hashing_sha256";

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/users", get(list))
        .route("/users/without-permissions", get(without_permissions))
        .route("/users/bulk-delete", post(delete_many))
        .route("/users/{user}", get(show).put(put).delete(delete))
}

/// Every user that can log in here, by name.
pub(super) async fn known(api: &Api) -> BTreeMap<Arc<str>, Arc<User>> {
    let mut known = of_file(api).await;
    let image = api.image();
    let own = image.users.iter();
    known.extend(own.map(|(name, user)| (Arc::clone(name), Arc::clone(user))));
    known.retain(|_, user| !user.is_deleted());
    known
}

/// The one of that name among these.
pub(super) async fn find(api: &Api, name: &str) -> Option<Arc<User>> {
    let found = match api.image().users.get(name) {
        Some(user) => Some(Arc::clone(user)),
        None => of_file(api).await.remove(name),
    };
    found.filter(|user| !user.is_deleted())
}

/// Those that are let in without the metadata, unless it has one of that name.
async fn of_file(api: &Api) -> BTreeMap<Arc<str>, Arc<User>> {
    let users = api.front.security.logins().users().await;
    let entries = users.entries().into_iter().map(|(name, password_hash)| {
        let name: Arc<str> = name.into();
        let user = User {
            name: Arc::clone(&name),
            password_hash: password_hash.into(),
            hashing_algorithm: SHA256.into(),
            tags: vec!["administrator".into()],
            limits: OrdMap::new(),
        };
        (name, Arc::new(user))
    });
    entries.collect()
}

pub(super) fn shown(user: &User) -> Value {
    json!({
        "name": user.name,
        "password_hash": user.password_hash,
        "hashing_algorithm": user.hashing_algorithm,
        "tags": user.tags,
        "limits": limit::of_user(user),
    })
}

async fn list(
    _: Administrator,
    State(api): State<Api>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    listing.of(known(&api).await.values().map(|user| shown(user)))
}

async fn without_permissions(
    _: Administrator,
    State(api): State<Api>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let image = api.image();
    let granted = |name: &str| {
        let mut vhosts = image.vhosts.values();
        vhosts.any(|vhost| vhost.permissions.contains_key(name))
    };
    let users = image.users.values();
    let without = users.filter(|user| !user.is_deleted() && !granted(&user.name));
    listing.of(without.map(|user| shown(user)))
}

async fn show(
    _: Administrator,
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<Json<Value>, Failure> {
    let found = find(&api, &name).await.ok_or_else(Failure::not_found)?;
    Ok(Json(shown(&found)))
}

async fn put(
    _: Administrator,
    State(api): State<Api>,
    Path(name): Path<String>,
    body: Body,
) -> Result<Declared, Failure> {
    declare(&api, &name, &body).await
}

/// Makes a user, or changes the one of that name, to what its definition says.
pub(super) async fn declare(api: &Api, name: &str, definition: &Body) -> Result<Declared, Failure> {
    let user = read(api, name, definition)?;
    let known = find(api, name).await;
    let is_new = known.is_none();
    if let Some(known) = known
        && !api.image().users.contains_key(name)
    {
        if *known == user {
            // Somebody's own export: the file goes on to say who it is.
            return Ok(Declared { is_new });
        }
        keep_rights(api, name).await?;
    }
    let password_hash = user.password_hash.clone();
    api.submit(Command::PutUser(user)).await?;
    add_scram(api, name, password_hash, definition.text("password")?).await?;
    Ok(Declared { is_new })
}

/// Lets Kafka clients use a new password with SCRAM. A hash alone does not give the keys.
async fn add_scram(
    api: &Api,
    user: &str,
    password_hash: Arc<str>,
    password: &str,
) -> Result<(), Failure> {
    if password.is_empty() || api.image().level < security::LEVEL {
        return Ok(());
    }
    let password = password.as_bytes().to_vec();
    let derived = tokio::task::spawn_blocking(move || scram_keys(&password, &OrdMap::new())).await;
    let scram = derived.map_err(|_| broker_metadata::Unavailable)?;
    let request = security::Request::DeriveScram {
        user: user.to_owned(),
        password_hash,
        scram,
    };
    api.submit(Command::Security(request)).await.map(drop)
}

/// The metadata is about to take over a user of the file. What that one may do goes without saying, what users of the
/// metadata may do does not, and who changes a password or a tag takes nothing away.
async fn keep_rights(api: &Api, name: &str) -> Result<(), Failure> {
    for (vhost, of) in &api.image().vhosts {
        if !of.permissions.contains_key(name) {
            let (vhost, user) = (vhost.to_string(), name.to_owned());
            permission::grant_everything(api, Grantee { vhost, user }).await?;
        }
    }
    Ok(())
}

fn read(api: &Api, name: &str, definition: &Body) -> Result<User, Failure> {
    if definition.get("tags").is_none() {
        return Err(Failure::bad_request("tags_not_present"));
    }
    let (password_hash, hashing_algorithm) = password(definition)?;
    let limits = match definition.get("limits") {
        Some(Value::Object(limits)) => limits
            .iter()
            .filter_map(|(name, limit)| Some((Arc::from(name.as_str()), limit.as_i64()?)))
            .collect(),
        _ => {
            let image = api.image();
            let known = image.users.get(name);
            known.map(|user| user.limits.clone()).unwrap_or_default()
        }
    };
    Ok(User {
        name: name.into(),
        password_hash,
        hashing_algorithm,
        tags: definition
            .words("tags")?
            .into_iter()
            .map(Arc::from)
            .collect(),
        limits,
    })
}

/// Hash and algorithm: of the password, or where none is given as they are. Without either nobody can log in.
fn password(definition: &Body) -> Result<(Arc<str>, Arc<str>), Failure> {
    let hash = definition.text("password_hash")?;
    if !hash.is_empty() && !is_hash(hash) {
        return Err(Failure::bad_request(json!(["not_base64", hash])));
    }
    let algorithm = definition.text("hashing_algorithm")?;
    match definition.text("password")? {
        // Exports of RabbitMQ before 3.6.1 name no algorithm.
        "" if algorithm.is_empty() => {
            Ok((hash.into(), algorithm_of(hash).unwrap_or(SHA256).into()))
        }
        "" => Ok((hash.into(), algorithm.into())),
        password => Ok((hashed(password.as_bytes()).into(), SHA256.into())),
    }
}

/// Why no password fits the hash that a definition gives, if so.
pub(super) fn unusable_hash(definition: &Body) -> Option<String> {
    let (hash, algorithm) = password(definition).ok()?;
    (!hash.is_empty() && algorithm_of(&hash) != Some(&*algorithm)).then(|| {
        format!(
            "the user cannot log in: the hash is not one by SHA-256, SHA-512 or MD5 that fits {algorithm}; \
             set a password with change_password"
        )
    })
}

async fn delete(
    _: Administrator,
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<StatusCode, Failure> {
    remove(&api, name).await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn delete_many(
    _: Administrator,
    State(api): State<Api>,
    body: Body,
) -> Result<StatusCode, Failure> {
    let names = body.words("users")?;
    let known = known(&api).await;
    let mut strangers = names
        .iter()
        .filter(|name| !known.contains_key(name.as_str()));
    if let Some(stranger) = strangers.next() {
        return Err(Failure::bad_request(json!(["no_such_user", stranger])));
    }
    for name in names {
        remove(&api, name).await?;
    }
    Ok(StatusCode::NO_CONTENT)
}

/// With its connections.
async fn remove(api: &Api, name: String) -> Result<(), Failure> {
    if find(api, &name).await.is_none() {
        return Err(Failure::not_found());
    }
    let is_in_file = of_file(api).await.contains_key(name.as_str());
    if api.image().level >= security::LEVEL {
        let request = security::Request::user_deletion(&name, is_in_file);
        api.submit(Command::Security(request)).await?;
    } else if is_in_file {
        // At no moment does the file let it in again.
        api.submit(Command::PutUser(User::deleted(&name))).await?;
        permission::revoke_all(api, &name).await?;
    } else {
        let delete = Command::DeleteUser { name: name.clone() };
        api.submit(delete).await?;
    }
    let reason = format!("user '{name}' is deleted");
    api.front.tracking.close(Which::OfUser(name), &reason).await;
    Ok(())
}
