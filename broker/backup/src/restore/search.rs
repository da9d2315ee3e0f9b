//! Looks for the point that a refused job could have used, so that the refusal can name it.

use std::sync::Arc;
use std::time::Duration;

use archive::{Overview, Store};
use machine::metadata::image::Image;
use machine::metadata::owner::{Kind, Owned};
use model::archive::PointRef;
use tokio::time::timeout;
use uuid::Uuid;

use super::contents;
use super::trouble::Trouble;

/// It leaves the plan time to answer before the client gives up.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);
/// An object that lived for a smaller part of the window may be missed.
const EVEN_PROBES: u64 = 32;

/// The newest point of the timeline that has the object, as far as a bounded search finds it.
pub(super) async fn last_point_with(
    store: &Store,
    timeline: Uuid,
    object: &Owned,
) -> Option<PointRef> {
    let mut found = None;
    let search = Box::pin(search(store, timeline, object, &mut found));
    drop(timeout(SEARCH_TIMEOUT, search).await);
    found
}

async fn search(
    store: &Store,
    id: Uuid,
    object: &Owned,
    found: &mut Option<PointRef>,
) -> Result<(), Trouble> {
    let window = store.timeline(id).overview().await?.map(|of| of.window);
    let Some((oldest, newest)) = window.as_ref().and_then(|of| of.oldest.zip(of.newest)) else {
        return Ok(());
    };
    let mut lacking = newest.number + 1;
    for number in probes(oldest.number, newest.number) {
        *found = point_with(store, (id, number), object).await;
        if found.is_some() {
            break;
        }
        lacking = number;
    }
    while let Some(having) = found
        .map(|of| of.number)
        .filter(|number| number + 1 < lacking)
    {
        let middle = having.midpoint(lacking);
        match point_with(store, (id, middle), object).await {
            Some(point) => *found = Some(point),
            None => lacking = middle,
        }
    }
    Ok(())
}

/// Numbers from `newest` down: at doubling distances, because most deletions are recent, and evenly over the window.
fn probes(oldest: u64, newest: u64) -> Vec<u64> {
    let span = newest.saturating_sub(oldest);
    let doubling = (0..u64::BITS)
        .map(|power| 1 << power)
        .take_while(|back| *back < span);
    let even = (0..=EVEN_PROBES).map(|part| span.saturating_mul(part) / EVEN_PROBES);
    let mut distances: Vec<u64> = doubling.chain(even).collect();
    distances.sort_unstable();
    distances.dedup();
    distances.into_iter().map(|back| newest - back).collect()
}

/// A point that cannot be read counts as one without the object.
async fn point_with(store: &Store, (id, number): (Uuid, u64), object: &Owned) -> Option<PointRef> {
    let catalog = store.timeline(id).catalog(number).await.ok();
    let catalog = Arc::new(catalog.filter(|of| of.summary.is_restorable())?);
    let image = contents::image(store, &catalog).await.ok()?;
    has(&image, object).then_some(catalog.summary.point)
}

fn has(image: &Image, Owned { kind, vhost, name }: &Owned) -> bool {
    match kind {
        Kind::Queue => (image.vhosts.get(vhost.as_str()))
            .is_some_and(|of| of.queues.contains_key(name.as_str())),
        _ => image.topic_names.contains_key(name.as_str()),
    }
}

/// The newest timeline other than `own` whose window has the time.
pub(super) async fn timeline_at(
    store: &Store,
    own: Option<Uuid>,
    time_ms: i64,
) -> Option<Overview> {
    let all = timeout(SEARCH_TIMEOUT, store.overviews(None))
        .await
        .ok()?
        .ok()?;
    let has_time = |of: &Overview| {
        let ends = of.window.oldest.zip(of.window.newest);
        ends.is_some_and(|(oldest, newest)| (oldest.time_ms..=newest.time_ms).contains(&time_ms))
    };
    all.into_iter()
        .rfind(|of| Some(of.summary.timeline) != own && has_time(of))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_window_is_probed_whole_and_a_long_one_at_both_ends() {
        assert_eq!(probes(7, 7), [7]);
        assert!(probes(1, 30).into_iter().eq((1..=30).rev()));
        let long = probes(1, 60_000);
        assert!(long.starts_with(&[60_000, 59_999, 59_998, 59_996]) && long.ends_with(&[1]));
        assert!(long.len() < 50, "{}", long.len());
    }
}
