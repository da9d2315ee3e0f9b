//! Transactional ids and their transactions.

use serde::{Deserialize, Serialize};

use super::PartitionName;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Transactions {
    pub transactions: Vec<Transaction>,
    /// Brokers whose transactional ids are missing.
    pub unanswered: Vec<i32>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Transaction {
    pub id: String,
    pub coordinator: i32,
    /// `Empty`, `Ongoing`, `PrepareCommit`, `PrepareAbort`, `CompleteCommit` or `CompleteAbort`.
    pub state: String,
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub timeout_ms: i32,
    /// The start of the transaction that is open or ending, in milliseconds since 1970.
    pub since_ms: Option<i64>,
    pub partitions: Vec<PartitionName>,
}

/// A `conflict` unless the open transaction has this [`Transaction::since_ms`]. So a late request spares the next one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TransactionAbort {
    pub since_ms: i64,
}
