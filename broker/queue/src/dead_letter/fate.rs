//! Where a dead letter goes. RabbitMQ drops it without a word when the exchange is missing, when it would go
//! in a circle, and when a message that nobody could handle has no dead-letter exchange; here those are parked.
//!
//! A queue of parked messages has no limit: each was confirmed to its publisher, and the oldest would be lost for the
//! newest. What keeps it from filling the disk is that publishers wait once that is short. So what a queue has no room
//! for is not parked: it would have no limit any more.

use std::sync::Arc;

use machine::metadata::image::{Image, Queue, QueueKind, Vhost};
use machine::policy::PARKED_FROM;
use machine::routing::{self, Routed};
use machine::value::Value;
use model::BrokerId;

use super::Dead;
use super::letter::{copies, cycles, letter};
use crate::message::{Message, Reason};

/// What the name of a queue of parked messages adds to that of the queue that gave them up.
const PARKED: &str = ".parked";

pub(super) enum Fate {
    To(Routed, Message),
    /// To the queue [`parked_beside`] the one that gave it up.
    Parked(Message),
    /// It stays in its queue until the topology gives it a route.
    Held(Astray),
    /// Nobody shall have it, for this reason.
    Dropped(Astray),
}

/// Why a letter comes to no queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Astray {
    #[error("the dead-letter exchange does not exist")]
    NoExchange,
    #[error("the dead-letter exchange leads to no queue")]
    NoQueue,
    #[error("it would go in a circle that no consumer ends")]
    Circle,
}

/// What is parked already stays where it is: otherwise it would go from one such queue to the next.
pub(super) fn parked_beside(queue: &Queue) -> String {
    if is_parking(queue) {
        return queue.name.to_string();
    }
    format!("{}{PARKED}", queue.name)
}

/// By its name too: somebody may have declared it before it was needed.
fn is_parking(queue: &Queue) -> bool {
    queue.arguments.contains_key(PARKED_FROM) || queue.name.ends_with(PARKED)
}

pub(super) fn of(dead: &Dead, image: &Image, routes: &mut routing::Cache, here: BrokerId) -> Fate {
    let Some(vhost) = image.vhosts.get(&dead.queue.vhost) else {
        // Nor is there any place to park it.
        return Fate::Dropped(Astray::NoExchange);
    };
    let Some(exchange) = &dead.exchange else {
        return astray(dead, Astray::NoExchange);
    };
    let routing_key = dead.routing_key.as_ref();
    let letter = letter(
        dead,
        exchange,
        routing_key.unwrap_or(&dead.message.routing_key),
    );
    let routed = targets(dead, &letter, vhost, routes, here);
    let Some(mut targets) = routed.as_deref().cloned() else {
        return astray(dead, Astray::NoExchange);
    };
    if is_nowhere(&targets) {
        return astray(dead, Astray::NoQueue);
    }
    if dead.reason != Reason::Rejected {
        let goes_on = |queue: &Arc<Queue>| !cycles(&letter, &queue.name);
        targets.queues.retain(goes_on);
        if let Some(later) = &mut targets.later {
            later.queues.retain(goes_on);
        }
    }
    if is_nowhere(&targets) {
        return astray(dead, Astray::Circle);
    }
    if !targets.histories.is_empty() && letter.is_remembered() {
        let histories = std::mem::take(&mut targets.histories);
        targets.queues.extend(histories);
    }
    Fate::To(targets, letter)
}

fn is_nowhere(targets: &Routed) -> bool {
    let later = targets.later.as_ref();
    targets.queues.is_empty() && later.is_none_or(|later| later.queues.is_empty())
}

/// `None`: there is no such exchange.
fn targets(
    dead: &Dead,
    letter: &Message,
    vhost: &Arc<Vhost>,
    routes: &mut routing::Cache,
    here: BrokerId,
) -> Option<Arc<Routed>> {
    let mut keys = vec![letter.routing_key.to_string()];
    if dead.routing_key.is_none() {
        keys.extend(copies(&dead.message.headers()));
        let blind = dead
            .message
            .blind_copies
            .iter()
            .flat_map(|keys| keys.iter());
        keys.extend(blind.map(ToString::to_string));
    }
    letter.routed(&letter.exchange, &keys, vhost, routes, here)
}

/// The arguments of a quorum queue's letter include those of its policies.
pub(crate) fn is_at_least_once(queue: &Queue) -> bool {
    let strategy = queue.arguments.get("x-dead-letter-strategy");
    matches!(queue.kind, QueueKind::Quorum { .. })
        && matches!(strategy, Some(Value::String(strategy)) if strategy == "at-least-once")
}

fn astray(dead: &Dead, why: Astray) -> Fate {
    let queue = &dead.queue;
    // Letters that a length limit dropped are never held: holding them would defeat the limit.
    let may_get_a_route = dead.exchange.is_some() && why != Astray::Circle;
    if may_get_a_route && dead.reason != Reason::MaxLen && is_at_least_once(queue) {
        return Fate::Held(why);
    }
    let is_kept = match (dead.reason, why) {
        (Reason::DeliveryLimit, _) => true,
        (Reason::MaxLen, _) | (_, Astray::NoQueue) => false,
        (Reason::Rejected, _) => true,
        // It would expire there again, and again.
        (Reason::Expired, _) => !is_parking(queue),
    };
    if !is_kept || !queue.durable || queue.exclusive.is_some() {
        return Fate::Dropped(why);
    }
    let name = parked_beside(queue);
    Fate::Parked(letter(dead, &"".into(), &name.into()))
}
