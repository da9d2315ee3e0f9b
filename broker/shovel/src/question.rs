//! The questions that brokers ask each other about shovels and federation.

use std::sync::Arc;

use broker_peer::{Json, Service};
use serde::{Deserialize, Serialize};

use crate::Key;

/// A virtual host and a queue.
pub(crate) type QueueName = (Arc<str>, Arc<str>);

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Question {
    /// Answered with the indexes of the queues that the broker hosts, and at which a consumer waits.
    Awaited(Vec<QueueName>),
    /// Answered with the statuses of the broker's transfers.
    Statuses,
    /// Answered with whether the broker still moves messages for this key.
    Runs(Key),
    /// Answered with whether the broker has the transfer.
    Restart(Key),
}

impl broker_peer::Question for Question {
    const SERVICE: Service = Service::Shovel;
    type Codec = Json;
}
