//! Finds the point that a restore asks for.

use std::ops::RangeInclusive;

use model::archive::{PointRef, Window};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::error::apart;
use crate::{Catalog, Error, Store, Summary, Timeline};

/// The search for a readable point gives up after so many damaged ones.
const DAMAGED_POINTS_MAX: usize = 1_000;
/// A refusal names at most so many timelines or backups.
const NAMED_MAX: usize = 10;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selector {
    /// Needed only if several timelines fit.
    pub timeline: Option<Uuid>,
    pub at: At,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum At {
    Newest,
    /// The newest point at or before a time within the window.
    Time(i64),
    Backup(String),
    /// A point that was selected before, even if it has left the window since.
    Number(u64),
}

/// A timeline as its newest readable point describes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Overview {
    pub summary: Summary,
    pub window: Window,
    /// One error for each later point, the newest first.
    pub damage: Vec<Error>,
}

impl Overview {
    /// The time of the window's oldest point.
    pub fn began_ms(&self) -> i64 {
        self.window.oldest.unwrap_or(self.summary.point).time_ms
    }

    /// Whether this timeline may continue one of that cluster. Unrelated clusters can share an id, and then their times overlap.
    pub fn succeeds(&self, cluster_id: &str, ended_ms: i64) -> bool {
        self.summary.cluster_id == cluster_id && ended_ms < self.began_ms()
    }
}

impl Store {
    /// The timelines that have a point, or only that one. The one with the newest point comes last.
    pub async fn overviews(&self, timeline: Option<Uuid>) -> Result<Vec<Overview>, Error> {
        let ids = match timeline {
            Some(id) => vec![id],
            None => self.timelines().await?,
        };
        let mut overviews = Vec::new();
        for id in ids {
            overviews.extend(self.timeline(id).overview().await?);
        }
        overviews.sort_by_key(|overview| overview.summary.point.time_ms);
        Ok(overviews)
    }

    /// The point to restore.
    pub async fn select(&self, selector: &Selector) -> Result<Catalog, Error> {
        let catalog = match (selector.timeline, &selector.at) {
            (Some(id), &At::Number(number)) => self.timeline(id).catalog(number).await?,
            (timeline, at) => {
                let overviews = self.overviews(timeline).await?;
                let overview = choose(self.identity(), selector, &overviews)?;
                let timeline = self.timeline(overview.summary.timeline);
                let number = timeline.number_at(at, overview).await?;
                timeline.catalog(number).await?
            }
        };
        if !catalog.summary.is_restorable() {
            return Err(Error::new(format!(
                "point {} was taken before its first uploads had ended: use a later point",
                catalog.summary.point.number
            )));
        }
        Ok(catalog)
    }
}

impl Timeline {
    /// `None` if the timeline has no point.
    pub async fn overview(&self) -> Result<Option<Overview>, Error> {
        let Some(newest) = self.newest_number(0).await? else {
            return Ok(None);
        };
        let mut damage = Vec::new();
        for number in (1..=newest).rev().take(DAMAGED_POINTS_MAX) {
            match apart(self.point(number).await)? {
                Ok(point) => {
                    return Ok(Some(Overview {
                        summary: point.summary,
                        window: point.body.window,
                        damage,
                    }));
                }
                Err(error) => damage.push(error),
            }
        }
        damage.into_iter().next().map_or(Ok(None), Err)
    }

    async fn number_at(&self, at: &At, overview: &Overview) -> Result<u64, Error> {
        let window = &overview.window;
        let number = match (at, overview.ends()) {
            (At::Number(number), _) => Some(*number),
            (At::Backup(name), _) => overview.named(name),
            (At::Newest, _) => match overview.damage.first() {
                Some(damage) => return Err(damage.clone()),
                None => window.newest.map(|newest| newest.number),
            },
            (At::Time(time_ms), Some((oldest, newest))) => {
                let found = self.restorable_at(*time_ms, oldest.number, newest.number);
                found.await?.map(|summary| summary.point.number)
            }
            (At::Time(_), None) => None,
        };
        number.ok_or_else(|| refusal(self.store.identity(), at, std::slice::from_ref(overview)))
    }
}

