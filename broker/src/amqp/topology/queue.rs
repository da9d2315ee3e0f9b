//! `queue.declare`, `queue.purge` and `queue.delete`.

use std::sync::Arc;
use std::time::Duration;

use amqp_wire::method::queue as method;
use machine::access::Action;
use machine::metadata::command::{Command, Refusal, Reply};
use machine::metadata::image::{Queue, QueueKind};
use machine::metadata::topology::{SHOWN_TOPIC, SOURCE_TOPIC, deletion, equivalence};
use machine::value::{Table, Value};
use model::ShardId;
use tokio::time::timeout;
use uuid::Uuid;

use super::{Client, Error, arguments, name, stranded, stream};
use crate::amqp::access::Resource;
use crate::amqp::direct_reply::{self, Token};
use crate::amqp::outage::Outage;
use crate::amqp::values;
use crate::queue::{Caller, Stats, group_size};

const QUEUE_TYPE: &str = "x-queue-type";

/// How long a method waits for counts that it can do without.
const COUNTS_TIMEOUT: Duration = Duration::from_secs(5);

/// What a purge was doing when its queue did not answer.
pub(in crate::amqp) const PURGING: &str = "purging";

/// What declare-ok says.
pub(in crate::amqp) struct Declared {
    pub(in crate::amqp) name: Arc<str>,
    pub(in crate::amqp) messages: u64,
    pub(in crate::amqp) consumers: u32,
}

/// Declares, or compares with what is there.
pub(in crate::amqp) async fn declare(
    client: &Client,
    hosts: &Caller,
    declare: &method::Declare,
) -> Result<Declared, Error> {
    let name = name(&declare.queue);
    if direct_reply::is_pseudo(&name) {
        return declare_pseudo(client, name).await;
    }
    let (queue, is_new) = if declare.passive {
        client.may_see(Resource::Queue(&name))?;
        (client.queue(&name)?, false)
    } else {
        declare_active(client, name, declare).await?
    };
    // Another broker is asked all the same: once it has answered it knows the queue, and takes what is published.
    let home = client.front.metadata.this_broker();
    let is_empty = is_new && queue.kind == QueueKind::Classic { home };
    let stats = if declare.no_wait || is_empty {
        Stats::default()
    } else {
        counts(hosts, &queue).await?
    };
    Ok(Declared {
        name: queue.name.clone(),
        messages: stats.ready,
        consumers: stats.consumers,
    })
}

/// Every declare of a pseudo queue is a passive one; what exists has no messages and one consumer.
async fn declare_pseudo(client: &Client, name: String) -> Result<Declared, Error> {
    let exists = match Token::parse(&name) {
        Some(token) => client.front.replies.exists(&client.vhost, token).await,
        None => name == direct_reply::NAME,
    };
    if !exists {
        return Err(client.no_queue(&name));
    }
    Ok(Declared {
        name: name.into(),
        messages: 0,
        consumers: 1,
    })
}

/// A replicated queue that does not answer counts as empty, as in RabbitMQ: that it has no leader is no reason
/// why a declare should fail.
async fn counts(hosts: &Caller, queue: &Arc<Queue>) -> Result<Stats, Error> {
    match queue.kind {
        QueueKind::Quorum { .. } | QueueKind::Stream { .. } => {
            let stats = timeout(COUNTS_TIMEOUT, hosts.stats(queue)).await;
            Ok(stats.ok().and_then(Result::ok).unwrap_or_default())
        }
        QueueKind::Classic { .. } => {
            let stats = hosts.declared(queue).await;
            Ok(stats.map_err(|error| Outage::of(queue, "declaring", &error))?)
        }
    }
}

