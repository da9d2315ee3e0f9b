//! The part of a consumer's contract that its ledger needs. It reaches a shard as an argument of the ledger's queue.

use serde::{Deserialize, Serialize};

use crate::metadata::image::Queue;
use crate::value::{Table, Value};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// The id of the queue that has these terms.
    pub queue_id: u64,
    /// The metadata index of their last change.
    pub revision: u64,
    /// False once no contract names the consumer. The receipts stay until the queue is deleted.
    pub is_in_force: bool,
    /// `NAME@RESULTVERSION`.
    pub consumer: String,
    pub result_version: u32,
    pub delivery: Delivery,
    pub is_external: bool,
    pub refuses_renamed: bool,
    pub accepts: Vec<i32>,
    pub keep_ms: i64,
    pub receipts_max: u64,
}

/// How admitted events reach the consumer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Delivery {
    Queue(String),
    Inbox {
        group: String,
        from: String,
        inbox: String,
        partitions: u32,
    },
    Http,
}

impl Terms {
    /// Its value is the terms as JSON. No client may declare it.
    pub const ARGUMENT: &str = "x-millrace-ledger";

    pub fn of(queue: &Queue) -> Option<Self> {
        Self::among(&queue.arguments).filter(|terms| terms.queue_id == queue.id)
    }

    fn among(arguments: &Table) -> Option<Self> {
        match arguments.get(Self::ARGUMENT)? {
            Value::String(json) => serde_json::from_str(json).ok(),
            _ => None,
        }
    }

    pub(crate) fn argument(&self) -> (String, Value) {
        (
            Self::ARGUMENT.to_owned(),
            Value::String(serde_json::to_string(self).unwrap_or_default()),
        )
    }
}

impl Delivery {
    pub(super) fn partitions(&self) -> u32 {
        match self {
            Self::Inbox { partitions, .. } => *partitions,
            Self::Queue(_) | Self::Http => 0,
        }
    }
}
