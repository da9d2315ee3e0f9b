//! Exchanges, queues and bindings by RabbitMQ 4's rules. What a name may be, who may touch it and
//! which arguments make sense is the front's business; here is what is there and what is equal.

use std::sync::Arc;

use super::command::{Command, Refusal, Reply};
use super::image::{Binding, Destination, Exchange, ExchangeKind, Image, Queue, QueueKind, Vhost};
use super::indexes::Sources;
use super::queues;
use crate::value::Table;

pub mod conversion;
pub mod declared;
pub mod deletion;
pub mod equivalence;
pub mod feed;
mod history;
pub mod locator;
pub mod moving;
pub mod overrides;
pub mod retention;
pub mod sources;
pub(super) mod stream;
pub mod stream_bounds;
mod suitability;
mod unbinding;

/// Argument of a quorum queue that names the topic that it is fed from. Of level 4.
pub const SOURCE_TOPIC: &str = "x-source-topic";

/// Argument of a stream that names the topic it is; given, the topic may be there already.
pub const SHOWN_TOPIC: &str = "x-topic";

/// Shards made when the first quorum queue is declared, and replicas of each where there are brokers.
const SHARDS: u32 = 8;
pub(super) const SHARD_REPLICAS_MAX: usize = 3;

/// Exchanges that are there in every virtual host.
const PREDECLARED: [(&str, ExchangeKind, bool); 7] = [
    ("", ExchangeKind::Direct, false),
    ("amq.direct", ExchangeKind::Direct, false),
    ("amq.fanout", ExchangeKind::Fanout, false),
    ("amq.headers", ExchangeKind::Headers, false),
    ("amq.match", ExchangeKind::Headers, false),
    ("amq.rabbitmq.trace", ExchangeKind::Topic, true),
    ("amq.topic", ExchangeKind::Topic, false),
];

pub(super) fn carry_out(image: &mut Image, command: Command) -> Result<Reply, Refusal> {
    match command {
        Command::CreateVhost { name } => Ok(Reply::Declared {
            created: create_vhost(image, &name),
        }),
        Command::DeleteVhost { name } => {
            super::contract::check_vhost_deletion(image, &name)?;
            let topics = stream::owned_topics(image, &name);
            if image.vhosts.remove(name.as_str()).is_none() {
                return Err(Refusal::NotFound(name.into()));
            }
            for topic in topics {
                super::topic::delete(image, topic)?;
            }
            Ok(Reply::Done)
        }
        Command::DescribeVhost { name, about } => in_vhost(image, &name, |vhost| {
            vhost.about = about;
            Ok(Reply::Done)
        }),
        Command::DeclareExchange {
            vhost,
            name,
            kind,
            durable,
            auto_delete,
            internal,
            arguments,
        } => {
            let exchange = Exchange {
                name: name.into(),
                kind,
                durable,
                auto_delete,
                internal,
                arguments,
            };
            declare_exchange(image, &vhost, exchange)
        }
        Command::DeleteExchange {
            vhost,
            name,
            if_unused,
        } => unbinding_in(image, &vhost, |v, sources| {
            delete_exchange(v, sources, &vhost, &name, if_unused)
        }),
        Command::DeleteUnusedExchange {
            vhost,
            name,
            bindings,
        } => unbinding_in(image, &vhost, |v, sources| {
            check_bound_only_by(v, &name, &bindings)?;
            delete_exchange(v, sources, &vhost, &name, false)
        }),
        Command::DeclareQueue {
            vhost,
            name,
            quorum,
            home,
            durable,
            auto_delete,
            exclusive,
            arguments,
        } => {
            let queue = Queue {
                vhost: vhost.into(),
                name: name.into(),
                id: image.next_queue_id,
                kind: QueueKind::Classic { home },
                durable,
                auto_delete,
                exclusive,
                arguments: arguments.into(),
                overrides: None,
                moving_to: None,
                converting_to: None,
                move_attempt: 0,
            };
            declare_queue(image, queue, quorum)
        }
        Command::DeclareFedQueue {
            vhost,
            name,
            home,
            arguments,
            mandate,
            takes_over,
        } => {
            let declare = Command::DeclareQueue {
                vhost: vhost.clone(),
                name: name.clone(),
                quorum: true,
                home,
                durable: true,
                auto_delete: false,
                exclusive: None,
                arguments,
            };
            let reply = carry_out(image, declare)?;
            feed::store(image, (&vhost, &name), mandate, takes_over)?;
            Ok(reply)
        }
        Command::DeclareStream {
            vhost,
            name,
            arguments,
            topic,
        } => stream::declare(image, &vhost, &name, arguments, topic),
        Command::DeleteQueue { vhost, name } => deletion::by_name(image, &vhost, &name),
        Command::DeleteQueueById { vhost, name, id } => deletion::by_id(image, &vhost, &name, id),
        Command::DeleteStrandedQueue { vhost, name, id } => {
            deletion::stranded(image, &vhost, &name, id)
        }
        Command::MoveQueue {
            vhost,
            name,
            id,
            to,
        } => moving::request(image, (&vhost, &name, id), to),
        Command::EndQueueMove {
            vhost,
            name,
            id,
            attempt,
            is_copied,
        } => moving::end(image, (&vhost, &name, id), attempt, is_copied),
        Command::ConvertQueue {
            vhost,
            name,
            id,
            is_wanted,
        } => conversion::request(image, (&vhost, &name, id), is_wanted),
        Command::OverrideQueue {
            vhost,
            name,
            id,
            overrides,
        } => overrides::set(image, (&vhost, &name, id), overrides),
        Command::Bind {
            vhost,
            source,
            destination,
            routing_key,
            arguments,
        } => in_vhost(image, &vhost, |v| {
            let binding = Binding {
                source: source.into(),
                destination,
                routing_key: routing_key.into(),
                arguments,
            };
            bind(v, binding)
        }),
        Command::Unbind {
            vhost,
            source,
            destination,
            routing_key,
            arguments,
        } => unbinding_in(image, &vhost, |v, sources| {
            let binding = Binding {
                source: source.into(),
                destination,
                routing_key: routing_key.into(),
                arguments,
            };
            // Unbinding what is not bound is no error, as in RabbitMQ.
            unbinding::one(v, sources, &binding);
            Ok(Reply::Done)
        }),
        other => {
            debug_assert!(false, "not of the topology family: {other:?}");
            Ok(Reply::Done)
        }
    }
}

