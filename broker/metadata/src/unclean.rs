//! Notices unclean elections by comparing the partitions before and after a command.
//!
//! The time comes from the log entry, so every broker records the same time, also when it replays its log.

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use imbl::OrdMap;
use machine::metadata::changes::Change;
use machine::metadata::command::Command;
use machine::metadata::image::{Partition, Topic};
use machine::metadata::recovery::Request;
use model::TopicId;

/// Partitions that one log line names.
const NAMES_MAX: usize = 20;

type Topics = OrdMap<TopicId, Arc<Topic>>;

/// Time of the latest unclean election. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(super) struct UncleanElections(Arc<AtomicI64>);

impl UncleanElections {
    /// Milliseconds since 1970. A snapshot does not hold the time.
    pub(super) fn latest_ms(&self) -> Option<i64> {
        Some(self.0.load(Ordering::Relaxed)).filter(|at_ms| *at_ms > 0)
    }

    /// `after` is `before` with one command applied, for which [`may_elect`] holds.
    pub(super) fn observe(&self, before: &Topics, after: &Topics, at_ms: i64) {
        let mut partitions = elected(before, after);
        let count = partitions.len();
        if count > 0 {
            self.0.store(at_ms, Ordering::Relaxed);
            partitions.truncate(NAMES_MAX);
            tracing::warn!(
                count,
                ?partitions,
                at_ms,
                "unclean election: the new leaders may lack acknowledged records"
            );
        }
    }
}

/// False for commands that come by the thousand and never elect uncleanly. An ISR change must also be left out
/// because it can complete a move: the added replica then joins the ISR and becomes the leader in one step.
pub(super) fn may_elect(command: &Command) -> bool {
    if let Command::Recovery(Request::Elect { choices }) = command {
        return choices.iter().any(|choice| !choice.is_clean);
    }
    !matches!(
        command,
        Command::AlterPartition { .. }
            | Command::Recovery(Request::AlterPartitions { .. })
            | Command::CreateTopic { .. }
            | Command::DeleteTopic { .. }
    )
}

fn elected(before: &Topics, after: &Topics) -> Vec<String> {
    let mut names = Vec::new();
    for (_, change) in Change::both(before, after).entries() {
        let Some((_, topic)) = change.before.zip(change.after) else {
            continue;
        };
        for (id, partition) in change.partitions() {
            if partition
                .before
                .zip(partition.after)
                .is_some_and(|(was, is)| is_unclean(was, is))
            {
                names.push(format!("{}-{}", topic.name, id.partition));
            }
        }
    }
    names
}

fn is_unclean(before: &Partition, after: &Partition) -> bool {
    after
        .leader
        .is_some_and(|id| !before.isr.contains(&id) && !before.elr.contains(&id))
}
