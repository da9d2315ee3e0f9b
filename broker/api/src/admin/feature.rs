//! The feature level `millrace.version`.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Features {
    /// The level that the cluster is at.
    pub level: i16,
    /// The highest level that every registered broker supports.
    pub supported: i16,
}

/// Raises the level. A level below the current one is `invalid`. A level above [`Features::supported`] is a `conflict`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FeatureLevel {
    pub level: i16,
}
