//! The tiered records that this broker could not read, until they are mended. It makes no request.

use std::collections::BTreeMap;
use std::ops::Range;

use archive::Error;
use machine::metadata::tier::Tier;
use model::{Offset, TopicPartition};

/// Further ranges are noted by a later read, once there is room.
const RANGES_MAX: usize = 1024;
/// The words with which a message advises giving records up.
pub const GIVING_UP: &str = "delete the records before offset";

/// A failed read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Failure {
    /// The cause and the fix.
    pub(super) why: String,
    /// The offsets that another try would not bring. `None` if only a request has failed.
    lost: Option<Range<Offset>>,
    /// Names the missing or damaged object.
    finding: Option<String>,
}

/// One range of unreadable records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Damage {
    pub(super) partition: TopicPartition,
    pub(super) offsets: Range<Offset>,
    pub(super) why: String,
    finding: Option<String>,
    /// The producers that last wrote below this offset are lost with the range.
    pub(super) lost_producers: Option<Offset>,
}

/// The ranges by their partition and their end.
#[derive(Debug, Default)]
pub(super) struct Damages(BTreeMap<(TopicPartition, Offset), Damage>);

impl Failure {
    pub(super) fn passing(why: String) -> Self {
        Self {
            why,
            lost: None,
            finding: None,
        }
    }

    /// Says why the records from `from` to `end` cannot be read, and how to get past them.
    pub(super) fn of(error: &Error, from: i64, end: i64) -> Self {
        let Some(object) = error.object() else {
            return Self::passing(error.to_string());
        };
        let finding = format!("the object {object} is {}", error.finding());
        Self {
            why: with_advice(&finding, Offset(end)),
            lost: Some(Offset(from)..Offset(end)),
            finding: Some(finding),
        }
    }

    /// The failure of a replica that has the records from `local_start` on, which the advice must not give up.
    pub(super) fn below(mut self, local_start: Offset) -> Self {
        if let Some((finding, lost)) = self.finding.as_ref().zip(self.lost.as_ref()) {
            self.why = with_advice(finding, lost.end.min(local_start));
        }
        self
    }

    pub(super) fn hole(offsets: Range<Offset>) -> Self {
        let (from, last, end) = (offsets.start, offsets.end.0 - 1, offsets.end);
        let why = format!(
            "the offsets {from} to {last} are neither in the object store nor on this broker: {GIVING_UP} {end}"
        );
        Self {
            why,
            lost: Some(offsets),
            finding: None,
        }
    }

    pub(super) fn is_damage(&self) -> bool {
        self.lost.is_some()
    }
}

fn with_advice(finding: &str, end: Offset) -> String {
    format!("{finding}: put it back from a copy of the store, or {GIVING_UP} {end}")
}

impl Damage {
    /// Whether a follower with the records from `local_start` on has lost records that its leader lacks.
    pub(super) fn needs_follower(
        &self,
        start: Offset,
        local_start: Offset,
        leader_start: Offset,
    ) -> bool {
        self.finding.is_some() && local_start.max(start) < self.offsets.end.min(leader_start)
    }

    /// The cause and the fix, on a replica that has the records from `local_start` on. `leader_start` is 0 on the leader.
    pub(super) fn advice(
        &self,
        start: Offset,
        local_start: Offset,
        leader_start: Offset,
    ) -> String {
        let Some(finding) = &self.finding else {
            return self.why.clone();
        };
        if self.needs_follower(start, local_start, leader_start) {
            format!(
                "{finding}: a follower still has records from offset {local_start} on, and uploads them again once it is the leader"
            )
        } else if local_start <= self.offsets.start.max(start) {
            format!("{finding}: the leader still has the records, and uploads them again")
        } else {
            with_advice(finding, self.offsets.end.min(local_start))
        }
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
                finding: failure.finding.clone(),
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

    pub(super) fn forget_ending(&mut self, partition: TopicPartition, end: Offset) {
        self.0.remove(&(partition, end));
    }

    /// The ranges of one partition in order, without its holes.
    pub(super) fn of(&self, partition: TopicPartition) -> Vec<Range<Offset>> {
        let keys = (partition, Offset(i64::MIN))..=(partition, Offset(i64::MAX));
        let damages = self.0.range(keys).map(|(_, damage)| damage);
        let of_objects = damages.filter(|damage| damage.finding.is_some());
        of_objects.map(|damage| damage.offsets.clone()).collect()
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Damage> {
        self.0.values()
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
#[allow(clippy::unwrap_used)]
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
    fn the_advice_gives_up_no_record_that_the_replica_has() {
        let mut damages = Damages::default();
        let error = Error::damaged(&"slab", "short");
        damages.note(PARTITION, &Failure::of(&error, 10, 20));
        let damage = damages.0.values().next().unwrap();
        for (start, local_start, leader_start, expected) in [
            (0, 30, 0, "before offset 20"),
            (0, 15, 0, "before offset 15"),
            (0, 10, 0, "uploads them again"),
            (15, 15, 0, "uploads them again"),
            (0, 15, 15, "before offset 15"),
            (0, 15, 30, "once it is the leader"),
        ] {
            let advice = damage.advice(Offset(start), Offset(local_start), Offset(leader_start));
            assert!(advice.ends_with(expected), "{advice}");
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
