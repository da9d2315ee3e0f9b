//! The times of points across outages and steps of the clock.
//!
//! A point has the time of the controller's clock, which may have been wrong. A *break* marks a point whose time does not
//! continue that of the point before it. Times rise within each *stretch* between two breaks, so each can be searched.

use std::ops::RangeInclusive;

use bytes::Bytes;
use model::archive::PointRef;
use object_store::path::Path;

use crate::error::apart;
use crate::upload::DEADLINE_MS;
use crate::{Error, Summary, Timeline};

#[cfg(test)]
mod tests;

/// Of the stretches that have a time, a later one is preferred unless its point is so much further from that time.
const PREFERENCE_MS: i64 = 60_000;

/// The most that the time before a break counts towards a window. A window thus has at most 100 such periods.
pub fn break_ms_max(window_ms: i64) -> i64 {
    window_ms / 100
}

impl Timeline {
    /// It comes before the point is written. A mark at a point that is no break changes no result.
    pub async fn mark_break(&self, number: u64) -> Result<(), Error> {
        let path = Path::from(format!("{}/breaks/{number:020}", self.id));
        self.store.bucket.put(&path, Bytes::new()).await
    }

    /// The restorable point at which a window of that length begins. Its time is lowered if later points have earlier times.
    ///
    /// The length is added up from the stretches, so that it does not depend on which of them has the right time.
    pub async fn window_start(
        &self,
        window_ms: i64,
        oldest: u64,
        newest: u64,
    ) -> Result<Option<PointRef>, Error> {
        // The first times of the later stretches, the newest first.
        let mut later_ms: Vec<i64> = Vec::new();
        let (mut left_ms, mut found) = (window_ms, None);
        for stretch in self.stretches(oldest, newest).await?.into_iter().rev() {
            let first_ms = self.first_readable_ms(stretch.clone()).await?;
            let last_ms = self.first_readable_ms(stretch.clone().rev()).await?;
            let Some((first_ms, last_ms)) = first_ms.zip(last_ms) else {
                continue;
            };
            let pause_ms = later_ms.last().map_or(0, |next_ms| next_ms - last_ms);
            left_ms = (left_ms - pause_ms.clamp(0, break_ms_max(window_ms))).max(0);
            let (low, high) = stretch.into_inner();
            if last_ms - first_ms >= left_ms {
                found = self.last_until(last_ms - left_ms, low, high).await?;
                break;
            }
            if low == oldest {
                found = apart(self.summary(oldest).await)?.ok();
                break;
            }
            left_ms -= last_ms - first_ms;
            later_ms.push(first_ms);
        }
        let start = self.restorable_from(found, oldest).await?;
        Ok(start.map(|Summary { mut point, .. }| {
            if later_ms.first().is_some_and(|ms| *ms < point.time_ms) {
                point.time_ms = later_ms.into_iter().fold(point.time_ms, i64::min);
            }
            point
        }))
    }

    /// The time on the clock of the deadlines at which the point's uploads began. `None` if the point does not tell.
    pub async fn upload_began_ms(&self, number: u64) -> Result<Option<i64>, Error> {
        let point = apart(self.point(number).await)?.ok();
        let parcels = point.into_iter().flat_map(|point| point.body.parcels);
        let began = parcels.map(|parcel| parcel.object.deadline_ms - DEADLINE_MS);
        Ok(began.min())
    }

    /// The last point at or before the time, from the stretch that comes nearest to it.
    pub(crate) async fn nearest_until(
        &self,
        time_ms: i64,
        oldest: u64,
        newest: u64,
    ) -> Result<Option<Summary>, Error> {
        let distance_ms = |summary: &Summary| time_ms.saturating_sub(summary.point.time_ms);
        let (mut nearest, mut doubt) = (None::<Summary>, None);
        for stretch in self.stretches(oldest, newest).await?.into_iter().rev() {
            let (low, high) = stretch.into_inner();
            match apart(self.last_until(time_ms, low, high).await)? {
                // A dry run names its point by the exact time.
                Ok(Some(found)) if distance_ms(&found) == 0 => return Ok(Some(found)),
                Ok(Some(found)) => {
                    let bound_ms = distance_ms(&found).saturating_add(PREFERENCE_MS);
                    let later = nearest.filter(|later| distance_ms(later) <= bound_ms);
                    nearest = later.or(Some(found));
                }
                Ok(None) => {}
                Err(damage) => doubt = doubt.or(Some(damage)),
            }
        }
        let is_near = |found: &Summary| distance_ms(found) <= PREFERENCE_MS;
        match doubt {
            Some(damage) if !nearest.as_ref().is_some_and(is_near) => Err(damage),
            _ => Ok(nearest),
        }
    }

    /// The numbers from `oldest` to `newest`, split at the breaks.
    async fn stretches(&self, oldest: u64, newest: u64) -> Result<Vec<RangeInclusive<u64>>, Error> {
        let mut firsts = vec![oldest];
        let each = |name: &str, _| {
            let is_within = |number: &u64| oldest < *number && *number <= newest;
            firsts.extend(name.parse().ok().filter(is_within));
        };
        let folder = Path::from(format!("{}/breaks", self.id));
        self.store.bucket.list(&folder, None, each).await?;
        firsts.sort_unstable();
        firsts.dedup();
        let lasts = firsts.iter().skip(1).map(|next| next - 1).chain([newest]);
        let ends = firsts.iter().zip(lasts);
        Ok(ends.map(|(first, last)| *first..=last).collect())
    }

    async fn first_readable_ms(
        &self,
        numbers: impl Iterator<Item = u64> + Send,
    ) -> Result<Option<i64>, Error> {
        for number in numbers {
            if let Ok(summary) = apart(self.summary(number).await)? {
                return Ok(Some(summary.point.time_ms));
            }
        }
        Ok(None)
    }
}
