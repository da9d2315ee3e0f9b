//! How far retention moves a tiered partition's start, and whether tiering may begin with the backup's slabs.

use std::ops::Range;

use archive::Slab;
use commitlog::Retention;
use machine::metadata::tier::Tier;
use model::archive::ManifestRef;
use model::{Epoch, Offset};

/// A leader's log at a sweep.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Expiry {
    pub tier: Tier,
    /// The total retention.
    pub retention: Retention,
    pub wall_ms: i64,
    /// No record from here on is deleted.
    pub deletable_end: Offset,
    /// The local bytes beyond the manifest.
    pub unstored_bytes: u64,
    /// The start that the total retention would leave in the local log alone.
    pub local_due: Offset,
    /// Guarded retention deletes only below this offset.
    pub released: Option<Offset>,
}

impl Expiry {
    /// False if no slab can have expired, whatever the manifest lists.
    pub(super) fn may_expire(&self, manifest: &ManifestRef) -> bool {
        let bytes = manifest.bytes + self.unstored_bytes;
        self.retention.ms.is_some() || self.retention.bytes.is_some_and(|max| bytes >= max)
    }

    /// The start that retention leaves: whole slabs go first, and local segments only after the last slab.
    pub(super) fn due(&self, slabs: &[Slab]) -> Offset {
        let mut start = self.tier.start;
        let live = slabs.iter().filter(|slab| slab.to > self.tier.start.0);
        let mut rest = self.unstored_bytes + live.clone().map(|slab| slab.bytes).sum::<u64>();
        for slab in live {
            // A hole at the log's start has no record to keep, and would stop every reader.
            start = start.max(Offset(slab.from).min(self.deletable_end));
            rest -= slab.bytes;
            let is_surplus = self.retention.bytes.is_some_and(|max| rest >= max);
            if slab.to > self.deletable_end.0 || !(is_surplus || self.is_too_old(slab)) {
                return start;
            }
            start = Offset(slab.to);
        }
        start.max(self.local_due)
    }

    /// A slab without timestamps is as old as its object.
    fn is_too_old(&self, slab: &Slab) -> bool {
        let newest_ms = match slab.max_time_ms {
            ..0 => slab.object.deadline_ms,
            time_ms => time_ms,
        };
        let age_ms = self.wall_ms.saturating_sub(newest_ms);
        self.retention.ms.is_some_and(|max| age_ms > max)
    }
}

/// Whether a manifest has the first of the `committed` records, and ends among them with the log's epoch.
pub(super) fn is_of_log(
    manifest: &ManifestRef,
    committed: &Range<Offset>,
    epoch_at: impl FnOnce(Offset) -> Option<Epoch>,
) -> bool {
    let last = Offset(manifest.end - 1);
    manifest.start <= committed.start.0
        && committed.contains(&last)
        && epoch_at(last).is_some_and(|epoch| i64::from(epoch.0) == manifest.epoch)
}

#[cfg(test)]
mod tests {
    use archive::Extent;
    use model::archive::ObjectName;
    use uuid::Uuid;

    use super::*;

    const OBJECT: ObjectName = ObjectName {
        timeline: Uuid::nil(),
        deadline_ms: 950,
        id: Uuid::nil(),
    };

    /// Slabs of 10 offsets and 100 bytes each, with these times.
    fn slabs(times_ms: [i64; 3]) -> Vec<Slab> {
        let slab = |(number, max_time_ms): (i64, i64)| Slab {
            object: OBJECT,
            from: number * 10,
            to: number * 10 + 10,
            epoch: 0,
            max_time_ms,
            bytes: 100,
            waits_from: None,
            footer: Extent {
                at: 0,
                len: 0,
                crc: 0,
            },
        };
        (0..).zip(times_ms).map(slab).collect()
    }

    fn expiry(ms: Option<i64>, bytes: Option<u64>) -> Expiry {
        Expiry {
            tier: Tier {
                start: Offset(0),
                manifest: None,
            },
            retention: Retention { ms, bytes },
            wall_ms: 1000,
            deletable_end: Offset(50),
            unstored_bytes: 50,
            local_due: Offset(40),
            released: None,
        }
    }

    #[test]
    fn slabs_expire_in_order_and_local_segments_only_after_them() {
        let due = |times_ms| expiry(Some(100), None).due(&slabs(times_ms)).0;
        assert_eq!(due([900, 0, 0]), 0);
        assert_eq!(due([899, 900, 0]), 10);
        assert_eq!(due([0, 0, -1]), 20);
        assert_eq!(due([0, 0, 0]), 40);
    }

    #[test]
    fn the_size_counts_the_slabs_and_the_local_records_beyond_them() {
        let due = |bytes| expiry(None, Some(bytes)).due(&slabs([0; 3])).0;
        assert_eq!([251, 250, 150, 50].map(due), [0, 10, 20, 40]);
    }

    #[test]
    fn a_slab_with_a_record_that_must_stay_is_kept_whole() {
        let mut expiry = expiry(Some(1), None);
        expiry.deletable_end = Offset(29);
        assert_eq!(expiry.due(&slabs([0; 3])), Offset(20));
        expiry.tier.start = Offset(25);
        assert_eq!(expiry.due(&slabs([0; 3])), Offset(25));
    }

    #[test]
    fn a_hole_goes_when_no_slab_is_left_before_it() {
        let due = |times_ms| {
            let mut slabs = slabs(times_ms);
            slabs.remove(1);
            expiry(Some(100), None).due(&slabs).0
        };
        assert_eq!([[900, 0, 900], [0, 0, 900]].map(due), [0, 20]);
    }

    #[test]
    fn a_manifest_of_another_history_or_range_does_not_match() {
        let matches = |start, end, epoch| {
            let manifest = ManifestRef {
                object: OBJECT,
                start,
                end,
                epoch,
                bytes: 0,
                inherited: 0,
                waits_from: None,
            };
            is_of_log(&manifest, &(Offset(10)..Offset(30)), |_| Some(Epoch(2)))
        };
        assert!(matches(10, 30, 2) && matches(0, 11, 2));
        for (start, end, epoch) in [(11, 30, 2), (0, 31, 2), (0, 10, 2), (0, 30, 1)] {
            assert!(!matches(start, end, epoch), "{start}..{end} in {epoch}");
        }
    }
}
