//! Carries a request to the broker that coordinates its group, topic or queue. Requests and answers are JSON.

use std::time::Duration;

use api::admin::{
    ErrorBody, ErrorCode, LetterJob, LetterJobSpec, LetterPage, LetterSearch, LetterStore,
};
use broker_coordinator::Unavailable;
use broker_peer::{Handler, Service};
use bytes::Bytes;
use futures::future::BoxFuture;
use model::BrokerId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout};

use crate::state::store_key;
use crate::{DeadLetters, Error};

/// The wait for a coordinator that is being elected or loads its state.
const COORDINATOR_TIMEOUT: Duration = Duration::from_secs(10);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
const RETRY_PAUSE: Duration = Duration::from_millis(100);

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
    ) -> Result<LetterJob, ErrorBody> {
        self.ask(&store_key(&store), &Call::Start(store, id, spec.into()))
            .await
    }

    pub async fn cancel_job(&self, store: LetterStore, id: String) -> Result<LetterJob, ErrorBody> {
        self.ask(&store_key(&store), &Call::Cancel(store, id)).await
    }

    pub(crate) async fn ask<T: DeserializeOwned>(
        &self,
        key: &str,
        call: &Call,
    ) -> Result<T, ErrorBody> {
        let until = Instant::now() + COORDINATOR_TIMEOUT;
        loop {
            let answer = self.ask_once(key, call).await;
            match answer.unwrap_or_else(|| Err(Error::from(Unavailable::NotAvailable).into())) {
                Err(ErrorBody {
                    code: ErrorCode::Unavailable,
                    ..
                }) if Instant::now() < until => sleep(RETRY_PAUSE).await,
                answer => return answer,
            }
        }
    }

    async fn ask_once<T: DeserializeOwned>(
        &self,
        key: &str,
        call: &Call,
    ) -> Option<Result<T, ErrorBody>> {
        let coordinator = self.0.state.find(key).await.ok()?;
        let answer = self
            .0
            .parts
            .mesh
            .call(
                coordinator,
                Service::DeadLetters,
                serde_json::to_vec(call).ok()?.into(),
            )
            .await;
        serde_json::from_slice(&answer.ok()?).ok()
    }

    async fn answer(&self, call: Call) -> Bytes {
        match call {
            Call::Backlog(group) => encode(self.backlog_here(&group).await),
            Call::Count(topic) => encode(self.count_here(&topic).await),
            Call::IsEmpty(topic, group) => {
                encode(self.is_empty_here(&topic, group.as_deref()).await)
            }
            Call::Search(store, search) => encode(self.search_here(&store, &search).await),
            Call::Jobs(store) => encode(self.jobs_here(&store).await),
            Call::Start(store, id, spec) => encode(self.start_here(store, id, *spec).await),
            Call::Cancel(store, id) => encode(self.cancel_here(&store, id).await),
        }
    }
}

fn encode(answer: Result<impl Serialize, Error>) -> Bytes {
    serde_json::to_vec(&answer.map_err(ErrorBody::from))
        .unwrap_or_default()
        .into()
}

impl Handler for DeadLetters {
    fn call(&self, _: BrokerId, request: Bytes) -> BoxFuture<'static, Bytes> {
        let letters = self.clone();
        Box::pin(async move {
            let Ok(call) = serde_json::from_slice(&request) else {
                return Bytes::new();
            };
            let late = |_| {
                encode(Err::<(), _>(Error::NotAnswered(
                    "a partition or the queue has no leader; try again".to_owned(),
                )))
            };
            timeout(ANSWER_TIMEOUT, letters.answer(call))
                .await
                .unwrap_or_else(late)
        })
    }
}
