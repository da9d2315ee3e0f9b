//! One controller's points in one timeline.

use std::time::Duration;

use archive::{Catalog, Summary, Timeline, Written};
use machine::metadata::archive::{self as rules, Request};
use machine::metadata::image::Image;
use model::archive::PointRef;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout_at};
use uuid::Uuid;

use super::attempt::Attempt;
use super::draft::{Author, Draft};
use super::lateness::Lateness;
use super::{Controller, Halt};
use crate::settings::Schedule;

/// For this long the controller tries for a whole point, before it accepts one with further logs that are behind.
/// An election or a broker's restart takes less.
const PATIENCE: Duration = Duration::from_secs(15);
/// The pause after an attempt without a restorable point doubles between these.
const RETRY: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(2));
/// A point that is not whole is followed this soon, however long the interval is.
const UNFINISHED_INTERVAL: Duration = Duration::from_secs(10);
const WITHDRAWALS_MAX: usize = 1_000;

pub(super) struct Writer<'a> {
    controller: &'a Controller,
    schedule: &'a Schedule,
    pub(super) timeline: Timeline,
    token: Uuid,
    /// The last point.
    catalog: Option<Catalog>,
    /// The heads in the points since the last checkpoint.
    changed_heads: usize,
    /// The index of the metadata at the last cut.
    cut_index: u64,
    lateness: Lateness,
}

/// How far the tries for one point have come.
#[derive(Clone, Copy)]
struct Tries {
    is_patient: bool,
    hold: Duration,
}

enum Tried {
    Written,
    Again,
}

/// Whether the store's newest point is from this cluster, and not from a copy of its disks.
///
/// A writer records each point before it writes the next. So the store is at most one point ahead of the metadata.
fn is_own(timeline: &rules::Timeline, newest: &Summary) -> bool {
    let recorded = timeline.recorded.map_or(0, |point| point.number);
    timeline.recorded == Some(newest.point)
        || (newest.point.number == recorded + 1 && timeline.writers.contains(&newest.writer))
}

impl<'a> Writer<'a> {
    pub(super) async fn begin(
        controller: &'a Controller,
        schedule: &'a Schedule,
        token: Uuid,
    ) -> Result<Self, Halt> {
        let (metadata, store) = (&controller.backups.metadata, &controller.store);
        let fresh = Uuid::new_v4();
        let known = metadata.image().archive.timeline.clone();
        store
            .probe(known.map_or(fresh, |of| of.id))
            .await
            .map_err(Halt::Store)?;
        let begin = Request::Begin {
            writer: token,
            store: store.identity().to_owned(),
            fresh,
        };
        controller.submit(begin).await?;
        let kept = metadata.image().archive.timeline.clone();
        let kept = kept.filter(|of| !of.has_collided).ok_or(Halt::Superseded)?;
        let timeline = store.timeline(kept.id);
        let recorded = kept.recorded.map_or(0, |point| point.number);
        let newest = timeline.newest(recorded).await?;
        let newest = newest.filter(|newest| newest.point.number >= recorded);
        if newest.as_ref().is_some_and(|newest| !is_own(&kept, newest)) {
            tracing::error!(timeline = %kept.id, "a copy of this cluster writes to its timeline, so the backup stops");
            let collide = Request::Collide { timeline: kept.id };
            controller.submit(collide).await?;
            return Err(Halt::Superseded);
        }
        let catalog = match newest.map_or(recorded, |newest| newest.point.number) {
            0 => None,
            number => Some(timeline.catalog(number).await?),
        };
        let writer = Self {
            controller,
            schedule,
            timeline,
            token,
            changed_heads: 0,
            cut_index: 0,
            lateness: Lateness::default(),
            catalog,
        };
        writer.record().await?;
        controller.backups.observed.set_store_fault(None);
        Ok(writer)
    }

    /// `oldest` is where the window should begin.
    pub(super) async fn run(&mut self, oldest: &Mutex<Option<PointRef>>) -> Halt {
        let mut images = self.controller.backups.metadata.watch();
        loop {
            let began = Instant::now();
            let oldest = *oldest.lock();
            if let Err(halt) = self.take_point(oldest).await {
                return halt;
            }
            let is_whole = self
                .catalog
                .as_ref()
                .is_some_and(|of| of.summary.is_whole());
            let sooner = self.schedule.interval.min(UNFINISHED_INTERVAL);
            let due = began
                + if is_whole {
                    self.schedule.interval
                } else {
                    sooner
                };
            let is_asked = |image: &Image| {
                let mut backups = image.archive.backups.values();
                !self.is_current(image) || backups.any(|backup| backup.asked > self.cut_index)
            };
            drop(timeout_at(due, images.wait_for(|image| is_asked(image))).await);
        }
    }

