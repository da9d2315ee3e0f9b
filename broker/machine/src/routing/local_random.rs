//! Exchange of type `x-local-random`: one of the queues that live where the message was published, or none
//! (RabbitMQ: `rabbit_exchange_type_local_random`).
//!
//! It is for requests that their consumer answers at once, so it never costs a way to another broker. Only
//! classic queues have one broker that they live on: others cannot be bound.

use model::BrokerId;

use super::hash;
use crate::metadata::bindings::List;
use crate::metadata::image::{Binding, Destination, Queue, QueueKind, Vhost};

pub(super) fn choose<'a>(
    vhost: &Vhost,
    bindings: &'a List,
    broker: BrokerId,
    random: u64,
) -> Option<&'a Destination> {
    let destinations = bindings.iter().map(|binding| &binding.destination);
    let local: Vec<&Destination> = destinations
        .filter(|destination| match destination {
            Destination::Queue(name) => vhost.queues.get(name).is_some_and(|q| lives(q, broker)),
            Destination::Exchange(_) => false,
        })
        .collect();
    local.get(hash::place(random, local.len())?).copied()
}

fn lives(queue: &Queue, broker: BrokerId) -> bool {
    queue.kind == QueueKind::Classic { home: broker }
}

/// Whether a queue, or what else is bound, can be.
///
/// # Errors
/// Why not, in RabbitMQ's words.
pub(crate) fn check_binding(vhost: &Vhost, binding: &Binding) -> Result<(), String> {
    if !binding.routing_key.is_empty() {
        let key = &binding.routing_key;
        return Err(format!("Non empty binding '{key}' key not permitted"));
    }
    let queue = match &binding.destination {
        Destination::Queue(name) => vhost.queues.get(name),
        Destination::Exchange(_) => None,
    };
    match queue.map(|queue| queue.kind) {
        Some(QueueKind::Classic { .. }) => Ok(()),
        Some(QueueKind::Quorum { .. }) => {
            Err("Queue type rabbit_quorum_queue not valid for this exchange type".to_owned())
        }
        Some(QueueKind::Stream { .. }) => {
            Err("Queue type rabbit_stream_queue not valid for this exchange type".to_owned())
        }
        None => Err("Destination not found".to_owned()),
    }
}
