//! Limits for a `User` in a namespace that a cluster allows but does not trust. Pure.
//!
//! Such a namespace must not gain control of the cluster or of another identity. A password for a name is that
//! identity, whether it comes from a token, a certificate or the users file. So its names have a prefix of their own.

use crds::broker_cluster::BrokerCluster;
use crds::user::{Acl, Effect, Operation, ResourceType, Tag, User};
use kube::ResourceExt;

use crate::plan::Refusal;

#[cfg(test)]
mod tests;

/// `is_adoption` tells that the user exists, and that this resource does not manage it yet.
pub fn check(user: &User, cluster: &BrokerCluster, is_adoption: bool) -> Result<(), Refusal> {
    let (namespace, name) = (user.namespace().unwrap_or_default(), user.broker_name());
    if cluster.trusts_namespace(&namespace) {
        return Ok(());
    }
    let tag = user.spec.tags.iter().find(|tag| **tag != Tag::Management);
    let acl = user.spec.acls.iter().find(|acl| is_privileged(acl));
    let has_prefix = name.starts_with(&format!("{namespace}."));
    let (field, what) = if !has_prefix {
        (
            "name",
            format!("a name that does not start with '{namespace}.'"),
        )
    } else if is_super_user(cluster, name) {
        ("name", "the name of a super user".to_owned())
    } else if let Some(tag) = tag {
        ("tags", format!("the tag {}", tag.name()))
    } else if let Some(acl) = acl {
        (
            "acls",
            format!("{:?} on {:?}", acl.operations, acl.resource),
        )
    } else if is_adoption {
        ("name", format!("adopting the existing user '{name}'"))
    } else {
        return Ok(());
    };
    let remedy = match cluster.tenant(&namespace) {
        Some(_) => format!("is not open to {namespace}, which is in spec.tenants"),
        None => format!("needs {namespace} in spec.trustedNamespaces"),
    };
    let fix = match has_prefix {
        true => String::new(),
        false => format!("; set spec.name to '{namespace}.{name}'"),
    };
    Err(Refusal {
        field,
        reason: "NamespaceNotTrusted",
        message: format!(
            "{what} {remedy} of BrokerCluster {}{fix}",
            cluster.name_any()
        ),
    })
}

/// Alter on the cluster sets ACLs and passwords. The rights on tokens and users give a login as another user.
pub(crate) fn is_privileged(acl: &Acl) -> bool {
    let is_harmless = |o: &Operation| matches!(o, Operation::Describe | Operation::IdempotentWrite);
    acl.effect == Effect::Allow
        && match acl.resource {
            ResourceType::Topic | ResourceType::Group | ResourceType::TransactionalId => false,
            ResourceType::Cluster => !acl.operations.iter().all(is_harmless),
            ResourceType::DelegationToken | ResourceType::User => true,
        }
}

fn is_super_user(cluster: &BrokerCluster, name: &str) -> bool {
    let configured = cluster.spec.config.get("super.users");
    let configured = configured.map(ToString::to_string).unwrap_or_default();
    let stated = cluster.spec.security.iter().flat_map(|s| &s.super_users);
    let mut all = configured.split(';').chain(stated.map(String::as_str));
    all.any(|entry| entry.trim().trim_start_matches("User:") == name)
}
