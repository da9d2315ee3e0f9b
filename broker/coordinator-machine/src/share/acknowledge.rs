//! Checks and applies a member's acknowledgements for one partition.

use std::ops::Range;

use super::held::Failure;
use super::partition::{Phase, Rules, SharePartition, records};
use crate::MemberId;
use crate::letter::Cause;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    /// The offset holds no record.
    Gap,
    Accept,
    Release,
    Reject,
    /// Extends the lock (KIP-1222).
    Renew,
}

/// Well-formed acknowledgements: in order of offsets, and without overlap.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Acknowledgements(Vec<(Range<i64>, Verdict)>);

/// The request is wrong whatever the state of the partition is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Malformed {
    #[error("An acknowledgement batch has an invalid range of offsets.")]
    Offsets,
    #[error("Acknowledgement batches must be in ascending order and must not overlap.")]
    Order,
    #[error("An acknowledgement batch needs one type, or one type for each offset.")]
    TypeCount,
    #[error("Acknowledge type {0} is not known.")]
    Type(i8),
    #[error("A renewal needs version 2 of the request with IsRenewAck set.")]
    Renewal,
}

/// The acknowledgements do not fit the state of the partition. None of them is applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("No record of the partition is in flight.")]
    NothingInFlight,
    #[error("Offset {0} is past the acquired records.")]
    NeverAcquired(i64),
    #[error("The record at offset {0} is not locked by this member. Its lock may have expired.")]
    NotHeld(i64),
    #[error("The group does not allow renewals: share.renew.acknowledge.enable is false.")]
    RenewalDisabled,
}

impl Acknowledgements {
    /// Reads batches as the wire has them: first offset, last offset and acknowledge types.
    ///
    /// # Errors
    /// [`Malformed`].
    pub fn parse<'a>(
        batches: impl IntoIterator<Item = (i64, i64, &'a [i8])>,
        is_renewal: bool,
    ) -> Result<Self, Malformed> {
        let mut runs: Vec<(Range<i64>, Verdict)> = Vec::new();
        for (first, last, types) in batches {
            if first < 0 || first > last || last == i64::MAX {
                return Err(Malformed::Offsets);
            }
            if runs.last().is_some_and(|(before, _)| first < before.end) {
                return Err(Malformed::Order);
            }
            let offsets_each = match types.len() {
                1 => last - first + 1,
                n if i64::try_from(n) == Ok(last - first + 1) => 1,
                _ => return Err(Malformed::TypeCount),
            };
            let mut next = first;
            for number in types {
                let verdict = match number {
                    0 => Verdict::Gap,
                    1 => Verdict::Accept,
                    2 => Verdict::Release,
                    3 => Verdict::Reject,
                    4 if is_renewal => Verdict::Renew,
                    4 => return Err(Malformed::Renewal),
                    _ => return Err(Malformed::Type(*number)),
                };
                match runs.last_mut() {
                    Some((run, same)) if run.end == next && *same == verdict => {
                        run.end += offsets_each
                    }
                    _ => runs.push((next..next + offsets_each, verdict)),
                }
                next += offsets_each;
            }
        }
        Ok(Self(runs))
    }
}

impl SharePartition {
    /// Applies all acknowledgements or none. Offsets below the start offset are finished, and are ignored.
    ///
    /// # Errors
    /// [`Refusal`].
    pub fn acknowledge(
        &mut self,
        member: &MemberId,
        acknowledgements: &Acknowledgements,
        rules: &Rules,
        now_ms: i64,
    ) -> Result<(), Refusal> {
        for (offsets, verdict) in &acknowledgements.0 {
            self.check(member, offsets, *verdict, rules)?;
        }
        for (offsets, verdict) in &acknowledgements.0 {
            for (run, count) in self.find(offsets.clone(), |phase| {
                matches!(phase, Phase::Acquired { .. })
            }) {
                self.apply(member, run, count, *verdict, rules, now_ms);
            }
            let held: Vec<i64> = self
                .held
                .locks
                .range(offsets.clone())
                .map(|(offset, _)| *offset)
                .collect();
            for offset in held {
                self.apply_to_held(member, offset, *verdict, rules, now_ms);
            }
        }
        self.advance();
        Ok(())
    }

    fn check(
        &self,
        member: &str,
        offsets: &Range<i64>,
        verdict: Verdict,
        rules: &Rules,
    ) -> Result<(), Refusal> {
        if verdict == Verdict::Renew && !rules.may_renew {
            return Err(Refusal::RenewalDisabled);
        }
        if offsets.end > self.end {
            return Err(if self.start == self.end {
                Refusal::NothingInFlight
            } else {
                Refusal::NeverAcquired(offsets.start.max(self.end))
            });
        }
        let is_held = |phase: &Phase| matches!(phase, Phase::Acquired { member: holder, .. } if **holder == *member);
        let is_foreign = |offset: &i64| !self.held.is_locked_by(*offset, member);
        let held = self
            .held
            .pages
            .from(offsets.start)
            .map(|(offset, _)| offset);
        let unlocked = self
            .runs
            .within(offsets.clone())
            .filter(|(_, delivery)| !is_held(&delivery.phase));
        let mut others = unlocked
            .flat_map(|(run, _)| run)
            .chain(held.take_while(|offset| *offset < offsets.end));
        others
            .find(is_foreign)
            .map_or(Ok(()), |offset| Err(Refusal::NotHeld(offset)))
    }

    fn apply_to_held(
        &mut self,
        member: &MemberId,
        offset: i64,
        verdict: Verdict,
        rules: &Rules,
        now_ms: i64,
    ) {
        match verdict {
            Verdict::Gap => self.held.finish(offset),
            Verdict::Accept => self.settle(member, offset, None, rules, now_ms),
            Verdict::Release | Verdict::Reject => {
                let failure = Failure {
                    is_permanent: verdict == Verdict::Reject,
                    error: None,
                };
                self.settle(member, offset, Some(failure), rules, now_ms);
            }
            Verdict::Renew => {
                self.tally.renewed += 1;
                self.held
                    .lock(offset, member, now_ms.saturating_add(rules.lock_ms.into()));
            }
        }
    }

    fn apply(
        &mut self,
        member: &MemberId,
        run: Range<i64>,
        count: i16,
        verdict: Verdict,
        rules: &Rules,
        now_ms: i64,
    ) {
        let records = records(&run);
        match verdict {
            Verdict::Gap => self.change(run, Phase::Archived, count),
            Verdict::Accept => {
                self.tally.accepted += records;
                self.change(run, Phase::Acknowledged, count);
            }
            Verdict::Release => {
                self.tally.released += records;
                self.fail(run, count, rules);
            }
            Verdict::Reject => {
                self.tally.rejected += records;
                self.give_up(run, count, Cause::Rejected, rules);
            }
            Verdict::Renew => {
                self.tally.renewed += records;
                self.lock(
                    run,
                    member,
                    count,
                    now_ms.saturating_add(rules.lock_ms.into()),
                );
            }
        }
    }
}