/// The queue, and whether this is known to have made it.
async fn declare_active(
    client: &Client,
    name: String,
    declare: &method::Declare,
) -> Result<(Arc<Queue>, bool), Error> {
    if !name.is_empty() {
        client.may(Action::Configure, Resource::Queue(&name))?;
    }
    let arguments = typed_arguments(client, &name, declare);
    let is_of = |asked: &str| match arguments.get(QUEUE_TYPE) {
        Some(Value::String(kind)) => kind == asked,
        _ => false,
    };
    let (quorum, stream) = (is_of("quorum"), is_of("stream"));
    let asked = Queue {
        vhost: client.vhost.clone(),
        name: name.as_str().into(),
        id: 0,
        kind: if stream {
            stream::ASKED
        } else if quorum {
            QueueKind::Quorum { shard: ShardId(0) }
        } else {
            QueueKind::Classic {
                home: client.front.metadata.this_broker(),
            }
        },
        // One of those lives no longer than its connection.
        durable: declare.durable && !declare.exclusive,
        auto_delete: declare.auto_delete,
        exclusive: declare.exclusive.then(|| client.owner.id()),
        arguments: arguments.into(),
    };
    // Even one that is there: who was given a name declares its queue passively, or a new one.
    if name.starts_with("amq.") {
        return Err(Error::Reserved {
            what: "queue",
            name,
        });
    }
    let existing = client.vhost().queues.get(name.as_str()).cloned();
    // A stream's arguments are checked only as it is declared, too late to spare what is there.
    if let Some(existing) = &existing
        && (stream || !stranded::gives_way(client, existing))
    {
        return Ok((same(client, &asked, quorum, existing)?, false));
    }
    check_topics(client, &asked.arguments)?;
    if stream {
        check_replicated(client, &asked, "rabbit_stream_queue")?;
        let stream = stream::declare(client, &name, Table::clone(&asked.arguments));
        return Ok((stream.await?, false));
    }
    arguments::check_queue(&client.vhost, &name, quorum, &asked.arguments)?;
    if quorum {
        check_replicated(client, &asked, "rabbit_quorum_queue")?;
    }
    let name = if name.is_empty() {
        let name = generated_name();
        client.may(Action::Configure, Resource::Queue(&name))?;
        name
    } else {
        name
    };
    if let Some(Value::String(letters)) = asked.arguments.get("x-dead-letter-exchange") {
        client.may(Action::Read, Resource::Queue(&name))?;
        client.may(Action::Write, Resource::Exchange(letters))?;
    }
    let asked = Queue {
        name: name.as_str().into(),
        ..asked
    };
    let command = Command::DeclareQueue {
        vhost: client.vhost.to_string(),
        name: name.clone(),
        quorum,
        home: client.front.metadata.this_broker(),
        durable: asked.durable,
        auto_delete: asked.auto_delete,
        exclusive: asked.exclusive,
        arguments: Table::clone(&asked.arguments),
    };
    if let Some(existing) = &existing {
        stranded::delete(client, existing, &asked).await?;
    }
    // Compared again where it is applied: someone else may be first, with other properties.
    let reply = client.submit(command).await?;
    let queue = client.queue(&name)?;
    group_size::report(&client.front.metadata.image(), &queue, &reply);
    Ok((queue, matches!(reply, Reply::Declared { created: true })))
}

/// With the `default_queue_type` of the virtual host, where the client names none and the queue can have it. One that
/// was made without a type, before there was that default, is still declared so.
fn typed_arguments(client: &Client, name: &str, declare: &method::Declare) -> Table {
    let mut arguments = values::from_wire(&declare.arguments);
    let vhost = client.vhost();
    let can_be_replicated = declare.durable && !declare.exclusive && !declare.auto_delete;
    let existing = vhost.queues.get(name);
    if can_be_replicated
        && existing.is_none_or(|queue| queue.arguments.contains_key(QUEUE_TYPE))
        && let Some(kind) = vhost.default_queue_type()
    {
        let named = arguments.entry(QUEUE_TYPE.to_owned());
        named.or_insert_with(|| Value::String(kind.to_owned()));
    }
    arguments
}

fn same(
    client: &Client,
    asked: &Queue,
    quorum: bool,
    existing: &Arc<Queue>,
) -> Result<Arc<Queue>, Error> {
    if asked.exclusive != existing.exclusive {
        return Err(client.locked(&existing.name));
    }
    equivalence::queue_type(existing, &asked.arguments)?;
    equivalence::queues(existing, asked, quorum)?;
    Ok(existing.clone())
}

/// Who has a queue show a topic may publish to it and read it by that queue, so it needs the permission to.
fn check_topics(client: &Client, arguments: &Table) -> Result<(), Error> {
    if let Some(Value::String(shown)) = arguments.get(SHOWN_TOPIC) {
        client.may_topic(Action::Read, shown)?;
        client.may_topic(Action::Write, shown)?;
    }
    if let Some(Value::String(source)) = arguments.get(SOURCE_TOPIC) {
        client.may_topic(Action::Read, source)?;
    }
    Ok(())
}

