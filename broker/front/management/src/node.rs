//! `/api/nodes`: the brokers, under names of the form that RabbitMQ's nodes have.

use std::collections::{BTreeSet, HashMap};

use axum::extract::{Query, State};
use axum::routing::get;
use axum::{Json, Router};
pub(super) use broker_vhost::node::name;
use machine::metadata::image::Image;
use model::BrokerId;
use serde_json::{Value, json};

use super::listing::Listing;
use super::merge::merge;
use super::role::Monitor;
use super::selector::Selector;
use super::survey::NodeStats;
use super::{Api, Failure, exchange};

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/nodes", get(list))
        .route("/nodes/{name}", get(show))
}

/// The broker of that [`name`].
///
/// # Errors
/// 404 when the cluster has none.
pub(super) fn named(image: &Image, wanted: &str) -> Result<BrokerId, Failure> {
    let mut ids = image.brokers.keys().copied();
    let found = ids.find(|id| name(image, *id) == wanted);
    found.ok_or_else(Failure::not_found)
}

/// Does the broker answer?
pub(super) fn is_up(api: &Api, id: BrokerId) -> bool {
    let mesh = api.survey.mesh();
    id == mesh.this_broker() || mesh.alive().borrow().is_alive(id)
}

async fn list(
    _: Monitor,
    State(api): State<Api>,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let image = api.image();
    listing.of(all(&api, &image, &api.survey.nodes().await))
}

async fn show(
    _: Monitor,
    State(api): State<Api>,
    selector: Selector,
    Query(listing): Query<Listing>,
) -> Result<Json<Value>, Failure> {
    let image = api.image();
    let found = selector.one_of(all(&api, &image, &api.survey.nodes().await))?;
    Ok(Json(listing.columns_of(found)))
}

fn all(api: &Api, image: &Image, stats: &HashMap<BrokerId, NodeStats>) -> Vec<Value> {
    let brokers = image.brokers.values();
    let shown = brokers.map(|broker| {
        let name = name(image, broker.id);
        let Some(stats) = stats.get(&broker.id) else {
            return json!({ "name": name, "type": "disc", "running": false });
        };
        let process = &stats.process;
        let shown = json!({
            "name": name,
            "type": "disc",
            "running": true,
            "being_drained": broker.in_controlled_shutdown,
            "uptime": stats.uptime_ms,
            "os_pid": process.id.to_string(),
            "processors": process.processors,
            "run_queue": 0,
            "mem_used": process.resident_bytes,
            "mem_limit": stats.memory_bytes_max,
            "mem_alarm": stats.alarms.0,
            "disk_free": stats.disk_free_bytes,
            "disk_free_limit": stats.disk_free_bytes_min,
            "disk_free_alarm": stats.alarms.1,
            "fd_used": process.files,
            "fd_total": process.files_max,
            "sockets_used": stats.connections,
            "sockets_total": process.files_max,
            // Threads stand for Erlang's processes.
            "proc_used": process.threads,
            "proc_total": 1 << 20,
            "rates_mode": "basic",
            "partitions": [],
            "enabled_plugins": enabled_plugins(stats),
            "applications": [{
                "name": "millrace",
                "description": "Millrace",
                "version": env!("CARGO_PKG_VERSION"),
            }],
        });
        let versions_and_churn = json!({
            "rabbitmq_version": api.front.config.version,
            "erlang_version": "0",
            "erlang_full_version": format!("Millrace {}", env!("CARGO_PKG_VERSION")),
            "exchange_types": exchange::types(),
            "mem_calculation_strategy": "rss",
            "cluster_links": [],
            "connection_created": stats.connections_opened,
            "connection_closed": stats.connections_closed(),
            "channel_created": stats.channels_opened,
            "channel_closed": stats.channels_opened.saturating_sub(stats.channels),
        });
        merge(shown, versions_and_churn)
    });
    shown.collect()
}

fn enabled_plugins(stats: &NodeStats) -> BTreeSet<String> {
    let built_in = [
        "rabbitmq_federation",
        "rabbitmq_federation_management",
        "rabbitmq_management",
        "rabbitmq_prometheus",
        "rabbitmq_shovel",
        "rabbitmq_shovel_management",
    ];
    let served = stats
        .listeners
        .iter()
        .map(super::PluginListener::plugin_name);
    served.chain(built_in.map(str::to_owned)).collect()
}
