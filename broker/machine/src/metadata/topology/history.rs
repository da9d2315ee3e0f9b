//! What exchanges of type `x-recent-history` remember: each has a topic of one partition for it, which comes and
//! goes with the exchange. Messages are appended to it as to a stream queue, which nobody but the exchange sees:
//! the topic is the cluster's own, so that no queue shows it, and none goes with it.

use std::sync::Arc;

use model::TopicId;
use uuid::Uuid;

use super::super::command::{Assignment, Refusal};
use super::super::image::{Image, Queue, QueueKind};
use super::super::topic;
use super::{SHARD_REPLICAS_MAX, stream};
use crate::routing::recent_history::BODY_BYTES_MAX;

/// Bytes that are kept at least, if there are so many: the exchange remembers fewer messages where those that it
/// should are larger together.
const RETENTION_BYTES: usize = 32 << 20;
/// What a record adds to a body: its key, and its headers twice.
const RECORD_BYTES: usize = 1 << 20;

/// First half of the ids of these topics; the second is the number of a queue, which no other has.
const TOPIC_IDS: u64 = 0x7265_6365_6e74_8001;

/// Without `.` and `_`: it resembles no other.
fn name(number: u64) -> String {
    format!("recent-history-{number}")
}

/// Has an exchange remember from now on.
pub(super) fn begin(image: &mut Image, vhost: &str, exchange: &Arc<str>) -> Result<(), Refusal> {
    let mut number = image.next_queue_id;
    // Anybody may create topics, and be there first.
    while image.topic_names.contains_key(name(number).as_str()) {
        number += 1;
    }
    let id = TopicId(Uuid::from_u64_pair(TOPIC_IDS, number));
    let replicas = SHARD_REPLICAS_MAX.min(image.brokers.len()).max(1);
    let assignment = Assignment::Spread {
        partitions: 1,
        replication_factor: i16::try_from(replicas).unwrap_or(1),
    };
    let configs = [
        ("retention.ms", "-1".to_owned()),
        ("retention.bytes", RETENTION_BYTES.to_string()),
        ("segment.bytes", RETENTION_BYTES.to_string()),
        (
            "max.message.bytes",
            (BODY_BYTES_MAX + RECORD_BYTES).to_string(),
        ),
    ];
    let configs = configs.map(|(key, value)| (key.to_owned(), value));
    topic::create(image, &name(number), id, assignment, configs.into())?;
    if let Some(topic) = image.topics.get_mut(&id) {
        Arc::make_mut(topic).internal = true;
    }
    image.next_queue_id = number + 1;
    let history = Queue {
        vhost: vhost.into(),
        name: Arc::clone(exchange),
        id: number,
        kind: QueueKind::Stream {
            topic: id,
            owned: true,
        },
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: Arc::default(),
        overrides: None,
        moving_to: None,
        converting_to: None,
        move_attempt: 0,
    };
    if let Some(vhost) = image.vhosts.get_mut(vhost) {
        let histories = &mut Arc::make_mut(vhost).histories;
        histories.insert(Arc::clone(exchange), Arc::new(history));
    }
    Ok(())
}

/// Forgets what exchanges remembered that are gone.
pub(super) fn end(image: &mut Image, vhost: &str) {
    let Some(found) = image.vhosts.get(vhost) else {
        return;
    };
    let histories = found.histories.iter();
    let gone = histories.filter(|(exchange, _)| !found.exchanges.contains_key(*exchange));
    let gone: Vec<_> = gone
        .map(|(exchange, history)| (Arc::clone(exchange), stream::owned(history)))
        .collect();
    for (exchange, topic) in gone {
        remove(image, vhost, &exchange);
        if let Some(topic) = topic {
            // It is there as long as the history is.
            drop(topic::delete(image, topic));
        }
    }
}

/// Who deletes the topic of an exchange has it forget, and remember anew.
pub(super) fn topic_gone(image: &mut Image, topic: TopicId) {
    if topic.0.as_u64_pair().0 != TOPIC_IDS {
        return;
    }
    let all = image.vhosts.values().flat_map(|v| v.histories.values());
    let gone = all.filter(|history| stream::owned(history) == Some(topic));
    let gone: Vec<_> = gone.cloned().collect();
    for history in gone {
        remove(image, &history.vhost, &history.name);
        // Without a broker to lead the next one it only routes.
        drop(begin(image, &history.vhost, &history.name));
    }
}

fn remove(image: &mut Image, vhost: &str, exchange: &str) {
    if let Some(vhost) = image.vhosts.get_mut(vhost) {
        Arc::make_mut(vhost).histories.remove(exchange);
    }
}
