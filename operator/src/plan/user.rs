//! The rights that a `User` asks for, and how a user in the brokers differs from them.

use std::collections::BTreeSet;
use std::net::IpAddr;

use api::admin::{self, AclOperation, AclResource, Grants, USER_RULES_MAX};
use crds::user::{Acl, Effect, NamePattern, Operation, ResourceType, User, UserSpec};

use super::Refusal;

#[cfg(test)]
mod tests;

/// Kafka's name of the resource Cluster.
const CLUSTER_NAME: &str = "kafka-cluster";
/// X.509's limit for a common name.
const COMMON_NAME_BYTES_MAX: usize = 64;
const SECRET_NAME_BYTES_MAX: usize = 253;

/// The user's rights in the brokers' form. Lists are sorted.
///
/// # Errors
/// A fault of the resource that its schema cannot express.
pub fn grants(user: &User) -> Result<Grants, Refusal> {
    check_names(user)?;
    let spec = &user.spec;
    let tags: BTreeSet<String> = spec.tags.iter().map(|tag| tag.name().into()).collect();
    let permissions = spec.permissions.iter().map(|p| {
        let permission = admin::Permission {
            configure: p.configure.clone(),
            write: p.write.clone(),
            read: p.read.clone(),
        };
        (p.vhost.clone(), permission)
    });
    let topics = (spec.topic_permissions.iter()).map(|p| admin::TopicPermission {
        vhost: p.vhost.clone(),
        exchange: p.exchange.clone(),
        write: p.write.clone(),
        read: p.read.clone(),
    });
    let limits = spec.limits.clone().unwrap_or_default();
    let limits = [
        ("max-connections", limits.max_connections),
        ("max-channels", limits.max_channels),
    ];
    Ok(Grants {
        tags: tags.into_iter().collect(),
        acls: acls(&spec.acls)?,
        permissions: permissions.collect(),
        topic_permissions: topics.collect::<BTreeSet<_>>().into_iter().collect(),
        quotas: quotas(spec)?.into_iter().collect(),
        limits: (limits.into_iter())
            .filter_map(|(key, value)| Some((key.to_owned(), value?.into())))
            .collect(),
    })
}

/// The virtual hosts that must exist before `grants` can be set.
#[must_use]
pub fn vhosts(grants: &Grants) -> BTreeSet<&str> {
    let of_topics = grants.topic_permissions.iter().map(|p| &p.vhost);
    let all = grants.permissions.keys().chain(of_topics);
    all.map(String::as_str).collect()
}

/// Each right that is to be added or removed.
#[must_use]
pub fn changes(have: &Grants, want: &Grants) -> Vec<String> {
    let (have, want) = (rights(have), rights(want));
    let added = want.difference(&have);
    let removed = have.difference(&want);
    let added = added.map(|right| format!("{right}: absent -> present"));
    let removed = removed.map(|right| format!("{right}: present -> absent"));
    removed.chain(added).collect()
}

/// One phrase for each right.
#[must_use]
pub fn rights(grants: &Grants) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    all.extend(grants.tags.iter().map(|tag| format!("tag {tag}")));
    for acl in &grants.acls {
        let effect = if acl.is_deny { "deny" } else { "allow" };
        let prefix = if acl.is_prefix { "prefix " } else { "" };
        let (operation, resource, name) = (acl.operation, acl.resource, &acl.name);
        let from = acl.host.as_ref().map(|host| format!(" from {host}"));
        let from = from.unwrap_or_default();
        all.insert(format!(
            "ACL {effect} {operation:?} on {resource:?} {prefix}'{name}'{from}"
        ));
    }
    for (vhost, p) in &grants.permissions {
        all.insert(format!(
            "permission in vhost '{vhost}' to configure '{}', write '{}', read '{}'",
            p.configure, p.write, p.read
        ));
    }
    for p in &grants.topic_permissions {
        all.insert(format!(
            "topic permission at exchange '{}' of vhost '{}' to write '{}', read '{}'",
            p.exchange, p.vhost, p.write, p.read
        ));
    }
    all.extend((grants.quotas.iter()).map(|(key, value)| format!("quota {key}={value}")));
    all.extend((grants.limits.iter()).map(|(key, value)| format!("limit {key}={value}")));
    all
}

fn invalid(field: &'static str, message: impl Into<String>) -> Refusal {
    Refusal {
        field,
        reason: "Invalid",
        message: message.into(),
    }
}

