//! `DescribeTransactions` and `ListTransactions`, as `kafka-transactions` uses them (KIP-664, KIP-994, KIP-1152).

use std::collections::BTreeSet;
use std::sync::Arc;

use broker_coordinator_machine::txn::{State, Status, Transaction};
use broker_runtime::clock;
use kafka_wire::messages::{describe_transactions, list_transactions};
use kafka_wire::{ErrorCode, Str, Versions};
use machine::access::acl::{Operation, ResourceType};
use regex::bytes::Regex;

use crate::dispatch::{Answer, Call, Serve};
use crate::error_code;
use crate::session::Rights;

/// Kafka accepts these names in a filter. No transaction stays in either state.
const TRANSIENT_STATES: [&str; 2] = ["Dead", "PrepareEpochFence"];
const PATTERN_BYTES_MAX: usize = 4096;

impl Serve for describe_transactions::Request {
    const OFFERED: Versions = Versions::new(0, 0);

    async fn serve(self, call: Call) -> Answer<describe_transactions::Response> {
        let rights = call.rights();
        let mut response = describe_transactions::Response::default();
        // A short request could otherwise name a large transaction any number of times.
        let mut seen = BTreeSet::new();
        for id in self
            .transactional_ids
            .iter()
            .filter(|id| seen.insert(&***id))
        {
            let mut line = match describe(&call, &rights, id).await {
                Ok(transaction) => described(&rights, &transaction),
                Err(code) => describe_transactions::TransactionState {
                    error_code: code.code(),
                    ..Default::default()
                },
            };
            line.transactional_id = id.clone();
            response.transaction_states.push(line);
        }
        response.into()
    }
}

async fn describe(call: &Call, rights: &Rights, id: &Str) -> Result<Transaction, ErrorCode> {
    if !rights.may(Operation::Describe, ResourceType::TransactionalId, id) {
        return Err(ErrorCode::TransactionalIdAuthorizationFailed);
    }
    if id.is_empty() {
        return Err(ErrorCode::InvalidRequest);
    }
    let key = id.clone();
    let found = call
        .front
        .transactions
        .query(id, move |state| state.get(&key))
        .await;
    let found = found.map_err(|unavailable| error_code::coordinator(&unavailable))?;
    found.ok_or(ErrorCode::TransactionalIdNotFound)
}

fn described(
    rights: &Rights,
    transaction: &Transaction,
) -> describe_transactions::TransactionState {
    let mut topics: Vec<describe_transactions::TopicData> = Vec::new();
    for (topic, partition) in &transaction.partitions {
        match topics.last_mut() {
            Some(last) if *last.topic == **topic => last.partitions.push(*partition),
            _ => topics.push(describe_transactions::TopicData {
                topic: Str::from(&**topic),
                partitions: vec![*partition],
            }),
        }
    }
    topics.retain(|of| rights.has(Operation::Describe, ResourceType::Topic, &of.topic));
    describe_transactions::TransactionState {
        transaction_state: Str::from_static(transaction.status.name()),
        transaction_timeout_ms: transaction.timeout_ms,
        transaction_start_time_ms: transaction.start_ms,
        producer_id: transaction.producer.id,
        producer_epoch: transaction.producer.epoch,
        topics,
        ..Default::default()
    }
}

struct Filter {
    states: Vec<Status>,
    /// Empty for all producers.
    producer_ids: BTreeSet<i64>,
    started_before_ms: Option<i64>,
    pattern: Option<Regex>,
}

impl Serve for list_transactions::Request {
    const OFFERED: Versions = Versions::new(0, 2);

    async fn serve(self, call: Call) -> Answer<list_transactions::Response> {
        let failed = |code: ErrorCode| {
            list_transactions::Response {
                error_code: code.code(),
                ..Default::default()
            }
            .into()
        };
        let request = self.clone();
        let filter = tokio::task::spawn_blocking(move || Filter::of(&request)).await;
        let Some(filter) = filter.ok().flatten().map(Arc::new) else {
            return failed(ErrorCode::InvalidRegularExpression);
        };
        let (found, incomplete) = call
            .front
            .transactions
            .each(move |state| filter.list(state))
            .await;
        if let Some(unavailable) = incomplete {
            return failed(error_code::coordinator(&unavailable));
        }
        let Some(found) = found.into_iter().collect::<Option<Vec<_>>>() else {
            return failed(ErrorCode::PolicyViolation);
        };
        let rights = call.rights();
        let mut transaction_states: Vec<_> = found.into_iter().flatten().collect();
        transaction_states.retain(|line| {
            rights.has(
                Operation::Describe,
                ResourceType::TransactionalId,
                &line.transactional_id,
            )
        });
        let mut unknown_state_filters = self.state_filters;
        let known = Status::ALL.map(Status::name);
        unknown_state_filters
            .retain(|name| !known.contains(&&**name) && !TRANSIENT_STATES.contains(&&**name));
        list_transactions::Response {
            unknown_state_filters,
            transaction_states,
            ..Default::default()
        }
        .into()
    }
}

impl Filter {
    /// `None` if the pattern is not a valid regular expression.
    fn of(request: &list_transactions::Request) -> Option<Self> {
        let names = &request.state_filters;
        let is_asked =
            |status: &Status| names.is_empty() || names.iter().any(|name| **name == *status.name());
        let pattern = match request.transactional_id_pattern.as_deref() {
            None | Some("") => None,
            Some(text) if text.len() > PATTERN_BYTES_MAX => return None,
            Some(text) => Some(crate::pattern::compile(text, true).ok()?),
        };
        let duration_ms = request.duration_filter;
        Some(Self {
            states: Status::ALL.into_iter().filter(is_asked).collect(),
            producer_ids: request.producer_id_filters.iter().copied().collect(),
            started_before_ms: (duration_ms >= 0)
                .then(|| clock::wall_ms().saturating_sub(duration_ms)),
            pattern,
        })
    }

    fn list(&self, state: &State) -> Option<Vec<list_transactions::TransactionState>> {
        let matching = state.all().filter(|(id, transaction)| {
            self.states.contains(&transaction.status)
                && (self.producer_ids.is_empty()
                    || self.producer_ids.contains(&transaction.producer.id))
                && self
                    .started_before_ms
                    .is_none_or(|before_ms| transaction.start_ms < before_ms)
                && self
                    .pattern
                    .as_ref()
                    .is_none_or(|pattern| pattern.is_match(id.as_bytes()))
        });
        let lines = matching.map(|(id, transaction)| list_transactions::TransactionState {
            transactional_id: Str::from(&*id),
            producer_id: transaction.producer.id,
            transaction_state: Str::from_static(transaction.status.name()),
        });
        state.bounded(lines)
    }
}
