//! Some segments written anew as one, without what newer records made void.

use std::{
    ops::ControlFlow,
    sync::{Arc, atomic::Ordering},
};

use bytes::Bytes;
use model::batch::txn::{Committed, Marker};
use model::batch::{Batch, Candidate, Header, Kept};

use super::markers::{Action, Markers};
use super::{Compaction, Means, Purged, newest::Newest, output::Output, whole};
use crate::{
    Error,
    segment::{Segment, scan},
};

pub(super) struct Rewrite<'a> {
    pub task: &'a Compaction,
    pub newest: &'a Newest,
    pub means: &'a Means<'a>,
    pub markers: &'a mut Markers,
    pub purged: &'a mut Purged,
}

impl Rewrite<'_> {
    /// Writes and syncs the segment that stands for `old`. Answers its bytes; `None` when stopped.
    pub(super) fn run(&mut self, old: &[Arc<Segment>]) -> Result<Option<u64>, Error> {
        let Some(first) = old.first() else {
            return Ok(Some(0));
        };
        let task = self.task;
        let mut out = Output::create(
            &task.dir,
            first.base,
            &task.descriptors,
            task.index_interval_bytes,
        )?;
        for segment in old {
            if !self.copy(segment, &mut out)? {
                return Ok(None);
            }
        }
        out.finish(old.last().unwrap_or(first)).map(Some)
    }

    /// False when stopped.
    fn copy(&mut self, segment: &Arc<Segment>, out: &mut Output) -> Result<bool, Error> {
        let committed = self.task.committed(segment, self.means)?;
        let mut failed = Ok(());
        let walked = scan::batches(segment, 0, |batch, _| {
            (self.means.pace)(batch.bytes.len());
            if self.means.stop.load(Ordering::Relaxed) {
                return ControlFlow::Break(());
            }
            failed = self
                .left_of(batch, &committed, segment)
                .and_then(|left| match left {
                    Some((header, bytes)) => out.push(&header, &bytes),
                    None => Ok(()),
                });
            match failed {
                Ok(()) => ControlFlow::Continue(()),
                Err(_) => ControlFlow::Break(()),
            }
        })?;
        failed?;
        if self.means.stop.load(Ordering::Relaxed) {
            return Ok(false);
        }
        whole(segment, &walked)?;
        Ok(true)
    }

    /// The batch as it stays; `None` when nothing does.
    fn left_of(
        &mut self,
        batch: &Batch,
        committed: &Committed,
        segment: &Arc<Segment>,
    ) -> Result<Option<(Header, Bytes)>, Error> {
        let header = &batch.header;
        if header.last_offset() < self.task.start {
            return Ok(None);
        }
        if header.base_offset >= self.newest.upto() {
            return Ok(Some((*header, batch.bytes.clone())));
        }
        if header.is_control() {
            return self.left_of_marker(batch);
        }
        self.markers.note_batch(header);
        let is_aborted = committed.is_aborted(header);
        let payload = self
            .means
            .codec
            .inflate(batch)
            .map_err(Error::io("inflate records of", segment.path()))?;
        let tombstones_go = self.may_purge(header);
        let kept = Kept::of(header, &payload, |record| {
            !is_aborted && self.stays(record, tombstones_go)
        })?;
        if kept.is_empty() && !self.is_needed(header) {
            return Ok(None);
        }
        if kept.is_all() && !kept.wants_horizon() {
            return Ok(Some((*header, batch.bytes.clone())));
        }
        let kept = if kept.wants_horizon() {
            let at = self.task.policy.tombstones_ms;
            kept.with_horizon(self.task.now_ms.saturating_add(at))?
        } else {
            kept
        };
        let bytes = match header.compression() {
            codec if codec != 0 && !kept.is_empty() => {
                let deflated = self.means.codec.deflate(codec, kept.payload());
                kept.build(&deflated.map_err(Error::io("compress records of", segment.path()))?)
            }
            _ => kept.build(kept.payload()),
        };
        Ok(Some((Header::parse(&bytes)?, bytes)))
    }

    fn left_of_marker(&mut self, batch: &Batch) -> Result<Option<(Header, Bytes)>, Error> {
        let (header, now_ms) = (&batch.header, self.task.now_ms);
        let may_go = self.may_purge(header) && !self.is_needed(header);
        let action = Marker::of(batch).map(|marker| self.markers.decide(header, marker, may_go));
        match action {
            None | Some(Action::Keep) => Ok(Some((*header, batch.bytes.clone()))),
            Some(Action::Remove) => {
                self.purged.add(header.base_offset);
                Ok(None)
            }
            Some(Action::SetDeleteHorizon) => {
                let kept = Kept::of(header, &batch.payload(), |_| true)?;
                let kept =
                    kept.with_horizon(now_ms.saturating_add(self.task.policy.tombstones_ms))?;
                let bytes = kept.build(kept.payload());
                Ok(Some((Header::parse(&bytes)?, bytes)))
            }
        }
    }

    fn may_purge(&self, header: &Header) -> bool {
        let (limit, now_ms) = (self.task.purge_limit, self.task.now_ms);
        (header.delete_horizon_ms())
            .is_some_and(|at| limit.allows(header.last_offset(), at, now_ms))
    }

    fn stays(&mut self, record: Candidate<'_>, tombstones_go: bool) -> bool {
        if record.offset >= self.newest.upto() {
            return true;
        }
        // From before the topic was compacted: nothing could ever replace it.
        let Some(key) = record.key else {
            return false;
        };
        if self.newest.has_newer(key, record.offset) {
            return false;
        }
        let is_purged = record.is_tombstone && tombstones_go;
        if is_purged {
            self.purged.add(record.offset);
        }
        !is_purged
    }

    /// The last batch of a producer tells its sequence. That of all tells where the log goes on: nothing may be
    /// behind it, and a follower without it would never reach the end.
    ///
    /// A follower learns where an epoch begins from its first batch. Without it, the follower would later lead with too
    /// long an older epoch, and other replicas would keep uncommitted records of that epoch.
    fn is_needed(&self, header: &Header) -> bool {
        let last = self.means.producers.get(&header.producer_id);
        let epoch_starts = &self.task.epoch_starts;
        header.next_offset() == self.task.upto
            || epoch_starts.binary_search(&header.base_offset).is_ok()
            || (header.is_idempotent() && last == Some(&header.last_offset()))
    }
}
