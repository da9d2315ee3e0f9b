//! `/v1/topics`.

pub(super) mod conditional;
pub(super) mod placement;
mod provisional;

use api::admin::{Outcome, Partition, Put, QueueName, Topic, TopicSpec};
use api::config::{Scope, catalogue};
use axum::Json;
use axum::extract::{Path, State};
use broker_config::effective::{broker_value, with_layers};
use machine::metadata::command::{Assignment, Command};
use machine::metadata::image::{self, ConfigResource, Image, QueueKind};
use model::TopicId;
use serde::Deserialize;
use uuid::Uuid;

use super::Api;
use super::error::{Body, Failure, Params};
use super::kafka::failed_leader;

pub(super) async fn list(State(api): State<Api>) -> Json<Vec<Topic>> {
    let image = failed_leader::observed(&api).await;
    let ids = image.topic_names.values();
    let topics = ids.filter_map(|id| image.topics.get(id));
    Json(
        topics
            .map(|topic| shown(&api.parts, &image, topic))
            .collect(),
    )
}

pub(super) async fn show(
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<Json<Topic>, Failure> {
    Ok(Json(get(&api, &name).await?))
}

fn deletable<'a>(image: &'a Image, name: &str) -> Result<&'a image::Topic, Failure> {
    let topic = find(image, name).ok_or_else(|| Failure::not_found("topic", name))?;
    if machine::metadata::contract::is_topic(topic.id) {
        let message = format!(
            "'{name}' belongs to a ledger; it is deleted with the consumer's .refused queue"
        );
        return Err(Failure::invalid("name", message));
    }
    if topic.internal {
        return Err(Failure::invalid(
            "name",
            format!("'{name}' belongs to the cluster"),
        ));
    }
    Ok(topic)
}

#[derive(Deserialize)]
pub(super) struct PutOptions {
    /// The body is the topic's whole declaration, so it replaces the settings of a provisional topic.
    #[serde(default)]
    take_over: bool,
}

/// Creates, or grows and sets configs. Each of its commands may be sent again.
pub(super) async fn put(
    State(api): State<Api>,
    Path(name): Path<String>,
    Params(options): Params<PutOptions>,
    Body(spec): Body<TopicSpec>,
) -> Result<Json<Put<Topic>>, Failure> {
    check_configs(&spec)?;
    warn_of_missing_store(&api, &name, &spec);
    let mut image = api.image();
    let mut created = Ok(Outcome::Created);
    if find(&image, &name).is_none() {
        created = create(&api, &image, &name, spec.clone()).await;
        if created.is_err() {
            // A stream queue or another request may have made it meanwhile.
            image = api.image();
        }
    }
    let outcome = match find(&image, &name) {
        None => created?,
        Some(topic)
            if options.take_over && provisional::is_provisional(&api.parts, &image, topic) =>
        {
            provisional::take_over(&api, &image, topic, spec).await?
        }
        Some(topic) => alter(&api, &image, topic, spec).await?,
    };
    let object = get(&api, &name).await?;
    Ok(Json(Put { outcome, object }))
}

fn warn_of_missing_store(api: &Api, topic: &str, spec: &TopicSpec) {
    let changes: Vec<_> = spec.configs.clone().into_iter().collect();
    let rules = broker_config::tiering::Rules::of(&api.parts.config);
    if rules.require_store(&changes).is_err() {
        tracing::warn!(
            topic,
            "remote.storage.enable has no effect, because the cluster has no object store"
        );
    }
}

/// Partitions and replication factor of a new topic.
fn shape(api: &Api, image: &Image, spec: &TopicSpec) -> (i32, i16) {
    let config = &api.parts.config;
    let default = |key| broker_value(config, image, key);
    let partitions = spec
        .partitions
        .or_else(|| default("num.partitions"))
        .unwrap_or(1);
    let replication_factor = spec
        .replication_factor
        .or_else(|| broker_value(config, image, "default.replication.factor"))
        .unwrap_or(1);
    (partitions, replication_factor)
}

async fn create(api: &Api, image: &Image, name: &str, spec: TopicSpec) -> Result<Outcome, Failure> {
    if machine::metadata::is_internal_topic(name) {
        let message = format!("the brokers create {name} at its first use, by their own configs");
        return Err(Failure::invalid("name", message));
    }
    let (partitions, replication_factor) = shape(api, image, &spec);
    let set = |(key, value): (String, Option<String>)| Some((key, value?));
    let command = Command::CreateTopic {
        name: name.to_owned(),
        id: TopicId(Uuid::new_v4()),
        assignment: Assignment::Spread {
            partitions,
            replication_factor,
        },
        configs: spec.configs.into_iter().filter_map(set).collect(),
    };
    api.submit(command).await?;
    Ok(Outcome::Created)
}

