//! Questions to one broker or to all, as JSON. A broker of level 8 refuses the service, and counts as not answering.

use std::time::Duration;

use api::admin::{ConfigEdit, ErrorBody, ErrorCode, GroupOffset, OffsetDeletion};
use broker_coordinator::Unavailable;
use broker_peer::{Handler, Service};
use bytes::Bytes;
use futures::future::BoxFuture;
use model::BrokerId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use super::{config, group, log_dir, share, transaction};
use crate::Api;
use crate::error::Failure;

const SURVEY_TIMEOUT: Duration = Duration::from_secs(5);
/// The wait for a coordinator that is being elected or loads its state.
const COORDINATOR_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_millis(100);

#[derive(Serialize, Deserialize)]
pub(super) enum Question {
    Connections,
    LogDir {
        topic: Option<String>,
    },
    Configs,
    EditConfigs(ConfigEdit),
    Transactions {
        only_open: bool,
    },
    Transaction {
        id: String,
    },
    Abort {
        id: String,
        since_ms: i64,
    },
    Offsets {
        group: String,
    },
    DeleteOffsets {
        group: String,
        deletion: OffsetDeletion,
    },
    SetStarts {
        group: String,
        offsets: Vec<GroupOffset>,
    },
}

pub(super) struct Server(pub(super) Api);

impl Handler for Server {
    fn call(&self, _from: BrokerId, question: Bytes) -> BoxFuture<'static, Bytes> {
        let api = self.0.clone();
        Box::pin(async move {
            match serde_json::from_slice(&question) {
                Ok(question) => answer(&api, question).await,
                Err(_) => Bytes::new(),
            }
        })
    }
}

async fn answer(api: &Api, question: Question) -> Bytes {
    match question {
        Question::Connections => reply(Ok((api.parts.kafka.connections)())),
        Question::LogDir { topic } => reply(Ok(log_dir::here(api, topic.as_deref()))),
        Question::Configs => reply(Ok(config::list_here(api))),
        Question::EditConfigs(edit) => reply(config::edit_here(api, edit).await),
        Question::Transactions { only_open } => reply(transaction::list_here(api, only_open).await),
        Question::Transaction { id } => reply(transaction::show_here(api, &id).await),
        Question::Abort { id, since_ms } => {
            reply(transaction::abort_here(api, &id, since_ms).await)
        }
        Question::Offsets { group } => reply(group::offsets_here(api, &group.into()).await),
        Question::DeleteOffsets { group, deletion } => {
            reply(group::delete_here(api, &group.into(), deletion).await)
        }
        Question::SetStarts { group, offsets } => {
            reply(share::set_here(api, &group.into(), &offsets).await)
        }
    }
}

pub(super) async fn ask<T: DeserializeOwned>(
    api: &Api,
    broker: BrokerId,
    question: &Question,
) -> Result<T, Failure> {
    let answer = api
        .parts
        .kafka
        .mesh
        .call(broker, Service::Admin, encode(question))
        .await;
    decode(broker, &answer.unwrap_or_default())
}

/// Repeats the question while the coordinator is not available. It must be safe to repeat.
pub(super) async fn ask_coordinator<T, F>(
    api: &Api,
    find: impl Fn() -> F,
    question: &Question,
) -> Result<T, Failure>
where
    T: DeserializeOwned,
    F: Future<Output = Result<BrokerId, Unavailable>>,
{
    let until = Instant::now() + COORDINATOR_TIMEOUT;
    loop {
        let answer = match find().await {
            Ok(coordinator) => ask(api, coordinator, question).await,
            Err(why) => Err(unavailable(why)),
        };
        match answer {
            Err(failure) if failure.0.code == ErrorCode::Unavailable && Instant::now() < until => {
                sleep(RETRY_PAUSE).await
            }
            answer => return answer,
        }
    }
}

/// The answers in the order of the brokers, and the registered brokers without an answer.
pub(super) async fn ask_all<T: DeserializeOwned>(
    api: &Api,
    question: &Question,
) -> (Vec<T>, Vec<i32>) {
    let replies = api
        .parts
        .kafka
        .mesh
        .ask_all(Service::Admin, encode(question), SURVEY_TIMEOUT)
        .await;
    let (mut answers, mut unanswered) = (Vec::new(), Vec::new());
    for broker in api.image().brokers.keys() {
        let reply = replies.iter().find(|(from, _)| from == broker);
        match reply.and_then(|(_, bytes)| decode(*broker, bytes).ok()) {
            Some(answer) => answers.push(answer),
            None => unanswered.push(broker.0),
        }
    }
    (answers, unanswered)
}

pub(super) fn unavailable(why: Unavailable) -> Failure {
    Failure::new(ErrorCode::Unavailable, format!("{why}; try again"))
}

fn reply(answer: Result<impl Serialize, Failure>) -> Bytes {
    encode(&answer.map_err(|failure| failure.0))
}

fn encode(value: &impl Serialize) -> Bytes {
    serde_json::to_vec(value).unwrap_or_default().into()
}

fn decode<T: DeserializeOwned>(broker: BrokerId, bytes: &[u8]) -> Result<T, Failure> {
    match serde_json::from_slice::<Result<T, ErrorBody>>(bytes) {
        Ok(answer) => answer.map_err(Failure),
        Err(_) => Err(Failure::new(
            ErrorCode::Unavailable,
            format!("broker {broker} does not answer; start it, or finish its upgrade"),
        )),
    }
}
