//! Messages over HTTP: `publish` to an exchange, `get` from a queue. For tests and for people, as RabbitMQ says
//! of its own: each message costs a request.

mod properties;

use axum::extract::{DefaultBodyLimit, Path, State};
use axum::routing::post;
use axum::{Json, Router};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use broker_queue::Outcome;
use broker_vhost::Got;
use bytes::Bytes;
use serde_json::{Value, json};

use super::body::{Body, LARGE_BYTES_MAX, short};
use super::exchange::named;
use super::scope::Scope;
use super::{Api, Failure};

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/exchanges/{vhost}/{name}/publish", post(publish))
        .route("/queues/{vhost}/{name}/get", post(get))
        .layer(DefaultBodyLimit::max(LARGE_BYTES_MAX))
}

/// A message may be large: whoever may not enter the virtual host has none of it read.
async fn publish(
    scope: Scope,
    State(api): State<Api>,
    Path((vhost, exchange)): Path<(String, String)>,
    body: Body,
) -> Result<Json<Value>, Failure> {
    let mut direct = api.direct(&scope.visitor, &vhost)?;
    body.require(&["routing_key", "properties", "payload", "payload_encoding"])?;
    let payload = payload(&body)?;
    let properties = properties::read(&body)?;
    let routing_key = short(body.text("routing_key")?)?;
    let exchange = short(named(&exchange))?;
    let published = direct.publish(exchange, routing_key, &properties, payload);
    let routed = published.await.map_err(|exception| {
        let code = exception.code.number();
        Failure::bad_request(format!("{code} {exception}"))
    })?;
    Ok(Json(json!({ "routed": routed })))
}

fn payload(body: &Body) -> Result<Bytes, Failure> {
    let payload = body.text("payload")?;
    match body.text("payload_encoding")? {
        "string" => Ok(Bytes::copy_from_slice(payload.as_bytes())),
        "base64" => {
            let wrong = |_| Failure::bad_request(json!(["not_base64", payload]));
            Ok(STANDARD.decode(payload).map_err(wrong)?.into())
        }
        encoding => Err(unsupported("encoding", encoding)),
    }
}

fn unsupported(what: &str, given: &str) -> Failure {
    Failure::bad_request(json!([format!("unsupported_{what}"), given]))
}

async fn get(
    scope: Scope,
    State(api): State<Api>,
    Path((vhost, queue)): Path<(String, String)>,
    body: Body,
) -> Result<Json<Value>, Failure> {
    let mut direct = api.direct(&scope.visitor, &vhost)?;
    body.require(&["count", "ackmode", "encoding"])?;
    let count = usize::try_from(body.number("count")?.unwrap_or(0)).unwrap_or(0);
    let outcome = outcome(&body)?;
    let is_plain = match body.text("encoding")? {
        "auto" => true,
        "base64" => false,
        encoding => return Err(unsupported("encoding", encoding)),
    };
    let truncate = body.number("truncate")?;
    let truncate = truncate.and_then(|bytes| usize::try_from(bytes).ok());
    let got = direct.get(&queue, count, outcome).await;
    let got = got.map_err(|exception| Failure::named(&exception))?;
    let shown = got.iter().map(|got| shown(got, is_plain, truncate));
    Ok(Json(shown.collect()))
}

/// What becomes of the messages once they are shown.
fn outcome(body: &Body) -> Result<Outcome, Failure> {
    match body.text("ackmode")? {
        "ack_requeue_true" | "reject_requeue_true" => Ok(Outcome::Requeue),
        "ack_requeue_false" => Ok(Outcome::Ack),
        "reject_requeue_false" => Ok(Outcome::Reject),
        mode => Err(unsupported("ackmode", mode)),
    }
}

/// A payload that is text is shown as it is where the client leaves it to the broker.
fn shown(got: &Got, is_plain: bool, truncate: Option<usize>) -> Value {
    let payload = got.body.get(..truncate.unwrap_or(usize::MAX));
    let payload = payload.unwrap_or(&got.body);
    let text = std::str::from_utf8(payload).ok().filter(|_| is_plain);
    let (payload, encoding) = match text {
        Some(text) => (text.to_owned(), "string"),
        None => (STANDARD.encode(payload), "base64"),
    };
    json!({
        "payload_bytes": got.body.len(),
        "redelivered": got.redelivered,
        "exchange": got.exchange,
        "routing_key": got.routing_key,
        "message_count": got.left,
        "properties": properties::shown(&got.properties),
        "payload": payload,
        "payload_encoding": encoding,
    })
}
