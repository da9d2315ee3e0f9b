//! `/api/policies` and `/api/operator-policies`.

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Extension, Json, Router};
use broker_auth::Permissions;
use broker_queue_store::values::json;
use machine::access::acl::{Operation, ResourceType};
use machine::metadata::command::Command;
use machine::metadata::feature::Level;
use machine::metadata::image::Vhost;
use machine::metadata::link;
use machine::metadata::policy::{ApplyTo, Author, Policy};
use machine::routing::checks;
use machine::value::Value as Argument;
use serde_json::{Value, json};

use super::body::Body;
use super::declared::Declared;
use super::listing::Listing;
use super::role::{PolicyMaker, Role};
use super::scope::Scope;
use super::{Api, Failure, Visitor};

/// What a policy may hold for, by the names in `apply-to`.
const TARGETS: [(&str, ApplyTo); 6] = [
    ("all", ApplyTo::All),
    ("queues", ApplyTo::Queues),
    ("classic_queues", ApplyTo::ClassicQueues),
    ("quorum_queues", ApplyTo::QuorumQueues),
    ("streams", ApplyTo::Streams),
    ("exchanges", ApplyTo::Exchanges),
];

pub(super) fn routes(author: Author) -> Router<Api> {
    Router::new()
        .route("/", get(list))
        .route("/{vhost}", get(list))
        .route("/{vhost}/{name}", get(show).put(put).delete(delete))
        .layer(Extension(author))
}

async fn list(
    scope: Scope,
    Extension(author): Extension<Author>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let vhosts = scope.vhosts();
    listing.of(vhosts.flat_map(|(name, vhost)| all(name, vhost, author)))
}

async fn show(
    visitor: Visitor,
    State(api): State<Api>,
    Extension(author): Extension<Author>,
    Path((vhost, name)): Path<(String, String)>,
) -> Result<Json<Value>, Failure> {
    let (_, found) = api.enter(&visitor, &vhost)?;
    let policy = found.policies_of(author).get(&*name);
    let policy = policy.ok_or_else(Failure::not_found)?;
    Ok(Json(shown(&vhost, policy)))
}

/// The policies of a virtual host by one kind of author.
pub(super) fn all(name: &str, vhost: &Vhost, author: Author) -> Vec<Value> {
    let policies = vhost.policies_of(author).values();
    policies.map(|policy| shown(name, policy)).collect()
}

fn shown(vhost: &str, policy: &Policy) -> Value {
    let target = TARGETS
        .iter()
        .find(|(_, target)| *target == policy.apply_to);
    json!({
        "vhost": vhost,
        "name": policy.name,
        "pattern": &*policy.pattern,
        "apply-to": target.map_or("all", |(name, _)| name),
        "definition": json::object(&policy.definition),
        "priority": policy.priority,
    })
}

/// What users may not lift, users may not set: it takes an administrator, as in RabbitMQ.
fn check(author: Author, visitor: &Visitor) -> Result<(), Failure> {
    match author {
        Author::User => Ok(()),
        Author::Operator => visitor.must_be(Role::Administrator),
    }
}

async fn put(
    PolicyMaker(visitor): PolicyMaker,
    State(api): State<Api>,
    Extension(author): Extension<Author>,
    Path((vhost, name)): Path<(String, String)>,
    body: Body,
) -> Result<Declared, Failure> {
    check(author, &visitor)?;
    let (_, found) = api.enter(&visitor, &vhost)?;
    let is_new = !found.policies_of(author).contains_key(&*name);
    let policy = read(&name, &body)?;
    machine::policy::check(author, &policy.definition)
        .map_err(|invalid| Failure::bad_request(invalid.to_string()))?;
    for (key, value) in &policy.definition {
        if let Some(why) = federation_fault(api.image().level, key, value) {
            return Err(Failure::validation_failed(&format!("'{key}' {why}")));
        }
    }
    may_attach_check(&api, &visitor, &policy)?;
    set(&api, vhost, author, policy).await?;
    Ok(Declared { is_new })
}

/// Why a key that chooses upstreams cannot be set. Released builds refuse these keys, so they wait for the level of links.
pub(super) fn federation_fault(level: Level, key: &str, value: &Argument) -> Option<String> {
    if !machine::policy::FEDERATION_KEYS.contains(&key) {
        return None;
    }
    match (key, value) {
        _ if level < link::LEVEL => Some(format!("needs millrace.version {}", link::LEVEL.0)),
        ("federation-upstream-pattern", Argument::String(pattern)) => {
            let invalid = machine::policy::Pattern::new(pattern).err()?;
            Some(format!("is not a regular expression: {invalid}"))
        }
        _ => None,
    }
}

/// A check tells publishers of its subject's schemas. Without a subject the policy reaches any, by the names of new queues.
fn may_attach_check(api: &Api, visitor: &Visitor, policy: &Policy) -> Result<(), Failure> {
    let settings = policy.definition.iter();
    let arguments = settings.map(|(key, value)| (format!("x-{key}"), value.clone()));
    let Some(topic) = checks::guarding_topic("*", &arguments.collect()) else {
        return Ok(());
    };
    let permissions = Permissions::new(&api.front.security, visitor.origin.clone(), &visitor.login);
    if visitor.is(Role::Administrator)
        || permissions.check(
            &api.image(),
            Operation::Describe,
            ResourceType::Topic,
            &topic,
        )
    {
        return Ok(());
    }
    Err(Failure::not_authorised(format!(
        "the schema check of this policy needs an ACL for Describe on the topic '{topic}'"
    )))
}

pub(super) async fn set(
    api: &Api,
    vhost: String,
    author: Author,
    policy: Policy,
) -> Result<(), Failure> {
    let command = Command::SetPolicy {
        vhost,
        author,
        policy,
    };
    api.submit(command).await.map(drop)
}

/// The policy that a body describes. The caller checks the keys of its definition.
pub(super) fn read(name: &str, body: &Body) -> Result<Policy, Failure> {
    body.require(&["pattern", "definition"])?;
    let pattern = body.text("pattern")?;
    machine::policy::Pattern::new(pattern).map_err(|why| {
        let why = format!("pattern should be regular expression but is invalid: {why}");
        Failure::validation_failed(&why)
    })?;
    let definition = body.table("definition")?;
    let priority = body.number("priority").map_err(|_| {
        let given = body.get("priority").unwrap_or(&Value::Null);
        let why = format!("priority should be a number, actually was {given}");
        Failure::validation_failed(&why)
    })?;
    Ok(Policy {
        name: name.into(),
        pattern: pattern.into(),
        apply_to: target(body)?,
        priority: priority.unwrap_or(0),
        definition,
    })
}

fn target(body: &Body) -> Result<ApplyTo, Failure> {
    let target = match body.text("apply-to")? {
        "" => "all",
        target => target,
    };
    let found = TARGETS.iter().find(|(name, _)| *name == target);
    found.map(|(_, apply_to)| *apply_to).ok_or_else(|| {
        let names = TARGETS.map(|(name, _)| name).join(", ");
        let why = format!("apply-to '{target}' unrecognised; should be one of {names}");
        Failure::validation_failed(&why)
    })
}

async fn delete(
    PolicyMaker(visitor): PolicyMaker,
    State(api): State<Api>,
    Extension(author): Extension<Author>,
    Path((vhost, name)): Path<(String, String)>,
) -> Result<StatusCode, Failure> {
    check(author, &visitor)?;
    api.enter(&visitor, &vhost)?;
    let command = Command::ClearPolicy {
        vhost,
        author,
        name,
    };
    api.submit(command).await?;
    Ok(StatusCode::NO_CONTENT)
}
