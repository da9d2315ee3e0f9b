//! `/api/health/checks` and `/api/aliveness-test`: 200 when all is well, 503 and the reason when it is not.

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use broker_queue::Outcome;
use machine::metadata::image::QueueKind;
use machine::value::Table;
use serde_json::{Value, json};

use super::{Api, Failure, Visitor, listener, node};

/// RabbitMQ's name, too.
const ALIVENESS_QUEUE: &str = "aliveness-test";

pub(super) fn routes() -> Router<Api> {
    let checks = "/health/checks";
    let at = |check: &str| format!("{checks}/{check}");
    Router::new()
        .route(&at("alarms"), get(alarms))
        .route(&at("local-alarms"), get(local_alarms))
        .route(&at("node-is-quorum-critical"), get(quorum_critical))
        .route(&at("port-listener/{port}"), get(port_listener))
        .route(&at("protocol-listener/{name}"), get(protocol_listener))
        // Nothing here can fail in those ways: no mirrors, no process per virtual host.
        .route(&at("virtual-hosts"), get(well))
        .route(&at("node-is-mirror-sync-critical"), get(well))
        .route(
            &at("certificate-expiration/{within}/{unit}"),
            get(certificates),
        )
        .route(&at("ready-to-serve-clients"), get(ready))
        .route(&at("is-in-service"), get(ready))
        .route(&at("below-node-connection-limit"), get(connection_limit))
        .route(&at("metadata-store/initialized"), get(ready))
        .route(&at("metadata-store/initialized/with-data"), get(ready))
        .route("/healthchecks/node", get(local_alarms))
        .route("/aliveness-test/{vhost}", get(aliveness))
}

fn ok() -> Response {
    Json(json!({ "status": "ok" })).into_response()
}

fn failed(reason: &str, mut details: Value) -> Response {
    if let Some(details) = details.as_object_mut() {
        details.insert("status".to_owned(), json!("failed"));
        details.insert("reason".to_owned(), json!(reason));
    }
    (StatusCode::SERVICE_UNAVAILABLE, Json(details)).into_response()
}

/// Fails if a certificate of this broker expires within that time. A month has 30 days and a year 365.
async fn certificates(
    _visitor: Visitor,
    State(api): State<Api>,
    Path((within, unit)): Path<(String, String)>,
) -> Response {
    let listeners: Vec<_> = api.front.security.listeners().with_tls().collect();
    if listeners.is_empty() {
        return ok();
    }
    let units = [("days", 1), ("weeks", 7), ("months", 30), ("years", 365)];
    let days = units
        .into_iter()
        .find(|(name, _)| unit.eq_ignore_ascii_case(name));
    let (Ok(within), Some((_, days))) = (within.parse::<u32>(), days) else {
        return Failure::bad_request("give a whole number and one of days, weeks, months, years")
            .into_response();
    };
    let deadline = broker_runtime::clock::wall_ms() / 1_000 + i64::from(within) * days * 86_400;
    let expiring = listeners
        .iter()
        .map(|(name, tls)| (name, tls.status().certificate.not_after));
    let expiring = expiring.filter(|(_, not_after)| *not_after <= deadline);
    let expired: Vec<Value> = expiring
        .map(|(name, not_after)| json!({ "listener": name, "expires_at": not_after }))
        .collect();
    if expired.is_empty() {
        return ok();
    }
    failed("Certificates expiring", json!({ "expired": expired }))
}

async fn well(_visitor: Visitor) -> Response {
    ok()
}

async fn ready(_visitor: Visitor, State(api): State<Api>) -> Response {
    let this = api.metadata().this_broker();
    if api.image().is_active(this) {
        return ok();
    }
    failed("this broker is fenced or being drained", json!({}))
}

async fn connection_limit(_visitor: Visitor, State(api): State<Api>) -> Response {
    let limit = api.front.config.connections_max;
    if api.survey.node().await.amqp_connections() < limit as u64 {
        return ok();
    }
    failed(
        "node connection limit is reached",
        json!({ "limit": limit }),
    )
}

async fn alarms(_visitor: Visitor, State(api): State<Api>) -> Response {
    let image = api.image();
    let nodes = api.survey.nodes().await;
    let alarms = nodes.iter().flat_map(|(broker, stats)| {
        let node = node::name(&image, *broker);
        let alarms = stats.short_of();
        alarms.map(move |resource| json!({ "node": node, "resource": resource }))
    });
    calm(alarms, "There are alarms in effect in the cluster")
}

