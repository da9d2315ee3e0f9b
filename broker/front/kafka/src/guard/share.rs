//! APIs of share partitions. `ShareFetch` and `ShareAcknowledge` check their topics as they look them up.

use std::collections::HashSet;

use kafka_wire::messages::{
    alter_share_group_offsets as alter, delete_share_group_offsets as delete,
    describe_share_group_offsets as describe, share_acknowledge, share_fetch,
};
use kafka_wire::{ErrorCode, Str};
use machine::access::acl::Operation;
use machine::access::acl::ResourceType::{Group, Topic};

use super::{GROUP_DENIED, Guard, TOPIC_DENIED, denied_text, take_denied};
use crate::dispatch::{Answer, Call, Serve as _};
use crate::session::Rights;

/// A member needs `Read` on its group.
pub(crate) fn may_share(rights: &Rights, group: &str) -> Result<(), ErrorCode> {
    rights
        .may(Operation::Read, Group, group)
        .then_some(())
        .ok_or(ErrorCode::GroupAuthorizationFailed)
}

/// The handlers refuse a request without a group id.
macro_rules! of_members {
    ($($api:ident),+) => {$(
        impl Guard for $api::Request {
            async fn guard(self, call: Call) -> Answer<Self::Response> {
                if self.group_id.as_ref().is_none_or(|group| may_share(&call.rights(), group).is_ok()) {
                    return self.serve(call).await;
                }
                $api::Response { error_code: GROUP_DENIED, error_message: denied_text(), ..Default::default() }.into()
            }
        }
    )+};
}

of_members!(share_fetch, share_acknowledge);

impl Guard for describe::Request {
    async fn guard(mut self, call: Call) -> Answer<Self::Response> {
        let rights = call.rights();
        let denied = take_denied(&mut self.groups, |group| {
            rights.may(Operation::Describe, Group, &group.group_id)
        });
        let denied =
            denied
                .into_iter()
                .map(|group| describe::DescribeShareGroupOffsetsResponseGroup {
                    group_id: group.group_id,
                    topics: Vec::new(),
                    error_code: GROUP_DENIED,
                    error_message: denied_text(),
                });
        let whole = self.groups.iter().filter(|group| group.topics.is_none());
        let whole: HashSet<Str> = whole.map(|group| group.group_id.clone()).collect();
        self.serve(call).await.amend(|response| {
            for group in &mut response.groups {
                if whole.contains(&group.group_id) {
                    group
                        .topics
                        .retain(|topic| rights.has(Operation::Describe, Topic, &topic.topic_name));
                }
                let topics = group.topics.iter_mut();
                topics
                    .filter(|topic| !rights.may(Operation::Describe, Topic, &topic.topic_name))
                    .for_each(hide);
            }
            response.groups.extend(denied);
        })
    }
}

fn hide(topic: &mut describe::DescribeShareGroupOffsetsResponseTopic) {
    topic.topic_id = uuid::Uuid::nil();
    for partition in &mut topic.partitions {
        *partition = describe::DescribeShareGroupOffsetsResponsePartition {
            partition_index: partition.partition_index,
            start_offset: -1,
            error_code: TOPIC_DENIED,
            error_message: denied_text(),
            ..Default::default()
        };
    }
}

impl Guard for alter::Request {
    async fn guard(mut self, call: Call) -> Answer<Self::Response> {
        let rights = call.rights();
        if !rights.may_change::<Self>(Operation::Read, Group, &self.group_id) {
            return alter::Response {
                error_code: GROUP_DENIED,
                error_message: denied_text(),
                ..Default::default()
            }
            .into();
        }
        let denied = take_denied(&mut self.topics, |topic| {
            rights.may(Operation::Read, Topic, &topic.topic_name)
        });
        let denied = denied.into_iter().map(|topic| {
            let partitions = topic.partitions.iter().map(|asked| {
                alter::AlterShareGroupOffsetsResponsePartition {
                    partition_index: asked.partition_index,
                    error_code: TOPIC_DENIED,
                    error_message: denied_text(),
                }
            });
            alter::AlterShareGroupOffsetsResponseTopic {
                partitions: partitions.collect(),
                topic_name: topic.topic_name,
                ..Default::default()
            }
        });
        self.serve(call).await.amend(|response| {
            if response.error_code == 0 {
                response.responses.extend(denied);
            }
        })
    }
}

impl Guard for delete::Request {
    async fn guard(mut self, call: Call) -> Answer<Self::Response> {
        let rights = call.rights();
        if !rights.may_change::<Self>(Operation::Delete, Group, &self.group_id) {
            return delete::Response {
                error_code: GROUP_DENIED,
                error_message: denied_text(),
                ..Default::default()
            }
            .into();
        }
        let denied = take_denied(&mut self.topics, |topic| {
            rights.may(Operation::Read, Topic, &topic.topic_name)
        });
        let denied = denied
            .into_iter()
            .map(|topic| delete::DeleteShareGroupOffsetsResponseTopic {
                topic_name: topic.topic_name,
                error_code: TOPIC_DENIED,
                error_message: denied_text(),
                ..Default::default()
            });
        self.serve(call).await.amend(|response| {
            if response.error_code == 0 {
                response.responses.extend(denied);
            }
        })
    }
}
