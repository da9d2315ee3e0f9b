//! The part of a share partition that survives a change of leader.

/// The numbers are Kafka's. A lock is never stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(i8)]
pub enum StoredState {
    Available = 0,
    Acknowledged = 2,
    /// The record's dead letter is not written yet.
    Archiving = 3,
    Archived = 4,
}

/// Consecutive offsets with one state and one delivery count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateBatch {
    pub first: i64,
    pub last: i64,
    pub state: StoredState,
    pub deliveries: i16,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stored {
    /// Every record below is finished. [`Self::NO_START`] until `share.auto.offset.reset` has been applied.
    pub start: i64,
    /// In order of offsets. An offset that no batch covers was never delivered.
    pub batches: Vec<StateBatch>,
}

impl StoredState {
    /// An unknown number reads as `Available`, which loses no record.
    pub fn from_number(number: i8) -> Self {
        match number {
            2 => Self::Acknowledged,
            3 => Self::Archiving,
            4 => Self::Archived,
            _ => Self::Available,
        }
    }
}

impl Stored {
    pub const NO_START: i64 = -1;

    pub fn starting_at(start: i64) -> Self {
        Self {
            start,
            batches: Vec::new(),
        }
    }

    /// Finished records at or after the start offset. They do not count as lag (KIP-1226).
    pub fn complete(&self) -> i64 {
        self.batches
            .iter()
            .filter(|batch| {
                matches!(
                    batch.state,
                    StoredState::Acknowledged | StoredState::Archived
                )
            })
            .map(|batch| batch.last - batch.first + 1)
            .sum()
    }
}
