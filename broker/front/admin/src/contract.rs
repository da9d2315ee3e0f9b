//! `/v1/contracts`: event contracts with their consumers.

use std::sync::Arc;
use std::time::Duration;

use api::admin::{self, ContractSpec, ErrorCode, Outcome, Put};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::{Extension, Json};
use machine::metadata::command::Command;
use machine::metadata::contract::{Consumer, Contract, Group};
use machine::metadata::image::Image;
use machine::metadata::registry::name;

use super::Api;
use super::error::{Body, Failure};

/// Between two looks whether a shard has a ledger's terms.
const LEDGER_POLL: Duration = Duration::from_millis(20);

pub(super) async fn list(State(api): State<Api>) -> Result<Json<Vec<admin::Contract>>, Failure> {
    let mut all = Vec::new();
    for contract in api.image().contracts.by_name.values() {
        all.push(with_warnings(&api, contract.clone()).await?);
    }
    Ok(Json(all))
}

pub(super) async fn show(
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<Json<admin::Contract>, Failure> {
    let image = api.image();
    let contract = image
        .contracts
        .by_name
        .get(&name)
        .ok_or_else(|| Failure::not_found("contract", &name))?;
    Ok(Json(with_warnings(&api, contract.clone()).await?))
}

/// Answers when the ledgers go by the contract.
pub(super) async fn put(
    State(api): State<Api>,
    Path(name): Path<String>,
    Body(spec): Body<ContractSpec>,
) -> Result<(Extension<Outcome>, Json<Put<admin::Contract>>), Failure> {
    let (contract, image) = (Arc::new(stored(&name, spec)?), api.image());
    let outcome = match image.contracts.by_name.get(&name) {
        None => Outcome::Created,
        Some(known) if *known == contract => Outcome::Unchanged,
        Some(_) => Outcome::Altered,
    };
    if outcome != Outcome::Unchanged {
        let judged = contract.clone();
        let checked = tokio::task::spawn_blocking(move || check(&image, &judged)).await;
        checked.map_err(|error| Failure::new(ErrorCode::Internal, error.to_string()))??;
        api.submit(command(&contract)).await?;
    }
    let in_force = async {
        for consumer in &contract.consumers {
            while let Some(ledger) = api.parts.queues.ledger(&consumer.id())
                && ledger.status().await.is_err()
            {
                tokio::time::sleep(LEDGER_POLL).await;
            }
        }
        Ok(())
    };
    super::ledger::in_time(in_force).await?;
    Ok((
        Extension(outcome),
        Json(Put {
            outcome,
            object: with_warnings(&api, contract).await?,
        }),
    ))
}

pub(super) async fn delete(
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<StatusCode, Failure> {
    if !api.image().contracts.by_name.contains_key(&name) {
        return Err(Failure::not_found("contract", &name));
    }
    api.submit(Command::SetContract {
        name,
        contract: None,
    })
    .await?;
    Ok(StatusCode::NO_CONTENT)
}

pub(super) fn command(contract: &Contract) -> Command {
    Command::SetContract {
        name: contract.name.clone(),
        contract: Some(Box::new(contract.clone())),
    }
}

/// Answers `NotFound` for a subject, a version or a topic that may still come.
pub(super) fn check(image: &Image, contract: &Contract) -> Result<(), Failure> {
    let known = image.contracts.by_name.get(&contract.name);
    if known.is_some_and(|known| only_removes(known, contract)) {
        return Ok(());
    }
    if let Some(subject) = &contract.subject
        && !image
            .registry
            .subjects
            .contains_key(&*name::qualified("", subject))
    {
        return Err(Failure::not_found("subject", subject));
    }
    let new = contract
        .consumers
        .iter()
        .filter(|consumer| image.contracts.consumer(&consumer.id()).is_none());
    for consumer in new.clone() {
        let group = consumer.group.as_ref();
        if let Some(policy) = group.and_then(|group| image.failure_policies.get(&*group.id)) {
            super::failure::check_ledger(image, consumer, policy)?;
        }
    }
    if let Some(group) = new
        .filter_map(|consumer| consumer.group.as_ref())
        .find(|group| !image.topic_names.contains_key(&*group.from))
    {
        return Err(Failure::not_found("topic", &group.from));
    }
    broker_contract::check_reads(&image.registry, contract).map_err(|unknown| {
        match unknown.may_come {
            true => Failure::new(ErrorCode::NotFound, unknown.message),
            false => Failure::invalid("consumers", unknown.message),
        }
    })
}

/// The removal of targets or consumers must succeed also after the contract's subject was deleted.
fn only_removes(known: &Contract, new: &Contract) -> bool {
    let mut rest = known.clone();
    rest.topics.retain(|name| new.topics.contains(name));
    rest.exchanges.retain(|name| new.exchanges.contains(name));
    rest.queues.retain(|name| new.queues.contains(name));
    rest.consumers.retain(|one| new.consumers.contains(one));
    rest == *new && known != new
}

pub(super) fn stored(name: &str, spec: ContractSpec) -> Result<Contract, Failure> {
    let consumer = |one: admin::ConsumerSpec| Consumer {
        name: one.name,
        result_version: one.result_version,
        accepts: one.accepts,
        reads: one.reads,
        queue: one.queue,
        group: one.group.map(|group| Group {
            id: group.id,
            from: group.from,
            inbox: group.inbox,
        }),
        external: one.external,
        refuse_renamed: one.refuse_renamed,
        keep_ms: one.keep_ms,
        receipts_max: one.receipts_max,
    };
    let contract = Contract {
        name: name.to_owned(),
        vhost: spec.vhost,
        topics: spec.topics,
        exchanges: spec.exchanges,
        queues: spec.queues,
        observe: spec.observe,
        source_prefixes: spec.source_prefixes,
        types: spec.types,
        optional: spec.optional,
        subject: spec.subject,
        consumers: spec.consumers.into_iter().map(consumer).collect(),
    };
    contract
        .check()
        .map_err(|invalid| Failure::invalid(invalid.field, invalid.reason))?;
    Ok(contract)
}

/// A contract may come before its objects, so these are no errors. They may be typos.
fn absent(image: &Image, contract: &Contract) -> Vec<String> {
    let vhost = image.vhosts.get(&*contract.vhost);
    let read = contract
        .consumers
        .iter()
        .flat_map(|consumer| &consumer.queue);
    let topics = contract
        .topics
        .iter()
        .filter(|name| !image.topic_names.contains_key(name.as_str()));
    let exchanges = contract
        .exchanges
        .iter()
        .filter(|name| vhost.is_none_or(|vhost| !vhost.exchanges.contains_key(name.as_str())));
    let queues = contract
        .queues
        .iter()
        .chain(read)
        .filter(|name| vhost.is_none_or(|vhost| !vhost.queues.contains_key(name.as_str())));
    let topics = topics.map(|name| format!("topic '{name}'"));
    topics
        .chain(exchanges.map(|name| format!("exchange '{name}'")))
        .chain(queues.map(|name| format!("queue '{name}'")))
        .collect()
}

async fn with_warnings(api: &Api, contract: Arc<Contract>) -> Result<admin::Contract, Failure> {
    let (image, checks) = (api.image(), api.parts.queues.checks().clone());
    let mut shown = shown(&image, &contract);
    if contract.consumers.iter().any(|one| !one.reads.is_empty()) {
        let compare = move || checks.dropped_fields(&image.registry, &contract);
        let warnings = tokio::task::spawn_blocking(compare).await;
        shown.warnings =
            warnings.map_err(|error| Failure::new(ErrorCode::Internal, error.to_string()))?;
    }
    Ok(shown)
}

fn shown(image: &Image, contract: &Contract) -> admin::Contract {
    let (newest_version, behind) = broker_contract::behind(&image.registry, contract);
    let consumer = |one: Consumer| admin::ConsumerSpec {
        name: one.name,
        result_version: one.result_version,
        accepts: one.accepts,
        reads: one.reads,
        queue: one.queue,
        group: one.group.map(|group| admin::ConsumerGroupSpec {
            id: group.id,
            from: group.from,
            inbox: group.inbox,
        }),
        external: one.external,
        refuse_renamed: one.refuse_renamed,
        keep_ms: one.keep_ms,
        receipts_max: one.receipts_max,
    };
    let Contract {
        name,
        vhost,
        topics,
        exchanges,
        queues,
        observe,
        source_prefixes,
        types,
        optional,
        subject,
        consumers,
    } = contract.clone();
    let consumers = consumers.into_iter().map(consumer).collect();
    let spec = ContractSpec {
        vhost,
        topics,
        exchanges,
        queues,
        observe,
        source_prefixes,
        types,
        optional,
        subject,
        consumers,
    };
    admin::Contract {
        name,
        spec,
        newest_version,
        behind,
        absent: absent(image, contract),
        warnings: Vec::new(),
    }
}
