//! How a resource treats an object in the brokers that differs from its spec.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What a new resource does with an object that is already in the brokers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum AdoptionPolicy {
    Adopt,
    AdoptIfIdentical,
    Fail,
}

/// What the operator does about a change that was made directly in the brokers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum DriftPolicy {
    #[default]
    Correct,
    Report,
}
