//! `/api/definitions`: what a cluster has beside its messages, in the form in which RabbitMQ writes and reads
//! it. So a cluster can be moved from one to the other.

mod document;
mod held_back;
mod import;
mod linked;
mod upload;

use axum::extract::{DefaultBodyLimit, Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use machine::ledger::Terms;
use machine::metadata::bindings::Bindings;
use machine::metadata::image::{Destination, Queue, QueueKind, Vhost};
use machine::metadata::policy::Author;
use serde_json::{Map, Value, json};

use super::body::LARGE_BYTES_MAX;
use super::merge::merge;
use super::role::Administrator;
use super::{
    Api, Failure, Visitor, binding, exchange, parameter, permission, policy, queue,
    topic_permission, user, vhost,
};
pub use document::{Document, InvalidDocument};
use import::Outcome;
pub use import::{load, load_whole};
use upload::Upload;

/// Component under which RabbitMQ keeps the policies of operators.
pub(super) const OPERATOR_POLICY: &str = "operator_policy";

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/definitions", get(export).post(import))
        .route(
            "/definitions/{vhost}",
            get(export_vhost).post(import_into_vhost),
        )
        .layer(DefaultBodyLimit::max(LARGE_BYTES_MAX))
}

async fn export(_: Administrator, State(api): State<Api>) -> Json<Value> {
    Json(exported(&api).await)
}

async fn exported(api: &Api) -> Value {
    let image = api.image();
    let config = &api.front.config;
    let mut contents: Map<String, Value> = Map::new();
    for (name, vhost) in &image.vhosts {
        for (kind, objects) in contents_of(api, name, vhost) {
            let of_kind = contents.entry(kind).or_insert_with(|| json!([]));
            if let Some(of_kind) = of_kind.as_array_mut() {
                of_kind.extend(objects);
            }
        }
    }
    let vhosts = image.vhosts.iter();
    let vhosts = vhosts.map(|(name, vhost)| vhost::definition(api, name, vhost));
    let users = user::known(api).await;
    let cluster = json!({
        "rabbit_version": config.version,
        "rabbitmq_version": config.version,
        "product_name": config.product,
        "product_version": config.version,
        "rabbitmq_definition_format": "cluster",
        "original_cluster_name": api.front.cluster_name,
        "users": users.values().map(|user| user::shown(user)).collect::<Value>(),
        "vhosts": vhosts.collect::<Value>(),
        "permissions": permission::all(api).await,
        "topic_permissions": topic_permission::all(&image),
        "global_parameters": parameter::all_global(&image),
    });
    merge(cluster, Value::Object(contents))
}

async fn export_vhost(
    Administrator(visitor): Administrator,
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<Json<Value>, Failure> {
    let (_, vhost) = api.enter(&visitor, &name)?;
    let version = &api.front.config.version;
    let definition = vhost::definition(&api, &name, &vhost);
    let about = json!({
        "product_name": api.front.config.product,
        "product_version": version,
        "description": definition.get("description"),
        "limits": broker_queue_store::values::json::object(&vhost.limits()),
        "rabbit_version": version,
        "rabbitmq_version": version,
        "rabbitmq_definition_format": "single_virtual_host",
        "original_vhost_name": name,
        "metadata": definition.get("metadata"),
    });
    let mut contents = Map::new();
    for (kind, mut objects) in contents_of(&api, &name, &vhost) {
        // They can be read into another virtual host.
        for object in &mut objects {
            object.as_object_mut().map(|object| object.remove("vhost"));
        }
        contents.insert(kind.to_owned(), Value::Array(objects));
    }
    Ok(Json(merge(about, Value::Object(contents))))
}

/// A classic queue says so where it would be read back as one of the default type. The arguments of a converted queue
/// do not tell its type, so further fields do.
fn typed(api: &Api, vhost: &Vhost, of: &Queue) -> Value {
    let mut definition = queue::definition(of);
    if of.was_classic() {
        let types = json!({ "type": "quorum", queue::FORMER_TYPE: "classic" });
        return merge(definition, types);
    }
    if matches!(of.kind, QueueKind::Classic { .. })
        && api.front.config.queue_type_in(vhost).is_some()
        && let Some(Value::Object(arguments)) = definition.get_mut("arguments")
    {
        arguments.insert("x-queue-type".to_owned(), json!("classic"));
    }
    definition
}

/// What is in a virtual host, without what belongs to the broker or to a connection.
fn contents_of(api: &Api, name: &str, vhost: &Vhost) -> [(&'static str, Vec<Value>); 5] {
    let is_kept = |queue: &str| {
        let queue = vhost.queues.get(queue);
        queue.is_some_and(|queue| queue.exclusive.is_none() && Terms::of(queue).is_none())
    };
    let queues = vhost.queues.values();
    let queues = queues.filter(|queue| is_kept(&queue.name));
    let exchanges = vhost.exchanges.values();
    let exchanges = exchanges.filter(|exchange| !is_predeclared(&exchange.name));
    let bindings = vhost.bindings.values().flat_map(Bindings::all);
    let bindings = bindings.filter(|binding| match &binding.destination {
        Destination::Exchange(_) => true,
        Destination::Queue(queue) => is_kept(queue),
    });
    let mut parameters = parameter::all(name, vhost);
    parameters.extend(operator_policies(name, vhost));
    [
        ("parameters", parameters),
        ("policies", policy::all(name, vhost, Author::User)),
        ("queues", queues.map(|of| typed(api, vhost, of)).collect()),
        (
            "exchanges",
            exchanges.map(|of| exchange::definition(name, of)).collect(),
        ),
        (
            "bindings",
            bindings.map(|of| binding::definition(name, of)).collect(),
        ),
    ]
}

/// They are parameters in RabbitMQ's definitions.
pub(super) fn operator_policies(name: &str, vhost: &Vhost) -> impl Iterator<Item = Value> {
    let policies = policy::all(name, vhost, Author::Operator).into_iter();
    policies.map(move |mut policy| {
        let called = policy.as_object_mut().and_then(|policy| {
            policy.remove("vhost");
            policy.remove("name")
        });
        json!({
            "vhost": name,
            "component": OPERATOR_POLICY,
            "name": called,
            "value": policy,
        })
    })
}

fn is_predeclared(exchange: &str) -> bool {
    exchange.is_empty() || exchange.starts_with("amq.")
}

async fn import(
    Administrator(visitor): Administrator,
    State(api): State<Api>,
    Upload(body): Upload,
) -> Result<Response, Failure> {
    let author = importer(&api, &visitor);
    Ok(told(import::all(&api, &author, &body, None).await?))
}

async fn import_into_vhost(
    Administrator(visitor): Administrator,
    State(api): State<Api>,
    Path(vhost): Path<String>,
    Upload(body): Upload,
) -> Result<Response, Failure> {
    api.enter(&visitor, &vhost)?;
    let author = importer(&api, &visitor);
    let imported = import::all(&api, &author, &body, Some(&vhost));
    Ok(told(imported.await?))
}

fn importer(api: &Api, visitor: &Visitor) -> broker_auth::Author {
    api.front.security.importer(&visitor.origin, &visitor.login)
}

/// RabbitMQ's 204 when all was imported; otherwise what was left out and why, and how many objects were imported.
fn told(Outcome { imported, skipped }: Outcome) -> Response {
    if skipped.is_empty() {
        return StatusCode::NO_CONTENT.into_response();
    }
    Json(json!({ "imported": imported, "skipped": skipped })).into_response()
}
