//! What a broker has read of a message before it hands the message to a ledger.

use serde::{Deserialize, Serialize};

use super::Texts;

/// 128 bits of a SHA-256.
pub type Key = [u8; 16];

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stamp {
    /// The id of the queue that holds the ledger.
    pub ledger: u64,
    pub event: Event,
    pub verdict: Verdict,
    /// Present for an inbox.
    pub record: Option<SourceRecord>,
}

/// The identity of an event. A bad envelope leaves the parts that it lacks empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// Over the source and the id.
    pub key: Key,
    /// Over everything but the id, for a consumer that refuses renamed copies.
    pub content: Option<Key>,
    /// A hash of the type, the subject and the version. A copy of the event has the same.
    pub identity: u32,
    pub source: String,
    pub id: String,
    /// The schema version; 0 without one.
    pub version: i32,
    /// Where the message came from, for people.
    pub place: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verdict {
    Valid,
    BadEnvelope(String),
    /// The contract's subject lacks the version.
    UnknownVersion,
    BadPayload(String),
}

/// The parts of a Kafka record that its AMQP form does not keep exactly.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceRecord {
    pub partition: u32,
    pub timestamp: i64,
    pub key: Option<Vec<u8>>,
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    pub is_null: bool,
}

impl Event {
    pub fn texts(&self) -> Texts<'_> {
        [&self.source, &self.id, &self.place].map(String::as_bytes)
    }
}
