//! The ledgers of consumers, from any broker. The rules are in `machine::ledger`, and the shard's side is in
//! `quorum::ledgers`.
//!
//! ```text
//! publish, feed, claim -> stamping => shard: decide -> the consumer's queue | its inbox | its .refused queue
//!                                     ack, commit, confirm -> receipt           every outcome -> journal
//! ```

pub(crate) mod call;
mod outcomes;
mod replay;
mod result;
pub(crate) mod stamping;

use std::sync::{Arc, OnceLock};

use api::admin;
use broker_contract::{Checks, Stamper};
use bytes::Bytes;
use futures::future::BoxFuture;
use machine::ledger::{Claimed, Entry, Event, Key, Outcome, State, Terms};
use machine::metadata::image::QueueKind;

use self::call::{Answer, Call, Request};
use super::Queues;
use super::links::Links;
use super::message::Message;
use super::quorum::command::Command;
use super::quorum::ledgers::tree::Resources;

pub use stamping::with_parts;

/// Answers the committed offsets of a group in a topic, by partition. The ledger knows of every failure below them.
pub type GroupOffsets =
    Box<dyn Fn(String, String) -> BoxFuture<'static, Vec<(i32, i64)>> + Send + Sync>;

/// What all ledgers of one broker share.
pub(crate) struct Shared {
    pub(crate) checks: Checks,
    pub(crate) resources: Arc<Resources>,
    pub(crate) group_offsets: OnceLock<GroupOffsets>,
}

/// One consumer's ledger. Its calls wait until the shard has a leader.
pub struct Handle {
    queues: Queues,
    stamper: Stamper,
    pub terms: Terms,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("the ledger's shard has no leader, or does not know the ledger yet; try again")]
    Unavailable,
    #[error("{0}")]
    Invalid(String),
}

impl Shared {
    pub(crate) fn new(queue_memory_bytes: usize) -> Self {
        Self {
            checks: Checks::default(),
            resources: Arc::new(Resources::new(queue_memory_bytes)),
            group_offsets: OnceLock::new(),
        }
    }
}

impl Queues {
    pub fn checks(&self) -> &Checks {
        &self.links.ledgers().checks
    }

    /// Without it, the records of an inbox never get receipts.
    pub fn follow_groups(&self, offsets: GroupOffsets) {
        self.links.ledgers().group_offsets.get_or_init(|| offsets);
    }

    /// `None` unless a contract names the consumer `NAME@RESULTVERSION`.
    pub fn ledger(&self, consumer: &str) -> Option<Handle> {
        let stamper = Stamper::of_consumer(self.checks(), &self.links.image(), consumer)?;
        Some(Handle {
            queues: self.clone(),
            terms: Terms::of(&stamper.holder)?,
            stamper,
        })
    }
}

impl Handle {
    pub fn journal_topic(&self) -> String {
        self.stamper.consumer().journal_topic()
    }

    /// Fails until the shard has the terms that this broker knows.
    pub async fn status(&self) -> Result<admin::Ledger, Error> {
        let status = match self.ask(Request::Status, Vec::new()).await? {
            Answer::Status(status) if status.revision >= self.terms.revision => status,
            _ => return Err(Error::Unavailable),
        };
        let effects = status
            .first_uncertain
            .into_iter()
            .map(|one| admin::UncertainEffect {
                source: one.event.source,
                id: one.event.id,
                since_ms: one.since_ms,
            });
        Ok(admin::Ledger {
            consumer: self.terms.consumer.clone(),
            accepts: self.terms.accepts.clone(),
            receipts: status.receipts,
            pending: status.pending,
            uncertain: status.uncertain,
            refused: status.refused,
            outcomes: Outcome::ALL
                .map(|outcome| outcome.as_str().to_owned())
                .into_iter()
                .zip(status.counts)
                .collect(),
            complete_since_ms: status.complete_since_ms,
            uncertain_effects: effects.collect(),
        })
    }

    pub async fn receipt(&self, source: &str, id: &str) -> Result<Option<admin::Receipt>, Error> {
        match self.entry(Request::Receipt, source, id).await? {
            Some(receipt) => self.with_result(source, id, receipt).await.map(Some),
            None => Ok(None),
        }
    }

