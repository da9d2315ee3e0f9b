//! Takes definitions over, in an order in which each finds what it needs. What cannot be had here is left out
//! and told: a cluster that moves shall not fail over the one thing that nobody misses.

use std::fs::File;
use std::path::Path;
use std::time::Duration;

use broker_auth::Login;
use broker_vhost::Direct;
use futures::StreamExt as _;
use futures::future::BoxFuture;
use machine::metadata::feature::Levels;
use machine::metadata::image::Destination;
use machine::metadata::policy::Author;
use machine::policy::{FEDERATION_KEYS, InvalidDefinition};
use machine::value::{Table, Value as Argument};
use serde_json::{Value, json};
use tokio::time::timeout;

use super::super::body::{Body, short};
use super::super::grantee::Grantee;
use super::super::merge::merge;
use super::super::{
    Api, Failure, binding, exchange, parameter, permission, policy, queue, topic_permission, user,
    vhost,
};
use super::OPERATOR_POLICY;
use super::document::{Document, InvalidDocument, KINDS};

/// Objects of one kind that are on their way to the metadata at once.
const AT_ONCE: usize = 64;

/// How long a new cluster may take to come to the level that users and policies need.
const LEVEL_TIMEOUT: Duration = Duration::from_secs(30);

/// The result of an import.
#[derive(Default)]
pub(super) struct Outcome {
    /// Objects that were imported, in whole or without some key.
    pub(super) imported: usize,
    /// Each object or key that was left out, with the reason.
    pub(super) skipped: Vec<Value>,
}

/// Keys that an imported object lost, each with the reason.
type LostKeys = Vec<(String, String)>;

/// Takes over all that is in `body`, in the name of a user who may do everything; what was left out and why.
/// With `into` all of it belongs to that virtual host.
pub(super) async fn all(
    api: &Api,
    author: &broker_auth::Author,
    body: &Body,
    into: Option<&str>,
) -> Result<Outcome, Failure> {
    let login = Login::importing(author);
    // A file that is refused changes nothing.
    let mut lists = Vec::new();
    for kind in KINDS {
        match body.get(kind) {
            None | Some(Value::Null) => {}
            Some(Value::Array(objects)) => lists.push((kind, objects)),
            Some(_) => return Err(Failure::bad_request(format!("{kind} is not a list"))),
        }
    }
    let mut outcome = Outcome::default();
    for (kind, objects) in lists {
        let mut taken = Vec::with_capacity(objects.len());
        for object in objects {
            taken.push(one(api, (&login, author), kind, object, into));
        }
        let taken = futures::stream::iter(taken).buffered(AT_ONCE);
        let results: Vec<_> = taken.collect().await;
        for (object, result) in objects.iter().zip(results) {
            outcome.add(kind, object, result);
        }
    }
    for skipped in &outcome.skipped {
        tracing::warn!(%skipped, "a definition was left out");
    }
    Ok(outcome)
}

impl Outcome {
    fn add(&mut self, kind: &str, object: &Value, result: Result<LostKeys, Failure>) {
        let name = ["name", "source", "user"];
        let name = name.into_iter().find_map(|field| object.get(field));
        let entry = |reason: Value| json!({ "kind": kind, "name": name, "vhost": object.get("vhost"), "reason": reason });
        match result {
            Err(failure) => self.skipped.push(entry(failure.reason().clone())),
            Ok(lost) => {
                self.imported += 1;
                for (key, reason) in lost {
                    let entry = merge(entry(reason.into()), json!({ "key": key }));
                    self.skipped.push(entry);
                }
            }
        }
    }
}

