//! How much a stream keeps: its arguments, and the policies that hold for it, as configs of its topic.
//!
//! Policies hold only for a topic that the stream has made for itself: one that it shows is somebody else's. A config
//! is written when what the stream goes by changes, so one that was set by Kafka's tools outlasts other policies.

use std::ops::RangeInclusive;
use std::sync::Arc;

use super::super::command::Command;
use super::super::feature::Level;
use super::super::image::{ConfigResource, Image, Queue, Vhost};
use super::super::{config, tier};
use super::stream;
use crate::age::age_ms;
use crate::policy::Matcher;
use crate::value::{Table, Value};

/// Below it policies mean nothing to streams.
const LEVEL: Level = Level(7);

/// Segments that Kafka allows. RabbitMQ's may be larger, and as small as they like.
const SEGMENT_BYTES: RangeInclusive<i64> = (1 << 20)..=(i32::MAX as i64);

/// A stream with `true` keeps its older messages in the object store. The other names of tiering begin with this one.
pub const TIERING: &str = "x-tiering";
/// [`TIERING`] in a policy.
pub const TIERING_SETTING: &str = "tiering";
pub const TIERING_LOCAL_MS: &str = "x-tiering-local-ms";
pub const TIERING_LOCAL_BYTES: &str = "x-tiering-local-bytes";
pub const TIERING_DELETE_ON_DISABLE: &str = "x-tiering-delete-on-disable";

/// Whether the command has an argument or a setting of tiering. An older broker would ignore it.
pub fn names_tiering(command: &Command) -> bool {
    let (table, prefix) = match command {
        Command::DeclareStream { arguments, .. } => (arguments, TIERING),
        Command::OverrideQueue { overrides, .. } => (overrides, TIERING),
        Command::SetPolicy { policy, .. } => (&policy.definition, TIERING_SETTING),
        _ => return false,
    };
    table.keys().any(|name| name.starts_with(prefix))
}

/// The configs of a topic that a stream's arguments stand for, in milliseconds and bytes; `None` leaves one to the
/// broker. An argument that cannot be read counts as missing.
pub fn configs(arguments: &Table) -> [(&'static str, Option<String>); 7] {
    let text = |number: Option<i64>| number.map(|number| number.to_string());
    let flag =
        |name: &str| (arguments.get(name) == Some(&Value::Bool(true))).then(|| "true".to_owned());
    let number = |name: &str| match arguments.get(name) {
        Some(Value::Int(number)) => Some(*number),
        _ => None,
    };
    let age = match arguments.get("x-max-age") {
        Some(Value::String(age)) => age_ms(age),
        _ => None,
    };
    let (min, max) = SEGMENT_BYTES.into_inner();
    let segment = number("x-stream-max-segment-size-bytes").map(|bytes| bytes.clamp(min, max));
    [
        // Kafka's default would delete after a week what RabbitMQ keeps.
        ("retention.ms", text(age.or(Some(-1)))),
        ("retention.bytes", text(number("x-max-length-bytes"))),
        ("segment.bytes", text(segment)),
        (tier::ENABLE, flag(TIERING)),
        (tier::DELETE_ON_DISABLE, flag(TIERING_DELETE_ON_DISABLE)),
        ("local.retention.ms", text(number(TIERING_LOCAL_MS))),
        ("local.retention.bytes", text(number(TIERING_LOCAL_BYTES))),
    ]
}

/// A new stream, whose topic has what its own arguments say.
pub(super) fn declared(image: &mut Image, queue: &Queue) {
    if image.level >= LEVEL
        && let Some(vhost) = image.vhosts.get(&queue.vhost)
    {
        let now = Matcher::new(vhost);
        follow(image, queue, &Matcher::default(), &now);
    }
}

/// The policies of a virtual host were those of `before`.
pub(in crate::metadata) fn policies_changed(image: &mut Image, vhost: &str, before: &Vhost) {
    let vhost = image.vhosts.get(vhost).filter(|_| image.level >= LEVEL);
    let Some(vhost) = vhost.cloned() else {
        return;
    };
    let streams = vhost.queues.values();
    let streams: Vec<_> = streams.filter(|q| stream::owned(q).is_some()).collect();
    if streams.is_empty() {
        return;
    }
    let (before, now) = (Matcher::new(before), Matcher::new(&vhost));
    for queue in streams {
        follow(image, queue, &before, &now);
    }
}

/// Policies that were set at a lower level begin to hold.
pub(in crate::metadata) fn level_raised(image: &mut Image, before: Level) {
    if before >= LEVEL {
        return;
    }
    let vhosts: Vec<Arc<str>> = image.vhosts.keys().cloned().collect();
    for vhost in vhosts {
        policies_changed(image, &vhost, &Vhost::default());
    }
}

/// The overrides of a queue were those of `before`.
pub(super) fn overridden(image: &mut Image, before: &Queue, queue: &Queue) {
    if stream::owned(queue).is_some()
        && let Some(vhost) = image.vhosts.get(&queue.vhost)
    {
        let policies = Matcher::new(vhost);
        let [before, now] = [before, queue].map(|queue| policies.queue_arguments(queue));
        write_changes(image, queue, &before, &now);
    }
}

fn follow(image: &mut Image, queue: &Queue, before: &Matcher, now: &Matcher) {
    let [before, now] = [before, now].map(|policies| policies.queue_arguments(queue));
    write_changes(image, queue, &before, &now);
}

fn write_changes(image: &mut Image, queue: &Queue, before: &Table, now: &Table) {
    let Some(topic) = stream::owned(queue).and_then(|id| image.topics.get(&id)) else {
        return;
    };
    let resource = ConfigResource::Topic(Arc::clone(&topic.name));
    let before = configs(before);
    let changes: Vec<_> = configs(now)
        .into_iter()
        .filter(|config| !before.contains(config))
        .map(|(key, value)| (key.to_owned(), value))
        .collect();
    if !changes.is_empty() {
        let set = config::set(image, resource, changes);
        debug_assert!(set.is_ok(), "the topic is there: {set:?}");
    }
}
