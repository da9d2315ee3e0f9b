//! The records of consumer groups and share groups, in Kafka's formats. All values have version 0.

use std::collections::BTreeMap;
use std::sync::Arc;

use broker_coordinator_machine::{
    ClassicProfile, Current, Entry, GroupEpoch, GroupId, GroupKind, Partitions, Profile, Progress,
    Protocol, Record, Resolution, TargetEpoch,
};
use bytes::Bytes;
use kafka_wire::messages::{
    consumer_group_current_member_assignment_record as consumer_current,
    consumer_group_member_metadata_record as consumer_member,
    consumer_group_metadata_record as consumer_epoch,
    consumer_group_regular_expression_record as regular_expression,
    consumer_group_target_assignment_member_record as consumer_target,
    consumer_group_target_assignment_metadata_record as consumer_target_epoch,
    share_group_current_member_assignment_record as share_current,
    share_group_member_metadata_record as share_member, share_group_metadata_record as share_epoch,
};
use kafka_wire::{EncodeError, Message, Str};
use model::TopicPartition;

use super::{Unreadable, numbered, versioned};
use crate::{by_topic, of_topic};

/// Record types, written before each key. Share groups reuse the key formats and target values of consumer groups.
const CONSUMER_EPOCH: i16 = 3;
const CONSUMER_MEMBER: i16 = 5;
const CONSUMER_TARGET_EPOCH: i16 = 6;
const CONSUMER_TARGET: i16 = 7;
const CONSUMER_CURRENT: i16 = 8;
const SHARE_MEMBER: i16 = 10;
const SHARE_EPOCH: i16 = 11;
const SHARE_TARGET_EPOCH: i16 = 12;
const SHARE_TARGET: i16 = 13;
const SHARE_CURRENT: i16 = 14;
const REGULAR_EXPRESSION: i16 = 16;

/// Kafka's numbers of a member's states.
const STABLE: i8 = 0;
const UNREVOKED: i8 = 1;
const UNRELEASED: i8 = 2;

type Encoded = Result<(Bytes, Option<Bytes>), EncodeError>;

pub(super) fn encode(group: &str, kind: GroupKind, entry: &Entry) -> Encoded {
    let group_id = || Str::from(group);
    let of_group = || consumer_epoch::Key {
        group_id: group_id(),
    };
    let of_member = |id: &str| consumer_member::Key {
        group_id: group_id(),
        member_id: Str::from(id),
    };
    let is_share = kind == GroupKind::Share;
    match entry {
        Entry::Epoch(value) if is_share => {
            let value = value.map(|v| share_epoch::Value {
                epoch: v.epoch,
                metadata_hash: v.topics_hash,
            });
            pair(SHARE_EPOCH, &of_group(), value)
        }
        Entry::Epoch(value) => {
            let value = value.map(|v| consumer_epoch::Value {
                epoch: v.epoch,
                metadata_hash: v.topics_hash,
            });
            pair(CONSUMER_EPOCH, &of_group(), value)
        }
        Entry::Profile(id, value) if is_share => pair(
            SHARE_MEMBER,
            &of_member(id),
            value.as_ref().map(share_profile_to_wire),
        ),
        Entry::Profile(id, value) => pair(
            CONSUMER_MEMBER,
            &of_member(id),
            value.as_ref().map(profile_to_wire),
        ),
        Entry::TargetEpoch(value) => {
            let value = value.map(|v| consumer_target_epoch::Value {
                assignment_epoch: v.epoch,
                assignment_timestamp: v.assigned_ms,
            });
            let number = if is_share {
                SHARE_TARGET_EPOCH
            } else {
                CONSUMER_TARGET_EPOCH
            };
            pair(number, &of_group(), value)
        }
        Entry::Target(id, value) => {
            let number = if is_share {
                SHARE_TARGET
            } else {
                CONSUMER_TARGET
            };
            pair(number, &of_member(id), value.as_ref().map(target_to_wire))
        }
        Entry::Current(id, value) if is_share => pair(
            SHARE_CURRENT,
            &of_member(id),
            value.as_ref().map(share_current_to_wire),
        ),
        Entry::Current(id, value) => pair(
            CONSUMER_CURRENT,
            &of_member(id),
            value.as_ref().map(current_to_wire),
        ),
        Entry::Pattern(pattern, value) => {
            let key = regular_expression::Key {
                group_id: group_id(),
                regular_expression: Str::from(&**pattern),
            };
            let value = value.as_ref().map(|v| regular_expression::Value {
                topics: v.topics.iter().map(text).collect(),
                version: v.version.cast_signed(),
                timestamp: v.resolved_ms,
            });
            pair(REGULAR_EXPRESSION, &key, value)
        }
    }
}

fn pair(number: i16, key: &impl Message, value: Option<impl Message>) -> Encoded {
    let value = value.map(|value| numbered(0, &value, 0)).transpose()?;
    Ok((numbered(number, key, 0)?, value))
}

