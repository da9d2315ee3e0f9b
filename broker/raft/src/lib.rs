//! Raft groups: the metadata group and the queue shards, over one write-ahead log per node.
//!
//! The only crate that knows openraft. Groups have no ticks and no heartbeats:
//! the mesh's failure detector starts elections. A leader has one entry in flight and gathers what
//! waits meanwhile, so cost follows rounds of fsync and not commands.
#![deny(unsafe_code)]

use std::any::Any;
use std::fmt;
use std::io::{self, Read, Write};
use std::sync::Arc;

use bytes::Bytes;
use model::{BrokerId, ShardId};

use applier::Applier;
use types::TypeConfig;

mod applier;
mod archived;
mod campaign;
mod codec;
mod compaction;
mod config;
mod damage;
mod election;
mod forced;
mod formation;
mod group;
mod groups;
mod halt;
mod incoming;
mod leading;
mod local;
mod membership;
mod network;
mod outgoing;
mod proposer;
mod rebuild;
mod rejoin;
mod replay;
mod runtime;
mod server;
#[cfg(any(test, feature = "testing"))]
pub mod simulated;
mod snapshot;
mod store;
#[cfg(test)]
mod tests;
mod types;
mod wait_backoff;
mod wal;

pub use archived::{Base, End};
pub use compaction::Footprint;
pub use config::{Config, LEADER_LEASE};
pub use damage::{Damage, is_damage};
pub use forced::Forced;
pub use group::{Group, ProposeError, Status};
pub use groups::{Bootstrap, Groups, Logged, Remains, Report, Storage};
pub use rebuild::Rebuild;
pub use replay::Stopped;
pub use wait_backoff::WaitBackoff;
pub use wal::Synced;
pub use wal::log::Position;

/// An entry of this size is worth its syncs and round trips.
pub const WORTH_BYTES: usize = 16 << 10;

/// The Raft of one group.
type Raft = openraft::Raft<TypeConfig, Applier>;

/// Number of a group, the same on every broker, part of the disk format.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
)]
pub struct GroupId(pub u32);

impl GroupId {
    pub const METADATA: Self = Self(0);

    /// The group that carries a queue shard.
    pub fn shard(shard: ShardId) -> Self {
        Self(shard.0.saturating_add(1))
    }
}

/// Who carries a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Members {
    pub voters: Vec<BrokerId>,
    /// Who should lead when it is up: it campaigns first, and leadership is handed to it.
    pub preferred: BrokerId,
    /// Whether this broker is known to have the data directory that it had when the group was made: an
    /// empty log is a new one then. Otherwise it may be a lost one.
    pub original: bool,
    /// Whether this broker is none of `voters` and is about to become one. It may have been one before, so it
    /// comes in as a voter that has forgotten; and it never begins the group.
    pub joining: bool,
}

impl Members {
    /// Whether `this` broker may be asked for its vote, now or soon.
    fn may_count_on(&self, this: BrokerId) -> bool {
        self.joining || self.voters.contains(&this)
    }
}

/// One committed entry.
#[derive(Clone, Debug)]
pub struct Entry {
    pub index: u64,
    pub term: u64,
    /// The proposing leader's [`Group::now_ms`], milliseconds since 1970; never goes back along the log.
    pub now_ms: i64,
    pub commands: Vec<Bytes>,
    /// Whether this broker leads the group while it applies the entry.
    pub leading: bool,
    /// Whether the entry's (term, index) is at or below the end of this broker's log when the group started here.
    /// Never true for an entry proposed since then. It must not affect state or replies.
    pub is_recovered: bool,
}

/// Writes one snapshot; captured at an index, run later and elsewhere.
pub type Snapshot = Box<dyn Fn(&mut dyn Write) -> io::Result<()> + Send>;

/// Makes of a snapshot that leaves things to files of this broker one that others can restore: from, to.
#[derive(Clone)]
pub struct Completion(pub Arc<Complete>);

type Complete = dyn Fn(&mut dyn Read, &mut dyn Write) -> io::Result<()> + Send + Sync;

impl fmt::Debug for Completion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Completion")
    }
}

/// Why a member cannot apply an entry. To leave it out would part its state from the others' for good.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Stuck {
    /// One of a newer build.
    #[error(
        "holds a command that this build does not know ({0}); start this broker with the newest build that the cluster runs"
    )]
    UnknownCommand(String),
    #[error("needs a file that cannot be read ({0}); check the disk, then start the broker again")]
    Disk(String),
    /// The group stops on this broker, and the broker goes on. See [`Damage`].
    #[error("needs a file that is damaged ({0})")]
    Damaged(String),
}

/// What a group replicates. `apply` must be deterministic in the entry (but for `leading` and `is_recovered`).
pub trait StateMachine: Any + Send {
    /// Applies one entry; one reply per command, in order.
    ///
    /// # Errors
    /// [`Stuck`] stops the group here, and with it the broker ([`Groups::halted`]).
    fn apply(&mut self, entry: &Entry) -> Result<Vec<Bytes>, Stuck>;

    /// This broker began or ceased to lead. `true` comes after all entries of earlier terms are applied.
    fn leadership(&mut self, leading: bool, term: u64);

    /// Captures the state, cheaply; the result is written by a thread for slow work.
    fn snapshot(&self) -> Snapshot;

    /// The last captured snapshot has replaced the one before on the disk, or never will.
    fn snapshot_ended(&mut self, _is_durable: bool) {}

    /// Replaces the state by a snapshot that another broker, or an earlier life, wrote.
    fn restore(&mut self, snapshot: &mut dyn Read) -> io::Result<()>;

    /// On the leader: the state is now that of this cut of the backup. [`Groups::note`] says whether that holds.
    fn cut(&mut self, _cut: u64) {}

    /// `None` where a snapshot is whole by itself.
    fn completion(&self) -> Option<Completion> {
        None
    }
}
