//! The lag of one mirror: the age of the newest observation of the source's ends that is wholly copied. It does no IO.

use std::collections::VecDeque;

use api::admin::LinkFinding;
use broker_link::Reason;
use broker_link::finding::warning;

/// Observations that wait to be copied. Dropping one can only overstate the lag.
const WAITING_MAX: usize = 64;
/// The source's retention counts as running for this long after a log start has moved.
const RETENTION_RUNS_MS: i64 = 15 * 60 * 1_000;

/// The first offset and the end of a partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Span {
    pub(super) start: i64,
    pub(super) end: i64,
}

/// The source's settings that delete records.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Retention {
    pub(super) records_ms: Option<i64>,
    /// Set for a compacted topic.
    pub(super) tombstones_ms: Option<i64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Track {
    /// The time and the ends of each, oldest first.
    waiting: VecDeque<(i64, Vec<i64>)>,
    pub(super) copied_ms: Option<i64>,
    first_seen_ms: Option<i64>,
    start_moved_ms: Option<i64>,
    /// The newest observation, by partition.
    pub(super) source: Vec<Span>,
    /// By partition: the mirror's start, and the offset of the source up to which it is replicated.
    here: Vec<Option<Span>>,
    /// The lag at the last observation that showed new records. The mirror may have caught up before that observation.
    lag_at_news_ms: Option<i64>,
    /// The highest lag that was above `delete.retention.ms`.
    tombstone_lag_ms: Option<i64>,
}

impl Track {
    /// `at_ms` is a time before the source was asked.
    pub(super) fn observe(&mut self, at_ms: i64, source: Vec<Span>) {
        self.first_seen_ms.get_or_insert(at_ms);
        if (self.source.iter().zip(&source)).any(|(old, new)| new.start > old.start) {
            self.start_moved_ms = Some(at_ms);
        }
        let ends: Vec<i64> = source.iter().map(|span| span.end).collect();
        if !self.source.iter().map(|span| &span.end).eq(&ends) {
            self.lag_at_news_ms = self.copied_ms.map(|copied_ms| at_ms - copied_ms);
        }
        self.waiting.pop_back_if(|(_, last)| *last == ends);
        if self.waiting.len() >= WAITING_MAX {
            self.drop_closest();
        }
        self.waiting.push_back((at_ms, ends));
        self.source = source;
    }

    /// Keeps the observations evenly spread over the time of the lag.
    fn drop_closest(&mut self) {
        let times = || self.waiting.iter().map(|(at_ms, _)| *at_ms);
        let gaps = times()
            .zip(times().skip(2))
            .map(|(before, after)| after - before);
        if let Some((_, index)) = gaps.zip(1..).min() {
            self.waiting.remove(index);
        }
    }

    /// A partition whose leader has not answered is `None`, and keeps its last position.
    pub(super) fn advance(&mut self, here: Vec<Option<Span>>) {
        let known = self.here.iter().copied().chain(std::iter::repeat(None));
        self.here = here
            .into_iter()
            .zip(known)
            .map(|(new, old)| new.or(old))
            .collect();
        let is_copied = |(_, ends): &(i64, Vec<i64>)| {
            let has =
                |(end, here): (&i64, &Option<Span>)| here.is_some_and(|here| here.end >= *end);
            ends.len() <= self.here.len() && ends.iter().zip(&self.here).all(has)
        };
        if let Some(index) = self.waiting.iter().rposition(is_copied) {
            self.copied_ms = self
                .waiting
                .drain(..=index)
                .next_back()
                .map(|(at_ms, _)| at_ms);
        }
    }

    /// The mirror has stopped. Its records may not be the source's, so no waiting observation counts.
    pub(super) fn forget_waiting(&mut self) {
        self.waiting.clear();
    }

    fn pairs(&self) -> impl Iterator<Item = (Span, i64)> {
        let here = self.here.iter().copied().chain(std::iter::repeat(None));
        let pairs = self.source.iter().zip(here);
        pairs.map(|(source, here)| (*source, here.map_or(0, |here| here.end)))
    }

    /// In offsets, so markers and the gaps of compaction count.
    pub(super) fn remaining(&self) -> u64 {
        let left = |(source, here): (Span, i64)| source.end.saturating_sub(here.max(source.start));
        sum(self.pairs().map(left))
    }

    pub(super) fn copied(&self) -> u64 {
        sum(self
            .here
            .iter()
            .flatten()
            .map(|here| here.end.saturating_sub(here.start)))
    }

    pub(super) fn has_missed_tombstones(&self) -> bool {
        self.tombstone_lag_ms.is_some()
    }

