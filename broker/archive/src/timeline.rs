//! The numbered points of one cluster.

use std::ops::RangeInclusive;

use bytes::Bytes;
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use object_store::path::Path;
use uuid::Uuid;

use crate::bucket::Modified;
use crate::error::apart;
use crate::frame::{self, OBJECT_BYTES_MAX};
use crate::read::ahead;
use crate::{Catalog, Error, Parcels, Point, Slabs, Store, Summary};

/// A point's summary lies within so many bytes.
const SUMMARY_BYTES_MAX: usize = 4_096;
const POINTS_AHEAD: usize = 8;
const SUMMARIES_AHEAD: usize = 16;

#[derive(Clone, Debug)]
pub struct Timeline {
    pub(crate) store: Store,
    pub(crate) id: Uuid,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Written {
    Created,
    /// The store has another point of that number.
    Taken(Summary),
}

impl Timeline {
    pub fn id(&self) -> Uuid {
        self.id
    }

    /// The point with the highest number. `known` is a number that probably exists, or 0.
    pub async fn newest(&self, known: u64) -> Result<Option<Summary>, Error> {
        match self.newest_number(known).await? {
            Some(number) => self.summary(number).await.map(Some),
            None => Ok(None),
        }
    }

    pub async fn summary(&self, number: u64) -> Result<Summary, Error> {
        let (path, range) = (self.path(number), 0..SUMMARY_BYTES_MAX as u64);
        let bytes = self.store.bucket.get(&path, range).await?;
        self.take_summary(number, &mut &bytes[..])
    }

    /// As [`Self::summary`], for a point that may not be written yet.
    pub async fn find(&self, number: u64) -> Result<Option<Summary>, Error> {
        let (path, range) = (self.path(number), 0..SUMMARY_BYTES_MAX as u64);
        let bytes = self.store.bucket.find(&path, range).await?;
        let summary = bytes.map(|bytes| self.take_summary(number, &mut &bytes[..]));
        summary.transpose()
    }

    /// One result for each number, in order.
    pub fn summaries(
        &self,
        numbers: impl Iterator<Item = u64> + Send + 'static,
    ) -> BoxStream<'static, Result<Summary, Error>> {
        let this = self.clone();
        let read = move |number| {
            let this = this.clone();
            async move { this.summary(number).await }
        };
        ahead(stream::iter(numbers).map(Ok), SUMMARIES_AHEAD, read)
    }

    pub async fn catalog(&self, number: u64) -> Result<Catalog, Error> {
        self.catalog_after(None, number).await
    }

    /// As [`Self::catalog`]. It reads only the points behind `known`, if that is an earlier point with the same checkpoint.
    pub async fn catalog_after(
        &self,
        known: Option<Catalog>,
        number: u64,
    ) -> Result<Catalog, Error> {
        let last = self.point(number).await?;
        let mut catalog = known.filter(|Catalog { summary, .. }| {
            (summary.timeline, summary.checkpoint) == (self.id, last.summary.checkpoint)
                && summary.point.number < number
        });
        let first = catalog.as_ref().map(|of| of.summary.point.number + 1);
        let mut earlier = self.points(first.unwrap_or(last.summary.checkpoint)..=number - 1);
        while let Some(point) = earlier.try_next().await? {
            if point.summary.checkpoint != last.summary.checkpoint {
                let path = self.path(point.summary.point.number);
                return Err(Error::damaged(
                    &path,
                    "a later point does not follow from it",
                ));
            }
            catalog = Some(Catalog::of(catalog, point));
        }
        Ok(Catalog::of(catalog, last))
    }

    /// Writes the point if its number is free. The same point may be written again.
    pub async fn write(&self, point: &Point) -> Result<Written, Error> {
        let number = point.summary.point.number;
        let summary = frame::encode(&point.summary, Vec::new())?;
        if summary.len() > SUMMARY_BYTES_MAX {
            let text = "the cluster's id is too long for a backup: use one of at most 1,000 bytes";
            return Err(Error::new(text));
        }
        let bytes = Bytes::from(frame::encode(&point.body, summary)?);
        let (bucket, path) = (&self.store.bucket, self.path(number));
        let created = bucket.create(&path, bytes.clone()).await;
        if created == Ok(true) {
            return Ok(Written::Created);
        }
        // A write may have landed although it failed, and a retry is then refused because of it.
        match bucket.find(&path, 0..OBJECT_BYTES_MAX).await {
            Ok(Some(stored)) if stored == bytes => Ok(Written::Created),
            Ok(Some(stored)) => self.take_summary(number, &mut &stored[..]).map(Written::Taken),
            Ok(None) => Err(bucket.still_failing(created.err().unwrap_or_else(|| {
                Error::new(format!(
                    "the object store refuses {path} as existing, but does not have it: check that only one cluster writes there"
                ))
            }))),
            Err(error) => Err(created.err().unwrap_or(error)),
        }
    }

