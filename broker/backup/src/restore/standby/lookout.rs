//! Finds the primary's newest point, also in a timeline that it has begun since.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use archive::{At, Catalog, Overview, Selector, Store, Summary};
use machine::metadata::image::Image;
use machine::metadata::restore::Source;
use machine::metadata::restore::standby::{Primary, Standby};
use tokio::time::Instant;
use uuid::Uuid;

use super::super::trouble::Trouble;
use super::super::{Settings, contents, starting_point, view};
use super::follower;

/// Without a new point for this long, the store is listed.
const LIST_INTERVAL: Duration = Duration::from_secs(5);
/// So many points are asked for by their numbers, before a listing is cheaper.
const PROBES_MAX: u64 = 4;
/// A refusal names at most so many timelines.
const NAMED_MAX: usize = 10;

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
    /// The timeline of another cluster, which began after the primary's newest point.
    stranger: Option<Summary>,
    /// The damage of another timeline, which the last search could not judge.
    unreadable: Option<String>,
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
    let newest = match only_primary(store.identity(), &all) {
        // A primary that has recovered from this store has another cluster id than its earlier timelines.
        Err(several) => {
            let head = starting_point::head(store).await?;
            let last = all
                .last()
                .filter(|last| Some(last.summary.timeline) == head);
            Some(last.ok_or(several)?)
        }
        Ok(newest) => newest,
    };
    let selector = Selector {
        timeline: newest.map(|of| of.summary.timeline).or(named),
        at: At::Newest,
    };
    // The primary may be created beside its standby, so an empty store is no mistake.
    let selected = store
        .select(&selector)
        .await
        .map_err(|error| match error.is_misfit() {
            true => Trouble::Passing(error.to_string()),
            false => error.into(),
        });
    let catalog = Arc::new(selected?);
    let timeline = catalog.summary.timeline;
    if Some(timeline) == blank {
        let text = "the store has only points of this cluster; check millrace.restore.url";
        return Err(Trouble::Passing(text.to_owned()));
    }
    let image = contents::image(store, &catalog).await?;
    Ok(primary(store, named, (timeline, &image)))
}

/// The last of `all`, unless another timeline may be from another cluster.
fn only_primary<'a>(store: &str, all: &'a [Overview]) -> Result<Option<&'a Overview>, Trouble> {
    let Some((last, others)) = all.split_last() else {
        return Ok(None);
    };
    let is_earlier = |Overview { summary, .. }: &Overview| {
        last.succeeds(&summary.cluster_id, summary.point.time_ms)
    };
    if others.iter().all(is_earlier) {
        return Ok(Some(last));
    }
    let describe = |of: &Overview| {
        let (from, to) = (
            view::time(of.began_ms()),
            view::time(of.summary.point.time_ms),
        );
        let Summary {
            timeline,
            cluster_id,
            ..
        } = &of.summary;
        format!("{from} to {to} in timeline {timeline} of cluster '{cluster_id}'")
    };
    let windows: Vec<String> = all.iter().rev().take(NAMED_MAX).map(describe).collect();
    Err(Trouble::Keys(format!(
        "several timelines of the object store {store} fit, with the windows {}: name the timeline to follow",
        windows.join(", ")
    )))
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
    /// `own` is the timeline that the standby wrote while it was blank.
    pub(super) fn new(store: Store, standby: &Standby, own: Option<Uuid>) -> Self {
        let newest = standby.newest().map(|step| step.source.clone());
        Self {
            store,
            origin: standby.primary.origin,
            timeline: (newest.as_ref()).map_or(standby.primary.timeline, |of| of.timeline),
            last: None,
            known: newest.as_ref().map_or(0, |of| of.point.number),
            newest,
            due: Instant::now(),
            dismissed: own.into_iter().collect(),
            stranger: None,
            unreadable: None,
        }
    }

    /// A likely reason for which no new point comes.
    pub(super) fn remark(&self) -> Option<String> {
        let Some(Summary {
            timeline,
            cluster_id,
            ..
        }) = &self.stranger
        else {
            return self.unreadable.clone();
        };
        Some(format!(
            "another cluster, '{cluster_id}', has written timeline {timeline} to the store since the primary's last point; the standby keeps the primary's data, so fail over to serve them, or name that timeline to drop them and follow it"
        ))
    }

    /// A `thorough` look also lists the store.
    pub(super) async fn look(&mut self, is_thorough: bool) -> Result<Source, Trouble> {
        let seen = self.advance(is_thorough).await;
        if !is_thorough || !matches!(seen, Err(Trouble::Damage(_))) {
            return seen;
        }
        // The primary may have left the damaged timeline, and then never mends it.
        let damaged = self.store.timeline(self.timeline).overview().await?;
        let unread = damaged.map(|overview| overview.summary);
        let Some(successor) = self.successor(unread.as_ref()).await? else {
            return seen;
        };
        self.switch_to(&successor.summary).await?;
        self.advance(false).await
    }

    async fn advance(&mut self, is_thorough: bool) -> Result<Source, Trouble> {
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
        } else if is_due && let Some(successor) = self.successor(None).await? {
            self.switch_to(&successor.summary).await?;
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

    async fn switch_to(&mut self, successor: &Summary) -> Result<(), Trouble> {
        let id = successor.timeline;
        tracing::info!(timeline = %id, "the primary has begun another timeline");
        (self.timeline, self.known, self.newest) = (id, 0, None);
        self.read(successor.point.number).await
    }

    async fn read(&mut self, number: u64) -> Result<(), Trouble> {
        let last = follower::catalog(&self.store, self.last.take(), (self.timeline, number));
        let last = Arc::clone(self.last.insert(last.await?));
        let known = self.newest.as_ref().map(|newest| newest.point);
        if let Some(newest) = last.window.newest.filter(|newest| Some(*newest) > known) {
            let newest = follower::catalog(&self.store, Some(last), (self.timeline, newest.number));
            self.newest = Some(contents::source(&*newest.await?, |_| true));
        }
        (self.known, self.stranger, self.unreadable) = (number, None, None);
        Ok(())
    }

    /// A timeline of the same cluster that began after this one's newest point. One that overlaps is from a copy of the primary.
    /// A damaged timeline only causes a remark, because the standby's own timeline or a later one may be sound.
    async fn successor(&mut self, unread: Option<&Summary>) -> Result<Option<Overview>, Trouble> {
        self.unreadable = None;
        for id in self.store.timelines().await? {
            if id == self.timeline || self.dismissed.contains(&id) {
                continue;
            }
            match self.examine(id, unread).await {
                Ok(None) => {}
                Err(Trouble::Damage(damage)) => self.unreadable = Some(damage),
                found => return found,
            }
        }
        Ok(None)
    }

    /// The timeline, if it is a successor. One that can never be is dismissed.
    async fn examine(
        &mut self,
        id: Uuid,
        unread: Option<&Summary>,
    ) -> Result<Option<Overview>, Trouble> {
        let Some(overview) = self.store.timeline(id).overview().await? else {
            return Ok(None);
        };
        if may_continue(&overview, self.newest.as_ref(), unread) {
            let Some(image) = newest_image(&self.store, &overview).await? else {
                return Ok(None);
            };
            if image.origin.map(|origin| origin.incarnation) == self.origin {
                return Ok(Some(overview));
            }
        }
        self.dismissed.insert(id);
        let ended_ms = self.newest.as_ref().map(|newest| newest.point.time_ms);
        if ended_ms.is_some_and(|ended_ms| ended_ms < overview.began_ms()) {
            self.stranger = Some(overview.summary);
        }
        Ok(None)
    }
}