fn check_names(user: &User) -> Result<(), Refusal> {
    let (name, secret) = (user.broker_name(), user.secret_name());
    if matches!(name, "." | "..") || name.contains(char::is_control) {
        let message = "the name cannot be . or .. and cannot have a control character";
        return Err(invalid("name", message));
    }
    // Other characters are escaped in a distinguished name, so the principal would not be this user.
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._@-".contains(c);
    if user.spec.authentication.has_certificate()
        && (name.len() > COMMON_NAME_BYTES_MAX || !name.chars().all(is_plain))
    {
        let message = format!(
            "a user with a certificate needs a name of at most {COMMON_NAME_BYTES_MAX} letters, digits and . _ @ -"
        );
        return Err(invalid("authentication", message));
    }
    if secret.len() > SECRET_NAME_BYTES_MAX {
        let message = "metadata.name is too long for the default name of the Secret; state one";
        return Err(invalid("secret.name", message));
    }
    if user
        .password_source()
        .is_some_and(|from| from.name == secret)
    {
        let message = format!(
            "the operator writes the Secret {secret}; keep the password in another one, or set spec.secret.name"
        );
        return Err(invalid("password.secretKeyRef.name", message));
    }
    Ok(())
}

fn acls(entries: &[Acl]) -> Result<Vec<admin::Acl>, Refusal> {
    let mut all = BTreeSet::new();
    for entry in entries {
        let host = entry.host.as_deref().filter(|host| *host != "*");
        let host = host.map(stored_host).transpose()?;
        all.extend(entry.operations.iter().map(|&one| admin::Acl {
            resource: resource(entry.resource),
            name: entry.name.as_deref().unwrap_or(CLUSTER_NAME).to_owned(),
            is_prefix: entry.pattern == NamePattern::Prefix,
            operation: operation(one),
            is_deny: entry.effect == Effect::Deny,
            host: host.clone(),
        }));
    }
    if all.len() > USER_RULES_MAX {
        let message = format!(
            "the ACLs have {} operations in all, and a user can have {USER_RULES_MAX}; use prefixes",
            all.len()
        );
        return Err(invalid("acls", message));
    }
    Ok(all.into_iter().collect())
}

/// The form in which brokers keep a host: a range as it is written, and an address as Java prints it.
fn stored_host(host: &str) -> Result<String, Refusal> {
    let (address, length) = host
        .split_once('/')
        .map_or((host, None), |(a, length)| (a, Some(length)));
    let fits = |bits| length.is_some_and(|length| length.parse::<u8>().is_ok_and(|n| n <= bits));
    match address.parse::<IpAddr>() {
        Ok(address) if length.is_none() => Ok(admin::java_address(address)),
        Ok(address) if fits(if address.is_ipv4() { 32 } else { 128 }) => Ok(host.to_owned()),
        _ => Err(invalid(
            "acls",
            format!("'{host}' is not an IP address or a CIDR range"),
        )),
    }
}

fn quotas(spec: &UserSpec) -> Result<Vec<(String, f64)>, Refusal> {
    let quotas = spec.quotas.clone().unwrap_or_default();
    let rate = |bytes: Option<crds::quantity::Bytes>| bytes.map(|bytes| bytes.get() as f64);
    let all = [
        ("producer_byte_rate", rate(quotas.producer_byte_rate)),
        ("consumer_byte_rate", rate(quotas.consumer_byte_rate)),
        (
            "request_percentage",
            quotas.request_percentage.map(f64::from),
        ),
        ("controller_mutation_rate", quotas.controller_mutation_rate),
    ];
    let stated = all.into_iter();
    let stated: Vec<_> = stated
        .filter_map(|(key, value)| Some((key.to_owned(), value?)))
        .collect();
    if stated.iter().any(|(_, value)| *value <= 0.0) {
        let message = "a quota must be above 0; leave it out for no limit";
        return Err(invalid("quotas", message));
    }
    Ok(stated)
}

fn resource(resource: ResourceType) -> AclResource {
    match resource {
        ResourceType::Topic => AclResource::Topic,
        ResourceType::Group => AclResource::Group,
        ResourceType::Cluster => AclResource::Cluster,
        ResourceType::TransactionalId => AclResource::TransactionalId,
        ResourceType::DelegationToken => AclResource::DelegationToken,
        ResourceType::User => AclResource::User,
    }
}

fn operation(operation: Operation) -> AclOperation {
    match operation {
        Operation::All => AclOperation::All,
        Operation::Read => AclOperation::Read,
        Operation::Write => AclOperation::Write,
        Operation::Create => AclOperation::Create,
        Operation::Delete => AclOperation::Delete,
        Operation::Alter => AclOperation::Alter,
        Operation::Describe => AclOperation::Describe,
        Operation::ClusterAction => AclOperation::ClusterAction,
        Operation::DescribeConfigs => AclOperation::DescribeConfigs,
        Operation::AlterConfigs => AclOperation::AlterConfigs,
        Operation::IdempotentWrite => AclOperation::IdempotentWrite,
        Operation::CreateTokens => AclOperation::CreateTokens,
        Operation::DescribeTokens => AclOperation::DescribeTokens,
        Operation::TwoPhaseCommit => AclOperation::TwoPhaseCommit,
    }
}
