//! The headers of failed records: a consumer's report, a retry, and a dead letter.
//!
//! The brokers write the headers of KIP-1191. They also read those of Spring Kafka and of Kafka Connect.

mod report;
#[cfg(test)]
mod tests;

use bytes::Bytes;
use model::batch::Record;

pub use report::{Report, Route, route};

const TOPIC: &str = "__dlq.errors.topic";
const PARTITION: &str = "__dlq.errors.partition";
const OFFSET: &str = "__dlq.errors.offset";
const GROUP: &str = "__dlq.errors.group";
const ATTEMPTS: &str = "__dlq.errors.delivery.count";
const MESSAGE: &str = "__dlq.errors.message";
const REASON: &str = "millrace-reason";
/// Marks a record of an inbox whose failure the leader of its source partition handles.
const ORDERED: &str = "millrace-ordered";
/// Marks a dead letter that was replayed to its group's inbox, and its further retries. The value is its origin.
const REPLAYED: &str = "millrace-replayed";

/// The headers that [`Facts::stamp`] replaces.
const OWN: [&str; 11] = [
    TOPIC,
    PARTITION,
    OFFSET,
    GROUP,
    ATTEMPTS,
    MESSAGE,
    REASON,
    ORDERED,
    report::SOURCE,
    report::ERROR,
    report::PERMANENT,
];

const ERROR_BYTES_MAX: usize = 4_096;

/// The reason for a dead letter. Its position in this list is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The consumer rejected the record, or called its error permanent.
    Rejected,
    DeliveryLimit,
    /// The record waited behind a parked record, and their key was discarded.
    Discarded,
    /// The failure report does not say where its record came from.
    Unreadable,
    /// Retention was about to delete a record that waited. Needs level 10.
    Expired,
}

/// The place of a record.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Origin {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
}

/// The history of a failed record, as far as its headers tell it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Facts {
    pub origin: Option<Origin>,
    pub group: Option<String>,
    /// Deliveries that have failed.
    pub attempts: Option<i16>,
    pub error: Option<String>,
    /// Set in a dead letter only.
    pub cause: Option<Cause>,
    /// In the inbox of an ordered group: the id of the source topic.
    pub ordered_in: Option<String>,
}

impl Cause {
    pub const ALL: [Self; 5] = [
        Self::Rejected,
        Self::DeliveryLimit,
        Self::Discarded,
        Self::Unreadable,
        Self::Expired,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Self::Rejected => "rejected",
            Self::DeliveryLimit => "delivery_limit",
            Self::Discarded => "discarded",
            Self::Unreadable => "unreadable",
            Self::Expired => "expired",
        }
    }

    /// The error text where the consumer gave none. The first two are Kafka's.
    pub fn message(self) -> &'static str {
        match self {
            Self::Rejected => "Offset rejected by client.",
            Self::DeliveryLimit => "Offset delivery count exceeded the threshold.",
            Self::Discarded => "An earlier record of the key failed, and the key was discarded.",
            Self::Unreadable => "The failure report has no readable origin.",
            Self::Expired => {
                "The record was still waiting when retention or compaction had to remove it."
            }
        }
    }
}

impl Facts {
    /// Reads a dead letter of the brokers, of Spring Kafka, or of Kafka Connect.
    pub fn of(record: &Record) -> Self {
        let own = Self::own(record);
        if own.group.is_some() {
            return own;
        }
        [spring(record, first), connect(record)]
            .into_iter()
            .find(|facts| facts.origin.is_some())
            .unwrap_or(own)
    }

    fn own(record: &Record) -> Self {
        let (reason, error) = (text(record, REASON), text(record, MESSAGE));
        let is_named = |cause: &Cause| match &reason {
            Some(reason) => reason == cause.name(),
            None => error.as_deref() == Some(cause.message()),
        };
        Self {
            origin: textual_origin(record, [TOPIC, PARTITION, OFFSET]),
            group: text(record, GROUP),
            attempts: number(record, ATTEMPTS),
            cause: Cause::ALL.into_iter().find(is_named),
            ordered_in: text(record, ORDERED),
            error,
        }
    }

