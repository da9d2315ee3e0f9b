//! The work that the tiered partitions of a leader wait for, and the order in which it is done. No IO.

use std::collections::BTreeMap;
use std::time::Duration;

use machine::metadata::tier::Tier;
use model::{Offset, TopicPartition};
use tokio::time::Instant;

/// The pause after a job without progress doubles between these.
const PAUSE: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(10));
/// A copy that fails is tried less often, because no disk waits for it.
const COPY_PAUSE_MAX: Duration = Duration::from_secs(60);

/// A tiered partition that this broker leads.
#[derive(Clone, Copy, Debug)]
pub(super) struct Led {
    pub(super) partition: TopicPartition,
    pub(super) tier: Tier,
    /// The end up to which slabs are due. It lies behind the present ones.
    pub(super) due: Option<Offset>,
    pub(super) is_inherited: bool,
    /// The noted ranges with a missing or damaged object.
    pub(super) damaged_ranges: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Work {
    /// Adds the slabs that are due, and drops those below the log's start.
    Write,
    /// Copies inherited slabs.
    Copy,
    /// Replaces missing or damaged objects.
    Mend,
}

pub(super) enum Ended {
    Progressed,
    /// Nothing was published, as after a change of leader.
    InVain,
    Failed(String),
}

#[derive(Debug, Default)]
pub(crate) struct Backlog {
    partitions: BTreeMap<TopicPartition, Entry>,
    /// The size of the records whose slabs are due.
    pub(crate) waiting_bytes: u64,
    /// The jobs that have failed since the broker started.
    pub(crate) failures: u64,
}

#[derive(Debug)]
struct Entry {
    led: Led,
    /// Slabs have been due since then, and none was added.
    waiting_since: Option<Instant>,
    /// The start of a manifest, and the log start from which its first slab can be dropped.
    first_slab: Option<(i64, i64)>,
    was_copied_last: bool,
    write: Option<Setback>,
    copy: Option<Setback>,
    mend: Option<Setback>,
}

/// A series of jobs without progress.
#[derive(Debug)]
struct Setback {
    since: Instant,
    retry_at: Instant,
    pause: Duration,
    problem: Option<String>,
}

impl Entry {
    fn has_expired_slabs(&self) -> bool {
        let Tier { start, manifest } = self.led.tier;
        manifest.is_some_and(|manifest| {
            let known = self.first_slab.filter(|(of, _)| *of == manifest.start);
            start.0 > manifest.start && known.is_none_or(|(_, from)| start.0 >= from)
        })
    }

    fn needs_write(&self) -> bool {
        self.led.due.is_some() || self.has_expired_slabs()
    }

    /// Copies and writes take turns, so that neither starves.
    fn work(&self, now: Instant) -> impl Iterator<Item = Work> {
        let is_ready = |of: &Option<Setback>| of.as_ref().is_none_or(|of| of.retry_at <= now);
        let writes = self.needs_write() && is_ready(&self.write);
        let copies = self.led.is_inherited && is_ready(&self.copy);
        let copies = copies && !(writes && self.was_copied_last);
        let mends = self.led.damaged_ranges > 0 && is_ready(&self.mend);
        let work = [
            mends.then_some(Work::Mend),
            copies.then_some(Work::Copy),
            writes.then_some(Work::Write),
        ];
        work.into_iter().flatten()
    }

    fn failing(&self) -> impl Iterator<Item = &Setback> {
        let setbacks = self.write.iter().chain(&self.copy).chain(&self.mend);
        setbacks.filter(|of| of.problem.is_some())
    }
}

impl Backlog {
    /// Takes all tiered partitions that this broker leads now.
    pub(super) fn review(&mut self, all: Vec<Led>, now: Instant) {
        let mut before = std::mem::take(&mut self.partitions);
        for led in all {
            let mut entry = before.remove(&led.partition).unwrap_or(Entry {
                led,
                waiting_since: None,
                first_slab: None,
                was_copied_last: false,
                write: None,
                copy: None,
                mend: None,
            });
            // New damage or a later start may give a job something to do.
            let has_news = led.damaged_ranges > entry.led.damaged_ranges
                || led.tier.start != entry.led.tier.start;
            entry.mend.take_if(|_| has_news || led.damaged_ranges == 0);
            let end = |led: &Led| led.tier.manifest.map(|of| of.end);
            let has_grown = end(&led) > end(&entry.led);
            let since = entry.waiting_since.filter(|_| !has_grown);
            (entry.led, entry.waiting_since) = (led, led.due.map(|_| since.unwrap_or(now)));
            if !entry.needs_write() {
                entry.write = None;
            }
            entry.copy.take_if(|_| !led.is_inherited);
            self.partitions.insert(led.partition, entry);
        }
    }

    /// The jobs that may start. The partition that has waited longest comes first.
    pub(super) fn work(&self, now: Instant) -> Vec<(Led, Work)> {
        let entries = self.partitions.values();
        let work = entries.flat_map(|entry| entry.work(now).map(move |work| (entry, work)));
        let mut work: Vec<_> = work.collect();
        work.sort_by_key(|(entry, _)| (entry.waiting_since.is_none(), entry.waiting_since));
        work.iter().map(|(of, work)| (of.led, *work)).collect()
    }

    pub(super) fn set_first_slab(&mut self, partition: TopicPartition, first_slab: (i64, i64)) {
        if let Some(entry) = self.partitions.get_mut(&partition) {
            entry.first_slab = Some(first_slab);
        }
    }

