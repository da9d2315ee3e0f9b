//! Batches of idempotent producers that were refused a moment ago and will come again. Pure.
//!
//! A client sends more batches before it hears of a refusal. A log takes any sequence from a producer that it does not
//! know, so a later batch could overtake the refused one. Such a batch is therefore refused too.

use std::collections::HashMap;

use model::TopicPartition;
use model::batch::Header;

/// A gap is kept for longer than a refusal is held back, plus the way to the client.
const KEPT_MS: i64 = 10_000;
const GAPS_MAX: usize = 1 << 16;
/// A sequence that is further ahead than half of all lies behind.
const AHEAD_MAX: i32 = i32::MAX / 2;

/// The place of a batch in its producer's sequence.
#[derive(Clone, Copy, Debug)]
pub(super) struct Position {
    writer: Writer,
    sequence: i32,
}

/// A partition, with a producer's id and epoch.
type Writer = (TopicPartition, i64, i16);

impl Position {
    pub(super) fn of(partition: TopicPartition, header: &Header) -> Option<Self> {
        header.is_idempotent().then_some(Self {
            writer: (partition, header.producer_id, header.producer_epoch),
            sequence: header.base_sequence,
        })
    }
}

#[derive(Default)]
pub(super) struct Gaps {
    by_writer: HashMap<Writer, Gap>,
    /// The time at which expired gaps are removed next.
    sweep_ms: i64,
}

struct Gap {
    first: i32,
    until_ms: i64,
}

impl Gap {
    fn precedes(&self, sequence: i32, now_ms: i64) -> bool {
        now_ms <= self.until_ms
            && (1..=AHEAD_MAX).contains(&(sequence.wrapping_sub(self.first) & i32::MAX))
    }
}

impl Gaps {
    /// Returns the time at which the gap has expired at the latest.
    pub(super) fn note(&mut self, position: Position, now_ms: i64) -> i64 {
        if now_ms >= self.sweep_ms {
            self.by_writer.retain(|_, gap| now_ms <= gap.until_ms);
            self.sweep_ms = now_ms + KEPT_MS;
        }
        let (first, until_ms) = (position.sequence, now_ms + KEPT_MS);
        let is_full = self.by_writer.len() >= GAPS_MAX;
        match self.by_writer.get(&position.writer) {
            // A later batch does not prolong the gap, because its client may have given the first one up.
            Some(gap) if gap.precedes(first, now_ms) => {}
            None if is_full => {}
            _ => drop(
                self.by_writer
                    .insert(position.writer, Gap { first, until_ms }),
            ),
        }
        until_ms
    }

    /// False if the batch lies behind a gap. The missing batch closes its gap.
    pub(super) fn admit(&mut self, position: Position, now_ms: i64) -> bool {
        let Some(gap) = self.by_writer.get(&position.writer) else {
            return true;
        };
        let is_behind = gap.precedes(position.sequence, now_ms);
        if gap.first == position.sequence {
            self.by_writer.remove(&position.writer);
        }
        !is_behind
    }
}

#[cfg(test)]
mod tests {
    use model::TopicId;
    use uuid::Uuid;

    use super::*;

    fn at(epoch: i16, sequence: i32) -> Position {
        let partition = TopicPartition {
            topic: TopicId(Uuid::nil()),
            partition: 0,
        };
        Position {
            writer: (partition, 7, epoch),
            sequence,
        }
    }

    #[test]
    fn later_batches_wait_for_the_first_refused_one() {
        let mut gaps = Gaps::default();
        gaps.note(at(0, 10), 0);
        gaps.note(at(0, 20), 1);
        assert!(gaps.admit(at(0, 5), 2));
        assert!(!gaps.admit(at(0, 20), 2));
        assert!(gaps.admit(at(1, 20), 2));
        assert!(gaps.admit(at(0, 10), 3));
        assert!(gaps.admit(at(0, 20), 3));
    }

    #[test]
    fn a_gap_expires_and_sequences_wrap() {
        let mut gaps = Gaps::default();
        gaps.note(at(0, i32::MAX), 0);
        gaps.note(at(0, 3), KEPT_MS);
        assert!(!gaps.admit(at(0, 3), KEPT_MS));
        assert!(gaps.admit(at(0, 3), KEPT_MS + 1));
    }
}
