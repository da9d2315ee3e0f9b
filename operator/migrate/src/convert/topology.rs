//! The queues, exchanges, bindings, virtual hosts and policies of RabbitMQ's messaging topology operator.
//!
//! The defaults are that operator's: a queue is classic, and neither a queue nor an exchange is durable.

use api::admin::{self, Arguments};
use crds::deletion::DeletionPolicy;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::super::draft::{Entry, Envelope, Scoped};
use super::collected::Collected;
use super::definitions::{self, DestinationType};
use super::resource::Resource;
use super::routing::{self, Declaration};
use super::{fields, remainder};
use operator_local::manifest::Problem;

const REFERENCE: &str = "spec.rabbitmqClusterReference";

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Reference {
    name: String,
    namespace: String,
    connection_secret: Option<IgnoredAny>,
}

#[derive(Clone, Copy, Default, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Deletion {
    #[default]
    Delete,
    Retain,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Queue {
    name: String,
    #[serde(default)]
    vhost: String,
    #[serde(default, rename = "type")]
    kind: String,
    #[serde(default)]
    durable: bool,
    #[serde(default)]
    auto_delete: bool,
    #[serde(default)]
    delete_if_empty: bool,
    #[serde(default)]
    delete_if_unused: bool,
    #[serde(default)]
    deletion_policy: Deletion,
    #[serde(default, deserialize_with = "fields::table")]
    arguments: Arguments,
    #[serde(default)]
    rabbitmq_cluster_reference: Value,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Exchange {
    name: String,
    #[serde(default)]
    vhost: String,
    #[serde(default, rename = "type")]
    kind: String,
    #[serde(default)]
    durable: bool,
    #[serde(default)]
    auto_delete: bool,
    #[serde(default, deserialize_with = "fields::table")]
    arguments: Arguments,
    #[serde(default)]
    rabbitmq_cluster_reference: Value,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Binding {
    #[serde(default)]
    vhost: String,
    source: String,
    destination: String,
    #[serde(default)]
    destination_type: DestinationType,
    #[serde(default)]
    routing_key: String,
    #[serde(default, deserialize_with = "fields::table")]
    arguments: Arguments,
    #[serde(default)]
    rabbitmq_cluster_reference: Value,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Vhost {
    name: String,
    #[serde(default)]
    tracing: bool,
    #[serde(default)]
    tags: Vec<String>,
    #[serde(default)]
    default_queue_type: String,
    /// Nothing here deletes a virtual host.
    #[serde(default, rename = "deletionPolicy")]
    _deletion_policy: Deletion,
    #[serde(default)]
    limits: Value,
    #[serde(default)]
    rabbitmq_cluster_reference: Value,
}

#[derive(Deserialize)]
struct VhostLimits {
    connections: Option<i32>,
    queues: Option<i32>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Policy {
    name: String,
    #[serde(default)]
    vhost: String,
    pattern: String,
    apply_to: Option<String>,
    #[serde(default)]
    priority: i64,
    #[serde(deserialize_with = "fields::table")]
    definition: Arguments,
    #[serde(default)]
    rabbitmq_cluster_reference: Value,
}

pub(super) fn queue(all: &mut Collected<'_>, resource: &Resource) -> Result<(), Problem> {
    let spec: Queue = resource.spec(all)?;
    let mut envelope = envelope(all, resource, &spec.rabbitmq_cluster_reference)?;
    envelope.deletion = match (spec.delete_if_empty, spec.delete_if_unused) {
        _ if spec.deletion_policy == Deletion::Retain => Some(DeletionPolicy::Retain),
        (false, false) => None,
        (true, false) => Some(DeletionPolicy::DeleteIfEmpty),
        (false, true) => Some(DeletionPolicy::DeleteIfUnused),
        (true, true) => {
            if all.options.deletion.is_none() {
                let text = "a Queue takes one condition for its deletion, so this one has deletionPolicy Retain";
                let remark = resource.origin.note("spec.deleteIfUnused", text);
                all.remarks.push(remark);
            }
            Some(DeletionPolicy::Retain)
        }
    };
    let declaration = Declaration {
        at: scoped(&spec.vhost, spec.name),
        kind: spec.kind,
        durable: spec.durable,
        auto_delete: spec.auto_delete,
        arguments: spec.arguments,
    };
    routing::add_queue(all, resource.origin.clone(), envelope, declaration);
    Ok(())
}

pub(super) fn exchange(all: &mut Collected<'_>, resource: &Resource) -> Result<(), Problem> {
    let spec: Exchange = resource.spec(all)?;
    let envelope = envelope(all, resource, &spec.rabbitmq_cluster_reference)?;
    let declaration = Declaration {
        at: scoped(&spec.vhost, spec.name),
        kind: spec.kind,
        durable: spec.durable,
        auto_delete: spec.auto_delete,
        arguments: spec.arguments,
    };
    routing::add_exchange(all, resource.origin.clone(), envelope, declaration, false);
    Ok(())
}

pub(super) fn binding(all: &mut Collected<'_>, resource: &Resource) -> Result<(), Problem> {
    let spec: Binding = resource.spec(all)?;
    let envelope = envelope(all, resource, &spec.rabbitmq_cluster_reference)?;
    let entry = Entry {
        origin: resource.origin.clone(),
        name: envelope.name.clone(),
        binding: admin::Binding {
            destination: spec.destination_type.named(spec.destination),
            routing_key: spec.routing_key,
            arguments: spec.arguments,
        },
    };
    let source = scoped(&spec.vhost, spec.source);
    all.bindings.push((envelope, source, entry));
    Ok(())
}

pub(super) fn vhost(all: &mut Collected<'_>, resource: &Resource) -> Result<(), Problem> {
    let origin = &resource.origin;
    let spec: Vhost = resource.spec(all)?;
    let envelope = envelope(all, resource, &spec.rabbitmq_cluster_reference)?;
    let limits: VhostLimits = fields::read(origin, "spec.limits", &spec.limits, &mut all.remarks)?;
    if spec.tracing {
        let reason = "messages are not traced; bind a queue of your own to the exchanges to watch";
        all.remarks.push(origin.left_out("spec.tracing", reason));
    }
    let definition = json!({
        "name": spec.name, "tags": spec.tags, "default_queue_type": spec.default_queue_type,
    });
    definitions::add_vhost(all, origin.clone(), &envelope, &spec.name, definition);
    let limits = stated_limits([
        ("max-connections", limits.connections),
        ("max-queues", limits.queues),
    ]);
    if !limits.is_empty() {
        let value = json!({
            "vhost": spec.name, "component": "vhost-limits", "name": "limits", "value": limits,
        });
        remainder::add(all, origin.clone(), envelope.cluster, "parameters", value);
    }
    Ok(())
}

/// Also an `OperatorPolicy`, which definitions hold as a parameter.
pub(super) fn policy(all: &mut Collected<'_>, resource: &Resource) -> Result<(), Problem> {
    let spec: Policy = resource.spec(all)?;
    let cluster = envelope(all, resource, &spec.rabbitmq_cluster_reference)?.cluster;
    let origin = resource.origin.clone();
    let is_operators = resource.kind().1 == "OperatorPolicy";
    remainder::check_policy(
        all,
        &origin,
        "spec.definition",
        &spec.definition,
        is_operators,
    );
    let default = if is_operators { "queues" } else { "all" };
    let mut policy = json!({
        "pattern": spec.pattern, "priority": spec.priority, "definition": spec.definition,
        "apply-to": spec.apply_to.as_deref().unwrap_or(default),
    });
    let mut list = "policies";
    if is_operators {
        policy = json!({ "component": "operator_policy", "value": policy });
        list = "parameters";
    }
    let at = scoped(&spec.vhost, spec.name);
    policy["vhost"] = at.vhost.into();
    policy["name"] = at.name.into();
    remainder::add(all, origin, cluster, list, policy);
    Ok(())
}

/// A `connectionSecret` names no cluster.
pub(super) fn envelope(
    all: &mut Collected<'_>,
    resource: &Resource,
    reference: &Value,
) -> Result<Envelope, Problem> {
    let origin = &resource.origin;
    let reference: Reference = fields::read(origin, REFERENCE, reference, &mut all.remarks)?;
    if reference.connection_secret.is_some() && all.options.cluster.is_none() {
        let text = "a resource belongs to a BrokerCluster; name that with --cluster";
        let field = format!("{REFERENCE}.connectionSecret");
        all.remarks.push(origin.note(&field, text));
    }
    let [name, namespace] = [&reference.name, &reference.namespace].map(|s| fields::stated(s));
    Ok(resource.metadata()?.into_envelope(all, name, namespace))
}

pub(super) fn stated_limits(limits: [(&str, Option<i32>); 2]) -> Arguments {
    let limits = limits.into_iter();
    limits
        .filter_map(|(name, limit)| Some((name.to_owned(), limit?.into())))
        .collect()
}

fn scoped(vhost: &str, name: String) -> Scoped {
    Scoped {
        vhost: fields::stated(vhost).unwrap_or("/").to_owned(),
        name,
    }
}
