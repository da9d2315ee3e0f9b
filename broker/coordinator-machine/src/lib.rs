//! The pure machines of the coordinators. [`txn`] decides transactions, and [`share`] the delivery to share groups.
//!
//! The rest is the group coordinator: the members, assignments and offsets of classic, consumer and share groups. One
//! [`State`] per partition of `__consumer_offsets`. A classic group works like this:
//!
//! ```text
//! Command --decide--> Decision { records, replies, next membership }
//!                       | records: to the log, acknowledged by all in-sync replicas
//!                       | accept: the state moves on
//!                       ` replies: released when the log has them
//! log ----apply----> the same offsets and the same groups, with nobody waiting
//! ```
//!
//! A rebalance in progress is volatile by design, as in Kafka: only its outcome (the generation and its
//! assignments) is a record. After a fail-over the last outcome is loaded and members find their way.
//! Everything that depends on time has a deadline in the state; [`State::next_deadline_ms`] tells the
//! driver when to come back with [`Command::Elapse`].
//!
//! What members say to each other (subscriptions, assignments: eager or cooperative) is opaque here,
//! apart from the names of subscribed topics. Topics' existence, authorisation and protocol versions are
//! the front's business.
//!
//! Consumer groups (KIP-848) and the members of share groups (KIP-932) live in the same [`State`], with the rules of the
//! module `modern`. [`State::run`] takes commands for groups of every type.
//!
//! Source: KIP-134 (initial delay), KIP-345 (static members), KIP-394 (member id first), KIP-211
//! (expiry from the time a group became empty), KIP-814 (skip assignment), Kafka 4.4's observed codes.
#![forbid(unsafe_code)]

mod command;
mod config;
mod copy;
mod deletion;
mod draft;
mod inspect;
mod join;
pub mod letter;
mod member;
mod membership;
mod modern;
mod offsets;
mod pause;
mod pending;
mod rebalance;
mod record;
mod reply;
mod reset;
#[cfg(test)]
mod seeded;
mod session;
pub mod share;
mod state;
mod subscription;
mod sync;
pub mod txn;

#[cfg(test)]
mod tests;

use std::sync::Arc;

pub use command::{Command, Commit, CommitPartition, Heartbeat, Join, Leave, Leaving, Sync};
pub use config::Config;
pub use copy::{CopiedOffset, CopyOutcome, OffsetCopy};
pub use inspect::{Description, Listed, MemberDescription};
pub use member::Protocol;
pub use modern::{
    Assignor, ClassicProfile, Cluster, Context, Current, Entry, Fault, GroupEpoch, GroupKind,
    MemberHeartbeat, MemberStatus, MemoryBudget, MigrationPolicy, ModernConfig, ModernDescription,
    ModernMemberDescription, Outcome, Partitions, PatternTopics, Profile, Progress, Resolution,
    ShareGroupStatus, TargetEpoch, Timing, TopicShape,
};
pub use offsets::Committed;
pub use pending::{LastMarker, Transactional};
pub use record::{Generation, OffsetKey, Record, StoredMember};
pub use reply::{Error, Joined, JoinedMember, Left, Reply, Synced};
pub use reset::{
    Goal, OffsetMove, OffsetReset, ResetPhase, ResetPlan, ResetRefusal, Resets, Target,
};
pub use state::{Decision, State};

/// `group.id`.
pub type GroupId = Arc<str>;

/// Given by the coordinator: client id (or instance id) and a random part.
pub type MemberId = Arc<str>;

/// Names a request that waits for its answer. The driver draws them; each is answered exactly once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Ticket(pub u64);

/// What a group is doing, by the names that Kafka's tools print.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Condition {
    /// No members; offsets may remain.
    Empty,
    /// Waiting for members to (re)join.
    PreparingRebalance,
    /// Waiting for the leader's assignment.
    CompletingRebalance,
    /// A consumer group waits for its next target assignment.
    Assigning,
    /// Members of a consumer group are moving to their targets.
    Reconciling,
    Stable,
}

impl Condition {
    pub fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::PreparingRebalance => "PreparingRebalance",
            Self::CompletingRebalance => "CompletingRebalance",
            Self::Assigning => "Assigning",
            Self::Reconciling => "Reconciling",
            Self::Stable => "Stable",
        }
    }
}
