//! A topic that a stream queue names with `x-topic`, and has made itself, is provisional: the topic's own declaration
//! may be on its way, and replaces the stream's settings.
//!
//! That ends when its configs are changed, or after a day. Later the stream holds messages that it was meant to keep,
//! and a change of one config must not reset the retention. The topic's id is a version 7 UUID, which tells its age.

use machine::metadata::image::{ConfigResource, Image, Topic};
use model::TopicId;
use uuid::{Builder, Uuid};

use super::declaration;

const PROVISIONAL_MS: u64 = 24 * 3_600_000;

/// An id for a provisional topic. All other topics have random ids, of version 4.
pub(super) fn id(now_ms: i64) -> TopicId {
    let [a, b, c, d, e, f, _, _, _, g, h, i, j, ..] = Uuid::new_v4().into_bytes();
    let random = [a, b, c, d, e, f, g, h, i, j];
    let now_ms = u64::try_from(now_ms).unwrap_or(0);
    TopicId(Builder::from_unix_timestamp_millis(now_ms, &random).into_uuid())
}

/// `message_bytes_max` is the largest body that AMQP clients may publish.
pub fn is_provisional(image: &Image, topic: &Topic, now_ms: i64, message_bytes_max: u64) -> bool {
    let made_ms = i64::try_from(topic.id.0.as_u128() >> 80).unwrap_or(0);
    if topic.id.0.get_version_num() != 7 || now_ms.abs_diff(made_ms) >= PROVISIONAL_MS {
        return false;
    }
    let set = image.configs_of(&ConfigResource::Topic(topic.name.clone()));
    let streams = image.indexes().queues.streams_of(topic.id);
    streams.iter().any(|queue| {
        let mut configs = declaration::configs(&queue.arguments, message_bytes_max);
        configs.sort();
        configs == set
    })
}
