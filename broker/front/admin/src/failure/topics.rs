//! Creates, adopts and deletes the topics of a failure policy. The config `millrace.group.owner` marks those of the brokers.

use api::admin::ErrorCode;
use broker_config::effective::topic_settings;
use broker_dead_letters::check_writable;
use machine::ledger::OUTCOMES_LEVEL;
use machine::metadata::command::{Assignment, Command};
use machine::metadata::contract;
use machine::metadata::failure::{OWNER, Policy, Role, named, owner};
use machine::metadata::image::{ConfigResource, Image, Topic};
use machine::metadata::owner::{Kind, Owned};
use model::TopicId;
use uuid::Uuid;

use super::unanswered;
use crate::Api;
use crate::error::Failure;

/// The brokers write records uncompressed, and add headers. A compressed record may inflate to 64 MiB.
const MESSAGE_BYTES_MAX: usize = 65 << 20;
/// Only whole segments leave the disk.
const SEGMENT_BYTES: usize = 64 << 20;

/// The largest values among the group's topics.
struct Shape {
    partitions: usize,
    replicas: usize,
    in_sync_min: usize,
}

pub(super) async fn provide(api: &Api, group: &str, policy: &Policy) -> Result<(), Failure> {
    let image = api.image();
    super::check_ledgers(&image, group, policy)?;
    let shape = shape(api, &image, policy)?;
    let mut commands = Vec::new();
    for role in policy.roles() {
        let name = policy.name(role);
        let mut configs = configs(group, policy, role);
        let Some(topic) = named(&image, &name) else {
            configs.extend(initial_configs(&shape));
            let partitions = if role == Role::Inbox {
                shape.partitions
            } else {
                1
            };
            commands.push(Command::CreateTopic {
                name,
                id: TopicId(Uuid::new_v4()),
                assignment: Assignment::Spread {
                    partitions: i32::try_from(partitions).unwrap_or(i32::MAX),
                    replication_factor: i16::try_from(shape.replicas).unwrap_or(i16::MAX),
                },
                configs: configs
                    .into_iter()
                    .map(|(key, value)| (key.to_owned(), value))
                    .collect(),
            });
            continue;
        };
        check_writable(&image, topic).map_err(invalid)?;

        if owner(&image, &name) != Some(group) {
            if role == Role::DeadLetters && topic_settings(&api.parts.config, &image, &name).compact
            {
                return Err(invalid(format!(
                    "the topic '{name}' is compacted, and would keep only the last dead letter of each key; choose another"
                )));
            }
            if role == Role::DeadLetters && policy.dead_letter_retention_ms.is_some() {
                return Err(invalid(format!(
                    "the topic '{name}' was not created for this group; set its retention on the topic"
                )));
            } else if role == Role::DeadLetters {
                continue;
            }
            check_unused(api, &image, topic).await?;
            if topic
                .partitions
                .iter()
                .any(|partition| partition.replicas.len() < shape.replicas)
            {
                return Err(invalid(format!(
                    "the topic '{name}' exists with fewer replicas than its source; delete it"
                )));
            }
            configs.extend(initial_configs(&shape));
            if role == Role::Inbox && topic.partitions.len() < shape.partitions {
                commands.push(Command::CreatePartitions {
                    topic: topic.id,
                    count: i32::try_from(shape.partitions).unwrap_or(i32::MAX),
                    assignments: Vec::new(),
                });
            }
        }
        let resource = ConfigResource::Topic(topic.name.clone());
        let have = image.configs.get(&resource);
        configs.retain(|(key, value)| {
            have.and_then(|have| have.get(*key))
                .is_none_or(|have| **have != **value)
        });
        if !configs.is_empty() {
            commands.push(Command::AlterConfigs {
                resource,
                changes: configs
                    .into_iter()
                    .map(|(key, value)| (key.to_owned(), Some(value)))
                    .collect(),
            });
        }
    }
    for command in commands {
        api.submit(command).await?;
    }
    Ok(())
}

/// Tiers of earlier policies that hold no record any more.
pub(super) async fn emptied_tiers(api: &Api, group: &str, policy: &Policy) -> Vec<i64> {
    let mut emptied = Vec::new();
    for &tier in &policy.retired_tiers_ms {
        let name = policy.name(Role::Tier(tier));
        if named(&api.image(), &name).is_none()
            || api.parts.dead_letters.is_empty(&name, Some(group)).await == Some(true)
        {
            emptied.push(tier);
        }
    }
    emptied
}

