//! APIs that name topics.

use kafka_wire::ErrorCode;
use kafka_wire::messages::*;
use machine::access::acl::Operation;
use machine::access::acl::ResourceType::Topic;

use super::{Guard, TOPIC_DENIED, denied_text, take_denied};
use crate::directory;
use crate::dispatch::{Answer, Call, Serve as _};
use crate::session::Rights;

impl Guard for list_offsets::Request {
    async fn guard(mut self, call: Call) -> Answer<Self::Response> {
        let rights = call.rights();
        let denied = take_denied(&mut self.topics, |topic| {
            rights.may(Operation::Describe, Topic, &topic.name)
        });
        let denied =
            denied.into_iter().map(|topic| {
                let partitions = topic.partitions.iter().map(|asked| {
                    list_offsets::ListOffsetsPartitionResponse {
                        partition_index: asked.partition_index,
                        error_code: TOPIC_DENIED,
                        ..Default::default()
                    }
                });
                list_offsets::ListOffsetsTopicResponse {
                    partitions: partitions.collect(),
                    name: topic.name,
                }
            });
        self.serve(call)
            .await
            .amend(|response| response.topics.extend(denied))
    }
}

impl Guard for offset_for_leader_epoch::Request {
    async fn guard(mut self, call: Call) -> Answer<Self::Response> {
        let rights = call.rights();
        let is_broker = rights.has_on_cluster(Operation::ClusterAction);
        let denied = take_denied(&mut self.topics, |topic| {
            is_broker || rights.may(Operation::Describe, Topic, &topic.topic)
        });
        let denied = denied.into_iter().map(|topic| {
            let partitions =
                topic
                    .partitions
                    .iter()
                    .map(|asked| offset_for_leader_epoch::EpochEndOffset {
                        partition: asked.partition,
                        error_code: TOPIC_DENIED,
                        ..Default::default()
                    });
            offset_for_leader_epoch::OffsetForLeaderTopicResult {
                partitions: partitions.collect(),
                topic: topic.topic,
            }
        });
        self.serve(call)
            .await
            .amend(|response| response.topics.extend(denied))
    }
}

impl Guard for describe_producers::Request {
    async fn guard(mut self, call: Call) -> Answer<Self::Response> {
        let rights = call.rights();
        let denied = take_denied(&mut self.topics, |topic| {
            rights.may(Operation::Read, Topic, &topic.name)
        });
        let denied =
            denied.into_iter().map(|topic| {
                let partitions = topic.partition_indexes.iter().map(|index| {
                    describe_producers::PartitionResponse {
                        partition_index: *index,
                        error_code: TOPIC_DENIED,
                        error_message: denied_text(),
                        active_producers: Vec::new(),
                    }
                });
                describe_producers::TopicResponse {
                    partitions: partitions.collect(),
                    name: topic.name,
                }
            });
        self.serve(call)
            .await
            .amend(|response| response.topics.extend(denied))
    }
}

impl Guard for delete_records::Request {
    async fn guard(mut self, call: Call) -> Answer<Self::Response> {
        let rights = call.rights();
        let denied = take_denied(&mut self.topics, |topic| {
            rights.may_change::<Self>(Operation::Delete, Topic, &topic.name)
        });
        let denied =
            denied.into_iter().map(|topic| {
                let partitions = topic.partitions.iter().map(|asked| {
                    delete_records::DeleteRecordsPartitionResult {
                        partition_index: asked.partition_index,
                        low_watermark: -1,
                        error_code: TOPIC_DENIED,
                    }
                });
                delete_records::DeleteRecordsTopicResult {
                    partitions: partitions.collect(),
                    name: topic.name,
                }
            });
        self.serve(call)
            .await
            .amend(|response| response.topics.extend(denied))
    }
}

