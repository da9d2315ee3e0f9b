//! `PATCH /v1/users/{name}`. Each part has its own command: writing the whole account back would undo a revocation
//! that another request has made in between.

use std::sync::Arc;

use api::admin::{ErrorCode, Grants, Outcome, Put, User, UserChange, UserSpec};
use axum::extract::{Path, State};
use axum::{Extension, Json};
use broker_auth::password;
use machine::metadata::command::Command;
use machine::metadata::image::Image;
use machine::metadata::security::{Account, Request, quota_entity};
use machine::metadata::user as stored;

use super::{grants, shown};
use crate::Api;
use crate::error::{Body, Failure};

pub(crate) async fn patch(
    State(api): State<Api>,
    Path(name): Path<String>,
    Body(change): Body<UserChange>,
) -> Result<(Extension<Outcome>, Json<Put<User>>), Failure> {
    crate::offsets::check_level(&api, "a change of a user")?;
    let of_file = api.parts.security.logins().users().await.entries();
    let image = api.image();
    if !image.users.contains_key(&*name) && of_file.iter().any(|(known, _)| *known == name) {
        let message = format!(
            "'{name}' is a built-in user or one of the users file; change it with millrace amqpctl"
        );
        return Err(Failure::new(ErrorCode::Conflict, message));
    }
    let exists = image
        .users
        .get(&*name)
        .is_some_and(|user| !user.is_deleted());
    let dry_run = change.dry_run;
    let planned = tokio::task::spawn_blocking(move || plan(&image, &name, exists, change)).await;
    let (after, commands) =
        planned.map_err(|error| Failure::new(ErrorCode::Internal, error.to_string()))??;
    let outcome = match (exists, commands.is_empty()) {
        (false, _) => Outcome::Created,
        (true, true) => Outcome::Unchanged,
        (true, false) => Outcome::Altered,
    };
    let answer = Json(Put {
        outcome,
        object: shown(&after),
    });
    if dry_run {
        return Ok((Extension(Outcome::Unchanged), answer));
    }
    for command in commands {
        api.submit(command).await?;
    }
    Ok((Extension(outcome), answer))
}

/// The account after the change, and the commands that lead there. Blocks while it derives a password's keys.
fn plan(
    image: &Image,
    name: &str,
    exists: bool,
    change: UserChange,
) -> Result<(Account, Vec<Command>), Failure> {
    let before = image
        .account(name)
        .unwrap_or_else(|| Account::bare(stored::User::named(name)));
    let tags = before
        .user
        .tags
        .iter()
        .map(ToString::to_string)
        .chain(change.add_tags);
    let permissions = change
        .permissions
        .iter()
        .filter_map(|(vhost, given)| Some((vhost.clone(), given.clone()?)));
    let spec = UserSpec {
        password: change.password,
        overlap_ms: 0,
        grants: Grants {
            tags: tags
                .filter(|tag| !change.remove_tags.contains(tag))
                .collect(),
            permissions: permissions.collect(),
            quotas: change.quotas,
            limits: change.limits,
            ..Grants::default()
        },
    };
    let checked = grants::account(name, &spec)?;

    let (mut after, mut commands) = (before.clone(), Vec::new());
    after.user.tags = checked.user.tags;
    after.user.limits.extend(checked.user.limits);
    if let Some(new) = &spec.password {
        after.credentials = Some(password::set(
            &mut after.user,
            after.credentials,
            new.expose().as_bytes(),
            None,
        ));
    }
    if !exists || after.user != before.user {
        commands.push(Command::PutUser(after.user.clone()));
    }
    if let Some(credentials) = &after.credentials
        && after.credentials != before.credentials
    {
        commands.push(Command::Security(Request::DeriveScram {
            user: name.to_owned(),
            password_hash: after.user.password_hash.clone(),
            scram: credentials.scram.clone(),
        }));
    }
    after.quotas.extend(checked.quotas.clone());
    if after.quotas != before.quotas {
        let changes = checked.quotas.iter();
        commands.push(Command::AlterQuotas {
            entity: quota_entity(name),
            changes: changes
                .map(|(key, bound)| (key.to_string(), Some(*bound)))
                .collect(),
        });
    }
    for vhost in change.permissions.into_keys() {
        if !image.vhosts.contains_key(&*vhost) {
            return Err(Failure::invalid(
                "permissions",
                format!("there is no virtual host '{vhost}'; create it first"),
            ));
        }
        let wanted = checked
            .granted
            .get(&*vhost)
            .and_then(|granted| granted.permission.clone());
        let granted = after.granted.entry(vhost.as_str().into()).or_default();
        if granted.permission != wanted {
            granted.permission.clone_from(&wanted);
            commands.push(Command::SetPermission {
                vhost,
                user: name.to_owned(),
                permission: wanted.map(Arc::unwrap_or_clone),
            });
        }
    }
    Ok((after, commands))
}