/// Leaves the topics that are not the group's, and those that a resource has taken over.
pub(super) async fn delete(api: &Api, group: &str, names: Vec<String>) -> Result<(), Failure> {
    let image = api.image();
    for name in names {
        if let Some(topic) = named(&image, &name)
            .filter(|topic| owner(&image, &name) == Some(group) && !has_resource(&image, topic))
        {
            api.submit(Command::DeleteTopic { id: topic.id }).await?;
        }
    }
    Ok(())
}

/// The configs that the policy depends on. The brokers delete records when they are handled, so none expires.
fn configs(group: &str, policy: &Policy, role: Role) -> Vec<(&'static str, String)> {
    let retention_ms = policy
        .dead_letter_retention_ms
        .filter(|_| role == Role::DeadLetters)
        .unwrap_or(-1);
    let mut configs = vec![
        (OWNER, group.to_owned()),
        ("cleanup.policy", "delete".to_owned()),
        ("retention.ms", retention_ms.to_string()),
        ("retention.bytes", "-1".to_owned()),
    ];
    match role {
        Role::Tier(delay_ms) => configs.push(("millrace.delivery.delay.ms", delay_ms.to_string())),
        Role::DeadLetters => configs.push(("millrace.dead.letter", "true".to_owned())),
        // Records keep their timestamps.
        Role::Inbox => configs.extend(
            [
                "message.timestamp.after.max.ms",
                "message.timestamp.before.max.ms",
            ]
            .map(|key| (key, i64::MAX.to_string())),
        ),
        Role::Failed => {}
    }
    configs
}

/// Set once, so that an administrator can change them.
fn initial_configs(shape: &Shape) -> [(&'static str, String); 3] {
    [
        ("min.insync.replicas", shape.in_sync_min),
        ("max.message.bytes", MESSAGE_BYTES_MAX),
        ("segment.bytes", SEGMENT_BYTES),
    ]
    .map(|(key, value)| (key, value.to_string()))
}

fn shape(api: &Api, image: &Image, policy: &Policy) -> Result<Shape, Failure> {
    let mut shape = Shape {
        partitions: 1,
        replicas: 1,
        in_sync_min: 1,
    };
    for name in &policy.sources {
        let topic = named(image, name).ok_or_else(|| Failure::not_found("topic", name))?;
        if contract::is_inbox(topic.id) {
            if image.level < OUTCOMES_LEVEL {
                return Err(invalid(format!(
                    "the topic '{name}' is the inbox of a ledger, which a group can name from feature level {} on; raise the level",
                    OUTCOMES_LEVEL.0
                )));
            }
        } else if topic.internal {
            return Err(invalid(format!(
                "the topic '{name}' belongs to the cluster"
            )));
        }
        let replicas = topic.partitions.front().map_or(1, |first| {
            machine::placement::factor_of(image, topic, first)
        });
        shape.partitions = shape.partitions.max(topic.partitions.len());
        shape.replicas = shape.replicas.max(replicas);
        shape.in_sync_min = shape
            .in_sync_min
            .max(topic_settings(&api.parts.config, image, name).min_insync_replicas);
    }
    Ok(shape)
}

/// A client may have created the topic by asking for it. One with records or with a resource has another purpose.
async fn check_unused(api: &Api, image: &Image, topic: &Topic) -> Result<(), Failure> {
    let is_empty = api
        .parts
        .dead_letters
        .is_empty(&topic.name, None)
        .await
        .ok_or_else(|| unanswered("read an existing topic"))?;
    if is_empty && !has_resource(image, topic) {
        return Ok(());
    }
    Err(invalid(format!(
        "the topic '{}' is in use; choose another topic prefix, or set the topic's config {OWNER} to the group's id",
        topic.name
    )))
}

fn has_resource(image: &Image, topic: &Topic) -> bool {
    image.owners.contains_key(&Owned {
        kind: Kind::Topic,
        vhost: String::new(),
        name: topic.name.to_string(),
    })
}

fn invalid(message: String) -> Failure {
    Failure::new(ErrorCode::Invalid, message)
}
