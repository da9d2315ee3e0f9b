//! The records in flight of one share group on one partition.
//!
//! ```text
//! Available --acquire--> Acquired --accept--> Acknowledged
//!     ^                    |  | `--gap------> Archived
//!     `--release, expiry---'  `--reject, or the last delivery failed--> [Archiving -->] Archived
//! ```

use std::ops::Range;

use super::handling::Handling;
use super::held::Held;
use super::pages::Stage;
use super::runs::Runs;
use super::stored::{StateBatch, Stored, StoredState};
use crate::MemberId;
use crate::letter::Cause;

/// The group's configs at the time of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rules {
    /// `share.record.lock.duration.ms`.
    pub lock_ms: i32,
    /// `share.delivery.count.limit`.
    pub deliveries_max: i16,
    /// `share.partition.max.record.locks`: offsets from the start offset to the last that was delivered.
    pub in_flight_max: i64,
    /// `share.renew.acknowledge.enable`.
    pub may_renew: bool,
    /// The group names a dead-letter topic.
    pub has_dead_letters: bool,
    /// Of a group with a failure policy.
    pub handling: Option<Handling>,
}

impl Rules {
    pub(super) fn handling(&self) -> &Handling {
        self.handling.as_ref().unwrap_or(&Handling::NONE)
    }
}

/// Consecutive records whose dead letters are due.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeadLetters {
    pub offsets: Range<i64>,
    pub deliveries: i16,
    pub cause: Cause,
}

/// Numbers of records, for metrics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    pub acquired: u64,
    pub accepted: u64,
    pub released: u64,
    pub rejected: u64,
    pub renewed: u64,
    /// Their lock ran out.
    pub expired: u64,
    /// Their last allowed delivery failed.
    pub exhausted: u64,
    /// They left the log unfinished, and get no dead letter. Each offset that was never read counts as a record.
    pub lost: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    Available,
    Acquired { member: MemberId, until_ms: i64 },
    Acknowledged,
    Archiving(Cause),
    Archived,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Delivery {
    pub(super) phase: Phase,
    pub(super) count: i16,
}

#[derive(Clone, Debug)]
pub struct SharePartition {
    pub(super) start: i64,
    /// No record from here on was delivered.
    pub(super) end: i64,
    /// Covers `start..end` without holes.
    pub(super) runs: Runs<Delivery>,
    /// No lock ends earlier. It may be too early after an acknowledgement.
    pub(super) deadline_ms: Option<i64>,
    pub(super) tally: Tally,
    pub(super) held: Held,
    version: u64,
}

impl SharePartition {
    /// Continues from a stored state that has a start offset.
    pub fn load(stored: &Stored, rules: &Rules) -> Self {
        let mut partition = Self {
            start: stored.start,
            end: stored.start,
            runs: Runs::new(),
            deadline_ms: None,
            tally: Tally::default(),
            held: Held::default(),
            version: 0,
        };
        for batch in &stored.batches {
            let count = batch.deliveries;
            let phase = match batch.state {
                StoredState::Available => Phase::Available,
                StoredState::Acknowledged => Phase::Acknowledged,
                // Kafka's record has no field for the cause.
                StoredState::Archiving if count >= rules.deliveries_max => {
                    Phase::Archiving(Cause::DeliveryLimit)
                }
                StoredState::Archiving => Phase::Archiving(Cause::Rejected),
                StoredState::Archived => Phase::Archived,
            };
            let offsets = batch.first.max(partition.end)..batch.last.saturating_add(1);
            if !offsets.is_empty() {
                let undelivered = Delivery {
                    phase: Phase::Available,
                    count: 0,
                };
                partition
                    .runs
                    .set(partition.end..offsets.start, undelivered);
                partition.end = offsets.end;
                partition.runs.set(offsets, Delivery { phase, count });
            }
        }
        partition.advance();
        partition
    }

