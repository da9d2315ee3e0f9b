//! `/v1/access`: who may do one operation on one object, and why.

use std::collections::{BTreeMap, BTreeSet};

use api::admin::{AccessKind, AccessQuery, AccessReport, AccessRight, AccessVerdict, ErrorCode};
use api::oauth::Scope;
use axum::Json;
use axum::extract::State;
use broker_auth::topics::{self, DEFAULT_VHOST};
use broker_config::effective::with_layers;
use machine::access::acl::{ANY_USER, Acl, Operation, Range, ResourceType, WILDCARD};
use machine::access::{Action, Rights};
use machine::metadata::image::{ConfigResource, ExchangeKind, Image};
use machine::metadata::security::principal_of;
use machine::metadata::user::Permission;

use super::Api;
use super::error::{Failure, Params};
use super::queue::find_vhost;
use super::user::grants::stored_operation;

/// Of one principal. The rules of `User:*` are repeated for each.
const REASONS_MAX: usize = 8;

pub(super) async fn show(
    State(api): State<Api>,
    Params(asked): Params<AccessQuery>,
) -> Result<Json<AccessReport>, Failure> {
    let entries = api.parts.security.logins().users().await.entries();
    let of_file = Vec::from_iter(entries.into_iter().map(|(name, _)| name));
    // A virtual host may have thousands of patterns to compile.
    let report = tokio::task::spawn_blocking(move || report(&api, &asked, &of_file)).await;
    report
        .map_err(|error| Failure::new(ErrorCode::Internal, error.to_string()))?
        .map(Json)
}

/// `of_file` are the users of the users file, and the built-in `guest`.
fn report(api: &Api, asked: &AccessQuery, of_file: &[String]) -> Result<AccessReport, Failure> {
    let (image, operation) = (api.image(), stored_operation(asked.operation));
    if operation == Operation::All {
        return Err(Failure::invalid(
            "operation",
            "ask about one operation, such as read",
        ));
    }
    let mut report = match asked.kind {
        AccessKind::Topic => by_acls(api, &image, ResourceType::Topic, &asked.name, operation),
        AccessKind::Group => by_acls(api, &image, ResourceType::Group, &asked.name, operation),
        AccessKind::Queue | AccessKind::Exchange => {
            by_permissions(api, &image, asked, operation, of_file)?
        }
    };
    report.notes.push(
        "a user with the tag administrator reaches every object through the admin API".to_owned(),
    );
    Ok(report)
}

fn by_acls(
    api: &Api,
    image: &Image,
    resource: ResourceType,
    name: &str,
    operation: Operation,
) -> AccessReport {
    let Some((super_users, is_allowed_without_acl)) = api.parts.security.acl_exceptions() else {
        return AccessReport {
            rights: vec![allowed(
                ANY_USER,
                "the brokers enforce no ACLs on Kafka clients",
            )],
            notes: Vec::new(),
        };
    };
    let covering = || image.security.acls.covering(resource, name);
    let mut rules = BTreeMap::<&str, Vec<&Acl>>::new();
    for acl in covering().filter(|acl| acl.decides(operation)) {
        rules.entry(&acl.principal).or_default().push(acl);
    }
    let of_all = rules.get(ANY_USER).map(Vec::as_slice).unwrap_or_default();
    let judged = rules.iter().map(|(principal, own)| {
        (
            *principal,
            judge(
                principal,
                own,
                if *principal == ANY_USER { &[] } else { of_all },
            ),
        )
    });
    let mut rights: BTreeMap<_, _> = judged.collect();
    if is_allowed_without_acl && covering().next().is_none() {
        rights.insert(
            ANY_USER,
            allowed(
                ANY_USER,
                "no ACL covers it, and allow.everyone.if.no.acl.found is true",
            ),
        );
    }
    rights.extend(
        super_users
            .iter()
            .map(|user| (user.as_str(), allowed(user, "super user"))),
    );

    let exempt = with_layers(
        &api.parts.config,
        image,
        &ConfigResource::BrokerDefault,
        |layers| (layers.file)("millrace.authorizer.exempt.listeners"),
    );
    let exempt = exempt.filter(|names| !names.trim().is_empty());
    let mut notes = Vec::from_iter(
        exempt.map(|names| format!("no ACL is checked on these listeners: {names}")),
    );
    if rights
        .keys()
        .any(|principal| principal.starts_with("Group:"))
    {
        notes.push(
            "a user also has the allows and the denials of the groups in its token".to_owned(),
        );
    }
    if resource == ResourceType::Topic && matches!(operation, Operation::Create | Operation::Delete)
    {
        notes.push("the same operation on the cluster covers every topic".to_owned());
    }
    AccessReport {
        rights: rights.into_values().collect(),
        notes,
    }
}

