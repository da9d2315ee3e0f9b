//! Messages of a queue, shown without being delivered.

use serde::{Deserialize, Serialize};

use super::{Arguments, RewindFrom};

/// Which messages are shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Browse {
    pub from: BrowseFrom,
    /// Messages, 1 to 1,000. An answer ends earlier when it has about 1 MiB.
    pub limit: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BrowseFrom {
    /// Those that are ready, behind so many of them (1,000,000 at most).
    Ready(u32),
    /// Those that were acknowledged, of a queue that retains them (`x-retain`).
    Retained(RewindFrom),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Browsed {
    /// How many ready messages are before it; of a retained one, its offset.
    pub place: i64,
    pub exchange: String,
    pub routing_key: String,
    /// Whether a ready message was delivered before.
    pub redelivered: bool,
    /// Deliveries of a ready message that failed, in a quorum queue.
    pub delivery_count: u32,
    /// With `x-death`, of a dead letter.
    pub headers: Arguments,
    /// Size of the body.
    pub bytes: u64,
    pub body: Payload,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Payload {
    Text(String),
    /// A body that is not UTF-8.
    Base64(String),
}