/// Whether it was not there before.
pub(super) fn create_vhost(image: &mut Image, name: &str) -> bool {
    if image.vhosts.contains_key(name) {
        return false;
    }
    let exchanges = PREDECLARED
        .iter()
        .map(|(name, kind, internal)| {
            let name: Arc<str> = (*name).into();
            let exchange = Exchange {
                name: Arc::clone(&name),
                kind: *kind,
                durable: true,
                auto_delete: false,
                internal: *internal,
                arguments: Table::new(),
            };
            (name, Arc::new(exchange))
        })
        .collect();
    let vhost = Vhost {
        exchanges,
        first_queue_id: sources::first_queue_id(image),
        created_at: sources::created_at(image),
        ..Vhost::default()
    };
    image.vhosts.insert(name.into(), Arc::new(vhost));
    true
}

pub(super) fn in_vhost(
    image: &mut Image,
    name: &str,
    act: impl FnOnce(&mut Vhost) -> Result<Reply, Refusal>,
) -> Result<Reply, Refusal> {
    let vhost = image
        .vhosts
        .get_mut(name)
        .ok_or_else(|| Refusal::NotFound(name.into()))?;
    let reply = act(Arc::make_mut(vhost))?;
    history::end(image, name);
    Ok(reply)
}

/// As [`in_vhost`], for a command that removes bindings.
fn unbinding_in(
    image: &mut Image,
    name: &str,
    act: impl FnOnce(&mut Vhost, &Sources) -> Result<Reply, Refusal>,
) -> Result<Reply, Refusal> {
    let sources = image.update_indexes().sources(name);
    in_vhost(image, name, |vhost| act(vhost, &sources))
}

fn declare_exchange(image: &mut Image, in_: &str, exchange: Exchange) -> Result<Reply, Refusal> {
    let vhost = image.vhosts.get(in_);
    let vhost = vhost.ok_or_else(|| Refusal::NotFound(in_.into()))?;
    if let Some(present) = vhost.exchanges.get(&exchange.name) {
        equivalence::exchanges(in_, present, &exchange)?;
        return Ok(Reply::Declared { created: false });
    }
    suitability::exchange(&exchange)?;
    if exchange.kind == ExchangeKind::RecentHistory {
        history::begin(image, in_, &exchange.name)?;
    }
    if let Some(vhost) = image.vhosts.get_mut(in_) {
        Arc::make_mut(vhost)
            .exchanges
            .insert(Arc::clone(&exchange.name), Arc::new(exchange));
    }
    Ok(Reply::Declared { created: true })
}

/// # Errors
/// [`Refusal::InUse`] if the exchange has a binding that is not among `allowed`.
pub fn check_bound_only_by(vhost: &Vhost, name: &str, allowed: &[Binding]) -> Result<(), Refusal> {
    let mut others = vhost.bindings.get(name).cloned().unwrap_or_default();
    for binding in allowed {
        others.remove(binding);
    }
    match others.all().len() {
        0 => Ok(()),
        count => Err(Refusal::InUse(format!(
            "exchange '{name}' has {count} bindings of others"
        ))),
    }
}

