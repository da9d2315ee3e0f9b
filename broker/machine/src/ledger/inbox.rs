//! The inbox of a Kafka group. An admitted record gets its offset here, so every leader writes the same log.

use imbl::{OrdMap, Vector};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Inbox {
    /// The next offset of each partition.
    pub ends: Vector<u64>,
    /// The records below these offsets have their receipts.
    pub committed: Vector<u64>,
    /// The position and the size of each message that the topic may not have yet, by partition and offset.
    pub unwritten: OrdMap<(u32, u64), (u64, u32)>,
    pub unwritten_bytes: u64,
}

impl Inbox {
    pub(super) fn new(partitions: u32) -> Self {
        let zeros: Vector<u64> = (0..partitions).map(|_| 0).collect();
        Self {
            ends: zeros.clone(),
            committed: zeros,
            ..Self::default()
        }
    }

    /// Partitions that the source topic got later share those of the inbox.
    pub fn add(&mut self, source_partition: u32, position: u64, size: u32) {
        let partition = source_partition
            .checked_rem(self.ends.len() as u32)
            .unwrap_or(0);
        if let Some(end) = self.ends.get_mut(partition as usize) {
            self.unwritten.insert((partition, *end), (position, size));
            self.unwritten_bytes += u64::from(size);
            *end += 1;
        }
    }

    /// The partition has every record below `end`. Returns the positions whose bodies may go.
    pub fn written(&mut self, partition: u32, end: u64) -> Vec<u64> {
        let places: Vec<_> = self
            .unwritten
            .range((partition, 0)..(partition, end))
            .map(|(place, _)| *place)
            .collect();
        let mut positions = Vec::new();
        for (position, size) in places
            .iter()
            .filter_map(|place| self.unwritten.remove(place))
        {
            self.unwritten_bytes -= u64::from(size);
            positions.push(position);
        }
        positions
    }

    /// Moves the committed offset. False unless it stands at `from`.
    pub fn commit(&mut self, partition: u32, from: u64, to: u64) -> bool {
        let committed = self
            .committed
            .get_mut(partition as usize)
            .filter(|committed| **committed == from);
        committed
            .map(|committed| *committed = to.max(from))
            .is_some()
    }

    pub fn positions(&self) -> impl Iterator<Item = u64> + '_ {
        self.unwritten.values().map(|(position, _)| *position)
    }
}
