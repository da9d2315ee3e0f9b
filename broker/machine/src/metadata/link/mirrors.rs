//! Creates and grows mirrors, keeps their source's epochs, and refuses other commands that would write to them.

use std::sync::Arc;

use imbl::OrdMap;
use model::TopicId;

use super::super::command::{Refusal, Reply};
use super::super::image::Image;
use super::super::{contract, partition, topic, topology};
use super::{EpochNote, Kind, Mirror, NewMirror, Phase, rules};

/// For each partition. A new leader needs an older one only if its log ends before the newer ones begin.
const EPOCHS_MAX: usize = 8;

pub(super) fn create(image: &mut Image, new: NewMirror) -> Result<Reply, Refusal> {
    let (name, link) = rules::find(image, new.link)?;
    if link.definition.kind != Kind::Kafka {
        return Err(Refusal::InvalidArgument(
            "only a Kafka link has mirrors".to_owned(),
        ));
    }
    let mirror = Mirror {
        link: Arc::clone(name),
        source_id: link.source_id.clone(),
        source_topic: new.source_topic,
        phase: Phase::Following,
        phase_epoch: 0,
        source_epochs: OrdMap::new(),
        has_missed_tombstones: false,
    };
    if let Some(topic) = image.topics.get(&new.id) {
        let is_repeated = *topic.name == *new.name && image.links.mirrors.contains_key(&new.id);
        return match is_repeated {
            true => Ok(Reply::TopicCreated { id: new.id }),
            false => Err(Refusal::TopicExists(topic.name.to_string())),
        };
    }
    check_unreserved(image, &new)?;
    let reply = topic::create(image, &new.name, new.id, new.assignment, new.configs)?;
    image.links.mirrors.insert(new.id, Arc::new(mirror));
    Ok(reply)
}

/// Refuses a topic that the brokers would write to, also if it does not exist yet.
fn check_unreserved(image: &Image, new: &NewMirror) -> Result<(), Refusal> {
    let name = &new.name;
    if topic::is_internal(name)
        || contract::is_topic(new.id)
        || topology::retention::is_topic(new.id)
    {
        return Err(Refusal::InvalidTopicName(format!(
            "the topic '{name}' is the cluster's own, and cannot be a mirror"
        )));
    }
    let writer = image.failure_policies.iter().find(|(_, policy)| {
        (name.starts_with(&policy.prefix) || *name == policy.dead_letter_topic)
            && (policy.roles().into_iter()).any(|role| policy.name(role) == *name)
    });
    match writer {
        Some((group, _)) => Err(Refusal::InUse(format!(
            "the topic '{name}' takes the failed records of the group '{group}'; exclude it from the link"
        ))),
        None => Ok(()),
    }
}

pub(super) fn grow(image: &mut Image, id: TopicId, partitions: i32) -> Result<(), Refusal> {
    let topic = image.topics.get(&id).ok_or(Refusal::UnknownTopic)?;
    let mirror = image.links.mirrors.get(&id);
    if mirror.is_none_or(|mirror| mirror.phase != Phase::Following) {
        return Err(Refusal::InUse(format!(
            "the topic '{}' does not follow a source now",
            topic.name
        )));
    }
    if usize::try_from(partitions) == Ok(topic.partitions.len()) {
        return Ok(());
    }
    topic::create_partitions(image, id, partitions, Vec::new()).map(drop)
}

/// The leader's log ends at or before the note's start. So it lacks the batches of every entry from there on.
pub(super) fn note_epoch(image: &mut Image, note: EpochNote) {
    let (topic, number) = (note.partition.topic, note.partition.partition);
    let is_leader = partition::find(image, topic, number)
        .is_ok_and(|of| of.leader == Some(note.by) && of.leader_epoch == note.leader_epoch);
    let mirror = image.links.mirrors.get_mut(&topic);
    let Some(mirror) = mirror.filter(|mirror| is_leader && mirror.phase.is_copying()) else {
        return;
    };
    let epochs = Arc::make_mut(mirror).source_epochs.entry(number);
    let epochs = epochs.or_default();
    epochs.retain(|known| known.start < note.source.start);
    if epochs.last().is_none_or(|of| of.epoch != note.source.epoch) {
        epochs.push(note.source);
    }
    epochs.drain(..epochs.len().saturating_sub(EPOCHS_MAX));
}

/// Refuses to add partitions that the source lacks.
pub(in crate::metadata) fn protect(image: &Image, id: TopicId) -> Result<(), Refusal> {
    match image.links.mirror(id).zip(image.topics.get(&id)) {
        Some((mirror, topic)) => Err(Refusal::InvalidPartitions(format!(
            "the topic '{}' is a mirror of the link '{}'; add partitions at the source, or promote the topic first",
            topic.name, mirror.link
        ))),
        None => Ok(()),
    }
}

/// Refuses to make a mirror the destination of records that the brokers write.
pub(in crate::metadata) fn check_writable(image: &Image, name: &str) -> Result<(), Refusal> {
    let id = image.topic_names.get(name);
    match id.and_then(|id| image.links.mirror(*id)) {
        Some(mirror) => Err(Refusal::InvalidArgument(format!(
            "the topic '{name}' is a mirror of the link '{}', and takes no records; promote it first, or choose another topic",
            mirror.link
        ))),
        None => Ok(()),
    }
}