/// Deleting what is not there is no error, as in RabbitMQ.
fn delete_exchange(
    vhost: &mut Vhost,
    sources: &Sources,
    in_: &str,
    name: &str,
    if_unused: bool,
) -> Result<Reply, Refusal> {
    if if_unused && vhost.bindings.contains_key(name) {
        return Err(Refusal::InUse(format!(
            "exchange '{name}' in vhost '{in_}' in use"
        )));
    }
    if vhost.exchanges.remove(name).is_some() {
        vhost.bindings.remove(name);
        unbinding::to(vhost, sources, Destination::Exchange(name.into()));
    }
    Ok(Reply::Done)
}

fn declare_queue(image: &mut Image, mut queue: Queue, quorum: bool) -> Result<Reply, Refusal> {
    let vhost = image
        .vhosts
        .get(&queue.vhost)
        .ok_or_else(|| Refusal::NotFound(Arc::clone(&queue.vhost)))?;
    if let Some(present) = vhost.queues.get(&queue.name) {
        if present.exclusive != queue.exclusive {
            return Err(Refusal::Locked(format!(
                "cannot obtain exclusive access to locked queue '{}' in vhost '{}'. It could be originally declared on another connection or the exclusive property value does not match that of the original declaration.",
                queue.name, queue.vhost
            )));
        }
        equivalence::queues(present, &queue, quorum)?;
        return Ok(Reply::Declared { created: false });
    }
    has_room(image, &queue)?;
    let beside_ledger = super::contract::shard_for(image, &queue, quorum)?;
    if quorum {
        retention::begin(image, &queue)?;
    }
    queue.kind = match beside_ledger {
        Some(kind) => kind,
        None => locator::locate(image, &queue, quorum)?,
    };
    let is_recorded = queue.arguments.contains_key(declared::RECORD);
    if image.level >= declared::LEVEL && queue.was_classic() && !is_recorded {
        queue.arguments = declared::stored(&queue.arguments, image.level).into();
    }
    image.next_queue_id += 1;
    if let Some(vhost) = image.vhosts.get_mut(&queue.vhost) {
        queues::insert(&mut Arc::make_mut(vhost).queues, queue);
    }
    Ok(Reply::Declared { created: true })
}

/// Puts a changed queue in the place of the one with its name.
pub(super) fn replace_queue(image: &mut Image, queue: Queue) {
    if let Some(vhost) = image.vhosts.get_mut(&queue.vhost) {
        queues::insert(&mut Arc::make_mut(vhost).queues, queue);
    }
}

/// Refuses what is beyond the limit of queues of its virtual host.
fn has_room(image: &Image, queue: &Queue) -> Result<(), Refusal> {
    let vhost = image.vhosts.get(&queue.vhost);
    match vhost.and_then(|vhost| Some((vhost.queues.len(), vhost.limit("max-queues")?))) {
        Some((queues, limit)) if queues as u64 >= limit => Err(Refusal::InvalidArgument(format!(
            "cannot declare queue '{}': queue limit in vhost '{}' ({limit}) is reached",
            queue.name, queue.vhost
        ))),
        _ => Ok(()),
    }
}

/// Whether `command` would bring the shards, or the topic of an exchange that remembers, into being before the brokers
/// are there to carry them. Their members are chosen once, and stay unless somebody moves them:
/// `expected` brokers, as far as they need so many, should have registered.
pub fn awaits_brokers(image: &Image, command: &Command, expected: usize) -> bool {
    let chooses = match command {
        Command::DeclareQueue { quorum: true, .. }
        | Command::DeclareFedQueue { .. }
        | Command::ConvertQueue {
            is_wanted: true, ..
        } => image.shards.is_empty(),
        Command::SetContract {
            contract: Some(contract),
            ..
        } => !contract.consumers.is_empty() && image.shards.is_empty(),
        Command::DeclareExchange {
            vhost,
            name,
            kind: ExchangeKind::RecentHistory,
            ..
        } => {
            let vhost = image.vhosts.get(vhost.as_str());
            vhost.is_some_and(|vhost| !vhost.exchanges.contains_key(name.as_str()))
        }
        _ => false,
    };
    chooses && image.brokers.len() < expected.min(SHARD_REPLICAS_MAX)
}

fn bind(vhost: &mut Vhost, binding: Binding) -> Result<Reply, Refusal> {
    let Some(source) = vhost.exchanges.get(&binding.source) else {
        return Err(Refusal::NotFound(binding.source));
    };
    let there = match &binding.destination {
        Destination::Queue(name) => vhost.queues.contains_key(name),
        Destination::Exchange(name) => vhost.exchanges.contains_key(name),
    };
    if !there {
        let (Destination::Queue(name) | Destination::Exchange(name)) = binding.destination;
        return Err(Refusal::NotFound(name));
    }
    suitability::binding(vhost, source.kind, &binding)?;
    let bindings = vhost
        .bindings
        .entry(Arc::clone(&binding.source))
        .or_default();
    let created = !bindings.contains(&binding);
    if created {
        bindings.push(Arc::new(binding));
    }
    Ok(Reply::Declared { created })
}