    /// The newest restorable point at or before the time, not below `oldest`.
    pub async fn restorable_at(
        &self,
        time_ms: i64,
        oldest: u64,
        newest: u64,
    ) -> Result<Option<Summary>, Error> {
        let oldest = oldest.max(1);
        let found = self.nearest_until(time_ms, oldest, newest).await?;
        self.restorable_from(found, oldest).await
    }

    /// `found`, or the newest restorable point before it.
    pub(crate) async fn restorable_from(
        &self,
        found: Option<Summary>,
        oldest: u64,
    ) -> Result<Option<Summary>, Error> {
        let Some(found) = found else {
            return Ok(None);
        };
        if found.is_restorable() {
            return Ok(Some(found));
        }
        let mut earlier = self.summaries((oldest..found.point.number).rev());
        while let Some(summary) = earlier.try_next().await? {
            if summary.is_restorable() {
                return Ok(Some(summary));
            }
        }
        Ok(None)
    }

    pub fn parcels(&self, now_ms: i64) -> Parcels {
        Parcels::new(self.clone(), now_ms)
    }

    pub fn slabs(&self, now_ms: i64) -> Slabs {
        Slabs::new(self.clone(), now_ms)
    }

    pub async fn point(&self, number: u64) -> Result<Point, Error> {
        let path = self.path(number);
        let bytes = self.store.bucket.get(&path, 0..OBJECT_BYTES_MAX).await?;
        let mut rest = &bytes[..];
        let summary = self.take_summary(number, &mut rest)?;
        let body = frame::decode(rest, &path)?;
        Ok(Point { summary, body })
    }

    /// One result for each number, in order.
    pub(crate) fn points(
        &self,
        numbers: RangeInclusive<u64>,
    ) -> BoxStream<'static, Result<Point, Error>> {
        let this = self.clone();
        let read = move |number| {
            let this = this.clone();
            async move { this.point(number).await }
        };
        ahead(stream::iter(numbers).map(Ok), POINTS_AHEAD, read)
    }

    /// It lists, because a search by numbers would take a missing point for the end.
    pub async fn newest_number(&self, known: u64) -> Result<Option<u64>, Error> {
        let mut newest = None;
        if known > 1 {
            let note = |number, _| newest = newest.max(Some(number));
            self.list_points(Some(known - 1), note).await?;
        }
        if newest.is_none() {
            let note = |number, _| newest = newest.max(Some(number));
            self.list_points(None, note).await?;
        }
        Ok(newest)
    }

    pub(crate) async fn list_points(
        &self,
        after: Option<u64>,
        mut each: impl FnMut(u64, Modified) + Send,
    ) -> Result<(), Error> {
        let folder = Path::from(format!("{}/points", self.id));
        let after = after.map(|number| self.path(number));
        let each = |name: &str, modified| {
            let is_exact = |number: &u64| format!("{number:020}") == name;
            if let Some(number) = name.parse().ok().filter(is_exact) {
                each(number, modified);
            }
        };
        self.store.bucket.list(&folder, after.as_ref(), each).await
    }

    pub(crate) fn path(&self, number: u64) -> Path {
        Path::from(format!("{}/points/{number:020}", self.id))
    }

    fn take_summary(&self, number: u64, bytes: &mut &[u8]) -> Result<Summary, Error> {
        let path = self.path(number);
        let summary: Summary = frame::take(bytes, &path)?;
        let is_in_place = (summary.timeline, summary.point.number) == (self.id, number);
        if !is_in_place || !(1..=number).contains(&summary.checkpoint) {
            return Err(Error::damaged(&path, "it is another point"));
        }
        Ok(summary)
    }

    /// A binary search of one stretch for the last point at or before the time. A damaged point fails it only if it could be the answer.
    pub(crate) async fn last_until(
        &self,
        time_ms: i64,
        oldest: u64,
        newest: u64,
    ) -> Result<Option<Summary>, Error> {
        let (mut low, mut high) = (oldest, newest.saturating_add(1));
        // `found` is the point below `low`, and `doubt` is the damage of the point `high`.
        let (mut found, mut doubt) = (None, None);
        while low < high {
            let middle = low + (high - low) / 2;
            let (mut readable, mut damage) = (None, None);
            for number in middle..high {
                match apart(self.summary(number).await)? {
                    Ok(summary) => {
                        readable = Some(summary);
                        break;
                    }
                    Err(error) => damage = damage.or(Some(error)),
                }
            }
            match readable.filter(|summary| summary.point.time_ms <= time_ms) {
                Some(summary) => (low, found) = (summary.point.number + 1, Some(summary)),
                None => (high, doubt) = (middle, damage),
            }
        }
        // No later point has the time of this one, unless the clock stood still.
        let is_exact = |found: &Summary| found.point.time_ms == time_ms;
        match doubt {
            Some(damage) if !found.as_ref().is_some_and(is_exact) => Err(damage),
            _ => Ok(found),
        }
    }
}
