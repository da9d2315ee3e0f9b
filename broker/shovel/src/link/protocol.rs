//! The controller's question to the queues' homes.

use broker_peer::{Json, Service};
use serde::{Deserialize, Serialize};

use crate::question::QueueName;
use crate::transfer::State;

/// The queues that move, each with whether it is a stream at the source.
pub(super) type Orders = Vec<(QueueName, bool)>;

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Question {
    /// To every broker. The answer is a `Vec<Report>`.
    Work {
        link: u64,
        orders: Option<Orders>,
        restarts_stuck: bool,
    },
}

impl broker_peer::Question for Question {
    const SERVICE: Service = Service::RabbitLink;
    type Codec = Json;
}

/// One broker's work on one queue.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Report {
    pub(super) queue: QueueName,
    /// Since the broker's start.
    pub(super) moved: u64,
    /// The first offset of a stream that is not here yet.
    pub(super) position: Option<i64>,
    pub(super) pump: Option<Pumping>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Pumping {
    pub(super) state: State,
    /// Deliveries that are not acknowledged yet.
    pub(super) pending: u64,
    pub(super) is_consuming: bool,
}
