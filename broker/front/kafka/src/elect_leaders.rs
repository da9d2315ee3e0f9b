//! `ElectLeaders`: back to the preferred replicas, or to any that is left.

use kafka_wire::messages::elect_leaders::{
    PartitionResult, ReplicaElectionResult, Request, Response,
};
use kafka_wire::{ErrorCode, Str, Versions};
use machine::metadata::election::Election;
use machine::metadata::image::Image;
use model::TopicId;
use uuid::Uuid;

use super::dispatch::{Answer, Call, Serve};
use super::topics::Lookup;
use super::{directory, topics};

#[cfg(test)]
mod tests;

fn election_of(election_type: i8) -> Option<Election> {
    match election_type {
        0 => Some(Election::Preferred),
        1 => Some(Election::Unclean),
        _ => None,
    }
}

/// What Kafka says where it cannot be done.
fn impossible(election: Election) -> ErrorCode {
    match election {
        Election::Preferred => ErrorCode::PreferredLeaderNotAvailable,
        Election::Unclean => ErrorCode::EligibleLeadersNotAvailable,
    }
}

impl Serve for Request {
    const OFFERED: Versions = Versions::new(0, 2);

    async fn serve(self, call: Call) -> Answer<Response> {
        let Some(election) = election_of(self.election_type) else {
            return refused(self).into();
        };
        let topics = self.topic_partitions.iter().flatten();
        let named: Vec<_> = topics.map(|topic| (&*topic.topic, Uuid::nil())).collect();
        let before = match Lookup::new(&call.front).image(&named).await {
            Ok(image) => image,
            Err(failure) => {
                return Response {
                    error_code: failure.code.code(),
                    ..Response::default()
                }
                .into();
            }
        };
        let all = self.topic_partitions.is_none();
        let mut wanted = match self.topic_partitions {
            Some(topics) => topics
                .into_iter()
                .map(|topic| {
                    let id = directory::topic_named(&before, &topic.topic).map(|topic| topic.id);
                    let partitions = topic.partitions.into_iter();
                    let results = partitions.map(|index| result(election, &before, id, index));
                    (id, topic.topic, results.collect())
                })
                .collect(),
            None => every_topic(election, &before),
        };
        let elections: Vec<(TopicId, i32)> = wanted
            .iter()
            .filter_map(|(id, _, results)| Some(((*id)?, results)))
            .flat_map(|(id, results)| results.iter().map(move |result| (id, result)))
            .filter(|(_, result)| result.error_code == ErrorCode::None.code())
            .map(|(id, result)| (id, result.partition_id))
            .collect();
        let mut error_code = ErrorCode::None;
        if !elections.is_empty() {
            let command = call.front.metadata.election(election, elections).await;
            match topics::submit(&call.front, command, self.timeout_ms, false).await {
                Ok(_) => settle(election, &call.front.metadata.image(), &mut wanted),
                Err(failure) => error_code = failure.code,
            }
        }
        Response {
            error_code: error_code.code(),
            replica_election_results: wanted
                .into_iter()
                .map(|(_, topic, mut partition_result)| {
                    if all {
                        partition_result
                            .retain(|r| r.error_code != ErrorCode::ElectionNotNeeded.code());
                    }
                    ReplicaElectionResult {
                        topic,
                        partition_result,
                    }
                })
                .filter(|topic| !all || !topic.partition_result.is_empty())
                .collect(),
            ..Response::default()
        }
        .into()
    }
}

/// Every partition that was named, with what is wrong with the request.
fn refused(request: Request) -> Response {
    let code = ErrorCode::InvalidRequest.code();
    let topics = request.topic_partitions.into_iter().flatten();
    let results = topics.map(|topic| ReplicaElectionResult {
        topic: topic.topic,
        partition_result: topic
            .partitions
            .into_iter()
            .map(|partition_id| PartitionResult {
                partition_id,
                error_code: code,
                error_message: Some(Str::from_static("Unknown election type.")),
            })
            .collect(),
    });
    Response {
        error_code: code,
        replica_election_results: results.collect(),
        ..Response::default()
    }
}

type Wanted = (Option<TopicId>, Str, Vec<PartitionResult>);

fn every_topic(election: Election, image: &Image) -> Vec<Wanted> {
    image
        .topics
        .values()
        .map(|topic| {
            let indexes = (0..).zip(&topic.partitions).map(|(index, _)| index);
            let results = indexes.map(|index| result(election, image, Some(topic.id), index));
            (Some(topic.id), Str::from(&*topic.name), results.collect())
        })
        .collect()
}

/// NONE for a partition whose election is needed and can be held.
fn result(
    election: Election,
    image: &Image,
    topic: Option<TopicId>,
    index: i32,
) -> PartitionResult {
    let partition = topic
        .and_then(|id| image.topics.get(&id))
        .and_then(|topic| directory::partition(topic, index));
    let code = match partition {
        None => ErrorCode::UnknownTopicOrPartition,
        Some(partition) if election.is_done(partition) => ErrorCode::ElectionNotNeeded,
        Some(partition) if election.is_possible(image, partition) => ErrorCode::None,
        Some(_) => impossible(election),
    };
    PartitionResult {
        partition_id: index,
        error_code: code.code(),
        error_message: message(code),
    }
}

fn message(code: ErrorCode) -> Option<Str> {
    let text = match code {
        ErrorCode::None => return None,
        ErrorCode::UnknownTopicOrPartition => "No such topic or partition.",
        ErrorCode::ElectionNotNeeded => "Leader election not needed for topic partition.",
        ErrorCode::EligibleLeadersNotAvailable => {
            "Eligible topic partition leaders are not available."
        }
        _ => "The preferred leader was not available.",
    };
    Some(Str::from_static(text))
}

/// Looks at what became of the elections.
fn settle(election: Election, image: &Image, wanted: &mut [Wanted]) {
    for (id, _, results) in wanted {
        for result in results.iter_mut().filter(|r| r.error_code == 0) {
            let elected = id
                .and_then(|id| image.topics.get(&id))
                .and_then(|topic| directory::partition(topic, result.partition_id))
                .is_some_and(|partition| election.is_done(partition));
            if !elected {
                let code = impossible(election);
                result.error_code = code.code();
                result.error_message = message(code);
            }
        }
    }
}
