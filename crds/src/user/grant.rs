//! A user's AMQP permissions, roles, quotas and limits.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::quantity::Bytes;

/// RabbitMQ's regular expressions for the names of queues and exchanges. An empty one matches nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct Permission {
    /// The virtual host.
    #[serde(default = "root_vhost")]
    #[schemars(length(min = 1, max = 255))]
    pub vhost: String,
    /// Names that the user may declare and delete.
    #[serde(default)]
    #[schemars(length(max = 1024))]
    pub configure: String,
    /// Names that the user may publish to. The default exchange is amq.default.
    #[serde(default)]
    #[schemars(length(max = 1024))]
    pub write: String,
    /// Names that the user may consume from.
    #[serde(default)]
    #[schemars(length(max = 1024))]
    pub read: String,
}

/// RabbitMQ's regular expressions for the routing keys of one topic exchange. An empty one matches nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct TopicPermission {
    /// The virtual host.
    #[serde(default = "root_vhost")]
    #[schemars(length(min = 1, max = 255))]
    pub vhost: String,
    /// The name of the exchange.
    #[schemars(length(min = 1, max = 255))]
    pub exchange: String,
    /// Routing keys that the user may publish with.
    #[serde(default)]
    #[schemars(length(max = 1024))]
    pub write: String,
    /// Routing keys that the user may bind with.
    #[serde(default)]
    #[schemars(length(max = 1024))]
    pub read: String,
}

fn root_vhost() -> String {
    "/".to_owned()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Tag {
    Administrator,
    Editor,
    Monitoring,
    Policymaker,
    Management,
    Impersonator,
}

impl Tag {
    /// The tag as the brokers spell it.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Administrator => "administrator",
            Self::Editor => "editor",
            Self::Monitoring => "monitoring",
            Self::Policymaker => "policymaker",
            Self::Management => "management",
            Self::Impersonator => "impersonator",
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Quotas {
    /// Bytes each second that the user may produce to one broker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub producer_byte_rate: Option<Bytes>,
    /// Bytes each second that the user may fetch from one broker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consumer_byte_rate: Option<Bytes>,
    /// Percent of one thread's time that the user's requests may take on one broker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100_000))]
    pub request_percentage: Option<i32>,
    /// Partitions each second that the user may create or delete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0.001, max = 1_000_000))]
    pub controller_mutation_rate: Option<f64>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Limits {
    /// AMQP connections of the user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1_000_000_000))]
    pub max_connections: Option<i32>,
    /// AMQP channels of the user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1_000_000_000))]
    pub max_channels: Option<i32>,
}
