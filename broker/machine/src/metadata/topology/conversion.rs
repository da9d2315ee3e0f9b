//! Conversions of classic queues into quorum queues. The queue keeps its name, its id and its bindings.
//!
//! A conversion has the attempts of a [move](super::moving). Its target is a shard, and its switch changes the queue's type.

use std::sync::Arc;

use model::ShardId;

use super::super::command::{Command, Refusal, Reply};
use super::super::feature::Level;
use super::super::image::{Destination, ExchangeKind, Image, Queue, QueueKind, Vhost};
use super::deletion::find;
use super::{declared, equivalence, locator};
use crate::policy::Matcher;
use crate::queue::config::was_classic;
use crate::queue::{Config, Kind};
use crate::routing::checks;

pub const LEVEL: Level = Level(10);

/// Arguments that only a classic queue takes, and that change nothing for its clients.
pub(super) const OBSOLETE: [&str; 3] =
    ["x-queue-master-locator", "x-queue-mode", "x-queue-version"];

impl Queue {
    /// Whether this is a quorum queue that stands for a classic one.
    pub fn was_classic(&self) -> bool {
        matches!(self.kind, QueueKind::Quorum { .. }) && was_classic(&self.arguments)
    }
}

/// The command that begins the conversion of `queue`, or cancels it.
pub fn command(queue: &Queue, is_wanted: bool) -> Command {
    Command::ConvertQueue {
        vhost: queue.vhost.to_string(),
        name: queue.name.to_string(),
        id: queue.id,
        is_wanted,
    }
}

/// `queue` after the switch.
pub fn converted(queue: &Queue, shard: ShardId) -> Queue {
    Queue {
        kind: QueueKind::Quorum { shard },
        arguments: Arc::new(declared::converted(&queue.arguments)),
        converting_to: None,
        move_attempt: 0,
        ..queue.clone()
    }
}

/// As [`converted`], with the record of the declared arguments if `level` has it.
pub(super) fn switched(queue: &Queue, shard: ShardId, level: Level) -> Queue {
    let mut switched = converted(queue, shard);
    switched.arguments = Arc::new(declared::stored(&queue.arguments, level));
    switched
}

/// A conversion takes the place of a move that is under way.
pub(super) fn request(
    image: &mut Image,
    (vhost, name, id): (&str, &str, u64),
    is_wanted: bool,
) -> Result<Reply, Refusal> {
    let queue = find(image, vhost, name, id)?.clone();
    if queue.was_classic() && !is_wanted {
        return Err(Refusal::InvalidArgument(format!(
            "queue '{name}' in vhost '{vhost}' is converted already, and cannot become a classic queue again"
        )));
    }
    let is_quorum = matches!(queue.kind, QueueKind::Quorum { .. });
    if is_quorum || queue.converting_to.is_some() == is_wanted {
        return Ok(Reply::Done);
    }
    let mut converting_to = None;
    if is_wanted {
        check(image, &queue)?;
        converting_to = Some(locator::choose_shard(image, 0, None)?);
    }
    let queue = Queue {
        converting_to,
        moving_to: None,
        move_attempt: converting_to.map_or(0, |_| image.index),
        ..queue
    };
    super::replace_queue(image, queue);
    Ok(Reply::Done)
}

/// Also asked before each switch, because policies, overrides and bindings may change during a conversion.
pub fn check(image: &Image, queue: &Queue) -> Result<(), Refusal> {
    let vhost = image.vhosts.get(&queue.vhost);
    match vhost.and_then(|vhost| obstacle(vhost, queue)) {
        None => Ok(()),
        Some(obstacle) => Err(Refusal::InvalidArgument(format!(
            "queue '{}' in vhost '{}' cannot become a quorum queue: {obstacle}",
            queue.name, queue.vhost
        ))),
    }
}

fn obstacle(vhost: &Vhost, queue: &Queue) -> Option<String> {
    let properties = [
        (matches!(queue.kind, QueueKind::Stream { .. }), "a stream"),
        (queue.exclusive.is_some(), "exclusive"),
        (!queue.durable, "not durable"),
        (queue.auto_delete, "auto-delete"),
    ];
    if let Some((_, property)) = properties.into_iter().find(|(holds, _)| *holds) {
        return Some(format!(
            "it is {property}; declare a quorum queue, and move the messages there"
        ));
    }
    if let Some(exchange) = local_exchange(vhost, queue) {
        return Some(format!(
            "the exchange '{exchange}' of type x-local-random routes only to classic queues; unbind the queue first"
        ));
    }
    let matcher = Matcher::new(vhost);
    let both = [queue, &converted(queue, ShardId(0))];
    let [before, after] = both.map(|queue| matcher.queue_arguments(queue));
    let [old, new] = both.map(|queue| matcher.held_by_queue(queue).definition());
    // A key for quorum queues takes effect without a refusal only if the classic queue's policy has it too.
    let changed = old.keys().chain(new.keys());
    let changed = changed.filter(|key| old.get(*key) != new.get(*key));
    let mut names = equivalence::QUEUE_ARGUMENTS
        .iter()
        .chain(&checks::ARGUMENTS)
        .map(|name| (*name).to_owned())
        .chain(changed.map(|key| format!("x-{key}")));
    let differs = |name: &String| {
        name != "x-queue-type"
            && !OBSOLETE.contains(&name.as_str())
            && before.get(name) != after.get(name)
    };
    if let Some(name) = names.find(differs) {
        return Some(format!(
            "policies would give it another '{name}'; let its policy apply to all queues first"
        ));
    }
    let unfit = Config::fitting(Kind::Quorum, &after).1;
    let invalid = unfit.first()?;
    Some(format!(
        "a quorum queue cannot keep its '{}' ({}); change that, or keep the classic queue",
        invalid.name, invalid.reason
    ))
}

fn local_exchange<'a>(vhost: &'a Vhost, queue: &Queue) -> Option<&'a str> {
    let destination = Destination::Queue(queue.name.clone());
    let exchanges = vhost.exchanges.values();
    let mut local = exchanges.filter(|exchange| exchange.kind == ExchangeKind::LocalRandom);
    let found = local.find(|exchange| {
        let bindings = vhost.bindings.get(&exchange.name);
        bindings.is_some_and(|all| all.by_destination().contains_key(&destination))
    });
    found.map(|exchange| &*exchange.name)
}
