//! `/v1/vhosts/{vhost}/queues/{name}/parked`: keys that are held because a message of theirs failed.

use std::time::Duration;

use api::admin::{ErrorCode, Parked, ParkedKey, Resolution, Resolve, Resolved};
use axum::Json;
use axum::extract::{Path, State};
use broker_queue::parked::ParkedError;
use machine::queue;
use serde::Deserialize;
use tokio::time::timeout;

use super::Api;
use super::error::{Body, Failure, Params};
use super::queue::find;

/// Time for the leader of the queue to be found, and to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Deserialize)]
pub(super) struct Only {
    key: Option<String>,
}

pub(super) async fn show(
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
    Params(Only { key }): Params<Only>,
) -> Result<Json<Parked>, Failure> {
    let (_, queue) = find(&api, &vhost, &name)?;
    let asked = api.parts.queues.parked(&queue, key.as_deref());
    let report = in_time(asked).await?;
    let longest = report.longest.into_iter().map(|key| ParkedKey {
        key: key.key,
        messages: key.messages,
        reason: key.reason.as_str().to_owned(),
        since_ms: key.since_ms,
    });
    Ok(Json(Parked {
        keys: report.keys,
        messages: report.messages,
        longest: longest.collect(),
    }))
}

pub(super) async fn resolve(
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
    Body(asked): Body<Resolve>,
) -> Result<Json<Resolved>, Failure> {
    let (_, queue) = find(&api, &vhost, &name)?;
    let resolution = match asked.resolution {
        Resolution::Release => queue::Resolution::Release,
        Resolution::Skip => queue::Resolution::Skip,
        Resolution::Discard => queue::Resolution::Discard,
    };
    let queues = &api.parts.queues;
    let resolved = in_time(queues.resolve_parked(&queue, asked.key.as_deref(), resolution)).await?;
    Ok(Json(Resolved {
        keys: resolved.keys,
        messages: resolved.messages,
    }))
}

async fn in_time<T>(asked: impl Future<Output = Result<T, ParkedError>>) -> Result<T, Failure> {
    match timeout(ANSWER_TIMEOUT, asked).await {
        Ok(Ok(answer)) => Ok(answer),
        Ok(Err(error @ ParkedError::Unavailable)) => {
            Err(Failure::new(ErrorCode::Unavailable, error.to_string()))
        }
        Ok(Err(error)) => Err(Failure::new(ErrorCode::Invalid, error.to_string())),
        Err(_) => {
            let message = "the queue has no leader now; what was asked may still be done";
            Err(Failure::new(ErrorCode::Unavailable, message))
        }
    }
}
