//! Schema checks and contracts of everything that a publish passes, and the rule that ledgers have for consumers.

use broker_contract::{Fault, Gate, Stamper};
use broker_queue::Message;
use machine::metadata::image::Queue;
use machine::routing::Routed;
use model::TopicId;
use tokio::time::Instant;

use super::Front;

/// A publish that a check refuses. No queue gets it.
#[derive(Debug, thiserror::Error)]
#[error("{fault} ({place})")]
pub struct Refused {
    fault: Fault,
    place: String,
    /// This broker's metadata may lack the schema. The publisher gets a nack where it can get one.
    pub is_unsure: bool,
}

#[derive(Debug, thiserror::Error)]
#[error(
    "queue '{queue}' has the ledger of {consumer}, which records acknowledgements; consume with no-ack=false, or look with millrace queue browse"
)]
pub struct NeedsAck {
    queue: String,
    consumer: String,
}

pub fn check(front: &Front, routed: &Routed, message: &Message) -> Result<(), Refused> {
    if routed.checked.is_empty() && !routed.topics().any(|topic| has_checks(front, topic)) {
        return Ok(());
    }
    let is_stale = front.metadata.freshness(Instant::now()) != broker_metadata::Freshness::Current;
    let image = front.metadata.image();
    let mut gates = Gate::of_route(&image, routed).peekable();
    if gates.peek().is_none() {
        return Ok(());
    }
    broker_queue::ledger::with_parts(message, |parts| {
        gates.try_for_each(|gate| {
            let checked = gate
                .inspect(front.queues.checks(), &image, is_stale)
                .check(parts);
            checked.map_err(|fault| Refused {
                is_unsure: is_stale && fault.may_be_stale(),
                place: gate.describe(),
                fault,
            })
        })
    })
}

pub fn has_checks(front: &Front, topic: TopicId) -> bool {
    let image = front.metadata.image();
    image
        .topics
        .get(&topic)
        .is_some_and(|topic| Gate::of_topic(&image, topic).is_some())
}

pub fn check_acknowledges(front: &Front, queue: &Queue, no_ack: bool) -> Result<(), NeedsAck> {
    match no_ack
        .then(|| Stamper::of_queue(front.queues.checks(), &front.metadata.image(), queue))
        .flatten()
    {
        Some(stamper) => Err(NeedsAck {
            queue: queue.name.to_string(),
            consumer: stamper.consumer().id(),
        }),
        None => Ok(()),
    }
}
