//! Compares the batches of a mirror with those of its source.
//!
//! Only the leader epoch may differ. In a compacted topic each side also compacts at its own time. A record that one side lacks
//! is then explained if it is an old tombstone, is aborted, has no key, or has a later committed record of its key on either side.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::hash::{BuildHasher, RandomState};

use model::Offset;
use model::batch::txn::Marker;
use model::batch::{Batch, Header, Record};

use super::cursor::is_placeholder;

/// Records that may wait for their explanation at a time. Each takes about 50 bytes.
const UNEXPLAINED_MAX: usize = 1 << 20;
/// The clocks of the producer, the source and this broker may differ by this much.
const CLOCK_SKEW_MS: i64 = 60_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Difference {
    /// Only the source has the record.
    Missing,
    /// Only the mirror has the record.
    Extra,
    Changed,
    /// Only one side has the record, and there was no room to look for its explanation.
    Unjudged,
}

/// The count of one kind of difference, and the first offset that has it.
pub(super) type Differences = BTreeMap<Difference, (u64, Offset)>;

/// Tells the tombstones that compaction cannot have removed yet. The default knows of none.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct TombstoneAge {
    /// A time after the batches were read.
    pub(super) now_ms: i64,
    /// The topic's `delete.retention.ms`.
    pub(super) retention_ms: i64,
}

impl TombstoneAge {
    /// A producer chooses the timestamp. So one in the future says nothing, and a delete horizon that has passed overrules it.
    fn is_young(self, header: &Header, tombstone: &Record) -> bool {
        let latest_ms = self.now_ms.saturating_add(CLOCK_SKEW_MS);
        (0..=latest_ms).contains(&tombstone.timestamp)
            && tombstone.timestamp.saturating_add(self.retention_ms) > latest_ms
            && header
                .delete_horizon_ms()
                .is_none_or(|at_ms| at_ms > latest_ms)
    }
}

#[derive(Debug, Default)]
pub(super) struct Comparison {
    pub(super) ours: VecDeque<Batch>,
    pub(super) theirs: VecDeque<Batch>,
    /// The batches that both sides have.
    pub(super) shared: u64,
    pub(super) tombstone_age: TombstoneAge,
    is_compacted: bool,
    /// The records below this offset are compared or left out.
    done: Offset,
    differences: Differences,
    hasher: RandomState,
    /// By the hash of the key, and the offset.
    unexplained: BTreeMap<(u64, Offset), Difference>,
    /// The records of each open transaction whose keys have unexplained records, by producer id.
    undecided: HashMap<i64, Vec<(u64, Offset)>>,
    undecided_count: usize,
}

/// Whether two batches can both be what compaction has left of one batch.
pub(super) fn agree(ours: &Batch, theirs: &Batch) -> bool {
    let Some((ours_read, theirs_read)) = records(ours).zip(records(theirs)) else {
        return false;
    };
    ours.header.last_offset() == theirs.header.last_offset()
        && origin(&ours.header) == origin(&theirs.header)
        && pairs(ours_read, theirs_read).all(|pair| !matches!(pair, (Some(a), Some(b)) if a != b))
}

/// As [`agree`], but a record that both have must prove it.
pub(super) fn is_copy(ours: &Batch, theirs: &Batch) -> bool {
    let share_a_record = || {
        let both = records(ours).zip(records(theirs));
        both.is_some_and(|(a, b)| pairs(a, b).any(|pair| matches!(pair, (Some(_), Some(_)))))
    };
    is_same(ours, theirs) || (agree(ours, theirs) && share_a_record())
}

fn origin(header: &Header) -> (i64, i16, i32, [bool; 3]) {
    let flags = [
        header.is_transactional(),
        header.is_control(),
        header.is_held(),
    ];
    (
        header.producer_id,
        header.producer_epoch,
        header.base_sequence,
        flags,
    )
}

