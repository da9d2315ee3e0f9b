//! Broker settings of consumer groups and share groups. Timeouts can differ by group: see [`super::Timing`].

use super::{Assignor, GroupKind};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ModernConfig {
    /// `group.consumer.max.size`.
    pub consumer_size_max: usize,
    /// `group.share.max.size`.
    pub share_size_max: usize,
    /// `group.consumer.assignors`. The first is the default.
    pub assignors: Vec<Assignor>,
    /// `group.consumer.migration.policy`.
    pub migration: MigrationPolicy,
    /// The heartbeat interval just after a change of the group. 0 keeps the usual interval.
    pub rebalance_heartbeat_ms: i32,
}

/// The directions in which a group with members may change between the classic and the consumer type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MigrationPolicy {
    pub upgrade: bool,
    pub downgrade: bool,
}

impl MigrationPolicy {
    pub fn parse(text: &str) -> Option<Self> {
        let (upgrade, downgrade) = match text.trim().to_ascii_lowercase().as_str() {
            "bidirectional" => (true, true),
            "upgrade" => (true, false),
            "downgrade" => (false, true),
            "disabled" => (false, false),
            _ => return None,
        };
        Some(Self { upgrade, downgrade })
    }
}

impl Default for ModernConfig {
    fn default() -> Self {
        Self {
            consumer_size_max: i32::MAX as usize,
            share_size_max: 200,
            assignors: vec![Assignor::Uniform, Assignor::Range],
            migration: MigrationPolicy {
                upgrade: true,
                downgrade: true,
            },
            rebalance_heartbeat_ms: 100,
        }
    }
}

impl ModernConfig {
    pub(super) fn size_max(&self, kind: GroupKind) -> usize {
        match kind {
            GroupKind::Share => self.share_size_max,
            GroupKind::Classic | GroupKind::Consumer => self.consumer_size_max,
        }
    }

    pub(super) fn assignor(&self, name: &str) -> Option<Assignor> {
        self.assignors.iter().copied().find(|a| a.name() == name)
    }
}
