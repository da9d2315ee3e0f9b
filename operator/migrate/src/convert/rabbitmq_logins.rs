//! The default user of a RabbitMQ as a `User`, and its identity provider as `spec.security.oauth`.

use operator_local::manifest::Problem;
use serde_json::{Value, json};

use super::super::draft::Envelope;
use super::super::rabbitmq_conf::{self, Keys, oauth};
use super::collected::{Collected, ObjectKey};
use super::installation::Installation;
use super::stated::copy;
use super::users::{self, User};

/// `secret` is where RabbitMQ's operator keeps the user's name and password. A file has none.
pub(super) fn add_default_user(
    all: &mut Collected<'_>,
    new: &Installation,
    keys: &Keys,
    secret: Option<ObjectKey>,
) {
    let origin = &new.origin;
    if rabbitmq_conf::definitions(keys).is_some() || new.has_only_tokens {
        return without_default_user(all, new, keys);
    }
    let held = secret.as_ref().and_then(|key| all.secrets.get(key));
    let name = held
        .map(|held| &held.username)
        .or_else(|| keys.get("default_user"));
    let secret = secret.map(|(_, name)| name);
    let Some(name) = name.cloned() else {
        let reason = match secret {
            Some(secret) => {
                format!("the name of its default user is not in the input; add the Secret {secret}")
            }
            None => "guest does not log in to a secured cluster; write a User".to_owned(),
        };
        return all.remarks.push(origin.left_out("", reason));
    };
    let permission = rabbitmq_conf::default_permission(keys);
    let mut spec =
        json!({ "tags": rabbitmq_conf::default_tags(keys), "permissions": [permission] });
    copy(
        &mut spec,
        &["password", "secretKeyRef", "name"],
        &json!(secret),
    );
    all.remarks.push(match secret {
        Some(secret) => origin.note("", format!("its default user keeps the password of the Secret {secret}; remove that Secret's ownerReferences")),
        None => origin.of_key("default_pass").left_out("", "default_pass: a manifest holds no password, so the User gets a new one; to keep it, name a Secret in password.secretKeyRef"),
    });
    let envelope = Envelope {
        cluster: new.envelope.cluster.clone(),
        namespace: new.envelope.namespace.clone(),
        ..Envelope::default()
    };
    users::add(
        all,
        User {
            origin: origin.clone(),
            envelope,
            name,
            spec,
        },
    );
}

/// Names the keys of the default user. Without definitions, RabbitMQ still creates the default virtual host.
fn without_default_user(all: &mut Collected<'_>, new: &Installation, keys: &Keys) {
    let has_definitions = rabbitmq_conf::definitions(keys).is_some();
    let why = match has_definitions {
        true => rabbitmq_conf::REPLACED_BY_DEFINITIONS,
        false => oauth::NO_DEFAULT_USER,
    };
    for key in rabbitmq_conf::default_user_keys(keys) {
        all.remarks
            .push(new.origin.of_key(key).note("", format!("{key}: {why}")));
    }
    match keys.get("default_vhost") {
        Some(_) if has_definitions => {
            all.remarks.push(
                new.origin
                    .of_key("default_vhost")
                    .note("", format!("default_vhost: {why}")),
            );
        }
        Some(name) => {
            let cluster = new.envelope.cluster.clone();
            all.plain_vhosts
                .push((new.origin.clone(), cluster, name.clone()));
        }
        None => {}
    }
}

/// `field` is the one that has the keys.
pub(super) fn read_provider(
    all: &mut Collected<'_>,
    new: &mut Installation,
    field: &str,
    keys: &Keys,
) -> Result<(), Problem> {
    let origin = &new.origin;
    let refused =
        |(key, why): (&str, &str)| origin.of_key(key).problem(field, format!("{key}: {why}"));
    let Some(provider) = oauth::provider(keys).map_err(refused)? else {
        return Ok(());
    };
    let issuer = (provider.issuer).ok_or_else(|| {
        refused((
            oauth::ISSUER,
            "a token must name its issuer here; set the key",
        ))
    })?;
    let audience = (provider.audience).ok_or_else(|| {
        refused((
            oauth::VERIFY_AUDIENCE,
            "a token must name its audience here; remove the key",
        ))
    })?;
    let mut ours = json!({
        "jwksUrl": provider.jwks_url, "issuer": issuer, "audience": audience, "scopePrefix": provider.scope_prefix,
    });
    let listed = |items: &[&str]| json!(Some(items).filter(|items| !items.is_empty()));
    copy(&mut ours, &["scopeClaims"], &listed(&provider.scope_claims));
    if let Some(claim) = provider.username_claim {
        ours["usernameClaim"] = claim.into();
        let origin = origin.of_key("auth_oauth2.preferred_username_claims");
        all.remarks.push(origin.note(field, oauth::SHARED_NAMES));
    }
    // The brokers do not start without a Secret that the spec names, so the protection is not lost.
    let secret = format!("{}-oauth", new.envelope.cluster.name);
    let mut needs = |key: &str, entry: &str| -> Value {
        let reason = format!(
            "{key}: its content is not copied; put it into the key {entry} of a Secret {secret}"
        );
        all.remarks.push(origin.of_key(key).left_out(field, reason));
        secret.clone().into()
    };
    if provider.ca_file.is_some() {
        ours["caSecretName"] = needs(oauth::CA_FILE, "ca.crt");
    }
    if let Some(console) = &provider.console {
        ours["console"]["clientId"] = console.client_id.into();
        copy(&mut ours, &["console", "scopes"], &listed(&console.scopes));
        if console.has_secret {
            ours["console"]["clientSecretName"] = needs(oauth::CLIENT_SECRET, "client-secret");
        }
    }
    new.spec["security"]["oauth"] = ours;
    new.has_only_tokens = oauth::is_only_backend(keys);
    Ok(())
}
