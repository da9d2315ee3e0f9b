//! `ConsumerGroupDescribe` and `ShareGroupDescribe`.

use std::collections::HashSet;

use broker_coordinator::by_topic;
use broker_coordinator_machine::{
    GroupKind, ModernDescription, ModernMemberDescription, Partitions,
};
use futures::future::join_all;
use kafka_wire::messages::{consumer_group_describe as consumer, share_group_describe as share};
use kafka_wire::{ErrorCode, Str, Versions};
use machine::access::acl::ResourceType;
use machine::metadata::image::Image;
use model::TopicId;
use uuid::Uuid;

use super::admin::NOT_ASKED;
use super::{Failed, Refusal, refuse_unless_enabled, wire, wire_option};
use crate::dispatch::{Answer, Call, Serve};
use crate::error_code;

/// Values of `member_type` (KIP-1099).
const CLASSIC_MEMBER: i8 = 0;
const CONSUMER_MEMBER: i8 = 1;

/// The two responses differ only in their members.
macro_rules! describe {
    ($api:ident, $kind:expr, $offered:expr, $member:ident) => {
        impl Serve for $api::Request {
            const OFFERED: Versions = $offered;

            async fn serve(self, call: Call) -> Answer<$api::Response> {
                let found = find_all(&call, $kind, &self.group_ids).await;
                let rights = call.rights();
                let groups = found.into_iter().map(|(group_id, found)| match found {
                    Ok(group) => $api::DescribedGroup {
                        group_state: Str::from_static(group.condition.name()),
                        group_epoch: group.epoch,
                        assignment_epoch: group.target_epoch,
                        assignor_name: Str::from_static(group.assignor),
                        members: group
                            .members
                            .iter()
                            .map(|m| $member(m, &rights.image))
                            .collect(),
                        authorized_operations: if self.include_authorized_operations {
                            rights.listed(ResourceType::Group, &group_id)
                        } else {
                            NOT_ASKED
                        },
                        group_id,
                        ..Default::default()
                    },
                    Err(refusal) => $api::DescribedGroup {
                        group_id,
                        error_code: refusal.code.code(),
                        error_message: refusal.message,
                        ..Default::default()
                    },
                });
                $api::Response {
                    groups: groups.collect(),
                    ..Default::default()
                }
                .into()
            }
        }
    };
}

describe!(
    consumer,
    GroupKind::Consumer,
    Versions::new(0, 1),
    consumer_member
);
describe!(share, GroupKind::Share, Versions::new(1, 1), share_member);

/// A group that is named twice is described once, because a description can be large.
async fn find_all(
    call: &Call,
    kind: GroupKind,
    ids: &[Str],
) -> Vec<(Str, Result<ModernDescription, Refusal>)> {
    let mut named = HashSet::new();
    let once = ids.iter().filter(|id| named.insert(*id));
    join_all(once.map(|id| async move { (id.clone(), find(call, kind, id).await) })).await
}

async fn find(call: &Call, kind: GroupKind, id: &Str) -> Result<ModernDescription, Refusal> {
    refuse_unless_enabled(call, kind)?;
    if id.is_empty() {
        return Err(Refusal::new(
            ErrorCode::InvalidGroupId,
            "The group id is empty.",
        ));
    }
    let name = id.clone();
    let found = call
        .front
        .groups
        .query(id, move |state| state.describe_modern(&name, kind));
    let found = found
        .await
        .map_err(|why| Failed::Unavailable(error_code::coordinator(&why)))?;
    Ok(found.map_err(Failed::Refused)?)
}

fn consumer_member(member: &ModernMemberDescription, image: &Image) -> consumer::Member {
    let assignment = |partitions| consumer::Assignment {
        topic_partitions: named(partitions, image)
            .map(
                |(topic_id, topic_name, partitions)| consumer::TopicPartitions {
                    topic_id,
                    topic_name,
                    partitions,
                },
            )
            .collect(),
    };
    let profile = &member.profile;
    consumer::Member {
        member_id: wire(&member.id),
        instance_id: wire_option(profile.instance_id.as_ref()),
        rack_id: wire_option(profile.rack.as_ref()),
        member_epoch: member.epoch,
        client_id: wire(&profile.client_id),
        client_host: wire(&profile.client_host),
        subscribed_topic_names: profile.topics.iter().map(|name| wire(name)).collect(),
        subscribed_topic_regex: Some(wire(profile.pattern.as_deref().unwrap_or_default())),
        assignment: assignment(&member.assigned),
        target_assignment: assignment(&member.target),
        member_type: if profile.classic.is_some() {
            CLASSIC_MEMBER
        } else {
            CONSUMER_MEMBER
        },
    }
}

fn share_member(member: &ModernMemberDescription, image: &Image) -> share::Member {
    let assigned = named(&member.assigned, image);
    let assigned = assigned.map(
        |(topic_id, topic_name, partitions)| share::TopicPartitions {
            topic_id,
            topic_name,
            partitions,
        },
    );
    let profile = &member.profile;
    share::Member {
        member_id: wire(&member.id),
        rack_id: wire_option(profile.rack.as_ref()),
        member_epoch: member.epoch,
        client_id: wire(&profile.client_id),
        client_host: wire(&profile.client_host),
        subscribed_topic_names: profile.topics.iter().map(|name| wire(name)).collect(),
        assignment: share::Assignment {
            topic_partitions: assigned.collect(),
        },
    }
}

/// Leaves out deleted topics.
fn named<'a>(
    partitions: &'a Partitions,
    image: &'a Image,
) -> impl Iterator<Item = (Uuid, Str, Vec<i32>)> + 'a {
    by_topic(partitions).filter_map(|(id, partitions)| {
        let topic = image.topics.get(&TopicId(id))?;
        Some((id, wire(&topic.name), partitions))
    })
}
