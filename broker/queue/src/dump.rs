//! Reads the queues of a stopped broker. Nothing here writes into the broker's directory.
//!
//! Opening a log repairs and truncates it, so [`Segments`] reads the files directly. Damage is reported to the [`Sink`],
//! and reading goes on behind it. An `io::Error` from a reading function is always the sink's own.

mod classic;
mod segments;

use std::io;

use amqp_wire::Properties;
use broker_queue_store::values::{self, json};
use bytes::Bytes;
use serde_json::{Map, Value};

pub use self::classic::read as read_classic;
pub(crate) use self::segments::Place;
pub use self::segments::{Damage, Segments};
use crate::message::{Message, Reason};
pub use crate::quorum::stopped::StoppedShard;

pub trait Sink {
    fn message(&mut self, message: Dumped) -> io::Result<()>;

    /// Stored data could not be read.
    fn damage(&mut self, what: String);

    /// A fact that the user should know, and that is no failure.
    fn note(&mut self, what: String);
}

/// A message of a queue or a stream.
#[derive(Debug)]
pub struct Dumped {
    /// In a stream, the offset.
    pub position: u64,
    /// The arrival, in milliseconds since 1970. A quorum queue does not store it with the message.
    pub time_ms: Option<i64>,
    /// Set for a dead letter that a quorum queue still holds.
    pub dead_letter: Option<Reason>,
    pub message: Message,
}

/// The properties of a message as a consumer would get them, with the death history among the headers.
#[derive(Debug)]
pub struct DumpedProperties {
    /// In the form of the management API.
    pub json: Map<String, Value>,
    /// AMQP's encoding, which keeps the type of each header. Only for a message with headers.
    pub encoded: Option<Bytes>,
    /// Headers with bytes, decimals or times, which JSON shows as text or numbers.
    pub converted_headers: Vec<String>,
}

impl Dumped {
    pub fn properties(&self) -> DumpedProperties {
        let stored = &self.message.properties;
        let Ok(mut properties) = Properties::parse(stored.clone()) else {
            return DumpedProperties {
                json: Map::new(),
                encoded: Some(stored.clone()),
                converted_headers: Vec::new(),
            };
        };
        if let Some(deaths) = &self.message.deaths {
            let headers = properties.headers.get_or_insert_default();
            for (name, value) in deaths.headers() {
                headers.set(&name, values::value_to_wire(&value));
            }
            properties.expiration = None;
        }
        let mut dumped = DumpedProperties {
            json: json::properties(&properties),
            encoded: None,
            converted_headers: Vec::new(),
        };
        if let Some(headers) = properties.headers.as_ref().map(values::from_wire) {
            dumped
                .json
                .insert("headers".to_owned(), json::object(&headers));
            dumped.encoded = Some(properties.to_bytes());
            dumped.converted_headers = headers
                .into_iter()
                .filter(|(_, value)| json::value(&json::of(value)).as_ref() != Some(value))
                .map(|(name, _)| name)
                .collect();
        }
        dumped
    }
}
