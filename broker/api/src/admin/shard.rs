//! Shards: the Raft groups that carry quorum queues.

use serde::{Deserialize, Serialize};

/// One shard; brokers are named by their ids.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shard {
    pub id: u32,
    /// As they were before the change that is under way, if one is.
    pub members: Vec<i32>,
    pub joining: Option<i32>,
    pub leaving: Option<i32>,
    /// Who leads when all are up.
    pub preferred: i32,
    /// `None` without one.
    pub leader: Option<i32>,
    /// How many queues it carries.
    pub queues: usize,
}

impl Shard {
    /// Whether a broker is joining or leaving.
    pub fn is_changing(&self) -> bool {
        self.joining.or(self.leaving).is_some()
    }
}

/// The state of each member of a shard at one index of its log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardDigests {
    pub shard: u32,
    pub index: u64,
    pub members: Vec<MemberDigest>,
}

/// What one member says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberDigest {
    pub broker: i32,
    /// SHA-256 in hexadecimal, of all but the bodies of messages.
    /// `None` if the member is unreachable, is behind, or restarted meanwhile.
    pub digest: Option<String>,
}

impl ShardDigests {
    /// Whether every member has answered.
    pub fn is_complete(&self) -> bool {
        self.members.iter().all(|member| member.digest.is_some())
    }

    /// Whether two members have answered differently.
    pub fn differ(&self) -> bool {
        let told = self.members.iter().filter_map(|m| m.digest.as_ref());
        told.clone().min() != told.max()
    }
}
