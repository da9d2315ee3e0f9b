//! The retained messages and the sessions of MQTT clients.

use serde::{Deserialize, Serialize};

use super::Payload;

/// The rows of one page of retained messages or sessions. It is also the default.
pub const MQTT_PAGE_ROWS_MAX: usize = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetainedSearch {
    /// An MQTT topic filter. An empty one matches every topic, also those that begin with `$`.
    #[serde(default)]
    pub filter: String,
    /// The `next` of the page before.
    pub after: Option<String>,
    pub limit: Option<usize>,
}

/// Sorted by topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetainedPage {
    pub messages: Vec<RetainedSummary>,
    /// Set if more messages follow.
    pub next: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetainedSummary {
    pub topic: String,
    /// The size of the whole payload.
    pub bytes: u64,
    pub qos: u8,
    /// Milliseconds since 1970.
    pub expires_at_ms: Option<i64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetainedMessage {
    #[serde(flatten)]
    pub summary: RetainedSummary,
    pub content_type: Option<String>,
    pub user_properties: Vec<(String, String)>,
    pub payload: Payload,
    /// `payload` is only the beginning.
    pub cut: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MqttSessionSearch {
    /// The beginning of the client ids.
    #[serde(default)]
    pub prefix: String,
    /// The `next` of the page before.
    pub after: Option<String>,
    pub limit: Option<usize>,
}

/// Sorted by client id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MqttSessionPage {
    pub sessions: Vec<MqttSessionSummary>,
    /// Set if more sessions follow.
    pub next: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MqttSessionSummary {
    pub client_id: String,
    /// Unknown if the client has last connected below feature level 11.
    pub user: Option<String>,
    /// The broker to which the client is connected. `None` while the client is away.
    pub broker: Option<i32>,
    /// The seconds for which the session outlasts its connection. `None` is for ever.
    pub expiry_s: Option<u32>,
    /// Set while the client is away. Milliseconds since 1970.
    pub expires_at_ms: Option<i64>,
    /// Unknown for a session that ends with its connection, because only that connection has them.
    pub subscription_count: Option<u64>,
    /// The ready and the unacknowledged messages of its queue. Unknown if the queue does not answer.
    pub messages: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MqttSession {
    #[serde(flatten)]
    pub summary: MqttSessionSummary,
    pub has_will: bool,
    pub subscriptions: Vec<MqttSubscription>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MqttSubscription {
    /// A shared one begins with `$share/GROUP/`.
    pub filter: String,
    pub qos: u8,
    /// The connected user lacks a right to it, so it delivers nothing. Never set while the client is away.
    #[serde(default)]
    pub is_suspended: bool,
}
