//! The ledgers of consumers: their state, their receipts, and replays. Times are milliseconds since 1970.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Ledger {
    /// `NAME@RESULTVERSION`.
    pub consumer: String,
    pub accepts: Vec<i32>,
    pub receipts: u64,
    pub pending: u64,
    pub uncertain: u64,
    /// Events that wait in the consumer's `.refused` queue.
    pub refused: u64,
    /// All outcomes so far.
    pub outcomes: BTreeMap<String, u64>,
    /// Events from before this time may have had an effect of which the ledger knows nothing.
    pub complete_since_ms: Option<i64>,
    /// The first 100.
    pub uncertain_effects: Vec<UncertainEffect>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct UncertainEffect {
    pub source: String,
    pub id: String,
    pub since_ms: i64,
}

/// The names are those of the journal's records.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Receipt {
    /// `CONSUMER:SOURCE:ID`.
    pub key: String,
    /// `effect-recorded`, `pending` or `uncertain`.
    pub state: String,
    pub input_schema_version: i32,
    pub result_version: u32,
    pub recorded_at_ms: Option<i64>,
    /// The `result` of an HTTP consumer's confirmation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub result: Option<serde_json::Value>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LedgerResolve {
    pub source: String,
    pub id: String,
    pub happened: bool,
    #[serde(default)]
    pub note: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct LedgerReplay {
    /// Replays the consumer's topic from this time. Without it, the refused events are replayed.
    pub from_ms: Option<i64>,
    pub dry_run: bool,
    /// Refused events that break the contract leave the queue.
    pub drop_rejected: bool,
    /// Events that are looked at.
    pub limit: Option<u64>,
    /// Always refused: a replay keeps the identity of its events.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub new_id: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LedgerReplayed {
    pub examined: u64,
    /// Events by outcome. `admitted` ones go to the consumer again.
    pub outcomes: BTreeMap<String, u64>,
    /// The reason why the replay has ended early.
    pub stopped: Option<String>,
}
