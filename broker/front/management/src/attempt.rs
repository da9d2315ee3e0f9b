//! `/api/auth/attempts/{node}`: how often somebody tried to log in to a broker. Every request to this API that
//! brings a password is an attempt.

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use serde_json::{Value, json};

use super::role::{Administrator, Monitor};
use super::{Api, Failure, node};

pub(super) fn routes() -> Router<Api> {
    Router::new().route("/auth/attempts/{node}", get(list).delete(forget))
}

async fn list(
    _: Monitor,
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<Json<Value>, Failure> {
    let broker = node::named(&api.image(), &name)?;
    let stats = api.survey.node_of(broker).await;
    let attempts = stats.ok_or_else(|| silent(&name))?.attempts;
    let shown = attempts.iter().map(|(protocol, outcomes)| {
        json!({
            "protocol": protocol,
            "auth_attempts": outcomes.succeeded + outcomes.failed,
            "auth_attempts_failed": outcomes.failed,
            "auth_attempts_succeeded": outcomes.succeeded,
        })
    });
    Ok(Json(shown.collect()))
}

async fn forget(
    _: Administrator,
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<StatusCode, Failure> {
    let broker = node::named(&api.image(), &name)?;
    let forgotten = api.survey.forget_attempts(broker).await;
    forgotten.ok_or_else(|| silent(&name))?;
    Ok(StatusCode::NO_CONTENT)
}

fn silent(name: &str) -> Failure {
    Failure::unavailable(format!("node '{name}' does not answer"))
}
