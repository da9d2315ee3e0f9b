//! The owner and the contents of a `User`'s Secret. Pure.

use crds::deletion::DeletionPolicy;
use crds::user::User;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::{Resource, ResourceExt};

use super::credentials::Credentials;
use super::entries::{self, Endpoints};
use crate::MANAGER;
use crate::plan::Refusal;

#[cfg(test)]
mod tests;

/// Marks a Secret as that of the User with this name. An owner reference cannot: a retained Secret has none.
const OWNER: &str = "millrace.dev/user";
const OWNER_UID: &str = "millrace.dev/user-uid";
const ENDPOINTS: &str = "millrace.dev/endpoints";
const PASSWORD_HISTORY: &str = "millrace.dev/password-history";

/// The credentials in `stored` that stay in use. `user_exists` tells whether the brokers have the user.
///
/// The Secret of an earlier resource of the same name is taken over, as after a restore. If the user is gone too, it
/// was revoked, and its credentials must not come back.
pub(super) fn held(
    user: &User,
    stored: Option<&Secret>,
    user_exists: bool,
) -> Result<Credentials, Refusal> {
    let Some(stored) = stored else {
        return Ok(Credentials::default());
    };
    let annotation = |key: &str| stored.annotations().get(key).map(String::as_str);
    if annotation(OWNER) != user.meta().name.as_deref() {
        return Err(Refusal {
            field: "secret.name",
            reason: "SecretTaken",
            message: format!(
                "the Secret {} exists and does not belong to this User: delete it, or create the User with \
                 another spec.secret.name",
                user.secret_name()
            ),
        });
    }
    if !user_exists && annotation(OWNER_UID) != user.meta().uid.as_deref() {
        return Ok(Credentials::default());
    }
    let history = annotation(PASSWORD_HISTORY);
    Ok(entries::credentials(|key| value(stored, key), history))
}

/// The addresses that `stored` gives to clients, without CAs and external listeners.
pub(super) fn endpoints(stored: &Secret) -> Option<Endpoints> {
    serde_json::from_str(stored.annotations().get(ENDPOINTS)?).ok()
}

pub(super) fn value(secret: &Secret, key: &str) -> Option<Vec<u8>> {
    Some(secret.data.as_ref()?.get(key)?.0.clone())
}

/// `stored` with the new data. Labels, annotations and owners that others have added stay.
pub(super) fn wanted(
    user: &User,
    stored: Option<&Secret>,
    credentials: &Credentials,
    endpoints: &Endpoints,
) -> Secret {
    let mut secret = stored.cloned().unwrap_or_default();
    secret.metadata.name = Some(user.secret_name());
    secret.metadata.namespace = user.namespace();
    let labels = secret.labels_mut();
    labels.insert("app.kubernetes.io/managed-by".into(), MANAGER.into());
    let annotations = secret.annotations_mut();
    annotations.insert(OWNER.into(), user.name_any());
    annotations.insert(OWNER_UID.into(), user.uid().unwrap_or_default());
    annotations.insert(
        ENDPOINTS.into(),
        serde_json::to_string(endpoints).unwrap_or_default(),
    );
    let history = credentials.password.as_ref().map(|p| p.history);
    match history.and_then(|history| serde_json::to_string(&history).ok()) {
        Some(json) => annotations.insert(PASSWORD_HISTORY.into(), json),
        None => annotations.remove(PASSWORD_HISTORY),
    };
    let mut owners = secret.metadata.owner_references.take().unwrap_or_default();
    owners.retain(|owner| owner.kind != User::kind(&()) || owner.name != user.name_any());
    if user.spec.deletion_policy != DeletionPolicy::Retain {
        owners.extend(user.owner_ref(&()));
    }
    secret.metadata.owner_references = Some(owners).filter(|owners| !owners.is_empty());
    let data = entries::of(user, credentials, endpoints).into_iter();
    let data = data.map(|(key, value)| (key, ByteString(value.into_bytes())));
    secret.data = Some(data.collect());
    secret
}