    /// The record with these facts in place of its earlier ones. Its other headers stay.
    pub fn stamp(&self, mut record: Record) -> Record {
        record
            .headers
            .retain(|(name, _)| !OWN.iter().any(|own| own.as_bytes() == &name[..]));
        let origin = self.origin.as_ref();
        let error = self
            .error
            .as_deref()
            .or_else(|| self.cause.map(Cause::message));
        let headers = [
            (TOPIC, origin.map(|origin| origin.topic.clone())),
            (PARTITION, origin.map(|origin| origin.partition.to_string())),
            (OFFSET, origin.map(|origin| origin.offset.to_string())),
            (GROUP, self.group.clone()),
            (ATTEMPTS, self.attempts.map(|attempts| attempts.to_string())),
            (MESSAGE, error.map(str::to_owned)),
            (REASON, self.cause.map(|cause| cause.name().to_owned())),
            (ORDERED, self.ordered_in.clone()),
        ];
        let present = headers
            .into_iter()
            .filter_map(|(name, value)| Some((Bytes::from(name), Some(Bytes::from(value?)))));
        record.headers.extend(present);
        record
    }
}

/// Whether the record has the headers that the brokers give a retry.
pub fn has_own_origin(record: &Record) -> bool {
    last(record, GROUP).is_some() && last(record, OFFSET).is_some()
}

pub fn mark_replayed(record: &mut Record, origin: &Origin) {
    let headers = &mut record.headers;
    headers.retain(|(name, _)| name != REPLAYED.as_bytes());
    headers.push((Bytes::from(REPLAYED), Some(Bytes::from(origin.text()))));
}

/// False for a marked record that was produced again, because it has another origin then.
pub fn is_replayed(record: &Record, origin: &Origin) -> bool {
    last(record, REPLAYED).is_some_and(|mark| mark == origin.text().as_bytes())
}

/// Spring Kafka appends an origin at each failure, and writes numbers in binary.
fn spring(record: &Record, choose: for<'a> fn(&'a Record, &str) -> Option<&'a [u8]>) -> Facts {
    let origin = || {
        Some(Origin {
            topic: shortened(choose(record, "kafka_dlt-original-topic")?),
            partition: i32::from_be_bytes(
                choose(record, "kafka_dlt-original-partition")?
                    .try_into()
                    .ok()?,
            ),
            offset: i64::from_be_bytes(
                choose(record, "kafka_dlt-original-offset")?
                    .try_into()
                    .ok()?,
            ),
        })
    };
    Facts {
        origin: origin().filter(Origin::is_possible),
        group: choose(record, "kafka_dlt-original-consumer-group").map(shortened),
        error: text(record, "kafka_dlt-exception-message")
            .or_else(|| text(record, "kafka_dlt-exception-fqcn")),
        ..Facts::default()
    }
}

fn connect(record: &Record) -> Facts {
    let names = [
        "__connect.errors.topic",
        "__connect.errors.partition",
        "__connect.errors.offset",
    ];
    Facts {
        origin: textual_origin(record, names),
        group: text(record, "__connect.errors.connector.name")
            .map(|name| format!("connect-{name}")),
        error: text(record, "__connect.errors.exception.message")
            .or_else(|| text(record, "__connect.errors.exception.class.name")),
        ..Facts::default()
    }
}

impl Origin {
    fn text(&self) -> String {
        format!("{}:{}:{}", self.topic, self.partition, self.offset)
    }

    fn is_possible(&self) -> bool {
        !self.topic.is_empty() && self.partition >= 0 && (0..i64::MAX).contains(&self.offset)
    }
}

fn textual_origin(record: &Record, [topic, partition, offset]: [&str; 3]) -> Option<Origin> {
    let origin = Origin {
        topic: text(record, topic)?,
        partition: number(record, partition)?,
        offset: number(record, offset)?,
    };
    Some(origin).filter(Origin::is_possible)
}

fn first<'a>(record: &'a Record, name: &str) -> Option<&'a [u8]> {
    record
        .headers
        .iter()
        .find(|(key, _)| key == name.as_bytes())?
        .1
        .as_deref()
}

fn last<'a>(record: &'a Record, name: &str) -> Option<&'a [u8]> {
    record
        .headers
        .iter()
        .rfind(|(key, _)| key == name.as_bytes())?
        .1
        .as_deref()
}

fn text(record: &Record, name: &str) -> Option<String> {
    last(record, name).map(shortened)
}

fn number<T: std::str::FromStr>(record: &Record, name: &str) -> Option<T> {
    std::str::from_utf8(last(record, name)?).ok()?.parse().ok()
}

fn shortened(bytes: &[u8]) -> String {
    let mut text = String::from_utf8_lossy(&bytes[..bytes.len().min(ERROR_BYTES_MAX)]).into_owned();
    text.truncate(text.floor_char_boundary(ERROR_BYTES_MAX));
    text
}