fn one<'a>(
    api: &'a Api,
    (login, author): (&'a Login, &'a broker_auth::Author),
    kind: &'static str,
    object: &'a Value,
    into: Option<&'a str>,
) -> BoxFuture<'a, Result<LostKeys, Failure>> {
    Box::pin(async move {
        let Value::Object(map) = object else {
            return Err(Failure::bad_request("not an object"));
        };
        let body = Body::from(map.clone());
        let text = |name: &str| body.text(name).map(str::to_owned);
        let vhost = || vhost_of(api, &body, into);
        match kind {
            "users" => {
                user::declare(api, name_of(&body)?, &body).await?;
                let unusable = user::unusable_hash(&body);
                let lost = unusable.map(|reason| ("password_hash".to_owned(), reason));
                return Ok(lost.into_iter().collect());
            }
            "vhosts" => drop(vhost::declare(api, name_of(&body)?, &body).await?),
            "permissions" => {
                let (vhost, user) = (vhost()?, text("user")?);
                permission::grant(api, Grantee { vhost, user }, &body).await?;
            }
            "topic_permissions" => {
                let (vhost, user) = (vhost()?, text("user")?);
                topic_permission::grant(api, Grantee { vhost, user }, &body).await?;
            }
            "parameters" if body.text("component")? == OPERATOR_POLICY => {
                let (name, policy) = (name_of(&body)?, body.object("value"));
                return set_policy(api, vhost()?, Author::Operator, name, &policy).await;
            }
            "parameters" => {
                let (component, name) = (text("component")?, name_of(&body)?.to_owned());
                parameter::set_in(api, author.clone(), [vhost()?, component, name], &body).await?;
            }
            "global_parameters" => {
                parameter::set_global(api, name_of(&body)?.to_owned(), &body).await?;
            }
            "policies" => {
                return set_policy(api, vhost()?, Author::User, name_of(&body)?, &body).await;
            }
            _ => {
                let direct = Direct::open(&api.front, &importer(), login, &vhost()?);
                declare(api, &direct, kind, &body).await?;
            }
        }
        Ok(LostKeys::new())
    })
}

fn name_of(object: &Body) -> Result<&str, Failure> {
    match object.text("name")? {
        "" => Err(Failure::bad_request("the definition has no name")),
        name => Ok(name),
    }
}

/// The virtual host of an object, which must exist.
fn vhost_of(api: &Api, object: &Body, into: Option<&str>) -> Result<String, Failure> {
    let vhost = match into {
        Some(into) => into,
        None => object.text("vhost")?,
    };
    if api.image().vhosts.contains_key(vhost) {
        return Ok(vhost.to_owned());
    }
    Err(Failure::bad_request(match vhost {
        "" => json!(
            "the definition names no virtual host; import it with amqpctl -p VHOST, or post it to /api/definitions/VHOST"
        ),
        vhost => json!(["no_such_vhost", vhost]),
    }))
}

/// Sets a policy without the keys that cannot be used here. A policy that loses all its keys is set too: it still
/// keeps policies of a lower priority off its queues, as it did in RabbitMQ.
async fn set_policy(
    api: &Api,
    vhost: String,
    author: Author,
    name: &str,
    body: &Body,
) -> Result<LostKeys, Failure> {
    let mut policy = policy::read(name, body)?;
    let mut lost = LostKeys::new();
    let (level, mut is_federated) = (api.image().level, false);
    policy.definition.retain(|key, value| {
        let check = |value: &Argument| {
            machine::policy::check(author, &Table::from([(key.clone(), value.clone())]))
        };
        if check(value).is_err()
            && let Some(number) = whole_number(value)
        {
            *value = Argument::Int(number);
        }
        let reason = match check(value) {
            Ok(()) if !FEDERATION_KEYS.contains(&key.as_str()) => return true,
            Ok(()) => match policy::federation_fault(level, key, value) {
                Some(why) => why,
                None if std::mem::replace(&mut is_federated, true) => {
                    "is the policy's second choice of upstreams".to_owned()
                }
                None => return true,
            },
            Err(InvalidDefinition::Value { why, .. }) => why,
            Err(InvalidDefinition::NotForOperators(_)) => "is not for operator policies".to_owned(),
            Err(_) => "has no meaning here".to_owned(),
        };
        let reason = format!("the key {reason}; the policy is imported without it");
        lost.push((key.clone(), reason));
        false
    });
    policy::set(api, vhost, author, policy).await?;
    Ok(lost)
}

