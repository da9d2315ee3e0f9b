//! The report of salvaging a classic queue.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Salvaged {
    pub outcome: SalvageOutcome,
    /// Messages in the queue after the repair.
    pub kept: u64,
    /// Bounds of the number of lost messages. They differ where the damage hides which records were unsettled messages.
    pub lost_min: u64,
    pub lost_max: u64,
    /// The first 1,000 damaged ranges.
    pub damaged: Vec<DamagedRange>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SalvageOutcome {
    /// The queue was in service, and nothing was changed.
    #[default]
    InService,
    Salvaged,
    /// Nothing was changed. The report is that of the last repair since the queue's home started.
    SalvagedEarlier,
}

/// A part of a queue's log that was left out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DamagedRange {
    /// Positions in the log; `to` is the first one behind the range.
    pub from: i64,
    pub to: i64,
    /// When the intact messages before and behind the range were published, in milliseconds since 1970.
    pub after_ms: Option<i64>,
    pub before_ms: Option<i64>,
    pub bytes: u64,
    /// Path of the unchanged segment file on the queue's home.
    pub original: String,
}
