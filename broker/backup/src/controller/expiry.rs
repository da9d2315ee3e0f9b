//! Moves the beginning of the window, and deletes the objects that no point needs any more.

use archive::{Sweeper, Timeline};
use machine::metadata::archive as rules;
use machine::metadata::image::Image;
use model::archive::{ManifestRef, NamedPoint, PointRef, Window};
use parking_lot::Mutex;
use tokio::time::sleep;

use super::{Controller, Halt};
use crate::settings::{Schedule, millis};

/// Sweeps in each grace period.
const SWEEPS: u32 = 4;

/// Proposes the window's beginning in `oldest`. Only a window that a point has recorded is swept.
pub(super) async fn run(
    controller: &Controller,
    schedule: &Schedule,
    timeline: &Timeline,
    oldest: &Mutex<Option<PointRef>>,
) -> Halt {
    let (metadata, observed) = (&controller.backups.metadata, &controller.backups.observed);
    let mut sweeper = Sweeper::new(schedule.grace);
    loop {
        sleep(schedule.grace / SWEEPS).await;
        if let Err(unavailable) = metadata.catch_up_together().await {
            return unavailable.into();
        }
        let (image, now_ms) = (metadata.image(), metadata.now_ms());
        let kept = image.archive.timeline.as_ref();
        let Some(kept) = kept.filter(|of| of.id == timeline.id() && !of.has_collided) else {
            return Halt::Superseded;
        };
        let (Some(first), Some(last)) = (kept.window.oldest, kept.window.newest) else {
            continue;
        };
        let swept = async {
            // By the newest point's time, so that the window does not shrink while no points are taken.
            let start_ms = last.time_ms.saturating_sub(millis(schedule.window));
            if start_ms > first.time_ms {
                let start = timeline.restorable_at(start_ms, first.number, last.number);
                let start = start.await?.map(|summary| summary.point);
                *oldest.lock() = start;
            }
            let published: Vec<ManifestRef> = image.archive.manifests.values().copied().collect();
            timeline
                .sweep(&mut sweeper, &needed(&image, kept), &published, now_ms)
                .await
        };
        let fault = swept.await.err();
        let fault = fault.map(|error| format!("expired objects are not deleted: {error}"));
        if let Some(problem) = &fault {
            tracing::warn!(problem, "the sweep of the object store has failed");
        }
        observed.set_store_fault(fault);
    }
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
