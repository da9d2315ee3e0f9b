//! The deliveries of one share partition that are in a consumer group's inbox.
//!
//! A consumer reports a failure before it commits. A delivery is therefore decided when the commit has passed it and
//! all reports until then are read. Reports that the consumer repeats before its commit count once.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hasher;

use model::TopicPartition;
use siphasher::sip::SipHasher13;

use super::held::Failure;

/// Failed deliveries that are remembered, to tell a repeated report from a late one.
const REMEMBERED_MAX: usize = 10_000;

#[derive(Debug, Default)]
pub struct Feed {
    /// By offset in the inbox: the offset in the source, and the failure that was reported.
    sent: BTreeMap<i64, (i64, Option<Failure>)>,
    /// Offsets in the inbox.
    failed: BTreeSet<i64>,
    /// Reports of earlier offsets are forgotten.
    known_from: i64,
}

/// The producer id and epoch with which a share partition writes to the inbox. A later writer has a higher epoch, so its
/// first batch fences the earlier ones. The id is far above those that the controller hands out.
pub fn inbox_producer(
    group: &str,
    source: TopicPartition,
    created_ms: i64,
    state_epoch: i32,
) -> (i64, i16) {
    let epochs = i32::from(i16::MAX);
    let mut hasher = SipHasher13::new();
    hasher.write(group.as_bytes());
    hasher.write(source.topic.0.as_bytes());
    for number in [
        source.partition.into(),
        created_ms,
        state_epoch.div_euclid(epochs).into(),
    ] {
        hasher.write(&i64::to_be_bytes(number));
    }
    (
        (hasher.finish() >> 2).cast_signed() | 1 << 62,
        i16::try_from(state_epoch.rem_euclid(epochs)).unwrap_or(0),
    )
}

impl Feed {
    pub fn sent(&mut self, inbox_offset: i64, source_offset: i64) {
        self.sent.insert(inbox_offset, (source_offset, None));
    }

    /// The inbox offset of the oldest delivery that is not decided.
    pub fn first(&self) -> Option<i64> {
        self.sent.keys().next().copied()
    }

    pub fn is_undecided(&self, inbox_offset: i64) -> bool {
        self.sent.contains_key(&inbox_offset)
    }

    /// The inbox offset of the undecided delivery of a source record.
    pub fn delivery_of(&self, source_offset: i64) -> Option<i64> {
        let mut sent = self.sent.iter();
        Some(*sent.find(|(_, (source, _))| *source == source_offset)?.0)
    }

    /// Notes a report. Returns true if its delivery has already counted as a success, or was made by an earlier leader.
    pub fn report(&mut self, inbox_offset: i64, failure: Failure) -> bool {
        if let Some((_, noted)) = self.sent.get_mut(&inbox_offset) {
            *noted = Some(failure);
            return false;
        }
        self.known_from <= inbox_offset && self.remember(inbox_offset)
    }

    /// The source offsets and outcomes of the deliveries below the group's commit.
    pub fn decide(&mut self, committed: i64) -> Vec<(i64, Option<Failure>)> {
        let open = self.sent.split_off(&committed);
        let decided = std::mem::replace(&mut self.sent, open);
        for (inbox_offset, _) in decided.iter().filter(|(_, (_, failure))| failure.is_some()) {
            self.remember(*inbox_offset);
        }
        decided.into_values().collect()
    }

    fn remember(&mut self, inbox_offset: i64) -> bool {
        let is_new = self.failed.insert(inbox_offset);
        if self.failed.len() > REMEMBERED_MAX
            && let Some(forgotten) = self.failed.pop_first()
        {
            self.known_from = self.known_from.max(forgotten + 1);
        }
        is_new
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_writer_keeps_the_producer_id_until_the_state_or_the_epochs_start_again() {
        let source = TopicPartition {
            topic: model::TopicId::default(),
            partition: 0,
        };
        let of = |created_ms, state_epoch| inbox_producer("g", source, created_ms, state_epoch);
        let id = of(5, 0).0;
        assert!(id >= 1 << 62);
        assert_eq!([of(5, 1), of(5, 32_766)], [(id, 1), (id, 32_766)]);
        for (other, epoch) in [of(6, 0), of(5, 32_767)] {
            assert_eq!((other == id, epoch), (false, 0));
        }
    }

    #[test]
    fn a_repeated_report_counts_once_and_a_late_one_is_noticed_once() {
        let mut feed = Feed::default();
        (0..3).for_each(|n| feed.sent(10 + n, 500 + n));
        assert_eq!(
            [11, 11, 9, 9].map(|offset| feed.report(offset, Failure::default())),
            [false, false, true, false]
        );
        assert_eq!(
            feed.decide(12),
            [(500, None), (501, Some(Failure::default()))]
        );
        assert_eq!(
            [11, 10, 10].map(|offset| feed.report(offset, Failure::default())),
            [false, true, false]
        );
        assert_eq!(feed.first(), Some(12));
    }
}
