//! `AlterConfigs`, which states all of a resource's values, and `IncrementalAlterConfigs`, which
//! states changes.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use api::config::{Kind, Scope, catalogue};
use broker_config::effective::with_layers;
use kafka_wire::messages::{alter_configs, incremental_alter_configs};
use kafka_wire::{ErrorCode, Str, Versions};
use machine::metadata::command::{Command, Refusal, Reply};
use machine::metadata::image::{ConfigResource, Image};
use model::BrokerId;
use tokio::time::Instant;
use uuid::Uuid;

use super::resource_type::{BROKER, BROKER_LOGGER, GROUP, TOPIC};
use super::{Change, Resource, broker, check, group, items, loggers, topic};
use crate::Front;
use crate::dispatch::{Answer, Call, Serve};
use crate::topics::{Failure, Lookup, ask, check_name};

/// For each resource, as neither request carries a timeout: Kafka's default for admin calls.
const TIMEOUT: Duration = Duration::from_secs(60);

/// What to do with one key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Operation {
    Set,
    Delete,
    Append,
    Subtract,
}

/// One key as a request names it.
pub(super) struct Edit {
    pub(super) name: Str,
    pub(super) operation: Operation,
    pub(super) value: Option<Str>,
}

/// What a resource is to become.
struct Wanted {
    edits: Vec<Edit>,
    /// Keys that are not named go.
    is_all: bool,
}

impl Serve for alter_configs::Request {
    const OFFERED: Versions = Versions::new(0, 2);

    async fn serve(self, call: Call) -> Answer<alter_configs::Response> {
        let named = self.resources.iter();
        let twice = twice(named.map(|wanted| (wanted.resource_type, &wanted.resource_name)));
        let lookup = Lookup::new(&call.front);
        let mut responses = Vec::with_capacity(self.resources.len());
        for wanted in &self.resources {
            let front = &call.front;
            let (kind, name) = (wanted.resource_type, &wanted.resource_name);
            let altered = async {
                once(&twice, kind, name)?;
                let wanted = Wanted {
                    edits: stated(&wanted.configs)?,
                    is_all: true,
                };
                let target = target(front, &lookup, kind, name).await?;
                apply(front, &target, &wanted, self.validate_only).await
            };
            let (code, error_message) = outcome(altered.await);
            responses.push(alter_configs::AlterConfigsResourceResponse {
                error_code: code.code(),
                error_message,
                resource_type: kind,
                resource_name: name.clone(),
            });
        }
        alter_configs::Response {
            responses,
            ..alter_configs::Response::default()
        }
        .into()
    }
}

impl Serve for incremental_alter_configs::Request {
    const OFFERED: Versions = Versions::new(0, 1);

    async fn serve(self, call: Call) -> Answer<incremental_alter_configs::Response> {
        let named = self.resources.iter();
        let twice = twice(named.map(|wanted| (wanted.resource_type, &wanted.resource_name)));
        let lookup = Lookup::new(&call.front);
        let mut responses = Vec::with_capacity(self.resources.len());
        for wanted in &self.resources {
            let front = &call.front;
            let (kind, name) = (wanted.resource_type, &wanted.resource_name);
            let altered = async {
                once(&twice, kind, name)?;
                let edits = edits(&wanted.configs)?;
                if kind == BROKER_LOGGER {
                    return loggers::alter(front, name, &edits, self.validate_only);
                }
                let wanted = Wanted {
                    edits,
                    is_all: false,
                };
                let target = target(front, &lookup, kind, name).await?;
                apply(front, &target, &wanted, self.validate_only).await
            };
            let (code, error_message) = outcome(altered.await);
            responses.push(incremental_alter_configs::AlterConfigsResourceResponse {
                error_code: code.code(),
                error_message,
                resource_type: kind,
                resource_name: name.clone(),
            });
        }
        incremental_alter_configs::Response {
            responses,
            ..incremental_alter_configs::Response::default()
        }
        .into()
    }
}

/// Resources that a request names more than once: none of them is altered.
fn twice<'a>(named: impl Iterator<Item = (i8, &'a Str)>) -> HashSet<(i8, Str)> {
    let mut counts: HashMap<(i8, Str), usize> = HashMap::new();
    for (kind, name) in named {
        *counts.entry((kind, name.clone())).or_default() += 1;
    }
    counts.retain(|_, count| *count > 1);
    counts.into_keys().collect()
}

