//! Broker configs in effect, and the levels of all features.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BrokerConfig {
    pub key: String,
    /// `[hidden]` for a password.
    pub value: Option<String>,
    /// `broker`, `cluster`, `file` or `default`.
    pub source: String,
    /// Whether it can be changed without a restart.
    pub is_dynamic: bool,
}

/// A change that must pass the checks of Kafka's `IncrementalAlterConfigs`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ConfigEdit {
    /// Absent: the default of all brokers.
    pub broker: Option<i32>,
    /// `null` removes a key.
    pub configs: BTreeMap<String, Option<String>>,
    pub dry_run: bool,
}

/// A feature as Kafka clients see it (KIP-584).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct KafkaFeature {
    pub name: String,
    /// 0 if the feature is off.
    pub level: i16,
    pub supported_min: i16,
    pub supported_max: i16,
}
