//! `CreateTopics`, `DeleteTopics` and `CreatePartitions`, and creation on first use.

mod create;
mod delete;
mod lookup;
mod partitions;

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use broker_config::effective::broker_value;
use broker_coordinator::OFFSETS_TOPIC;
use broker_metadata::Unavailable;
use kafka_wire::ErrorCode;
use machine::metadata::command::{Assignment, Command, Refusal, Reply};
use machine::metadata::{MQTT_RETAINED_TOPIC, MQTT_SESSIONS_TOPIC};
use model::TopicId;
use parking_lot::Mutex;
use uuid::Uuid;

use super::{Front, error_code};

pub(super) use lookup::Lookup;
pub(super) use machine::metadata::check_topic_name as check_name;

/// Why one topic of a request was left as it was: code and text for the client.
pub(super) struct Failure {
    pub(super) code: ErrorCode,
    pub(super) message: String,
}

impl Failure {
    pub(super) fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self {
            code,
            message: message.into(),
        }
    }

    /// The `error_code` and `error_message` of a response.
    pub(super) fn told(failure: Option<&Self>) -> (i16, Option<kafka_wire::Str>) {
        failure.map_or((0, None), |failure| {
            (failure.code.code(), Some(failure.message.as_str().into()))
        })
    }

    /// For the audit log.
    pub(super) fn outcome<T>(result: &Result<T, Self>) -> &'static str {
        result
            .as_ref()
            .map_or_else(|failure| failure.code.name(), |_| "ok")
    }
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        Self::new(error_code::refusal(&refusal), refusal.to_string())
    }
}

impl From<Unavailable> for Failure {
    fn from(unavailable: Unavailable) -> Self {
        let text = unavailable.to_string();
        Self::new(error_code::unavailable(unavailable), text)
    }
}

/// Has the cluster carry out `command` within the client's patience; with `validate_only` only says
/// what would come of it, by the image this broker has.
pub(super) async fn submit(
    front: &Front,
    command: Command,
    timeout_ms: i32,
    validate_only: bool,
) -> Result<Reply, Failure> {
    match ask(front, command, timeout_ms, validate_only).await? {
        Reply::Refused(refusal) => Err(refusal.into()),
        reply => Ok(reply),
    }
}

/// As [`submit`], for those who have to know why it was refused.
pub(super) async fn ask(
    front: &Front,
    command: Command,
    timeout_ms: i32,
    validate_only: bool,
) -> Result<Reply, Failure> {
    if validate_only {
        let mut trial = (*front.metadata.image()).clone();
        broker_config::tiering::Rules::of(&front.config).check(&trial, &command)?;
        let index = trial.index.saturating_add(1);
        return Ok(trial.apply(command, 0, index));
    }
    let patience = Duration::from_millis(u64::try_from(timeout_ms).unwrap_or_default());
    if patience.is_zero() {
        // However fast it would be: Kafka's controller does not begin with what is late already.
        return Err(Failure::new(
            ErrorCode::RequestTimedOut,
            "The request timed out: it allowed no time.",
        ));
    }
    match tokio::time::timeout(patience, front.metadata.submit(command)).await {
        Ok(reply) => Ok(reply?),
        Err(_) => Err(Failure::new(
            ErrorCode::RequestTimedOut,
            "The request timed out; it may still be carried out.",
        )),
    }
}

/// `num.partitions` and `default.replication.factor`.
fn defaults(front: &Front) -> (i32, i16) {
    let image = front.metadata.image();
    (
        broker_value(&front.config, &image, "num.partitions").unwrap_or(1),
        broker_value(&front.config, &image, "default.replication.factor").unwrap_or(1),
    )
}

/// Topics that are being created because a client asked for them.
#[derive(Debug, Default)]
pub(super) struct Creations(Mutex<HashSet<String>>);

/// At most so many at once; clients ask for the others again.
const CREATIONS_MAX: usize = 64;

impl Creations {
    /// False when the topic is being created already, or too many are.
    fn begin(&self, name: &str) -> bool {
        let mut names = self.0.lock();
        names.len() < CREATIONS_MAX && names.insert(name.to_owned())
    }

    fn end(&self, name: &str) {
        self.0.lock().remove(name);
    }
}

/// Only their coordinators create these topics, with the partitions and configs that they need.
const COORDINATORS_TOPICS: [&str; 5] = [
    MQTT_SESSIONS_TOPIC,
    MQTT_RETAINED_TOPIC,
    broker_txn::TOPIC,
    broker_share::TOPIC,
    machine::metadata::failure::STATE_TOPIC,
];

/// `auto.create.topics.enable`.
pub(super) fn creates_on_first_use(front: &Front) -> bool {
    broker_value(
        &front.config,
        &front.metadata.image(),
        "auto.create.topics.enable",
    ) != Some(false)
}

/// The MQTT front creates its topics compacted. Another number of partitions would lose their state.
fn check_not_of_mqtt(name: &str) -> Result<(), Failure> {
    if [MQTT_SESSIONS_TOPIC, MQTT_RETAINED_TOPIC].contains(&name) {
        let message = format!(
            "the brokers create and size the topic {name}; see the keys millrace.mqtt.state.topic.*"
        );
        return Err(Failure::new(ErrorCode::PolicyViolation, message));
    }
    Ok(())
}

/// Begins to create a topic that a client has asked for. Returns at once; false if the creation is under way already.
pub(super) fn create_on_first_use(front: &Arc<Front>, name: &str) -> bool {
    if COORDINATORS_TOPICS.contains(&name) || !front.creations.begin(name) {
        return false;
    }
    let (front, name) = (front.clone(), name.to_owned());
    tokio::spawn(async move {
        // Offsets would be lost in a topic like any other: it would not be compacted but emptied.
        if name == OFFSETS_TOPIC {
            if let Err(error) = front.groups.ensure_offsets_topic().await {
                tracing::warn!(topic = name, %error, "a topic was not created on first use");
            }
        } else if is_expected_by_link(&front, &name).await {
            tracing::debug!(
                topic = name,
                "a topic was not created on first use, because a link may mirror it"
            );
        } else {
            create_with_defaults(&front, &name).await;
        }
        front.creations.end(&name);
    });
    true
}

async fn is_expected_by_link(front: &Front, name: &str) -> bool {
    match front.mirrors.get() {
        Some(mirrors) => mirrors.expects(name).await,
        None => false,
    }
}

async fn create_with_defaults(front: &Front, name: &str) {
    let (partitions, replication_factor) = defaults(front);
    let command = Command::CreateTopic {
        name: name.to_owned(),
        id: TopicId(Uuid::new_v4()),
        assignment: Assignment::Spread {
            partitions,
            replication_factor,
        },
        configs: Vec::new(),
    };
    match front.metadata.submit(command).await {
        Ok(Reply::Refused(Refusal::TopicExists(_))) => {}
        Ok(Reply::Refused(refusal)) => {
            tracing::warn!(topic = name, %refusal, "a topic was not created on first use");
        }
        Ok(_) => tracing::info!(topic = name, partitions, "topic created on first use"),
        Err(error) => {
            tracing::warn!(topic = name, %error, "a topic was not created on first use");
        }
    }
}

#[cfg(test)]
mod tests;
