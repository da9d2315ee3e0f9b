//! The controller's questions to the brokers for one point.

use std::ops::Range;
use std::time::Duration;

use archive::{Covered, Parcel, Position};
use broker_metadata as metadata;
use broker_partition::tier::GIVING_UP;
use broker_peer::{Decode, Encode, Mesh, Service};
use bytes::Bytes;
use futures::future::join_all;
use machine::metadata::feature::Level;
use machine::metadata::image::Image;
use model::archive::{LogKey, ObjectName};
use model::{BrokerId, Epoch, Offset, TopicPartition};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::controller::{Observation, Verification};
use crate::source::Task;

/// A broker answers [`Progress::Running`] after this time.
pub(crate) const POLL_WAIT: Duration = Duration::from_secs(2);
const OBSERVATION_TIMEOUT: Duration = Duration::from_secs(2);
/// Builds with this level answer [`Question::Has`] and the questions after it.
const CHECKS_LEVEL: Level = Level(11);

/// The steps of one attempt, in their order.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Question {
    /// Ends any earlier attempt. The answer is `Result<(), String>`.
    Close {
        attempt: Uuid,
        store: String,
        hold: Duration,
    },
    /// The answer is whether the barrier stayed closed.
    Open { attempt: Uuid },
    /// The answer is [`Noted`].
    Note { attempt: Uuid },
    /// The answer is [`Progress`].
    Upload {
        attempt: Uuid,
        timeline: Uuid,
        now_ms: i64,
        tasks: Vec<Task>,
    },
    /// The answer is [`Progress`].
    Poll { attempt: Uuid },
    /// The answer is `true`.
    End {
        attempt: Uuid,
        outcome: Option<Outcome>,
    },
    /// For the controller. The answer is an [`Observation`].
    Observe,
    /// For any broker. The answer is `Option<String>`: why its tiered partitions are not uploaded.
    Tiering,
    /// For any broker. The answer is `Result<bool, String>`: whether its store has the object.
    Has { object: ObjectName },
    /// For the controller. The answer is a [`Verification`].
    Verification,
    /// For the leader of these partitions. The answer is `true`.
    Unreadable { ranges: Vec<Unreadable> },
}

/// Tiered records whose object is missing or damaged.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Unreadable {
    pub(crate) partition: TopicPartition,
    pub(crate) offsets: Range<Offset>,
    object: String,
    finding: String,
}

impl Unreadable {
    pub(crate) fn new(
        partition: TopicPartition,
        offsets: &Range<i64>,
        error: &archive::Error,
    ) -> Self {
        Self {
            partition,
            offsets: Offset(offsets.start)..Offset(offsets.end),
            object: error.object().unwrap_or_default().to_owned(),
            finding: error.finding().to_owned(),
        }
    }

    pub(crate) fn error(&self) -> archive::Error {
        archive::Error::of_object(&self.object, &self.finding)
    }
}

/// Each position, with a partition's leader epoch.
pub(crate) type Noted = Vec<(Position, Option<Epoch>)>;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Progress {
    /// With the store's latest failure, while the broker retries.
    Running(Option<String>),
    Done(Uploaded),
    Failed(String),
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Uploaded {
    pub(crate) parcels: Vec<Parcel>,
    /// A log that could not be uploaded is missing here, and has no piece.
    pub(crate) covered: Vec<(LogKey, Covered)>,
    /// Why a log could not be read, or why slabs cannot be written.
    pub(crate) problem: Option<String>,
}

/// The consequences of a point for the logs of one broker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Outcome {
    pub(crate) timeline: Uuid,
    pub(crate) now_ms: i64,
    /// The ends of the heads.
    pub(crate) stored: Vec<(LogKey, i64)>,
    pub(crate) wanted: Vec<Want>,
}

/// A log that needs slabs up to `end`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Want {
    pub(crate) log: LogKey,
    pub(crate) end: i64,
    /// The manifest at the cut. A later one may have met the request already.
    pub(crate) seen: Option<ObjectName>,
}

/// JSON would take several times the space for the positions of all partitions.
pub(crate) struct Postcard;

impl broker_peer::Question for Question {
    const SERVICE: Service = Service::Backup;
    type Codec = Postcard;
}

impl<T: Serialize> Encode<T> for Postcard {
    fn encode(value: &T) -> Bytes {
        postcard::to_vec(value).unwrap_or_default().into()
    }
}

impl<T: DeserializeOwned> Decode<T> for Postcard {
    fn decode(bytes: Bytes) -> Option<T> {
        postcard::from_bytes(&bytes).ok()
    }
}

/// The facts that the controller knows beyond the metadata.
pub(crate) async fn observation(mesh: &Mesh, metadata: &metadata::Handle) -> Observation {
    let Some(controller) = metadata.active_controller() else {
        return Observation::of_problem("the cluster has no controller; start its brokers".into());
    };
    let asked = mesh.ask_within(controller, &Question::Observe, OBSERVATION_TIMEOUT);
    asked.await.unwrap_or_else(|_| {
        Observation::of_problem(format!(
            "the controller, broker {controller}, does not answer or has no object store; check that it runs with the same settings"
        ))
    })
}

/// The results of the controller's background verification.
pub(crate) async fn verification(mesh: &Mesh, metadata: &metadata::Handle) -> Option<Verification> {
    let controller = metadata.active_controller()?;
    if !knows_checks(&metadata.image(), controller) {
        return None;
    }
    let asked = mesh.ask_within(controller, &Question::Verification, OBSERVATION_TIMEOUT);
    asked.await.ok()
}

pub(crate) async fn tell_unreadable(
    mesh: &Mesh,
    image: &Image,
    leader: BrokerId,
    ranges: Vec<Unreadable>,
) {
    if knows_checks(image, leader) {
        let question = Question::Unreadable { ranges };
        let asked = mesh.ask_within::<_, bool>(leader, &question, OBSERVATION_TIMEOUT);
        let _told_again_in_the_next_round = asked.await;
    }
}

/// The questions store nothing, so the broker's build decides, and not the cluster's level.
pub(crate) fn knows_checks(image: &Image, id: BrokerId) -> bool {
    let broker = image.brokers.get(&id);
    broker.is_some_and(|broker| broker.levels.contains(CHECKS_LEVEL.0))
}

/// A problem that a live broker has with its tiered partitions. One that advises giving records up comes last, because
/// another broker may still have them.
pub(crate) async fn tiering_problem(mesh: &Mesh, metadata: &metadata::Handle) -> Option<String> {
    let image = metadata.image();
    if image.archive.tiers.is_empty() {
        return None;
    }
    let live = image.brokers.values().filter(|broker| !broker.fenced);
    let live: Vec<BrokerId> = live.map(|broker| broker.id).collect();
    let ask = |id: BrokerId| async move {
        let asked =
            mesh.ask_within::<_, Option<String>>(id, &Question::Tiering, OBSERVATION_TIMEOUT);
        asked.await.ok().flatten()
    };
    let answers = join_all(live.into_iter().map(ask)).await;
    let problems = answers.into_iter().flatten();
    problems.min_by_key(|problem| problem.contains(GIVING_UP))
}