/// `unread` is the last point of a damaged timeline. It cannot be restored, but shows how long the primary wrote there.
fn may_continue(candidate: &Overview, newest: Option<&Source>, unread: Option<&Summary>) -> bool {
    newest.is_none_or(|newest| candidate.succeeds(&newest.cluster_id, newest.point.time_ms))
        && unread.is_none_or(|last| candidate.succeeds(&last.cluster_id, last.point.time_ms))
}

#[cfg(test)]
mod tests {
    use model::archive::{PointRef, Window};

    use super::*;

    fn overview((cluster, from_ms, to_ms): (&str, i64, i64)) -> Overview {
        let point = |time_ms| PointRef { number: 1, time_ms };
        Overview {
            summary: Summary {
                timeline: Uuid::new_v4(),
                cluster_id: cluster.to_owned(),
                point: point(to_ms),
                writer: Uuid::nil(),
                level: 10,
                checkpoint: 1,
                first_needed: 1,
                incomplete: 0,
                behind: 0,
            },
            window: Window {
                oldest: Some(point(from_ms)),
                ..Window::default()
            },
            damage: Vec::new(),
        }
    }

    #[test]
    fn only_a_timeline_that_follows_all_others_of_its_cluster_is_chosen() {
        for (earlier, is_chosen) in [
            (("a", 0, 4), true),
            (("a", 0, 6), false),
            (("a", 6, 7), false),
            (("b", 0, 4), false),
        ] {
            let all = [earlier, ("a", 5, 9)].map(overview);
            let chosen = only_primary("s3://a", &all).ok().flatten();
            assert_eq!(chosen, all.last().filter(|_| is_chosen), "{earlier:?}");
        }
    }

    #[test]
    fn a_damaged_timeline_is_left_only_for_one_that_began_after_its_last_point() {
        let unread = overview(("a", 0, 6)).summary;
        let newest = Source {
            timeline: unread.timeline,
            point: overview(("a", 0, 2)).summary.point,
            cluster_id: "a".to_owned(),
            behind: 0,
            first_behind: Vec::new(),
        };
        for (candidate, newest, unread, expected) in [
            (("a", 7, 9), Some(&newest), Some(&unread), true),
            (("a", 4, 9), Some(&newest), Some(&unread), false),
            (("b", 7, 9), Some(&newest), Some(&unread), false),
            (("a", 0, 1), None, Some(&unread), false),
            (("a", 4, 9), Some(&newest), None, true),
            (("a", 1, 9), Some(&newest), None, false),
        ] {
            let continues = may_continue(&overview(candidate), newest, unread);
            assert_eq!(continues, expected, "{candidate:?} {unread:?}");
        }
    }
}
