//! The dead letters of a topic or of a queue, and the jobs that replay or drop them.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::{DeadLetterCount, Payload};

/// A topic, or with `vhost` a queue.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LetterStore {
    pub name: String,
    pub vhost: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DeadLetterTopic {
    pub topic: String,
    /// The group whose policy names the topic.
    pub group: Option<String>,
    /// Absent while a broker that has it does not answer.
    pub count: Option<DeadLetterCount>,
}

/// A queue that dead letters can reach.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DeadLetterQueue {
    pub queue: String,
    pub vhost: String,
    /// Its ready messages. Absent while its broker does not answer.
    pub count: Option<DeadLetterCount>,
}

/// In a queue, the partition is 0 and the offset is the number of ready messages before the letter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LetterPosition {
    pub partition: i32,
    pub offset: i64,
}

/// A letter must meet every condition that is set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct LetterFilter {
    pub at: Option<LetterPosition>,
    /// Of a queue: one letter for each [`Letter::id`] in this list. Needs level 10.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ids: Vec<String>,
    /// The topic or the queue in which the record failed.
    pub source: Option<String>,
    pub group: Option<String>,
    pub reason: Option<String>,
    /// A part of the error text.
    pub error: Option<String>,
    /// In a queue, the routing key.
    pub key: Option<String>,
    pub headers: BTreeMap<String, String>,
    pub since_ms: Option<i64>,
    pub until_ms: Option<i64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LetterAction {
    /// To the group or the queue that failed.
    Replay,
    /// To this topic, and so to all its readers. Of a queue: moves the selected ready messages to this queue.
    ReplayTo(String),
    Drop,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct LetterSearch {
    pub filter: LetterFilter,
    /// [`LetterPage::next`] of the page before.
    pub from: LetterPosition,
    /// 1 to 1,000. Absent: 100.
    pub limit: Option<u32>,
    /// Adds headers and bodies.
    pub contents: bool,
    /// Adds what this action would do with each letter.
    pub dry_run: Option<LetterAction>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LetterPage {
    /// May be empty although further letters follow.
    pub letters: Vec<Letter>,
    pub next: Option<LetterPosition>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Letter {
    pub position: LetterPosition,
    /// In a queue, a hash of the message and its deaths. Unlike the position, it does not change. Equal letters share it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    pub time_ms: i64,
    pub source: Option<String>,
    pub source_position: Option<LetterPosition>,
    pub group: Option<String>,
    pub attempts: Option<i64>,
    pub reason: Option<String>,
    pub error: Option<String>,
    pub key: Option<Payload>,
    /// Of the body.
    pub bytes: u64,
    /// The beginning of the body.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub excerpt: Option<Payload>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub headers: Vec<(String, Option<Payload>)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<Payload>,
    /// Of a dry run: where the letter would go.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub destination: Option<String>,
    /// Of a dry run: why the letter would stay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refusal: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LetterJobSpec {
    pub action: LetterAction,
    #[serde(default)]
    pub filter: LetterFilter,
    /// Letters that the job selects at most.
    #[serde(default)]
    pub limit: Option<u64>,
    /// Letters each second.
    #[serde(default)]
    pub rate: Option<f64>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LetterJob {
    pub id: String,
    pub spec: LetterJobSpec,
    pub state: LetterJobState,
    pub created_ms: i64,
    /// Letters that were there when the job was created. It does not touch later ones.
    pub total: u64,
    pub examined: u64,
    /// Replayed or dropped.
    pub done: u64,
    /// Selected, and left where they are.
    pub refused: u64,
    /// The cause of the last refusal, or of the job's failure.
    pub message: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LetterJobState {
    /// Behind another job.
    Waiting,
    Running,
    Done,
    Cancelled,
    Failed,
}

impl LetterJobState {
    #[must_use]
    pub fn has_ended(self) -> bool {
        !matches!(self, Self::Waiting | Self::Running)
    }
}

impl LetterFilter {
    /// `letter` needs its headers if the filter has any. The caller counts off [`Self::ids`].
    #[must_use]
    pub fn selects(&self, letter: &Letter) -> bool {
        let is =
            |wanted: &Option<String>, have: &Option<String>| wanted.is_none() || wanted == have;
        let is_text = |have: &Option<Payload>, wanted: &str| matches!(have, Some(Payload::Text(text)) if text == wanted);
        self.at.is_none_or(|at| at == letter.position)
            && is(&self.source, &letter.source)
            && is(&self.group, &letter.group)
            && is(&self.reason, &letter.reason)
            && self.error.as_ref().is_none_or(|part| {
                letter
                    .error
                    .as_ref()
                    .is_some_and(|error| error.contains(part))
            })
            && self
                .key
                .as_ref()
                .is_none_or(|key| is_text(&letter.key, key))
            && self.headers.iter().all(|(name, text)| {
                letter
                    .headers
                    .iter()
                    .any(|(have, value)| have == name && is_text(value, text))
            })
            && self
                .since_ms
                .is_none_or(|since_ms| letter.time_ms >= since_ms)
            && self
                .until_ms
                .is_none_or(|until_ms| letter.time_ms <= until_ms)
    }
}

impl fmt::Display for LetterStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} '{}'",
            if self.vhost.is_some() {
                "queue"
            } else {
                "topic"
            },
            self.name
        )
    }
}

impl fmt::Display for LetterPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.partition, self.offset)
    }
}
