//! APIs that need an operation on the cluster.

use std::collections::BTreeSet;

use kafka_wire::ErrorCode;
use kafka_wire::messages::*;
use machine::access::acl::{CLUSTER, Operation, ResourceType};

use super::{CLUSTER_DENIED, Guard, denied_text};
use crate::dispatch::{Answer, Call, Serve as _};

/// For an API whose denial is one error code for the whole request. `changes` writes the request to the audit log.
macro_rules! whole {
    ($($api:ident $verb:ident $operation:ident),+ $(,)?) => {$(
        impl Guard for $api::Request {
            async fn guard(self, call: Call) -> Answer<Self::Response> {
                if whole!(@$verb call, Operation::$operation) {
                    return self.serve(call).await;
                }
                let mut response = $api::Response::default();
                response.error_code = CLUSTER_DENIED;
                response.into()
            }
        }
    )+};
    (@reads $call:ident, $operation:expr) => { $call.rights().may_on_cluster($operation) };
    (@changes $call:ident, $operation:expr) => { $call.rights().may_change::<Self>($operation, ResourceType::Cluster, CLUSTER) };
}

whole! {
    describe_acls reads Describe,
    describe_log_dirs reads Describe,
    describe_quorum reads Describe,
    list_config_resources reads DescribeConfigs,
    describe_client_quotas reads DescribeConfigs,
    update_features changes Alter,
    unregister_broker changes Alter,
    add_raft_voter changes Alter,
    remove_raft_voter changes Alter,
}

impl Guard for init_producer_id::Request {
    async fn guard(self, call: Call) -> Answer<Self::Response> {
        let rights = call.rights();
        let writes_a_topic = || {
            rights.session.permissions.allows_any(
                &rights.image,
                Operation::Write,
                ResourceType::Topic,
            )
        };
        let error_code = match &self.transactional_id {
            Some(id) if !rights.may(Operation::Write, ResourceType::TransactionalId, id) => {
                ErrorCode::TransactionalIdAuthorizationFailed.code()
            }
            None if !writes_a_topic() && !rights.may_on_cluster(Operation::IdempotentWrite) => {
                CLUSTER_DENIED
            }
            _ => return self.serve(call).await,
        };
        init_producer_id::Response {
            error_code,
            producer_epoch: -1,
            ..Default::default()
        }
        .into()
    }
}

impl Guard for create_acls::Request {
    async fn guard(self, call: Call) -> Answer<Self::Response> {
        if call
            .rights()
            .may_grant(Operation::Alter, ResourceType::Cluster, CLUSTER)
        {
            return self.serve(call).await;
        }
        let result = create_acls::AclCreationResult {
            error_code: CLUSTER_DENIED,
            error_message: denied_text(),
        };
        create_acls::Response {
            results: vec![result; self.creations.len()],
            ..Default::default()
        }
        .into()
    }
}

impl Guard for delete_acls::Request {
    async fn guard(self, call: Call) -> Answer<Self::Response> {
        if call
            .rights()
            .may_grant(Operation::Alter, ResourceType::Cluster, CLUSTER)
        {
            return self.serve(call).await;
        }
        let result = delete_acls::DeleteAclsFilterResult {
            error_code: CLUSTER_DENIED,
            error_message: denied_text(),
            matching_acls: Vec::new(),
        };
        delete_acls::Response {
            filter_results: vec![result; self.filters.len()],
            ..Default::default()
        }
        .into()
    }
}

impl Guard for describe_user_scram_credentials::Request {
    async fn guard(self, call: Call) -> Answer<Self::Response> {
        if call.rights().may_on_cluster(Operation::Describe) {
            return self.serve(call).await;
        }
        let results = self.users.into_iter().flatten().map(|user| {
            describe_user_scram_credentials::DescribeUserScramCredentialsResult {
                user: user.name,
                error_code: CLUSTER_DENIED,
                error_message: denied_text(),
                credential_infos: Vec::new(),
            }
        });
        describe_user_scram_credentials::Response {
            error_code: CLUSTER_DENIED,
            error_message: denied_text(),
            results: results.collect(),
            ..Default::default()
        }
        .into()
    }
}

impl Guard for alter_user_scram_credentials::Request {
    async fn guard(self, call: Call) -> Answer<Self::Response> {
        if call
            .rights()
            .may_grant(Operation::Alter, ResourceType::Cluster, CLUSTER)
        {
            return self.serve(call).await;
        }
        let deleted = self.deletions.into_iter().map(|deletion| deletion.name);
        let users: BTreeSet<_> = deleted
            .chain(self.upsertions.into_iter().map(|upsertion| upsertion.name))
            .collect();
        let results = users.into_iter().map(|user| {
            alter_user_scram_credentials::AlterUserScramCredentialsResult {
                user,
                error_code: CLUSTER_DENIED,
                error_message: denied_text(),
            }
        });
        alter_user_scram_credentials::Response {
            results: results.collect(),
            ..Default::default()
        }
        .into()
    }
}

