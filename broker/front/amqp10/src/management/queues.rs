//! `/queues/NAME` and its messages.

use amqp_wire::method::queue::Declare;
use amqp10_wire::{Value, Writer};
use broker_queue::Caller;
use broker_queue_store::values;
use broker_vhost::access::Resource;
use broker_vhost::direct_reply;
use broker_vhost::topology::queue::Declared;
use broker_vhost::topology::{self, Client};
use broker_vhost::{node, stream};
use machine::access::Action;
use machine::metadata::image::{Queue, QueueKind};

use super::{Answer, Failure, Form, Response, bad};
use crate::convert;

/// Unlike a passive declare, it also shows the exclusive queue of another connection.
pub(super) async fn get(client: &Client, hosts: &Caller, name: &str) -> Answer {
    client.may_see(Resource::Queue(name))?;
    let missing = || {
        Failure::Status(
            404,
            format!("queue '{name}' in vhost '{}' not found", client.vhost),
        )
    };
    let queue = client.vhost().queues.get(name).cloned();
    let declared = match &queue {
        Some(queue) if queue.exclusive.is_some() => {
            let stats = hosts.stats(queue).await.map_err(|_| missing())?;
            Declared {
                name: queue.name.clone(),
                messages: stats.ready,
                consumers: stats.consumers,
            }
        }
        None if !direct_reply::is_pseudo(name) => return Err(missing()),
        _ => {
            let passive = Declare {
                queue: name.into(),
                passive: true,
                ..Declare::default()
            };
            topology::queue::declare(client, hosts, &passive).await?
        }
    };
    Ok(described(client, 200, &declared, queue.as_deref()))
}

pub(super) async fn declare(
    client: &Client,
    hosts: &Caller,
    name: &str,
    body: Value<'_>,
) -> Answer {
    let form = Form::of(body, &["durable", "exclusive", "auto_delete", "arguments"])?;
    if name.is_empty() {
        return Err(bad("declare queue with empty name not allowed"));
    }
    if direct_reply::is_pseudo(name) {
        return Err(topology::Error::Reserved {
            what: "queue",
            name: name.to_owned(),
        }
        .into());
    }
    let declare = Declare {
        queue: name.into(),
        durable: form.flag("durable", true)?,
        exclusive: form.flag("exclusive", false)?,
        auto_delete: form.flag("auto_delete", false)?,
        arguments: form.arguments()?,
        ..Declare::default()
    };
    let status = if client.vhost().queues.contains_key(name) {
        200
    } else {
        201
    };
    let declared = topology::queue::declare(client, hosts, &declare)
        .await
        .map_err(|error| match error {
            // RabbitMQ counts an invalid argument as a conflict.
            topology::Error::InvalidArgument(_) => Failure::Status(409, error.to_string()),
            other => other.into(),
        })?;
    Ok(described(
        client,
        status,
        &declared,
        Some(&*client.queue(name)?),
    ))
}

pub(super) async fn delete(client: &Client, hosts: &Caller, name: &str) -> Answer {
    Ok(removed(
        topology::queue::delete(client, hosts, name, false, false).await?,
    ))
}

pub(super) async fn purge(client: &Client, hosts: &Caller, name: &str) -> Answer {
    client.may(Action::Read, Resource::Queue(name))?;
    let queue = client.queue(name)?;
    stream::refuse(&queue, stream::Error::Purge)?;
    drop(client.begin_change("queue.purge", name));
    Ok(removed(topology::queue::purge(hosts, &queue).await?))
}

fn removed(messages: u64) -> Response {
    Response::with(200, |to| {
        to.map(|to| {
            to.string("message_count").value(Value::U64(messages));
        })
    })
}

/// `queue` is `None` for a requester of direct replies.
fn described(client: &Client, status: u16, declared: &Declared, queue: Option<&Queue>) -> Response {
    let arguments = queue.map(|queue| values::to_wire(&queue.declared_arguments()));
    // An exclusive queue is stored as transient. RabbitMQ's clients declare it as durable, and expect that back.
    let is_durable =
        queue.is_some_and(|queue| queue.durable || queue.exclusive == Some(client.owner.id()));
    let is_exclusive = queue.is_none_or(|queue| queue.exclusive.is_some());
    Response::with(status, |to| {
        to.map(|to| {
            to.string("name").string(&declared.name);
            to.string("vhost").string(&client.vhost);
            to.string("message_count")
                .value(Value::U64(declared.messages));
            to.string("consumer_count").uint(declared.consumers);
            to.string("durable").bool(is_durable);
            to.string("auto_delete")
                .bool(queue.is_none_or(|queue| queue.auto_delete));
            to.string("exclusive").bool(is_exclusive);
            convert::write_table(to.string("arguments"), &arguments.unwrap_or_default());
            write_placement(to, client, queue);
        })
    })
}

fn write_placement(to: &mut Writer<'_>, client: &Client, queue: Option<&Queue>) {
    let (front, image) = (&client.front, client.front.metadata.image());
    let (kind, replicas) = match queue.map(|queue| queue.kind) {
        None => ("rabbit_volatile_queue", None),
        Some(QueueKind::Classic { home }) => ("classic", Some(vec![home])),
        Some(QueueKind::Quorum { shard }) => (
            "quorum",
            image.shards.get(&shard).map(|shard| shard.members.clone()),
        ),
        Some(QueueKind::Stream { topic, .. }) => {
            let first = image
                .topics
                .get(&topic)
                .and_then(|topic| topic.partitions.front());
            ("stream", first.map(|partition| partition.replicas.clone()))
        }
    };
    let replicas: Vec<String> = replicas
        .into_iter()
        .flatten()
        .map(|id| node::name(&image, id))
        .collect();
    to.string("type").string(kind);
    to.string("replicas")
        .strings(replicas.iter().map(String::as_str));
    if let Some(leader) = queue.and_then(|queue| front.queues.served_by(queue)) {
        to.string("leader").string(&node::name(&image, leader));
    }
}
