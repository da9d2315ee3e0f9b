//! What becomes of a message that a queue gives up: a new publish to the dead-letter exchange, with the
//! death written into its history (RabbitMQ: `rabbit_dead_letter`).
//!
//! At least once: the queue keeps the message until wherever it goes has confirmed it, and it is tried again
//! as long as that takes. What would have no place to go is not dropped where somebody may want it: it is
//! *parked* in a queue beside the one that gave it up ([`fate`]). A quorum queue with
//! `x-dead-letter-strategy=at-least-once` holds it instead, until it has a route ([`held`]).
//!
//! ```text
//! host: Effect::Died => Publisher => task: fate, publish => targets => confirm => Settled => host forgets it
//! ```

mod fate;
mod held;
mod letter;
pub(crate) mod oversized;
mod publishing;
mod tally;
#[cfg(test)]
mod tests;
mod unconfirmed;

use std::sync::Arc;

use machine::metadata::image::Queue;
use machine::queue::Config;
use tokio::sync::mpsc;

pub(crate) use self::fate::is_at_least_once;
pub(super) use self::letter::copies;
pub(crate) use self::publishing::is_never_full;
pub(crate) use self::tally::Tally;
pub(crate) use self::unconfirmed::separate;
pub use self::unconfirmed::{Copies, Publish};
use super::inflight::Permit;
use super::links::Links;
use super::message::{Message, Reason};
use super::metrics::Metrics;
use super::protocol::QueueId;

/// Why a queue drops what it gives up, and does not hand it over here.
pub(crate) const NO_EXCHANGE: &str = "the queue has no dead-letter exchange";

/// A message that its queue has given up and still keeps.
pub(crate) struct Dead {
    pub(crate) queue: Arc<Queue>,
    /// `None`: the queue has no dead-letter exchange.
    pub(crate) exchange: Option<Arc<str>>,
    /// In place of the message's own.
    pub(crate) routing_key: Option<Arc<str>>,
    pub(crate) message: Message,
    pub(crate) reason: Reason,
    /// When it died, in milliseconds since 1970.
    pub(crate) at_ms: i64,
    pub(crate) position: u64,
    /// Held until it is settled, where its host bounds how many are under way.
    pub(crate) permit: Option<Permit>,
}

/// Told which messages, by queue and position, need not be kept any more.
pub(crate) type Settled = Box<dyn Fn(Vec<(QueueId, u64)>) + Send>;

/// Told which held messages, by queue and position, the host has to hand over again. Called with none when letters
/// were held, and so are not under way any more.
pub(crate) type Resend = Box<dyn Fn(Vec<(QueueId, u64)>) + Send>;

/// Publishes dead letters of the queues of one host, by a task that ends with it.
pub(crate) struct Publisher {
    inputs: mpsc::UnboundedSender<Input>,
}

enum Input {
    Dead(Box<Dead>),
    /// Somebody else serves these queues from now on.
    Forget,
}

impl Dead {
    /// `config` is that of its queue.
    pub(crate) fn new(
        queue: &Arc<Queue>,
        config: &Config,
        message: Message,
        reason: Reason,
        at_ms: i64,
        position: u64,
    ) -> Self {
        Self {
            queue: queue.clone(),
            exchange: config.dead_letter_exchange.clone(),
            routing_key: config.dead_letter_routing_key.clone(),
            message,
            reason,
            at_ms,
            position,
            permit: None,
        }
    }
}

impl Publisher {
    /// Only the host of quorum queues needs `resend`.
    pub(crate) fn start(
        links: &Arc<Links>,
        metrics: Metrics,
        settled: Settled,
        resend: Option<Resend>,
    ) -> Self {
        // What waits there is bounded by what the hosts keep.
        let (inputs, taken) = mpsc::unbounded_channel();
        let task = publishing::Task::new(links.clone(), metrics, settled, resend);
        links.spawn(task.run(taken));
        Self { inputs }
    }

    /// Dead letters of one queue go out in this order.
    pub(crate) fn publish(&self, dead: Dead) {
        // The task ends with this handle, or with the broker.
        drop(self.inputs.send(Input::Dead(Box::new(dead))));
    }

    /// Nothing that was given so far is settled here any more; some of it may be published.
    pub(crate) fn forget(&self) {
        drop(self.inputs.send(Input::Forget));
    }
}
