//! How a queue is deleted: by its name, by its id, or because its home is away.

use super::super::command::{Command, Refusal, Reply};
use super::super::feature::Level;
use super::super::image::{Destination, Image, Queue, QueueKind};
use super::super::{contract, topic};
use super::{stream, unbinding, unbinding_in};

/// From this level on a queue can be deleted for being stranded.
pub const STRANDED_LEVEL: Level = Level(5);

/// The command that deletes `queue` and no successor of the same name. Below level 5 it can only go by the name.
pub fn command(image: &Image, queue: &Queue) -> Command {
    let (vhost, name) = (queue.vhost.to_string(), queue.name.to_string());
    let by_id = Command::DeleteQueueById {
        vhost: vhost.clone(),
        name: name.clone(),
        id: queue.id,
    };
    match image.admits(&by_id) {
        Ok(()) => by_id,
        Err(_) => Command::DeleteQueue { vhost, name },
    }
}

/// The command that deletes `queue` if it [`is_stranded`] where that is applied.
pub fn stranded_command(queue: &Queue) -> Command {
    Command::DeleteStrandedQueue {
        vhost: queue.vhost.to_string(),
        name: queue.name.to_string(),
        id: queue.id,
    }
}

/// Whether the queue would not survive a restart of its home, and that broker is fenced or unregistered. Exclusive
/// queues are never durable.
pub fn is_stranded(image: &Image, queue: &Queue) -> bool {
    let QueueKind::Classic { home } = queue.kind else {
        return false;
    };
    !queue.durable && image.brokers.get(&home).is_none_or(|home| home.fenced)
}

pub(in crate::metadata) fn by_name(
    image: &mut Image,
    vhost: &str,
    name: &str,
) -> Result<Reply, Refusal> {
    let mut topics = Vec::from_iter(stream::owned_topic(image, vhost, name));
    if let Some(queue) = image
        .vhosts
        .get(vhost)
        .and_then(|vhost| vhost.queues.get(name))
    {
        contract::check_deletion(queue)?;
        topics.extend(contract::topics_of(image, queue));
    }
    let deleted = unbinding_in(image, vhost, |vhost, sources| {
        let Some(queue) = vhost.queues.remove(name) else {
            return Err(Refusal::NotFound(name.into()));
        };
        if vhost.mandates.contains_key(&queue.id) {
            vhost.mandates.remove(&queue.id);
        }
        unbinding::to(vhost, sources, Destination::Queue(name.into()));
        Ok(Reply::Done)
    })?;
    for topic in topics {
        topic::delete(image, topic)?;
    }
    Ok(deleted)
}

pub(super) fn by_id(image: &mut Image, vhost: &str, name: &str, id: u64) -> Result<Reply, Refusal> {
    find(image, vhost, name, id)?;
    by_name(image, vhost, name)
}

/// Auto-delete exchanges stay: a client that recovers has declared them just before, and binds to them next.
pub(super) fn stranded(
    image: &mut Image,
    vhost: &str,
    name: &str,
    id: u64,
) -> Result<Reply, Refusal> {
    if !is_stranded(image, find(image, vhost, name, id)?) {
        return Err(Refusal::InUse(format!(
            "queue '{name}' in vhost '{vhost}' in use"
        )));
    }
    unbinding_in(image, vhost, |vhost, sources| {
        vhost.queues.remove(name);
        unbinding::keeping_exchanges(vhost, sources, &Destination::Queue(name.into()));
        Ok(Reply::Done)
    })
}

pub(in crate::metadata) fn find<'a>(
    image: &'a Image,
    vhost: &str,
    name: &str,
    id: u64,
) -> Result<&'a Queue, Refusal> {
    let vhost = image.vhosts.get(vhost);
    match vhost.and_then(|vhost| vhost.queues.get(name)) {
        Some(queue) if queue.id == id => Ok(queue),
        _ => Err(Refusal::NotFound(name.into())),
    }
}
