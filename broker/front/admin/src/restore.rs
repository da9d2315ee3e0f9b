//! `/v1/restore`, `/v1/restores`, `/v1/standby` and `/v1/handover`. A restore or a standby answers before the broker serves.

use api::admin::{ClusterRestore, ErrorCode, Handover, Outcome, RestoreJob, RestoreSpec};
use axum::extract::{FromRequestParts, Path};
use axum::http::request::Parts;
use axum::response::Response;
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use broker_backup::restore::{Refused, Restores};
use serde::Deserialize;

use super::Opening;
use super::error::{Body, Failure, Params};

pub(super) fn routes() -> Router<Opening> {
    Router::new()
        .route("/v1/restore", get(status))
        .route("/v1/restore/finish", post(finish))
        .route("/v1/standby/promote", post(promote))
        .route("/v1/standby/fail-over", post(fail_over))
        .route(
            "/v1/handover",
            get(handover).post(hand_over).delete(cancel_handover),
        )
        .route("/v1/restores", get(list))
        .route("/v1/restores/{id}", get(show).put(start).delete(cancel))
}

/// The restores of a broker that has registered.
struct Registered(Restores);

/// The restores of a broker that serves.
struct Serving(Restores);

#[derive(Deserialize)]
struct StartOptions {
    #[serde(default)]
    dry_run: bool,
}

async fn status(Registered(restores): Registered) -> Json<ClusterRestore> {
    Json(restores.status().await)
}

async fn finish(Serving(restores): Serving) -> Result<Json<ClusterRestore>, Failure> {
    Ok(Json(restores.finish().await?))
}

async fn promote(Registered(restores): Registered) -> Result<Json<ClusterRestore>, Failure> {
    Ok(Json(restores.promote().await?))
}

async fn fail_over(Registered(restores): Registered) -> Result<Json<ClusterRestore>, Failure> {
    Ok(Json(restores.fail_over().await?))
}

async fn handover(Serving(restores): Serving) -> Json<Handover> {
    Json(restores.handover().await)
}

async fn hand_over(Serving(restores): Serving) -> Result<Json<Handover>, Failure> {
    Ok(Json(restores.hand_over().await?))
}

async fn cancel_handover(Serving(restores): Serving) -> Result<Json<Handover>, Failure> {
    Ok(Json(restores.cancel_handover().await?))
}

async fn list(Serving(restores): Serving) -> Json<Vec<RestoreJob>> {
    Json(restores.jobs().await)
}

async fn show(
    Serving(restores): Serving,
    Path(id): Path<String>,
) -> Result<Json<RestoreJob>, Failure> {
    Ok(Json(restores.job(&id).await?))
}

async fn start(
    Serving(restores): Serving,
    Path(id): Path<String>,
    Params(options): Params<StartOptions>,
    Body(spec): Body<RestoreSpec>,
) -> Result<(Extension<Outcome>, Json<RestoreJob>), Failure> {
    let (job, is_new) = restores.start_job(&id, spec, options.dry_run).await?;
    let outcome = match is_new {
        true => Outcome::Created,
        false => Outcome::Unchanged,
    };
    Ok((Extension(outcome), Json(job)))
}

async fn cancel(
    Serving(restores): Serving,
    Path(id): Path<String>,
) -> Result<Json<RestoreJob>, Failure> {
    Ok(Json(restores.cancel_job(&id).await?))
}

impl FromRequestParts<Opening> for Registered {
    type Rejection = Response;

    async fn from_request_parts(_: &mut Parts, opening: &Opening) -> Result<Self, Response> {
        let restores = opening.restores().cloned();
        restores.map(Self).ok_or_else(|| opening.starting())
    }
}

impl FromRequestParts<Opening> for Serving {
    type Rejection = Response;

    async fn from_request_parts(_: &mut Parts, opening: &Opening) -> Result<Self, Response> {
        let restores = opening.restores().filter(|_| opening.security().is_some());
        restores
            .cloned()
            .map(Self)
            .ok_or_else(|| opening.starting())
    }
}

impl From<Refused> for Failure {
    fn from(refused: Refused) -> Self {
        match refused {
            Refused::Invalid(message) => Self::new(ErrorCode::Invalid, message),
            Refused::NotFound(message) => Self::new(ErrorCode::NotFound, message),
            Refused::Unavailable(message) => Self::new(ErrorCode::Unavailable, message),
            Refused::Metadata(refusal) => refusal.into(),
        }
    }
}
