//! The controller's part in the restore of a cluster: it chooses the point, stages the image, and opens the cluster.

use std::sync::Arc;
use std::time::Duration;

use archive::{Catalog, Store};
use machine::metadata::command::Command;
use machine::metadata::feature::Levels;
use machine::metadata::image::Image;
use machine::metadata::restore::cluster::{self, Attempt, Phase, Request};
use machine::metadata::restore::{keep_places, tiers, transplant};
use model::BrokerId;
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use super::participants::{self, Silence, select_brokers};
use super::tiered::Tiered;
use super::trouble::{Trouble, carried_out, pause};
use super::{Restores, Settings, contents, copy, report, starting_point};

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Runs until it is dropped. It is idle while another broker is the controller.
pub(super) async fn run(restores: &Restores, settings: &Settings, store: &Store) {
    let (mut failures, mut silence) = (0, Silence::default());
    loop {
        let outcome = match restores.0.metadata.controller() == Some(restores.this()) {
            true => step(restores, (settings, store), &mut silence).await,
            false => {
                silence = Silence::default();
                Ok(())
            }
        };
        let trouble = outcome.err();
        restores.0.reporter.edit(|report| {
            report.problem = trouble.as_ref().map(Trouble::advice);
            report.needs_edit = trouble.as_ref().is_some_and(Trouble::needs_edit);
        });
        if trouble.is_some() {
            sleep(pause(failures)).await;
            failures += 1;
        } else {
            sleep(POLL_INTERVAL).await;
            failures = 0;
        }
    }
}

async fn step(
    restores: &Restores,
    (settings, store): (&Settings, &Store),
    silence: &mut Silence,
) -> Result<(), Trouble> {
    let reports = report::gather(&restores.0.mesh).await;
    let image = restores.0.metadata.image();
    let silent = participants::silent(image.brokers.keys().copied(), &reports);
    let lost = silence.observe(silent, Instant::now(), settings.patience);
    if let Some(attempt) = image
        .staged_attempt()
        .filter(|of| of.keys == settings.keys())
    {
        let brokers = attempt.brokers.iter().copied();
        if let Some(lives) = report::all_done(&reports, attempt.id, brokers) {
            let attempt = attempt.id;
            return submit(restores, Request::Open { attempt, lives }.into()).await;
        }
        if !participants::is_outdated(attempt, &reports, &lost) {
            return Ok(());
        }
    }
    let is_known = |brokers: &Vec<_>| brokers.iter().all(|id| image.brokers.contains_key(id));
    let Some(brokers) = select_brokers(settings, &reports, &lost)
        .ok()
        .filter(is_known)
    else {
        return Ok(());
    };
    if image.level.0 < Levels::BUILD.max {
        return raise_level(restores, &image).await;
    }
    for id in &lost {
        tracing::warn!(broker = %id, "the restore goes on without a broker that does not answer");
        fence(restores, &image, *id).await?;
    }
    begin(restores, (settings, store), image, (brokers, lost)).await
}

/// A lost broker may have served the blank cluster.
pub(super) async fn fence(restores: &Restores, image: &Image, id: BrokerId) -> Result<(), Trouble> {
    match image.brokers.get(&id).filter(|broker| !broker.fenced) {
        Some(broker) => {
            let epoch = broker.epoch;
            submit(restores, Command::FenceBroker { id, epoch }).await
        }
        None => Ok(()),
    }
}

/// A cluster whose first broker was killed early has not begun at the newest level.
pub(super) async fn raise_level(restores: &Restores, image: &Image) -> Result<(), Trouble> {
    let level = Levels::BUILD.max;
    if let Some(broker) = image.brokers.values().find(|of| !of.levels.contains(level)) {
        return Err(Trouble::Passing(format!(
            "broker {} does not know millrace.version {level}; give all brokers the same release",
            broker.id
        )));
    }
    let registrations = image.registrations();
    let raise = Command::FinalizeLevel {
        level,
        registrations,
    };
    submit(restores, raise).await
}

/// An earlier attempt with the same keys has chosen the point.
async fn point(
    settings: &Settings,
    store: &Store,
    own: &Image,
) -> Result<Option<Catalog>, Trouble> {
    let earlier = own.restore.cluster.as_deref();
    if let Some(Attempt { source, .. }) = earlier.filter(|of| of.keys == settings.keys()) {
        let timeline = store.timeline(source.timeline);
        return Ok(Some(timeline.catalog(source.point.number).await?));
    }
    starting_point::choose(settings, store).await
}

/// A folder that is not mounted looks like a store without a backup.
async fn check_same_timelines(
    restores: &Restores,
    store: &Store,
    brokers: &[BrokerId],
) -> Result<(), Trouble> {
    let (this, own) = (restores.this(), store.timelines().await?);
    for broker in brokers.iter().filter(|broker| **broker != this) {
        let theirs = report::timelines_of(&restores.0.mesh, *broker).await;
        let theirs = theirs.map_err(Trouble::Passing)?;
        if let Some(timeline) = theirs.iter().find(|timeline| !own.contains(timeline)) {
            return Err(Trouble::Passing(format!(
                "broker {broker} sees timeline {timeline} at {}, and broker {this} does not; give all brokers the same store, and check that a folder is mounted on each host",
                store.identity()
            )));
        }
    }
    Ok(())
}

async fn begin(
    restores: &Restores,
    (settings, store): (&Settings, &Store),
    own: Arc<Image>,
    (brokers, lost): (Vec<BrokerId>, Vec<BrokerId>),
) -> Result<(), Trouble> {
    let (keys, has_own_store) = (settings.keys(), settings.own_store.is_some());
    let Some(catalog) = point(settings, store, &own).await?.map(Arc::new) else {
        check_same_timelines(restores, store, &brokers).await?;
        return submit(restores, Request::StartEmpty.into()).await;
    };
    let parent = contents::image(store, &catalog).await?;
    let store = store.identity().to_owned();
    let (attempt, parts) = copy::blocking(move || {
        let mut image = transplant(&parent, &own, &brokers);
        keep_places(&mut image, &parent, &lost);
        match has_own_store {
            true => tiers::adopt(&mut image, Tiered::of(&parent, &catalog).all()),
            false => tiers::drop_settings(&mut image),
        }
        let tiered = Tiered::of(&image, &catalog);
        let parts = cluster::parts(&image);
        let bytes = |id: &BrokerId| {
            tiered.local_bytes(&catalog, contents::logs_on(&image, *id).into_iter())
        };
        let attempt = Attempt {
            id: Uuid::new_v4(),
            keys,
            store,
            source: contents::source(&catalog, |_| true),
            parts: parts.len(),
            bytes: brokers.iter().map(bytes).sum(),
            brokers,
            phase: Phase::Copying,
        };
        Ok((attempt, parts))
    })
    .await?;
    let (id, point) = (attempt.id, attempt.source.point);
    let (timeline, time) = (attempt.source.timeline, super::view::time(point.time_ms));
    submit(restores, Request::Begin(Box::new(attempt)).into()).await?;
    tracing::info!(%timeline, point = point.number, %time, "the cluster is restored to this point");
    for (number, text) in parts.into_iter().enumerate() {
        let stage = Request::Stage {
            attempt: id,
            number,
            text,
        };
        submit(restores, stage.into()).await?;
    }
    Ok(())
}

pub(super) async fn submit(restores: &Restores, command: Command) -> Result<(), Trouble> {
    let reply = restores.0.metadata.submit_as_leader(command).await;
    Ok(carried_out(reply)?)
}
