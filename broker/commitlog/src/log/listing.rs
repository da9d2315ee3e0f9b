//! Keeps the [`SegmentList`](crate::segment_list::SegmentList) of a log that has no other replica.

use std::sync::PoisonError;

use model::Offset;

use super::Log;
use crate::Error;

impl Log {
    /// Notes the synced segments, so that [`Self::open`] notices if one of their files is removed. Cheap if no segment
    /// is new. Not for a log with retention, which deletes segments before it stores its start.
    pub fn list_segments(&mut self) {
        let (shared, synced) = (&self.reader.shared, self.reader.synced_offset());
        let segments = shared.segments.read();
        let segments = segments.unwrap_or_else(PoisonError::into_inner);
        // The recovery point guards a single segment.
        if segments.len() < 2 {
            return;
        }
        let bases = segments.iter().map(|segment| segment.base);
        let bases = bases.filter(|base| *base < synced);
        if bases.clone().next_back() > self.listed.last() {
            let bases: Vec<Offset> = bases.collect();
            drop(segments);
            self.listed.store(&shared.dir, bases);
        }
    }

    /// Precedes the removal of any segment that the stored log start does not explain.
    pub(super) fn unlist_segments(&mut self) -> Result<(), Error> {
        let shared = &self.reader.shared;
        self.listed.clear(&*shared.disk, &shared.dir)
    }
}
