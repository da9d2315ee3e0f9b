//! Carries a request to the broker that coordinates its group, topic or queue. Requests and answers are JSON.

use std::sync::Arc;
use std::time::Duration;

use api::admin::{
    ErrorBody, ErrorCode, LetterJob, LetterJobSpec, LetterPage, LetterSearch, LetterStore,
};
use broker_coordinator::{Unavailable, retry_while_unavailable};
use broker_peer::{Encode as _, Json, Question, Service};
use bytes::Bytes;
use machine::metadata::feature::Level;
use machine::metadata::security::Mandate;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::state::store_key;
use crate::{DeadLetters, Error};

const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
/// From this level on, every broker checks the mandate of a job.
const MANDATE_LEVEL: Level = Level(11);

/// Each may be repeated.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Call {
    Backlog(String),
    Count(String),
    IsEmpty(String, Option<String>),
    Search(LetterStore, Box<LetterSearch>),
    Jobs(LetterStore),
    Start(LetterStore, String, Box<LetterJobSpec>),
    Cancel(LetterStore, String),
    /// Needs level 10.
    AwaitReports(String),
    /// Needs level 11.
    StartFor(LetterStore, String, Box<LetterJobSpec>, Arc<Mandate>),
}

impl Question for Call {
    const SERVICE: Service = Service::DeadLetters;
    type Codec = Json;
}

impl DeadLetters {
    pub async fn search(
        &self,
        store: LetterStore,
        search: LetterSearch,
    ) -> Result<LetterPage, ErrorBody> {
        self.ask(&store_key(&store), &Call::Search(store, search.into()))
            .await
    }

    pub async fn jobs(&self, store: LetterStore) -> Result<Vec<LetterJob>, ErrorBody> {
        self.ask(&store_key(&store), &Call::Jobs(store)).await
    }

    /// A known id returns its job, and starts nothing.
    pub async fn start_job(
        &self,
        store: LetterStore,
        id: String,
        spec: LetterJobSpec,
        mandate: Option<Arc<Mandate>>,
    ) -> Result<LetterJob, ErrorBody> {
        let key = store_key(&store);
        let call = match mandate.filter(|_| self.image().level >= MANDATE_LEVEL) {
            Some(mandate) => Call::StartFor(store, id, spec.into(), mandate),
            None => Call::Start(store, id, spec.into()),
        };
        self.ask(&key, &call).await
    }

    pub async fn cancel_job(&self, store: LetterStore, id: String) -> Result<LetterJob, ErrorBody> {
        self.ask(&store_key(&store), &Call::Cancel(store, id)).await
    }

    pub(crate) async fn ask<T: DeserializeOwned>(
        &self,
        key: &str,
        call: &Call,
    ) -> Result<T, ErrorBody> {
        let attempt = || async {
            let answer = self.ask_once(key, call).await;
            answer.unwrap_or_else(|| Err(Error::from(Unavailable::NotAvailable).into()))
        };
        retry_while_unavailable(attempt, |error| error.code == ErrorCode::Unavailable).await
    }

    async fn ask_once<T: DeserializeOwned>(
        &self,
        key: &str,
        call: &Call,
    ) -> Option<Result<T, ErrorBody>> {
        let coordinator = self.0.state.find(key).await.ok()?;
        self.0.parts.mesh.ask(coordinator, call).await.ok()
    }

    pub(crate) async fn answer(self, call: Call) -> Option<Bytes> {
        let late = |_| {
            encode(Err::<(), _>(Error::NotAnswered(
                "a partition or the queue has no leader; try again".to_owned(),
            )))
        };
        let answered = timeout(ANSWER_TIMEOUT, self.answer_here(call)).await;
        Some(answered.unwrap_or_else(late))
    }

    async fn answer_here(&self, call: Call) -> Bytes {
        match call {
            Call::Backlog(group) => encode(self.backlog_here(&group).await),
            Call::Count(topic) => encode(self.count_here(&topic).await),
            Call::IsEmpty(topic, group) => {
                encode(self.is_empty_here(&topic, group.as_deref()).await)
            }
            Call::Search(store, search) => encode(self.search_here(&store, &search).await),
            Call::Jobs(store) => encode(self.jobs_here(&store).await),
            Call::Start(store, id, spec) => encode(self.start_here(store, id, *spec, None).await),
            Call::StartFor(store, id, spec, mandate) => {
                encode(self.start_here(store, id, *spec, Some(mandate)).await)
            }
            Call::Cancel(store, id) => encode(self.cancel_here(&store, id).await),
            Call::AwaitReports(group) => encode(self.await_reports_here(&group).await),
        }
    }
}

fn encode(answer: Result<impl Serialize, Error>) -> Bytes {
    Json::encode(&answer.map_err(ErrorBody::from))
}
