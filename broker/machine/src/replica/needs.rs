//! Decides which records of a log are still needed. Every kind of cleaning asks here how far it may go.
//!
//! A feature that reads the log later adds a [`Need`], and its row to [`Need::rule`].

#[cfg(test)]
mod tests;

use model::Offset;

/// The ways in which records leave a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cleaning {
    /// The log's start moves by age or size, or follows the start of a mirror's source.
    Retention,
    /// A tiered partition deletes its local copy of records.
    LocalRetention,
    /// Newer records of a key replace older ones.
    Compaction,
    /// A compaction removes old tombstones and transaction markers.
    Purge,
    DeleteRecords,
}

/// The reasons to keep the records from some offset on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// Consumers cannot read them yet: they are not committed, or wait for the topic's delivery delay.
    Unreadable,
    /// A record of an open transaction must not replace a committed one.
    OpenTransaction,
    /// A record waits for its delivery time.
    DelayedRecord,
    /// The log has delayed batches. A replica that copies the log needs each of them with its release.
    DelayedBatch,
    /// The object store has a delayed record, and lacks its release.
    TieredDelayedRecord,
    /// A group may have a record that is parked or waits for a retry. The group releases it when it is finished or a dead letter.
    FailedRecord,
    /// A queue is reading them. A queue that does not read is overtaken, and counts the records that it has missed.
    FedQueue,
    /// The backup lacks them.
    Backup,
    /// An upload is reading them.
    Upload,
    /// The object store lacks these records of a tiered partition.
    OnlyCopy,
    /// The partition is tiered, and the store has the records as they were written.
    Tiered,
    /// A restored cluster keeps its data until it is released.
    HeldRestore,
    /// A replica outside the ISR is copying them. It would have to start over.
    CopyingReplica,
    /// A replica is outside the ISR. It copies the whole log again if it has missed a tombstone or a marker.
    AbsentReplica,
}

/// The free space of the replica's disk, from most to least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Room {
    Enough,
    /// Producers will soon be refused.
    Tight,
    /// The disk takes no dead letters either.
    Exhausted,
}

/// How one kind of cleaning treats one need.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rule {
    GoesOn,
    Stops,
    /// Stops while the disk has more room than this.
    StopsUntil(Room),
    /// Waits for a limited time, and not on a tight disk.
    IsDelayed,
}

const NEEDS: usize = Need::AbsentReplica as usize + 1;

/// The needs of one replica at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Needs {
    room: Room,
    /// By [`Need`].
    first: [Option<(Need, Offset)>; NEEDS],
}

impl Need {
    fn rule(self, cleaning: Cleaning) -> Rule {
        use Cleaning::{Compaction, LocalRetention, Purge, Retention};
        match (self, cleaning) {
            (Self::Unreadable | Self::DelayedRecord, _)
            | (Self::OpenTransaction | Self::DelayedBatch | Self::Tiered, Compaction)
            | (Self::TieredDelayedRecord, Retention | LocalRetention)
            | (Self::OnlyCopy, LocalRetention)
            | (Self::HeldRestore, Retention | Purge) => Rule::Stops,
            (Self::Backup, Retention | Compaction)
            | (Self::FedQueue, Retention)
            | (Self::Upload, LocalRetention) => Rule::StopsUntil(Room::Tight),
            (Self::FailedRecord, Retention | Compaction) | (Self::CopyingReplica, Purge) => {
                Rule::StopsUntil(Room::Exhausted)
            }
            (Self::AbsentReplica, Purge) => Rule::IsDelayed,
            _ => Rule::GoesOn,
        }
    }

    /// Whether the cleaning stops at a record with this need.
    pub fn stops(self, cleaning: Cleaning, room: Room) -> bool {
        match self.rule(cleaning) {
            Rule::Stops => true,
            Rule::StopsUntil(least) => room < least,
            Rule::GoesOn | Rule::IsDelayed => false,
        }
    }
}

impl Needs {
    /// No record is needed.
    pub fn new(room: Room) -> Self {
        Self {
            room,
            first: [None; NEEDS],
        }
    }

    /// Adds that the records from `first` on are needed. `None` adds nothing.
    #[must_use]
    pub fn with(mut self, need: Need, first: impl Into<Option<Offset>>) -> Self {
        let lowest = first.into().into_iter().chain(self.first(need)).min();
        if let Some(slot) = self.first.get_mut(need as usize) {
            *slot = lowest.map(|first| (need, first));
        }
        self
    }

    /// The first offset with that need.
    pub fn first(&self, need: Need) -> Option<Offset> {
        let slot = self.first.get(need as usize)?;
        slot.map(|(_, first)| first)
    }

    /// The cleaning touches no record from this offset on.
    pub fn limit(&self, cleaning: Cleaning) -> Offset {
        let stopping = self
            .all()
            .filter(|(need, _)| need.stops(cleaning, self.room));
        let firsts = stopping.map(|(_, first)| first);
        firsts.min().unwrap_or(Offset(i64::MAX))
    }

    /// Whether the cleaning waits for longer than the topic asks.
    pub fn delays(&self, cleaning: Cleaning) -> bool {
        let is_delaying = |(need, _): (Need, Offset)| need.rule(cleaning) == Rule::IsDelayed;
        self.room == Room::Enough && self.all().any(is_delaying)
    }

    fn all(&self) -> impl Iterator<Item = (Need, Offset)> {
        self.first.iter().flatten().copied()
    }
}
