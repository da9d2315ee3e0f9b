//! The mandate of a topic-fed queue: for whom the queue reads its topic.

use std::sync::Arc;

use super::SOURCE_TOPIC;
use crate::metadata::command::{Command, Refusal, Reply};
use crate::metadata::feature::Level;
use crate::metadata::image::{Image, Queue};
use crate::metadata::owner::{Kind, Owned};
use crate::metadata::security::Mandate;
use crate::value::{Table, Value};

/// From this level on, a declaration stores the mandate.
pub const LEVEL: Level = Level(11);

/// The topic that feeds a queue with these arguments.
pub fn source(arguments: &Table) -> Option<&str> {
    match arguments.get(SOURCE_TOPIC) {
        Some(Value::String(topic)) => Some(topic),
        _ => None,
    }
}

/// `None` if the queue is fed whatever any user may do. That includes the queue of a resource.
pub fn mandate<'a>(image: &'a Image, queue: &Queue) -> Option<&'a Arc<Mandate>> {
    stored(image, queue).filter(|_| !has_owner(image, queue))
}

/// Whether a topic feeds the queue for an unknown user, because it was declared below [`LEVEL`].
pub fn lacks_declarer(image: &Image, queue: &Queue) -> bool {
    source(&queue.arguments).is_some() && stored(image, queue).is_none() && !has_owner(image, queue)
}

/// Adds a mandate to the declaration of a fed queue. `mandate` gets the topic. Any other command stays as it is.
pub fn with_mandate(
    image: &Image,
    command: Command,
    takes_over: bool,
    mandate: impl FnOnce(&str) -> Arc<Mandate>,
) -> Command {
    let topic = match &command {
        Command::DeclareQueue {
            quorum: true,
            arguments,
            ..
        } if image.level >= LEVEL => source(arguments),
        _ => None,
    };
    match (topic.map(mandate), command) {
        (
            Some(mandate),
            Command::DeclareQueue {
                vhost,
                name,
                home,
                arguments,
                ..
            },
        ) => Command::DeclareFedQueue {
            vhost,
            name,
            home,
            arguments,
            mandate,
            takes_over,
        },
        (_, command) => command,
    }
}

/// Stores the mandate of a queue that has just been declared.
pub(super) fn store(
    image: &mut Image,
    (vhost, name): (&str, &str),
    mandate: Arc<Mandate>,
    takes_over: bool,
) -> Result<Reply, Refusal> {
    super::in_vhost(image, vhost, |vhost| {
        let queue = vhost.queues.get(name);
        let id = queue.ok_or_else(|| Refusal::NotFound(name.into()))?.id;
        if takes_over || !vhost.mandates.contains_key(&id) {
            vhost.mandates.insert(id, mandate);
        }
        Ok(Reply::Done)
    })
}

/// Ends the mandates of a deleted user for good.
pub(in crate::metadata) fn forget_author(image: &mut Image, user: &str) {
    for (name, vhost) in image.vhosts.clone() {
        for (id, mandate) in &vhost.mandates {
            if mandate.author.name == user
                && !mandate.is_of_broker()
                && let Some(changed) = image.vhosts.get_mut(&name)
            {
                let ended = Mandate {
                    is_author_deleted: true,
                    ..Mandate::clone(mandate)
                };
                Arc::make_mut(changed).mandates.insert(*id, ended.into());
            }
        }
    }
}

fn stored<'a>(image: &'a Image, queue: &Queue) -> Option<&'a Arc<Mandate>> {
    image.vhosts.get(&queue.vhost)?.mandates.get(&queue.id)
}

fn has_owner(image: &Image, queue: &Queue) -> bool {
    image.owners.contains_key(&Owned {
        kind: Kind::Queue,
        vhost: queue.vhost.to_string(),
        name: queue.name.to_string(),
    })
}
