//! `CreatePartitions`.

use std::collections::HashMap;

use kafka_wire::messages::create_partitions::{
    CreatePartitionsTopic, CreatePartitionsTopicResult, Request, Response,
};
use kafka_wire::{ErrorCode, Str, Versions};
use machine::metadata::command::Command;
use model::BrokerId;
use uuid::Uuid;

use super::{Failure, Lookup, submit};
use crate::Front;
use crate::dispatch::{Answer, Call, Serve};
use crate::quotas::Mutations;

/// First version whose clients know what to do when a quota is used up (KIP-599).
const STRICT_FROM: i16 = 3;

impl Serve for Request {
    const OFFERED: Versions = Versions::new(0, 3);

    async fn serve(self, call: Call) -> Answer<Response> {
        let mut times: HashMap<Str, usize> = HashMap::new();
        for topic in &self.topics {
            *times.entry(topic.name.clone()).or_default() += 1;
        }
        let mut results = Vec::with_capacity(self.topics.len());
        let quota = call.mutations(STRICT_FROM);
        let lookup = Lookup::new(&call.front);
        for topic in &self.topics {
            // One that is named twice is refused, and told once.
            let Some(times) = times.remove(&topic.name) else {
                continue;
            };
            let grown = if times == 1 {
                grow(
                    &call.front,
                    &lookup,
                    &quota,
                    topic,
                    self.timeout_ms,
                    self.validate_only,
                )
                .await
            } else {
                Err(Failure::new(
                    ErrorCode::InvalidRequest,
                    "Duplicate topic name.",
                ))
            };
            let (error_code, error_message) = match grown {
                Ok(()) => (ErrorCode::None, None),
                Err(failure) => (failure.code, Some(failure.message.into())),
            };
            results.push(CreatePartitionsTopicResult {
                name: topic.name.clone(),
                error_code: error_code.code(),
                error_message,
            });
        }
        Response {
            results,
            ..Response::default()
        }
        .into()
    }
}

async fn grow(
    front: &Front,
    lookup: &Lookup<'_>,
    quota: &Mutations<'_>,
    wanted: &CreatePartitionsTopic,
    timeout_ms: i32,
    validate_only: bool,
) -> Result<(), Failure> {
    let Some(topic) = lookup.find(&wanted.name, Uuid::nil()).await? else {
        return Err(Failure::new(
            ErrorCode::UnknownTopicOrPartition,
            "This server does not host this topic-partition.",
        ));
    };
    super::check_not_of_mqtt(&topic.name)?;
    if front.metadata.image().links.mirror(topic.id).is_some() {
        // The mirror may have been promoted.
        lookup.catch_up().await?;
    }
    if let Some(mirror) = front.metadata.image().links.mirror(topic.id) {
        let message = format!(
            "the topic is a mirror of the link {}, and has the partitions of its source; add them there, or promote the topic",
            mirror.link
        );
        return Err(Failure::new(ErrorCode::PolicyViolation, message));
    }
    let now = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
    let added = wanted.count.saturating_sub(now);
    quota.take(usize::try_from(added).unwrap_or_default())?;
    let assignments = wanted.assignments.iter().flatten();
    let command = Command::CreatePartitions {
        topic: topic.id,
        count: wanted.count,
        assignments: assignments
            .map(|partition| partition.broker_ids.iter().copied().map(BrokerId).collect())
            .collect(),
    };
    submit(front, command, timeout_ms, validate_only)
        .await
        .map(drop)
}
