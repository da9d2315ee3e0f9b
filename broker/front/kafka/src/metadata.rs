//! `Metadata`, `DescribeCluster` and `DescribeTopicPartitions`: where everything is.

mod cluster;
mod topic_partitions;

use std::{collections::HashSet, sync::Arc, time::Duration};

use kafka_wire::messages::metadata::{
    MetadataRequestTopic, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
    Request, Response,
};
use kafka_wire::{ErrorCode, Str, Versions};
use machine::access::acl::{CLUSTER, Operation, ResourceType};
use machine::metadata::image::{Image, Partition, Topic};
use tokio::time::timeout;

use super::dispatch::{Answer, Call, Serve};
use super::session::Rights;
use super::{directory, topics};

/// First version that looks topics up by id. Older ones carry the field, to be left alone.
const TOPIC_IDS_FROM: i16 = 12;

/// How long a client waits to be told of a broker: less than clients wait for an answer.
const BROKER_AWAITED: Duration = Duration::from_secs(5);

impl Serve for Request {
    const OFFERED: Versions = Versions::new(0, 13);

    async fn serve(self, call: Call) -> Answer<Response> {
        if call.version < TOPIC_IDS_FROM && names_an_id(&self) {
            return refused(self).into();
        }
        let Some(image) = with_a_broker(&call).await else {
            return Answer::Close;
        };
        let rights = Rights {
            session: call.client.session.clone(),
            image: image.clone(),
        };
        let asks_all = match &self.topics {
            None => true,
            // Version 0 had no null: an empty list meant all.
            Some(topics) => call.version == 0 && topics.is_empty(),
        };
        let described: Vec<MetadataResponseTopic> = if asks_all {
            image
                .topics
                .values()
                .filter(|topic| rights.has(Operation::Describe, ResourceType::Topic, &topic.name))
                .map(|topic| describe(&image, topic))
                .collect()
        } else {
            let wanted = self.topics.unwrap_or_default();
            let mut seen = HashSet::new();
            wanted
                .iter()
                .filter(|topic| seen.insert((topic.name.as_ref(), topic.topic_id)))
                .map(|topic| find(&rights, topic, self.allow_auto_topic_creation, &call))
                .collect()
        };
        // A topic that is asked for by name and by id is told once.
        let mut told = HashSet::new();
        let described = described
            .into_iter()
            .filter(|topic| topic.topic_id.is_nil() || told.insert(topic.topic_id))
            .collect();
        let mut response = Response {
            brokers: directory::told(&image, call.listener())
                .map(|(broker, endpoint)| MetadataResponseBroker {
                    node_id: broker.id.0,
                    host: Str::from(endpoint.host),
                    port: i32::from(endpoint.port),
                    rack: directory::rack(broker),
                })
                .collect(),
            cluster_id: Some(Str::from(call.front.config.cluster_id.as_str())),
            controller_id: any_controller(&call, &image),
            topics: described,
            ..Response::default()
        };
        if self.include_topic_authorized_operations {
            for topic in response.topics.iter_mut().filter(|t| t.error_code == 0) {
                let name = topic.name.as_deref().unwrap_or_default();
                topic.topic_authorized_operations = rights.listed(ResourceType::Topic, name);
            }
        }
        if self.include_cluster_authorized_operations {
            response.cluster_authorized_operations = rights.listed(ResourceType::Cluster, CLUSTER);
        }
        response.into()
    }
}

/// The image once it has a broker that clients can reach. All that are up may be on their way in, and Kafka, too,
/// serves nobody before it is in. Of a client that is told of no broker nobody hears again (librdkafka), and one whose
/// first request finds the connection closed gives up what it was to send (franz-go).
async fn with_a_broker(call: &Call) -> Option<Arc<Image>> {
    let mut images = call.front.metadata.watch();
    let has_one = |image: &Arc<Image>| {
        directory::reachable(image, call.listener())
            .next()
            .is_some()
    };
    let image = timeout(BROKER_AWAITED, images.wait_for(has_one)).await;
    image.ok()?.ok().map(|image| image.clone())
}

fn names_an_id(request: &Request) -> bool {
    request
        .topics
        .iter()
        .flatten()
        .any(|topic| topic.name.is_none() || !topic.topic_id.is_nil())
}

/// Nothing but the topics as they were named.
fn refused(request: Request) -> Response {
    let topics = request.topics.into_iter().flatten();
    Response {
        topics: topics
            .map(|topic| MetadataResponseTopic {
                error_code: ErrorCode::InvalidRequest.code(),
                name: Some(topic.name.unwrap_or_default()),
                topic_id: topic.topic_id,
                ..MetadataResponseTopic::default()
            })
            .collect(),
        ..Response::default()
    }
}

/// The broker that admin clients send changes to. Any will do, since each hands commands on; naming
/// the real leader of the metadata group saves the hop.
pub(super) fn any_controller(call: &Call, image: &Image) -> i32 {
    call.front
        .metadata
        .controller()
        .filter(|id| directory::is_reachable(image, *id))
        .or_else(|| {
            directory::reachable(image, call.listener())
                .map(|(broker, _)| broker.id)
                .next()
        })
        .map_or(-1, |id| id.0)
}

