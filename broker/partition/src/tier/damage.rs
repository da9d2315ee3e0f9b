//! The tiered records that this broker could not read, until they are mended. It makes no request.

use std::collections::BTreeMap;
use std::ops::Range;

use archive::Error;
use machine::metadata::tier::Tier;
use model::{Offset, TopicPartition};

/// Further ranges are noted by a later read, once there is room.
const RANGES_MAX: usize = 1024;

/// A failed read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Failure {
    /// The cause and the fix.
    pub(super) why: String,
    /// The offsets that another try would not bring. `None` if only a request has failed.
    lost: Option<Range<Offset>>,
}

/// One range of unreadable records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Damage {
    pub(super) partition: TopicPartition,
    pub(super) offsets: Range<Offset>,
    pub(super) why: String,
    /// The producers that last wrote below this offset are lost with the range.
    pub(super) lost_producers: Option<Offset>,
}

/// The ranges by their partition and their end.
#[derive(Debug, Default)]
pub(super) struct Damages(BTreeMap<(TopicPartition, Offset), Damage>);

impl Failure {
    pub(super) fn passing(why: String) -> Self {
        Self { why, lost: None }
    }

    /// Says why the records from `from` to `end` cannot be read, and how to get past them.
    pub(super) fn of(error: &Error, from: i64, end: i64) -> Self {
        let Some(object) = error.object() else {
            return Self::passing(error.to_string());
        };
        let why = format!(
            "the object {object} is {}: put it back from a copy of the store, or delete the records before offset {end}",
            error.finding()
        );
        let lost = Some(Offset(from)..Offset(end));
        Self { why, lost }
    }

    pub(super) fn hole(offsets: Range<Offset>) -> Self {
        let (from, last, end) = (offsets.start, offsets.end.0 - 1, offsets.end);
        let why = format!(
            "the offsets {from} to {last} are neither in the object store nor on this broker: delete the records before offset {end}"
        );
        let lost = Some(offsets);
        Self { why, lost }
    }

    pub(super) fn is_damage(&self) -> bool {
        self.lost.is_some()
    }
}

impl Damages {
    pub(super) fn note(&mut self, partition: TopicPartition, failure: &Failure) {
        let Some(offsets) = failure.lost.clone() else {
            return;
        };
        let key = (partition, offsets.end);
        if self.0.len() < RANGES_MAX || self.0.contains_key(&key) {
            let damage = Damage {
                partition,
                offsets,
                why: failure.why.clone(),
                lost_producers: self.0.get(&key).and_then(|known| known.lost_producers),
            };
            self.0.insert(key, damage);
        }
    }

    /// Adds to the noted range with this partition and this end.
    pub(super) fn note_lost_producers(&mut self, key: (TopicPartition, Offset), below: Offset) {
        if let Some(damage) = self.0.get_mut(&key) {
            damage.lost_producers = damage.lost_producers.max(Some(below));
        }
    }

    /// Another read of the range has failed in this way.
    pub(super) fn revise(&mut self, damage: &Damage, failure: &Failure) {
        self.forget(damage);
        self.note(damage.partition, failure);
        if let Some((offsets, below)) = failure.lost.as_ref().zip(damage.lost_producers) {
            self.note_lost_producers((damage.partition, offsets.end), below);
        }
    }

    pub(super) fn forget(&mut self, damage: &Damage) {
        self.0.remove(&(damage.partition, damage.offsets.end));
    }

    /// Forgets the ranges whose records are deleted, and returns the first of the others. One with lost producers comes first.
    pub(super) fn first(
        &mut self,
        tier_of: impl Fn(TopicPartition) -> Option<Tier>,
    ) -> Option<Damage> {
        self.0
            .retain(|(partition, end), _| tier_of(*partition).is_some_and(|of| of.start < *end));
        let with_loss = self
            .0
            .values()
            .find(|damage| damage.lost_producers.is_some());
        with_loss.or_else(|| self.0.values().next()).cloned()
    }
}

#[cfg(test)]
mod tests {
    use model::TopicId;

    use super::*;

    const PARTITION: TopicPartition = TopicPartition {
        topic: TopicId(uuid::Uuid::from_u128(2)),
        partition: 0,
    };

    fn end_of_first(damages: &mut Damages, start: Option<i64>) -> Option<i64> {
        let tier = start.map(|start| Tier {
            start: Offset(start),
            manifest: None,
        });
        Some(damages.first(|_| tier)?.offsets.end.0)
    }

    #[test]
    fn damage_lasts_until_its_records_are_deleted_and_an_outage_is_none() {
        let mut damages = Damages::default();
        damages.note(PARTITION, &Failure::of(&Error::new("away"), 0, 10));
        assert_eq!(end_of_first(&mut damages, Some(0)), None);

        damages.note(PARTITION, &Failure::hole(Offset(30)..Offset(40)));
        let damaged = Error::damaged(&"slab", "short");
        damages.note(PARTITION, &Failure::of(&damaged, 10, 20));
        for (start, expected) in [
            (Some(0), Some(20)),
            (Some(19), Some(20)),
            (Some(20), Some(40)),
            (None, None),
            (Some(0), None),
        ] {
            assert_eq!(end_of_first(&mut damages, start), expected, "{start:?}");
        }
    }

    #[test]
    fn the_ranges_are_bounded() {
        let mut damages = Damages::default();
        for from in (0..).take(2 * RANGES_MAX) {
            damages.note(PARTITION, &Failure::hole(Offset(from)..Offset(from + 1)));
        }
        assert_eq!(damages.0.len(), RANGES_MAX);
    }
}
