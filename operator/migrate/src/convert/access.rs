//! The users and permissions of RabbitMQ's topology operator, as `User` resources or as definitions. No remark quotes a Secret's value.

use k8s_openapi::ByteString;
use serde::Deserialize;
use serde_json::{Value, json};

use super::collected::Collected;
use super::resource::Resource;
use super::stated::copy;
use super::{fields, remainder, shovels, topology, users};
use operator_local::manifest::Problem;

/// The keys of a Secret that the operator reads.
#[derive(PartialEq)]
pub(super) struct Credentials {
    pub(super) username: String,
    password: Option<String>,
    /// By SHA-512. Empty: the user has no password.
    password_hash: Option<String>,
}

#[derive(Deserialize)]
struct Named {
    name: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct User {
    #[serde(default)]
    tags: Vec<String>,
    import_credentials_secret: Option<Named>,
    #[serde(default)]
    limits: Value,
    #[serde(default)]
    rabbitmq_cluster_reference: Value,
}

#[derive(Deserialize)]
struct UserLimits {
    connections: Option<i32>,
    channels: Option<i32>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Permission {
    #[serde(default)]
    user: String,
    user_reference: Option<Named>,
    vhost: String,
    permissions: Value,
    #[serde(default)]
    rabbitmq_cluster_reference: Value,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct VhostPatterns {
    configure: String,
    write: String,
    read: String,
}

#[derive(Deserialize)]
struct TopicPatterns {
    exchange: String,
    #[serde(default)]
    write: String,
    #[serde(default)]
    read: String,
}

pub(super) fn secret(all: &mut Collected<'_>, resource: &Resource) -> Result<(), Problem> {
    let origin = &resource.origin;
    let read = |key: &str| -> Result<Option<String>, Problem> {
        let (plain, encoded) = (
            &resource.value["stringData"][key],
            &resource.value["data"][key],
        );
        match (plain, encoded) {
            (Value::Null, Value::Null) => Ok(None),
            (Value::String(text), _) => Ok(Some(text.clone())),
            (Value::Null, _) => (ByteString::deserialize(encoded).ok())
                .and_then(|bytes| String::from_utf8(bytes.0).ok())
                .map(Some)
                .ok_or_else(|| origin.problem(&format!("data.{key}"), "must be text in base64")),
            _ => Err(origin.problem(
                &format!("stringData.{key}"),
                "must be a string; put it in quotes",
            )),
        }
    };
    if let Some(username) = read("username")? {
        let credentials = Credentials {
            username,
            password: read("password")?.filter(|password| !password.is_empty()),
            password_hash: read("passwordHash")?,
        };
        let key = resource.key(all, &resource.metadata()?.name);
        if all
            .secrets
            .get(&key)
            .is_some_and(|first| *first != credentials)
        {
            // A user must not get the password of another.
            let reason =
                "an earlier Secret has the same name and other credentials; remove one of them";
            return Err(origin.problem("", reason));
        }
        all.secrets.insert(key, credentials);
    }
    for (name, _) in shovels::SECRET_KEYS {
        if let Some(uris) = read(name)? {
            let key = (resource.key(all, &resource.metadata()?.name), name);
            all.uris.entry(key).or_insert(uris);
        }
    }
    let text = "a Secret is read only for credentials and URIs; it is not in the output";
    all.remarks.push(origin.note("", text));
    Ok(())
}

pub(super) fn user(all: &mut Collected<'_>, resource: &Resource) -> Result<(), Problem> {
    let origin = &resource.origin;
    let spec: User = resource.spec(all)?;
    let envelope = topology::envelope(all, resource, &spec.rabbitmq_cluster_reference)?;
    let limits: UserLimits = fields::read(origin, "spec.limits", &spec.limits, &mut all.remarks)?;
    let name = resource.metadata()?.name;
    // The operator writes generated credentials to this Secret.
    let generated = format!("{name}-user-credentials");
    let imported = spec.import_credentials_secret.map(|secret| secret.name);
    let is_imported = imported.is_some();
    let secrets: Vec<String> = imported.into_iter().chain([generated]).collect();
    let found: Vec<(&String, &Credentials)> = (secrets.iter())
        .filter_map(|secret| Some((secret, all.secrets.get(&resource.key(all, secret))?)))
        .collect();
    let username = found.first().map(|(_, found)| found.username.as_str());
    let username = username.or_else(|| resource.value["status"]["username"].as_str());
    // The operator makes up a name for a user that has never been created, so any name will do.
    let is_new = username.is_none() && !is_imported;
    let username = username
        .map(str::to_owned)
        .or_else(|| is_new.then(|| name.clone()));
    let definition = found.iter().find_map(|(_, found)| found.definition());
    let with_password = found.iter().find(|(_, found)| found.definition().is_some());
    let secret = match with_password {
        Some((_, found)) if all.options.definitions || found.password_hash.is_some() => None,
        Some((secret, _)) => Some(Some((*secret).clone())),
        None if is_new => Some(None),
        // The brokers' user has the password of this Secret, which the input lacks.
        None => Some(secrets.last().cloned()),
    };
    if let Some(username) = &username {
        all.usernames
            .insert(resource.key(all, &name), username.clone());
    }
    if let Some((name, secret)) = username.zip(secret) {
        let mut ours = json!({ "secret": { "bindingType": "rabbitmq" } });
        copy(
            &mut ours,
            &["password", "secretKeyRef", "name"],
            &json!(secret),
        );
        copy(
            &mut ours,
            &["tags"],
            &json!((!spec.tags.is_empty()).then_some(&spec.tags)),
        );
        copy(
            &mut ours,
            &["limits", "maxConnections"],
            &json!(limits.connections),
        );
        copy(
            &mut ours,
            &["limits", "maxChannels"],
            &json!(limits.channels),
        );
        let text = match secret {
            Some(secret) => format!(
                "it keeps the password of the Secret {secret}, which must outlive the old User"
            ),
            None => "it gets a new password, and its name is that of the resource".to_owned(),
        };
        all.remarks.push(origin.note("", text));
        users::add(
            all,
            users::User {
                origin: origin.clone(),
                envelope,
                name,
                spec: ours,
            },
        );
        return Ok(());
    }
    // An import replaces the password of an existing user, so a user without one must not be imported.
    let Some(mut definition) = definition else {
        let reason = format!(
            "its password is not in the input; add the Secret {}, or create the user with millrace amqpctl add_user",
            secrets.join(" or ")
        );
        all.remarks.push(origin.left_out("", reason));
        return Ok(());
    };
    definition["tags"] = json!(spec.tags);
    definition["limits"] = json!(topology::stated_limits([
        ("max-connections", limits.connections),
        ("max-channels", limits.channels),
    ]));
    remainder::add(all, origin.clone(), envelope.cluster, "users", definition);
    Ok(())
}

impl Credentials {
    fn definition(&self) -> Option<Value> {
        Some(match &self.password_hash {
            Some(hash) => json!({
                "name": self.username, "password_hash": hash,
                "hashing_algorithm": "rabbit_password_hashing_sha512",
            }),
            None => json!({ "name": self.username, "password": self.password.as_ref()? }),
        })
    }
}

/// Also a `TopicPermission`.
pub(super) fn permission(all: &mut Collected<'_>, resource: &Resource) -> Result<(), Problem> {
    let (origin, path) = (&resource.origin, "spec.permissions");
    let spec: Permission = resource.spec(all)?;
    let cluster = topology::envelope(all, resource, &spec.rabbitmq_cluster_reference)?.cluster;
    let (list, mut definition) = if resource.kind().1 == "TopicPermission" {
        let of: TopicPatterns = fields::read(origin, path, &spec.permissions, &mut all.remarks)?;
        let patterns = json!({ "exchange": of.exchange, "write": of.write, "read": of.read });
        ("topic_permissions", patterns)
    } else {
        let of: VhostPatterns = fields::read(origin, path, &spec.permissions, &mut all.remarks)?;
        let patterns = json!({ "configure": of.configure, "write": of.write, "read": of.read });
        ("permissions", patterns)
    };
    let user = match (&spec.user_reference, fields::stated(&spec.user)) {
        (None, None) => return Err(origin.problem("spec", "needs user or userReference")),
        (None, user) => user,
        (Some(reference), _) => {
            let user = all.usernames.get(&resource.key(all, &reference.name));
            user.map(String::as_str)
        }
    };
    let Some(user) = user else {
        let reason = "the user's name is not in the input; add that User and its Secret";
        let remark = origin.left_out("spec.userReference", reason);
        all.remarks.push(remark);
        return Ok(());
    };
    let user = user.to_owned();
    definition["vhost"] = spec.vhost.into();
    if let Some(own) = users::find(all, &cluster, &user) {
        let field = if list == "permissions" {
            list
        } else {
            "topicPermissions"
        };
        let mut entries = Vec::from_iter(super::stated::items(&own.spec[field]).cloned());
        let is_same = |known: &&Value| {
            ["vhost", "exchange"]
                .iter()
                .all(|key| known[*key] == definition[*key])
        };
        match entries.iter().find(is_same) {
            None => entries.push(definition),
            Some(known) if *known == definition => {}
            Some(_) => {
                return Err(origin.problem(
                    "",
                    "another resource gives this user different permissions in this virtual host; remove one of them",
                ));
            }
        }
        own.spec[field] = entries.into();
        return Ok(());
    }
    definition["user"] = user.into();
    remainder::add(all, origin.clone(), cluster, list, definition);
    Ok(())
}
