//! `/v1/vhosts/{vhost}/queues/{name}/replay`: dead letters go back to the queues that gave them up.

use api::admin::{DeadLetter, ErrorCode, Replay, Replayed};
use axum::Json;
use axum::extract::{Path, State};
use broker_queue::Reason;
use broker_queue::replay::{ReplayError, Selection};

use super::Api;
use super::error::{Body, Failure};
use super::queue::find;

/// Letters a second, at least: one in a quarter of an hour.
const RATE_MIN: f64 = 0.001;

pub(super) async fn replay(
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
    Body(asked): Body<Replay>,
) -> Result<Json<Replayed>, Failure> {
    let (_, queue) = find(&api, &vhost, &name)?;
    if asked
        .rate
        .is_some_and(|rate| !rate.is_finite() || rate < RATE_MIN)
    {
        let message = format!("must be a number, {RATE_MIN} or more");
        return Err(Failure::invalid("rate", message));
    }
    let selection = Selection {
        from: asked.from,
        reason: asked.reason.as_deref().map(reason).transpose()?,
        headers: asked.headers,
        limit: asked.limit.unwrap_or(u64::MAX),
        rate: asked.rate,
        dry_run: asked.dry_run,
    };
    let replayed = api.parts.queues.replay(&queue, &selection).await;
    let report = replayed.map_err(|error| {
        let code = match error {
            ReplayError::HasLedger(_) | ReplayError::IsFilling(_) => ErrorCode::Invalid,
            ReplayError::Queue(_) => ErrorCode::Unavailable,
        };
        Failure::new(code, error.to_string())
    })?;
    let letters = report.shown.iter().map(|letter| DeadLetter {
        queue: letter.queue.to_string(),
        reason: letter.reason.as_str().to_owned(),
        exchange: letter.exchange.to_string(),
        routing_key: letter.routing_key.to_string(),
        bytes: letter.bytes as u64,
    });
    Ok(Json(Replayed {
        examined: report.examined,
        replayed: report.replayed,
        refused: report.refused + report.blocked,
        letters: letters.collect(),
    }))
}

fn reason(text: &str) -> Result<Reason, Failure> {
    let all = [
        Reason::Rejected,
        Reason::Expired,
        Reason::MaxLen,
        Reason::DeliveryLimit,
    ];
    let found = all.into_iter().find(|reason| reason.as_str() == text);
    found.ok_or_else(|| {
        let message = "must be one of rejected, expired, maxlen, delivery_limit";
        Failure::invalid("reason", message)
    })
}