    /// `event` is the envelope, as plain JSON or as a structured CloudEvent.
    pub async fn claim(
        &self,
        event: Bytes,
        is_cloud_event: bool,
        token: &str,
        lease_ms: i64,
    ) -> Result<(Claimed, Event), Error> {
        let (message, event) = stamping::of_claim(&self.stamper, event, is_cloud_event);
        let request = Request::Claim {
            token: broker_contract::token(token),
            lease_ms,
        };
        match self.ask(request, vec![message]).await? {
            Answer::Claimed(claimed) => Ok((claimed, event)),
            _ => Err(Error::Unavailable),
        }
    }

    /// `None` if the claim is lost.
    pub async fn confirm(
        &self,
        source: &str,
        id: &str,
        token: &str,
        result: Option<String>,
    ) -> Result<Option<admin::Receipt>, Error> {
        let token = broker_contract::token(token);
        self.entry(|key| Request::Confirm { key, token, result }, source, id)
            .await
    }

    pub async fn release(&self, source: &str, id: &str, token: &str) -> Result<(), Error> {
        let (key, token) = (
            broker_contract::key(source, id),
            broker_contract::token(token),
        );
        self.ask(Request::Release { key, token }, Vec::new())
            .await
            .map(drop)
    }

    /// False if the event is not uncertain.
    pub async fn resolve(&self, resolve: &admin::LedgerResolve) -> Result<bool, Error> {
        const NOTE_BYTES_MAX: usize = 4 << 10;
        if resolve.note.len() > NOTE_BYTES_MAX {
            return Err(Error::Invalid(format!(
                "a note has at most {NOTE_BYTES_MAX} bytes"
            )));
        }
        let key = broker_contract::key(&resolve.source, &resolve.id);
        let remark = if resolve.note.is_empty() {
            String::new()
        } else {
            serde_json::Value::from(&*resolve.note).to_string()
        };
        let request = Request::Resolve {
            key,
            happened: resolve.happened,
            remark,
        };
        let is_resolved = self.ask(request, Vec::new()).await? == Answer::Done(true);
        let may_abandon = !resolve.happened
            && !self.inbox().is_empty()
            && self.queues.links.image().level >= machine::ledger::OUTCOMES_LEVEL;
        if is_resolved || !may_abandon {
            return Ok(is_resolved);
        }
        let event = Event {
            key,
            source: resolve.source.clone(),
            id: resolve.id.clone(),
            ..Event::default()
        };
        Ok(self.ask(Request::Abandon(event), Vec::new()).await? == Answer::Done(true))
    }

    /// The idempotency key for the provider of an external effect.
    pub fn intent(&self, event: &Event) -> Option<String> {
        stamping::intent(&self.stamper, event)
    }

    pub fn shown(&self, source: &str, id: &str, entry: Entry) -> admin::Receipt {
        let (state, recorded_at_ms) = match entry.state {
            State::Pending { .. } => ("pending", None),
            State::Uncertain => (Outcome::Uncertain.as_str(), None),
            State::Recorded { at_ms, .. } => (Outcome::Recorded.as_str(), Some(at_ms)),
        };
        admin::Receipt {
            key: format!("{}:{source}:{id}", self.terms.consumer),
            state: state.to_owned(),
            input_schema_version: entry.version,
            result_version: self.terms.result_version,
            recorded_at_ms,
            result: None,
        }
    }

    async fn entry(
        &self,
        request: impl FnOnce(Key) -> Request,
        source: &str,
        id: &str,
    ) -> Result<Option<admin::Receipt>, Error> {
        match self
            .ask(request(broker_contract::key(source, id)), Vec::new())
            .await?
        {
            Answer::Entry(entry) => Ok(entry.map(|entry| self.shown(source, id, entry))),
            _ => Err(Error::Unavailable),
        }
    }

    async fn ask(&self, request: Request, messages: Vec<Message>) -> Result<Answer, Error> {
        let holder = &self.stamper.holder;
        let QueueKind::Quorum { shard } = holder.kind else {
            return Err(Error::Unavailable);
        };
        ask(
            &self.queues.links,
            shard,
            Call {
                ledger: holder.id,
                request,
                messages,
            },
        )
        .await
    }
}

pub(crate) async fn ask(links: &Links, shard: model::ShardId, call: Call) -> Result<Answer, Error> {
    let reply = links.command(shard, Command::Ledger(call).encode()).await;
    reply
        .and_then(|reply| call::decode(&reply).ok())
        .ok_or(Error::Unavailable)
}