    fn is_current(&self, image: &Image) -> bool {
        let timeline = image.archive.timeline.as_ref();
        timeline.is_some_and(|of| {
            (of.id, of.recoveries, of.has_collided) == (self.timeline.id(), image.recoveries, false)
        })
    }

    async fn take_point(&mut self, oldest: Option<PointRef>) -> Result<(), Halt> {
        if let Some(catalog) = &self.catalog {
            // Without this, points on top of an emptied bucket would look like a backup.
            self.timeline.summary(catalog.summary.first_needed).await?;
        }
        let (began, mut pause) = (Instant::now(), RETRY.0);
        loop {
            if !self.is_current(&self.controller.backups.metadata.image()) {
                return Err(Halt::Superseded);
            }
            let tries = Tries {
                is_patient: began.elapsed() < PATIENCE,
                hold: self.lateness.hold(self.schedule.hold),
            };
            let mut attempt = Attempt::new(self.controller);
            let tried = self.try_point(&mut attempt, tries, oldest).await;
            self.lateness.note(attempt.was_late());
            let problem = attempt.end().await;
            let observed = &self.controller.backups.observed;
            if let Tried::Written = tried? {
                observed.set_written(problem);
                return Ok(());
            }
            if problem.is_some() && pause == RETRY.1 {
                observed.set_problem(problem);
            }
            sleep(pause).await;
            pause = (pause * 2).min(RETRY.1);
        }
    }

    async fn try_point(
        &mut self,
        attempt: &mut Attempt<'_>,
        tries: Tries,
        oldest: Option<PointRef>,
    ) -> Result<Tried, Halt> {
        let cut = attempt.cut(tries.hold).await;
        let Some(cut) = cut else {
            return Ok(Tried::Again);
        };
        self.cut_index = cut.image.index;
        let mut draft = Draft::new(self.catalog.as_ref(), cut, self.schedule);
        if tries.is_patient && draft.has_fallen_behind() {
            return Ok(Tried::Again);
        }
        let (timeline, now_ms) = (self.timeline.id(), draft.point().time_ms);
        for uploaded in attempt.upload(timeline, now_ms, draft.tasks()).await {
            draft.add(uploaded);
        }
        if !draft.has_metadata() {
            return Ok(Tried::Again);
        }
        // The uploads are kept in any case.
        let is_restorable = !(tries.is_patient && draft.has_fallen_behind());
        let author = Author {
            timeline,
            cluster_id: &self.controller.cluster_id,
            writer: self.token,
            oldest,
            changed_heads: self.changed_heads,
            is_restorable,
        };
        let finished = draft.finish(&author);
        if let Written::Taken(_) = self.timeline.write(&finished.point).await? {
            return Err(Halt::Superseded);
        }
        let summary = &finished.point.summary;
        let is_checkpoint = summary.checkpoint == summary.point.number;
        let changed = self.changed_heads + finished.point.body.heads.len();
        self.changed_heads = if is_checkpoint { 0 } else { changed };
        self.catalog = Some(Catalog::of(self.catalog.take(), finished.point));
        attempt.set_outcomes(finished.outcomes);
        self.record().await?;
        for manifests in finished.withdrawn.chunks(WITHDRAWALS_MAX) {
            let manifests = manifests.to_vec();
            self.controller
                .submit(Request::Withdraw { manifests })
                .await?;
        }
        Ok(if is_restorable {
            Tried::Written
        } else {
            Tried::Again
        })
    }

    async fn record(&self) -> Result<(), Halt> {
        let Some(catalog) = &self.catalog else {
            return Ok(());
        };
        self.controller.backups.observed.set_point(catalog);
        let record = Request::Record {
            timeline: self.timeline.id(),
            point: catalog.summary.point,
            window: catalog.window.clone(),
        };
        self.controller.submit(record).await
    }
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
