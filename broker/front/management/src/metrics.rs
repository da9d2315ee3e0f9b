//! `/metrics` for Prometheus, under the names that RabbitMQ's dashboards and alerts look for: this broker's
//! figures, and those of the queues and shards that it hosts, summed or one by one. Asks for no login, as
//! RabbitMQ's own listener for it does not.

mod broker;
mod exposition;
mod queue;
mod shard;

use axum::Router;
use axum::extract::{Query, State};
use axum::routing::get;

use self::exposition::Exposition;
use self::queue::{FAMILIES, HEADS_FAMILY};
use super::Api;

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/metrics", get(summed))
        .route("/metrics/per-object", get(by_queue))
        .route("/metrics/detailed", get(detailed))
}

async fn summed(State(api): State<Api>) -> Exposition {
    let queues = api.survey.figures();
    let mut exposition = Exposition::new("rabbitmq_");
    broker::all(&api, queues.len(), &mut exposition).await;
    for metric in FAMILIES.iter().flat_map(|family| family.metrics) {
        exposition.sum(metric, &queues);
    }
    shard::summed(&api, &mut exposition);
    exposition
}

async fn by_queue(State(api): State<Api>) -> Exposition {
    let queues = api.survey.figures();
    let mut exposition = Exposition::new("rabbitmq_");
    broker::all(&api, queues.len(), &mut exposition).await;
    for metric in FAMILIES.iter().flat_map(|family| family.metrics) {
        exposition.by_queue(metric, &queues);
    }
    exposition.heads(&queues);
    shard::one_by_one(&api, &mut exposition);
    exposition
}

/// The families and virtual hosts that the query names; no virtual host: all of them.
async fn detailed(
    State(api): State<Api>,
    Query(asked): Query<Vec<(String, String)>>,
) -> Exposition {
    let asks = |name: &str, value: &str| asked.iter().any(|(n, v)| n == name && v == value);
    let in_all = !asked.iter().any(|(name, _)| name == "vhost");
    let mut queues = api.survey.figures();
    queues.retain(|queue| in_all || asks("vhost", &queue.vhost));
    let mut exposition = Exposition::new("rabbitmq_detailed_");
    let families = FAMILIES.iter().filter(|family| asks("family", family.name));
    for metric in families.flat_map(|family| family.metrics) {
        exposition.by_queue(metric, &queues);
    }
    if asks("family", HEADS_FAMILY) {
        exposition.heads(&queues);
    }
    if asks("family", shard::FAMILY) {
        shard::one_by_one(&api, &mut exposition);
    }
    exposition.prefix = "rabbitmq_";
    broker::identity(&api, &mut exposition);
    exposition
}
