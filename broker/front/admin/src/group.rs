//! `/v1/groups`: standing and lag, as the coordinators of all brokers last worked them out, and
//! deletion.

use api::admin::{ErrorCode, Group, GroupSummary};
use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use broker_coordinator::DeleteError;
use serde::Deserialize;

use super::Api;
use super::error::{Failure, Params};

#[derive(Deserialize)]
pub(super) struct Listed {
    /// Refuses the request where the list would lack the groups of a coordinator.
    #[serde(default)]
    complete: bool,
}

pub(super) async fn list(
    State(api): State<Api>,
    Params(Listed { complete }): Params<Listed>,
) -> Result<Json<Vec<GroupSummary>>, Failure> {
    let coordinators = &api.parts.coordinators;
    let groups = if complete {
        coordinators.every_group().await.map_err(|cause| {
            let message = format!(
                "{cause}, so the list would lack groups; try again when the cluster is healthy"
            );
            Failure::new(ErrorCode::Unavailable, message)
        })?
    } else {
        coordinators.groups().await
    };
    let mut groups: Vec<GroupSummary> = groups.into_iter().map(|group| group.summary).collect();
    groups.sort_by(|a, b| a.id.cmp(&b.id));
    Ok(Json(groups))
}

pub(super) async fn show(
    State(api): State<Api>,
    Path(id): Path<String>,
) -> Result<Json<Group>, Failure> {
    let groups = api.parts.coordinators.groups().await;
    let group = match groups.into_iter().find(|group| group.summary.id == id) {
        Some(group) => Some(group),
        // The list lacks new groups and those of a silent coordinator. Only the coordinator can say that a group is missing.
        None => api.parts.survey.group(&id).await.map_err(Failure)?,
    };
    group
        .map(Json)
        .ok_or_else(|| Failure::not_found("group", &id))
}

pub(super) async fn delete(
    State(api): State<Api>,
    Path(id): Path<String>,
) -> Result<StatusCode, Failure> {
    match api.parts.coordinators.delete(&id).await {
        Ok(()) => Ok(StatusCode::NO_CONTENT),
        Err(DeleteError::NotFound) => Err(Failure::not_found("group", &id)),
        Err(error @ DeleteError::HasMembers) => {
            Err(Failure::new(ErrorCode::InUse, error.to_string()))
        }
        Err(DeleteError::Unavailable(error)) => {
            Err(Failure::new(ErrorCode::Unavailable, error.to_string()))
        }
    }
}