impl Overview {
    /// The points from the window's oldest on, also those that cannot be restored.
    pub fn numbers(&self) -> RangeInclusive<u64> {
        let readable = self.summary.point.number;
        let oldest = self.window.oldest.map_or(readable, |oldest| oldest.number);
        oldest.clamp(1, readable)..=readable + self.damage.len() as u64
    }

    fn ends(&self) -> Option<(PointRef, PointRef)> {
        self.window.oldest.zip(self.window.newest)
    }

    fn named(&self, name: &str) -> Option<u64> {
        let named = self.window.named.iter().find(|named| named.name == name);
        named.map(|named| named.point.number)
    }

    fn fits(&self, at: &At) -> bool {
        match (at, self.ends()) {
            (At::Backup(name), _) => self.named(name).is_some(),
            (At::Number(number), _) => *number <= self.summary.point.number,
            (At::Newest, ends) => ends.is_some() || !self.damage.is_empty(),
            (At::Time(time_ms), ends) => ends.is_some_and(|(oldest, newest)| {
                (oldest.time_ms..=newest.time_ms).contains(time_ms)
            }),
        }
    }

    fn describe(&self) -> String {
        let id = self.summary.timeline;
        match self.ends() {
            Some((oldest, newest)) => {
                let (from, to) = (time(oldest.time_ms), time(newest.time_ms));
                format!("{from} to {to} in timeline {id}")
            }
            None => format!("nothing in timeline {id}"),
        }
    }
}

/// The one timeline that fits.
fn choose<'a>(
    store: &str,
    selector: &Selector,
    all: &'a [Overview],
) -> Result<&'a Overview, Error> {
    let fitting: Vec<&Overview> = all.iter().filter(|of| of.fits(&selector.at)).collect();
    match (&fitting[..], selector.timeline) {
        ([only], _) => Ok(only),
        ([], Some(id)) if all.is_empty() => Err(Error::misfit(format!(
            "the object store {store} has no timeline {id}: `millrace backup list` shows its timelines"
        ))),
        ([], _) => Err(refusal(store, &selector.at, all)),
        (several, _) => Err(Error::misfit(format!(
            "several timelines of the object store {store} fit, with the windows {}: name the timeline to restore",
            some_of(several.iter().rev().map(|of| of.describe()))
        ))),
    }
}

/// Why none of the timelines fits.
fn refusal(store: &str, at: &At, all: &[Overview]) -> Error {
    let windows = some_of(all.iter().rev().map(Overview::describe));
    let named = all.iter().flat_map(|of| &of.window.named);
    let names = some_of(named.map(|named| named.name.clone()));
    Error::misfit(match at {
        _ if all.is_empty() => format!(
            "the object store {store} has no backup: check the URL, which must be the one that the cluster wrote to"
        ),
        At::Time(time_ms) => format!(
            "{} is outside the backup's window, which is {windows}: give a time within it, or no time for the newest point",
            time(*time_ms)
        ),
        At::Backup(name) if names.is_empty() => format!(
            "the object store {store} has no backup named {name:?}, nor of any other name: give a time within {windows}"
        ),
        At::Backup(name) => {
            format!("the object store {store} has no backup named {name:?}: use one of {names}")
        }
        At::Number(number) => format!(
            "the object store {store} has no point {number}: `millrace backup list --points` shows its points"
        ),
        At::Newest => {
            return Error::new(format!(
                "the object store {store} has no point that can be restored yet: wait until the cluster's first upload has ended"
            ));
        }
    })
}

fn some_of(mut items: impl Iterator<Item = String>) -> String {
    let shown: Vec<String> = items.by_ref().take(NAMED_MAX).collect();
    match items.count() {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}

fn time(ms: i64) -> String {
    let time = jiff::Timestamp::from_millisecond(ms);
    time.map_or_else(|_| format!("{ms} ms"), |time| format!("{time:.3}"))
}
