//! Deleting the oldest segments, whole ones only.

use std::{
    ops::ControlFlow,
    path::PathBuf,
    sync::{Arc, PoisonError, atomic::Ordering},
};

use model::Offset;

use super::{Log, files};
use crate::{
    Error, Retention,
    segment::{Segment, scan},
};

/// The time from which a segment's age counts.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Age {
    /// That of its newest record, as in Kafka. A record with a time in the future is not deleted before its retention is over.
    Record,
    /// That of its newest record, or of its last write if that is earlier.
    RecordOrWrite,
}

impl Log {
    /// The limits of the log's config.
    pub fn retention(&self) -> Retention {
        Retention {
            ms: self.config.retention_ms,
            bytes: self.config.retention_bytes,
        }
    }

    /// Deletes segments that are too old or too many, oldest first, and only such that end at or below
    /// `upto` (a replica's high watermark). Answers the new start when it moved.
    ///
    /// Age is that of a segment's newest record. An active segment that has become too old is closed
    /// first, so a log without traffic empties too.
    ///
    /// # Errors
    /// [`Error::Io`]; what was deleted before stays deleted.
    pub fn apply_retention(&mut self, now_ms: i64, upto: Offset) -> Result<Option<Offset>, Error> {
        self.delete_expired((self.retention(), Age::Record), now_ms, upto)
    }

    /// As [`Self::apply_retention`], with other limits than those of the config. A segment is never younger than its last write.
    ///
    /// # Errors
    /// As [`Self::apply_retention`].
    pub fn retain(
        &mut self,
        limits: Retention,
        now_ms: i64,
        upto: Offset,
    ) -> Result<Option<Offset>, Error> {
        self.delete_expired((limits, Age::RecordOrWrite), now_ms, upto)
    }

    fn delete_expired(
        &mut self,
        limits: (Retention, Age),
        now_ms: i64,
        upto: Offset,
    ) -> Result<Option<Offset>, Error> {
        self.check_poison()?;
        let (mut count, end) = self.expired(limits, now_ms, upto)?;
        let has_active = count > 0 && count == self.shared().snapshot().len();
        if has_active && let Err(error) = self.roll_to_delete(end) {
            // On a full disk the closed ones make room for the next try.
            count -= 1;
            if count == 0 {
                return self.remove_retired(now_ms).and(Err(error));
            }
        }
        if count == 0 {
            return self.remove_retired(now_ms).map(|()| None);
        }
        self.delete_oldest(count)?;
        // The caller has to learn the new start. The next call reports a file that remains.
        drop(self.remove_retired(now_ms));
        let start = self
            .shared()
            .snapshot()
            .first()
            .map_or_else(|| self.end_offset(), |s| s.base);
        let start = start.max(self.start_offset());
        // They are gone, whether or not there is room to write that down.
        self.shared().start.store(start.0, Ordering::Release);
        self.store_start(start)?;
        Ok(Some(start))
    }

    /// The start that [`Self::apply_retention`] would leave. Deletes nothing.
    ///
    /// # Errors
    /// [`Error::Io`].
    pub fn start_after_retention(&self, now_ms: i64, upto: Offset) -> Result<Offset, Error> {
        let (_, end) = self.expired((self.retention(), Age::Record), now_ms, upto)?;
        Ok(end.max(self.start_offset()))
    }

    /// The start that [`Self::retain`] would leave. Deletes nothing.
    ///
    /// # Errors
    /// [`Error::Io`].
    pub fn start_after(
        &self,
        limits: Retention,
        now_ms: i64,
        upto: Offset,
    ) -> Result<Offset, Error> {
        let (_, end) = self.expired((limits, Age::RecordOrWrite), now_ms, upto)?;
        Ok(end.max(self.start_offset()))
    }

    /// The number of segments that retention deletes, and the end of the last one.
    fn expired(
        &self,
        (limits, age): (Retention, Age),
        now_ms: i64,
        upto: Offset,
    ) -> Result<(usize, Offset), Error> {
        let mut expired = (0, self.start_offset());
        let segments = self.shared().snapshot();
        let mut bytes = self.reader.size_bytes();
        for (i, segment) in segments.iter().enumerate() {
            let active = i + 1 == segments.len();
            let end = segments
                .get(i + 1)
                .map_or_else(|| self.end_offset(), |next| next.base);
            if (active && segment.size() == 0) || end > upto {
                break;
            }
            bytes -= segment.size();
            let too_many = limits.bytes.is_some_and(|max| bytes >= max);
            if !too_many && !self.is_expired(segment, (limits, age), now_ms)? {
                break;
            }
            expired = (i + 1, end);
        }
        Ok(expired)
    }

    /// Moves the start to `offset`, at most the end: what is older is not read any more, and segments
    /// that hold nothing else are deleted. Never moves it back. Durable when it returns.
    ///
    /// # Errors
    /// [`Error::OutOfRange`] beyond the end, [`Error::Io`].
    pub fn delete_before(&mut self, offset: Offset) -> Result<(), Error> {
        self.check_poison()?;
        let (start, end) = (self.start_offset(), self.end_offset());
        if offset > end {
            return Err(Error::OutOfRange {
                asked: offset,
                start,
                end,
            });
        }
        if offset <= start {
            return Ok(());
        }
        let shared = self.shared();
        let path = shared.dir.join(files::LOG_START);
        if !path.exists() {
            self.store_start(start)?;
            // Without the file, the next try syncs its name again.
            let synced = shared.disk.sync_directory(&shared.dir);
            let synced = synced.inspect_err(|_| drop(std::fs::remove_file(&path)));
            synced.map_err(Error::io("sync", &*shared.dir))?;
        }
        self.store_start(offset)?;
        let segments = self.shared().snapshot();
        let gone = segments
            .windows(2)
            .take_while(|pair| matches!(pair, [_, next] if next.base <= offset))
            .count();
        self.delete_oldest(gone)
    }

