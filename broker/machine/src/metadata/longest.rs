//! Chooses the leader of an offline partition by the logs of its replicas.
//!
//! The controller calls this and logs the result as a [`Choice`], so the rules may change between versions.
//!
//! A replica that is not a candidate wins a clean election only if its log continues that of the best candidate. A newer
//! epoch alone is not enough: a deposed leader may hold uncommitted records of a newer epoch in place of committed ones.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use model::{BrokerId, Epoch, Offset, TopicPartition};
use serde::{Deserialize, Serialize};

use super::feature::Level;
use super::image::{ConfigResource, Image, Partition};
use super::partition;
use super::recovery::Choice;
use super::restarted::Kept;

/// From this level on, a replica may report [`LogEnd::DAMAGED`]. An older controller would take that for an empty log.
pub const DAMAGE_LEVEL: Level = Level(11);

/// The end of one replica's log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogEnd {
    pub end: i64,
    /// The newest leader epochs, oldest first, each with its first offset.
    pub epochs: Vec<(i32, i64)>,
}

impl LogEnd {
    /// The most epochs that a replica reports.
    const EPOCHS_MAX: usize = 16;

    /// The report of a log that cannot be opened because it is damaged.
    pub const DAMAGED: Self = Self {
        end: -1,
        epochs: Vec::new(),
    };

    pub fn new(end: Offset, epochs: &[(Epoch, Offset)]) -> Self {
        let newest = epochs
            .iter()
            .skip(epochs.len().saturating_sub(Self::EPOCHS_MAX));
        Self {
            end: end.0,
            epochs: newest.map(|(epoch, start)| (epoch.0, start.0)).collect(),
        }
    }

    fn length(&self) -> (Option<i32>, i64) {
        (self.epochs.last().map(|(epoch, _)| *epoch), self.end)
    }

    /// Whether `other` is a proper prefix of this log.
    fn continues(&self, other: &Self) -> bool {
        let (last_epoch, end) = other.length();
        let at_that_end = self.epochs.iter().rfind(|(_, start)| *start < end);
        self.end > end
            && match at_that_end {
                Some((epoch, _)) if last_epoch.is_some() => Some(*epoch) == last_epoch,
                _ => self.length().0 >= last_epoch,
            }
    }
}

/// The logs that the replicas of one partition have reported.
pub type Logs = BTreeMap<BrokerId, LogEnd>;

/// Whether the partition is offline, and [`choose`] may find a leader.
pub fn awaits_choice(image: &Image, place: TopicPartition) -> bool {
    let found = partition::find(image, place.topic, place.partition).ok();
    found.filter(|p| p.leader.is_none()).is_some_and(|p| {
        let accepts_loss = p.accepts_loss || partition::unclean_allowed(image, place.topic);
        let mut active = p.replicas.iter().filter(|id| image.is_active(**id));
        active.any(|id| accepts_loss || p.is_candidate(*id))
    })
}

/// `is_forced` is an administrator's request for an unclean election.
pub fn choose(
    image: &Image,
    place: TopicPartition,
    logs: &Logs,
    is_forced: bool,
) -> Option<Choice> {
    let partition = partition::find(image, place.topic, place.partition).ok()?;
    let present = Present {
        image,
        partition,
        logs,
    };
    let choice = |leader, is_clean| Choice {
        topic: place.topic,
        partition: place.partition,
        partition_epoch: partition.partition_epoch,
        leader,
        is_clean,
    };
    let topic = ConfigResource::Topic(image.topics.get(&place.topic)?.name.clone());
    let syncs_first = image.syncs_first(&topic) && !partition.has_new_flush_rule;
    let is_complete = |id, _: &LogEnd| {
        partition.counts_on(id) || (partition.kept_by(id) == Some(Kept::Synced) && syncs_first)
    };
    if let Some(complete) = present.longest(is_complete) {
        return Some(choice(present.continuation(complete), true));
    }
    let has_all_logs = present.includes(|id| !partition.emptied.contains(&id));
    let has_own_files = partition
        .restarted
        .iter()
        .any(|one| one.kept == Kept::Synced);
    if present.includes(|id| partition.is_candidate(id))
        && (has_own_files || has_all_logs)
        && let Some(best) = present.longest(|id, _| partition.is_candidate(id))
    {
        return Some(choice(present.continuation(best), false));
    }
    let accepts_loss = is_forced
        || partition::unclean_allowed(image, place.topic)
        || (partition.accepts_loss && has_all_logs);
    let (longest, _) = present.longest(|_, _| accepts_loss)?;
    Some(choice(longest, false))
}

/// The active replicas that have reported their logs.
struct Present<'a> {
    image: &'a Image,
    partition: &'a Partition,
    logs: &'a Logs,
}

impl<'a> Present<'a> {
    fn log(&self, id: BrokerId) -> Option<&'a LogEnd> {
        self.report(id).filter(|log| **log != LogEnd::DAMAGED)
    }

    fn report(&self, id: BrokerId) -> Option<&'a LogEnd> {
        self.logs.get(&id).filter(|_| self.image.is_active(id))
    }

    /// A damaged log opens only under a leader. The election does without it if a readable replica has kept its synced part.
    fn is_dispensable(&self, id: BrokerId) -> bool {
        let mut restarted = self.partition.restarted.iter();
        self.report(id) == Some(&LogEnd::DAMAGED)
            && !self.partition.counts_on(id)
            && restarted.any(|one| one.kept == Kept::Synced && self.log(one.broker).is_some())
    }

    fn includes(&self, wanted: impl Fn(BrokerId) -> bool) -> bool {
        let mut replicas = self.partition.replicas.iter();
        replicas.all(|id| !wanted(*id) || self.log(*id).is_some() || self.is_dispensable(*id))
    }

    /// Among equal logs the preferred replica wins.
    fn longest(
        &self,
        wanted: impl Fn(BrokerId, &LogEnd) -> bool,
    ) -> Option<(BrokerId, &'a LogEnd)> {
        let replicas = self.partition.replicas.iter();
        let logs = replicas.filter_map(|id| Some((*id, self.log(*id)?)));
        logs.filter(|(id, log)| wanted(*id, log))
            .min_by_key(|(_, log)| Reverse(log.length()))
    }

    fn continuation(&self, (best, log): (BrokerId, &LogEnd)) -> BrokerId {
        let longer = self.longest(|_, other| other.continues(log));
        longer.map_or(best, |(id, _)| id)
    }
}
