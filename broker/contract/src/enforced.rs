//! Finds the subjects whose schemas a check, a policy or a contract enforces.

use std::collections::BTreeSet;
use std::sync::Arc;

use machine::metadata::command::Command;
use machine::metadata::contract::Contract;
use machine::metadata::image::{ConfigResource, Image, Vhost};
use machine::metadata::policy::Policy;
use machine::metadata::registry::{Schema, name};
use machine::policy::{Matcher, Subject as Kind};
use machine::routing::checks::{Depth, SETTINGS, SchemaCheck, is_topic_key};
use machine::value::{Table, Value};

use crate::gate::{Rule, Subject};
use crate::topic;

pub(crate) fn attached_subjects(image: &Image, command: &Command) -> Vec<String> {
    match command {
        Command::CreateTopic { name, configs, .. } => of_rules(
            image,
            topic::rules_by(name, |key| {
                configs
                    .iter()
                    .rfind(|(given, _)| given == key)
                    .map(|(_, value)| &**value)
            }),
        ),
        Command::AlterConfigs { resource, changes }
        | Command::ReviseConfigs {
            resource, changes, ..
        } => {
            let ConfigResource::Topic(name) = resource else {
                return Vec::new();
            };
            if !changes.iter().any(|(key, _)| is_topic_key(key)) {
                return Vec::new();
            }
            of_rules(
                image,
                topic::rules_by(name, |key| {
                    match changes.iter().rfind(|(given, _)| given == key) {
                        Some((_, value)) => value.as_deref(),
                        None => image.configs.get(resource)?.get(key).map(|value| &**value),
                    }
                }),
            )
        }
        Command::DeclareQueue {
            vhost,
            name,
            arguments,
            ..
        } => {
            let is_quorum =
                arguments.get("x-queue-type") == Some(&Value::String("quorum".to_owned()));
            let kind = if is_quorum {
                Kind::QuorumQueue
            } else {
                Kind::ClassicQueue
            };
            of_declaration(image, vhost, name, kind, arguments)
        }
        Command::DeclareFedQueue {
            vhost,
            name,
            arguments,
            ..
        } => of_declaration(image, vhost, name, Kind::QuorumQueue, arguments),
        Command::DeclareStream {
            vhost,
            name,
            arguments,
            ..
        } => of_declaration(image, vhost, name, Kind::Stream, arguments),
        Command::DeclareExchange {
            vhost,
            name,
            arguments,
            ..
        } => of_declaration(image, vhost, name, Kind::Exchange, arguments),
        Command::SetPolicy { vhost, policy, .. } => {
            let Some(vhost) = image
                .vhosts
                .get(&**vhost)
                .filter(|_| enforces_check(policy))
            else {
                return Vec::new();
            };
            let known = vhost.policies.get(&policy.name).map(|known| &known.pattern);
            let stored = Policy {
                pattern: policy.pattern.stored(known, image.level),
                ..policy.clone()
            };
            let mut after = Vhost::clone(vhost);
            after.policies.insert(policy.name.clone(), Arc::new(stored));
            of_policies(&after)
        }
        Command::SetContract {
            contract: Some(contract),
            ..
        } => Vec::from_iter(of_contract(contract)),
        _ => Vec::new(),
    }
}

pub(crate) fn is_checked(image: &Image, subject: &str, schema: &Schema) -> bool {
    let mut rules = image
        .topics
        .values()
        .flat_map(|topic| topic::rules(image, topic));
    rules.any(|rule| is_enforced(&rule) && covers(&rule.subject, subject, schema))
        || checked_elsewhere(image).contains(subject)
}

/// The subjects of contracts, queues and exchanges.
fn checked_elsewhere(image: &Image) -> BTreeSet<String> {
    let mut subjects = BTreeSet::new();
    subjects.extend(
        image
            .contracts
            .by_name
            .values()
            .filter_map(|contract| of_contract(contract)),
    );
    for vhost in image.vhosts.values() {
        let (queues, exchanges) = (vhost.queues.values(), vhost.exchanges.values());
        subjects.extend(
            queues.filter_map(|queue| of_arguments(Some(&queue.name), &queue.own_arguments())),
        );
        subjects.extend(
            exchanges
                .filter_map(|exchange| of_arguments(Some(&exchange.name), &exchange.arguments)),
        );
        subjects.extend(of_policies(vhost));
    }
    subjects
}

