//! Queues, exchanges and bindings of a virtual host.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// AMQP arguments: booleans, numbers, strings, lists and objects of them.
pub type Arguments = BTreeMap<String, serde_json::Value>;

/// What a queue is declared with. Declaring it again with other properties is refused (`conflict`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct QueueSpec {
    /// Takes the place of the argument `x-queue-type`, which may be left out of `arguments`.
    pub kind: QueueKind,
    /// A quorum queue or stream is always durable.
    #[serde(default = "yes")]
    pub durable: bool,
    #[serde(default)]
    pub auto_delete: bool,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub arguments: Arguments,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum QueueKind {
    Classic,
    Quorum,
    /// A topic.
    Stream,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Queue {
    pub vhost: String,
    pub name: String,
    pub kind: QueueKind,
    pub durable: bool,
    pub auto_delete: bool,
    pub exclusive: bool,
    /// As declared, `x-queue-type` left out.
    pub arguments: Arguments,
    /// Broker that serves it: home of a classic queue, leader of a quorum queue's shard or of a stream's first
    /// partition. Absent while the broker asked does not know.
    pub leader: Option<i32>,
    /// Brokers that keep it.
    pub members: Vec<i32>,
    /// Messages to deliver; this and the three below are absent while its broker cannot be asked.
    pub ready: Option<u64>,
    /// Delivered, not settled.
    pub unacked: Option<u64>,
    /// To deliver later: published with a delay, or to be tried again.
    pub delayed: Option<u64>,
    /// Held because one before them failed, with the same key.
    #[serde(default)]
    pub parked: Option<u64>,
    pub consumers: Option<u32>,
    /// Dead letters of an at-least-once queue that no destination has confirmed yet.
    #[serde(default)]
    pub held: Option<u64>,
    /// See [`QueueOverrides`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub overrides: Arguments,
    /// The members that serve now. Absent from brokers of level 8.
    #[serde(default)]
    pub online: Option<Vec<i32>>,
    /// A classic queue is becoming a quorum queue.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub converting: bool,
    /// Why the last attempt at the conversion has failed. Absent while another attempt copies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conversion_failure: Option<String>,
    /// Offsets of its source topic that the queue never got. Absent while there are none, and below level 11.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub skipped_records: Option<u64>,
    /// Why its source topic does not feed the queue: the declarer has lost a right.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub feed_denial: Option<String>,
}

/// With the value `classic`, this argument marks a quorum queue that clients may declare as a classic one.
pub const FORMER_TYPE: &str = "x-former-type";
/// The arguments that a classic queue loses as it becomes a quorum queue.
pub const CLASSIC_HINTS: [&str; 3] = ["x-queue-master-locator", "x-queue-mode", "x-queue-version"];

/// The arguments that [`QueueOverrides`] may name.
pub const OVERRIDABLE_ARGUMENTS: [&str; 16] = [
    "x-dead-letter-exchange",
    "x-dead-letter-routing-key",
    "x-dead-letter-strategy",
    "x-delivery-limit",
    "x-expires",
    "x-max-length",
    "x-max-length-bytes",
    "x-message-ttl",
    "x-overflow",
    "x-schema-check",
    "x-schema-mode",
    "x-schema-subject",
    "x-tiering",
    "x-tiering-delete-on-disable",
    "x-tiering-local-bytes",
    "x-tiering-local-ms",
];

/// Values that take the place of a live queue's declared arguments. They replace all earlier overrides.
///
/// `null` switches a declared argument off. A redeclare may give any value, or none, for an overridden argument.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct QueueOverrides {
    pub arguments: Arguments,
}

/// Which dead letters of a queue go back to the queues that gave them up.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Replay {
    /// Only those of this queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// `rejected`, `expired`, `maxlen` or `delivery_limit`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Only those with these headers, as text.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    /// Messages to look at; absent: all that are ready now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<u64>,
    /// Messages a second.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rate: Option<f64>,
    /// Only says what would be done.
    pub dry_run: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Replayed {
    pub examined: u64,
    /// Back in their queues; of a dry run, those that would be.
    pub replayed: u64,
    /// Asked for, but their queue is gone or refused them: they stay.
    pub refused: u64,
    /// The first of those that were asked for.
    pub letters: Vec<DeadLetter>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DeadLetter {
    /// That gave it up.
    pub queue: String,
    pub reason: String,
    /// How it had come there.
    pub exchange: String,
    pub routing_key: String,
    pub bytes: u64,
}

/// Messages that a queue holds (`x-max-parked`): one failed for good, and those behind it with the same key
/// (`x-group-key`) wait for somebody to decide.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Parked {
    pub keys: u64,
    pub messages: u64,
    /// The first 100 of the keys, those that have been parked longest.
    pub longest: Vec<ParkedKey>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ParkedKey {
    pub key: String,
    pub messages: u64,
    /// Of the message that failed: `rejected` or `delivery_limit`.
    pub reason: String,
    /// Milliseconds since 1970.
    pub since_ms: i64,
}

/// What becomes of what is parked now.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Resolve {
    /// Absent: all keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    pub resolution: Resolution,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Resolution {
    /// Delivered again, in order.
    Release,
    /// The message that failed becomes a dead letter, the others are delivered.
    Skip,
    /// All of them become dead letters, in order.
    Discard,
}

/// How much that was.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resolved {
    pub keys: u64,
    pub messages: u64,
}

/// Has a queue that is fed from a topic (`x-source-topic`) go on elsewhere in it, or one that retains (`x-retain`)
/// deliver again what was acknowledged from there on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rewind {
    pub from: RewindFrom,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RewindFrom {
    /// What the topic still has.
    First,
    /// What is written from now on.
    Next,
    /// In every partition.
    Offset(i64),
    /// Milliseconds since 1970.
    TimeMs(i64),
}

/// What an exchange is declared with. Declaring it again with other properties is refused
/// (`conflict`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExchangeSpec {
    pub kind: ExchangeKind,
    #[serde(default = "yes")]
    pub durable: bool,
    #[serde(default)]
    pub auto_delete: bool,
    #[serde(default)]
    pub internal: bool,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub arguments: Arguments,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExchangeKind {
    Direct,
    Fanout,
    Topic,
    Headers,
    ConsistentHash,
    ModulusHash,
    Random,
    LocalRandom,
    DelayedMessage,
    RecentHistory,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Exchange {
    pub vhost: String,
    pub name: String,
    pub kind: ExchangeKind,
    pub durable: bool,
    pub auto_delete: bool,
    pub internal: bool,
    pub arguments: Arguments,
    /// Bindings that start at this exchange.
    pub bindings: Vec<Binding>,
}

/// One binding of the exchange in the path.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Binding {
    pub destination: Destination,
    #[serde(default)]
    pub routing_key: String,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub arguments: Arguments,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Destination {
    Queue(String),
    Exchange(String),
}

fn yes() -> bool {
    true
}
