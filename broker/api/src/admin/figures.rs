//! Depths, rates and lag of the whole cluster, and their history. A rate is per second. An unknown figure is absent, never 0.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{DeadLetterCount, GroupSummary};

/// By virtual host, then by name.
pub type ByVhost<T> = BTreeMap<String, BTreeMap<String, T>>;

/// One survey of all brokers. An object is missing if a broker that hosts it, or one of its partitions, did not answer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Figures {
    pub taken_ms: i64,
    /// Registered brokers that did not answer.
    pub unanswered: Vec<i32>,
    pub brokers: BTreeMap<i32, BrokerFigures>,
    pub topics: BTreeMap<String, TopicFigures>,
    pub queues: ByVhost<QueueFigures>,
    /// Only exchanges that have received a publish.
    pub exchanges: ByVhost<ExchangeFigures>,
    pub groups: BTreeMap<String, GroupFigures>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct BrokerFigures {
    pub uptime_ms: u64,
    pub memory_bytes: u64,
    pub disk_free_bytes: u64,
    pub disk_bytes: u64,
    /// Either alarm blocks publishers.
    pub memory_alarm: bool,
    pub disk_alarm: bool,
    pub kafka_connections: u64,
    pub amqp_connections: u64,
    /// Records into the partitions that it leads, without internal topics.
    pub produce_rate: Option<f64>,
    /// Messages into its queues, and deliveries from them.
    pub publish_rate: Option<f64>,
    pub deliver_rate: Option<f64>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TopicFigures {
    /// Offsets between the start and the end of its partitions.
    pub records: u64,
    /// Of the leaders' logs.
    pub bytes: u64,
    pub rate_in: Option<f64>,
    /// Of a dead-letter topic.
    pub dead_letters: Option<DeadLetterCount>,
}

/// Of a classic or quorum queue. A stream has the figures of its topic.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct QueueFigures {
    pub broker: i32,
    pub ready: u64,
    pub unacked: u64,
    pub delayed: u64,
    pub parked: u64,
    pub consumers: u64,
    pub bytes: u64,
    pub oldest_seconds: Option<f64>,
    pub rate_in: Option<f64>,
    pub rate_out: Option<f64>,
    /// Messages that it dead-letters.
    pub dead_letter_rate: Option<f64>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ExchangeFigures {
    /// Publishes of clients to it.
    pub rate_in: Option<f64>,
    pub unroutable_rate: Option<f64>,
    /// The rate at which those publishes reach each queue, by any path.
    pub queues: BTreeMap<String, f64>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct GroupFigures {
    pub summary: GroupSummary,
    pub coordinator: i32,
    /// False while the leader of one of its partitions does not answer, or before its first commit.
    pub is_lag_known: bool,
    /// The topics that it reads or has committed on, with the rate of committed records.
    pub topics: BTreeMap<String, Option<f64>>,
    /// The change of its lag in records, over the last minute. Negative while it catches up.
    pub lag_trend: Option<f64>,
    pub parked_keys: u64,
}

/// The comment of each variant lists the names of its series.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HistoryOf {
    /// `produce_rate`, `publish_rate`, `deliver_rate`.
    Cluster,
    /// `rate_in`, `bytes`.
    Topic(String),
    /// `ready`, `unacked`, `rate_in`, `rate_out`.
    Queue { vhost: String, name: String },
    /// `rate_in`.
    Exchange { vhost: String, name: String },
    /// `lag_seconds`, `lag_records`, and `lag_seconds:TOPIC-PARTITION` for the 8 partitions with the highest peaks.
    Group(String),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HistorySpan {
    /// A point each 10 s.
    #[default]
    Hour,
    /// A point each 5 min.
    Day,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct History {
    /// The time of the first point.
    pub start_ms: i64,
    pub step_ms: i64,
    /// All have the same length. A restart or a move leaves a gap.
    pub series: BTreeMap<String, Vec<Option<f64>>>,
    pub unanswered: Vec<i32>,
}
