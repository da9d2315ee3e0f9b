//! Deletions on conditions. A *seal* keeps the conditions true between their check and the deletion.
//!
//! 1. The deleting broker places a seal.
//! 2. Each host of the topic or queue obeys the seal, and then reports whether the conditions hold.
//! 3. The broker deletes, or lifts the seal.
//!
//! The deletion is refused unless its seal still stands. So any broker may lift any seal, and a host may take writes
//! again as soon as it sees the seal gone.

use std::sync::Arc;

use imbl::{OrdMap, Vector};
use model::{BrokerId, TopicId};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::command::{Refusal, Reply};
use super::feature::Level;
use super::image::{Image, Queue, QueueKind, Topic};
use super::topology::{SOURCE_TOPIC, deletion, stream};
use super::{contract, topic};
use crate::value::Value;

pub const LEVEL: Level = Level(11);

/// Deletions that [`Seals::emptied`] remembers.
const EMPTIED_MAX: usize = 1_024;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    Place {
        id: Uuid,
        target: Target,
        conditions: Conditions,
        by: BrokerId,
    },
    Lift {
        id: Uuid,
    },
    /// Also lifts the seal.
    Delete {
        id: Uuid,
        target: Target,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Target {
    Topic(TopicId),
    Queue {
        vhost: Arc<str>,
        name: Arc<str>,
        id: u64,
    },
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Conditions {
    pub if_unused: bool,
    pub if_empty: bool,
    /// A queue that has only unacknowledged deliveries is empty, as in RabbitMQ.
    pub ignores_unacked: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seal {
    pub target: Target,
    pub conditions: Conditions,
    /// The topic that takes no records meanwhile.
    pub topic: Option<TopicId>,
    /// The seal is lifted when this broker is registered, fenced or unfenced.
    holder: Option<BrokerId>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seals {
    pub standing: OrdMap<Uuid, Seal>,
    /// The latest deletions with `if_empty`. A publish that arrives after one of them is refused, and not confirmed.
    emptied: Vector<Emptied>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Emptied {
    Topic(TopicId),
    Queue(u64),
}

impl Target {
    pub fn of(queue: &Queue) -> Self {
        Self::Queue {
            vhost: queue.vhost.clone(),
            name: queue.name.clone(),
            id: queue.id,
        }
    }

    pub fn is_queue(&self, queue: u64) -> bool {
        matches!(self, Self::Queue { id, .. } if *id == queue)
    }
}

impl Seals {
    pub(super) fn is_unused(&self) -> bool {
        self.standing.is_empty() && self.emptied.is_empty()
    }

    /// The seals for which the topic takes no records.
    pub fn of_topic(&self, topic: TopicId) -> Vec<Uuid> {
        let standing = self.standing.iter();
        let own = standing.filter(|(_, seal)| seal.topic == Some(topic));
        own.map(|(id, _)| *id).collect()
    }

    pub fn refuses_consumers(&self, queue: u64) -> bool {
        let mut standing = self.standing.values();
        standing.any(|seal| seal.conditions.if_unused && seal.target.is_queue(queue))
    }

    pub fn was_deleted_as_empty(&self, deleted: Emptied) -> bool {
        self.emptied.contains(&deleted)
    }

    /// A classic queue's home forgets in a restart that it has obeyed a seal. Nobody completes the deletion of a topic
    /// for a broker that has died.
    pub(super) fn broker_changed(&mut self, broker: BrokerId) {
        self.lift_all(|seal| seal.holder == Some(broker));
    }

    /// The queue's new host has not obeyed its seals.
    pub(super) fn queue_moved(&mut self, queue: u64) {
        self.lift_all(|seal| seal.target.is_queue(queue));
    }

    fn lift_all(&mut self, is_lifted: impl Fn(&Seal) -> bool) {
        for (id, seal) in self.standing.clone() {
            if is_lifted(&seal) {
                self.standing.remove(&id);
            }
        }
    }

    fn deleted(&mut self, id: Uuid, seal: &Seal) {
        self.standing.remove(&id);
        self.emptied.extend(match (seal.topic, &seal.target) {
            (Some(topic), _) => Some(Emptied::Topic(topic)),
            (None, Target::Queue { id, .. }) if seal.conditions.if_empty => {
                Some(Emptied::Queue(*id))
            }
            (None, _) => None,
        });
        if self.emptied.len() > EMPTIED_MAX {
            self.emptied.pop_front();
        }
    }
}

pub(super) fn carry_out(image: &mut Image, request: Request) -> Result<Reply, Refusal> {
    match request {
        Request::Place {
            id,
            target,
            conditions,
            by,
        } => {
            let (topic, holder) = match check(image, &target, conditions)? {
                Found::Topic(topic) => (Some(topic), Some(by)),
                Found::Queue(queue) => match queue.kind {
                    QueueKind::Classic { home } => (None, Some(home)),
                    QueueKind::Quorum { .. } => (None, None),
                    QueueKind::Stream { .. } => (stream::owned(queue), Some(by)),
                },
            };
            let seal = Seal {
                target,
                conditions,
                topic: topic.filter(|_| conditions.if_empty),
                holder,
            };
            image.seals.standing.insert(id, seal);
        }
        Request::Lift { id } => drop(image.seals.standing.remove(&id)),
        Request::Delete { id, target } => {
            let seal = image.seals.standing.get(&id);
            let seal = seal.filter(|seal| seal.target == target).cloned();
            let conditions = seal.as_ref().map(|seal| seal.conditions);
            check(image, &target, conditions.unwrap_or_default())?;
            let seal = seal.ok_or(Refusal::SealLifted)?;
            match target {
                Target::Topic(topic) => topic::delete(image, topic)?,
                Target::Queue { vhost, name, .. } => deletion::by_name(image, &vhost, &name)?,
            };
            image.seals.deleted(id, &seal);
        }
    }
    Ok(Reply::Done)
}

enum Found<'a> {
    Topic(TopicId),
    Queue(&'a Queue),
}

/// Refuses a deletion that the metadata alone rule out.
fn check<'a>(
    image: &'a Image,
    target: &Target,
    conditions: Conditions,
) -> Result<Found<'a>, Refusal> {
    match target {
        Target::Topic(id) => {
            let topic = image.topics.get(id).ok_or(Refusal::UnknownTopic)?;
            topic::check_deletion(image, *id)?;
            if conditions.if_unused {
                check_unread(image, topic)?;
            }
            Ok(Found::Topic(*id))
        }
        Target::Queue { vhost, name, id } => {
            let queue = deletion::find(image, vhost, name, *id)?;
            contract::check_deletion(queue)?;
            Ok(Found::Queue(queue))
        }
    }
}

/// # Errors
/// [`Refusal::InUse`] if a stream shows the topic, or the topic feeds a queue.
pub fn check_unread(image: &Image, topic: &Topic) -> Result<(), Refusal> {
    let mut queues = image
        .vhosts
        .values()
        .flat_map(|vhost| vhost.queues.values());
    let reader = queues.find(|queue| {
        matches!(queue.kind, QueueKind::Stream { topic: id, .. } if id == topic.id)
            || matches!(queue.arguments.get(SOURCE_TOPIC), Some(Value::String(source)) if *source == *topic.name)
    });
    match reader {
        Some(queue) => Err(Refusal::InUse(format!(
            "queue {} in vhost {} reads topic {}",
            queue.name, queue.vhost, topic.name
        ))),
        None => Ok(()),
    }
}