impl Guard for alter_client_quotas::Request {
    async fn guard(self, call: Call) -> Answer<Self::Response> {
        if call
            .rights()
            .may_change::<Self>(Operation::AlterConfigs, ResourceType::Cluster, CLUSTER)
        {
            return self.serve(call).await;
        }
        let entries = self.entries.into_iter().map(|entry| {
            let parts =
                entry
                    .entity
                    .into_iter()
                    .map(|part| alter_client_quotas::ResponseEntityData {
                        entity_type: part.entity_type,
                        entity_name: part.entity_name,
                    });
            alter_client_quotas::ResponseEntryData {
                error_code: CLUSTER_DENIED,
                error_message: denied_text(),
                entity: parts.collect(),
            }
        });
        alter_client_quotas::Response {
            entries: entries.collect(),
            ..Default::default()
        }
        .into()
    }
}

impl Guard for alter_replica_log_dirs::Request {
    async fn guard(self, call: Call) -> Answer<Self::Response> {
        if call
            .rights()
            .may_change::<Self>(Operation::Alter, ResourceType::Cluster, CLUSTER)
        {
            return self.serve(call).await;
        }
        let topics = self
            .dirs
            .into_iter()
            .flat_map(|dir| dir.topics)
            .map(|topic| {
                let partitions = topic.partitions.into_iter().map(|partition_index| {
                    alter_replica_log_dirs::AlterReplicaLogDirPartitionResult {
                        partition_index,
                        error_code: CLUSTER_DENIED,
                    }
                });
                alter_replica_log_dirs::AlterReplicaLogDirTopicResult {
                    topic_name: topic.name,
                    partitions: partitions.collect(),
                }
            });
        alter_replica_log_dirs::Response {
            results: topics.collect(),
            ..Default::default()
        }
        .into()
    }
}

impl Guard for elect_leaders::Request {
    async fn guard(self, call: Call) -> Answer<Self::Response> {
        if call
            .rights()
            .may_change::<Self>(Operation::Alter, ResourceType::Cluster, CLUSTER)
        {
            return self.serve(call).await;
        }
        let topics =
            self.topic_partitions.into_iter().flatten().map(|topic| {
                let partitions = topic.partitions.into_iter().map(|partition_id| {
                    elect_leaders::PartitionResult {
                        partition_id,
                        error_code: CLUSTER_DENIED,
                        error_message: denied_text(),
                    }
                });
                elect_leaders::ReplicaElectionResult {
                    topic: topic.topic,
                    partition_result: partitions.collect(),
                }
            });
        elect_leaders::Response {
            // Version 0 has no code for the whole request.
            error_code: if call.version == 0 { 0 } else { CLUSTER_DENIED },
            replica_election_results: topics.collect(),
            ..Default::default()
        }
        .into()
    }
}

impl Guard for alter_partition_reassignments::Request {
    async fn guard(self, call: Call) -> Answer<Self::Response> {
        if call
            .rights()
            .may_change::<Self>(Operation::Alter, ResourceType::Cluster, CLUSTER)
        {
            return self.serve(call).await;
        }
        let topics = self.topics.into_iter().map(|topic| {
            let partitions = topic.partitions.iter().map(|partition| {
                alter_partition_reassignments::ReassignablePartitionResponse {
                    partition_index: partition.partition_index,
                    error_code: CLUSTER_DENIED,
                    error_message: denied_text(),
                }
            });
            alter_partition_reassignments::ReassignableTopicResponse {
                partitions: partitions.collect(),
                name: topic.name,
            }
        });
        alter_partition_reassignments::Response {
            error_code: CLUSTER_DENIED,
            error_message: denied_text(),
            responses: topics.collect(),
            ..Default::default()
        }
        .into()
    }
}

impl Guard for list_partition_reassignments::Request {
    async fn guard(self, call: Call) -> Answer<Self::Response> {
        if call.rights().may_on_cluster(Operation::Describe) {
            return self.serve(call).await;
        }
        let topics = self.topics.into_iter().flatten().map(|topic| {
            let partitions = topic.partition_indexes.into_iter().map(|partition_index| {
                list_partition_reassignments::OngoingPartitionReassignment {
                    partition_index,
                    ..Default::default()
                }
            });
            list_partition_reassignments::OngoingTopicReassignment {
                name: topic.name,
                partitions: partitions.collect(),
            }
        });
        list_partition_reassignments::Response {
            error_code: CLUSTER_DENIED,
            error_message: denied_text(),
            topics: topics.collect(),
            ..Default::default()
        }
        .into()
    }
}