/// Templates write a whole number as `"1000"` or `1000.0`.
fn whole_number(value: &Argument) -> Option<i64> {
    match value {
        Argument::String(text) => text.trim().parse().ok(),
        Argument::Float(number) => number.to_string().parse().ok(),
        _ => None,
    }
}

async fn declare(api: &Api, direct: &Direct, kind: &str, body: &Body) -> Result<(), Failure> {
    match kind {
        "queues" => drop(queue::declare(api, direct, name_of(body)?, body).await?),
        "exchanges" => {
            body.require(&["type"])?;
            exchange::declare(direct, body.text("name")?, body).await?;
        }
        _ => {
            let destination = short(body.text("destination")?)?.into();
            let destination = match body.text("destination_type")? {
                "exchange" => Destination::Exchange(destination),
                _ => Destination::Queue(destination),
            };
            binding::make(direct, body.text("source")?, destination, body).await?;
        }
    }
    Ok(())
}

/// Takes over the definitions of a file (`millrace.definitions.file`), as each broker does when it starts. A file
/// that cannot be used is told in the log. Returns false if that has cost a restriction, or the whole file.
pub fn load(api: Api, file: &Path) -> BoxFuture<'_, bool> {
    Box::pin(async move {
        let read = File::open(file).map_err(InvalidDocument::from);
        let parsed = read.and_then(Document::read);
        let file = file.display();
        let mut fields = match parsed {
            Ok(document) => document.into_fields(),
            Err(error) => {
                tracing::error!(%file, %error, "definitions cannot be loaded");
                return false;
            }
        };
        if !await_newest_level(&api).await {
            tracing::warn!(%file, "definitions that need a newer level of the metadata are left out");
        }
        for policy in super::held_back::remove(&mut fields, api.image().level) {
            tracing::warn!(%file, policy, "a policy with a key that older builds refuse is left out until millrace.version is 9");
        }
        match all(&api, &file_author(), &Body::from(fields), None).await {
            Ok(Outcome { imported, skipped }) => {
                tracing::info!(%file, imported, skipped = skipped.len(), "definitions loaded");
                skipped
                    .iter()
                    .all(|entry| entry["kind"] != "topic_permissions")
            }
            Err(failure) => {
                let error = failure.reason();
                tracing::error!(%file, %error, "definitions cannot be loaded");
                false
            }
        }
    })
}

/// Imports definitions of which nothing may be left out.
///
/// # Errors
/// The first object that was left out, with the reason.
pub fn load_whole(api: Api, document: Document) -> BoxFuture<'static, Result<(), String>> {
    Box::pin(async move {
        await_newest_level(&api).await;
        let body = Body::from(document.into_fields());
        let outcome = all(&api, &file_author(), &body, None).await;
        let outcome = outcome.map_err(|failure| failure.reason().to_string())?;
        (outcome.skipped.first()).map_or(Ok(()), |skipped| Err(skipped.to_string()))
    })
}

fn file_author() -> broker_auth::Author {
    broker_auth::Author::broker("definitions")
}

/// Only a new cluster raises its level by itself. An upgraded one stays at its level until an operator raises it.
async fn await_newest_level(api: &Api) -> bool {
    let mut images = api.metadata().watch();
    let newest = images.wait_for(|image| {
        let is_rising = image.brokers.is_empty() || image.begins_at(Levels::BUILD.max);
        image.level.0 >= Levels::BUILD.max || !is_rising
    });
    timeout(LEVEL_TIMEOUT, newest).await.is_ok()
}

/// An import is made by an administrator or by the broker itself. No ACL restricts it, as no permission does.
fn importer() -> broker_auth::Origin {
    broker_auth::Origin {
        listener: broker_auth::Listener::plain(machine::metadata::image::Listener::Management),
        address: (std::net::Ipv4Addr::UNSPECIFIED, 0).into(),
    }
}