fn find(
    rights: &Rights,
    wanted: &MetadataRequestTopic,
    create: bool,
    call: &Call,
) -> MetadataResponseTopic {
    let image = &rights.image;
    let may_describe = |name: &str| rights.may(Operation::Describe, ResourceType::Topic, name);
    let Some(name) = &wanted.name else {
        let code = match directory::topic(image, "", wanted.topic_id) {
            Some(topic) if may_describe(&topic.name) => return describe(image, topic),
            Some(_) => ErrorCode::TopicAuthorizationFailed,
            None => ErrorCode::UnknownTopicId,
        };
        return MetadataResponseTopic {
            topic_id: wanted.topic_id,
            ..failed(code, None)
        };
    };
    if !may_describe(name) {
        return failed(ErrorCode::TopicAuthorizationFailed, Some(name));
    }
    if let Some(topic) = directory::topic_named(image, name) {
        return describe(image, topic);
    }
    let create = create && topics::creates_on_first_use(&call.front);
    if create
        && !rights.has_on_cluster(Operation::Create)
        && !rights.may(Operation::Create, ResourceType::Topic, name)
    {
        return failed(ErrorCode::TopicAuthorizationFailed, Some(name));
    }
    if topics::check_name(name).is_err() {
        return failed(ErrorCode::InvalidTopicException, Some(name));
    }
    // The first answer is that there is none; it appears a moment later, and clients ask again.
    if create && topics::create_on_first_use(&call.front, name) {
        rights.audit("CreateTopics", &format!("Topic:{name}"));
    }
    failed(ErrorCode::UnknownTopicOrPartition, Some(name))
}

fn failed(code: ErrorCode, name: Option<&Str>) -> MetadataResponseTopic {
    MetadataResponseTopic {
        error_code: code.code(),
        name: name.cloned(),
        ..MetadataResponseTopic::default()
    }
}

fn describe(image: &Image, topic: &Topic) -> MetadataResponseTopic {
    MetadataResponseTopic {
        error_code: ErrorCode::None.code(),
        name: Some(Str::from(&*topic.name)),
        topic_id: topic.id.0,
        is_internal: topic.internal,
        partitions: (0..)
            .zip(&topic.partitions)
            .map(|(index, partition)| describe_partition(image, index, partition))
            .collect(),
        ..MetadataResponseTopic::default()
    }
}

fn describe_partition(
    image: &Image,
    index: i32,
    partition: &Partition,
) -> MetadataResponsePartition {
    MetadataResponsePartition {
        error_code: availability(image, partition).code(),
        partition_index: index,
        leader_id: leader(image, partition),
        leader_epoch: partition.leader_epoch.0,
        replica_nodes: directory::ids(&partition.replicas),
        isr_nodes: directory::ids(&partition.shown_in_sync(image).0),
        offline_replicas: directory::offline(image, partition),
    }
}

/// -1 while nobody leads whom clients can reach.
fn leader(image: &Image, partition: &Partition) -> i32 {
    partition
        .leader
        .filter(|id| directory::is_reachable(image, *id))
        .map_or(-1, |id| id.0)
}

fn availability(image: &Image, partition: &Partition) -> ErrorCode {
    if leader(image, partition) < 0 {
        ErrorCode::LeaderNotAvailable
    } else {
        ErrorCode::None
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use machine::metadata::command::Command;
    use model::BrokerId;
    use uuid::Uuid;

    use super::*;
    use crate::testing::{self, Client};

    #[tokio::test]
    async fn client_is_answered_once_there_is_a_broker_to_tell_of() {
        let server = testing::serve("").await;
        let (id, epoch) = (BrokerId(1), 1);
        let fence = Command::FenceBroker { id, epoch };
        server.front.metadata.submit(fence).await.unwrap();
        let mut client = Client::connect(&server).await;
        let request = Request::default();
        let told = client.call(12, &request);
        tokio::pin!(told);
        let early = timeout(Duration::from_millis(100), &mut told).await;
        assert!(early.is_err(), "{early:?}");
        let unfence = Command::UnfenceBroker { id, epoch };
        server.front.metadata.submit(unfence).await.unwrap();
        assert_eq!(told.await.brokers.len(), 1);
    }

    /// Who were told of the only one left would know nobody when that one hangs and the others are back.
    #[tokio::test]
    async fn clients_hear_of_brokers_that_are_away_while_half_of_them_are() {
        let server = testing::serve("").await;
        let first = server.front.metadata.image().brokers[&BrokerId(1)].clone();
        let metadata = &server.front.metadata;
        for id in [2, 3] {
            let register = Command::RegisterBroker {
                id: BrokerId(id),
                incarnation: Uuid::nil(),
                rack: None,
                endpoints: first.endpoints.clone(),
                previous_epoch: None,
                last_life: None,
                levels: first.levels,
            };
            metadata.submit(register).await.unwrap();
        }
        let mut client = Client::connect(&server).await;
        let mut told = async || {
            let told = client.call(12, &Request::default()).await.brokers;
            told.iter().map(|broker| broker.node_id).collect::<Vec<_>>()
        };
        assert_eq!(told().await, [1, 2, 3]);
        let (id, epoch) = (BrokerId(2), metadata.image().brokers[&BrokerId(2)].epoch);
        let unfence = Command::UnfenceBroker { id, epoch };
        metadata.submit(unfence).await.unwrap();
        assert_eq!(told().await, [1, 2]);
    }

    #[tokio::test]
    async fn client_is_told_of_a_broker_or_of_nothing() {
        let server = testing::serve("").await;
        let id = BrokerId(1);
        let fence = Command::FenceBroker { id, epoch: 1 };
        server.front.metadata.submit(fence).await.unwrap();
        let mut client = Client::connect(&server).await;
        assert_eq!(client.try_call(12, &Request::default()).await, None);
    }
}
