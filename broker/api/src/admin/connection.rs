//! The open connections of Kafka clients.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct KafkaConnections {
    pub connections: Vec<KafkaConnection>,
    /// Brokers whose connections are missing.
    pub unanswered: Vec<i32>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct KafkaConnection {
    pub broker: i32,
    /// The client's IP address and port.
    pub address: String,
    pub user: String,
    /// From the connection's first request. Empty before it.
    pub client_id: String,
    /// The name and version of the client library (KIP-511). Empty if the client has not sent them.
    pub software: String,
    pub listener: String,
    /// Milliseconds since 1970.
    pub since_ms: i64,
}
