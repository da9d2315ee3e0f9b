//! `/v1/vhosts/{vhost}/queues/{name}/browse`: messages of a queue, shown without being delivered.

use std::time::Duration;

use api::admin::{Browse, BrowseFrom, Browsed, ErrorCode, Payload};
use axum::Json;
use axum::extract::{Path, State};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use broker_queue::Error;
use broker_queue::browse::page::{MESSAGES_MAX, SKIP_MAX};
use broker_queue::browse::{BrowseError, Shown};
use tokio::time::timeout;

use super::error::{Body, Failure};
use super::queue::{find, start};
use super::{Api, arguments};

/// Time for the host of the queue, or the leader of its topic, to answer.
const BROWSE_TIMEOUT: Duration = Duration::from_secs(20);

pub(super) async fn browse(
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
    Body(Browse { from, limit }): Body<Browse>,
) -> Result<Json<Vec<Browsed>>, Failure> {
    let (_, queue) = find(&api, &vhost, &name)?;
    if !(1..=MESSAGES_MAX).contains(&limit) {
        let message = format!("must be 1 to {MESSAGES_MAX}");
        return Err(Failure::invalid("limit", message));
    }
    let queues = &api.parts.queues;
    let page = match from {
        BrowseFrom::Ready(skip) if skip > SKIP_MAX => {
            let message = format!("at most {SKIP_MAX} messages can be skipped");
            return Err(Failure::invalid("from", message));
        }
        BrowseFrom::Ready(skip) => {
            timeout(BROWSE_TIMEOUT, queues.browse(&queue, skip, limit)).await
        }
        BrowseFrom::Retained(from) => {
            let page = queues.browse_retained(&queue, start(from), limit);
            timeout(BROWSE_TIMEOUT, page).await
        }
    };
    match page.unwrap_or_else(|_| Err(Error::TimedOut(queue.name.clone()).into())) {
        Ok(page) => Ok(Json(page.iter().map(browsed).collect())),
        Err(BrowseError::Queue(Error::NotFound(_))) => Err(Failure::not_found("queue", &name)),
        Err(BrowseError::Queue(error)) => {
            Err(Failure::new(ErrorCode::Unavailable, error.to_string()))
        }
        Err(error) => Err(Failure::new(ErrorCode::Invalid, error.to_string())),
    }
}

fn browsed(shown: &Shown) -> Browsed {
    let message = &shown.message;
    let mut headers = message.headers();
    if let Some(deaths) = &message.deaths {
        headers.extend(deaths.headers());
    }
    Browsed {
        place: shown.place,
        exchange: message.exchange.to_string(),
        routing_key: message.routing_key.to_string(),
        redelivered: shown.redelivered,
        delivery_count: shown.delivery_count,
        headers: arguments::to_json(&headers),
        bytes: message.body.len() as u64,
        body: match std::str::from_utf8(&message.body) {
            Ok(text) => Payload::Text(text.to_owned()),
            Err(_) => Payload::Base64(STANDARD.encode(&message.body)),
        },
    }
}
