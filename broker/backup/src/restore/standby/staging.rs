//! Makes the image with which a standby starts. It needs no request to the store.

use std::sync::Arc;

use machine::metadata::image::Image;
use machine::metadata::restore::cluster::{self, Attempt, Phase};
use machine::metadata::restore::standby::{Request, Standby, Step};
use machine::metadata::restore::{places, tiers, transplant};
use model::BrokerId;
use model::archive::LogKey;
use uuid::Uuid;

use super::super::trouble::{Trouble, carried_out};
use super::super::{Settings, report};
use super::holdings::{Holdings, Shared};
use super::spool;

/// `own` has a sealed standby, whose applied step this broker holds.
pub(super) async fn stage(
    holdings: &Shared,
    settings: &Settings,
    own: &Arc<Image>,
) -> Result<(), Trouble> {
    let restores = &holdings.restores;
    let Some(Standby {
        applied: Some(step),
        starting: Some(brokers),
        keys,
        primary,
        ..
    }) = own.restore.standby.as_deref()
    else {
        return Ok(());
    };
    let inputs = (Arc::clone(own), step.clone(), brokers.clone());
    let has_own_store = settings.own_store.is_some();
    let parts = holdings.work(move |of| parts(of, inputs, has_own_store));
    let parts = parts.await?;
    restores.0.reporter.edit(|report| {
        report.held_steps.get_or_insert_default().lacks_logs = parts.is_err();
    });
    let parts = parts.map_err(Trouble::Passing)?;
    let reports = report::gather(&restores.0.mesh).await;
    let all_held_steps = brokers.iter().filter_map(|id| reports.get(id)?.held_steps);
    let attempt = Attempt {
        id: Uuid::new_v4(),
        keys: keys.clone(),
        store: primary.store.clone(),
        source: step.source.clone(),
        brokers: brokers.clone(),
        parts: parts.len(),
        bytes: all_held_steps.map(|held_steps| held_steps.bytes).sum(),
        phase: Phase::Copying,
    };
    let (id, metadata) = (attempt.id, &restores.0.metadata);
    let begin = Request::Begin(Box::new(attempt));
    carried_out(metadata.submit(begin.into()).await)?;
    for (number, text) in parts.into_iter().enumerate() {
        let stage = cluster::Request::Stage {
            attempt: id,
            number,
            text,
        };
        carried_out(metadata.submit(stage.into()).await)?;
    }
    Ok(())
}

/// The inner error says which log the brokers lack.
fn parts(
    holdings: &mut Holdings,
    (own, step, brokers): (Arc<Image>, Step, Vec<BrokerId>),
    has_own_store: bool,
) -> std::io::Result<Result<Vec<Arc<str>>, String>> {
    let state = holdings.held.clone();
    let state = state.ok_or_else(|| spool::loss("no state"))?;
    let parent = holdings.parent(&state)?;
    let (mut image, places) = (
        transplant(&parent, &own, &brokers),
        places::places(&parent, &step),
    );
    let holder = |log: LogKey| places.get(&log).and_then(|of| of.first().copied());
    if let Err(log) = places::settle(&mut image, &places) {
        let (name, holder) = (crate::controller::log_name(&parent, log), holder(log));
        return Ok(Err(format!(
            "no broker that answers has {name}; start broker {}, or let the standby reach the store",
            holder.unwrap_or_default()
        )));
    }
    match has_own_store {
        true => tiers::adopt(&mut image, state.tiers.iter().copied()),
        false => tiers::drop_settings(&mut image),
    }
    // The opening keeps the primary's hold, and nothing else of this record.
    image.restore.cluster.clone_from(&parent.restore.cluster);
    Ok(Ok(cluster::parts(&image)))
}
