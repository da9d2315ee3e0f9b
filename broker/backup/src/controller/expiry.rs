//! Moves the beginning of the window, and deletes the objects that neither a point nor the metadata need any more.

use std::time::Duration;

use archive::{Sweeper, Timeline};
use machine::metadata::archive as rules;
use machine::metadata::image::Image;
use model::archive::{LogKey, ManifestRef, NamedPoint, PointRef, Window};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use super::Halt;
use super::ownership::{Ownership, is_current, kept};
use super::writer::UNLOGGED_MS_MAX;
use crate::clock;
use crate::settings::{Schedule, millis};
use crate::status::has_tiered;

/// Sweeps in each grace period.
const SWEEPS: u32 = 4;
/// A cluster with tiered partitions renews its claim before each sweep, and at least this often.
const CLAIM_INTERVAL_MAX: Duration = Duration::from_secs(60);
/// A new controller waits two intervals for its first claim, and at least this long. If it runs on a copy of the disks,
/// the original continues the chain meanwhile.
const FIRST_CLAIM_DELAY_MIN: Duration = Duration::from_secs(5);

/// The backup's schedule, and the proposed beginning of its window. `None` while the backup is off.
type Points<'a> = Option<(&'a Schedule, &'a Mutex<Option<PointRef>>)>;

struct Expiry<'a> {
    ownership: &'a Ownership<'a>,
    timeline: &'a Timeline,
    points: Points<'a>,
    sweeper: Sweeper,
    first_claim_at: Instant,
}

pub(super) async fn run(
    ownership: &Ownership<'_>,
    timeline: &Timeline,
    points: Points<'_>,
) -> Halt {
    let backups = &ownership.controller.backups;
    let (grace, mut images) = (backups.settings.grace, backups.metadata.watch());
    let interval = CLAIM_INTERVAL_MAX.min(grace / SWEEPS);
    let mut expiry = Expiry {
        ownership,
        timeline,
        points,
        sweeper: Sweeper::new(grace),
        first_claim_at: Instant::now() + FIRST_CLAIM_DELAY_MIN.max(2 * interval),
    };
    let (mut swept_at, mut sweep_fault) = (Instant::now(), None);
    loop {
        let is_due = swept_at.elapsed() >= grace / SWEEPS;
        let fault = match fault_of(Box::pin(expiry.may_delete()).await) {
            Ok(Ok(true)) if is_due => {
                swept_at = Instant::now();
                match fault_of(Box::pin(expiry.sweep()).await) {
                    Ok(swept) => sweep_fault = swept.err(),
                    Err(halt) => return halt,
                }
                None
            }
            Ok(claimed) => claimed.err(),
            Err(halt) => return halt,
        };
        let fault = fault.or_else(|| sweep_fault.clone());
        backups.observed.set_store_fault(fault);
        let has_ended = images.wait_for(|image| !is_current(image, timeline.id()));
        if timeout(interval, has_ended).await.is_ok() {
            return Halt::Superseded;
        }
    }
}

/// Separates a fault of the store, after which the loop goes on, from the other reasons to halt.
fn fault_of<T>(result: Result<T, Halt>) -> Result<Result<T, String>, Halt> {
    match result {
        Err(Halt::Store(error) | Halt::Damaged(error)) => {
            let problem = format!("expired objects are not deleted: {error}");
            tracing::warn!(problem, "the sweep of the object store has failed");
            Ok(Err(problem))
        }
        other => other.map(Ok),
    }
}

impl Expiry<'_> {
    /// Looks for a copy of the cluster. A cluster with only a backup leaves that to its points.
    async fn may_delete(&self) -> Result<bool, Halt> {
        let (ownership, timeline) = (self.ownership, self.timeline);
        let image = ownership.controller.backups.metadata.image();
        if !has_tiered(&image) {
            return self.points.map(|_| true).ok_or(Halt::Superseded);
        }
        if self.points.is_none() {
            let last = ownership.last_point(timeline).await?;
            let recorded = kept(&image, timeline)?.recorded;
            // The last controller with a backup has stopped before it logged its point.
            if let Some(last) = last.filter(|last| Some(*last) != recorded) {
                let catalog = timeline.catalog(last.number).await?;
                ownership.controller.record(&catalog).await?;
            }
        }
        if image.archive.claim.is_some() && Instant::now() < self.first_claim_at {
            return ownership.confirm_claim(timeline).await.map(|_| false);
        }
        ownership.renew_claim(timeline).await.map(|()| true)
    }

    async fn sweep(&mut self) -> Result<(), Halt> {
        let (controller, timeline) = (self.ownership.controller, self.timeline);
        let metadata = &controller.backups.metadata;
        // The image must have every publication from before this time.
        let now_ms = metadata.now_ms();
        let is_clock_ahead = clock::real_ms(now_ms) < now_ms;
        metadata.catch_up_together().await?;
        let image = metadata.image();
        let kept = kept(&image, timeline)?;
        let published: Vec<ManifestRef> = image.archive.manifests.values().copied().collect();
        let sweeper = &mut self.sweeper;
        let Some((schedule, oldest)) = self.points else {
            let manifests = image.archive.manifests.iter();
            let deleted = manifests.filter(|(log, _)| is_of_deleted_topic(&image, **log));
            let deleted: Vec<_> = deleted.map(|(log, of)| (*log, of.object)).collect();
            controller.withdraw(&deleted).await?;
            let mut last = kept.recorded;
            if let Some(last) = &mut last {
                // The sweep compares it with the times of objects, which are on the metadata's clock.
                let began_ms = timeline.upload_began_ms(last.number).await?;
                last.time_ms = began_ms.map_or(last.time_ms, |ms| ms.max(last.time_ms));
            }
            let swept = timeline.sweep_without_points(sweeper, last, &published, now_ms);
            return Ok(swept.await.map(drop)?);
        };
        // Only a window that a point has recorded is swept.
        let (Some(first), Some(last)) = (kept.window.oldest, kept.window.newest) else {
            return Ok(());
        };
        // From the newest point, so that the window does not shrink while no points are taken.
        let start = timeline.window_start(millis(schedule.window), first.number, last.number);
        let start = start.await?;
        *oldest.lock() = start;
        let mut window = needed(&image, kept);
        if is_clock_ahead {
            window.oldest = Some(on_metadata_clock(timeline, first).await?);
        }
        timeline.sweep(sweeper, &window, &published, now_ms).await?;
        Ok(())
    }
}

/// The point with a time that the metadata's clock had reached at its cut. By the point's own time, objects would
/// outlive the window by the lead of that clock.
async fn on_metadata_clock(timeline: &Timeline, point: PointRef) -> Result<PointRef, Halt> {
    let before_ms = timeline.upload_began_ms(point.number - 1).await?;
    let reached_ms = before_ms.map_or(i64::MIN, |ms| ms - UNLOGGED_MS_MAX);
    Ok(PointRef {
        time_ms: point.time_ms.max(reached_ms),
        ..point
    })
}

fn is_of_deleted_topic(image: &Image, log: LogKey) -> bool {
    matches!(log, LogKey::Partition(at) if !image.topics.contains_key(&at.topic))
}

/// The window, with the points that running restores read.
fn needed(image: &Image, timeline: &rules::Timeline) -> Window {
    let jobs = image.restore.jobs.iter();
    let reading = jobs.filter(|(_, job)| job.is_running() && job.source.timeline == timeline.id);
    let mut window = timeline.window.clone();
    window.named.extend(reading.map(|(id, job)| NamedPoint {
        name: id.to_string(),
        asked: 0,
        point: job.source.point,
        keep_until_ms: None,
    }));
    window
}