fn is_same(a: &Batch, b: &Batch) -> bool {
    const BEHIND_EPOCH: usize = 16;
    a.header.base_offset == b.header.base_offset
        && a.bytes.get(BEHIND_EPOCH..) == b.bytes.get(BEHIND_EPOCH..)
}

/// `None` if the batch cannot be inflated. A malformed record ends the others.
fn records(batch: &Batch) -> Option<impl Iterator<Item = Record> + use<>> {
    let records = match batch.header.record_count {
        0 => None,
        _ => Some(broker_partition::records(batch).ok()?),
    };
    Some(records.into_iter().flatten().map_while(Result::ok))
}

/// The records of both sides, by offset.
fn pairs(
    ours: impl Iterator<Item = Record>,
    theirs: impl Iterator<Item = Record>,
) -> impl Iterator<Item = (Option<Record>, Option<Record>)> {
    let (mut ours, mut theirs) = (ours.peekable(), theirs.peekable());
    std::iter::from_fn(move || {
        let offsets = [ours.peek(), theirs.peek()].map(|next| next.map(|of| of.offset));
        let next = offsets.into_iter().flatten().min()?;
        Some((
            ours.next_if(|of| of.offset == next),
            theirs.next_if(|of| of.offset == next),
        ))
    })
}

impl Comparison {
    pub(super) fn new(is_compacted: bool) -> Self {
        Self {
            is_compacted,
            ..Self::default()
        }
    }

    /// Leaves out the records below `start`, which a side has deleted.
    pub(super) fn skip_to(&mut self, start: Offset) {
        if start > self.done {
            self.done = start;
            // Their explanations may be among the deleted records.
            self.unexplained.clear();
        }
    }

    /// Compares until a side needs more batches. A side that `has_ended` gets no more.
    pub(super) fn advance(&mut self, (ours_has_ended, theirs_has_ended): (bool, bool)) {
        loop {
            let done = self.done;
            for side in [&mut self.ours, &mut self.theirs] {
                while side
                    .pop_front_if(|of| of.header.last_offset() < done)
                    .is_some()
                {}
            }
            match (self.ours.front().cloned(), self.theirs.front().cloned()) {
                (Some(ours), Some(theirs)) => self.compare(&ours, &theirs),
                (Some(ours), None) if theirs_has_ended => self.alone(&ours, Difference::Extra),
                (None, Some(theirs)) if ours_has_ended => self.alone(&theirs, Difference::Missing),
                _ => return,
            }
        }
    }

    pub(super) fn needs_later_batches(&self) -> bool {
        !self.unexplained.is_empty()
    }

    /// Takes a batch from behind the compared range, which can only explain earlier records.
    pub(super) fn explain_by(&mut self, batch: &Batch) {
        if self.needs_later_batches() && !batch.header.is_control() {
            for record in records(batch).into_iter().flatten() {
                self.explain_earlier(&batch.header, &record);
            }
        }
        self.decide(batch);
    }

    pub(super) fn finish(mut self) -> Differences {
        for ((_, offset), kind) in std::mem::take(&mut self.unexplained) {
            self.count(kind, offset, 1);
        }
        self.differences
    }

    fn compare(&mut self, ours: &Batch, theirs: &Batch) {
        let (a, b) = (&ours.header, &theirs.header);
        if a.last_offset() < b.base_offset {
            return self.alone(ours, Difference::Extra);
        }
        if b.last_offset() < a.base_offset {
            return self.alone(theirs, Difference::Missing);
        }
        let end = a.next_offset().min(b.next_offset());
        self.shared += 1;
        if is_same(ours, theirs) {
            self.explain_by(ours);
        } else if !self.is_compacted
            || origin(a) != origin(b)
            || self.compare_records(ours, theirs, end).is_none()
        {
            self.count(Difference::Changed, a.base_offset.max(b.base_offset), 1);
        }
        self.done = end;
    }

