//! `/v1/users`: a user with its password and all its grants, changed in one step.

pub(super) mod change;
pub(super) mod grants;

use api::admin::{ErrorCode, Outcome, Put, User, UserSpec};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::{Extension, Json};
use broker_auth::password;
use broker_runtime::clock::wall_ms;
use machine::metadata::command::Command;
use machine::metadata::security::{Account, Request};

use super::Api;
use super::error::{Body, Failure};

pub(super) async fn list(State(api): State<Api>) -> Json<Vec<User>> {
    let image = api.image();
    let accounts = image
        .users
        .iter()
        .filter(|(_, user)| !user.is_deleted())
        .filter_map(|(name, _)| image.account(name));
    Json(accounts.map(|account| shown(&account)).collect())
}

pub(super) async fn show(
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<Json<User>, Failure> {
    let account = api
        .image()
        .account(&name)
        .ok_or_else(|| Failure::not_found("user", &name))?;
    Ok(Json(shown(&account)))
}

pub(super) async fn put(
    State(api): State<Api>,
    Path(name): Path<String>,
    Body(spec): Body<UserSpec>,
) -> Result<(Extension<Outcome>, Json<Put<User>>), Failure> {
    let image = api.image();
    let mut wanted = grants::account(&name, &spec)?;
    if let Some(vhost) = wanted
        .granted
        .keys()
        .find(|vhost| !image.vhosts.contains_key(*vhost))
    {
        return Err(Failure::invalid(
            "permissions",
            format!("there is no virtual host '{vhost}'; create it first"),
        ));
    }
    let exists = image
        .users
        .get(&*name)
        .is_some_and(|user| !user.is_deleted());
    let known = image.account(&name).filter(|_| exists);
    if let Some(password) = spec.password {
        let credentials = known.as_ref().and_then(|known| known.credentials.clone());
        if let Some(known) = &known {
            wanted.user.password_hash = known.user.password_hash.clone();
            wanted.user.hashing_algorithm = known.user.hashing_algorithm.clone();
        }
        let overlap_ms = i64::try_from(spec.overlap_ms).unwrap_or(i64::MAX);
        let until_ms = (overlap_ms > 0).then(|| wall_ms().saturating_add(overlap_ms));
        let derived = tokio::task::spawn_blocking(move || {
            wanted.credentials = Some(password::set(
                &mut wanted.user,
                credentials,
                password.expose().as_bytes(),
                until_ms,
            ));
            wanted
        });
        wanted = derived
            .await
            .map_err(|error| Failure::new(ErrorCode::Internal, error.to_string()))?;
    }
    let outcome = match &known {
        None => Outcome::Created,
        Some(known) if *known == wanted => Outcome::Unchanged,
        Some(_) => Outcome::Altered,
    };
    let object = shown(&wanted);
    if outcome != Outcome::Unchanged {
        api.submit(Command::Security(Request::PutAccount(Box::new(wanted))))
            .await?;
    }
    // The extension keeps a PUT that changes nothing out of the audit log.
    Ok((Extension(outcome), Json(Put { outcome, object })))
}

pub(super) async fn delete(
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<StatusCode, Failure> {
    api.image()
        .account(&name)
        .ok_or_else(|| Failure::not_found("user", &name))?;
    let of_file = api.parts.security.logins().users().await.entries();
    let request = Request::user_deletion(&name, of_file.iter().any(|(known, _)| *known == name));
    api.submit(Command::Security(request)).await?;
    Ok(StatusCode::NO_CONTENT)
}

fn shown(account: &Account) -> User {
    let previous = account
        .credentials
        .as_ref()
        .and_then(|credentials| credentials.previous.as_ref());
    User {
        name: account.user.name.to_string(),
        has_password: !account.user.password_hash.is_empty() || account.credentials.is_some(),
        previous_password_until_ms: previous
            .map(|previous| previous.until_ms)
            .filter(|until| *until > wall_ms()),
        grants: grants::shown(account),
    }
}
