//! Decides which part of the store a leader's log continues. No IO.

use archive::{Covered, Slab};
use model::{Epoch, Offset};

use crate::source::{Error, Task};

/// The leader epochs of a log. Two logs with the same epoch at an offset have the same records up to it.
pub(super) struct History {
    pub(super) epochs: Vec<(Epoch, Offset)>,
    /// The log's start when the epochs were read.
    pub(super) start: Offset,
}

/// The beginning of an upload.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Resumed {
    pub(super) covered: Covered,
    /// The range was written since the last point. Any other range may be as large as the log.
    pub(super) is_new: bool,
}

impl History {
    /// The epoch of the last record below `end`.
    pub(super) fn epoch_before(&self, end: i64) -> Result<i64, Error> {
        let begun = self.epochs.iter().take_while(|(_, first)| first.0 < end);
        let epoch = begun.last().map_or(Epoch::UNKNOWN, |(epoch, _)| *epoch);
        (end > self.start.0)
            .then_some(epoch.0.into())
            .ok_or(Error::Changed)
    }

    /// The slabs that have records of this log, which is committed up to `end`.
    pub(super) fn matching(&self, slabs: &[Slab], end: Offset) -> Vec<Slab> {
        let matches = |slab: &&Slab| {
            slab.to <= end.0 && self.epoch_before(slab.to).is_ok_and(|of| of == slab.epoch)
        };
        let retained = slabs.iter().skip_while(|slab| slab.to <= self.start.0);
        retained.take_while(matches).copied().collect()
    }

    /// `compacted_below` is an offset below which compaction is known to have removed records. A removed tombstone or
    /// marker would leave its older records in the store without it.
    pub(super) fn resume(&self, task: &Task, compacted_below: Offset) -> Result<Resumed, Error> {
        let (start, end) = (task.position.start, task.position.end);
        let matches = |at: i64, epoch: i64| -> Result<bool, Error> {
            Ok(start < at && at <= end && self.epoch_before(at)? == epoch)
        };
        let head = match &task.head {
            Some(head) if matches(head.end, head.epoch)? => Some(head),
            _ => None,
        };
        let trusts_manifest = match task.manifest {
            Some(manifest) => {
                manifest.end <= start
                    || head.is_some_and(|head| head.manifest == task.manifest)
                    || matches(manifest.end, manifest.epoch)?
            }
            None => false,
        };
        let is_intact = |from: &i64| *from >= compacted_below.0;
        let after_head = head.map(|head| head.end).filter(is_intact);
        let after_manifest = task.manifest.filter(|_| trusts_manifest).map(|of| of.end);
        let ends = after_head
            .into_iter()
            .chain(after_manifest.filter(is_intact));
        let from = ends.fold(start, i64::max);
        Ok(Resumed {
            covered: Covered {
                from,
                continues: after_head == Some(from),
                trusts_manifest,
            },
            is_new: after_head.is_some() || task.head.as_ref().is_some_and(|of| of.end <= start),
        })
    }

    /// A tiered partition's manifest is always trusted. `local_start` is that of the cut. It lies behind the slabs only
    /// if a forced recovery has lost a manifest.
    pub(super) fn resume_tiered(&self, task: &Task, local_start: Offset) -> Resumed {
        let (start, end) = (task.position.start, task.position.end);
        let tiered = task.manifest.map_or(start, |of| of.end.max(start));
        let head = task.head.as_ref();
        let continued = head.filter(|head| {
            let epoch = self.epoch_before(head.end);
            tiered < head.end && head.end <= end && epoch.is_ok_and(|of| of == head.epoch)
        });
        Resumed {
            covered: Covered {
                from: continued.map_or_else(|| tiered.max(local_start.0), |head| head.end),
                continues: continued.is_some(),
                trusts_manifest: true,
            },
            is_new: continued.is_some() || head.is_some_and(|head| head.end <= tiered),
        }
    }
}

#[cfg(test)]
mod tests {
    use archive::{Head, Position};
    use model::archive::{LogKey, ManifestRef, ObjectName, PointRef};
    use uuid::Uuid;

    use super::*;

    /// The end of a head or of a manifest, and its epoch.
    type End = Option<(i64, i64)>;

