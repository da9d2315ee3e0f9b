//! Moves of durable classic queues to another broker.
//!
//! A move consists of *attempts*. In each, the home copies the queue to the target and then asks for the switch. An
//! attempt ends with the switch, a failure, a cancel, another target, or any change in the life of either broker.
//! An attempt that has ended can never switch the queue. So the home may serve the queue again as soon as it sees that
//! end, even if its request for the switch is still on its way.

use std::sync::Arc;

use model::BrokerId;

use super::super::command::{Command, Refusal, Reply};
use super::super::image::{Image, Queue, QueueKind};
use super::conversion;
use super::deletion::find;

impl Queue {
    /// Whether the queue is being moved or converted.
    pub fn is_leaving(&self) -> bool {
        self.moving_to.is_some() || self.converting_to.is_some()
    }
}

/// The home and the target of a move, if both are registered and not fenced. This does not change during an attempt.
/// A conversion needs only the home, which counts as its target too.
pub fn brokers(image: &Image, queue: &Queue) -> Option<(BrokerId, BrokerId)> {
    let QueueKind::Classic { home } = queue.kind else {
        return None;
    };
    let to = queue
        .moving_to
        .or_else(|| queue.converting_to.map(|_| home))?;
    let is_up = |id| image.brokers.get(&id).is_some_and(|broker| !broker.fenced);
    (is_up(home) && is_up(to)).then_some((home, to))
}

/// The command that ends the current attempt to move `queue`: with the switch if the target has all of it.
pub fn end_command(queue: &Queue, is_copied: bool) -> Command {
    Command::EndQueueMove {
        vhost: queue.vhost.to_string(),
        name: queue.name.to_string(),
        id: queue.id,
        attempt: queue.move_attempt,
        is_copied,
    }
}

/// Naming the current home cancels a move, like `None`.
pub(super) fn request(
    image: &mut Image,
    (vhost, name, id): (&str, &str, u64),
    to: Option<BrokerId>,
) -> Result<Reply, Refusal> {
    let queue = find(image, vhost, name, id)?;
    let home = match queue.kind {
        QueueKind::Classic { home } if queue.durable && queue.exclusive.is_none() => home,
        _ => {
            return Err(Refusal::InvalidArgument(format!(
                "queue '{name}' in vhost '{vhost}' cannot be moved: only a durable classic queue that is not exclusive can"
            )));
        }
    };
    let to = to.filter(|to| *to != home);
    if let Some(to) = to.filter(|to| !image.brokers.contains_key(to)) {
        return Err(Refusal::BrokerNotRegistered(to));
    }
    if to.is_some() && queue.converting_to.is_some() {
        return Err(Refusal::InUse(format!(
            "queue '{name}' in vhost '{vhost}' is becoming a quorum queue; cancel that to move it"
        )));
    }
    if queue.moving_to != to {
        let queue = next_attempt(image, queue, to);
        super::replace_queue(image, queue);
    }
    Ok(Reply::Done)
}

pub(super) fn end(
    image: &mut Image,
    (vhost, name, id): (&str, &str, u64),
    attempt: u64,
    is_copied: bool,
) -> Result<Reply, Refusal> {
    let queue = find(image, vhost, name, id)?;
    if !queue.is_leaving() || queue.move_attempt != attempt {
        return Err(Refusal::InUse(format!(
            "attempt {attempt} to move queue '{name}' in vhost '{vhost}' has ended already"
        )));
    }
    let queue = match (brokers(image, queue), queue.converting_to) {
        (Some(_), Some(shard)) if is_copied && conversion::check(image, queue).is_ok() => {
            conversion::switched(queue, shard, image.level)
        }
        (Some((_, to)), None) if is_copied => Queue {
            kind: QueueKind::Classic { home: to },
            ..next_attempt(image, queue, None)
        },
        _ => next_attempt(image, queue, queue.moving_to),
    };
    super::replace_queue(image, queue);
    Ok(Reply::Done)
}

/// The broker whose life `command` changes, if it is carried out.
pub(in crate::metadata) fn changed_broker(command: &Command) -> Option<BrokerId> {
    match command {
        Command::RegisterBroker { id, .. }
        | Command::FenceBroker { id, .. }
        | Command::UnfenceBroker { id, .. }
        | Command::UnregisterBroker { id } => Some(*id),
        _ => None,
    }
}

/// Ends the attempts in which `broker` takes part. A move to a broker that is no longer registered is cancelled.
pub(in crate::metadata) fn broker_changed(image: &mut Image, broker: BrokerId) {
    let takes_part = |queue: &&Arc<Queue>| {
        let is_home = queue.kind == QueueKind::Classic { home: broker };
        queue.is_leaving() && (is_home || queue.moving_to == Some(broker))
    };
    let queues = image.vhosts.values().flat_map(|v| v.queues.values());
    let changed = queues.filter(takes_part).map(|queue| {
        let to = queue.moving_to.filter(|to| image.brokers.contains_key(to));
        next_attempt(image, queue, to)
    });
    for queue in changed.collect::<Vec<_>>() {
        super::replace_queue(image, queue);
    }
}

fn next_attempt(image: &Image, queue: &Queue, to: Option<BrokerId>) -> Queue {
    let goes_on = to.is_some() || queue.converting_to.is_some();
    Queue {
        moving_to: to,
        move_attempt: if goes_on { image.index } else { 0 },
        ..queue.clone()
    }
}
