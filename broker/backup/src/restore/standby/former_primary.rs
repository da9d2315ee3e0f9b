//! Notices that the former primary still takes points after a fail-over. Both clusters may then acknowledge writes.

use std::sync::Arc;
use std::time::Duration;

use archive::Store;
use broker_metadata::TermEnd;
use machine::metadata::image::Image;
use machine::metadata::restore::Source;
use tokio::time::{Instant, sleep};

use super::super::trouble::{Trouble, pause};
use super::super::{Restores, Settings, contents, view};

/// Without a new point for this long, the former primary counts as stopped.
const QUIET: Duration = Duration::from_secs(300);

/// The point at which the cluster failed over, while the keys still name its store.
pub(in crate::restore) fn left_at<'a>(image: &'a Image, settings: &Settings) -> Option<&'a Source> {
    image.restore.taken_over.filter(|of| !of.is_lossless)?;
    let attempt = image.restore.cluster.as_ref()?;
    (attempt.store == settings.store()).then_some(&attempt.source)
}

/// It is idle while another broker is the controller.
pub(in crate::restore) async fn run(restores: &Restores, settings: &Settings) {
    let metadata = &restores.0.metadata;
    let source = left_at(&metadata.image(), settings).cloned();
    let (Some(source), Ok(store)) = (source, settings.open_store()) else {
        return;
    };
    while metadata
        .while_controller(Box::pin(watch(restores, &store, &source)))
        .await
        == TermEnd::Deposed
    {
        restores
            .0
            .reporter
            .edit(|report| report.former_primary = None);
    }
}

async fn watch(restores: &Restores, store: &Store, source: &Source) {
    let (mut known, mut alive) = (None, None);
    for looks in 0..u32::MAX {
        // The store may have been lost with the primary.
        match look(store, source, &mut known).await {
            Ok(Some(Growth::Serving { time_ms })) => alive = Some((Instant::now(), time_ms)),
            Ok(Some(Growth::HandedOver)) => alive = None,
            Ok(None) | Err(_) => {}
        }
        alive.take_if(|(seen, _)| seen.elapsed() >= QUIET);
        let problem = alive.map(|(_, time_ms)| format!(
            "the former primary '{}' has taken points since the fail-over, the last at {}, so both clusters may accept writes; stop it, or run `millrace restore hand-over` there",
            source.cluster_id,
            view::time(time_ms)
        ));
        restores.0.reporter.edit(|report| {
            if let Some(problem) = problem.as_ref().filter(|_| report.former_primary.is_none()) {
                tracing::error!("{problem}");
            }
            report.former_primary = problem;
        });
        sleep(pause(looks / 4)).await;
    }
}

enum Growth {
    Serving { time_ms: i64 },
    HandedOver,
}

/// The first look only sets `known`, because the primary may have taken points that the standby had not applied.
async fn look(
    store: &Store,
    source: &Source,
    known: &mut Option<u64>,
) -> Result<Option<Growth>, Trouble> {
    let timeline = store.timeline(source.timeline);
    let newest = timeline
        .newest(known.unwrap_or(source.point.number))
        .await?;
    let Some(point) = newest
        .filter(archive::Summary::is_restorable)
        .map(|of| of.point)
    else {
        return Ok(None);
    };
    if known
        .replace(point.number)
        .is_none_or(|before| before >= point.number)
    {
        return Ok(None);
    }
    let catalog = Arc::new(timeline.catalog(point.number).await?);
    Ok(Some(
        match contents::image(store, &catalog).await?.is_handing_over() {
            true => Growth::HandedOver,
            false => Growth::Serving {
                time_ms: point.time_ms,
            },
        },
    ))
}