    /// Returns whether the job is the first of the broker's to fail.
    pub(super) fn end(
        &mut self,
        (partition, work): (TopicPartition, Work),
        ended: Ended,
        now: Instant,
    ) -> bool {
        let is_failure = matches!(ended, Ended::Failed(_));
        let is_first = is_failure && self.problem().is_none();
        self.failures += u64::from(is_failure);
        let Some(entry) = self.partitions.get_mut(&partition) else {
            return false;
        };
        entry.was_copied_last = work == Work::Copy;
        let (setback, pause_max) = match work {
            Work::Write => (&mut entry.write, PAUSE.1),
            Work::Copy => (&mut entry.copy, COPY_PAUSE_MAX),
            Work::Mend => (&mut entry.mend, COPY_PAUSE_MAX),
        };
        let before = setback.take();
        let problem = match ended {
            Ended::Progressed => return false,
            Ended::InVain => None,
            Ended::Failed(problem) => Some(problem),
        };
        let (since, pause) = before.map_or((now, PAUSE.0), |of| (of.since, of.pause * 2));
        let pause = pause.min(pause_max);
        *setback = Some(Setback {
            since,
            retry_at: now + pause,
            pause,
            problem,
        });
        is_first
    }

    /// The partitions whose slabs are due, each with the end of its present ones.
    pub(super) fn waiting(&self) -> Vec<(TopicPartition, Offset)> {
        let due = self.led().filter(|led| led.due.is_some());
        due.map(|led| (led.partition, led.tier.end())).collect()
    }

    /// The failure that has lasted longest.
    pub(crate) fn problem(&self) -> Option<String> {
        let failing = self.partitions.values().flat_map(Entry::failing);
        failing.min_by_key(|of| of.since)?.problem.clone()
    }

    /// The longest time for which a partition has waited for a slab, or has had only failed jobs.
    pub(crate) fn stalled(&self, now: Instant) -> Option<Duration> {
        let entries = self.partitions.values();
        let times = entries.flat_map(|of| of.failing().map(|of| of.since).chain(of.waiting_since));
        times.min().map(|since| now - since)
    }

    pub(crate) fn tiered_bytes(&self) -> u64 {
        let manifests = self.led().filter_map(|led| led.tier.manifest);
        manifests.map(|of| of.bytes).sum()
    }

    pub(crate) fn inherited_partitions(&self) -> usize {
        self.led().filter(|led| led.is_inherited).count()
    }

    fn led(&self) -> impl Iterator<Item = &Led> {
        self.partitions.values().map(|entry| &entry.led)
    }
}

#[cfg(test)]
mod tests {
    use model::TopicId;
    use model::archive::{ManifestRef, ObjectName};
    use uuid::Uuid;

    use super::*;

    const PARTITION: TopicPartition = TopicPartition {
        topic: TopicId(Uuid::nil()),
        partition: 0,
    };
    const MINUTE: Duration = Duration::from_secs(60);

    /// The slabs have the offsets from 0 to `end`.
    fn led(start: i64, end: i64, due: Option<i64>, is_inherited: bool) -> Vec<Led> {
        let object = ObjectName {
            timeline: Uuid::nil(),
            deadline_ms: 0,
            id: Uuid::nil(),
        };
        let manifest = Some(ManifestRef {
            object,
            start: 0,
            end,
            epoch: 0,
            bytes: 1,
            inherited: 0,
            waits_from: None,
        });
        let start = Offset(start);
        vec![Led {
            partition: PARTITION,
            tier: Tier { start, manifest },
            due: due.map(Offset),
            damaged_ranges: 0,
            is_inherited,
        }]
    }

    fn work(backlog: &Backlog, now: Instant) -> Vec<Work> {
        backlog.work(now).iter().map(|(_, work)| *work).collect()
    }

    #[test]
    fn a_partition_is_stalled_only_while_its_due_slabs_do_not_grow() {
        let (mut backlog, now) = (Backlog::default(), Instant::now());
        for (minutes, end, due, stalled) in [
            (0, 10, Some(20), Some(0)),
            (2, 10, Some(30), Some(2)),
            (3, 20, Some(30), Some(0)),
            (9, 30, None, None),
        ] {
            let now = now + MINUTE * minutes;
            backlog.review(led(0, end, due, false), now);
            assert_eq!(backlog.stalled(now), stalled.map(|count| MINUTE * count));
        }
    }

    #[test]
    fn a_failing_copy_is_reported_and_does_not_delay_writes() {
        let (mut backlog, now) = (Backlog::default(), Instant::now());
        backlog.review(led(0, 10, Some(20), true), now);
        assert_eq!(work(&backlog, now), [Work::Copy, Work::Write]);
        assert!(backlog.end((PARTITION, Work::Copy), Ended::Failed("gone".into()), now));
        assert_eq!(work(&backlog, now + MINUTE), [Work::Write]);
        backlog.end((PARTITION, Work::Write), Ended::Progressed, now);
        assert_eq!(work(&backlog, now), [Work::Write]);
        assert_eq!(work(&backlog, now + MINUTE), [Work::Copy, Work::Write]);
        assert_eq!(backlog.problem().as_deref(), Some("gone"));
        backlog.review(led(0, 20, None, false), now);
        assert_eq!((backlog.problem(), backlog.failures), (None, 1));
    }

    #[test]
    fn an_idle_manifest_is_rewritten_only_when_the_start_has_passed_a_slab() {
        let (mut backlog, now) = (Backlog::default(), Instant::now());
        backlog.review(led(1, 30, None, false), now);
        assert_eq!(work(&backlog, now), [Work::Write]);
        backlog.set_first_slab(PARTITION, (0, 10));
        backlog.review(led(9, 30, None, false), now);
        assert_eq!(work(&backlog, now), []);
        backlog.review(led(10, 30, None, false), now);
        assert_eq!(work(&backlog, now), [Work::Write]);
    }
}