    /// Removes files whose delay is over. Cheap when there are none.
    ///
    /// # Errors
    /// [`Error::Io`] when a file cannot be removed; it is tried again next time.
    pub fn remove_retired(&mut self, now_ms: i64) -> Result<(), Error> {
        let mut failed = self.set_aside_waiting().pop().map(|(_, error)| error);
        let delay = self.config.delete_delay_ms;
        let disk = &*self.reader.shared.disk;
        self.retired.retain_mut(|(path, due, segment)| {
            let due = *due.get_or_insert(now_ms.saturating_add(delay));
            if due > now_ms {
                return true;
            }
            let removed = if segment.as_ref().is_some_and(|of| of.strong_count() == 0) {
                disk.remove_unread(path)
            } else {
                disk.remove(path)
            };
            match removed {
                Ok(()) => false,
                Err(e) => {
                    failed = Some(Error::io("remove", path.clone())(e));
                    true
                }
            }
        });
        failed.map_or(Ok(()), Err)
    }

    /// Removes files that were set aside and have no readers to wait for.
    pub(super) fn remove(&mut self, files: Vec<PathBuf>) {
        for path in files {
            if self.shared().disk.remove(&path).is_err() {
                self.retired.push((path, None, None));
            }
        }
    }

    /// Closes the active segment, which is deleted next: it can do without indexes that find no room.
    pub(super) fn roll_to_delete(&mut self, end: Offset) -> Result<(), Error> {
        match self.roll(end) {
            Err(error) if error.is_out_of_space() => self.begin_segment(end),
            rolled => rolled,
        }
    }

    fn is_expired(
        &self,
        segment: &Arc<Segment>,
        (limits, age): (Retention, Age),
        now_ms: i64,
    ) -> Result<bool, Error> {
        let Some(retention_ms) = limits.ms else {
            return Ok(false);
        };
        let is_old = |newest: i64| now_ms.saturating_sub(newest) > retention_ms;
        let newest = match self.resting_newest_ms {
            Some(newest) if Arc::ptr_eq(segment, &self.active) => Some(newest),
            _ => match segment.newest()?.map(|newest| newest.timestamp) {
                Some(indexed) if is_old(indexed) => Some(Self::newest_at_end(segment, indexed)?),
                indexed => indexed,
            },
        };
        let newest = match newest {
            Some(newest) if age == Age::RecordOrWrite && !is_old(newest) => {
                return Ok(segment.age_ms(newest, now_ms)? > retention_ms);
            }
            Some(newest) if newest >= 0 => newest,
            _ => segment.modified_ms()?,
        };
        Ok(is_old(newest))
    }

    /// Indexes that were built from a damaged segment end at the damage, so later batches may be newer than `indexed`.
    /// The file's time stands for the batches that cannot be read.
    fn newest_at_end(segment: &Arc<Segment>, indexed: i64) -> Result<i64, Error> {
        let mut newest = indexed;
        let walked = segment.last_indexed().and_then(|from| {
            scan::headers(segment, from, |header, _| {
                newest = newest.max(header.max_timestamp);
                ControlFlow::Continue(())
            })
        });
        if walked.is_ok_and(|end| end.fault.is_none()) {
            return Ok(newest);
        }
        Ok(newest.max(segment.modified_ms()?))
    }

    /// Takes the first `count` segments out of the log; never the active one.
    pub(super) fn delete_oldest(&mut self, count: usize) -> Result<(), Error> {
        let gone: Vec<Arc<Segment>> = {
            let mut segments = self
                .reader
                .shared
                .segments
                .write()
                .unwrap_or_else(PoisonError::into_inner);
            let count = count.min(segments.len().saturating_sub(1));
            segments.drain(..count).collect()
        };
        self.retire(gone)
    }

    pub(super) fn retire(&mut self, gone: Vec<Arc<Segment>>) -> Result<(), Error> {
        for segment in gone {
            self.shared()
                .bytes
                .fetch_sub(segment.size(), Ordering::Relaxed);
            self.forget_unsynced(|s| Arc::ptr_eq(s, &segment));
            self.to_retire.push_back(segment);
        }
        // A segment before the first one only takes space. Any other would be part of the log again after a restart.
        let first = self.shared().snapshot().first().map(|first| first.base);
        let failed = self.set_aside_waiting();
        let mut harmful = failed
            .into_iter()
            .filter(|(base, _)| first.is_none_or(|first| *base >= first));
        harmful.next().map_or(Ok(()), |(_, error)| Err(error))
    }

    /// Renames the files of all segments that have left the log. Returns the failures, which are tried again.
    fn set_aside_waiting(&mut self) -> Vec<(Offset, Error)> {
        let mut failed = Vec::new();
        self.dirty_directory |= !self.to_retire.is_empty();
        self.to_retire.retain(|segment| {
            let weak = || Some(Arc::downgrade(segment));
            let retired = segment.retire(|name| self.retired.push((name, None, weak())));
            retired
                .map_err(|error| failed.push((segment.base, error)))
                .is_err()
        });
        failed
    }
}
