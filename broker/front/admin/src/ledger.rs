//! `/v1/ledgers`: the ledgers of consumers, their receipts, uncertain effects and replays.

use std::time::Duration;

use api::admin::{ErrorCode, Ledger, LedgerReplay, LedgerReplayed, LedgerResolve, Receipt};
use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use broker_queue::ledger::{Error, Handle};
use futures::future::try_join_all;
use serde::Deserialize;

use super::Api;
use super::error::{Body, Failure, Params};

/// Time for the leader of the shard to be found, and to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Deserialize)]
pub(super) struct EventId {
    source: String,
    id: String,
}

pub(super) async fn list(State(api): State<Api>) -> Result<Json<Vec<Ledger>>, Failure> {
    let image = api.image();
    let consumers = image
        .contracts
        .by_name
        .values()
        .flat_map(|contract| &contract.consumers);
    let ledgers: Vec<Handle> = consumers
        .filter_map(|consumer| api.parts.queues.ledger(&consumer.id()))
        .collect();
    in_time(try_join_all(ledgers.iter().map(Handle::status)))
        .await
        .map(Json)
}

pub(super) async fn show(
    State(api): State<Api>,
    Path(consumer): Path<String>,
) -> Result<Json<Ledger>, Failure> {
    in_time(find(&api, &consumer)?.status()).await.map(Json)
}

pub(super) async fn receipt(
    State(api): State<Api>,
    Path(consumer): Path<String>,
    Params(event): Params<EventId>,
) -> Result<Json<Receipt>, Failure> {
    let receipt = in_time(find(&api, &consumer)?.receipt(&event.source, &event.id)).await?;
    let message = || {
        format!(
            "the ledger of {consumer} has no receipt for the event '{}' of '{}'; a refused event is in the queue {consumer}.refused, and a failed one among the consumer's dead letters",
            event.id, event.source
        )
    };
    receipt
        .map(Json)
        .ok_or_else(|| Failure::new(ErrorCode::NotFound, message()))
}

pub(super) async fn resolve(
    State(api): State<Api>,
    Path(consumer): Path<String>,
    Body(asked): Body<LedgerResolve>,
) -> Result<StatusCode, Failure> {
    if in_time(find(&api, &consumer)?.resolve(&asked)).await? {
        return Ok(StatusCode::NO_CONTENT);
    }
    Err(Failure::new(
        ErrorCode::NotFound,
        format!(
            "no uncertain event has the id '{}' and the source '{}'; millrace ledger show {consumer} lists them",
            asked.id, asked.source
        ),
    ))
}

/// Runs for as long as the client waits.
pub(super) async fn replay(
    State(api): State<Api>,
    Path(consumer): Path<String>,
    Body(asked): Body<LedgerReplay>,
) -> Result<Json<LedgerReplayed>, Response> {
    let ledger = find(&api, &consumer).map_err(|failure| failure.into_response())?;
    ledger
        .replay(&asked)
        .await
        .map(Json)
        .map_err(|error| match asked.new_id {
            Some(_) => (StatusCode::UNPROCESSABLE_ENTITY, Failure::from(error)).into_response(),
            None => Failure::from(error).into_response(),
        })
}

fn find(api: &Api, consumer: &str) -> Result<Handle, Failure> {
    let message = || {
        format!(
            "no contract names the consumer '{consumer}'; write NAME@RESULTVERSION, as millrace ledger list shows it"
        )
    };
    api.parts
        .queues
        .ledger(consumer)
        .ok_or_else(|| Failure::new(ErrorCode::NotFound, message()))
}

pub(super) async fn in_time<T>(
    asked: impl Future<Output = Result<T, Error>>,
) -> Result<T, Failure> {
    Ok(tokio::time::timeout(ANSWER_TIMEOUT, asked)
        .await
        .unwrap_or(Err(Error::Unavailable))?)
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::new(
            if error == Error::Unavailable {
                ErrorCode::Unavailable
            } else {
                ErrorCode::Invalid
            },
            error.to_string(),
        )
    }
}