    /// `known_ms` is the link's logged progress. It stands in after a change of the controller.
    pub(super) fn risks(
        &mut self,
        topic: &str,
        retention: Retention,
        known_ms: Option<i64>,
        now_ms: i64,
    ) -> Vec<LinkFinding> {
        let since_ms = self.copied_ms.or(known_ms).or(self.first_seen_ms);
        let lag_ms = since_ms.map_or(0, |since_ms| now_ms - since_ms);
        let is_behind = self.remaining() > 0;
        let mut findings = Vec::new();
        let retention_runs =
            (self.start_moved_ms).is_some_and(|at_ms| now_ms - at_ms < RETENTION_RUNS_MS);
        let is_near_start = |(source, here): (Span, i64)| {
            here.saturating_sub(source.start) < source.end.saturating_sub(here) / 4
                && here < source.end
        };
        let is_old = retention.records_ms.is_some_and(|ms| lag_ms > ms / 2);
        if is_behind && (is_old || (retention_runs && self.pairs().any(is_near_start))) {
            let message = format!(
                "The source's retention may soon delete records of '{topic}' that are not copied yet. Raise the retention there until the link has caught up."
            );
            findings.push(warning(Reason::RetentionRisk, topic, message));
        }
        let present_ms = (is_behind && self.copied() > 0).then_some(lag_ms);
        let missed_ms = present_ms.max(self.lag_at_news_ms.take());
        let missed_ms =
            missed_ms.filter(|lag_ms| retention.tombstones_ms.is_some_and(|ms| *lag_ms > ms));
        self.tombstone_lag_ms = self.tombstone_lag_ms.max(missed_ms);
        findings.extend(self.tombstone_lag_ms.map(|lag_ms| {
            let message = format!("The lag of '{topic}' has been {} s, which is above its delete.retention.ms. The mirror may keep keys that the source has deleted. Delete the topic here to copy it again.", lag_ms / 1_000);
            warning(Reason::MissedTombstones, topic, message)
        }));
        findings
    }
}

fn sum(counts: impl Iterator<Item = i64>) -> u64 {
    let counts = counts.map(|count| u64::try_from(count).unwrap_or(0));
    counts.fold(0, u64::saturating_add)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn span(start: i64, end: i64) -> Span {
        Span { start, end }
    }

    fn reasons(track: &mut Track, retention: Retention, now_ms: i64) -> Vec<String> {
        let findings = track.risks("t", retention, None, now_ms);
        findings.into_iter().map(|of| of.reason).collect()
    }

    #[test]
    fn an_observation_counts_when_every_partition_has_it() {
        let mut track = Track::default();
        track.observe(1_000, vec![span(0, 10), span(0, 10)]);
        track.observe(2_000, vec![span(0, 20), span(0, 10)]);
        track.advance(vec![Some(span(0, 20)), None]);
        assert_eq!((track.copied_ms, track.remaining()), (None, 10));
        track.advance(vec![Some(span(0, 15)), Some(span(0, 10))]);
        assert_eq!((track.copied_ms, track.copied()), (Some(1_000), 25));
        track.observe(3_000, vec![span(0, 20), span(0, 10)]);
        track.advance(vec![Some(span(0, 20)), None]);
        assert_eq!((track.copied_ms, track.remaining()), (Some(3_000), 0));
    }

    #[test]
    fn a_long_lag_keeps_few_observations_and_is_never_understated() {
        let mut track = Track::default();
        for second in 1..=10_000 {
            track.observe(second * 1_000, vec![span(0, second)]);
        }
        assert_eq!(track.waiting.len(), WAITING_MAX);
        track.advance(vec![Some(span(0, 5_000))]);
        assert!((4_000_000..=5_000_000).contains(&track.copied_ms.unwrap()));
    }

    #[test]
    fn a_log_start_that_comes_close_is_a_risk() {
        let mut track = Track::default();
        track.observe(0, vec![span(0, 1_000)]);
        track.advance(vec![Some(span(0, 100))]);
        assert!(reasons(&mut track, Retention::default(), 1).is_empty());
        track.observe(1, vec![span(50, 1_000)]);
        assert_eq!(
            reasons(&mut track, Retention::default(), 2),
            ["RetentionRisk"]
        );
    }

    #[test]
    fn missed_tombstones_stay_reported_after_the_mirror_has_caught_up() {
        let retention = Retention {
            records_ms: None,
            tombstones_ms: Some(5_000),
        };
        let mut track = Track::default();
        track.observe(0, vec![span(0, 10)]);
        track.advance(vec![Some(span(0, 5))]);
        assert!(reasons(&mut track, retention, 5_000).is_empty());
        assert_eq!(reasons(&mut track, retention, 5_001), ["MissedTombstones"]);
        track.advance(vec![Some(span(0, 10))]);
        assert_eq!(reasons(&mut track, retention, 6_000), ["MissedTombstones"]);
    }

    #[test]
    fn a_long_outage_misses_tombstones_only_if_the_source_was_written() {
        let retention = Retention {
            records_ms: None,
            tombstones_ms: Some(5_000),
        };
        for (end, expected) in [(10, 0), (11, 1)] {
            let mut track = Track::default();
            for (at_ms, end) in [(0, 10), (9_000, end)] {
                track.observe(at_ms, vec![span(0, end)]);
                track.advance(vec![Some(span(0, end))]);
            }
            assert_eq!(reasons(&mut track, retention, 9_000).len(), expected);
        }
    }
}
