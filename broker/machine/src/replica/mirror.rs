//! A replica of a mirror: its leader takes the source's batches at their own offsets, and no other write.
//!
//! Producer ids of the source can collide with this cluster's. So every replica of a promoted mirror forgets what the
//! source's producers wrote. It forgets by offset, so the result does not depend on when it learns of the promotion.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use model::batch::Batch;
use model::batch::txn::Marker;
use model::{BrokerId, Epoch, Offset};

use super::transactions::{OPEN_MAX, Open};
use super::{Ack, Refusal, Replica, Token};
use crate::metadata::link::Phase;

/// The coordinator epoch in the markers of a fail-over. No coordinator has it.
pub const FAIL_OVER_EPOCH: i32 = i32::MIN;

/// The size of the block of this cluster's producer ids. No cluster hands out as many.
const OWN_PRODUCERS: i64 = 1 << 40;

/// The state of a partition's mirror in the metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Mirroring {
    pub phase_epoch: u32,
    pub stage: Stage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    Following,
    Promoting,
    Stopped,
    FailingOver,
    Promoted(Promotion),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Promotion {
    /// The source's batches lie below this offset.
    pub end: Offset,
    /// Producers from this id on are this cluster's. Their batches were forwarded, and they may send them again.
    pub own_from: Option<i64>,
}

/// Batches of the source, in the order of their offsets. There may be gaps.
#[derive(Clone, Debug)]
pub struct Copies {
    /// The local leader epoch in which they were fetched.
    pub leader_epoch: Epoch,
    /// The end of the log that they continue. After a refusal, this keeps the later copies out too.
    pub from: Offset,
    pub batches: Vec<Batch>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Mirror {
    mirroring: Mirroring,
    /// See [`Replica::seal`].
    is_sealed: bool,
}

impl Mirroring {
    /// `None` for a partition that was added after the promotion.
    pub fn of(
        phase: &Phase,
        phase_epoch: u32,
        partition: i32,
        own_from: Option<i64>,
    ) -> Option<Self> {
        let stage = match phase {
            Phase::Following => Stage::Following,
            Phase::Promoting { .. } => Stage::Promoting,
            Phase::Stopped(_) | Phase::Resyncing { .. } => Stage::Stopped,
            Phase::FailingOver => Stage::FailingOver,
            Phase::Promoted { ends, .. } => {
                let end = *ends.get(usize::try_from(partition).ok()?)?;
                Stage::Promoted(Promotion { end, own_from })
            }
        };
        Some(Self { phase_epoch, stage })
    }
}

impl Promotion {
    fn is_own(&self, producer: i64) -> bool {
        let own = |from: i64| from..from.saturating_add(OWN_PRODUCERS);
        self.own_from
            .is_some_and(|from| own(from).contains(&producer))
    }
}

impl Replica {
    /// Must precede the [`Self::assign`] of the same image.
    pub fn set_mirroring(&mut self, mirroring: Option<Mirroring>) {
        if self.mirroring() != mirroring {
            self.mirror = mirroring.map(|mirroring| Mirror {
                mirroring,
                is_sealed: false,
            });
        }
        self.forget_source_producers();
    }

    pub fn mirroring(&self) -> Option<Mirroring> {
        self.mirror.map(|mirror| mirror.mirroring)
    }

    /// Whether the partition is a mirror that is not promoted.
    pub fn is_mirror(&self) -> bool {
        self.mirror_refusal().is_some()
    }

    /// Takes no further copy while the present promotion lasts, so that the log's end can become the offset of promotion.
    /// A replica that is elected during a promotion seals itself, because its predecessor may have been sealed.
    pub fn seal(&mut self) {
        if let Some(mirror) = &mut self.mirror {
            mirror.is_sealed = mirror.mirroring.stage == Stage::Promoting;
        }
    }

    pub fn takes_copies(&self) -> bool {
        self.mirror.is_some_and(|mirror| {
            matches!(mirror.mirroring.stage, Stage::Following | Stage::Promoting)
                && !mirror.is_sealed
        })
    }

    /// Whether no replica that can be elected cleanly has or gets a batch of the source behind this leader's end.
    /// A follower may have such batches from a former leader, until it has reported to this one.
    pub fn is_end_final(&self) -> bool {
        let Some(leading) = self.leading.as_ref().filter(|_| !self.takes_copies()) else {
            return false;
        };
        let has_reported = |id: &BrokerId| {
            *id == self.this || leading.followers.get(*id).is_some_and(|of| of.at.is_some())
        };
        self.membership.eligible.is_empty() && self.membership.in_sync.iter().all(has_reported)
    }

