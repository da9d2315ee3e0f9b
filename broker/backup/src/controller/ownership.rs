//! One controller's ownership of the timeline: it acquires the timeline, and makes sure that no copy of the cluster uses it.

use std::sync::Arc;

use archive::{Summary, Timeline};
use machine::metadata::archive::{self as rules, Request};
use machine::metadata::image::Image;
use model::archive::{Claim, PointRef};
use parking_lot::Mutex;
use uuid::Uuid;

use super::{Controller, Halt};

pub(super) struct Ownership<'a> {
    pub(super) controller: &'a Controller,
    /// The writer of this controller's points.
    pub(super) token: Uuid,
    /// The last claim that this controller has added to the chain.
    claimed: Mutex<Option<Claim>>,
}

/// Whether the cluster may still write to this timeline.
pub(super) fn is_current(image: &Image, id: Uuid) -> bool {
    let timeline = image.archive.timeline.as_ref();
    timeline
        .is_some_and(|of| (of.id, of.recoveries, of.has_collided) == (id, image.recoveries, false))
}

/// Whether the store's newest point is from this cluster, and not from a copy of its disks.
///
/// A writer records each point before it writes the next. So the store is at most one point ahead of the metadata.
fn is_own(timeline: &rules::Timeline, newest: &Summary) -> bool {
    let recorded = timeline.recorded.map_or(0, |point| point.number);
    timeline.recorded == Some(newest.point)
        || (newest.point.number == recorded + 1 && timeline.writers.contains(&newest.writer))
}

impl<'a> Ownership<'a> {
    pub(super) fn new(controller: &'a Controller) -> Self {
        Self {
            controller,
            token: Uuid::new_v4(),
            claimed: Mutex::default(),
        }
    }

    /// Probes the store, and begins a timeline if the cluster has none there.
    pub(super) async fn acquire(&self) -> Result<Timeline, Halt> {
        let (store, fresh) = (&self.controller.store, Uuid::new_v4());
        let id = |image: Arc<Image>| image.archive.timeline.as_ref().map(|of| of.id);
        let probed = store.probe(id(self.image()).unwrap_or(fresh));
        probed.await.map_err(Halt::Store)?;
        let begin = Request::Begin {
            writer: self.token,
            store: store.identity().to_owned(),
            fresh,
        };
        self.controller.submit(begin).await?;
        Ok(store.timeline(id(self.image()).ok_or(Halt::Superseded)?))
    }

    /// The timeline's last point, which the store may have lost. A point of another cluster ends the ownership.
    pub(super) async fn last_point(&self, timeline: &Timeline) -> Result<Option<PointRef>, Halt> {
        let image = self.image();
        let kept = kept(&image, timeline)?;
        let recorded = kept.recorded.map_or(0, |point| point.number);
        let newest = match timeline.newest(recorded).await {
            // The metadata show that the points up to the recorded one are this cluster's.
            Err(error)
                if error.is_damage()
                    && timeline.newest_number(recorded).await? <= Some(recorded) =>
            {
                None
            }
            newest => newest?,
        };
        match newest.filter(|newest| newest.point.number >= recorded) {
            Some(newest) if is_own(kept, &newest) => Ok(Some(newest.point)),
            Some(_) => Err(self.collide(timeline, &image).await?),
            None => Ok(kept.recorded),
        }
    }

    /// Makes sure that the store has the logged claim, and no later one.
    pub(super) async fn confirm_claim(&self, timeline: &Timeline) -> Result<Option<Claim>, Halt> {
        let image = self.image();
        let logged = image.archive.claim_to(timeline.id());
        match logged {
            Some(claim) if !timeline.claim(claim).await? => {
                Err(self.collide(timeline, &image).await?)
            }
            _ => Ok(logged),
        }
    }

    /// Logs the next claim and writes it. Of two clusters with the same metadata, only one succeeds.
    pub(super) async fn renew_claim(&self, timeline: &Timeline) -> Result<(), Halt> {
        let mut before = self.image().archive.claim_to(timeline.id());
        let claimed = *self.claimed.lock();
        if before != claimed {
            before = self.confirm_claim(timeline).await?;
        }
        let claim = Claim {
            timeline: timeline.id(),
            number: before.map_or(1, |of| of.number + 1),
            token: Uuid::new_v4(),
        };
        self.controller.submit(Request::Claim { claim }).await?;
        if self.confirm_claim(timeline).await? != Some(claim) {
            return Err(Halt::Superseded);
        }
        *self.claimed.lock() = Some(claim);
        Ok(())
    }

    /// The store has a point or a claim that `seen` does not explain.
    ///
    /// A controller that has held the chain may be the original, and the other cluster must not delete its slabs. So it
    /// disputes the timeline, which stops both.
    async fn collide(&self, timeline: &Timeline, seen: &Image) -> Result<Halt, Halt> {
        self.controller.backups.metadata.catch_up_together().await?;
        let (id, now) = (timeline.id(), self.image());
        // A later controller of this cluster may have written it.
        let (before, after) = (kept(seen, timeline)?, kept(&now, timeline)?);
        if (before, seen.archive.claim) != (after, now.archive.claim) {
            return Ok(Halt::Superseded);
        }
        tracing::error!(timeline = %id, "a copy of this cluster writes to its timeline, so uploads and deletions stop");
        let claimed = *self.claimed.lock();
        if claimed.is_some_and(|claim| claim.timeline == id) {
            timeline.dispute().await?;
        }
        let collide = Request::Collide { timeline: id };
        self.controller.submit(collide).await?;
        Ok(Halt::Superseded)
    }

    fn image(&self) -> Arc<Image> {
        self.controller.backups.metadata.image()
    }
}

/// The record of the timeline in the metadata.
pub(super) fn kept<'a>(image: &'a Image, timeline: &Timeline) -> Result<&'a rules::Timeline, Halt> {
    let kept = image.archive.timeline.as_deref();
    let kept = kept.filter(|_| is_current(image, timeline.id()));
    kept.ok_or(Halt::Superseded)
}

#[cfg(test)]
mod tests {
    use model::archive::Window;

    use super::*;

    #[test]
    fn only_the_recorded_point_and_the_next_of_a_known_writer_are_own() {
        let point = |number| PointRef { number, time_ms: 0 };
        let (known, other) = (Uuid::from_u128(1), Uuid::from_u128(2));
        let timeline = rules::Timeline {
            id: Uuid::nil(),
            store: String::new(),
            began_ms: 0,
            recoveries: 0,
            writers: vec![known],
            recorded: Some(point(5)),
            window: Window::default(),
            has_collided: false,
        };
        let cases = [
            (5, other, true),
            (6, known, true),
            (6, other, false),
            (7, known, false),
        ];
        for (number, writer, expected) in cases {
            let newest = Summary {
                timeline: Uuid::nil(),
                cluster_id: String::new(),
                point: point(number),
                writer,
                level: 10,
                checkpoint: 1,
                first_needed: 1,
                incomplete: 0,
                behind: 0,
            };
            assert_eq!(is_own(&timeline, &newest), expected, "{number} by {writer}");
        }
    }
}
