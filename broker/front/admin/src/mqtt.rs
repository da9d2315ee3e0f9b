//! `/v1/vhosts/{vhost}/mqtt`: retained messages and sessions.

use std::sync::{Arc, Weak};

use api::admin::{
    ErrorCode, MqttSession, MqttSessionPage, MqttSessionSearch, RetainedMessage, RetainedPage,
    RetainedSearch,
};
use api::mqtt::{MqttState, session_queue};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use serde::Deserialize;

use super::Api;
use super::error::{Failure, Params};
use super::queue::{find, stats};

#[derive(Deserialize)]
struct Excerpt {
    bytes_max: Option<usize>,
}

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/v1/vhosts/{vhost}/mqtt/retained", get(list_retained))
        .route(
            "/v1/vhosts/{vhost}/mqtt/retained/{topic}",
            get(show_retained).delete(delete_retained),
        )
        .route("/v1/vhosts/{vhost}/mqtt/sessions", get(list_sessions))
        .route(
            "/v1/vhosts/{vhost}/mqtt/sessions/{client_id}",
            get(show_session).delete(delete_session),
        )
}

async fn list_retained(
    State(api): State<Api>,
    Path(vhost): Path<String>,
    Params(search): Params<RetainedSearch>,
) -> Result<Json<RetainedPage>, Failure> {
    let page = mqtt(&api)?.list_retained(&vhost, search).await;
    page.map(Json).map_err(Failure)
}

async fn show_retained(
    State(api): State<Api>,
    Path((vhost, topic)): Path<(String, String)>,
    Params(Excerpt { bytes_max }): Params<Excerpt>,
) -> Result<Json<RetainedMessage>, Failure> {
    let bytes_max = bytes_max.unwrap_or(usize::MAX);
    let message = mqtt(&api)?.show_retained(&vhost, &topic, bytes_max).await;
    message.map(Json).map_err(Failure)
}

async fn delete_retained(
    State(api): State<Api>,
    Path((vhost, topic)): Path<(String, String)>,
) -> Result<StatusCode, Failure> {
    let deleted = mqtt(&api)?.delete_retained(&vhost, &topic).await;
    deleted.map(|()| StatusCode::NO_CONTENT).map_err(Failure)
}

async fn list_sessions(
    State(api): State<Api>,
    Path(vhost): Path<String>,
    Params(search): Params<MqttSessionSearch>,
) -> Result<Json<MqttSessionPage>, Failure> {
    let page = mqtt(&api)?.list_sessions(&vhost, search).await;
    let mut page = page.map_err(Failure)?;
    if page.sessions.is_empty() {
        return Ok(Json(page));
    }
    // One survey takes the place of a question for each queue.
    let figures = api.parts.survey.figures().await;
    let queues = figures.queues.get(vhost.as_str());
    for session in &mut page.sessions {
        let name = session_queue(&session.client_id);
        session.messages = match find(&api, &vhost, &name) {
            Ok(_) => queues
                .and_then(|queues| queues.get(name.as_str()))
                .map(|queue| queue.ready + queue.unacked),
            Err(_) => Some(0),
        };
    }
    Ok(Json(page))
}

async fn show_session(
    State(api): State<Api>,
    Path((vhost, client_id)): Path<(String, String)>,
) -> Result<Json<MqttSession>, Failure> {
    let session = mqtt(&api)?.show_session(&vhost, &client_id).await;
    let mut session = session.map_err(Failure)?;
    session.summary.messages = match find(&api, &vhost, &session_queue(&client_id)) {
        Ok((_, queue)) => stats(&api, &queue)
            .await
            .map(|stats| stats.ready + stats.unacked),
        Err(_) => Some(0),
    };
    Ok(Json(session))
}

async fn delete_session(
    State(api): State<Api>,
    Path((vhost, client_id)): Path<(String, String)>,
) -> Result<StatusCode, Failure> {
    let deleted = mqtt(&api)?.delete_session(&vhost, &client_id).await;
    deleted.map(|()| StatusCode::NO_CONTENT).map_err(Failure)
}

fn mqtt(api: &Api) -> Result<Arc<dyn MqttState>, Failure> {
    let state = api.parts.mqtt.as_ref().and_then(Weak::upgrade);
    state.ok_or_else(|| {
        Failure::new(
            ErrorCode::Unavailable,
            "this broker is stopping; ask another one",
        )
    })
}
