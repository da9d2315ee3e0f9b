//! `/v1/transactions`.

use api::admin::{ErrorCode, PartitionName, Transaction, TransactionAbort, Transactions};
use axum::Json;
use axum::extract::{Path, State};
use broker_coordinator_machine::txn::{self, Command};
use broker_txn::Failed;
use model::BrokerId;
use serde::Deserialize;

use super::partition::topic_named;
use super::remote::{Question, ask_all, ask_coordinator, unavailable};
use crate::Api;
use crate::error::{Body, Failure, Params};

#[derive(Deserialize)]
pub(super) struct Only {
    #[serde(default)]
    open: bool,
}

pub(super) async fn list(
    State(api): State<Api>,
    Params(only): Params<Only>,
) -> Result<Json<Transactions>, Failure> {
    let question = Question::Transactions {
        only_open: only.open,
    };
    let (lists, unanswered) = ask_all::<Option<Vec<Transaction>>>(&api, &question).await;
    let lists: Vec<_> = lists.into_iter().collect::<Option<_>>().ok_or_else(|| {
        let message = "a list of all transactional ids does not fit millrace.transaction.bytes; list the open transactions, or show one id";
        Failure::new(ErrorCode::Invalid, message)
    })?;
    let mut transactions: Vec<_> = lists.into_iter().flatten().collect();
    transactions.sort_by(|a, b| a.id.cmp(&b.id));
    Ok(Json(Transactions {
        transactions,
        unanswered,
    }))
}

pub(super) async fn show(
    State(api): State<Api>,
    Path(id): Path<String>,
) -> Result<Json<Transaction>, Failure> {
    ask(&api, &id, &Question::Transaction { id: id.clone() })
        .await
        .map(Json)
}

pub(super) async fn abort(
    State(api): State<Api>,
    Path(id): Path<String>,
    Body(TransactionAbort { since_ms }): Body<TransactionAbort>,
) -> Result<Json<Transaction>, Failure> {
    let question = Question::Abort {
        id: id.clone(),
        since_ms,
    };
    ask(&api, &id, &question).await.map(Json)
}

async fn ask(api: &Api, id: &str, question: &Question) -> Result<Transaction, Failure> {
    // The search for a coordinator would create the topic.
    topic_named(&api.image(), broker_txn::TOPIC).map_err(|_| not_found(id))?;
    ask_coordinator(api, || api.parts.kafka.transactions.find(id), question).await
}

/// `None` if the list would take too much memory.
pub(super) async fn list_here(
    api: &Api,
    only_open: bool,
) -> Result<Option<Vec<Transaction>>, Failure> {
    let this = api.parts.config.node_id;
    let look = move |state: &txn::State| {
        let wanted = state
            .all()
            .filter(|(_, known)| !(only_open && known.status.is_idle()));
        let listed = wanted.map(|(id, known)| shown(this, &id, &known));
        state.bounded(listed)
    };
    match api.parts.kafka.transactions.each(look).await {
        (lists, None) => {
            let lists: Option<Vec<_>> = lists.into_iter().collect();
            Ok(lists.map(|lists| lists.into_iter().flatten().collect()))
        }
        (_, Some(why)) => Err(unavailable(why)),
    }
}

pub(super) async fn show_here(api: &Api, id: &str) -> Result<Transaction, Failure> {
    let (this, key) = (api.parts.config.node_id, id.to_owned());
    let look = move |state: &txn::State| Some(shown(this, &key, &state.get(&key)?));
    let found = api.parts.kafka.transactions.query(id, look).await;
    found.map_err(unavailable)?.ok_or_else(|| not_found(id))
}

pub(super) async fn abort_here(api: &Api, id: &str, start_ms: i64) -> Result<Transaction, Failure> {
    match api
        .parts
        .kafka
        .transactions
        .submit(&id.into(), Command::Abort { start_ms })
        .await
    {
        Ok(_) => show_here(api, id).await,
        Err(Failed::Unavailable(why)) => Err(unavailable(why)),
        Err(Failed::Refused(_)) => {
            let state = show_here(api, id).await?.state;
            let message = format!("that transaction is decided already; '{id}' is now {state}");
            Err(Failure::new(ErrorCode::Conflict, message))
        }
    }
}

fn not_found(id: &str) -> Failure {
    Failure::not_found("transactional id", id)
}

fn shown(coordinator: BrokerId, id: &str, known: &txn::Transaction) -> Transaction {
    let partitions = known
        .partitions
        .iter()
        .map(|(topic, partition)| PartitionName {
            topic: topic.to_string(),
            partition: *partition,
        });
    Transaction {
        id: id.to_owned(),
        coordinator: coordinator.0,
        state: known.status.name().to_owned(),
        producer_id: known.producer.id,
        producer_epoch: known.producer.epoch,
        timeout_ms: known.timeout_ms,
        since_ms: (!known.status.is_idle()).then_some(known.start_ms),
        partitions: partitions.collect(),
    }
}