impl Guard for create_partitions::Request {
    async fn guard(mut self, call: Call) -> Answer<Self::Response> {
        let rights = call.rights();
        let denied = take_denied(&mut self.topics, |topic| {
            rights.may_change::<Self>(Operation::Alter, Topic, &topic.name)
        });
        let denied =
            denied
                .into_iter()
                .map(|topic| create_partitions::CreatePartitionsTopicResult {
                    name: topic.name,
                    error_code: TOPIC_DENIED,
                    error_message: denied_text(),
                });
        self.serve(call)
            .await
            .amend(|response| response.results.extend(denied))
    }
}

impl Guard for create_topics::Request {
    async fn guard(mut self, call: Call) -> Answer<Self::Response> {
        let rights = call.rights();
        let creates_any = rights.has_on_cluster(Operation::Create);
        let denied = take_denied(&mut self.topics, |topic| {
            let configs = topic.configs.iter();
            let configs = configs.map(|one| (&*one.name, one.value.as_deref()));
            (creates_any || rights.may(Operation::Create, Topic, &topic.name))
                && super::configs::may_name_subjects(&rights, &topic.name, configs)
        });
        for topic in self.topics.iter().filter(|_| !self.validate_only) {
            rights.audit_change::<Self>(Topic, &topic.name);
        }
        let denied = denied
            .into_iter()
            .map(|topic| create_topics::CreatableTopicResult {
                name: topic.name,
                error_code: TOPIC_DENIED,
                error_message: denied_text(),
                configs: Some(Vec::new()),
                ..Default::default()
            });
        self.serve(call).await.amend(|response| {
            for created in &mut response.topics {
                if created.error_code == 0
                    && !rights.has(Operation::DescribeConfigs, Topic, &created.name)
                {
                    (created.num_partitions, created.replication_factor) = (-1, -1);
                    (created.configs, created.topic_config_error_code) =
                        (Some(Vec::new()), TOPIC_DENIED);
                }
            }
            response.topics.extend(denied);
        })
    }
}

impl Guard for delete_topics::Request {
    async fn guard(mut self, call: Call) -> Answer<Self::Response> {
        let rights = call.rights();
        let named = self
            .topic_names
            .drain(..)
            .map(|name| delete_topics::DeleteTopicState {
                name: Some(name),
                ..Default::default()
            });
        self.topics.extend(named);
        let mut denied = Vec::new();
        self.topics.retain(|topic| {
            check_deletion(&rights, topic)
                .map_err(|result| denied.push(result))
                .is_ok()
        });
        self.serve(call)
            .await
            .amend(|response| response.responses.extend(denied))
    }
}

fn check_deletion(
    rights: &Rights,
    asked: &delete_topics::DeleteTopicState,
) -> Result<(), delete_topics::DeletableTopicResult> {
    let found = directory::topic(
        &rights.image,
        asked.name.as_deref().unwrap_or_default(),
        asked.topic_id,
    );
    let name = found
        .map(|topic| &*topic.name)
        .or_else(|| asked.name.as_deref().filter(|_| asked.topic_id.is_nil()));
    if rights.has_on_cluster(Operation::Delete)
        || name.is_some_and(|name| rights.may(Operation::Delete, Topic, name))
    {
        rights.audit_change::<delete_topics::Request>(
            Topic,
            &name.map_or_else(|| asked.topic_id.to_string(), str::to_owned),
        );
        return Ok(());
    }
    let visible = name.filter(|name| rights.has(Operation::Describe, Topic, name));
    // An unknown id is answered here: the handler would look again, and might find a topic that no ACL was asked for.
    let code = match (name, found) {
        (None, _) => ErrorCode::UnknownTopicId,
        (_, None) if visible.is_some() => ErrorCode::UnknownTopicOrPartition,
        _ => ErrorCode::TopicAuthorizationFailed,
    };
    Err(delete_topics::DeletableTopicResult {
        name: asked.name.clone().or_else(|| visible.map(Into::into)),
        topic_id: asked.topic_id,
        error_code: code.code(),
        error_message: Some(code.name().into()),
    })
}