/// A deny wins over every allow, on the hosts that it names.
fn judge(principal: &str, own: &[&Acl], of_all: &[&Acl]) -> AccessRight {
    let hosts = |is_deny: bool| {
        own.iter()
            .chain(of_all)
            .filter(move |acl| acl.is_deny == is_deny)
            .map(|acl| &*acl.host)
    };
    let is_open = |host: &str| !hosts(true).any(|denied| covers(denied, host));
    let verdict = if !hosts(false).any(is_open) {
        AccessVerdict::Denied
    } else if hosts(true).next().is_none() && hosts(false).any(|host| host == WILDCARD) {
        AccessVerdict::Allowed
    } else {
        AccessVerdict::FromSomeHosts
    };
    let mut rules: Vec<_> = own.iter().chain(of_all).collect();
    rules.sort_by_key(|acl| !acl.is_deny);
    let mut reasons: Vec<_> = rules
        .iter()
        .take(REASONS_MAX)
        .map(|acl| described(acl, principal))
        .collect();
    reasons
        .extend((rules.len() > REASONS_MAX).then(|| format!("{} more", rules.len() - REASONS_MAX)));
    AccessRight {
        principal: principal.to_owned(),
        verdict,
        reasons,
    }
}

/// Each is a wildcard, an address or a range.
fn covers(denied: &str, allowed: &str) -> bool {
    let length = |range: &str| range.split_once('/')?.1.parse::<u32>().ok();
    let address = allowed.split('/').next().and_then(|text| text.parse().ok());
    let is_within = Range::parse(denied)
        .zip(address)
        .is_some_and(|(range, address)| {
            range.contains(address) && length(allowed).is_none_or(|own| Some(own) >= length(denied))
        });
    denied == WILDCARD || denied == allowed || is_within
}

/// Such as `deny User:* Read on the prefix shop. from 10.0.0.0/8`.
fn described(acl: &Acl, principal: &str) -> String {
    let mut text = if acl.is_deny { "deny" } else { "allow" }.to_owned();
    if *acl.principal != *principal {
        text += &format!(" {}", acl.principal);
    }
    text += &format!(
        " {:?} on {}{}",
        acl.operation,
        if acl.is_prefix { "the prefix " } else { "" },
        acl.name
    );
    if *acl.host != *WILDCARD {
        text += &format!(" from {}", acl.host);
    }
    text
}

fn by_permissions(
    api: &Api,
    image: &Image,
    asked: &AccessQuery,
    operation: Operation,
    of_file: &[String],
) -> Result<AccessReport, Failure> {
    let within = asked.vhost.as_deref().unwrap_or(DEFAULT_VHOST);
    let vhost = find_vhost(image, within)?;
    let action = topics::action(operation).ok_or_else(|| {
        Failure::invalid(
            "operation",
            "for a queue or an exchange, ask about read, write or alter",
        )
    })?;
    let exchange = (asked.kind == AccessKind::Exchange).then_some(asked.name.as_str());
    // Permissions and scopes know the default exchange by this name.
    let name = if exchange == Some("") {
        "amq.default"
    } else {
        asked.name.as_str()
    };
    let checks_keys = action != Action::Configure
        && exchange
            .and_then(|name| vhost.exchanges.get(name))
            .is_some_and(|exchange| exchange.kind == ExchangeKind::Topic);
    // A stored user hides the user of the file that has its name.
    let trusted = (of_file.iter().map(String::as_str))
        .filter(|user| !image.users.contains_key(*user) && !vhost.permissions.contains_key(*user));
    let users = vhost.permissions.keys().map(|user| &**user).chain(trusted);
    let rights = users.filter_map(|user| {
        let granted = vhost.granted(user);
        let reason = reason_of(granted.permission.as_deref(), action);
        let mut right = allowed(&principal_of(user), &reason);
        if let Some(topics) = granted.topics.get(name).filter(|_| checks_keys) {
            let keys = if action == Action::Write {
                &topics.write
            } else {
                &topics.read
            };
            right.reasons.push(format!(
                "only with routing keys that match the topic permission {keys}"
            ));
        }
        Rights::new(user, within, &granted, granted.permission.is_none())
            .allow(action, name)
            .then_some(right)
    });
    let mut notes = vec!["the scopes of a token can grant a permission too".to_owned()];
    let scopes = api.parts.security.listeners().group_scopes().collect();
    let groups = by_scopes(&scopes, within, action, name, &mut notes);
    if checks_keys && !groups.is_empty() {
        notes.push(
            "on a topic exchange, a scope allows only the routing keys of its third part"
                .to_owned(),
        );
    }
    if asked.kind == AccessKind::Queue && action == Action::Write {
        notes.push("this right only lets a user bind the queue; publishing needs write on amq.default or on a bound exchange".to_owned());
    }
    let queue = vhost
        .queues
        .get(asked.name.as_str())
        .filter(|_| asked.kind == AccessKind::Queue);
    if let Some(topic) = queue.and_then(|queue| topics::behind(image, queue))
        && api.parts.security.has_authorizer()
    {
        notes.push(format!(
            "its messages are records of the topic '{topic}', whose ACLs apply too"
        ));
    }
    Ok(AccessReport {
        rights: groups.into_iter().chain(rights).collect(),
        notes,
    })
}

