//! Chooses the point from which a blank cluster starts. It reads the stores, and [`super::lineage`] decides.
//!
//! The keys of a restore or of a standby may stay in a manifest. So only the cluster's own store can tell that they have acted before.

use std::sync::Arc;

use archive::{At, Catalog, Selector, Store};
use uuid::Uuid;

use super::lineage::{self, Lineage};
use super::trouble::Trouble;
use super::{Settings, contents, view};

/// The point that the keys select. `None` if the cluster starts empty, because it recovers from its own store and that has no data.
pub(super) async fn choose(settings: &Settings, store: &Store) -> Result<Option<Catalog>, Trouble> {
    let is_newest = settings.selector.at == At::Newest;
    let source = match is_newest {
        true => lineages(store).await?,
        false => Vec::new(),
    };
    if settings.recovers_itself() && has_no_data(store, &source).await? {
        return Ok(None);
    }
    let catalog = select_among(store, &settings.selector, &source).await?;
    let own = own_lineages(settings).await?;
    let (timeline, point) = (catalog.summary.timeline, catalog.summary.point);
    let ahead = match is_newest {
        true => lineage::ahead_of(timeline, &source, &own),
        false => lineage::grown_from((timeline, point), &own),
    };
    let ahead = ahead.or_else(|| lineage::undecided(timeline, point.time_ms, &own));
    refuse(settings, ahead).map(|()| Some(catalog))
}

/// As [`choose`], without regard to the store of a new cluster.
pub(super) async fn select(store: &Store, selector: &Selector) -> Result<Catalog, Trouble> {
    let source = match (selector.timeline, &selector.at) {
        (None, At::Newest) => lineages(store).await?,
        _ => Vec::new(),
    };
    select_among(store, selector, &source).await
}

/// The timeline that continues all others of the store.
pub(super) async fn head(store: &Store) -> Result<Option<Uuid>, Trouble> {
    Ok(lineage::head(&lineages(store).await?))
}

/// Refuses to follow a primary from which this site has taken over.
pub(super) async fn check_primary(
    settings: &Settings,
    store: &Store,
    timeline: Uuid,
) -> Result<(), Trouble> {
    let own = own_lineages(settings).await?;
    if own.is_empty() {
        return Ok(());
    }
    let source = lineages(store).await?;
    let undecided = || {
        let primary = source.iter().find(|lineage| lineage.timeline == timeline)?;
        lineage::undecided(timeline, primary.began_ms, &own)
    };
    let ahead = lineage::ahead_of(timeline, &source, &own);
    refuse(settings, ahead.or_else(undecided))
}

async fn select_among(
    store: &Store,
    selector: &Selector,
    source: &[Lineage],
) -> Result<Catalog, Trouble> {
    let selector = Selector {
        timeline: (selector.timeline.or_else(|| lineage::head(source)))
            .or_else(|| lineage::damaged_last(source)),
        at: selector.at.clone(),
    };
    Ok(store.select(&selector).await?)
}

/// A timeline without a restorable point may hold data too, and a person must decide about it.
async fn has_no_data(store: &Store, source: &[Lineage]) -> Result<bool, Trouble> {
    let is_blank = |id: Uuid| source.iter().any(|of| of.timeline == id && of.is_blank);
    let overviews = store.overviews(None).await?;
    Ok(overviews.iter().all(|of| is_blank(of.summary.timeline)))
}

fn refuse(settings: &Settings, ahead: Option<&Lineage>) -> Result<(), Trouble> {
    let Some((ahead, own)) = ahead.zip(settings.own_store.as_ref()) else {
        return Ok(());
    };
    let (timeline, time) = (ahead.timeline, view::time(ahead.newest_ms));
    Err(Trouble::Keys(format!(
        "the cluster would start behind its own backup: {} has newer data, up to {time} in timeline {timeline}; to go on from those data, restore from that store without a time, a backup, a timeline or follow; to start behind them, give the cluster another store of its own",
        own.identity()
    )))
}

async fn own_lineages(settings: &Settings) -> Result<Vec<Lineage>, Trouble> {
    let Some(location) = &settings.own_store else {
        return Ok(Vec::new());
    };
    let read = async { lineages(&Store::open(location)?).await };
    read.await.map_err(|trouble| {
        Trouble::Passing(format!(
            "the cluster cannot tell whether its own store has newer data: {trouble}"
        ))
    })
}

/// Whether no client has left a trace in the newest point of this timeline.
pub(crate) async fn is_blank(store: &Store, timeline: Uuid) -> bool {
    let found = lineage_of(store, timeline).await;
    found.is_ok_and(|lineage| lineage.is_some_and(|lineage| lineage.is_blank))
}

async fn lineages(store: &Store) -> Result<Vec<Lineage>, Trouble> {
    let mut all = Vec::new();
    for id in store.timelines().await? {
        all.extend(lineage_of(store, id).await?);
    }
    Ok(all)
}

/// Damage in one timeline does not prevent the restore of another.
async fn lineage_of(store: &Store, id: Uuid) -> Result<Option<Lineage>, Trouble> {
    let mut newest_ms = 0;
    let image = async {
        let timeline = store.timeline(id);
        let Some(newest) = timeline.overview().await?.and_then(|of| of.window.newest) else {
            return Ok(None);
        };
        newest_ms = newest.time_ms;
        let catalog = Arc::new(timeline.catalog(newest.number).await?);
        contents::image(store, &catalog).await.map(Some)
    };
    match image.await {
        Ok(image) => Ok(image.map(|image| Lineage::new(id, newest_ms, Some(&image)))),
        Err(Trouble::Damage(_)) => Ok(Some(Lineage::new(id, newest_ms, None))),
        Err(trouble) => Err(trouble),
    }
}