/// `key` is without its number. `None` for a record of another kind.
pub(super) fn decode(
    number: i16,
    key: Bytes,
    value: Option<&Bytes>,
) -> Result<Option<Record>, Unreadable> {
    let (group, entry) = match number {
        CONSUMER_EPOCH | SHARE_EPOCH | CONSUMER_TARGET_EPOCH | SHARE_TARGET_EPOCH => {
            let key = consumer_epoch::Key::from_bytes(key, 0)?;
            (key.group_id, group_entry(number, value)?)
        }
        CONSUMER_MEMBER | SHARE_MEMBER | CONSUMER_TARGET | SHARE_TARGET | CONSUMER_CURRENT
        | SHARE_CURRENT => {
            let key = consumer_member::Key::from_bytes(key, 0)?;
            (
                key.group_id,
                member_entry(number, kept(&key.member_id), value)?,
            )
        }
        REGULAR_EXPRESSION => {
            let key = regular_expression::Key::from_bytes(key, 0)?;
            let value = read(value, |v: regular_expression::Value| Resolution {
                topics: v.topics.iter().map(kept).collect(),
                version: v.version.cast_unsigned(),
                resolved_ms: v.timestamp,
            })?;
            (
                key.group_id,
                Entry::Pattern(kept(&key.regular_expression), value),
            )
        }
        _ => return Ok(None),
    };
    let kind = match number {
        SHARE_MEMBER..=SHARE_CURRENT => GroupKind::Share,
        _ => GroupKind::Consumer,
    };
    let group: GroupId = kept(&group);
    Ok(Some(Record::Modern { group, kind, entry }))
}

fn group_entry(number: i16, value: Option<&Bytes>) -> Result<Entry, Unreadable> {
    Ok(match number {
        CONSUMER_EPOCH => Entry::Epoch(read(value, |v: consumer_epoch::Value| GroupEpoch {
            epoch: v.epoch,
            topics_hash: v.metadata_hash,
        })?),
        SHARE_EPOCH => Entry::Epoch(read(value, |v: share_epoch::Value| GroupEpoch {
            epoch: v.epoch,
            topics_hash: v.metadata_hash,
        })?),
        _ => Entry::TargetEpoch(read(value, |v: consumer_target_epoch::Value| {
            TargetEpoch {
                epoch: v.assignment_epoch,
                assigned_ms: v.assignment_timestamp,
            }
        })?),
    })
}

fn member_entry(number: i16, id: Arc<str>, value: Option<&Bytes>) -> Result<Entry, Unreadable> {
    Ok(match number {
        CONSUMER_MEMBER => Entry::Profile(id, read(value, profile_from_wire)?),
        SHARE_MEMBER => Entry::Profile(id, read(value, share_profile_from_wire)?),
        CONSUMER_CURRENT => Entry::Current(id, read(value, current_from_wire)?),
        SHARE_CURRENT => Entry::Current(id, read(value, share_current_from_wire)?),
        _ => Entry::Target(id, read(value, target_from_wire)?),
    })
}

fn read<M: Message, T>(
    value: Option<&Bytes>,
    convert: impl FnOnce(M) -> T,
) -> Result<Option<T>, Unreadable> {
    Ok(value.map(versioned).transpose()?.map(convert))
}

fn text(text: &Arc<str>) -> Str {
    Str::from(&**text)
}

fn kept(text: &Str) -> Arc<str> {
    Arc::from(&**text)
}

fn profile_to_wire(profile: &Profile) -> consumer_member::Value {
    let classic = profile.classic.as_ref().map(|classic| {
        let protocols = classic
            .protocols
            .iter()
            .map(|p| consumer_member::ClassicProtocol {
                name: text(&p.name),
                metadata: p.metadata.clone(),
            });
        consumer_member::ClassicMemberMetadata {
            session_timeout_ms: classic.session_timeout_ms,
            supported_protocols: protocols.collect(),
        }
    });
    consumer_member::Value {
        instance_id: profile.instance_id.as_ref().map(text),
        rack_id: profile.rack.as_ref().map(text),
        client_id: text(&profile.client_id),
        client_host: text(&profile.client_host),
        subscribed_topic_names: profile.topics.iter().map(text).collect(),
        subscribed_topic_regex: Some(profile.pattern.as_ref().map(text).unwrap_or_default()),
        rebalance_timeout_ms: profile.rebalance_timeout_ms,
        server_assignor: profile.assignor.as_ref().map(text),
        classic_member_metadata: classic,
    }
}

