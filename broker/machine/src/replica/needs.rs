//! Decides which records of a log are still needed. Every kind of cleaning asks here how far it may go.
//!
//! A feature that reads the log later adds a [`Need`], and its row to `Need::rules`.

#[cfg(test)]
mod tests;

use model::Offset;

const CLEANINGS: usize = 5;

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
    NotYetVisible,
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
    /// A running replica outside the ISR lacks them. It cannot copy from the object store, so it would start over again and again.
    CatchingUp,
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
    Delayed,
}

/// The needs of one replica at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Needs {
    room: Room,
    /// By [`Cleaning`]: the first offset that it must not touch, and whether it is delayed.
    outcomes: [(Offset, bool); CLEANINGS],
}

impl Need {
    /// By [`Cleaning`]: retention, local retention, compaction, purge, DeleteRecords.
    fn rules(self) -> [Rule; CLEANINGS] {
        use Rule::{Delayed, GoesOn, Stops};
        const TIGHT: Rule = Rule::StopsUntil(Room::Tight);
        const EXHAUSTED: Rule = Rule::StopsUntil(Room::Exhausted);
        match self {
            Self::NotYetVisible | Self::DelayedRecord => [Stops; CLEANINGS],
            Self::OpenTransaction | Self::DelayedBatch | Self::Tiered => {
                [GoesOn, GoesOn, Stops, GoesOn, GoesOn]
            }
            Self::TieredDelayedRecord => [Stops, Stops, GoesOn, GoesOn, GoesOn],
            Self::FailedRecord => [EXHAUSTED, GoesOn, EXHAUSTED, GoesOn, GoesOn],
            Self::FedQueue => [TIGHT, GoesOn, GoesOn, GoesOn, GoesOn],
            Self::Backup => [TIGHT, GoesOn, TIGHT, GoesOn, GoesOn],
            Self::Upload | Self::CatchingUp => [GoesOn, TIGHT, GoesOn, GoesOn, GoesOn],
            Self::OnlyCopy => [GoesOn, Stops, GoesOn, GoesOn, GoesOn],
            Self::HeldRestore => [Stops, GoesOn, GoesOn, Stops, GoesOn],
            Self::CopyingReplica => [GoesOn, GoesOn, GoesOn, EXHAUSTED, GoesOn],
            Self::AbsentReplica => [GoesOn, GoesOn, GoesOn, Delayed, GoesOn],
        }
    }

    /// Whether the cleaning stops at a record with this need.
    pub fn stops(self, cleaning: Cleaning, room: Room) -> bool {
        Needs::new(room).with(self, Offset(0)).limit(cleaning) == Offset(0)
    }
}

impl Needs {
    /// No record is needed.
    pub fn new(room: Room) -> Self {
        Self {
            room,
            outcomes: [(Offset(i64::MAX), false); CLEANINGS],
        }
    }

    /// Adds that the records from `first` on are needed. `None` adds nothing.
    #[must_use]
    pub fn with(mut self, need: Need, first: impl Into<Option<Offset>>) -> Self {
        let Some(first) = first.into() else {
            return self;
        };
        for ((limit, is_delayed), rule) in self.outcomes.iter_mut().zip(need.rules()) {
            match rule {
                Rule::GoesOn => {}
                Rule::StopsUntil(least) if self.room >= least => {}
                Rule::Stops | Rule::StopsUntil(_) => *limit = first.min(*limit),
                Rule::Delayed => *is_delayed |= self.room == Room::Enough,
            }
        }
        self
    }

    /// The cleaning touches no record from this offset on.
    pub fn limit(&self, cleaning: Cleaning) -> Offset {
        self.outcome(cleaning).0
    }

    /// Whether the cleaning waits for longer than the topic asks.
    pub fn delays(&self, cleaning: Cleaning) -> bool {
        self.outcome(cleaning).1
    }

    fn outcome(&self, cleaning: Cleaning) -> (Offset, bool) {
        let [
            retention,
            local_retention,
            compaction,
            purge,
            delete_records,
        ] = self.outcomes;
        match cleaning {
            Cleaning::Retention => retention,
            Cleaning::LocalRetention => local_retention,
            Cleaning::Compaction => compaction,
            Cleaning::Purge => purge,
            Cleaning::DeleteRecords => delete_records,
        }
    }
}
