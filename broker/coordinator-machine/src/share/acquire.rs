//! Chooses the records that a fetch locks.

use std::ops::Range;

use super::partition::{Phase, Rules, SharePartition, records};
use crate::MemberId;

/// A whole batch may pass `share.partition.max.record.locks` by at most this many records.
const OVERSHOOT_MAX: i64 = 1 << 15;

/// The terms of one fetch.
#[derive(Clone, Debug)]
pub struct Acquire {
    pub member: MemberId,
    pub records_max: i64,
    /// `record_limit` mode (KIP-1206). Otherwise the last batch is acquired to its end.
    pub is_exact: bool,
}

/// The offsets of one batch of the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Extent {
    pub offsets: Range<i64>,
    /// False for a transaction marker, an empty batch, and an aborted batch under `read_committed`.
    pub is_deliverable: bool,
}

/// Consecutive records that a fetch has locked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acquired {
    pub offsets: Range<i64>,
    /// This delivery included.
    pub deliveries: i16,
}

impl SharePartition {
    /// The offset from which a fetch reads. `None` while the bound on records in flight is reached.
    pub fn next_offset(&self, rules: &Rules) -> Option<i64> {
        let mut runs = self.runs.iter();
        match runs.find(|(_, delivery)| delivery.phase == Phase::Available) {
            Some((offsets, _)) => Some(offsets.start),
            None => (self.room(rules) > 0).then_some(self.end),
        }
    }

    /// Locks the available records of `batches`, which a read at `from` returned. `from` is an earlier result of
    /// [`Self::next_offset`]. Offsets that hold nothing to deliver are archived.
    pub fn acquire(
        &mut self,
        ask: &Acquire,
        from: i64,
        batches: &[Extent],
        rules: &Rules,
        now_ms: i64,
    ) -> Vec<Acquired> {
        let is_available = |phase: &Phase| *phase == Phase::Available;
        let until_ms = now_ms.saturating_add(rules.lock_ms.into());
        let mut acquired: Vec<Acquired> = Vec::new();
        let (mut left, mut read_to) = (ask.records_max, from);
        for batch in batches {
            let Range { start, end } = batch.offsets;
            // Compaction has removed the offsets between two batches.
            let unused = read_to..if batch.is_deliverable { start } else { end };
            if !unused.is_empty() {
                self.archive(unused, is_available);
            }
            read_to = read_to.max(end);
            if !batch.is_deliverable {
                continue;
            }
            let mut open = self.find(start..end, is_available);
            let room = self.room(rules);
            if room > 0 && batch.offsets.contains(&self.end) {
                let room = if ask.is_exact {
                    room
                } else {
                    room + OVERSHOOT_MAX
                };
                open.push((self.end..end.min(self.end.saturating_add(room)), 0));
            }
            let failures = open.iter().map(|(_, count)| *count).max().unwrap_or(0);
            let suspect_max = suspect_records_max(end - start, failures, rules);
            if left <= 0 || (suspect_max.is_some() && !acquired.is_empty()) {
                break;
            }
            let mut allowed = suspect_max.unwrap_or(i64::MAX);
            if ask.is_exact {
                allowed = allowed.min(left);
            }
            for (run, count) in open {
                let taken = allowed.min(run.end - run.start);
                if taken == 0 {
                    break;
                }
                (allowed, left) = (allowed - taken, left - taken);
                let (offsets, deliveries) = (run.start..run.start + taken, count.saturating_add(1));
                self.end = self.end.max(offsets.end);
                match acquired.last_mut() {
                    Some(last)
                        if last.offsets.end == offsets.start && last.deliveries == deliveries =>
                    {
                        last.offsets.end = offsets.end;
                    }
                    _ => acquired.push(Acquired {
                        offsets: offsets.clone(),
                        deliveries,
                    }),
                }
                self.tally.acquired += records(&offsets);
                self.lock(offsets, &ask.member, deliveries, until_ms);
            }
            if suspect_max.is_some() || self.end < end {
                break;
            }
        }
        acquired
    }

    fn room(&self, rules: &Rules) -> i64 {
        rules.in_flight_max - (self.end - self.start)
    }
}

/// Limits a fetch of records that have failed often, as Kafka does. One record that crashes its consumers would
/// otherwise use up the deliveries of its whole batch. The share halves with each failure, and the last delivery
/// holds one record.
fn suspect_records_max(batch_records: i64, failures: i16, rules: &Rules) -> Option<i64> {
    let suspect_from = (rules.deliveries_max.saturating_add(1) / 2).max(2);
    if failures < suspect_from {
        return None;
    }
    if failures >= rules.deliveries_max - 1 {
        return Some(1);
    }
    Some((batch_records >> (failures - suspect_from + 1).min(62)).max(1))
}