fn once(twice: &HashSet<(i8, Str)>, kind: i8, name: &Str) -> Result<(), Failure> {
    if !twice.contains(&(kind, name.clone())) {
        return Ok(());
    }
    Err(Failure::new(
        ErrorCode::InvalidRequest,
        "Each resource must appear at most once.",
    ))
}

fn outcome(altered: Result<(), Failure>) -> (ErrorCode, Option<Str>) {
    match altered {
        Ok(()) => (ErrorCode::None, None),
        Err(failure) => (failure.code, Some(failure.message.into())),
    }
}

/// The resource that a request alters, if it may be altered here.
async fn target(
    front: &Front,
    lookup: &Lookup<'_>,
    kind: i8,
    name: &str,
) -> Result<Resource, Failure> {
    let refused = |text: String| Err(Failure::new(ErrorCode::InvalidRequest, text));
    match kind {
        TOPIC if name.is_empty() => refused("Default topic resources are not allowed.".into()),
        TOPIC => {
            check_name(name)?;
            if lookup.find(name, Uuid::nil()).await?.is_none() {
                return Err(Failure::new(
                    ErrorCode::UnknownTopicOrPartition,
                    format!("The topic '{name}' does not exist."),
                ));
            }
            Ok(Resource::topic(name))
        }
        BROKER if name.is_empty() => Ok(Resource::broker(ConfigResource::BrokerDefault)),
        // What a broker can do is known there only.
        BROKER => match name.parse() {
            Ok(id) if BrokerId(id) == front.config.node_id => {
                Ok(Resource::broker(ConfigResource::Broker(BrokerId(id))))
            }
            Ok(id) => refused(format!(
                "Unexpected broker id, expected {}, but received {id}",
                front.config.node_id
            )),
            Err(_) => refused(format!("Node id must be an integer, but it is: {name}")),
        },
        GROUP if name.is_empty() => refused("Default group resources are not allowed.".into()),
        GROUP => Ok(Resource::group(name)),
        _ => refused(format!("Unknown resource type {kind}")),
    }
}

/// Changes a resource, from what it holds on: begins anew when somebody else has changed it meanwhile, so that
/// both have what they asked for.
async fn apply(
    front: &Front,
    target: &Resource,
    wanted: &Wanted,
    validate_only: bool,
) -> Result<(), Failure> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let image = front.metadata.image();
        let changes = changes(front, &image, target, wanted)?;
        if changes.is_empty() {
            return Ok(());
        }
        let command = command(&image, &target.id, changes);
        let left = deadline.saturating_duration_since(Instant::now());
        let left_ms = i32::try_from(left.as_millis()).unwrap_or(i32::MAX);
        match ask(front, command, left_ms, validate_only).await? {
            Reply::Refused(Refusal::ConfigsChanged) => {}
            Reply::Refused(refusal) => return Err(refusal.into()),
            _ => return Ok(()),
        }
    }
}

/// As long as some broker may not know of revisions the last one who changes a resource wins.
fn command(image: &Image, resource: &ConfigResource, changes: Vec<Change>) -> Command {
    let revise = Command::ReviseConfigs {
        resource: resource.clone(),
        before: image.configs_of(resource),
        changes: changes.clone(),
    };
    match image.admits(&revise) {
        Ok(()) => revise,
        Err(_) => Command::AlterConfigs {
            resource: resource.clone(),
            changes,
        },
    }
}

/// What has to change of a resource as `image` has it, once that is checked.
fn changes(
    front: &Front,
    image: &Image,
    target: &Resource,
    wanted: &Wanted,
) -> Result<Vec<Change>, Failure> {
    let edits = wanted.edits.iter();
    let mut changes = edits
        .map(|edit| change(front, image, target, edit))
        .collect::<Result<Vec<_>, _>>()?;
    if wanted.is_all {
        changes.extend(removed(image, target, &wanted.edits));
    }
    match target.scope {
        Scope::Broker => broker::check(front, image, &target.id, &changes)?,
        Scope::Topic => topic::check(front, &target.id, &changes)?,
        Scope::Group => group::check(front, &changes)?,
    }
    Ok(changes)
}

fn stated(configs: &[alter_configs::AlterableConfig]) -> Result<Vec<Edit>, Failure> {
    let edits = configs.iter().map(|config| Edit {
        name: config.name.clone(),
        operation: Operation::Set,
        value: config.value.clone(),
    });
    whole(edits.collect())
}

fn edits(configs: &[incremental_alter_configs::AlterableConfig]) -> Result<Vec<Edit>, Failure> {
    let edits = configs.iter().map(|config| {
        Ok(Edit {
            name: config.name.clone(),
            operation: operation(config.config_operation)?,
            value: config.value.clone(),
        })
    });
    whole(edits.collect::<Result<_, Failure>>()?)
}