    fn compare_records(&mut self, ours: &Batch, theirs: &Batch, end: Offset) -> Option<()> {
        let range = self.done..end;
        let within = |record: &Record| range.contains(&record.offset);
        for pair in pairs(
            records(ours)?.filter(within),
            records(theirs)?.filter(within),
        ) {
            match pair {
                (Some(a), Some(b)) if a != b => self.count(Difference::Changed, a.offset, 1),
                _ if ours.header.is_control() => {}
                (Some(both), Some(_)) => self.explain_earlier(&ours.header, &both),
                (Some(only), None) => self.suspect(&ours.header, &only, Difference::Extra),
                (None, Some(only)) => self.suspect(&theirs.header, &only, Difference::Missing),
                (None, None) => {}
            }
        }
        self.decide(ours);
        self.decide(theirs);
        Some(())
    }

    fn alone(&mut self, batch: &Batch, kind: Difference) {
        let (header, done) = (&batch.header, self.done);
        let first = header.base_offset.max(done);
        if self.is_compacted && header.is_control() {
            self.decide(batch);
        } else if let Some(records) = self.is_compacted.then(|| records(batch)).flatten() {
            for record in records.filter(|of| of.offset >= done) {
                self.suspect(header, &record, kind);
            }
        } else if !is_placeholder(header) {
            self.count(
                kind,
                first,
                header.record_count.unsigned_abs().max(1).into(),
            );
        }
        self.done = header.next_offset();
    }

    /// Only one side has this record.
    fn suspect(&mut self, header: &Header, record: &Record, kind: Difference) {
        let must_stay = record.value.is_some() || self.tombstone_age.is_young(header, record);
        if let Some(key) = record.key.as_ref().filter(|_| must_stay) {
            if self.unexplained.len().max(self.undecided_count) >= UNEXPLAINED_MAX {
                self.count(Difference::Unjudged, record.offset, 1);
            } else {
                let hash = self.hasher.hash_one(key);
                self.unexplained.insert((hash, record.offset), kind);
            }
        }
        self.explain_earlier(header, record);
    }

    /// A record explains the earlier ones of its key. In a transaction it does so only at the commit, if there is room to wait.
    fn explain_earlier(&mut self, header: &Header, record: &Record) {
        let Some(key) = &record.key else {
            return;
        };
        let (hash, offset) = (self.hasher.hash_one(key), record.offset);
        if !header.is_transactional() || self.undecided_count >= UNEXPLAINED_MAX {
            self.supersede(hash, offset);
        } else if self.latest_unexplained(hash, offset).is_some() {
            self.undecided
                .entry(header.producer_id)
                .or_default()
                .push((hash, offset));
            self.undecided_count += 1;
        }
    }

    /// The offset of the key's last unexplained record up to `last`.
    fn latest_unexplained(&self, hash: u64, last: Offset) -> Option<Offset> {
        let (&(found, offset), _) = self.unexplained.range(..=(hash, last)).next_back()?;
        (found == hash).then_some(offset)
    }

    fn supersede(&mut self, hash: u64, by: Offset) {
        let last = Offset(by.0.saturating_sub(1));
        while let Some(offset) = self.latest_unexplained(hash, last) {
            self.unexplained.remove(&(hash, offset));
        }
    }

    fn decide(&mut self, batch: &Batch) {
        let Some(marker) = Marker::of(batch) else {
            return;
        };
        let records = self
            .undecided
            .remove(&marker.producer.id)
            .unwrap_or_default();
        self.undecided_count -= records.len();
        for (hash, offset) in records {
            if marker.is_commit {
                self.supersede(hash, offset);
            } else {
                self.unexplained.remove(&(hash, offset));
            }
        }
    }

    fn count(&mut self, kind: Difference, offset: Offset, records: u64) {
        let (count, first) = self.differences.entry(kind).or_insert((0, offset));
        (*count, *first) = (count.saturating_add(records), offset.min(*first));
    }
}
