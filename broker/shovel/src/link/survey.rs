//! Decides which queues of the source can move, and names all that cannot. Pure.

use std::sync::Arc;

use api::admin::LinkFinding;
use broker_link::Reason;
use machine::ledger::Terms;
use machine::metadata::image::{Image, Queue, QueueKind};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::finding::{Found, blocker, subject, warning};
use super::objects::{Key, Objects, text};
use crate::question::QueueName;

/// Of one link. Each broker gets their names in one frame.
pub(super) const QUEUES_MAX: usize = 10_000;

/// RabbitMQ's default interval between two counts of a quorum queue.
const QUORUM_TICK_MS: i64 = 5_000;

/// A queue in the answer of the source's management API.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Listed {
    pub(super) vhost: Arc<str>,
    pub(super) name: Arc<str>,
    /// Empty before RabbitMQ 3.8.
    #[serde(rename = "type")]
    pub(super) kind: String,
    #[serde(deserialize_with = "flag")]
    pub(super) exclusive: bool,
    #[serde(deserialize_with = "flag")]
    pub(super) auto_delete: bool,
    /// `None` while the source has no figure, as for a queue that is down.
    #[serde(deserialize_with = "figure")]
    pub(super) messages: Option<u64>,
    #[serde(deserialize_with = "figure")]
    pub(super) messages_unacknowledged: Option<u64>,
}

/// RabbitMQ writes an empty text for a figure that it lacks. The bound keeps sums from overflowing.
fn figure<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u64>, D::Error> {
    let figure = Value::deserialize(deserializer)?.as_u64();
    Ok(figure.map(|figure| figure.min(1 << 48)))
}

fn flag<'de, D: Deserializer<'de>>(deserializer: D) -> Result<bool, D::Error> {
    Ok(Value::deserialize(deserializer)? == Value::Bool(true))
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Route {
    Queue,
    Stream,
    /// Its messages should move, and have no place here.
    #[default]
    Blocked,
    /// It belongs to a client of the source, which declares it here again.
    Stays,
}

impl Listed {
    pub(super) fn key(&self) -> QueueName {
        (Arc::clone(&self.vhost), Arc::clone(&self.name))
    }

    pub(super) fn is_stream(&self) -> bool {
        self.kind == "stream"
    }

    /// The earliest time at which the source can have counted figures that were requested at `at_ms`.
    pub(super) fn counted_at_ms(&self, at_ms: i64) -> i64 {
        match &*self.kind {
            "quorum" => at_ms - QUORUM_TICK_MS,
            _ => at_ms,
        }
    }

    pub(super) fn route(&self, image: &Image) -> (Route, Option<LinkFinding>) {
        let subject = subject(&self.key());
        if let Some((reason, message)) = self.reason_to_stay() {
            return (Route::Stays, Some(warning(reason, &subject, message)));
        }
        let local = image.vhosts.get(&self.vhost);
        let Some(local) = local.and_then(|of| of.queues.get(&self.name)) else {
            return (Route::Blocked, None);
        };
        match conflict(image, local, self.is_stream()) {
            Some(fault) => {
                let message = format!(
                    "the queue of this name here {fault}, so no message moves; delete it here"
                );
                (
                    Route::Blocked,
                    Some(blocker(Reason::Conflict, &subject, message)),
                )
            }
            None if self.is_stream() => (Route::Stream, None),
            None => (Route::Queue, None),
        }
    }

    fn reason_to_stay(&self) -> Option<(Reason, &'static str)> {
        if self.exclusive {
            let message = "only its own connection can read it, so its messages do not move; move that client when the queue is empty";
            Some((Reason::ExclusiveQueue, message))
        } else if self.auto_delete {
            let message = "the source would delete it when the link stops consuming, so it does not move; empty it there, and let its client declare it here";
            Some((Reason::AutoDeleteQueue, message))
        } else if !matches!(&*self.kind, "" | "classic" | "quorum" | "stream") {
            let message =
                "only classic queues, quorum queues and streams move; empty it at the source";
            Some((Reason::UnsupportedType, message))
        } else {
            None
        }
    }
}

/// The reason why `local` cannot take the messages of the source's queue.
pub(super) fn conflict(image: &Image, local: &Queue, is_stream: bool) -> Option<&'static str> {
    let partitions = match local.kind {
        QueueKind::Stream { topic, .. } => image.topics.get(&topic).map(|of| of.partitions.len()),
        _ => None,
    };
    if local.exclusive.is_some() || local.auto_delete {
        Some("ends with its client")
    } else if Terms::of(local).is_some() {
        Some("belongs to a ledger")
    } else if is_stream && partitions != Some(1) {
        Some("is not a stream of one partition")
    } else {
        None
    }
}

/// The warnings about imported definitions that behave differently during a move.
pub(super) fn cautions(objects: &Objects) -> Vec<Found> {
    let found = objects.iter().filter_map(|(key, object)| {
        let (reason, message) = caution(key, &object.whole)?;
        Some((key.vhost.clone(), warning(reason, &key.subject(), message)))
    });
    found.collect()
}

fn caution(key: &Key, object: &Value) -> Option<(Reason, &'static str)> {
    let has = |name: &str| {
        let places = [
            format!("/arguments/x-{name}"),
            format!("/definition/{name}"),
            format!("/value/definition/{name}"),
        ];
        places.iter().any(|place| object.pointer(place).is_some())
    };
    match key.kind.list {
        "exchanges" if text(object, "type") == "x-delayed-message" => Some((
            Reason::DelayedExchange,
            "its waiting messages cannot be seen or moved; promote only after the longest delay has passed",
        )),
        _ if key.is_moving() => Some((
            Reason::ImportedPaused,
            "it still runs at the source, so the link imports it paused; delete it there, and resume it here",
        )),
        "queues" | "policies" | "parameters" if has("expires") => Some((
            Reason::Expires,
            "an unused queue is deleted here with its moved messages; start its consumers here first",
        )),
        "queues" | "policies" | "parameters" if has("message-ttl") => Some((
            Reason::TtlRestarts,
            "the time to live of a moved message starts again",
        )),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_queue_that_a_consumer_would_harm_or_cannot_read_stays() {
        for (listed, reason) in [
            (json!({"exclusive": true}), "ExclusiveQueue"),
            (
                json!({"auto_delete": true, "messages": ""}),
                "AutoDeleteQueue",
            ),
            (json!({"type": "rabbit_mqtt_qos0_queue"}), "UnsupportedType"),
        ] {
            let listed: Listed = serde_json::from_value(listed).unwrap();
            let (route, finding) = listed.route(&Image::default());
            assert_eq!((route, &*finding.unwrap().reason), (Route::Stays, reason));
        }
    }
}
