//! Applies `spec.startFrom`, `spec.paused` and `spec.reset`.

use api::admin::{ErrorCode, GroupSettings, ResetPhase};
use api::client::Admin;
use crds::consumer_group::ConsumerGroup;
use crds::group_offsets::ResetStatus;

use super::Observation;
use crate::declared::Applied;
use crate::desk::Note;
use crate::error::{Doing, Error, found};
use crate::plan::{Refusal, group};

pub(super) async fn apply(
    resource: &ConsumerGroup,
    brokers: &Admin,
    seen: &mut Observation,
) -> Result<Applied, Error> {
    let (spec, id, generation) = (&resource.spec, resource.id(), resource.metadata.generation);
    let mut applied = Applied::default();
    // Brokers of release 0.1.0 lack these routes.
    let Some(settings) =
        found(brokers.group_settings(id).await).doing("read the group's settings")?
    else {
        let asked = [
            ("startFrom", spec.start_from.is_some()),
            ("paused", spec.paused == Some(true)),
            ("reset", spec.reset.is_some()),
        ];
        let asked = asked.into_iter().filter(|(_, is_asked)| *is_asked);
        applied
            .refusals
            .extend(asked.map(|(field, _)| Refusal::needs_feature_level(field, "this field")));
        return Ok(applied);
    };
    if let Some(change) = group::change(spec, &settings) {
        match brokers.change_group_settings(id, &change).await {
            Ok(_) => applied.notes.push(Note::normal(
                "Altered",
                "the group's start or pause was changed to match the resource",
            )),
            Err(error) => {
                let field = if change.paused.is_some() {
                    "paused"
                } else {
                    "startFrom"
                };
                applied
                    .refusals
                    .push(Refusal::by_brokers(field, error).doing("change the group's settings")?);
            }
        }
    }
    let Some(reset) = spec
        .reset
        .as_ref()
        .filter(|reset| group::is_due(reset, seen.reset.as_ref(), generation))
    else {
        applied.refusals.extend(
            seen.reset
                .as_ref()
                .and_then(|status| status.refusal.clone())
                .map(refusal),
        );
        return Ok(applied);
    };
    match brokers.reset_group(id, &group::reset(spec, reset)).await {
        Ok(plan) => {
            let status = group::status(reset, &plan, generation);
            if plan.phase == ResetPhase::Applied {
                tracing::info!(
                    step = "ResetOffsets",
                    group = id,
                    request = reset.request_id,
                    "step taken"
                );
                applied
                    .notes
                    .push(Note::normal("Reset", group::summary(&status)));
            }
            // The commits of a live group would change a waiting plan at every look.
            let is_same = |before: &ResetStatus| {
                (before.phase, before.generation) == (status.phase, status.generation)
            };
            seen.reset = seen.reset.take().filter(is_same).or(Some(status));
        }
        Err(error) if error.code() == Some(ErrorCode::Invalid) => {
            seen.reset = Some(group::refused(reset, error.to_string(), generation));
            applied.refusals.push(refusal(error.to_string()));
        }
        Err(error) if error.is_not_found() => applied.refusals.push(refusal(error.to_string())),
        Err(error) => applied
            .refusals
            .push(Refusal::by_brokers("reset", error).doing("reset the offsets")?),
    }
    Ok(applied)
}

/// A later group with this id must not start paused.
pub(super) async fn clear(resource: &ConsumerGroup, brokers: &Admin) -> Result<(), Error> {
    let have = found(brokers.group_settings(resource.id()).await)
        .doing("read the group's settings")?
        .unwrap_or_default();
    if have.paused == Some(true) || have.start_from.is_some_and(|start| !start.is_empty()) {
        let cleared = GroupSettings {
            start_from: Some(String::new()),
            paused: Some(false),
            keeps_offsets: None,
        };
        brokers
            .change_group_settings(resource.id(), &cleared)
            .await
            .doing("change the group's settings")?;
    }
    Ok(())
}

fn refusal(message: String) -> Refusal {
    Refusal {
        field: "reset",
        reason: "Refused",
        message,
    }
}
