//! Moves the failed records of consumer groups, and serves the dead letters of topics and queues.
//!
//! ```text
//! failure topic --relay--> tier --relay--> inbox <--job-- dead-letter topic
//!                   `------------------------------------------^
//! ```
//!
//! The leader of a partition of `__dead_letter_state` runs the relays of its groups and the jobs of its dead-letter topics
//! and queues. [`broker_coordinator_machine::letter`] decides where a record goes. `broker_share` handles share groups,
//! and order by key.

#![forbid(unsafe_code)]

mod counts;
mod destination;
mod duplicates;
mod job;
mod key_order;
mod metrics;
mod parked;
mod queue;
mod receipts;
mod relay;
mod remote;
mod search;
mod settled;
mod state;
mod supervisor;
mod topics;
mod transfer;
mod upkeep;
mod view;

use std::sync::Arc;
use std::time::Duration;

use api::admin::{ErrorBody, ErrorCode};
use broker_coordinator::runtime::Runtime;
use broker_coordinator::{Coordinators, Unavailable};
use broker_metadata as metadata;
use broker_partition::Roster;
use broker_partition::leaders::{Gone, Leaders, Refused};
use broker_peer::Mesh;
use broker_queue::Queues;
use broker_runtime::telemetry::Telemetry;
use broker_share::Shares;
use machine::metadata::image::{Image, Topic};
use model::TopicPartition;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

pub use broker_coordinator_machine::ShareGroupStatus;

use self::metrics::Gauges;
use self::state::State;
pub use self::topics::{check_writable, has_dead_letters};

pub struct Parts {
    pub metadata: metadata::Handle,
    pub roster: Roster,
    pub mesh: Mesh,
    pub leaders: Leaders,
    pub groups: Coordinators,
    pub shares: Shares,
    pub queues: Queues,
    /// Of `__dead_letter_state`.
    pub replication_factor: i16,
    /// Between two counts of a group's dead letters.
    pub count_every: Duration,
    pub stop: CancellationToken,
}

/// Cheap to clone.
#[derive(Clone)]
pub struct DeadLetters(Arc<Inner>);

struct Inner {
    parts: Parts,
    state: Runtime<State>,
    /// Signals that a job was started or cancelled on this broker.
    jobs_changed: watch::Sender<()>,
    gauges: Gauges,
}

/// The reason why a task or a request stops. A task starts again from its stored state.
#[derive(Debug, thiserror::Error)]
enum Error {
    #[error(transparent)]
    Unavailable(#[from] Unavailable),
    #[error("the {0} does not exist")]
    Missing(String),
    #[error("{0}")]
    Invalid(String),
    #[error("{0}")]
    Conflict(String),
    #[error("a batch was refused: {0}")]
    Refused(#[from] Refused),
    #[error("{0}")]
    NotAnswered(String),
}

impl DeadLetters {
    /// Serves other brokers from now on. Must be called inside a runtime.
    pub fn start(parts: Parts, telemetry: &Telemetry) -> Self {
        let options = state::options(parts.replication_factor);
        let state = Runtime::start((), options, parts.metadata.clone(), parts.roster.clone());
        let gauges = Gauges::register(telemetry);
        let letters = Self(Arc::new(Inner {
            parts,
            state,
            jobs_changed: watch::Sender::default(),
            gauges,
        }));
        letters.serve_ledgers();
        let (mesh, served) = (&letters.0.parts.mesh, letters.clone());
        mesh.serve_questions(move |call| served.clone().answer(call));
        tokio::spawn(
            letters
                .0
                .parts
                .stop
                .clone()
                .run_until_cancelled_owned(letters.clone().supervise()),
        );
        letters
    }

    pub fn shares(&self) -> &Shares {
        &self.0.parts.shares
    }

    fn image(&self) -> Arc<Image> {
        self.0.parts.metadata.image()
    }

    fn leaders(&self) -> &Leaders {
        &self.0.parts.leaders
    }
}

fn partitions(topic: &Topic) -> impl Iterator<Item = TopicPartition> + use<> {
    let (topic, count) = (topic.id, topic.partitions.len());
    (0..)
        .take(count)
        .map(move |partition| TopicPartition { topic, partition })
}

fn topic<'a>(image: &'a Image, name: &str) -> Result<&'a Arc<Topic>, Error> {
    machine::metadata::failure::named(image, name)
        .ok_or_else(|| Error::Missing(format!("topic '{name}'")))
}

impl From<Gone> for Error {
    fn from(_: Gone) -> Self {
        Self::Missing("topic".to_owned())
    }
}

impl From<Error> for ErrorBody {
    fn from(error: Error) -> Self {
        let code = match error {
            Error::Missing(_) => ErrorCode::NotFound,
            Error::Invalid(_) | Error::Refused(_) => ErrorCode::Invalid,
            Error::Conflict(_) => ErrorCode::Conflict,
            Error::Unavailable(_) | Error::NotAnswered(_) => ErrorCode::Unavailable,
        };
        Self {
            code,
            message: error.to_string(),
            field: None,
        }
    }
}
