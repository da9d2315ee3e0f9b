//! The state of one log at a point, and how it follows from the point before.
//!
//! A log at a point is its manifest's slabs, and then its pieces in the points from [`Head::since`] on. A position is an
//! offset, a Raft index or the position of a queue's message. Ranges exclude their end.

use bytes::Bytes;
use model::archive::{LogKey, ManifestRef, PointRef};
use serde::{Deserialize, Serialize};

#[cfg(test)]
mod tests;

/// Pieces of this size are replaced by slabs.
const PIECES_BYTES: u64 = 128 << 20;
/// The least size of pieces that causes a new base.
const REWRITE_BYTES_MIN: u64 = 16 << 20;
/// Pieces are replaced after this time or this many points, so a restore reads a bounded number of points.
const PIECES_AGE_MS: i64 = 3_600_000;
const PIECES_POINTS: u64 = 720;
/// A base above this size is renewed [`LARGE_BASE_FACTOR`] times less often.
const LARGE_BASE_BYTES: u64 = 256 << 20;
const LARGE_BASE_FACTOR: u32 = 6;

/// The position of a log at a cut.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    pub log: LogKey,
    /// A restore needs nothing below.
    pub start: i64,
    pub end: i64,
    /// The leader epoch or the term of the last position. Equal ends with equal epochs mean equal logs.
    pub epoch: i64,
    /// Further state that a restore needs, such as the positions of a queue's unsettled messages. Usually a few bytes.
    pub state: Bytes,
    /// The log's manifest is a *base*, which is always written whole. Otherwise slabs are appended to it.
    pub has_base: bool,
}

/// The part of a log that a broker has uploaded for one point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Covered {
    /// The new pieces cover the log from here to the end. It is the end itself if the broker leaves all to slabs.
    pub from: i64,
    /// The pieces of the earlier points still match the log, and end at `from`.
    pub continues: bool,
    /// The published manifest matches the log.
    pub trusts_manifest: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    pub start: i64,
    pub end: i64,
    pub epoch: i64,
    pub state: Bytes,
    pub has_base: bool,
    pub manifest: Option<ManifestRef>,
    /// The pieces cover the log from here to the end.
    pub from: i64,
    /// The first point that may have such a piece. `None` if there is no piece.
    pub since: Option<PointRef>,
    /// The size of the pieces.
    pub bytes: u64,
    /// Set while the log's leader is asked for slabs.
    pub wanted: Option<Wanted>,
}

/// The log's end at the point at which slabs became due. Once they reach it, the pieces up to that point are not needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wanted {
    pub point: PointRef,
    pub end: i64,
    pub bytes: u64,
}

impl Position {
    /// A position from which a restore makes an empty log that goes on at the same offset.
    pub fn emptied(self) -> Self {
        let start = self.end;
        Self { start, ..self }
    }
}

impl Head {
    /// The head after an upload of `bytes` for `point`. `manifest` is the one in the metadata at the cut.
    pub fn after(
        before: Option<&Self>,
        position: &Position,
        manifest: Option<ManifestRef>,
        (covered, bytes): (Covered, u64),
        point: PointRef,
    ) -> Self {
        let mut head = Self {
            start: position.start,
            end: position.end,
            epoch: position.epoch,
            state: position.state.clone(),
            has_base: position.has_base,
            manifest: manifest.filter(|_| covered.trusts_manifest),
            from: covered.from,
            since: (bytes > 0).then_some(point),
            bytes,
            wanted: None,
        };
        let is_joined = |before: &&Self| covered.continues && covered.from <= before.end;
        let joined = before.filter(is_joined);
        if let Some(before) = joined.filter(|before| head.floor() < before.end) {
            head.from = before.from;
            head.since = before.since.or(head.since);
            head.bytes += before.bytes;
            head.wanted = before.wanted;
        }
        head.reviewed(point)
    }

    /// The head at `point` of a log of which nothing had to be uploaded.
    pub fn unchanged(&self, position: &Position, point: PointRef) -> Self {
        let covered = Covered {
            from: self.end,
            continues: true,
            trusts_manifest: true,
        };
        Self::after(Some(self), position, self.manifest, (covered, 0), point)
    }

    /// Whether the log's leader has to be asked for an upload.
    pub fn differs(&self, position: &Position, manifest: Option<ManifestRef>) -> bool {
        (self.end, self.epoch, self.manifest) != (position.end, position.epoch, manifest)
            || self.has_base != position.has_base
    }

    /// Whether the store has all of the log.
    pub fn is_complete(&self) -> bool {
        self.from <= self.floor()
    }

    /// The manifest, if a restore reads it.
    pub fn base(&self) -> Option<ManifestRef> {
        let is_needed =
            |manifest: &ManifestRef| self.from > self.start && manifest.end > self.start;
        self.manifest.filter(is_needed)
    }

    /// The manifest, if it has the log's first record and no record from after the point.
    pub fn prefix(&self) -> Option<ManifestRef> {
        let fits =
            |of: &ManifestRef| (of.start..of.end).contains(&self.start) && of.end <= self.end;
        self.manifest.filter(|of| fits(of) && !self.has_base)
    }

    /// The head of a tiered partition. A restore leaves its slabs in the store, so no piece replaces them.
    pub fn tiered(self) -> Self {
        let from = self.prefix().map_or(self.from, |of| of.end.max(self.from));
        Self { from, ..self }
    }

    /// The end of the part that needs no piece. Slabs that begin behind the start replace nothing.
    fn floor(&self) -> i64 {
        let manifest = self.manifest.filter(|of| of.start <= self.start);
        manifest.map_or(self.start, |of| of.end.max(self.start))
    }

    /// Drops the pieces that slabs have replaced, and asks for slabs when they are due.
    fn reviewed(mut self, point: PointRef) -> Self {
        if let Some(wanted) = self.wanted.filter(|wanted| wanted.end <= self.floor()) {
            self.from = wanted.end;
            self.bytes = self.bytes.saturating_sub(wanted.bytes);
            let next = PointRef {
                number: wanted.point.number + 1,
                ..wanted.point
            };
            // `since` never goes back, because the points before it may be deleted.
            self.since = self.since.max(Some(next)).filter(|_| self.bytes > 0);
            self.wanted = None;
        }
        if self.wanted.is_none() && self.is_due(point) {
            self.wanted = Some(Wanted {
                point,
                end: self.end,
                bytes: self.bytes,
            });
        }
        self
    }

    fn is_due(&self, point: PointRef) -> bool {
        let base_bytes = self.manifest.filter(|_| self.has_base).map(|of| of.bytes);
        let bytes_max = if self.has_base {
            REWRITE_BYTES_MIN.max(2 * base_bytes.unwrap_or(0))
        } else {
            PIECES_BYTES
        };
        let is_large = base_bytes.is_some_and(|bytes| bytes > LARGE_BASE_BYTES);
        let factor = if is_large { LARGE_BASE_FACTOR } else { 1 };
        let is_old = |since: PointRef| {
            point.time_ms - since.time_ms >= PIECES_AGE_MS * i64::from(factor)
                || point.number.saturating_sub(since.number) >= PIECES_POINTS * u64::from(factor)
        };
        !self.is_complete() || self.bytes >= bytes_max || self.since.is_some_and(is_old)
    }
}
