//! Takes over a topic that a stream queue has made because the topic that it names did not exist yet. The topic becomes
//! what it would be had it been created first. [`stream::is_provisional`] says for how long that is possible.

use api::admin::{Outcome, TopicSpec};
use broker_queue::stream;
use broker_runtime::clock::wall_ms;
use machine::metadata::command::{Command, Reassignment, Reply};
use machine::metadata::image::{ConfigResource, Image, Topic};
use model::BrokerId;

use super::super::error::Failure;
use super::super::{Api, Parts};

pub(super) fn is_provisional(parts: &Parts, image: &Image, topic: &Topic) -> bool {
    let message_bytes_max = parts.stream_defaults.message_bytes_max;
    stream::is_provisional(image, topic, wall_ms(), message_bytes_max)
}

/// The configs change last: until then the topic stays provisional, so a request that fails can be sent again.
pub(super) async fn take_over(
    api: &Api,
    image: &Image,
    topic: &Topic,
    spec: TopicSpec,
) -> Result<Outcome, Failure> {
    let (count, replication_factor) = super::shape(api, image, &spec);
    let have = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
    if spec.partitions.is_some_and(|want| want < have) {
        let message = format!("the topic has {have} partitions, which cannot shrink to {count}");
        return Err(Failure::invalid("partitions", message));
    }
    let moves = reassignments(image, topic, replication_factor)?;
    if !moves.is_empty() {
        let command = Command::ReassignPartitions {
            partitions: moves,
            allow_factor_change: true,
        };
        if let Reply::Reassigned(refusals) = api.submit(command).await?
            && let Some(refusal) = refusals.into_iter().flatten().next()
        {
            return Err(refusal.into());
        }
    }
    if count > have {
        let command = Command::CreatePartitions {
            topic: topic.id,
            count,
            assignments: Vec::new(),
        };
        api.submit(command).await?;
    }
    let resource = ConfigResource::Topic(topic.name.clone());
    let mut changes = spec.configs;
    for (key, _) in image.configs_of(&resource) {
        changes.entry(key).or_insert(None);
    }
    let changes = changes.into_iter().collect();
    api.submit(Command::AlterConfigs { resource, changes })
        .await?;
    Ok(Outcome::Created)
}

/// Each partition keeps the replicas that it has, as far as `replication_factor` allows.
fn reassignments(
    image: &Image,
    topic: &Topic,
    replication_factor: i16,
) -> Result<Vec<Reassignment>, Failure> {
    let factor = usize::try_from(replication_factor).unwrap_or(0);
    let mut moves = Vec::new();
    for (partition, present) in (0..).zip(&topic.partitions) {
        let mut replicas: Vec<BrokerId> = present.target().collect();
        if replicas.len() == factor {
            continue;
        }
        let placed = (factor > 0).then(|| machine::placement::spread(image, 1, factor).ok());
        let Some(placed) = placed.flatten() else {
            let brokers = image.brokers.len();
            let message = format!("{brokers} brokers cannot hold {replication_factor} replicas");
            return Err(Failure::invalid("replication_factor", message));
        };
        let mut others = placed.concat();
        others.retain(|id| !replicas.contains(id));
        let rack = |id: &BrokerId| image.brokers.get(id).map(|broker| &broker.rack);
        others.sort_by_key(|id| replicas.iter().any(|has| rack(has) == rack(id)));
        replicas.extend(others);
        replicas.truncate(factor);
        moves.push(Reassignment {
            topic: topic.id,
            partition,
            replicas: Some(replicas),
        });
    }
    Ok(moves)
}
