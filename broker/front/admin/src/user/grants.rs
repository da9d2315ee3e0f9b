//! Checks the grants of a user, and converts them between the admin API and the metadata.

use std::sync::Arc;

use api::admin::{self, AclOperation, AclResource, Grants, USER_RULES_MAX, UserSpec, java_address};

use machine::access::acl::{Acl, Operation, Range, ResourceType, WILDCARD};
use machine::access::expand;
use machine::metadata::quota::Bound;
use machine::metadata::security::{Account, principal_of};
use machine::metadata::user::{Permission, TopicPermission, User};
use machine::policy::{Pattern, Source};
use machine::quota::Kind;

use crate::error::Failure;

const NAME_BYTES_MAX: usize = 255;
const PASSWORD_BYTES_MAX: usize = 1_024;
const QUOTAS: [Kind; 4] = [Kind::Produce, Kind::Fetch, Kind::Request, Kind::Mutation];
const LIMITS: [&str; 2] = ["max-connections", "max-channels"];

/// Converts both ways between an enum of the admin API and the stored enum with the same variants.
macro_rules! same_variants {
    ($stored_fn:ident, $shown_fn:ident, $shown:ident, $stored:ident: $($variant:ident)+) => {
        pub(crate) fn $stored_fn(shown: $shown) -> $stored {
            match shown { $($shown::$variant => $stored::$variant),+ }
        }
        fn $shown_fn(stored: $stored) -> $shown {
            match stored { $($stored::$variant => $shown::$variant),+ }
        }
    };
}

same_variants!(stored_resource, shown_resource, AclResource, ResourceType:
    Topic Group Cluster TransactionalId DelegationToken User);
same_variants!(stored_operation, shown_operation, AclOperation, Operation:
    All Read Write Create Delete Alter Describe ClusterAction DescribeConfigs AlterConfigs
    IdempotentWrite CreateTokens DescribeTokens TwoPhaseCommit);

/// The account without its password.
pub(crate) fn account(name: &str, spec: &UserSpec) -> Result<Account, Failure> {
    check(name, spec)?;
    let grants = &spec.grants;
    let mut account = Account::bare(User {
        tags: grants
            .tags
            .iter()
            .map(|tag| Arc::from(tag.as_str()))
            .collect(),
        limits: grants
            .limits
            .iter()
            .map(|(key, limit)| (Arc::from(key.as_str()), *limit))
            .collect(),
        ..User::named(name)
    });
    account.user.tags.sort();
    account.user.tags.dedup();
    account.acls = grants
        .acls
        .iter()
        .map(|acl| checked_acl(&principal_of(name), acl))
        .collect::<Result<_, _>>()?;
    account.acls.sort();
    account.acls.dedup();
    account.quotas = grants
        .quotas
        .iter()
        .map(|(key, bound)| (Arc::from(key.as_str()), Bound(*bound)))
        .collect();
    for (vhost, given) in &grants.permissions {
        let pattern = |text| pattern("permissions", text, text);
        let permission = Permission {
            configure: pattern(&given.configure)?,
            write: pattern(&given.write)?,
            read: pattern(&given.read)?,
        };
        account
            .granted
            .entry(vhost.as_str().into())
            .or_default()
            .permission = Some(Arc::new(permission));
    }
    for given in &grants.topic_permissions {
        let pattern = |text| pattern("topic_permissions", text, &expand(text, name, &given.vhost));
        let permission = TopicPermission {
            write: pattern(&given.write)?,
            read: pattern(&given.read)?,
        };
        let granted = account
            .granted
            .entry(given.vhost.as_str().into())
            .or_default();
        if granted
            .topics
            .insert(given.exchange.as_str().into(), Arc::new(permission))
            .is_some()
        {
            return Err(Failure::invalid(
                "topic_permissions",
                format!(
                    "exchange '{}' is listed twice; keep one entry",
                    given.exchange
                ),
            ));
        }
    }
    Ok(account)
}

fn check(name: &str, spec: &UserSpec) -> Result<(), Failure> {
    let grants = &spec.grants;
    // ACLs read `*` as every user.
    if name.is_empty()
        || name.len() > NAME_BYTES_MAX
        || name.contains(char::is_control)
        || name == WILDCARD
    {
        return Err(Failure::invalid(
            "name",
            format!(
                "a name has 1 to {NAME_BYTES_MAX} bytes, has no control character, and is not *"
            ),
        ));
    }
    let password = spec.password.as_ref().map(|password| password.expose());
    if password.is_some_and(|password| {
        password.is_empty() || password.len() > PASSWORD_BYTES_MAX || password.contains('\0')
    }) {
        return Err(Failure::invalid(
            "password",
            format!("a password has 1 to {PASSWORD_BYTES_MAX} bytes, none of them zero"),
        ));
    }
    let lists = [
        ("tags", grants.tags.len()),
        ("acls", grants.acls.len()),
        ("permissions", grants.permissions.len()),
        ("topic_permissions", grants.topic_permissions.len()),
    ];
    if let Some((field, _)) = lists.iter().find(|(_, len)| *len > USER_RULES_MAX) {
        return Err(Failure::invalid(
            field,
            format!("a user has at most {USER_RULES_MAX} of these; use prefixes or patterns"),
        ));
    }
    let is_quota = |key: &str| QUOTAS.iter().any(|kind| kind.key() == key);
    if let Some((key, _)) = grants
        .quotas
        .iter()
        .find(|(key, bound)| !is_quota(key) || !bound.is_finite() || **bound <= 0.0)
    {
        let known = QUOTAS.map(Kind::key).join(", ");
        return Err(Failure::invalid(
            "quotas",
            format!("{key} must be one of {known}, with a value above 0"),
        ));
    }
    if let Some(key) = grants
        .limits
        .keys()
        .find(|key| !LIMITS.contains(&key.as_str()))
    {
        return Err(Failure::invalid(
            "limits",
            format!("{key} is not one of {}", LIMITS.join(", ")),
        ));
    }
    Ok(())
}