fn is_enforced(rule: &Rule) -> bool {
    rule.depth == Depth::Payload && !rule.observes
}

fn covers(checked: &Subject, subject: &str, schema: &Schema) -> bool {
    #[derive(serde::Deserialize)]
    struct Named {
        title: String,
    }
    match checked {
        Subject::Named(named) => named == subject,
        Subject::RecordName { prefix } => subject.strip_prefix(prefix).is_some_and(|name| {
            serde_json::from_str::<Named>(&schema.text).is_ok_and(|named| named.title == name)
        }),
    }
}

pub(crate) fn latest<'a>(image: &'a Image, subject: &str) -> Option<&'a Schema> {
    let number = image.registry.numbers(subject, false).next_back()?;
    Some(image.registry.schema_at(subject, number)?)
}

fn of_rules(image: &Image, rules: Vec<Rule>) -> Vec<String> {
    let mut subjects = Vec::new();
    for rule in rules.into_iter().filter(is_enforced) {
        match rule.subject {
            Subject::Named(subject) => subjects.push(subject),
            by_name => {
                let known = image.registry.subjects.keys();
                let covered = known.filter(|subject| {
                    latest(image, subject).is_some_and(|schema| covers(&by_name, subject, schema))
                });
                subjects.extend(covered.map(ToString::to_string));
            }
        }
    }
    subjects
}

fn of_arguments(object: Option<&str>, arguments: &Table) -> Option<String> {
    let check = SchemaCheck::of(arguments).ok()?;
    let check = check.filter(|check| check.depth == Depth::Payload && !check.observes)?;
    let subject = check
        .subject
        .or_else(|| Some(format!("{}-value", object?)))?;
    Some(name::qualified("", &subject))
}

fn of_declaration(
    image: &Image,
    vhost: &str,
    name: &str,
    kind: Kind,
    arguments: &Table,
) -> Vec<String> {
    let vhost = image.vhosts.get(vhost);
    let vhost = vhost.filter(|vhost| vhost.policies.values().any(|policy| enforces_check(policy)));
    let by_policy = vhost.and_then(|vhost| of_matching_policy(&Matcher::new(vhost), name, kind));
    Vec::from_iter(
        of_arguments(Some(name), arguments)
            .into_iter()
            .chain(by_policy),
    )
}

/// The subjects that the policies name, and those that they give to the objects that they match.
fn of_policies(vhost: &Vhost) -> Vec<String> {
    if !vhost.policies.values().any(|policy| enforces_check(policy)) {
        return Vec::new();
    }
    let (policies, matcher) = (vhost.policies.values(), Matcher::new(vhost));
    let queues = vhost
        .queues
        .values()
        .map(|queue| (&queue.name, Kind::of(queue)));
    let exchanges = vhost.exchanges.keys().map(|name| (name, Kind::Exchange));
    let objects = queues.chain(exchanges);
    let named = policies.filter_map(|policy| of_arguments(None, &settings(policy)));
    let given = objects.filter_map(|(name, kind)| of_matching_policy(&matcher, name, kind));
    Vec::from_iter(BTreeSet::from_iter(named.chain(given)))
}

fn of_matching_policy(matcher: &Matcher, name: &str, kind: Kind) -> Option<String> {
    let policy = matcher.held_by(name, kind).user?;
    of_arguments(Some(name), &settings(&policy))
}

fn enforces_check(policy: &Policy) -> bool {
    of_arguments(Some(""), &settings(policy)).is_some()
}

fn settings(policy: &Policy) -> Table {
    let settings = policy
        .definition
        .iter()
        .filter(|(key, _)| key.starts_with(SETTINGS));
    settings
        .map(|(key, value)| (format!("x-{key}"), value.clone()))
        .collect()
}

/// A ledger refuses an event in either mode.
fn of_contract(contract: &Contract) -> Option<String> {
    let is_enforced = !contract.observe || !contract.consumers.is_empty();
    Some(name::qualified(
        "",
        contract.subject.as_deref().filter(|_| is_enforced)?,
    ))
}
