//! The feature level `millrace.version`.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Features {
    /// The level that the cluster is at.
    pub level: i16,
    /// The highest level that every registered broker supports.
    pub supported: i16,
}

/// The first level at which all protections against wrong deletions hold.
const PROTECTING_LEVEL: i32 = 11;

/// The protections that a cluster at `level` lacks. `check`, the `BrokerCluster` and the health report show this text.
pub fn level_warning(level: i32) -> Option<String> {
    (level < PROTECTING_LEVEL).then(|| {
        format!(
            "at feature level {level}, \"delete if empty\" can delete a concurrent write, and a change of leader can cost a stopped key \
             its dead letters: raise the level to {PROTECTING_LEVEL}"
        )
    })
}

/// Raises the level. A level below the current one is `invalid`. A level above [`Features::supported`] is a `conflict`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FeatureLevel {
    pub level: i16,
}