fn reason_of(permission: Option<&Permission>, action: Action) -> String {
    let Some(permission) = permission else {
        return "the built-in guest and the users of the users file need no permission".to_owned();
    };
    let pattern = match action {
        Action::Configure => &permission.configure,
        Action::Write => &permission.write,
        Action::Read => &permission.read,
    };
    format!("the permission to {action} {pattern}")
}

/// The groups that one of their `scopes` allows the action. A scope with a claim gets a note, because each token fills it in.
fn by_scopes(
    scopes: &BTreeSet<&(String, String)>,
    vhost: &str,
    action: Action,
    name: &str,
    notes: &mut Vec<String>,
) -> Vec<AccessRight> {
    let asked = broker_auth::scope_action(action);
    let mut reasons = BTreeMap::<&str, Vec<String>>::new();
    for (group, text) in scopes.iter().copied() {
        match Scope::parse(text, |_| None) {
            Some(scope) if scope.allows(vhost, asked, name) => {
                reasons
                    .entry(group)
                    .or_default()
                    .push(format!("the scope {text}"));
            }
            None if text.starts_with(&format!("{action}:")) => notes.push(format!(
                "Group:{group} has the scope {text}, which depends on the claims of each token"
            )),
            _ => {}
        }
    }
    let right = |(group, reasons)| AccessRight {
        principal: format!("Group:{group}"),
        verdict: AccessVerdict::Allowed,
        reasons,
    };
    reasons.into_iter().map(right).collect()
}

fn allowed(principal: &str, reason: &str) -> AccessRight {
    AccessRight {
        principal: principal.to_owned(),
        verdict: AccessVerdict::Allowed,
        reasons: vec![reason.to_owned()],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_denied_range_closes_only_the_hosts_within_it() {
        use AccessVerdict::{Denied, FromSomeHosts};
        let rule = |host: &str, is_deny| Acl {
            resource: ResourceType::Topic,
            is_prefix: false,
            name: "t".into(),
            principal: "User:ann".into(),
            host: host.into(),
            operation: Operation::Read,
            is_deny,
        };
        for (denied, allowed, verdict) in [
            ("10.0.0.0/8", "10.1.2.3", Denied),
            ("10.0.0.0/8", "10.1.0.0/16", Denied),
            ("*", "10.0.0.0/8", Denied),
            ("2001:db8::/32", "2001:db8:0:0:0:0:0:1", Denied),
            ("10.0.0.0/16", "10.0.0.0/8", FromSomeHosts),
            ("10.0.0.0", "10.0.0.0/8", FromSomeHosts),
            ("10.0.0.0/8", "11.0.0.1", FromSomeHosts),
            ("10.0.0.0/8", "*", FromSomeHosts),
        ] {
            let right = judge("User:ann", &[&rule(allowed, false)], &[&rule(denied, true)]);
            assert_eq!(right.verdict, verdict, "deny {denied}, allow {allowed}");
        }
    }
}