    /// Epoch 1 has the offsets from 10 to 49, and epoch 3 those from 50 on.
    fn history(start: i64) -> History {
        History {
            epochs: vec![(Epoch(1), Offset(10)), (Epoch(3), Offset(50))],
            start: Offset(start),
        }
    }

    fn task(head: End, manifest: End) -> Task {
        let position = |(end, epoch)| Position {
            log: LogKey::Metadata,
            start: 10,
            end,
            epoch,
            state: bytes::Bytes::new(),
            has_base: false,
        };
        let whole = Covered {
            from: 10,
            continues: false,
            trusts_manifest: false,
        };
        let point = PointRef {
            number: 1,
            time_ms: 0,
        };
        let object = ObjectName {
            timeline: Uuid::nil(),
            deadline_ms: 0,
            id: Uuid::nil(),
        };
        Task {
            position: position((90, 3)),
            head: head.map(|end| Head::after(None, &position(end), None, (whole, 1), point)),
            manifest: manifest.map(|(end, epoch)| ManifestRef {
                object,
                start: 10,
                end,
                epoch,
                bytes: 1,
                inherited: 0,
                waits_from: None,
            }),
            is_tiered: false,
        }
    }

    /// `from`, `continues`, `trusts_manifest` and `is_new`.
    fn resumed(head: End, manifest: End, compacted_below: i64) -> (i64, bool, bool, bool) {
        let resumed = history(10).resume(&task(head, manifest), Offset(compacted_below));
        let Resumed { covered: c, is_new } = resumed.unwrap();
        (c.from, c.continues, c.trusts_manifest, is_new)
    }

    #[test]
    fn an_upload_follows_the_later_of_the_head_and_the_manifest() {
        assert_eq!(resumed(None, None, 0), (10, false, false, false));
        assert_eq!(resumed(Some((50, 1)), None, 0), (50, true, false, true));
        let (early, late) = (Some((40, 1)), Some((60, 3)));
        assert_eq!(resumed(late, early, 0), (60, true, true, true));
        assert_eq!(resumed(early, late, 0), (60, false, true, true));
    }

    #[test]
    fn records_that_an_unclean_election_replaced_are_not_continued() {
        for lost in [Some((60, 2)), Some((51, 1)), Some((95, 3))] {
            assert_eq!(resumed(lost, lost, 0), (10, false, false, false));
            assert_eq!(resumed(lost, Some((40, 1)), 0), (40, false, true, false));
        }
    }

    #[test]
    fn nothing_is_continued_across_a_compacted_range() {
        let (head, manifest) = (Some((60, 3)), Some((40, 1)));
        assert_eq!(resumed(head, manifest, 60), (60, true, true, true));
        assert_eq!(resumed(head, manifest, 61), (10, false, true, false));
    }

    #[test]
    fn a_log_whose_stored_part_is_deleted_goes_on_from_its_start() {
        assert_eq!(resumed(Some((7, 0)), None, 0), (10, false, false, true));
    }

    #[test]
    fn a_tiered_log_goes_on_behind_its_slabs_without_a_local_epoch_there() {
        let resumed = |head: End, local_start: i64| {
            let task = task(head, Some((60, 3)));
            let resumed = history(local_start).resume_tiered(&task, Offset(local_start));
            let Resumed { covered: c, is_new } = resumed;
            assert!(c.trusts_manifest);
            (c.from, c.continues, is_new)
        };
        assert_eq!(resumed(None, 60), (60, false, false));
        assert_eq!(resumed(Some((40, 1)), 60), (60, false, true));
        assert_eq!(resumed(Some((60, 3)), 60), (60, false, true));
        assert_eq!(resumed(Some((70, 3)), 60), (70, true, true));
        assert_eq!(resumed(Some((70, 2)), 60), (60, false, false));
        assert_eq!(resumed(None, 80), (80, false, false));
    }

    #[test]
    fn a_head_that_was_deleted_after_the_cut_cannot_be_compared() {
        let resumed = history(60).resume(&task(Some((60, 3)), None), Offset(0));
        assert!(matches!(resumed, Err(Error::Changed)));
    }
}
