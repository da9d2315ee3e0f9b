//! `/ledger/v1/{consumer}/...`: claims and receipts, for a consumer whose effects are outside the brokers.

use api::admin::{LedgerResolve, Receipt};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use broker_queue::ledger::{Error, Handle};
use machine::access::acl::Operation;
use machine::ledger::{Claimed, Decision, Delivery, LEASE_MS_MAX, Outcome};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::body::Body;
use super::{Api, Call, Failure};

const LEASE_SECONDS: i64 = 30;
const RESULT_BYTES_MAX: usize = 4 << 10;
const TOKEN_BYTES_MAX: usize = 255;

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/ledger/v1/{consumer}/claim", post(claim))
        .route("/ledger/v1/{consumer}/confirm", post(confirm))
        .route("/ledger/v1/{consumer}/release", post(release))
        .route("/ledger/v1/{consumer}/resolve", post(resolve))
        .route("/ledger/v1/{consumer}/receipt", get(receipt))
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Claim {
    event: Box<RawValue>,
    token: String,
    lease_seconds: Option<i64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Held {
    source: String,
    id: String,
    token: String,
    result: Option<Box<RawValue>>,
}

async fn claim(call: Call, Body(claim, _memory): Body<Claim>) -> Result<Response, Failure> {
    #[derive(Deserialize)]
    struct CloudEvent {
        specversion: Option<serde::de::IgnoredAny>,
    }
    let ledger = of_claims(&call, &claim.token).await?;
    let lease_ms = claim
        .lease_seconds
        .unwrap_or(LEASE_SECONDS)
        .saturating_mul(1_000);
    if !(1..=LEASE_MS_MAX).contains(&lease_ms) {
        return Err(Failure::new(
            400,
            format!("leaseSeconds is between 1 and {}", LEASE_MS_MAX / 1_000),
        ));
    }
    let is_cloud_event = serde_json::from_str(claim.event.get())
        .is_ok_and(|event: CloudEvent| event.specversion.is_some());
    let (claimed, event) = ledger
        .claim(
            claim.event.get().to_owned().into(),
            is_cloud_event,
            &claim.token,
            lease_ms,
        )
        .await?;
    let refusal = |outcome: Outcome, reason: &str| {
        answer(
            StatusCode::UNPROCESSABLE_ENTITY,
            json!({"outcome": outcome.as_str(), "reason": reason}),
        )
    };
    Ok(match claimed {
        Claimed::Granted => {
            let intent = ledger.intent(&event);
            answer(
                StatusCode::CREATED,
                json!({"outcome": "claimed", "source": event.source, "id": event.id, "intent": intent}),
            )
        }
        Claimed::InProgress { left_ms } => {
            let seconds = left_ms.unsigned_abs().div_ceil(1_000).to_string();
            (
                [(header::RETRY_AFTER, seconds)],
                answer(StatusCode::CONFLICT, json!({"outcome": "in-progress"})),
            )
                .into_response()
        }
        Claimed::Uncertain => answer(
            StatusCode::CONFLICT,
            json!({"outcome": Outcome::Uncertain.as_str()}),
        ),
        Claimed::Declined(Decision::Known(entry)) => {
            let (source, id) = (&event.source, &event.id);
            let receipt = ledger.shown(source, id, entry);
            let receipt = ledger.with_result(source, id, receipt).await?;
            with_receipt(Outcome::Suppressed, &receipt)
        }
        Claimed::Declined(Decision::Rejected(reason)) => refusal(Outcome::Rejected, &reason),
        Claimed::Declined(Decision::UpdateRequired) => refusal(
            Outcome::UpdateRequired,
            &format!(
                "version {} is not accepted, or not registered",
                event.version
            ),
        ),
        Claimed::Declined(Decision::Full | Decision::Admitted) => {
            answer(StatusCode::TOO_MANY_REQUESTS, json!({"outcome": "full"}))
        }
    })
}

async fn confirm(call: Call, Body(held, _memory): Body<Held>) -> Result<Response, Failure> {
    let ledger = of_claims(&call, &held.token).await?;
    // JSON has line breaks only between its tokens, and a record of the journal is one line.
    let result = held
        .result
        .map(|result| result.get().replace(['\n', '\r'], " "));
    if result
        .as_ref()
        .is_some_and(|result| result.len() > RESULT_BYTES_MAX)
    {
        return Err(Failure::new(
            400,
            format!(
                "result has more than {RESULT_BYTES_MAX} bytes; store it elsewhere and give a reference"
            ),
        ));
    }
    Ok(
        match ledger
            .confirm(&held.source, &held.id, &held.token, result)
            .await?
        {
            Some(receipt) => with_receipt(Outcome::Recorded, &receipt),
            None => answer(StatusCode::CONFLICT, json!({"outcome": "claim-lost"})),
        },
    )
}

async fn release(call: Call, Body(held, _memory): Body<Held>) -> Result<StatusCode, Failure> {
    of_claims(&call, &held.token)
        .await?
        .release(&held.source, &held.id, &held.token)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn resolve(
    call: Call,
    Body(asked, _memory): Body<LedgerResolve>,
) -> Result<Json<Value>, Failure> {
    let ledger = find(&call, Operation::Alter).await?;
    let audited = call.access.begin_resolution(&ledger.terms.consumer);
    if !ledger.resolve(&asked).await? {
        audited.finish("refused");
        return Err(Failure::new(
            404,
            "The effect of this event is not uncertain",
        ));
    }
    audited.finish("ok");
    Ok(Json(
        json!({"outcome": if asked.happened { Outcome::Recorded.as_str() } else { "released" }}),
    ))
}

async fn receipt(call: Call) -> Result<Json<Receipt>, Failure> {
    let ledger = find(&call, Operation::Read).await?;
    let (source, id) = call
        .parameter("source")
        .zip(call.parameter("id"))
        .ok_or_else(|| Failure::new(400, "Give the parameters source and id"))?;
    ledger
        .receipt(source, id)
        .await?
        .map(Json)
        .ok_or_else(|| Failure::new(404, "The ledger does not know this event"))
}

async fn of_claims(call: &Call, token: &str) -> Result<Handle, Failure> {
    let ledger = find(call, Operation::Write).await?;
    if ledger.terms.delivery != Delivery::Http {
        return Err(Failure::new(
            400,
            "This consumer reads a queue or an inbox; only a consumer with http makes claims",
        ));
    }
    if !(1..=TOKEN_BYTES_MAX).contains(&token.len()) {
        return Err(Failure::new(
            400,
            format!("token has 1 to {TOKEN_BYTES_MAX} bytes; draw a random one for each attempt"),
        ));
    }
    Ok(ledger)
}

async fn find(call: &Call, operation: Operation) -> Result<Handle, Failure> {
    let image = call.current().await.map_err(|_| Error::Unavailable)?;
    let ledger = call
        .api
        .queues
        .ledger(call.segment("consumer").unwrap_or_default());
    let ledger = ledger.ok_or_else(|| {
        Failure::new(
            404,
            "No contract names this consumer; write NAME@RESULTVERSION",
        )
    })?;
    call.access
        .check_ledger(&image, operation, &ledger.journal_topic())?;
    Ok(ledger)
}

fn with_receipt(outcome: Outcome, receipt: &Receipt) -> Response {
    answer(
        StatusCode::OK,
        json!({"outcome": outcome.as_str(), "receipt": receipt}),
    )
}

fn answer(status: StatusCode, body: Value) -> Response {
    (status, Json(body)).into_response()
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::new(
            if error == Error::Unavailable {
                503
            } else {
                400
            },
            error.to_string(),
        )
    }
}
