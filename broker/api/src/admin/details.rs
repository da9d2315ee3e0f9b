//! The settings in effect of a queue, and the bindings that lead to it.

use serde::{Deserialize, Serialize};

use super::Arguments;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct QueueDetails {
    pub policy: Option<String>,
    pub operator_policy: Option<String>,
    pub settings: Vec<QueueSetting>,
    /// Without the one of the default exchange.
    pub bindings: Vec<QueueBinding>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct QueueSetting {
    pub name: String,
    pub value: serde_json::Value,
    /// `argument`, `policy NAME` or `operator policy NAME`.
    pub source: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct QueueBinding {
    pub exchange: String,
    pub routing_key: String,
    pub arguments: Arguments,
}
