//! `/v1/figures` and `/v1/history`.

use api::admin::{ErrorCode, History, HistoryOf, HistorySpan};
use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use serde::Deserialize;

use super::Api;
use super::error::{Failure, Params};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct HistoryQuery {
    of: Kind,
    name: Option<String>,
    vhost: Option<String>,
    #[serde(default)]
    span: HistorySpan,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Kind {
    Cluster,
    Topic,
    Queue,
    Exchange,
    Group,
}

pub(super) async fn show(State(api): State<Api>) -> Result<Response, Failure> {
    let figures = api.parts.survey.figures().await;
    // A large cluster has megabytes of JSON.
    let encoded = tokio::task::spawn_blocking(move || Json(figures).into_response()).await;
    encoded.map_err(|error| Failure::new(ErrorCode::Internal, error.to_string()))
}

pub(super) async fn history(
    State(api): State<Api>,
    Params(query): Params<HistoryQuery>,
) -> Result<Json<History>, Failure> {
    let span = query.span;
    let of = existing(&api, query).await?;
    Ok(Json(api.parts.survey.history(of, span).await))
}

async fn existing(api: &Api, query: HistoryQuery) -> Result<HistoryOf, Failure> {
    let image = api.image();
    let vhost = query.vhost.unwrap_or_else(|| "/".to_owned());
    let within = image
        .vhosts
        .get(vhost.as_str())
        .ok_or_else(|| Failure::not_found("vhost", &vhost));
    match (query.of, query.name) {
        (Kind::Cluster, _) => Ok(HistoryOf::Cluster),
        (_, None) => Err(Failure::invalid(
            "name",
            "a topic, queue, exchange or group needs a name",
        )),
        (Kind::Topic, Some(name)) => match image.topic_names.get(name.as_str()) {
            Some(_) => Ok(HistoryOf::Topic(name)),
            None => Err(Failure::not_found("topic", &name)),
        },
        (Kind::Queue, Some(name)) => match within?.queues.get(name.as_str()) {
            Some(_) => Ok(HistoryOf::Queue { vhost, name }),
            None => Err(Failure::not_found("queue", &name)),
        },
        (Kind::Exchange, Some(name)) => match within?.exchanges.get(name.as_str()) {
            Some(_) => Ok(HistoryOf::Exchange { vhost, name }),
            None => Err(Failure::not_found("exchange", &name)),
        },
        (Kind::Group, Some(name)) => match api.parts.survey.group(&name).await.map_err(Failure)? {
            Some(_) => Ok(HistoryOf::Group(name)),
            None => Err(Failure::not_found("group", &name)),
        },
    }
}
