//! Steps for a disk that has no room for an ordinary one. They write little, and make room for the next try.
//!
//! In order of preference:
//! 1. Delete a segment that has neither a needed record nor a tombstone.
//! 2. Replace the first segments of the step, as many as fit.
//! 3. Shrink a later segment. It keeps its tombstones, since the records that they void may still exist.

use std::{io, slice, sync::Arc};

use model::Offset;

use super::{Change, Reserve, Step, Tombstones};
use crate::{
    Error,
    compaction::{install, output::Output},
    segment::Segment,
};

/// The most that an ordinary step leaves free for the disk's other users.
const FLOOR_BYTES_MAX: u64 = 8 << 20;
/// An ordinary step looks at the free space again after it has written this much.
const LOOK_BYTES: u64 = 1 << 20;
/// The directory, the indexes and the small files of a step.
const OVERHEAD_BYTES: u64 = 128 << 10;

impl Step<'_> {
    /// Fails as a full disk does, unless the disk stays above the floor after `bytes` more. Returns the size of the
    /// output at which to ask again.
    pub(super) fn claim_room(&self, output_bytes: u64, bytes: u64) -> Result<u64, Error> {
        let floor_bytes = self.small_bytes().min(FLOOR_BYTES_MAX);
        // The output's buffer may hold as much again.
        if self.free_bytes() < floor_bytes + bytes + 2 * LOOK_BYTES {
            let full = io::ErrorKind::StorageFull.into();
            return Err(Error::io("find room to clean", &*self.task.shared.dir)(
                full,
            ));
        }
        Ok(output_bytes + bytes + LOOK_BYTES)
    }

    /// Returns the change, and the offset at which the pass continues. `None` if nothing fits.
    pub(super) fn make_room(&self) -> Result<Option<(Change, Offset)>, Error> {
        let task = self.task;
        let Some((first, _)) = task.segments.first() else {
            return Ok(None);
        };
        if let Some(segment) = self.deletable()? {
            return Ok(Some((Change::Delete(segment), first.base)));
        }
        let spare_bytes = self.free_bytes() / 2;
        let reserve_bytes = task.reserve.as_ref().map_or(0, Reserve::bytes);
        let room_bytes = spare_bytes.saturating_add(reserve_bytes);
        let Some(room_bytes) = room_bytes.checked_sub(OVERHEAD_BYTES) else {
            return Ok(None);
        };
        let Some(plan) = self.plan(room_bytes.min(Reserve::BYTES))? else {
            return Ok(None);
        };
        if plan.bytes + OVERHEAD_BYTES > spare_bytes
            && let Some(reserve) = &task.reserve
        {
            reserve.release();
        }
        let Some((head, _)) = plan.segments.first() else {
            return Ok(None);
        };
        let dir = &task.shared.dir;
        install::begin(dir)?;
        let interval_bytes = task.index_interval_bytes;
        let mut output = Output::create(dir, head.base, &task.descriptors, interval_bytes)?;
        for (segment, end) in plan.segments {
            self.each_kept(segment, *end, plan.tombstones, |header, bytes| {
                output.push(header, bytes).map(|()| true)
            })?;
        }
        let old = plan.segments.iter().map(|(segment, _)| segment.clone());
        self.complete(old.collect(), output, plan.next)
    }

    fn plan(&self, room_bytes: u64) -> Result<Option<Plan<'_>>, Error> {
        let segments = &self.task.segments;
        let Some((first, _)) = segments.first() else {
            return Ok(None);
        };
        let (mut plan, mut bytes) = (None, 0);
        for (at, (segment, end)) in segments.iter().enumerate() {
            let more = self.kept_bytes(segment, *end, Tombstones::Go, room_bytes - bytes)?;
            let Some(more) = more.filter(|_| at == 0 || first.can_hold(Offset(end.0 - 1))) else {
                break;
            };
            bytes += more;
            plan = segments.get(..=at).map(|segments| Plan {
                segments,
                tombstones: Tombstones::Go,
                bytes,
                next: *end,
            });
        }
        if plan.is_some() {
            return Ok(plan);
        }
        for later @ (segment, end) in segments.iter().skip(1) {
            // A segment that was shrunk is not chosen again.
            let bytes_max = room_bytes.min(segment.size() / 2);
            if segment.size() > 0
                && let Some(bytes) = self.kept_bytes(segment, *end, Tombstones::Stay, bytes_max)?
            {
                return Ok(Some(Plan {
                    segments: slice::from_ref(later),
                    tombstones: Tombstones::Stay,
                    bytes,
                    next: first.base,
                }));
            }
        }
        Ok(None)
    }

    /// The size of a segment after cleaning; `None` above `bytes_max`.
    fn kept_bytes(
        &self,
        segment: &Arc<Segment>,
        end: Offset,
        tombstones: Tombstones,
        bytes_max: u64,
    ) -> Result<Option<u64>, Error> {
        let mut sum = 0;
        self.each_kept(segment, end, tombstones, |_, bytes| {
            sum += bytes.len() as u64;
            Ok(sum <= bytes_max)
        })?;
        Ok((sum <= bytes_max).then_some(sum))
    }

    fn free_bytes(&self) -> u64 {
        let shared = &self.task.shared;
        shared.disk.free_bytes(&shared.dir)
    }
}

/// Consecutive segments that one small segment replaces.
struct Plan<'a> {
    segments: &'a [(Arc<Segment>, Offset)],
    tombstones: Tombstones,
    /// Of the new segment.
    bytes: u64,
    /// The offset at which the pass continues.
    next: Offset,
}