async fn alter(
    api: &Api,
    image: &Image,
    topic: &image::Topic,
    spec: TopicSpec,
) -> Result<Outcome, Failure> {
    let have = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
    let replicas = topic
        .partitions
        .front()
        .map_or(0, |p| machine::placement::factor_of(image, topic, p));
    if let Some(want) = spec.replication_factor
        && usize::try_from(want) != Ok(replicas)
    {
        let message = format!(
            "the topic has {replicas} replicas, which cannot become {want} by this request; use `millrace topic replicas`"
        );
        return Err(Failure::invalid("replication_factor", message));
    }
    let grows = spec.partitions.filter(|want| *want != have);
    if let Some(want) = grows.filter(|want| *want < have) {
        let message = format!("the topic has {have} partitions, which cannot shrink to {want}");
        return Err(Failure::invalid("partitions", message));
    }
    let resource = ConfigResource::Topic(topic.name.clone());
    let set = image.configs.get(&resource);
    let current = |key: &str| set.and_then(|s| s.get(key)).map(|value| &**value);
    let changes: Vec<_> = spec
        .configs
        .into_iter()
        .filter(|(key, value)| current(key) != value.as_deref())
        .collect();
    if grows.is_none() && changes.is_empty() {
        return Ok(Outcome::Unchanged);
    }
    // The configs go first. They can be refused, and partitions cannot be taken back.
    if !changes.is_empty() {
        api.submit(Command::AlterConfigs { resource, changes })
            .await?;
    }
    if let Some(count) = grows {
        let command = Command::CreatePartitions {
            topic: topic.id,
            count,
            assignments: Vec::new(),
        };
        api.submit(command).await?;
    }
    Ok(Outcome::Altered)
}

pub(super) fn check_configs(spec: &TopicSpec) -> Result<(), Failure> {
    let catalogue = catalogue(Scope::Topic);
    for (key, value) in &spec.configs {
        let checked = match value {
            Some(value) => catalogue
                .check(key, value)
                .map(drop)
                .map_err(|e| e.to_string()),
            None if catalogue.get(key).is_none() => {
                Err(format!("Unknown topic config name: {key}"))
            }
            None => Ok(()),
        };
        checked.map_err(|message| Failure::invalid(&format!("configs.{key}"), message))?;
    }
    Ok(())
}

fn find<'a>(image: &'a Image, name: &str) -> Option<&'a image::Topic> {
    let id = image.topic_names.get(name)?;
    image.topics.get(id).map(|topic| &**topic)
}

async fn get(api: &Api, name: &str) -> Result<Topic, Failure> {
    let image = failed_leader::observed(api).await;
    let topic = find(&image, name).ok_or_else(|| Failure::not_found("topic", name))?;
    let own = QueueKind::Stream {
        topic: topic.id,
        owned: true,
    };
    let streams = image.indexes().queues.streams_of(topic.id);
    let stream = streams
        .iter()
        .find(|queue| queue.kind == own)
        .map(|queue| QueueName {
            vhost: queue.vhost.to_string(),
            name: queue.name.to_string(),
        });
    Ok(Topic {
        stream,
        ..shown(&api.parts, &image, topic)
    })
}

pub(super) fn min_insync(config: &broker_config::Config, image: &Image, name: &str) -> usize {
    resolved(config, image, name, "min.insync.replicas").unwrap_or(1)
}

/// Resolves this one key. All settings of a topic are too slow for a walk over all topics.
fn resolved<T: std::str::FromStr>(
    config: &broker_config::Config,
    image: &Image,
    name: &str,
    key: &str,
) -> Option<T> {
    let value = with_layers(
        config,
        image,
        &ConfigResource::Topic(name.into()),
        |layers| catalogue(Scope::Topic).value(key, layers),
    );
    value?.trim().parse().ok()
}

fn shown(parts: &super::Parts, image: &Image, topic: &image::Topic) -> Topic {
    let set = image
        .configs
        .get(&ConfigResource::Topic(topic.name.clone()));
    let min_insync = min_insync(&parts.config, image, &topic.name);
    let ids = |brokers: &[model::BrokerId]| brokers.iter().map(|b| b.0).collect();
    Topic {
        name: topic.name.to_string(),
        id: topic.id.to_string(),
        internal: topic.internal,
        provisional: provisional::is_provisional(parts, image, topic),
        stream: None,
        partitions: (0..)
            .zip(&topic.partitions)
            .map(|(partition, p)| Partition {
                partition,
                replicas: ids(&p.replicas),
                isr: ids(&p.isr),
                leader: p.leader.map(|b| b.0),
                leader_epoch: p.leader_epoch.0,
            })
            .collect(),
        configs: set
            .into_iter()
            .flatten()
            .map(|(key, value)| (key.to_string(), value.to_string()))
            .collect(),
        min_insync_replicas: i32::try_from(min_insync).unwrap_or(i32::MAX),
        retention_ms: resolved(&parts.config, image, &topic.name, "retention.ms"),
        mirrored_by: (image.links.mirror(topic.id))
            .filter(|mirror| !mirror.phase.is_promoted())
            .map(|mirror| mirror.link.to_string()),
        placement: Some(placement::of(image, topic)),
        tiered_bytes: broker_config::tiering::Rules::of(&parts.config)
            .tiers(image, &topic.name)
            .then(|| image.tiered_bytes(&topic.name)),
    }
}
