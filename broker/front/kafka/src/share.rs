//! The data path of share groups (KIP-932): `ShareFetch`, `ShareAcknowledge`, and the calls on start offsets.

mod acknowledge;
mod fetch;
mod offsets;
mod poll;

use broker_coordinator_machine::share::{Reset, SessionError, SessionKey};
use broker_partition::Handle;
use broker_share::{Error, Member, Shares};
use kafka_wire::{ErrorCode, Str};
use machine::access::acl::{Operation, ResourceType};
use model::{TopicId, TopicPartition};
use parking_lot::Mutex;
use uuid::Uuid;

use crate::dispatch::Call;
use crate::session::Rights;
use crate::topics::Failure;
use crate::{Front, directory};

/// Kafka's bound: the length of a UUID as text.
const MEMBER_ID_CHARS_MAX: usize = 36;

/// The share sessions that one connection has opened. They end with the connection.
#[derive(Default)]
pub(crate) struct Opened(Mutex<Vec<(Shares, Member)>>);

/// An error code with its message.
#[derive(Clone, Debug)]
struct Failed {
    code: ErrorCode,
    message: Str,
}

impl Opened {
    fn add(&self, shares: &Shares, member: &Member) {
        let mut opened = self.0.lock();
        opened.retain(|(_, earlier)| !earlier.ended.is_cancelled());
        opened.push((shares.clone(), member.clone()));
    }
}

impl Drop for Opened {
    fn drop(&mut self) {
        for (shares, member) in self.0.get_mut() {
            shares.close_session(member);
        }
    }
}

impl Failed {
    fn new(code: ErrorCode, message: impl ToString) -> Self {
        Self {
            code,
            message: Str::from(message.to_string().as_str()),
        }
    }

    fn invalid(message: impl ToString) -> Self {
        Self::new(ErrorCode::InvalidRequest, message)
    }

    /// The code and the message as a response has them.
    fn fields(failed: Option<&Self>) -> (i16, Option<Str>) {
        failed.map_or((0, None), |failed| {
            (failed.code.code(), Some(failed.message.clone()))
        })
    }
}

impl From<Error> for Failed {
    fn from(error: Error) -> Self {
        Self::new(crate::error_code::share(&error), error)
    }
}

impl From<SessionError> for Failed {
    fn from(error: SessionError) -> Self {
        Self::new(crate::error_code::share_session(error), error)
    }
}

/// The checks of a share group's config that the catalogue does not make.
pub(crate) fn check_config(name: &str, value: &str) -> Result<(), Failure> {
    let why = match (name, value.trim()) {
        ("errors.deadletterqueue.topic.name", topic) if topic.starts_with("__") => {
            "must not begin with __"
        }
        ("share.auto.offset.reset" | machine::metadata::group::START_FROM, reset)
            if !reset.is_empty() && Reset::parse(reset).is_none() =>
        {
            "must be earliest, latest, or by_duration: and a duration of the form PnDTnHnMn.nS"
        }
        _ => return Ok(()),
    };
    Err(Failure::new(
        ErrorCode::InvalidConfig,
        format!("{name} {why}."),
    ))
}

fn check_level(front: &Front) -> Result<(), Failed> {
    if front.metadata.image().has_share_groups() {
        return Ok(());
    }
    let message =
        "Groups of type share need feature level 9. Upgrade all brokers and raise the level.";
    Err(Failed::new(ErrorCode::UnsupportedVersion, message))
}

/// The state of each partition has the group id in its key, and one append may hold the state of a whole topic.
fn check_group_id(id: &str) -> Result<(), Failed> {
    const BYTES_MAX: usize = 512;
    if id.len() <= BYTES_MAX {
        return Ok(());
    }
    let message = format_args!("The id of a share group has at most {BYTES_MAX} bytes.");
    Err(Failed::new(ErrorCode::InvalidGroupId, message))
}

fn session_key(
    call: &Call,
    group: Option<&Str>,
    member: Option<&Str>,
) -> Result<SessionKey, Failed> {
    check_level(&call.front)?;
    let group = group.ok_or_else(|| Failed::invalid("The request has no group id."))?;
    check_group_id(group)?;
    let member = member.filter(|id| (1..=MEMBER_ID_CHARS_MAX).contains(&id.chars().count()));
    let member = member.ok_or_else(|| {
        Failed::invalid(format_args!(
            "A member id has 1 to {MEMBER_ID_CHARS_MAX} characters."
        ))
    })?;
    Ok(SessionKey {
        group: (**group).into(),
        member: (**member).into(),
    })
}

fn partition_of(topic: Uuid, partition: i32) -> TopicPartition {
    TopicPartition {
        topic: TopicId(topic),
        partition,
    }
}

/// The replica of a partition, if the client may read its topic.
fn replica(front: &Front, rights: &Rights, partition: TopicPartition) -> Result<Handle, Failed> {
    let Some(topic) = rights.image.topics.get(&partition.topic) else {
        return Err(Failed::new(
            ErrorCode::UnknownTopicId,
            "The topic id is not known.",
        ));
    };
    if !rights.may(Operation::Read, ResourceType::Topic, &topic.name) {
        return Err(Failed::new(
            ErrorCode::TopicAuthorizationFailed,
            "Topic authorization failed.",
        ));
    }
    if directory::partition(topic, partition.partition).is_none() {
        return Err(Failed::new(
            ErrorCode::UnknownTopicOrPartition,
            "The topic has no such partition.",
        ));
    }
    front
        .roster
        .get(partition)
        .ok_or_else(|| Error::NotLeader.into())
}

/// The id and the epoch of the leader, for a client that has asked the wrong broker (KIP-951).
fn current_leader(call: &Call, partition: TopicPartition, code: i16) -> Option<(i32, i32)> {
    if code != ErrorCode::NotLeaderOrFollower.code() {
        return None;
    }
    let image = call.front.metadata.image();
    let known = image
        .topics
        .get(&partition.topic)
        .and_then(|topic| directory::partition(topic, partition.partition));
    Some(
        known
            .and_then(|known| Some((known.leader?.0, known.leader_epoch.0)))
            .unwrap_or((-1, -1)),
    )
}

/// Puts the lines of each topic under one header. `lines` is in order of partitions.
fn by_topic<L>(lines: impl IntoIterator<Item = (TopicPartition, L)>) -> Vec<(Uuid, Vec<L>)> {
    let mut topics: Vec<(Uuid, Vec<L>)> = Vec::new();
    for (partition, line) in lines {
        match topics.last_mut() {
            Some((topic, lines)) if *topic == partition.topic.0 => lines.push(line),
            _ => topics.push((partition.topic.0, vec![line])),
        }
    }
    topics
}