    /// The state to write. A locked record is stored as it was before this delivery.
    pub fn stored(&self) -> Stored {
        let mut batches: Vec<StateBatch> = Vec::new();
        for (offsets, delivery) in self.runs.iter() {
            let (state, deliveries) = match delivery.phase {
                Phase::Available => (StoredState::Available, delivery.count),
                Phase::Acquired { .. } => (StoredState::Available, delivery.count - 1),
                Phase::Acknowledged => (StoredState::Acknowledged, delivery.count),
                Phase::Archiving(_) => (StoredState::Archiving, delivery.count),
                Phase::Archived => (StoredState::Archived, delivery.count),
            };
            if state != StoredState::Available || deliveries > 0 {
                let (first, last) = (offsets.start, offsets.end - 1);
                batches.push(StateBatch {
                    first,
                    last,
                    state,
                    deliveries,
                });
            }
        }
        Stored {
            start: self.start,
            batches,
        }
    }

    /// Rises whenever [`Self::stored`] or a page changes.
    pub fn version(&self) -> u64 {
        self.version + self.held.pages.version
    }

    /// The time at which to call [`Self::expire`].
    pub fn deadline_ms(&self) -> Option<i64> {
        self.deadline_ms
            .into_iter()
            .chain(self.held.deadline_ms())
            .min()
    }

    /// The numbers since the last call.
    pub fn take_tally(&mut self) -> Tally {
        std::mem::take(&mut self.tally)
    }

    pub fn locked_records(&self) -> u64 {
        self.count(|phase| matches!(phase, Phase::Acquired { .. })) + self.held.locks.len() as u64
    }

    pub fn archiving_records(&self) -> u64 {
        self.count(|phase| matches!(phase, Phase::Archiving(_))) + self.held.dead.len() as u64
    }

    /// Ends the locks whose time has come.
    pub fn expire(&mut self, rules: &Rules, now_ms: i64) {
        self.held.expire(rules, &mut self.tally, now_ms);
        if self.deadline_ms.is_none_or(|deadline| deadline > now_ms) {
            return;
        }
        self.tally.expired += self.unlock(rules, |_, until_ms| until_ms <= now_ms);
        let deadlines = self
            .runs
            .iter()
            .filter_map(|(_, delivery)| match delivery.phase {
                Phase::Acquired { until_ms, .. } => Some(until_ms),
                _ => None,
            });
        self.deadline_ms = deadlines.min();
    }

    /// Ends the locks of a member whose session has ended.
    pub fn release_member(&mut self, member: &str, rules: &Rules) {
        self.tally.released += self.unlock(rules, |holder, _| holder == member);
        self.tally.released += self
            .held
            .unlock(rules, &mut self.tally, |holder, _| holder == member);
    }

    /// Gives up the records that retention has deleted. A dead letter that is due stays due.
    pub fn follow_log_start(&mut self, log_start: i64, rules: &Rules) {
        self.tally.lost += self.held.follow_log_start(log_start, rules);
        if log_start > self.start {
            let is_open =
                |phase: &Phase| matches!(phase, Phase::Available | Phase::Acquired { .. });
            let open = self.find(self.start..log_start, is_open);
            self.tally.lost += open.iter().map(|(run, _)| records(run)).sum::<u64>()
                + records(&(self.end.min(log_start)..log_start));
            self.archive(self.start..log_start, is_open);
        }
    }

    /// The dead letters that are due. Those of one key are in order of offsets.
    pub fn dead_letters(&self) -> impl Iterator<Item = DeadLetters> {
        let held = self.held.dead.iter().filter_map(|&offset| {
            let entry = self.held.pages.get(offset)?;
            let Stage::Dead(cause) = entry.stage else {
                return None;
            };
            Some(DeadLetters {
                offsets: offset..offset + 1,
                deliveries: entry.deliveries,
                cause,
            })
        });
        self.runs
            .iter()
            .filter_map(|(offsets, delivery)| match delivery.phase {
                Phase::Archiving(cause) => Some(DeadLetters {
                    offsets,
                    deliveries: delivery.count,
                    cause,
                }),
                _ => None,
            })
            .chain(held)
    }

    /// The consumer's error text for a record whose dead letter is due.
    pub fn error_of(&self, offset: i64) -> Option<&str> {
        self.held.pages.errors.get(&offset).map(|error| &**error)
    }

