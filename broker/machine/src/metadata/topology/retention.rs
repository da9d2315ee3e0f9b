//! Quorum queues that retain what was acknowledged (`x-retain`): each has an internal topic of one partition for it,
//! which comes and goes with the queue. The id of the topic follows from that of the queue.

use std::ops::RangeInclusive;
use std::sync::Arc;

use model::TopicId;
use uuid::Uuid;

use super::super::command::{Assignment, Refusal};
use super::super::feature::Level;
use super::super::image::{Image, Queue};
use super::super::topic;
use super::{SHARD_REPLICAS_MAX, SOURCE_TOPIC};
use crate::age::age_ms;
use crate::queue::InvalidArgument;
use crate::value::{Table, Value};

/// Argument that says for how long a message is retained after its acknowledgement, as `7D`.
pub const AGE: &str = "x-retain";
/// Argument that says how many bytes are retained.
pub const BYTES: &str = "x-retain-bytes";

/// Below it these arguments mean nothing.
pub const LEVEL: Level = Level(5);

/// First half of the ids of these topics. No random id has it: its version is 8.
const TOPIC_IDS: u64 = 0x7265_7461_696e_8001;

/// Retention deletes whole segments, so a bound is spread over this many, as far as their sizes allow.
const SEGMENTS: i64 = 4;
/// A log refuses a message that is larger than a segment; clients may publish 16 MiB by default.
const SEGMENT_BYTES: RangeInclusive<i64> = (32 << 20)..=(1 << 30);
const SEGMENT_MS: RangeInclusive<i64> = 60_000..=(7 * 86_400_000);

/// How much a queue retains. At least one of the two is given.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    age_ms: Option<i64>,
    bytes: Option<i64>,
}

impl Bounds {
    /// What the arguments of a queue ask for; `None` when it retains nothing.
    ///
    /// # Errors
    /// [`InvalidArgument`] for a value that is no age or size, and for a queue that is fed from a topic.
    pub fn of(arguments: &Table) -> Result<Option<Self>, InvalidArgument> {
        let invalid = |name, reason| InvalidArgument { name, reason };
        let no_age = || invalid(AGE, "expected an age such as 90s, 15m, 2h or 7D");
        let age_ms = match arguments.get(AGE) {
            None => None,
            Some(Value::String(age)) => Some(age_ms(age).ok_or_else(no_age)?),
            Some(_) => return Err(no_age()),
        };
        let bytes = match arguments.get(BYTES) {
            None => None,
            Some(Value::Int(bytes)) if *bytes > 0 => Some(*bytes),
            Some(_) => return Err(invalid(BYTES, "expected a positive integer")),
        };
        if age_ms.is_none() && bytes.is_none() {
            return Ok(None);
        }
        if arguments.contains_key(SOURCE_TOPIC) {
            let reason = "the topic retains the messages; leave out x-retain and x-retain-bytes";
            return Err(invalid(SOURCE_TOPIC, reason));
        }
        Ok(Some(Self { age_ms, bytes }))
    }

    fn configs(self) -> Vec<(String, String)> {
        let segment = |bound: Option<i64>, range: RangeInclusive<i64>| {
            (bound.unwrap_or(i64::MAX) / SEGMENTS).clamp(*range.start(), *range.end())
        };
        let numbers = [
            ("retention.ms", self.age_ms.unwrap_or(-1)),
            ("retention.bytes", self.bytes.unwrap_or(-1)),
            ("segment.ms", segment(self.age_ms, SEGMENT_MS)),
            ("segment.bytes", segment(self.bytes, SEGMENT_BYTES)),
            // The queue has bounded the size of its messages.
            ("max.message.bytes", i32::MAX.into()),
        ];
        let numbers = numbers.map(|(key, value)| (key.to_owned(), value.to_string()));
        let policy = ("cleanup.policy".to_owned(), "delete".to_owned());
        numbers.into_iter().chain([policy]).collect()
    }
}

/// Whether a quorum queue with these arguments retains.
pub fn is_asked(arguments: &Table) -> bool {
    matches!(Bounds::of(arguments), Ok(Some(_)))
}

/// The id that the topic of a queue has, if there is one.
pub fn topic_id(queue_id: u64) -> TopicId {
    TopicId(Uuid::from_u64_pair(TOPIC_IDS, queue_id))
}

/// The topic in which a queue retains.
pub fn topic_of(image: &Image, queue: &Queue) -> Option<TopicId> {
    Some(topic_id(queue.id)).filter(|id| image.topics.contains_key(id))
}

/// Whether some queue retains in that topic.
pub fn is_topic(id: TopicId) -> bool {
    id.0.as_u64_pair().0 == TOPIC_IDS
}

/// Refuses to delete or to repartition the topic of a queue.
pub(in crate::metadata) fn protect(image: &Image, id: TopicId) -> Result<(), Refusal> {
    match image.topics.get(&id).filter(|_| is_topic(id)) {
        None => Ok(()),
        Some(topic) => Err(Refusal::InvalidTopicName(format!(
            "Topic '{}' holds what a queue retains: it has one partition, and is deleted with the queue.",
            topic.name
        ))),
    }
}

/// Makes the topic of a new quorum queue that asks for one.
pub(super) fn begin(image: &mut Image, queue: &Queue) -> Result<(), Refusal> {
    let bounds = Bounds::of(&queue.arguments).ok().flatten();
    let Some(bounds) = bounds.filter(|_| image.level >= LEVEL) else {
        return Ok(());
    };
    let name = |number: u64| format!("retained-{number}");
    let mut number = queue.id;
    // Anybody may create topics, and be there first.
    while image.topic_names.contains_key(name(number).as_str()) {
        number += 1;
    }
    let replicas = image.brokers.len().clamp(1, SHARD_REPLICAS_MAX);
    let assignment = Assignment::Spread {
        partitions: 1,
        replication_factor: i16::try_from(replicas).unwrap_or(1),
    };
    let id = topic_id(queue.id);
    topic::create(image, &name(number), id, assignment, bounds.configs())?;
    if let Some(topic) = image.topics.get_mut(&id) {
        Arc::make_mut(topic).internal = true;
    }
    Ok(())
}
