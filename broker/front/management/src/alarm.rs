//! `/api/alarms`: the thresholds of the broker that is asked. RabbitMQ has no such paths: `rabbitmqctl` sets them
//! there, and `millrace amqpctl` by these.

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::put;
use broker_queue::Threshold;

use super::body::Body;
use super::role::Administrator;
use super::{Api, Failure};

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/alarms/memory", put(memory))
        .route("/alarms/disk", put(disk))
}

async fn memory(
    _: Administrator,
    State(api): State<Api>,
    body: Body,
) -> Result<StatusCode, Failure> {
    let threshold = threshold(&body)?;
    if matches!(threshold, Threshold::OfMemory(part) if part > 1.0) {
        return Err(Failure::bad_request("a part of the memory is 1 at most"));
    }
    api.survey.queues_here().set_memory_max(threshold);
    Ok(StatusCode::NO_CONTENT)
}

async fn disk(_: Administrator, State(api): State<Api>, body: Body) -> Result<StatusCode, Failure> {
    api.survey
        .queues_here()
        .set_disk_free_min(threshold(&body)?);
    Ok(StatusCode::NO_CONTENT)
}

fn threshold(body: &Body) -> Result<Threshold, Failure> {
    let threshold = match (body.get("bytes"), body.get("of_memory")) {
        (Some(bytes), None) => bytes.as_u64().map(Threshold::Bytes),
        (None, Some(factor)) => factor
            .as_f64()
            .filter(|factor| *factor >= 0.0)
            .map(Threshold::OfMemory),
        _ => None,
    };
    threshold.ok_or_else(|| Failure::bad_request("give either bytes or of_memory, 0 or more"))
}
