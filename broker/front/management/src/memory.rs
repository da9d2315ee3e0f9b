//! `/api/nodes/{name}/memory`: what a broker's resident memory holds, in bytes. Only messages are counted apart
//! (`binary`, where RabbitMQ has them); all the rest is `other_system`.

use axum::extract::{Path, State};
use axum::routing::get;
use axum::{Json, Router};
use serde_json::{Value, json};

use super::merge::merge;
use super::role::Monitor;
use super::survey::NodeStats;
use super::{Api, Failure, node};

/// RabbitMQ's other parts. They are told as 0, since `rabbitmqadmin` reads no answer that lacks one.
const NOT_COUNTED: [&str; 24] = [
    "connection_readers",
    "connection_writers",
    "connection_channels",
    "connection_other",
    "queue_procs",
    "quorum_queue_procs",
    "quorum_queue_dlx_procs",
    "stream_queue_procs",
    "stream_queue_replica_reader_procs",
    "stream_queue_coordinator_procs",
    "plugins",
    "metadata_store",
    "other_proc",
    "metrics",
    "mgmt_db",
    "mnesia",
    "quorum_ets",
    "metadata_store_ets",
    "other_ets",
    "msg_index",
    "code",
    "atom",
    "allocated_unused",
    "reserved_unallocated",
];

pub(super) fn routes() -> Router<Api> {
    Router::new().route("/nodes/{name}/memory", get(show))
}

async fn show(
    _: Monitor,
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<Json<Value>, Failure> {
    let broker = node::named(&api.image(), &name)?;
    let stats = api.survey.node_of(broker).await;
    let memory = stats
        .as_ref()
        .map_or_else(|| json!("not_available"), breakdown);
    Ok(Json(json!({ "memory": memory })))
}

fn breakdown(stats: &NodeStats) -> Value {
    let resident = stats.process.resident_bytes;
    // What is counted need not be resident, and tools show parts of the whole.
    let messages = stats.message_bytes.min(resident);
    let counted = json!({
        "binary": messages,
        "other_system": resident - messages,
        "strategy": "rss",
        // They differ by `allocated_unused` and `reserved_unallocated`.
        "total": { "erlang": resident, "allocated": resident, "rss": resident },
    });
    let others = NOT_COUNTED.into_iter().map(|part| (part, 0));
    merge(others.collect(), counted)
}
