//! `/v1/recovery`. It answers before the broker has joined, because the cluster may have no quorum.

use api::admin::{ErrorCode, RecoveryRequest};
use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use broker_recovery::Refusal;

use super::Opening;
use super::error::{Body, Failure};

pub(super) async fn recover(
    State(opening): State<Opening>,
    Body(request): Body<RecoveryRequest>,
) -> Response {
    let Some(coordinator) = opening.recovery() else {
        return opening.starting();
    };
    let answer = coordinator.recover(request).await.map_err(|refusal| {
        let message = refusal.to_string();
        match refusal {
            Refusal::Name => Failure::invalid("name", message),
            Refusal::ClusterId => Failure::invalid("cluster_id", message),
            Refusal::MajorityAnswers => Failure::new(ErrorCode::Conflict, message),
            Refusal::NoMetadata | Refusal::Undecided(_) => {
                Failure::new(ErrorCode::Unavailable, message)
            }
        }
    });
    answer.map(Json).into_response()
}
