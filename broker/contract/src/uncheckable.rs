//! Refuses the change that would first enforce a schema with a pattern that cannot be checked. Without this, the check
//! would refuse each message.

use std::collections::BTreeSet;

use machine::metadata::command::{Command, Refusal};
use machine::metadata::contract::Contract;
use machine::metadata::image::{ConfigResource, Image};
use machine::metadata::policy::Policy;
use machine::metadata::registry::{Request, Schema, name};
use machine::routing::checks::{Depth, SETTINGS, SchemaCheck, is_topic_key};
use machine::value::Table;
use model::schema::Format;

use crate::gate::{Rule, Subject};
use crate::{parse_stored, run_blocking, topic};

pub(crate) fn refuse_uncheckable(image: &Image, command: &Command) -> Result<(), Refusal> {
    if let Command::Registry(Request::Register(new)) = command {
        let is_checked = || checked_subjects(image).contains(&new.subject);
        let reason = reason(image, &new.subject, &new.schema, is_checked);
        return reason.map_or(Ok(()), |reason| Err(Refusal::InvalidArgument(reason)));
    }
    for subject in attached_subjects(image, command) {
        let latest = image.registry.numbers(&subject, false).next_back();
        let latest = latest.and_then(|latest| image.registry.schema_at(&subject, latest));
        // A check that exists already may be declared again.
        let is_new = || !checked_subjects(image).contains(&subject);
        if let Some(reason) = latest.and_then(|latest| reason(image, &subject, latest, is_new)) {
            return Err(match command {
                Command::CreateTopic { .. }
                | Command::AlterConfigs { .. }
                | Command::ReviseConfigs { .. } => Refusal::InvalidConfig(reason),
                _ => Refusal::InvalidArgument(reason),
            });
        }
    }
    Ok(())
}

/// `applies` searches all checks, so it is asked last.
fn reason(
    image: &Image,
    subject: &str,
    schema: &Schema,
    applies: impl FnOnce() -> bool,
) -> Option<String> {
    if schema.format != Format::Json {
        return None;
    }
    let why = run_blocking(|| {
        parse_stored(&image.registry, subject, schema)
            .ok()?
            .uncheckable()
    })?;
    applies().then(|| {
        format!("a check of the subject '{subject}' would refuse every value that a pattern applies to, because {why}")
    })
}

fn attached_subjects(image: &Image, command: &Command) -> Vec<String> {
    match command {
        Command::CreateTopic { name, configs, .. } => of_rules(topic::rules_by(name, |key| {
            configs
                .iter()
                .rfind(|(given, _)| given == key)
                .map(|(_, value)| &**value)
        })),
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
            of_rules(topic::rules_by(name, |key| {
                match changes.iter().rfind(|(given, _)| given == key) {
                    Some((_, value)) => value.as_deref(),
                    None => image.configs.get(resource)?.get(key).map(|value| &**value),
                }
            }))
        }
        Command::DeclareQueue {
            name, arguments, ..
        }
        | Command::DeclareStream {
            name, arguments, ..
        }
        | Command::DeclareExchange {
            name, arguments, ..
        } => Vec::from_iter(of_arguments(Some(name), arguments)),
        Command::SetPolicy { policy, .. } => Vec::from_iter(of_policy(policy)),
        Command::SetContract {
            contract: Some(contract),
            ..
        } => Vec::from_iter(of_contract(contract)),
        _ => Vec::new(),
    }
}

/// Leaves out the subjects that a record's name chooses, and those of a policy that names none.
fn checked_subjects(image: &Image) -> BTreeSet<String> {
    let topics = image.topics.values();
    let mut subjects: BTreeSet<_> = topics
        .flat_map(|topic| of_rules(topic::rules(image, topic)))
        .collect();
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
        subjects.extend(
            vhost
                .policies
                .values()
                .filter_map(|policy| of_policy(policy)),
        );
    }
    subjects
}

fn of_rules(rules: Vec<Rule>) -> Vec<String> {
    let enforced = rules
        .into_iter()
        .filter(|rule| rule.depth == Depth::Payload && !rule.observes);
    enforced
        .filter_map(|rule| match rule.subject {
            Subject::Named(subject) => Some(subject),
            Subject::RecordName { .. } => None,
        })
        .collect()
}

fn of_arguments(object: Option<&str>, arguments: &Table) -> Option<String> {
    let check = SchemaCheck::of(arguments).ok()?;
    let check = check.filter(|check| check.depth == Depth::Payload && !check.observes)?;
    let subject = check
        .subject
        .or_else(|| Some(format!("{}-value", object?)))?;
    Some(name::qualified("", &subject))
}

fn of_policy(policy: &Policy) -> Option<String> {
    let settings = policy
        .definition
        .iter()
        .filter(|(key, _)| key.starts_with(SETTINGS));
    let arguments = settings.map(|(key, value)| (format!("x-{key}"), value.clone()));
    of_arguments(None, &arguments.collect())
}

/// A ledger refuses an event in either mode.
fn of_contract(contract: &Contract) -> Option<String> {
    let is_enforced = !contract.observe || !contract.consumers.is_empty();
    Some(name::qualified(
        "",
        contract.subject.as_deref().filter(|_| is_enforced)?,
    ))
}