/// What holds for queues of the types that are replicated.
fn check_replicated(client: &Client, asked: &Queue, kind: &'static str) -> Result<(), Error> {
    if asked.name.is_empty() {
        return Err(Error::ServerNamed(kind));
    }
    let properties = [
        (asked.auto_delete, "auto-delete"),
        (asked.exclusive.is_some(), "exclusive-owner"),
        (!asked.durable, "non-durable"),
    ];
    match properties.into_iter().find(|(wrong, _)| *wrong) {
        None => Ok(()),
        Some((_, property)) => Err(Error::InvalidProperty {
            property,
            name: asked.name.to_string(),
            vhost: client.vhost.clone(),
        }),
    }
}

fn generated_name() -> String {
    format!("amq.gen-{}", Uuid::new_v4().simple())
}

/// Removes all ready messages; the answer is how many. Whoever asks may read the queue.
pub(in crate::amqp) async fn purge(hosts: &Caller, queue: &Arc<Queue>) -> Result<u64, Error> {
    let purged = hosts.purge(queue).await;
    Ok(purged.map_err(|error| Outage::of(queue, PURGING, &error))?)
}

/// Deletes; the answer is how many ready messages went with it. One that is not there had none.
pub(in crate::amqp) async fn delete(
    client: &Client,
    hosts: &Caller,
    name: &str,
    if_unused: bool,
    if_empty: bool,
) -> Result<u64, Error> {
    client.may(Action::Configure, Resource::Queue(name))?;
    let queue = match client.queue(name) {
        Ok(queue) => queue,
        Err(Error::NoQueue { .. }) => return Ok(0),
        Err(error) => return Err(error),
    };
    let stats = if if_unused || if_empty {
        let stats = hosts.stats(&queue).await;
        stats.map_err(|error| Outage::of(&queue, "deleting", &error))?
    } else {
        // A queue whose host is gone can still be deleted, but nobody knows what was in it.
        let stats = timeout(COUNTS_TIMEOUT, hosts.stats(&queue)).await;
        stats.ok().and_then(Result::ok).unwrap_or_default()
    };
    if if_unused && stats.consumers > 0 {
        return Err(Error::QueueInUse {
            name: name.to_owned(),
            vhost: client.vhost.clone(),
        });
    }
    if if_empty && stats.ready + stats.delayed + stats.parked > 0 {
        return Err(Error::QueueNotEmpty {
            name: name.to_owned(),
            vhost: client.vhost.clone(),
        });
    }
    delete_now(client, &queue).await?;
    Ok(stats.ready)
}

/// Deletes without a look at what is in it.
pub(in crate::amqp) async fn delete_now(client: &Client, queue: &Queue) -> Result<(), Error> {
    let command = deletion::command(&client.front.metadata.image(), queue);
    match client.submit(command).await {
        Ok(_) | Err(Error::Refused(Refusal::NotFound(_))) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Waits until those of `queues` that have lost their last consumer are deleted. Whoever asks has told
/// their hosts before that its consumers leave.
pub(in crate::amqp) async fn await_deletion(client: &Client, queues: Vec<Arc<Queue>>) {
    for queue in queues {
        // Answered behind what the host was told before.
        let stats = client.front.queues.stats(&queue).await;
        if stats.is_ok_and(|stats| stats.consumers == 0) {
            let mut images = client.front.metadata.watch();
            let gone = images.wait_for(|image| {
                let vhost = image.vhosts.get(&queue.vhost);
                let there = vhost.and_then(|vhost| vhost.queues.get(&queue.name));
                there.is_none_or(|there| there.id != queue.id)
            });
            // The metadata ends with the broker.
            drop(gone.await);
        }
    }
}

/// The exclusive queues of a connection, to be deleted at its end.
pub(in crate::amqp) fn exclusive_queues(client: &Client) -> Vec<Arc<Queue>> {
    let vhost = client.vhost();
    let owned = vhost.queues.values();
    owned
        .filter(|queue| queue.exclusive == Some(client.owner.id()))
        .cloned()
        .collect()
}
