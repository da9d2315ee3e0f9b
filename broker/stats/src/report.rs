//! One broker's answer to a survey.
//!
//! It is encoded with postcard, which has no field names. A change to these types, or to the API types in them, needs a new
//! [`Question`](crate::remote::Question).

use std::sync::Arc;

use api::admin::{BrokerFigures, GroupRisk, GroupSummary, QueueFigures};
use model::TopicId;
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
pub(crate) struct Report {
    pub(crate) reading: Arc<Reading>,
    pub(crate) groups: Vec<GroupRow>,
    /// By group. Another broker may coordinate the group itself.
    pub(crate) parked_keys: Vec<(Arc<str>, u64)>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Reading {
    pub(crate) broker: BrokerFigures,
    pub(crate) topics: Vec<TopicRow>,
    pub(crate) queues: Vec<QueueRow>,
    /// Sorted by virtual host and name.
    pub(crate) exchanges: Vec<ExchangeRow>,
    /// An exchange without a row has received no publish here.
    pub(crate) has_every_exchange: bool,
}

/// Of the topic's partitions that the broker leads.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct TopicRow {
    pub(crate) id: TopicId,
    pub(crate) led: usize,
    pub(crate) partitions: usize,
    pub(crate) is_internal: bool,
    pub(crate) records: u64,
    pub(crate) bytes: u64,
    pub(crate) rate_in: Option<f64>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct QueueRow {
    pub(crate) vhost: Arc<str>,
    pub(crate) name: Arc<str>,
    pub(crate) figures: QueueFigures,
}

/// Of the publishes of the broker's own clients.
#[derive(Serialize, Deserialize)]
pub(crate) struct ExchangeRow {
    pub(crate) vhost: Arc<str>,
    pub(crate) name: Arc<str>,
    pub(crate) rate_in: Option<f64>,
    pub(crate) unroutable_rate: Option<f64>,
    /// By the queue's id.
    pub(crate) queues: Vec<(u64, f64)>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct GroupRow {
    #[serde(with = "NestedSummary")]
    pub(crate) summary: GroupSummary,
    pub(crate) is_lag_known: bool,
    pub(crate) topics: Vec<(String, Option<f64>)>,
    pub(crate) lag_trend: Option<f64>,
}

/// [`GroupSummary`] without `serde(flatten)`, which postcard cannot encode.
#[derive(Serialize, Deserialize)]
#[serde(remote = "GroupSummary")]
struct NestedSummary {
    id: String,
    kind: String,
    epoch: i32,
    state: String,
    protocol_type: String,
    members: usize,
    lag_records: i64,
    lag_seconds: Option<f64>,
    lost_records: i64,
    risk: GroupRisk,
    paused: bool,
}
