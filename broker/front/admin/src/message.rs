//! The records of topics, the messages of queues, and the routing tester.

use api::admin::{
    MessagePage, MessageSearch, PartitionOffsets, Produce, Produced, RouteTest, RouteTrace, Trim,
    Trimmed,
};
use axum::extract::{DefaultBodyLimit, Path, State};
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::Deserialize;

use super::Api;
use super::error::{Body, Failure, Params};
use super::offsets::check_level;

#[derive(Deserialize)]
struct ProduceOptions {
    #[serde(default)]
    partial: bool,
}

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/v1/topics/{name}/search", post(search_topic))
        .route(
            "/v1/topics/{name}/records",
            post(produce).layer(DefaultBodyLimit::max(Produce::BYTES_MAX)),
        )
        .route("/v1/topics/{name}/offsets", get(offsets))
        .route("/v1/topics/{name}/trim", post(trim))
        .route(
            "/v1/vhosts/{vhost}/queues/{name}/search",
            post(search_queue),
        )
        .route("/v1/vhosts/{vhost}/route", post(route))
}

async fn search_topic(
    State(api): State<Api>,
    Path(name): Path<String>,
    Body(search): Body<MessageSearch>,
) -> Result<Json<MessagePage>, Failure> {
    let page = api.parts.browser.search_topic(&name, &search).await;
    page.map(Json).map_err(Failure)
}

async fn search_queue(
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
    Body(search): Body<MessageSearch>,
) -> Result<Json<MessagePage>, Failure> {
    let page = api.parts.browser.search_queue(&vhost, &name, &search).await;
    page.map(Json).map_err(Failure)
}

async fn produce(
    State(api): State<Api>,
    Path(name): Path<String>,
    Params(ProduceOptions { partial }): Params<ProduceOptions>,
    Body(records): Body<Produce>,
) -> Result<Json<Produced>, Failure> {
    check_level(&api, "producing through the admin API")?;
    let produced = api.parts.browser.produce(&name, records, partial).await;
    produced.map(Json).map_err(Failure)
}

async fn offsets(
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<Json<Vec<PartitionOffsets>>, Failure> {
    let offsets = api.parts.browser.offsets(&name).await;
    offsets.map(Json).map_err(Failure)
}

async fn trim(
    State(api): State<Api>,
    Path(name): Path<String>,
    Body(trim): Body<Trim>,
) -> Result<Json<Vec<Trimmed>>, Failure> {
    check_level(&api, "trimming through the admin API")?;
    let trimmed = api.parts.browser.trim(&name, trim).await;
    trimmed.map(Json).map_err(Failure)
}

async fn route(
    State(api): State<Api>,
    Path(vhost): Path<String>,
    Body(test): Body<RouteTest>,
) -> Result<Json<RouteTrace>, Failure> {
    let trace = api.parts.browser.route(vhost, test).await;
    trace.map(Json).map_err(Failure)
}
