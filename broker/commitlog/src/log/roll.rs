//! Closing the active segment and beginning the next.

use std::{
    hash::{Hash, Hasher},
    sync::PoisonError,
};

use model::{Offset, batch::Header};
use siphasher::sip::SipHasher13;

use super::Log;
use crate::{
    Error, Retention,
    segment::{Segment, scan},
};

impl Log {
    /// Closes the active segment if it has records and the first of them came `segment_ms` ago or
    /// earlier: a log without traffic rolls too. True when it did.
    ///
    /// # Errors
    /// [`Error::Io`] when the next one cannot be created.
    pub fn roll_if_due(&mut self, now_ms: i64) -> Result<bool, Error> {
        self.check_poison()?;
        if self.active.size() == 0 {
            self.active_since_ms = None;
            return Ok(false);
        }
        let since = match self.active_since_ms {
            Some(since) => since,
            None => *self.active_since_ms.insert(now_ms),
        };
        if now_ms.saturating_sub(since) < self.lifetime_ms() {
            return Ok(false);
        }
        self.roll(self.end_offset())?;
        Ok(true)
    }

    /// Closes the active segment if it alone reaches the size of `limits`, or if its first batch has passed their age.
    ///
    /// # Errors
    /// As [`Self::roll_if_due`].
    pub fn roll_if_beyond(&mut self, limits: Retention, wall_ms: i64) -> Result<(), Error> {
        self.check_poison()?;
        let size = self.active.size();
        let first_ms = self.active_first_ms.filter(|first| *first >= 0);
        let first_ms = first_ms.into_iter().chain(self.active_since_ms).min();
        let is_old = |(first, max): (i64, i64)| wall_ms.saturating_sub(first) > max;
        let is_beyond = limits.bytes.is_some_and(|max| size >= max)
            || first_ms.zip(limits.ms).is_some_and(is_old);
        if size == 0 || !is_beyond {
            return Ok(());
        }
        self.roll(self.end_offset())
    }

    /// The first offset of the active segment.
    pub fn active_base(&self) -> Offset {
        self.active.base
    }

    /// Closes the active segment and begins one at `base`.
    pub(crate) fn roll(&mut self, base: Offset) -> Result<(), Error> {
        self.active.write_indexes()?;
        self.active.seal_indexes();
        self.begin_segment(base)
    }

    /// Makes a segment at `base` the active one, with nothing in it.
    pub(super) fn begin_segment(&mut self, base: Offset) -> Result<(), Error> {
        let segment = Segment::create(
            self.shared().dir.clone(),
            base,
            self.config.resources.descriptors.clone(),
        )?;
        self.shared()
            .segments
            .write()
            .unwrap_or_else(PoisonError::into_inner)
            .push(segment.clone());
        self.active = segment;
        self.active_since_ms = None;
        self.active_first_ms = None;
        self.resting_newest_ms = None;
        self.indexed_bytes = 0;
        self.dirty_directory = true;
        Ok(())
    }

    /// Whether a batch is so much younger than the first of the active segment that it belongs into the
    /// next. Records' own time, as in Kafka: what is copied in late is not cut into pieces for being old.
    pub(super) fn is_late(&self, header: &Header) -> bool {
        let first = self.active_first_ms.filter(|first| *first >= 0);
        first.is_some_and(|first| header.max_timestamp.saturating_sub(first) > self.lifetime_ms())
    }

    /// Another segment is the active one, or this one was cut.
    pub(super) fn know_active(&mut self) -> Result<(), Error> {
        self.indexed_bytes = 0;
        self.resting_newest_ms = None;
        let first = scan::header_at(&self.active, 0)?;
        (self.active_first_ms, self.active_since_ms) = (None, None);
        if let Some(first) = first {
            let written_ms = self.active.modified_ms()?;
            self.began_at(first.max_timestamp, written_ms);
        }
        Ok(())
    }

    /// Takes the timestamp of the active segment's first batch, and the time when its file was last written.
    pub(super) fn began_at(&mut self, first_ms: i64, written_ms: i64) {
        self.active_first_ms = Some(first_ms);
        // A clock that was wrong does not hold the segment open for longer than it has been there.
        self.active_since_ms = Some(if first_ms >= 0 {
            first_ms.min(written_ms)
        } else {
            written_ms
        });
    }

    /// Milliseconds that the active segment is written to.
    fn lifetime_ms(&self) -> i64 {
        let segment_ms = self.config.segment_ms;
        let jitter_max_ms = self.config.segment_jitter_ms.min(segment_ms);
        if jitter_max_ms <= 0 {
            return segment_ms;
        }
        let mut hasher = SipHasher13::new();
        (&self.shared().dir, self.active.base.0).hash(&mut hasher);
        let jitter = hasher.finish() % jitter_max_ms.unsigned_abs();
        segment_ms.saturating_sub_unsigned(jitter)
    }
}