    /// Takes all batches or none. They must be written next, with the returned epoch. An effect answers `token` when the
    /// in-sync replicas have them.
    ///
    /// # Errors
    /// [`Refusal::NotLeader`] also for copies that do not continue the log.
    pub fn admit_copies(
        &mut self,
        copies: &Copies,
        deadline_ms: i64,
        token: Token,
    ) -> Result<Epoch, Refusal> {
        if let Some(why) = self.inability(Ack::InSync) {
            return Err(why);
        }
        if !self.takes_copies() {
            return Err(Refusal::Mirror { is_ending: true });
        }
        let staged = self.leading.as_ref().map(|leading| leading.staged);
        if copies.leader_epoch != self.membership.leader_epoch || staged != Some(copies.from) {
            return Err(Refusal::NotLeader);
        }
        self.check_copies(copies)?;
        for batch in &copies.batches {
            self.stage(batch);
        }
        if let Some(leading) = &mut self.leading {
            let end = leading.staged;
            leading.waiting.add(Ack::InSync, end, deadline_ms, token);
        }
        Ok(self.membership.leader_epoch)
    }

    fn check_copies(&self, copies: &Copies) -> Result<(), Refusal> {
        let mut end = copies.from;
        for Batch { header, .. } in &copies.batches {
            if header.base_offset < end || header.last_offset_delta < 0 {
                let base = header.base_offset;
                return Err(Refusal::Storage(format!(
                    "the source's batch at offset {base} does not fit behind offset {end}"
                )));
            }
            end = header.next_offset();
        }
        match self.opens_too_many(&copies.batches) {
            true => Err(Refusal::Storage(format!(
                "the source has more than {OPEN_MAX} open transactions in the partition"
            ))),
            false => Ok(()),
        }
    }

    fn opens_too_many(&self, batches: &[Batch]) -> bool {
        let open = self.producers.transactions().open();
        if open.len() + batches.len() <= OPEN_MAX {
            return false;
        }
        let mut open: BTreeSet<i64> = open.keys().copied().collect();
        let mut transactional = batches.iter().filter(|of| of.header.is_transactional());
        transactional.any(|batch| {
            if Marker::of(batch).is_some() {
                open.remove(&batch.header.producer_id);
            } else if !batch.header.is_control() {
                open.insert(batch.header.producer_id);
            }
            open.len() > OPEN_MAX
        })
    }

    fn stage(&mut self, batch: &Batch) {
        match Marker::of(batch) {
            Some(marker) => self.producers.observe_marker(&batch.header, marker),
            None => self.producers.observe(&batch.header),
        }
        if let Some(leading) = &mut self.leading {
            leading.staged = batch.header.next_offset();
        }
    }

    /// Admits the markers that abort the source's open transactions, if this replica leads and no marker can come from the
    /// source any more. The returned batches must be written next. `wall_ms` is their timestamp.
    pub fn admit_aborts(&mut self, wall_ms: i64) -> Vec<Batch> {
        let mut markers = Vec::new();
        for open in self.abandoned_transactions() {
            let marker = Marker {
                producer: open.producer,
                is_commit: false,
                coordinator_epoch: FAIL_OVER_EPOCH,
                raises_epoch: false,
            };
            let offset = self.leading.as_ref().map_or(self.ends.end, |l| l.staged);
            let epoch = self.membership.leader_epoch;
            let placed = model::batch::place(marker.batch(wall_ms), offset, epoch);
            if let Ok(batch) = Batch::parse(&placed) {
                self.stage(&batch);
                markers.push(batch);
            }
        }
        markers
    }

    fn abandoned_transactions(&self) -> Vec<Open> {
        let Some(mirroring) = self.mirroring() else {
            return Vec::new();
        };
        let transactions = self.producers.transactions();
        let open = transactions.open().values().copied();
        let oldest = transactions.oldest_undecided(Offset(i64::MAX));
        match mirroring.stage {
            _ if self.inability(Ack::Leader).is_some() => Vec::new(),
            Stage::FailingOver => open.collect(),
            // After an unclean election, the leader can lack markers that the log had at the promotion.
            Stage::Promoted(at) if oldest.is_some_and(|oldest| oldest.first_offset < at.end) => {
                open.filter(|open| open.first_offset < at.end && !at.is_own(open.producer.id))
                    .collect()
            }
            _ => Vec::new(),
        }
    }

    /// The answer to every writer but the link.
    pub(super) fn mirror_refusal(&self) -> Option<Refusal> {
        let is_ending = match self.mirroring()?.stage {
            Stage::Following | Stage::Stopped => false,
            Stage::Promoting | Stage::FailingOver => true,
            Stage::Promoted(_) => return None,
        };
        Some(Refusal::Mirror { is_ending })
    }

    /// As [`Self::forget_source_producers`], for a follower whose log has grown from `before`.
    pub(super) fn forget_copied_producers(&mut self, before: Offset) {
        if self.promotion().is_some_and(|at| before < at.end) {
            self.forget_source_producers();
        }
    }

    pub(super) fn forget_source_producers(&mut self) {
        if let Some(at) = self.promotion() {
            self.producers.forget_below(at.end, |id| !at.is_own(id));
        }
    }

    fn promotion(&self) -> Option<Promotion> {
        match self.mirroring()?.stage {
            Stage::Promoted(promotion) => Some(promotion),
            _ => None,
        }
    }
}
