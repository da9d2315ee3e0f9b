//! Queues that are topics: a queue and the log behind it come and go in one step.
//!
//! A stream queue never lives without its topic: a topic that is deleted takes the queues along that show it,
//! and a queue that has a topic of its own takes the topic along. One that was told which topic to show leaves it,
//! also where that topic came with the queue.

use std::sync::Arc;

use model::TopicId;

use super::super::command::{Assignment, Refusal, Reply, StreamTopic};
use super::super::image::{Destination, Image, Queue, QueueKind};
use super::super::{contract, topic};
use super::{equivalence, history, retention, stream_bounds, unbinding};
use crate::value::Table;

pub(super) fn declare(
    image: &mut Image,
    vhost: &str,
    name: &str,
    arguments: Table,
    asked: StreamTopic,
) -> Result<Reply, Refusal> {
    let present = image
        .vhosts
        .get(vhost)
        .ok_or_else(|| Refusal::NotFound(vhost.into()))?
        .queues
        .get(name)
        .cloned();
    let mut queue = Queue {
        vhost: vhost.into(),
        name: name.into(),
        id: image.next_queue_id,
        kind: QueueKind::Stream {
            topic: asked.id,
            owned: !asked.shared,
        },
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: arguments.into(),
        overrides: None,
        moving_to: None,
        converting_to: None,
        move_attempt: 0,
    };
    if let Some(present) = present {
        equivalence::queues(&present, &queue, false)?;
        return Ok(Reply::Declared { created: false });
    }
    let there = image.topic_names.get(asked.name.as_str());
    let there = there.and_then(|id| image.topics.get(id));
    if topic::is_internal_at(image, &asked.name) || there.is_some_and(|topic| topic.internal) {
        return Err(Refusal::InvalidArgument(format!(
            "topic '{}' is the cluster's own and cannot be a queue",
            asked.name
        )));
    }
    super::has_room(image, &queue)?;
    contract::shard_for(image, &queue, false)?;
    if let Some(topic) = image.topic_names.get(asked.name.as_str()) {
        queue.kind = QueueKind::Stream {
            topic: shown(*topic, &asked)?,
            owned: false,
        };
    } else {
        let assignment = Assignment::Spread {
            partitions: 1,
            replication_factor: asked.replication_factor,
        };
        topic::create(image, &asked.name, asked.id, assignment, asked.configs)?;
    }
    stream_bounds::declared(image, &queue);
    image.next_queue_id += 1;
    let queue = Arc::new(queue);
    if let Some(vhost) = image.vhosts.get_mut(vhost) {
        Arc::make_mut(vhost)
            .queues
            .insert(Arc::clone(&queue.name), queue);
    }
    Ok(Reply::Declared { created: true })
}

/// A topic that is there, if the queue was to show it.
fn shown(id: TopicId, asked: &StreamTopic) -> Result<TopicId, Refusal> {
    let name = &asked.name;
    if !asked.shared {
        return Err(Refusal::InvalidArgument(format!(
            "a topic '{name}' exists already; to have the queue show it, declare the queue with the argument x-topic='{name}'"
        )));
    }
    Ok(id)
}

/// The topic that goes with a queue.
pub(super) fn owned_topic(image: &Image, vhost: &str, queue: &str) -> Option<TopicId> {
    let queue = image.vhosts.get(vhost)?.queues.get(queue)?;
    owned(queue).or_else(|| retention::topic_of(image, queue))
}

pub(in crate::metadata) fn owned(queue: &Queue) -> Option<TopicId> {
    match queue.kind {
        QueueKind::Stream { topic, owned: true } => Some(topic),
        _ => None,
    }
}

/// The topics that go with a virtual host: of its queues, and of its exchanges that remember.
pub(super) fn owned_topics(image: &Image, vhost: &str) -> Vec<TopicId> {
    let Some(vhost) = image.vhosts.get(vhost) else {
        return Vec::new();
    };
    let queues = vhost.queues.values().chain(vhost.histories.values());
    let topics = |queue: &Arc<Queue>| {
        let own = owned(queue).or_else(|| retention::topic_of(image, queue));
        own.into_iter().chain(contract::topics_of(image, queue))
    };
    queues.flat_map(topics).collect()
}

/// Removes the queues that showed a deleted topic.
pub(in crate::metadata) fn topic_gone(image: &mut Image, id: TopicId) {
    for queue in image.update_indexes().queues.streams_of(id) {
        let sources = image.update_indexes().sources(&queue.vhost);
        if let Some(vhost) = image.vhosts.get_mut(&queue.vhost) {
            let vhost = Arc::make_mut(vhost);
            vhost.queues.remove(&queue.name);
            unbinding::to(vhost, &sources, Destination::Queue(Arc::clone(&queue.name)));
        }
        history::end(image, &queue.vhost);
    }
    history::topic_gone(image, id);
}