fn profile_from_wire(wire: consumer_member::Value) -> Profile {
    // An absent tagged field decodes to a default without protocols.
    let classic = wire.classic_member_metadata;
    let classic = classic
        .filter(|c| !c.supported_protocols.is_empty())
        .map(|classic| {
            let protocols = classic.supported_protocols.iter().map(|p| Protocol {
                name: kept(&p.name),
                // A slice would keep the whole chunk of the log in memory.
                metadata: Bytes::copy_from_slice(&p.metadata),
            });
            ClassicProfile {
                session_timeout_ms: classic.session_timeout_ms,
                protocols: protocols.collect(),
            }
        });
    let pattern = wire.subscribed_topic_regex.filter(|text| !text.is_empty());
    Profile {
        instance_id: wire.instance_id.as_ref().map(kept),
        rack: wire.rack_id.as_ref().map(kept),
        client_id: kept(&wire.client_id),
        client_host: kept(&wire.client_host),
        topics: Arc::new(wire.subscribed_topic_names.iter().map(kept).collect()),
        pattern: pattern.as_ref().map(kept),
        rebalance_timeout_ms: wire.rebalance_timeout_ms,
        assignor: wire.server_assignor.as_ref().map(kept),
        classic,
    }
}

fn share_profile_to_wire(profile: &Profile) -> share_member::Value {
    share_member::Value {
        rack_id: profile.rack.as_ref().map(text),
        client_id: text(&profile.client_id),
        client_host: text(&profile.client_host),
        subscribed_topic_names: profile.topics.iter().map(text).collect(),
    }
}

fn share_profile_from_wire(wire: share_member::Value) -> Profile {
    Profile {
        rack: wire.rack_id.as_ref().map(kept),
        client_id: kept(&wire.client_id),
        client_host: kept(&wire.client_host),
        topics: Arc::new(wire.subscribed_topic_names.iter().map(kept).collect()),
        ..Profile::default()
    }
}

fn target_to_wire(target: &Partitions) -> consumer_target::Value {
    let topics = by_topic(target).map(|(topic_id, partitions)| consumer_target::TopicPartition {
        topic_id,
        partitions,
    });
    consumer_target::Value {
        topic_partitions: topics.collect(),
    }
}

fn target_from_wire(wire: consumer_target::Value) -> Partitions {
    let topics = wire.topic_partitions.into_iter();
    topics
        .flat_map(|t| of_topic(t.topic_id, t.partitions))
        .collect()
}

fn current_to_wire(current: &Current) -> consumer_current::Value {
    let list = |held: &BTreeMap<TopicPartition, i32>| {
        let mut epochs = held.values().copied();
        let topics =
            by_topic(held.keys()).map(|(topic_id, partitions)| consumer_current::TopicPartitions {
                topic_id,
                assignment_epochs: Some(epochs.by_ref().take(partitions.len()).collect()),
                partitions,
            });
        topics.collect()
    };
    consumer_current::Value {
        member_epoch: current.epoch,
        previous_member_epoch: current.previous_epoch,
        state: match current.progress {
            Progress::Stable => STABLE,
            Progress::Revoking => UNREVOKED,
            Progress::Waiting => UNRELEASED,
        },
        assigned_partitions: list(&current.assigned),
        partitions_pending_revocation: list(&current.revoking),
    }
}

fn current_from_wire(wire: consumer_current::Value) -> Current {
    // Kafka before 4.3 stores no epoch for each partition.
    let fallback = wire.member_epoch.max(0);
    let held = |topics: Vec<consumer_current::TopicPartitions>| {
        let with_epochs = topics.into_iter().flat_map(|topic| {
            let epochs = topic.assignment_epochs.into_iter().flatten();
            of_topic(topic.topic_id, topic.partitions)
                .zip(epochs.chain(std::iter::repeat(fallback)))
        });
        with_epochs.collect()
    };
    Current {
        epoch: wire.member_epoch,
        previous_epoch: wire.previous_member_epoch,
        progress: match wire.state {
            STABLE => Progress::Stable,
            UNRELEASED => Progress::Waiting,
            // An unknown state is reconciled again once the member reports its partitions.
            _ => Progress::Revoking,
        },
        assigned: held(wire.assigned_partitions),
        revoking: held(wire.partitions_pending_revocation),
    }
}

fn share_current_to_wire(current: &Current) -> share_current::Value {
    let topics = by_topic(current.assigned.keys());
    let topics = topics.map(|(topic_id, partitions)| share_current::TopicPartitions {
        topic_id,
        partitions,
    });
    share_current::Value {
        member_epoch: current.epoch,
        previous_member_epoch: current.previous_epoch,
        state: STABLE,
        assigned_partitions: topics.collect(),
    }
}

fn share_current_from_wire(wire: share_current::Value) -> Current {
    let topics = wire.assigned_partitions.into_iter();
    let partitions = topics.flat_map(|t| of_topic(t.topic_id, t.partitions));
    Current {
        epoch: wire.member_epoch,
        previous_epoch: wire.previous_member_epoch,
        assigned: partitions.map(|partition| (partition, 0)).collect(),
        ..Current::default()
    }
}

#[cfg(test)]
mod tests;
