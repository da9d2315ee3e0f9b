//! Forced recovery: the cluster goes on from the brokers that answer, after it has lost a majority.

use serde::{Deserialize, Serialize};

use super::{Named, PartitionName, QueueName, QuorumGroup};

/// The longest name of a recovery.
pub const RECOVERY_NAME_CHARS_MAX: usize = 63;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RecoveryRequest {
    /// A repeated request with the name of the latest recovery changes nothing. A dry run needs none.
    #[serde(default)]
    pub name: String,
    /// Must be the cluster's id. A dry run needs none, and reports it.
    #[serde(default)]
    pub cluster_id: String,
    #[serde(default)]
    pub dry_run: bool,
    /// The brokers that the dry run has kept. The request fails if the recovery would now fence one of them.
    #[serde(default)]
    pub keep: Vec<i32>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RecoveryState {
    /// A dry run.
    #[default]
    Planned,
    Started,
    /// The report has only the name and the kept brokers.
    StartedEarlier,
}

/// The data that a recovery keeps, and the data that it may lose.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryReport {
    pub name: String,
    pub state: RecoveryState,
    pub cluster_id: String,
    /// The brokers that answer.
    pub kept: Vec<i32>,
    /// The brokers that do not answer. Their present data directories are refused from then on.
    pub fenced: Vec<i32>,
    /// Voters that do not answer. The recovery ends when a majority of each group runs, with empty directories if need be.
    pub to_start: Vec<i32>,
    /// The Raft groups that have lost their majority.
    pub groups: Vec<RecoveredGroup>,
    pub partitions_kept: usize,
    /// No surviving replica was in sync, so the newest records may be lost.
    pub partitions_at_risk: Named<PartitionName>,
    /// No replica has survived. They start empty.
    pub partitions_lost: Named<PartitionName>,
    pub queues_kept: usize,
    /// The newest messages may be lost, and acknowledged ones may be delivered again.
    pub queues_at_risk: Named<QueueName>,
    /// No copy has survived. They start empty.
    pub queues_lost: Named<QueueName>,
    /// Below feature level 10, partitions at risk and lost ones stay offline until an unclean election.
    pub needs_unclean_election: bool,
    /// How the newest point of the backup compares with the kept brokers, in words. Absent without an object store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveredGroup {
    pub group: QuorumGroup,
    /// The broker with the longest log. Without one the group starts empty.
    pub source: Option<i32>,
    /// The index of that log's last entry.
    pub last_index: Option<u64>,
}

impl RecoveryReport {
    /// Each finding as a label and its value. Empty findings are left out.
    pub fn findings(&self) -> Vec<(&'static str, String)> {
        let ids = |ids: &[i32]| {
            ids.iter()
                .map(i32::to_string)
                .collect::<Vec<_>>()
                .join(", ")
        };
        let count = |count: usize| {
            if count > 0 {
                count.to_string()
            } else {
                String::new()
            }
        };
        let groups = self.groups.iter().map(|group| match group.source {
            Some(source) => format!("{} from broker {source}", group.group),
            None => format!("{} starts empty", group.group),
        });
        let mut findings = vec![
            ("brokers kept", ids(&self.kept)),
            ("brokers fenced for good", ids(&self.fenced)),
            ("brokers to start empty", ids(&self.to_start)),
            ("groups forced", groups.collect::<Vec<_>>().join(", ")),
            ("partitions kept whole", count(self.partitions_kept)),
            (
                "partitions that may lose records",
                self.partitions_at_risk.to_string(),
            ),
            (
                "partitions that start empty",
                self.partitions_lost.to_string(),
            ),
            ("queues kept whole", count(self.queues_kept)),
            (
                "queues that may lose messages",
                self.queues_at_risk.to_string(),
            ),
            ("queues that start empty", self.queues_lost.to_string()),
            ("backup", self.backup.clone().unwrap_or_default()),
        ];
        if self.needs_unclean_election {
            findings.push((
                "afterwards run",
                "millrace partition elect --all --unclean".to_owned(),
            ));
        }
        findings.retain(|(_, value)| !value.is_empty());
        findings
    }

    /// The [`Self::findings`] in one line.
    pub fn summary(&self) -> String {
        let findings = self.findings().into_iter();
        let lines: Vec<_> = findings
            .map(|(label, value)| format!("{label}: {value}"))
            .collect();
        lines.join("; ")
    }
}