    /// Archives records whose dead letters are written.
    pub fn dead_letters_written(&mut self, offsets: Range<i64>) {
        let held: Vec<i64> = self.held.dead.range(offsets.clone()).copied().collect();
        held.into_iter().for_each(|offset| self.held.finish(offset));
        let offsets = offsets.start..offsets.end.min(self.end);
        self.archive(offsets, |phase| matches!(phase, Phase::Archiving(_)));
    }

    /// Archives the records of `offsets` that are in a chosen phase or were never delivered.
    pub(super) fn archive(&mut self, offsets: Range<i64>, is_chosen: impl Fn(&Phase) -> bool) {
        for (run, count) in self.find(offsets.clone(), is_chosen) {
            self.change(run, Phase::Archived, count);
        }
        if offsets.contains(&self.end) {
            self.change(self.end..offsets.end, Phase::Archived, 0);
            self.end = offsets.end;
        }
        self.advance();
    }

    /// The runs of `offsets` that are in a chosen phase, with their delivery counts.
    pub(super) fn find(
        &self,
        offsets: Range<i64>,
        is_chosen: impl Fn(&Phase) -> bool,
    ) -> Vec<(Range<i64>, i16)> {
        let chosen = self
            .runs
            .within(offsets)
            .filter(|(_, delivery)| is_chosen(&delivery.phase));
        chosen
            .map(|(run, delivery)| (run, delivery.count))
            .collect()
    }

    /// Locks records, or extends their lock. The stored state does not change.
    pub(super) fn lock(
        &mut self,
        offsets: Range<i64>,
        member: &MemberId,
        count: i16,
        until_ms: i64,
    ) {
        let phase = Phase::Acquired {
            member: member.clone(),
            until_ms,
        };
        self.runs.set(offsets, Delivery { phase, count });
        self.deadline_ms = Some(
            self.deadline_ms
                .map_or(until_ms, |known| known.min(until_ms)),
        );
    }

    pub(super) fn change(&mut self, offsets: Range<i64>, phase: Phase, count: i16) {
        self.runs.set(offsets, Delivery { phase, count });
        self.version += 1;
    }

    /// Ends a delivery that failed. The records are delivered again unless it was their last.
    pub(super) fn fail(&mut self, offsets: Range<i64>, count: i16, rules: &Rules) {
        if count < rules.deliveries_max {
            self.change(offsets, Phase::Available, count);
        } else {
            self.tally.exhausted += records(&offsets);
            self.give_up(offsets, count, Cause::DeliveryLimit, rules);
        }
    }

    pub(super) fn give_up(&mut self, offsets: Range<i64>, count: i16, cause: Cause, rules: &Rules) {
        let phase = if rules.has_dead_letters {
            Phase::Archiving(cause)
        } else {
            Phase::Archived
        };
        self.change(offsets, phase, count);
    }

    /// Moves the start offset over the finished records at the front.
    pub(super) fn advance(&mut self) {
        let is_finished =
            |delivery: &Delivery| matches!(delivery.phase, Phase::Acknowledged | Phase::Archived);
        while let Some(next) = self.runs.pop_first_if(is_finished) {
            self.start = next;
        }
    }

    /// Fails the deliveries whose lock is chosen by holder and end. Returns the number of records.
    fn unlock(&mut self, rules: &Rules, is_chosen: impl Fn(&str, i64) -> bool) -> u64 {
        let chosen = self.find(self.start..self.end, |phase| {
            matches!(phase, Phase::Acquired { member, until_ms } if is_chosen(member, *until_ms))
        });
        let mut unlocked = 0;
        for (offsets, count) in chosen {
            unlocked += records(&offsets);
            self.fail(offsets, count, rules);
        }
        self.advance();
        unlocked
    }

    fn count(&self, is_counted: impl Fn(&Phase) -> bool) -> u64 {
        let counted = self
            .runs
            .iter()
            .filter(|(_, delivery)| is_counted(&delivery.phase));
        counted.map(|(offsets, _)| records(&offsets)).sum()
    }
}

pub(super) fn records(offsets: &Range<i64>) -> u64 {
    offsets.end.abs_diff(offsets.start)
}
