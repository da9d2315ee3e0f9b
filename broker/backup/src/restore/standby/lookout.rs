//! Finds the primary's newest point, also in a timeline that it has begun since.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use archive::{At, Catalog, Overview, Selector, Store};
use machine::metadata::image::Image;
use machine::metadata::restore::Source;
use machine::metadata::restore::standby::{Primary, Standby};
use tokio::time::Instant;
use uuid::Uuid;

use super::super::trouble::Trouble;
use super::super::{Settings, contents};
use super::follower;

/// Without a new point for this long, the store is listed.
const LIST_INTERVAL: Duration = Duration::from_secs(5);
/// So many points are asked for by their numbers, before a listing is cheaper.
const PROBES_MAX: u64 = 4;

pub(super) struct Lookout {
    store: Store,
    origin: Option<Uuid>,
    timeline: Uuid,
    /// The last point, whether it can be restored or not.
    last: Option<Arc<Catalog>>,
    /// The number of a point that has existed, or 0.
    known: u64,
    newest: Option<Source>,
    /// The next listing.
    due: Instant,
    /// Timelines that do not continue this one.
    dismissed: BTreeSet<Uuid>,
}

/// The primary that the settings select. `own` may have written points while it was blank.
pub(super) async fn choose(
    store: &Store,
    settings: &Settings,
    own: &Image,
) -> Result<Primary, Trouble> {
    let named = settings.selector.timeline;
    let known = own.restore.standby.as_ref().map(|of| &of.primary);
    if let Some(known) = known.filter(|of| of.store == store.identity() && of.named == named) {
        return Ok(known.clone());
    }
    let blank = own.archive.timeline.as_ref().map(|timeline| timeline.id);
    let mut all = store.overviews(named).await?;
    all.retain(|of| of.window.newest.is_some() && Some(of.summary.timeline) != blank);
    let clusters: BTreeSet<&str> = all.iter().map(|of| &*of.summary.cluster_id).collect();
    let newest = all.last().filter(|_| clusters.len() == 1);
    let selector = Selector {
        timeline: newest.map(|of| of.summary.timeline).or(named),
        at: At::Newest,
    };
    let catalog = Arc::new(store.select(&selector).await?);
    let timeline = catalog.summary.timeline;
    if Some(timeline) == blank {
        let text = "the store has only points of this cluster; check millrace.restore.url";
        return Err(Trouble::Passing(text.to_owned()));
    }
    let image = contents::image(store, &catalog).await?;
    Ok(primary(store, named, (timeline, &image)))
}

pub(super) fn primary(
    store: &Store,
    named: Option<Uuid>,
    (timeline, image): (Uuid, &Image),
) -> Primary {
    Primary {
        lineage: Uuid::new_v4(),
        store: store.identity().to_owned(),
        named,
        timeline,
        origin: image.origin.map(|origin| origin.incarnation),
    }
}

/// The metadata at the timeline's newest restorable point.
pub(super) async fn newest_image(store: &Store, of: &Overview) -> Result<Option<Image>, Trouble> {
    let Some(newest) = of.window.newest else {
        return Ok(None);
    };
    let timeline = store.timeline(of.summary.timeline);
    let catalog = Arc::new(timeline.catalog(newest.number).await?);
    contents::image(store, &catalog).await.map(Some)
}

impl Lookout {
    pub(super) fn new(store: Store, standby: &Standby) -> Self {
        let newest = standby.newest().map(|step| step.source.clone());
        Self {
            store,
            origin: standby.primary.origin,
            timeline: (newest.as_ref()).map_or(standby.primary.timeline, |of| of.timeline),
            last: None,
            known: newest.as_ref().map_or(0, |of| of.point.number),
            newest,
            due: Instant::now(),
            dismissed: BTreeSet::new(),
        }
    }

    /// A `thorough` look also lists the store.
    pub(super) async fn look(&mut self, is_thorough: bool) -> Result<Source, Trouble> {
        let (timeline, mut number) = (self.store.timeline(self.timeline), self.known);
        while number < self.known + PROBES_MAX && timeline.find(number + 1).await?.is_some() {
            number += 1;
        }
        let is_idle = number == self.known;
        let is_due = is_thorough || (is_idle && Instant::now() >= self.due);
        let mut has_points = true;
        if is_due || number == self.known + PROBES_MAX {
            let listed = timeline.newest(number).await?;
            has_points = listed.is_some();
            number = number.max(listed.map_or(0, |of| of.point.number));
        }
        if number > self.known {
            self.read(number).await?;
        } else if is_due && let Some(successor) = self.successor().await? {
            let id = successor.summary.timeline;
            tracing::info!(timeline = %id, "the primary has begun another timeline");
            (self.timeline, self.known, self.newest) = (id, 0, None);
            self.read(successor.summary.point.number).await?;
            has_points = true;
        }
        if has_points && (is_due || !is_idle) {
            self.due = Instant::now() + LIST_INTERVAL;
        }
        self.newest.clone().filter(|_| has_points).ok_or_else(|| {
            Trouble::Passing(format!(
                "the object store {} has no point of timeline {} that can be restored; check the store and the primary's `millrace backup status`",
                self.store.identity(),
                self.timeline
            ))
        })
    }

    async fn read(&mut self, number: u64) -> Result<(), Trouble> {
        let last = follower::catalog(&self.store, self.last.take(), (self.timeline, number));
        let last = Arc::clone(self.last.insert(last.await?));
        let known = self.newest.as_ref().map(|newest| newest.point);
        if let Some(newest) = last.window.newest.filter(|newest| Some(*newest) > known) {
            let newest = follower::catalog(&self.store, Some(last), (self.timeline, newest.number));
            self.newest = Some(contents::source(&*newest.await?, |_| true));
        }
        self.known = number;
        Ok(())
    }

    /// A timeline of the same cluster that began after this one's newest point. One that overlaps is from a copy of the primary.
    async fn successor(&mut self) -> Result<Option<Overview>, Trouble> {
        let ended_ms = self.newest.as_ref().map(|newest| newest.point.time_ms);
        for id in self.store.timelines().await? {
            if id == self.timeline || self.dismissed.contains(&id) {
                continue;
            }
            let Some(overview) = self.store.timeline(id).overview().await? else {
                continue;
            };
            let began_ms = overview
                .window
                .oldest
                .unwrap_or(overview.summary.point)
                .time_ms;
            let cluster = self.newest.as_ref().map(|newest| &newest.cluster_id);
            if Some(began_ms) > ended_ms
                && cluster.is_none_or(|of| *of == overview.summary.cluster_id)
            {
                let Some(image) = newest_image(&self.store, &overview).await? else {
                    continue;
                };
                if image.origin.map(|origin| origin.incarnation) == self.origin {
                    return Ok(Some(overview));
                }
            }
            self.dismissed.insert(id);
        }
        Ok(None)
    }
}
