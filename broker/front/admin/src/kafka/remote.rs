//! Questions to one broker or to all, as JSON. A broker of level 8 refuses the service, and counts as not answering.

use std::collections::BTreeMap;
use std::time::Duration;

use api::admin::{ConfigEdit, ErrorBody, ErrorCode, GroupOffset, OffsetDeletion};
use broker_coordinator::{Unavailable, retry_while_unavailable};
use broker_peer::{Encode as _, Json, Service};
use bytes::Bytes;
use model::BrokerId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{config, failed_leader, group, log_dir, share, transaction};
use crate::Api;
use crate::error::Failure;

const SURVEY_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Serialize, Deserialize)]
pub(super) enum Question {
    Connections,
    LogDir {
        topic: Option<String>,
    },
    FailedLeaders,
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

impl broker_peer::Question for Question {
    const SERVICE: Service = Service::Admin;
    type Codec = Json;
}

pub(super) fn serve(api: &Api) {
    let (mesh, api) = (&api.parts.kafka.mesh, api.clone());
    mesh.serve_questions(move |question| {
        let api = api.clone();
        async move { Some(answer(&api, question).await) }
    });
}

async fn answer(api: &Api, question: Question) -> Bytes {
    match question {
        Question::Connections => reply(Ok((api.parts.kafka.connections)())),
        Question::LogDir { topic } => reply(Ok(log_dir::here(api, topic.as_deref()))),
        Question::FailedLeaders => reply(Ok(failed_leader::here(api))),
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
    let mesh = &api.parts.kafka.mesh;
    match mesh.ask::<_, Result<T, ErrorBody>>(broker, question).await {
        Ok(answer) => answer.map_err(Failure),
        Err(_) => Err(Failure::new(
            ErrorCode::Unavailable,
            format!("broker {broker} does not answer; start it, or finish its upgrade"),
        )),
    }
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
    let attempt = || async { ask(api, find().await.map_err(unavailable)?, question).await };
    retry_while_unavailable(attempt, |failure| failure.0.code == ErrorCode::Unavailable).await
}

/// The answers in the order of the brokers, and the registered brokers without an answer.
pub(super) async fn ask_all<T: DeserializeOwned>(
    api: &Api,
    question: &Question,
) -> (Vec<T>, Vec<i32>) {
    let mesh = &api.parts.kafka.mesh;
    let replies = mesh.ask_all(question, SURVEY_TIMEOUT).await;
    let mut replies: BTreeMap<BrokerId, Result<T, ErrorBody>> = replies.into_iter().collect();
    let (mut answers, mut unanswered) = (Vec::new(), Vec::new());
    for broker in api.image().brokers.keys() {
        match replies.remove(broker) {
            Some(Ok(answer)) => answers.push(answer),
            Some(Err(_)) | None => unanswered.push(broker.0),
        }
    }
    (answers, unanswered)
}

pub(super) fn unavailable(why: Unavailable) -> Failure {
    Failure::new(ErrorCode::Unavailable, format!("{why}; try again"))
}

fn reply(answer: Result<impl Serialize, Failure>) -> Bytes {
    Json::encode(&answer.map_err(|failure| failure.0))
}
