//! `ConsumerGroupHeartbeat` (KIP-848) and `ShareGroupHeartbeat` (KIP-932).

use std::collections::BTreeSet;
use std::sync::Arc;

use broker_coordinator::{by_topic, of_topic};
use broker_coordinator_machine::{Command, GroupKind, MemberHeartbeat, MemberStatus, Reply};
use kafka_wire::messages::{consumer_group_heartbeat as consumer, share_group_heartbeat as share};
use kafka_wire::{ErrorCode, Str, Versions};
use uuid::Uuid;

use super::kept::Budget;
use super::{
    Refusal, client_host, pattern, refuse_unless_enabled, shared, shared_option, submit, wire,
};
use crate::dispatch::{Answer, Call, Serve};

/// From this version on the client chooses its member id (KIP-1082).
const OWN_MEMBER_ID_FROM: i16 = 1;

impl Serve for consumer::Request {
    const OFFERED: Versions = Versions::new(0, 1);

    async fn serve(self, call: Call) -> Answer<consumer::Response> {
        let needs_id = call.version < OWN_MEMBER_ID_FROM
            && self.member_epoch == 0
            && self.member_id.is_empty();
        let owned = self.topic_partitions.map(|topics| {
            let topics = topics.into_iter();
            topics
                .flat_map(|t| of_topic(t.topic_id, t.partitions))
                .collect()
        });
        let request = MemberHeartbeat {
            member_id: if needs_id {
                Uuid::new_v4().to_string().into()
            } else {
                shared(&self.member_id)
            },
            epoch: self.member_epoch,
            instance_id: shared_option(self.instance_id.as_ref()),
            rack: shared_option(self.rack_id.as_ref()),
            rebalance_timeout_ms: (self.rebalance_timeout_ms != -1)
                .then_some(self.rebalance_timeout_ms),
            topics: self.subscribed_topic_names.as_deref().map(names),
            pattern: shared_option(self.subscribed_topic_regex.as_ref()),
            assignor: shared_option(self.server_assignor.as_ref()),
            owned,
            ..blank(&call, GroupKind::Consumer)
        };
        match heartbeat(&call, &self.group_id, request).await {
            Ok(status) => consumer::Response {
                member_id: Some(wire(&status.member_id)),
                member_epoch: status.epoch,
                heartbeat_interval_ms: status.heartbeat_interval_ms,
                assignment: status.assignment.map(|assigned| consumer::Assignment {
                    topic_partitions: by_topic(&assigned)
                        .map(|(topic_id, partitions)| consumer::ResponseTopicPartitions {
                            topic_id,
                            partitions,
                        })
                        .collect(),
                }),
                ..consumer::Response::default()
            },
            Err(refusal) => consumer::Response {
                error_code: refusal.code.code(),
                error_message: refusal.message,
                ..consumer::Response::default()
            },
        }
        .into()
    }
}

impl Serve for share::Request {
    const OFFERED: Versions = Versions::new(1, 1);

    async fn serve(self, call: Call) -> Answer<share::Response> {
        let request = MemberHeartbeat {
            member_id: shared(&self.member_id),
            epoch: self.member_epoch,
            rack: shared_option(self.rack_id.as_ref()),
            topics: self.subscribed_topic_names.as_deref().map(names),
            ..blank(&call, GroupKind::Share)
        };
        match heartbeat(&call, &self.group_id, request).await {
            Ok(status) => share::Response {
                member_id: Some(wire(&status.member_id)),
                member_epoch: status.epoch,
                heartbeat_interval_ms: status.heartbeat_interval_ms,
                assignment: status.assignment.map(|assigned| share::Assignment {
                    topic_partitions: by_topic(&assigned)
                        .map(|(topic_id, partitions)| share::TopicPartitions {
                            topic_id,
                            partitions,
                        })
                        .collect(),
                }),
                ..share::Response::default()
            },
            Err(refusal) => share::Response {
                error_code: refusal.code.code(),
                error_message: refusal.message,
                ..share::Response::default()
            },
        }
        .into()
    }
}

fn names(names: &[Str]) -> BTreeSet<Arc<str>> {
    names.iter().map(shared).collect()
}

/// A heartbeat with the fields that come from the connection.
fn blank(call: &Call, kind: GroupKind) -> MemberHeartbeat {
    MemberHeartbeat {
        kind,
        member_id: Arc::default(),
        epoch: 0,
        instance_id: None,
        rack: None,
        client_id: call.client_id.as_deref().unwrap_or_default().into(),
        client_host: client_host(call),
        rebalance_timeout_ms: None,
        topics: None,
        pattern: None,
        assignor: None,
        owned: None,
        budget: Arc::new(Budget(Arc::clone(&call.front.members))),
    }
}

async fn heartbeat(
    call: &Call,
    group: &Str,
    request: MemberHeartbeat,
) -> Result<MemberStatus, Refusal> {
    refuse_unless_enabled(call, request.kind)?;
    if let Some(text) = request.pattern.clone().filter(|text| !text.is_empty())
        && let Some(problem) = pattern::problem(text).await
    {
        return Err(Refusal::new(ErrorCode::InvalidRegularExpression, problem));
    }
    let (group, command) = (shared(group), Command::MemberHeartbeat(Box::new(request)));
    let mut status = submit(call, group.clone(), command, |reply| match reply {
        Reply::MemberHeartbeat(result) => Some(result),
        _ => None,
    })
    .await?;
    if let Some(text) = status.resolve.take() {
        pattern::resolve(call, &group, text).await;
    }
    Ok(status)
}