async fn local_alarms(_visitor: Visitor, State(api): State<Api>) -> Response {
    let node = node::name(&api.image(), api.metadata().this_broker());
    let stats = api.survey.node().await;
    let alarms = stats.short_of();
    let alarms = alarms.map(|resource| json!({ "node": node, "resource": resource }));
    calm(alarms, "There are alarms in effect on the node")
}

/// All is well when there are no alarms.
fn calm(alarms: impl Iterator<Item = Value>, otherwise: &str) -> Response {
    let alarms: Vec<Value> = alarms.collect();
    if alarms.is_empty() {
        return ok();
    }
    failed(otherwise, json!({ "alarms": alarms }))
}

/// Would quorum queues lose their majority with this broker?
async fn quorum_critical(_visitor: Visitor, State(api): State<Api>) -> Response {
    let image = api.image();
    if image.brokers.len() < 2 {
        let alone = json!({ "status": "ok", "reason": "single node cluster" });
        return Json(alone).into_response();
    }
    let this = api.metadata().this_broker();
    let shards = image.shards.values();
    let critical = shards.filter(|shard| {
        let left = shard.members.iter();
        let left =
            left.filter(|id| **id != this && node::is_up(&api, **id) && !shard.behind.contains(id));
        shard.members.contains(&this) && left.count() * 2 <= shard.members.len()
    });
    let critical: Vec<_> = critical.map(|shard| shard.id).collect();
    let queues = image
        .vhosts
        .values()
        .flat_map(|vhost| vhost.queues.values());
    let endangered = queues.filter(|queue| match queue.kind {
        QueueKind::Quorum { shard } => critical.contains(&shard),
        QueueKind::Classic { .. } | QueueKind::Stream { .. } => false,
    });
    let endangered = endangered.map(|queue| {
        json!({
            "name": queue.name,
            "readable_name": format!("queue '{}' in vhost '{}'", queue.name, queue.vhost),
            "virtual_host": queue.vhost,
            "type": "rabbit_quorum_queue",
        })
    });
    let endangered: Vec<Value> = endangered.collect();
    if endangered.is_empty() {
        return ok();
    }
    let reason =
        "There are quorum queues that would lose their quorum if the target node is shut down";
    failed(reason, json!({ "queues": endangered }))
}

async fn port_listener(
    _visitor: Visitor,
    State(api): State<Api>,
    Path(port): Path<String>,
) -> Result<Response, Failure> {
    let wrong = |_| Failure::bad_request("Invalid port");
    let port: u16 = port.parse().map_err(wrong)?;
    let image = api.image();
    let ports = listener::own(&api, &image).iter().map(|of| of.port);
    let plugins = api.survey.listeners().iter().map(|of| of.address.port());
    let ports: Vec<u16> = ports
        .chain(api.ports.iter().copied())
        .chain(plugins)
        .collect();
    if ports.contains(&port) {
        return Ok(Json(json!({ "status": "ok", "port": port })).into_response());
    }
    let details = json!({ "missing": port, "ports": ports });
    Ok(failed("No active listener", details))
}

async fn protocol_listener(
    _visitor: Visitor,
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Response {
    let image = api.image();
    let listeners = listener::own(&api, &image).iter();
    let mut protocols: Vec<&str> = listeners
        .map(|of| listener::protocol(of.listener))
        .collect();
    // Where this was asked.
    protocols.push("http");
    protocols.extend(api.survey.listeners().iter().map(|of| of.protocol.as_str()));
    let is_missing = |asked: &&str| !protocols.contains(&listener::listed_name(asked).as_str());
    let missing = Vec::from_iter(name.split(',').filter(is_missing));
    if missing.is_empty() {
        return Json(json!({ "status": "ok", "protocol": name, "protocols": protocols }))
            .into_response();
    }
    let details = json!({ "missing": missing.join(","), "protocols": protocols });
    failed("No active listener", details)
}

/// Declares a queue, and sends a message through it.
async fn aliveness(
    visitor: Visitor,
    State(api): State<Api>,
    Path(vhost): Path<String>,
) -> Result<Response, Failure> {
    let mut direct = api.direct(&visitor, &vhost)?;
    let properties = amqp_wire::Properties::default();
    let body = bytes::Bytes::from_static(b"test_message");
    direct
        .declare_queue(ALIVENESS_QUEUE, false, false, &Table::new())
        .await?;
    direct
        .publish("", ALIVENESS_QUEUE, &properties, body)
        .await?;
    direct.get(ALIVENESS_QUEUE, 1, Outcome::Ack).await?;
    Ok(ok())
}
