//! The needs that a replica knows from its own log and role. Its driver adds those of other readers.

use machine::replica::needs::{Need, Needs, Room};

use crate::Local;

impl Local {
    pub fn needs(&self, room: Room) -> Needs {
        let start = self.log.start_offset();
        Needs::new(room)
            .with(Need::NotYetVisible, self.readable_end())
            .with(Need::OpenTransaction, self.last_stable_offset())
            .with(Need::DelayedRecord, self.holding.oldest())
            .with(
                Need::DelayedBatch,
                (self.hidden_upto() > start).then_some(start),
            )
            .with(Need::OnlyCopy, self.stored_end())
            .with(Need::Tiered, self.tier.map(|_| start))
            .with(
                Need::AbsentReplica,
                self.has_absent_replica().then_some(start),
            )
    }

    /// Whether a replica is outside the ISR.
    pub fn has_absent_replica(&self) -> bool {
        let membership = self.machine.membership();
        membership.in_sync.len() < membership.replicas.len()
    }
}
