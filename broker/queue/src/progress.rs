//! How far the logs of the shards that this broker carries have come.

use broker_raft::Group;
use model::ShardId;

use super::Queues;

/// One shard, as this member sees it. An index is 0 before the first entry.
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    pub shard: ShardId,
    pub term: u64,
    /// Of the last entry in the log, which need not be synced yet.
    pub last_index: u64,
    pub committed_index: u64,
    pub applied_index: u64,
}

impl Progress {
    pub(super) fn of(shard: ShardId, group: &Group) -> Self {
        let applied_index = *group.applied().borrow();
        let status = group.status();
        Self {
            shard,
            term: status.term,
            last_index: status.last_index,
            committed_index: status.committed.unwrap_or(0),
            applied_index,
        }
    }
}

impl Queues {
    /// Of the shards that this broker carries, by id.
    pub fn progress(&self) -> Vec<Progress> {
        self.links.progress()
    }
}