/// Every key is named once, and has a value if it is to have one.
fn whole(edits: Vec<Edit>) -> Result<Vec<Edit>, Failure> {
    let refused = |text: String| Err(Failure::new(ErrorCode::InvalidRequest, text));
    let mut seen = HashSet::new();
    if !edits.iter().all(|edit| seen.insert(&edit.name)) {
        return refused("Error due to duplicate config keys".to_owned());
    }
    let lacking = |edit: &&Edit| edit.value.is_none() && edit.operation != Operation::Delete;
    let lacking: Vec<&str> = edits
        .iter()
        .filter(lacking)
        .map(|edit| &*edit.name)
        .collect();
    if !lacking.is_empty() {
        return refused(format!(
            "Null value not supported for : {}",
            lacking.join(",")
        ));
    }
    Ok(edits)
}

fn operation(code: i8) -> Result<Operation, Failure> {
    match code {
        0 => Ok(Operation::Set),
        1 => Ok(Operation::Delete),
        2 => Ok(Operation::Append),
        3 => Ok(Operation::Subtract),
        _ => Err(Failure::new(
            ErrorCode::InvalidRequest,
            format!("Unknown operations type {code}"),
        )),
    }
}

/// The removal of every key that is set and not stated.
fn removed(image: &Image, target: &Resource, stated: &[Edit]) -> Vec<Change> {
    let stated: HashSet<&str> = stated.iter().map(|edit| &*edit.name).collect();
    let present = image.configs_of(&target.id).into_iter();
    present
        .filter(|(key, _)| !stated.contains(&**key))
        .map(|(key, _)| (key, None))
        .collect()
}

fn change(front: &Front, image: &Image, target: &Resource, edit: &Edit) -> Result<Change, Failure> {
    let name = edit.name.to_string();
    let value = edit.value.as_deref().unwrap_or_default();
    let value = match edit.operation {
        Operation::Delete => return Ok((name, None)),
        Operation::Set => value.to_owned(),
        operation => edited(front, image, target, &name, value, operation)?,
    };
    if target.scope != Scope::Broker {
        check(target.scope, &name, &value)?;
    }
    Ok((name, Some(value)))
}

/// The list that holds now, with the items of `value` added or taken out.
fn edited(
    front: &Front,
    image: &Image,
    target: &Resource,
    name: &str,
    value: &str,
    operation: Operation,
) -> Result<String, Failure> {
    let is_list = catalogue(target.scope)
        .get(name)
        .is_some_and(|definition| definition.kind == Kind::List);
    if !is_list {
        let word = match operation {
            Operation::Append => "append",
            _ => "subtract",
        };
        let text = match target.scope {
            Scope::Broker => {
                format!("Config value {word} is not allowed for config key: {name}")
            }
            _ => format!(
                "Can't {} to key {name} because its type is not LIST.",
                word.to_uppercase()
            ),
        };
        return Err(Failure::new(ErrorCode::InvalidConfig, text));
    }
    let now = with_layers(&front.config, image, &target.id, |layers| {
        catalogue(target.scope).value(name, layers)
    });
    let now = now.unwrap_or_default();
    let mut list: Vec<&str> = items(&now).collect();
    for item in items(value) {
        let present = list.contains(&item);
        match operation {
            Operation::Append if !present => list.push(item),
            Operation::Subtract => list.retain(|known| *known != item),
            _ => {}
        }
    }
    Ok(list.join(","))
}

#[cfg(test)]
mod tests {
    use machine::metadata::feature::Level;

    use super::*;

    #[test]
    fn who_changes_a_resource_says_what_it_held_where_every_broker_understands() {
        let all = ConfigResource::BrokerDefault;
        let set = |value: &str| vec![("k".to_owned(), Some(value.to_owned()))];
        let mut image = Image::genesis();
        let plain = command(&image, &all, set("first"));
        assert!(matches!(plain, Command::AlterConfigs { .. }), "{plain:?}");
        image.level = Level(2);
        let [one, other] = ["one", "other"].map(|value| command(&image, &all, set(value)));
        assert_eq!(image.apply(one, 0, 1), Reply::Done);
        let refused = Reply::Refused(Refusal::ConfigsChanged);
        assert_eq!(image.apply(other, 0, 2), refused);
        let again = command(&image, &all, set("other"));
        assert_eq!(image.apply(again, 0, 3), Reply::Done);
    }
}
