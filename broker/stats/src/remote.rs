//! The questions between brokers. A broker of an older release refuses the service, and counts as unanswered.

use std::collections::BTreeMap;
use std::time::Duration;

use api::admin::{Group, HistoryOf, HistorySpan};
use broker_peer::{self as peer, Decode, Encode, Json, Mesh, Service, Unanswered};
use bytes::Bytes;
use machine::metadata::image::Image;
use model::BrokerId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use crate::{Parts, Survey};

/// For a broker that is alive but slow. The failure detector ends the wait for a dead or paused one sooner.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// Covers the wait for the first measurement of a new group.
const GROUP_TIMEOUT: Duration = Duration::from_secs(4);

/// New variants go at the end. An unknown one gets an empty answer.
#[derive(Serialize, Deserialize)]
pub(crate) enum Question {
    Report,
    History(HistoryOf, HistorySpan),
    /// The answer is JSON, because [`Group`] has flattened fields.
    Group(String),
}

/// The group, or why its coordinator cannot show it.
type GroupAnswer = Result<Option<Group>, String>;

impl peer::Question for Question {
    const SERVICE: Service = Service::Figures;
    type Codec = Codec;
}

/// Postcard, except for a [`GroupAnswer`].
pub(crate) struct Codec;

impl Encode<Question> for Codec {
    fn encode(question: &Question) -> Bytes {
        encode(question)
    }
}

impl Decode<Question> for Codec {
    fn decode(bytes: Bytes) -> Option<Question> {
        postcard::from_bytes(&bytes).ok()
    }
}

impl Decode<GroupAnswer> for Codec {
    fn decode(bytes: Bytes) -> Option<GroupAnswer> {
        Json::decode(bytes)
    }
}

/// A report can have megabytes. It stays bytes until [`decode`] reads it on a blocking thread.
impl Decode<Bytes> for Codec {
    fn decode(bytes: Bytes) -> Option<Bytes> {
        Some(bytes)
    }
}

pub(crate) async fn ask_all(mesh: &Mesh, question: &Question) -> Vec<(BrokerId, Bytes)> {
    mesh.ask_all(question, ANSWER_TIMEOUT).await
}

/// The readable answers, and the registered brokers without one.
pub(crate) fn decode<T: DeserializeOwned>(
    image: &Image,
    answers: Vec<(BrokerId, Bytes)>,
) -> (BTreeMap<BrokerId, T>, Vec<i32>) {
    let decoded = answers.into_iter().filter_map(|(broker, answer)| {
        let answer = postcard::from_bytes(&answer);
        let answer = answer.inspect_err(
            |error| tracing::warn!(%broker, %error, "answer to a survey is unreadable"),
        );
        Some((broker, answer.ok()?))
    });
    let decoded: BTreeMap<_, _> = decoded.collect();
    let unanswered = image
        .brokers
        .keys()
        .filter(|id| !decoded.contains_key(id))
        .map(|id| id.0)
        .collect();
    (decoded, unanswered)
}

pub(crate) async fn group(
    parts: &Parts,
    coordinator: BrokerId,
    id: &str,
) -> Result<Option<Group>, String> {
    let asking = async {
        let question = Question::Group(id.to_owned());
        match parts
            .mesh
            .ask::<_, GroupAnswer>(coordinator, &question)
            .await
        {
            Ok(answer) => Some(answer),
            // An older release can only list its groups.
            Err(Unanswered::Call(peer::Error::Refused(_))) => {
                let groups = parts.coordinators.every_group().await.ok()?;
                Some(Ok(groups.into_iter().find(|group| group.summary.id == id)))
            }
            Err(_) => None,
        }
    };
    match timeout(GROUP_TIMEOUT + ANSWER_TIMEOUT, asking)
        .await
        .ok()
        .flatten()
    {
        Some(Ok(group)) => Ok(group),
        Some(Err(cause)) => Err(format!(
            "broker {coordinator} cannot show the group now: {cause}; try again"
        )),
        None => Err(format!(
            "broker {coordinator}, which coordinates the group, does not answer"
        )),
    }
}

pub(crate) fn no_coordinator(image: &Image) -> String {
    let fenced = image.brokers.values().filter(|broker| broker.fenced);
    let mut facts = vec!["the group has no coordinator now".to_owned()];
    facts.extend(fenced.map(|broker| format!("broker {} does not answer", broker.id)));
    facts.join("; ")
}

impl Survey {
    pub(crate) async fn answer(self, question: Question) -> Option<Bytes> {
        let inner = self.0;
        // The asker has left after this wait. Without it, a hung disk would use up the blocking threads.
        let wait = ANSWER_TIMEOUT;
        let answering = match question {
            Question::Report => spawn_blocking(move || {
                let report = inner.sampler.try_lock_for(wait)?.report(&inner.parts);
                Some(encode(&report))
            }),
            Question::History(of, span) => spawn_blocking(move || {
                let lines = inner
                    .sampler
                    .try_lock_for(wait)?
                    .history(&inner.parts, &of, span);
                Some(encode(&lines))
            }),
            Question::Group(id) => {
                let group =
                    match timeout(GROUP_TIMEOUT, inner.parts.coordinators.measured(&id)).await {
                        Ok(group) => group.map_err(|cause| cause.to_string()),
                        Err(_) => Err("its lag is not measured yet".to_owned()),
                    };
                return Some(Json::encode(&group));
            }
        };
        answering.await.ok()?
    }
}

fn encode(value: &impl Serialize) -> Bytes {
    postcard::to_vec(value).unwrap_or_default().into()
}