fn pattern(field: &str, text: &str, expanded: &str) -> Result<Source, Failure> {
    let invalid = |why| {
        Failure::invalid(
            field,
            format!("'{text}' is not a regular expression: {why}"),
        )
    };
    Pattern::new(expanded).map(|_| text.into()).map_err(invalid)
}

pub(crate) fn checked_acl(principal: &str, given: &admin::Acl) -> Result<Acl, Failure> {
    let invalid =
        |why: &str| Failure::invalid("acls", format!("the ACL for '{}': {why}", given.name));
    let host = match given.host.as_deref().unwrap_or(WILDCARD) {
        host if host == WILDCARD || Range::parse(host).is_some() => host.to_owned(),
        // A deny with a host name would never match.
        host => java_address(
            host.parse()
                .map_err(|_| invalid("the host is not *, an IP address or a CIDR range"))?,
        ),
    };
    let acl = Acl {
        host: host.into(),
        ..stored_acl(principal, given)
    };
    acl.check().map_err(invalid)?;
    Ok(acl)
}

pub(crate) fn stored_acl(principal: &str, given: &admin::Acl) -> Acl {
    Acl {
        resource: stored_resource(given.resource),
        is_prefix: given.is_prefix,
        name: given.name.as_str().into(),
        principal: principal.into(),
        host: given.host.as_deref().unwrap_or(WILDCARD).into(),
        operation: stored_operation(given.operation),
        is_deny: given.is_deny,
    }
}

pub(crate) fn shown_acl(acl: &Acl) -> admin::Acl {
    admin::Acl {
        resource: shown_resource(acl.resource),
        name: acl.name.to_string(),
        is_prefix: acl.is_prefix,
        operation: shown_operation(acl.operation),
        is_deny: acl.is_deny,
        host: Some(acl.host.to_string()).filter(|host| host != WILDCARD),
    }
}

pub(super) fn shown(account: &Account) -> Grants {
    let mut grants = Grants {
        tags: account.user.tags.iter().map(ToString::to_string).collect(),
        acls: account.acls.iter().map(shown_acl).collect(),
        quotas: account
            .quotas
            .iter()
            .map(|(key, bound)| (key.to_string(), bound.0))
            .collect(),
        limits: account
            .user
            .limits
            .iter()
            .map(|(key, limit)| (key.to_string(), *limit))
            .collect(),
        ..Grants::default()
    };
    grants.tags.sort();
    grants.acls.sort();
    for (vhost, granted) in &account.granted {
        grants
            .permissions
            .extend(granted.permission.iter().map(|own| {
                let (configure, write, read) = (
                    own.configure.to_string(),
                    own.write.to_string(),
                    own.read.to_string(),
                );
                (
                    vhost.to_string(),
                    admin::Permission {
                        configure,
                        write,
                        read,
                    },
                )
            }));
        grants
            .topic_permissions
            .extend(
                granted
                    .topics
                    .iter()
                    .map(|(exchange, own)| admin::TopicPermission {
                        vhost: vhost.to_string(),
                        exchange: exchange.to_string(),
                        write: own.write.to_string(),
                        read: own.read.to_string(),
                    }),
            );
    }
    grants
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bad_grant_is_refused_with_its_field() {
        for (name, spec, field) in [
            ("*", "{}", "name"),
            ("ann", r#"{"password": ""}"#, "password"),
            (
                "ann",
                r#"{"grants": {"quotas": {"producer_byte_rate": 0}}}"#,
                "quotas",
            ),
            (
                "ann",
                r#"{"grants": {"limits": {"max-queues": 1}}}"#,
                "limits",
            ),
            (
                "ann",
                r#"{"grants": {"permissions": {"/": {"configure": "(", "write": "", "read": ""}}}}"#,
                "permissions",
            ),
            (
                "ann",
                r#"{"grants": {"acls": [{"resource": "cluster", "name": "main", "operation": "all"}]}}"#,
                "acls",
            ),
            (
                "ann",
                r#"{"grants": {"acls": [{"resource": "topic", "name": "a", "operation": "all", "host": "app.local"}]}}"#,
                "acls",
            ),
        ] {
            let refusal = account(name, &serde_json::from_str(spec).unwrap()).unwrap_err();
            assert_eq!(refusal.0.field.as_deref(), Some(field), "{spec}");
        }
    }
}
