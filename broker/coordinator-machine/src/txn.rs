//! The transaction coordinator: the state of each transactional id in one partition of `__transaction_state`.
//!
//! ```text
//! Empty ── add partitions ──> Ongoing ── end, time out, fence ──> PrepareCommit | PrepareAbort
//!                                ^                                      │ markers written
//!                                └───── add partitions ───── CompleteCommit | CompleteAbort
//! ```
//! A transaction is decided when its `Prepare` record is committed. A new coordinator that finds such a record sends the
//! markers again. With transaction version 2, and whenever the coordinator aborts, the markers raise the producer's epoch.
//!
//! Kafka refuses a request that arrives while the markers are written, and the client retries after a backoff. Here the
//! request waits for the markers, at most [`WAIT_MAX_MS`].
//!
//! Source: KIP-98, KIP-360 (epoch recovery), KIP-588, KIP-890 (verification and version 2).

mod packed;
mod rules;
mod state;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;

use model::batch::txn::Producer;

pub use self::state::State;
use crate::Ticket;

/// `transactional.id`.
pub type TransactionalId = Arc<str>;

/// A topic's name and a partition of it.
pub type Partition = (Arc<str>, i32);

/// The longest time that a request waits for the markers of the previous transaction.
pub const WAIT_MAX_MS: i64 = 1000;

/// The last epoch that a producer gets. The marker of its last transaction takes the one above.
pub const EPOCH_MAX: i16 = i16::MAX - 1;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// `transaction.max.timeout.ms`.
    pub timeout_max_ms: i32,
    /// `transactional.id.expiration.ms`.
    pub id_expiration_ms: i64,
    /// The memory for the ids of one partition and for their transactions.
    pub bytes_max: usize,
}

/// The numbers are those of Kafka's records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    Empty = 0,
    Ongoing = 1,
    PrepareCommit = 2,
    PrepareAbort = 3,
    CompleteCommit = 4,
    CompleteAbort = 5,
}

/// The state of one transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transaction {
    pub producer: Producer,
    /// The producer id whose epochs ran out.
    pub previous_id: Option<i64>,
    /// The producer id that takes over when the markers are written, because the epochs have run out.
    pub next_id: Option<i64>,
    /// The epoch before the last raise. A producer with this epoch may not have received the reply. Not stored.
    pub last_epoch: Option<i16>,
    pub timeout_ms: i32,
    pub status: Status,
    pub partitions: BTreeSet<Partition>,
    /// Milliseconds since 1970; -1 before the first transaction.
    pub start_ms: i64,
    pub update_ms: i64,
    /// The last change followed transaction version 2.
    pub is_version_2: bool,
}

#[derive(Clone, Debug)]
pub enum Command {
    Init {
        timeout_ms: i32,
        /// Set by a producer that recovers from an error (KIP-360).
        current: Option<Producer>,
        /// An unused producer id, drawn by the caller.
        fresh_id: i64,
    },
    Add {
        producer: Producer,
        partitions: Vec<Partition>,
        is_version_2: bool,
    },
    /// Asks which of the partitions are part of the open transaction.
    Verify {
        producer: Producer,
        partitions: Vec<Partition>,
    },
    End {
        producer: Producer,
        is_commit: bool,
        is_version_2: bool,
        /// An unused producer id. The caller draws it when the epoch is [`EPOCH_MAX`].
        fresh_id: Option<i64>,
    },
    /// An administrator aborts the open transaction if it began at this time. The producer sees what it sees after a timeout.
    Abort { start_ms: i64 },
    /// Every partition has committed the marker of [`Output::Mark`].
    Marked,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// The id and the epoch with which the producer goes on.
    Producer(Producer),
    /// For each partition of [`Command::Verify`], whether it is part of the transaction.
    Verified(Vec<bool>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("the transaction timeout is not between 1 and transaction.max.timeout.ms")]
    InvalidTimeout,
    #[error("the producer id does not belong to the transactional id")]
    UnknownProducer,
    #[error("a newer producer has taken the transactional id")]
    Fenced,
    #[error("the previous transaction is still ending")]
    Concurrent,
    #[error("the request does not fit the state of the transaction")]
    InvalidState,
    #[error("the coordinator's share of millrace.transaction.bytes is used up")]
    Full,
}

/// An effect of a command. Replies and markers must wait until the records before them are committed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Write the current state of this id, or a tombstone if it has none.
    Record(TransactionalId, Option<Transaction>),
    Reply(Ticket, Result<Reply, Error>),
    /// Write a marker to each partition, then run [`Command::Marked`].
    Mark {
        id: TransactionalId,
        producer: Producer,
        is_commit: bool,
        raises_epoch: bool,
        partitions: Vec<Partition>,
    },
    /// For the metrics.
    Ended(Outcome),
    /// For the metrics: an id has expired before its time, to make room.
    Evicted,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    Committed,
    Aborted,
    /// Aborted because a new producer took the id.
    Fenced,
    TimedOut,
}

impl Status {
    pub const ALL: [Self; 6] = [
        Self::Empty,
        Self::Ongoing,
        Self::PrepareCommit,
        Self::PrepareAbort,
        Self::CompleteCommit,
        Self::CompleteAbort,
    ];

    /// The name that Kafka's tools print.
    pub fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Ongoing => "Ongoing",
            Self::PrepareCommit => "PrepareCommit",
            Self::PrepareAbort => "PrepareAbort",
            Self::CompleteCommit => "CompleteCommit",
            Self::CompleteAbort => "CompleteAbort",
        }
    }

    pub fn is_prepared(self) -> bool {
        matches!(self, Self::PrepareCommit | Self::PrepareAbort)
    }

    /// No transaction is open or ending.
    pub fn is_idle(self) -> bool {
        self != Self::Ongoing && !self.is_prepared()
    }
}
