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

/// The result of a bounded search for the newest point that has an object.
#[derive(Clone, Copy, Default)]
pub(super) struct Found {
    pub(super) point: Option<PointRef>,
    /// The time has run out, or a request has failed.
    pub(super) has_skipped: bool,
}

pub(super) async fn last_point_with(store: &Store, timeline: Uuid, object: &Owned) -> Found {
    let mut found = Found::default();
    let search = Box::pin(search(store, timeline, object, &mut found));
    let ended = timeout(SEARCH_TIMEOUT, search).await;
    found.has_skipped |= !matches!(ended, Ok(Ok(())));
    found
}

async fn search(store: &Store, id: Uuid, object: &Owned, found: &mut Found) -> Result<(), Trouble> {
    let window = store.timeline(id).overview().await?.map(|of| of.window);
    let Some((oldest, newest)) = window.as_ref().and_then(|of| of.oldest.zip(of.newest)) else {
        return Ok(());
    };
    let mut lacking = newest.number + 1;
    for number in probes(oldest.number, newest.number) {
        if found.note(point_with(store, (id, number), object).await) {
            break;
        }
        lacking = number;
    }
    while let Some(having) = (found.point)
        .map(|of| of.number)
        .filter(|number| number + 1 < lacking)
    {
        let middle = having.midpoint(lacking);
        if !found.note(point_with(store, (id, middle), object).await) {
            lacking = middle;
        }
    }
    Ok(())
}

impl Found {
    /// Returns whether the probed point has the object. A damaged point counts as one without it.
    fn note(&mut self, probed: Result<Option<PointRef>, Trouble>) -> bool {
        self.has_skipped |= matches!(probed, Err(Trouble::Passing(_)));
        let point = probed.ok().flatten();
        self.point = point.or(self.point);
        point.is_some()
    }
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

async fn point_with(
    store: &Store,
    (id, number): (Uuid, u64),
    object: &Owned,
) -> Result<Option<PointRef>, Trouble> {
    let catalog = Arc::new(store.timeline(id).catalog(number).await?);
    if !catalog.summary.is_restorable() {
        return Ok(None);
    }
    let image = contents::image(store, &catalog).await?;
    Ok(has(&image, object).then_some(catalog.summary.point))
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

    #[test]
    fn a_failed_request_is_remembered_and_keeps_the_found_point() {
        let point = Some(PointRef {
            number: 1,
            time_ms: 0,
        });
        let mut found = Found::default();
        assert!(found.note(Ok(point)));
        assert!(!found.note(Err(Trouble::Damage(String::new()))) && !found.has_skipped);
        assert!(!found.note(Err(Trouble::Passing(String::new()))) && found.has_skipped);
        assert_eq!(found.point, point);
    }
}
