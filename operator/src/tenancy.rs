//! Keeps a namespace that is not trusted away from the names of others. Pure.
//!
//! Each kind lists the names that it uses ([`Footprint`]). [`check`] judges one use by `spec.tenants` of the cluster.

use api::admin::{Owned, OwnedKind};
use crds::broker_cluster::{BrokerCluster, Tenant};
use kube::ResourceExt;

use crate::plan::Refusal;

mod footprint;
pub(crate) mod quota;
pub(crate) mod revocation;
#[cfg(test)]
mod tests;
mod user;

pub use footprint::Footprint;

/// A name in the brokers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Name {
    Topic(String),
    /// The topic that a stream creates in its own virtual host, and deletes with itself.
    StreamTopic(String),
    Group(String),
    TransactionalId(String),
    Subject(String),
    Contract(String),
    /// The name of a contract's consumer, which has no dots or underscores.
    Consumer(String),
    Vhost(String),
    Queue {
        vhost: String,
        name: String,
    },
    Exchange {
        vhost: String,
        name: String,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The resource's own object. The rules of ownership decide between rivals.
    Declares,
    /// The resource configures, restricts or deletes another object.
    Changes,
    /// A client may write there, or do more.
    Writes,
    Reads,
    /// The resource reads a subject, which cannot be deleted meanwhile.
    Refers,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Use {
    /// Path below `spec`.
    pub(crate) field: &'static str,
    pub name: Name,
    pub effect: Effect,
}

impl Name {
    fn is_within(&self, tenant: &Tenant) -> bool {
        match self {
            Self::Topic(name)
            | Self::StreamTopic(name)
            | Self::Group(name)
            | Self::TransactionalId(name)
            | Self::Subject(name)
            | Self::Contract(name) => has_prefix(name, &tenant.prefixes),
            Self::Consumer(name) => (tenant.prefixes.iter())
                .any(|prefix| name.starts_with(&prefix.to_lowercase().replace(['.', '_'], "-"))),
            Self::Vhost(vhost) | Self::Queue { vhost, .. } | Self::Exchange { vhost, .. } => {
                tenant.vhosts.contains(vhost)
            }
        }
    }

    /// The key of its ownership record, if a resource can own it.
    pub fn owned(&self) -> Option<Owned> {
        let (kind, vhost, name) = match self {
            Self::Topic(name) | Self::StreamTopic(name) => (OwnedKind::Topic, "", name),
            Self::Group(name) => (OwnedKind::Group, "", name),
            Self::Subject(name) => (OwnedKind::Schema, "", name),
            Self::Contract(name) => (OwnedKind::Contract, "", name),
            Self::Queue { vhost, name } => (OwnedKind::Queue, vhost.as_str(), name),
            Self::Exchange { vhost, name } => (OwnedKind::Exchange, vhost.as_str(), name),
            Self::TransactionalId(_) | Self::Consumer(_) | Self::Vhost(_) => return None,
        };
        Some(Owned {
            kind,
            vhost: vhost.to_owned(),
            name: name.clone(),
        })
    }

    /// The list of a tenant that would have to cover it.
    fn list(&self) -> &'static str {
        match self {
            Self::Vhost(_) | Self::Queue { .. } | Self::Exchange { .. } => "vhosts",
            _ => "prefixes",
        }
    }
}

impl std::fmt::Display for Name {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Topic(name) | Self::StreamTopic(name) => write!(f, "the topic '{name}'"),
            Self::Group(name) => write!(f, "the group '{name}'"),
            Self::TransactionalId(name) => write!(f, "the transactional id '{name}'"),
            Self::Subject(name) => write!(f, "the subject '{name}'"),
            Self::Contract(name) => write!(f, "the contract '{name}'"),
            Self::Consumer(name) => write!(f, "the consumer '{name}'"),
            Self::Vhost(vhost) => write!(f, "the virtual host '{vhost}'"),
            Self::Queue { vhost, name } => {
                write!(f, "the queue '{name}' of the virtual host '{vhost}'")
            }
            Self::Exchange { vhost, name } => {
                write!(f, "the exchange '{name}' of the virtual host '{vhost}'")
            }
        }
    }
}

pub(crate) fn has_prefix(name: &str, prefixes: &[String]) -> bool {
    prefixes.iter().any(|prefix| name.starts_with(prefix))
}

/// Judges one use by a resource of `namespace`.
pub fn check(cluster: &BrokerCluster, namespace: &str, one: &Use) -> Result<(), Refusal> {
    let (name, own) = (&one.name, cluster.tenant(namespace));
    if cluster.trusts_namespace(namespace) || own.is_some_and(|own| name.is_within(own)) {
        return Ok(());
    }
    let is_managed = matches!(one.effect, Effect::Declares | Effect::Changes)
        || (one.effect == Effect::Refers && own.is_none());
    let mut tenants = cluster.spec.tenants.iter();
    let other = tenants.find(|tenant| is_managed && name.is_within(tenant));
    let why = match (own, other, name) {
        (_, Some(other), _) => format!("belongs to the tenant {}", other.namespace),
        (None, None, _) | (Some(_), None, Name::StreamTopic(_)) => return Ok(()),
        (Some(own), None, Name::Topic(read) | Name::Subject(read))
            if matches!(one.effect, Effect::Reads | Effect::Refers) =>
        {
            if has_prefix(read, &own.read_prefixes) {
                return Ok(());
            }
            format!("is outside the prefixes and readPrefixes of the tenant {namespace}")
        }
        (Some(_), None, _) => format!("is outside the {} of the tenant {namespace}", name.list()),
    };
    Err(Refusal {
        field: one.field,
        reason: "OutsideTenant",
        message: format!(
            "{name} {why}: use another name, or change spec.tenants of BrokerCluster {}",
            cluster.name_any()
        ),
    })
}

/// The refusal of a change to an object that a resource of the namespace `owner` manages.
pub fn foreign(cluster: &BrokerCluster, namespace: &str, one: &Use, owner: &str) -> Refusal {
    Refusal {
        field: one.field,
        reason: "OwnedByOtherNamespace",
        message: format!(
            "the namespace {owner} owns {}: move this resource there, or make {namespace} a trusted namespace of BrokerCluster {}",
            one.name,
            cluster.name_any()
        ),
    }
}
