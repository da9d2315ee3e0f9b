//! The partitions, queues and quorums that are down or at risk, by name.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::PartitionName;

/// The faults of a whole cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Health {
    /// Partitions without a leader.
    pub offline: Named<PartitionName>,
    /// Partitions that have a leader and refuse `acks=all`.
    pub under_min_isr: Named<PartitionName>,
    pub under_replicated: Named<PartitionName>,
    /// Partitions that break a zone rule of their topic, or that could be spread over more zones.
    pub misplaced: Named<PartitionName>,
    /// Quorum queues without a majority of their members, and durable classic queues whose broker is down.
    pub queues_unavailable: Named<QueueName>,
    /// Quorum queues that have a majority but miss a member.
    pub queues_degraded: Named<QueueName>,
    /// Topic-fed queues whose declarer has lost a right. Retention does not wait for them.
    #[serde(default)]
    pub queues_not_fed: Named<QueueName>,
    /// Brokers below their free-space reserve. Each refuses producers, and blocks the publishers of the whole cluster.
    #[serde(default)]
    pub disks_full: Named<i32>,
    /// Brokers that count as serving and did not answer in time. A partition that one of them leads may be offline too.
    #[serde(default)]
    pub brokers_unanswered: Named<i32>,
    /// The cluster was restored, and nothing expires until `millrace restore finish`. This is no fault.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub restore_held: bool,
    /// The protections that the cluster's feature level lacks. This is no fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub level_warning: Option<String>,
    /// Topic-fed queues that no loss of a right stops, because they were declared below level 11. This is no fault.
    #[serde(default)]
    pub queues_without_declarer: Named<QueueName>,
}

/// A count, and the first [`NAMES_MAX`](super::NAMES_MAX) of what it counts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Named<T> {
    pub count: usize,
    pub first: Vec<T>,
}

impl<T> Default for Named<T> {
    fn default() -> Self {
        Self {
            count: 0,
            first: Vec::new(),
        }
    }
}

impl<T> Named<T> {
    /// Counts one more. `name` is called only while the list has room.
    pub fn add(&mut self, name: impl FnOnce() -> T) {
        self.count += 1;
        if self.first.len() < super::NAMES_MAX {
            self.first.push(name());
        }
    }
}

/// Such as `a, b and 3 more`.
impl<T: fmt::Display> fmt::Display for Named<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, name) in self.first.iter().enumerate() {
            write!(f, "{}{name}", if position == 0 { "" } else { ", " })?;
        }
        match self.count.saturating_sub(self.first.len()) {
            0 => Ok(()),
            more => write!(f, " and {more} more"),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct QueueName {
    pub vhost: String,
    pub name: String,
}

impl fmt::Display for QueueName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in vhost {}", self.name, self.vhost)
    }
}
