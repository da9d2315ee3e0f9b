//! The controller's part in the restore of a cluster: it chooses the point, stages the image, and opens the cluster.

use std::sync::Arc;
use std::time::Duration;

use archive::Store;
use machine::metadata::command::Command;
use machine::metadata::feature::Levels;
use machine::metadata::image::Image;
use machine::metadata::restore::cluster::{self, Attempt, Phase, Request};
use machine::metadata::restore::transplant;
use model::BrokerId;
use tokio::time::sleep;
use uuid::Uuid;

use super::report::{self, Reports};
use super::trouble::{Trouble, carried_out, pause};
use super::{Restores, Settings, contents, copy};

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Runs until it is dropped. It is idle while another broker is the controller.
pub(super) async fn run(restores: &Restores, settings: &Settings, store: &Store) {
    let mut failures = 0;
    loop {
        let outcome = match restores.0.metadata.controller() == Some(restores.this()) {
            true => step(restores, settings, store).await,
            false => Ok(()),
        };
        let problem = outcome.err().map(|trouble| trouble.advice());
        (restores.0.board).edit(|report| report.problem.clone_from(&problem));
        if problem.is_some() {
            sleep(pause(failures)).await;
            failures += 1;
        } else {
            sleep(POLL_INTERVAL).await;
            failures = 0;
        }
    }
}

/// The brokers that get the data, or why the restore waits.
pub(super) fn roll_call(settings: &Settings, reports: &Reports) -> Result<Vec<BrokerId>, String> {
    let keys = settings.keys();
    if let Some((id, report)) = reports
        .iter()
        .find(|(_, of)| of.keys.as_ref() != Some(&keys))
    {
        return Err(disagreement(*id, report.keys.as_deref(), &keys));
    }
    let present: Vec<BrokerId> = reports.keys().copied().collect();
    if let Some(id) = settings.named.iter().find(|id| !present.contains(id)) {
        return Err(absence(*id));
    }
    match present.len() < settings.brokers_min {
        true => Err(format!(
            "{} of {} brokers have started; start the others, or lower millrace.restore.brokers",
            present.len(),
            settings.brokers_min
        )),
        false => Ok(present),
    }
}

pub(super) fn absence(id: BrokerId) -> String {
    format!("broker {id} has not registered or does not answer; start it")
}

pub(super) fn disagreement(id: BrokerId, theirs: Option<&str>, keys: &str) -> String {
    let theirs = theirs.unwrap_or("nothing");
    format!(
        "broker {id} is set to restore ({theirs}) and not ({keys}); give all brokers the same millrace.restore keys, and restart them"
    )
}

async fn step(restores: &Restores, settings: &Settings, store: &Store) -> Result<(), Trouble> {
    let reports = report::gather(&restores.0.mesh).await;
    let image = restores.0.metadata.image();
    if let Some(attempt) = image
        .staged_attempt()
        .filter(|of| of.keys == settings.keys())
    {
        let brokers = attempt.brokers.iter().copied();
        let Some(lives) = report::all_done(&reports, attempt.id, brokers) else {
            return Ok(());
        };
        let attempt = attempt.id;
        return submit(restores, Request::Open { attempt, lives }.into()).await;
    }
    let is_known = |brokers: &Vec<_>| brokers.iter().all(|id| image.brokers.contains_key(id));
    let Some(brokers) = roll_call(settings, &reports).ok().filter(is_known) else {
        return Ok(());
    };
    if image.level.0 < Levels::BUILD.max {
        return raise_level(restores, &image).await;
    }
    begin(restores, (settings, store), image, brokers).await
}

/// A cluster whose first broker was killed early has not begun at the newest level.
async fn raise_level(restores: &Restores, image: &Image) -> Result<(), Trouble> {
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

async fn begin(
    restores: &Restores,
    (settings, store): (&Settings, &Store),
    own: Arc<Image>,
    brokers: Vec<BrokerId>,
) -> Result<(), Trouble> {
    let keys = settings.keys();
    // An earlier controller has chosen the point, and has not staged all of its image.
    let catalog = match own.restore.cluster.as_deref().filter(|of| of.keys == keys) {
        Some(Attempt { source, .. }) => {
            let timeline = store.timeline(source.timeline);
            timeline.catalog(source.point.number).await?
        }
        None => store.select(&settings.selector).await?,
    };
    let catalog = Arc::new(catalog);
    let parent = contents::image(store, &catalog).await?;
    let store = store.identity().to_owned();
    let (attempt, parts) = copy::blocking(move || {
        let image = transplant(&parent, &own, &brokers);
        let parts = cluster::parts(&image);
        let bytes = |id: &BrokerId| catalog.bytes(contents::logs_on(&image, *id).into_iter());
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

async fn submit(restores: &Restores, command: Command) -> Result<(), Trouble> {
    let reply = restores.0.metadata.submit_as_leader(command).await;
    Ok(carried_out(reply)?)
}

#[cfg(test)]
mod tests {
    use super::super::report::Report;
    use super::super::settings::tests::{URL, read};
    use super::*;

    #[test]
    fn a_restore_begins_when_enough_brokers_wait_with_the_same_keys() {
        let mut settings = read(&[URL, ("brokers", "3")]).unwrap().unwrap();
        settings.named = [BrokerId(0)].into();
        let (same, other) = (Some(settings.keys()), Some("other".to_owned()));
        let call = |brokers: &[(i32, &Option<String>)]| {
            let reports = brokers.iter().map(|(id, keys)| {
                let report = Report {
                    keys: (*keys).clone(),
                    ..Report::default()
                };
                (BrokerId(*id), report)
            });
            roll_call(&settings, &reports.collect()).map(|brokers| brokers.len())
        };
        assert_eq!(
            call(&[(0, &same), (1, &same), (2, &same), (3, &same)]),
            Ok(4)
        );
        for (brokers, cause) in [
            (&[(0, &same), (1, &same)][..], "2 of 3"),
            (&[(1, &same), (2, &same), (3, &same)], "broker 0 has not"),
            (&[(0, &same), (1, &same), (2, &other)], "broker 2 is set"),
            (&[(0, &same), (1, &None), (2, &same)], "broker 1 is set"),
        ] {
            assert!(call(brokers).unwrap_err().contains(cause), "{cause}");
        }
    }
}
