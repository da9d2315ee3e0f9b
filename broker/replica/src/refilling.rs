//! A new leader that has started over copies the store's records from the oldest waiting delayed one on.
//!
//! It copies as a follower does, and leads only afterwards. The waiting records are then again a function of its log, so it
//! releases each of them once. A refill that is interrupted leaves a prefix of the store's log, and the next election begins anew.

#[cfg(test)]
mod tests;

use bytes::Bytes;
use commitlog::Error;
use machine::metadata::tier::Tier;
use machine::replica::Membership;
use machine::replica::transactions::Open;
use model::archive::ManifestRef;
use model::batch::txn::{Aborted, Marker};
use model::{Offset, batch};

use crate::{Effect, Gaps, Local, is_of_the_disk};

/// The store's answer to [`Local::lacks_records`].
#[derive(Debug)]
pub enum Refill {
    /// Whole batches, from the one that has the wanted offset.
    Batches(Vec<Bytes>),
    /// The wanted offset is the manifest's end. These aborted transactions overlap the last slab.
    End(Vec<Aborted>),
}

impl Local {
    /// The offset from which this replica needs the store's records before it can lead.
    pub fn lacks_records(&self) -> Option<(ManifestRef, Offset)> {
        let is_refilling = self.elected.is_some() && self.fault.is_none();
        let manifest = self.tier.filter(|_| is_refilling)?.manifest?;
        Some((manifest, self.log.end_offset()))
    }

    /// Takes over the store's answer for the offset `from`, and leads after the last one. A stale answer is ignored.
    pub fn refill(
        &mut self,
        from: Offset,
        answer: Refill,
        (now_ms, wall_ms): (i64, i64),
    ) -> Vec<Effect> {
        let is_wanted = self.lacks_records().is_some_and(|(_, next)| next == from);
        let Some(tier) = self.tier.filter(|_| is_wanted) else {
            return Vec::new();
        };
        let (batches, is_last) = match answer {
            Refill::Batches(batches) => (batches, false),
            Refill::End(aborted) if from == tier.end() => {
                (self.markers(from, &aborted, wall_ms), true)
            }
            Refill::End(_) => return Vec::new(),
        };
        match self.copy(batches, tier.end(), (tier.start, &Gaps::default()), now_ms) {
            Ok(()) if is_last => self.lead(now_ms),
            Ok(()) => Vec::new(),
            Err(error) => self.refill_failed(&error, now_ms),
        }
    }

    /// Leads from the store's end without a refill. The delayed records that wait in the store are never released.
    pub fn abandon_refill(&mut self, now_ms: i64) -> Vec<Effect> {
        let Some(end) = self.lacks_records().and(self.tier).as_ref().map(Tier::end) else {
            return Vec::new();
        };
        tracing::error!(partition = %self.partition, "the partition gives up the delayed records that wait in the object store");
        match self.start_over(end, now_ms) {
            Ok(()) => self.lead(now_ms),
            Err(error) => self.refill_failed(&error, now_ms),
        }
    }

    /// The role that the machine gets now. It knows no leader while this replica refills its log.
    pub(crate) fn present_role(
        &mut self,
        agreed: Membership,
        now_ms: i64,
        effects: &mut Vec<Effect>,
    ) -> Membership {
        let version = |of: &Membership| (of.leader_epoch, of.partition_epoch);
        let known = version(self.machine.membership());
        if version(&agreed) < known {
            return agreed;
        }
        let mut refills = self.elected.take().is_some();
        if agreed.leader != Some(self.this) {
            return agreed;
        }
        if agreed.leader_epoch > known.0 {
            let adopted = self.adopt_store(now_ms);
            let adopted = adopted.and_then(|refills| self.end_copy().map(|()| refills));
            refills = adopted.unwrap_or_else(|error| {
                effects.extend(self.fail(&error, now_ms));
                false
            });
        }
        self.elected = refills.then(|| agreed.clone());
        let leader = agreed.leader.filter(|_| !refills);
        Membership { leader, ..agreed }
    }

    /// Whether this replica is elected, and takes the role when its log is refilled.
    pub fn is_about_to_lead(&self) -> bool {
        self.elected.is_some()
    }

    /// Every transaction in a slab was decided, but its marker may have been lost with the records behind the store's `end`.
    fn markers(&self, end: Offset, aborted: &[Aborted], wall_ms: i64) -> Vec<Bytes> {
        let epoch = self.machine.membership().leader_epoch;
        let place = |((id, open), offset): ((&i64, &Open), i64)| {
            let is_its_abort = |of: &Aborted| of.producer_id == *id && of.marker_offset >= end;
            let marker = Marker {
                producer: open.producer,
                is_commit: !aborted.iter().any(is_its_abort),
                coordinator_epoch: 0,
                raises_epoch: false,
            };
            batch::place(marker.batch(wall_ms), Offset(offset), epoch)
        };
        let open = self.machine.producers().transactions().open();
        open.iter().zip(end.0..).map(place).collect()
    }

    fn lead(&mut self, now_ms: i64) -> Vec<Effect> {
        let elected = self.elected.take();
        elected.map_or_else(Vec::new, |role| self.assign(role, self.rules, None, now_ms))
    }

    fn refill_failed(&mut self, error: &Error, now_ms: i64) -> Vec<Effect> {
        tracing::error!(
            partition = %self.partition,
            error = error as &dyn std::error::Error,
            "the object store's records cannot be taken over"
        );
        match is_of_the_disk(error) {
            true => self.fail(error, now_ms),
            false => Vec::new(),
        }
    }
}
