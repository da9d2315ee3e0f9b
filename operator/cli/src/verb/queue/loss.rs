//! The losses that the verbs of `millrace queue` cause, for their dry runs and confirmations.

use anyhow::{Result, ensure};
use api::admin::{Queue, QueueKind, Resolution, Resolve};
use api::client::Admin;

use crate::output::{Loss, counted};

pub(super) fn of_delete(queue: &Queue, if_unused: bool, if_empty: bool) -> Result<Loss> {
    let Queue { name, vhost, .. } = queue;
    ensure!(
        !if_unused || queue.consumers.is_none_or(|consumers| consumers == 0),
        "queue '{name}' has consumers, so --if-unused keeps it"
    );
    ensure!(
        !if_empty
            || [
                queue.ready,
                queue.unacked,
                queue.delayed,
                queue.parked,
                queue.held
            ]
            .into_iter()
            .flatten()
            .all(|count| count == 0),
        "queue '{name}' has messages, so --if-empty keeps it"
    );
    let consumers = counted(queue.consumers.map(u64::from), "consumer");
    let lost = match queue.kind {
        QueueKind::Stream => format!(
            "its bindings, {consumers}, and its topic with all records if the stream owns the topic"
        ),
        _ => format!(
            "{}, its bindings and {consumers}",
            messages(
                queue,
                &[queue.unacked, queue.delayed, queue.parked, queue.held]
            )
        ),
    };
    Ok(Loss::new(
        format!("delete queue '{name}' of vhost '{vhost}'"),
        lost,
    ))
}

pub(super) fn of_rewind(queue: &Queue) -> Loss {
    let lost = if queue.arguments.contains_key("x-source-topic") {
        format!(
            "its position in the topic, and {} in the queue",
            messages(queue, &[queue.delayed, queue.parked])
        )
    } else {
        "nothing, but consumers get retained messages again".to_owned()
    };
    Loss::new(format!("rewind queue '{}'", queue.name), lost)
}

pub(super) fn of_salvage(queue: &Queue) -> Loss {
    let lost = match queue.ready {
        Some(_) => "nothing, because the queue is in service",
        None => "the messages in the damaged parts of its log",
    };
    Loss::new(format!("salvage queue '{}'", queue.name), lost)
}

pub(super) async fn of_resolve(
    admin: &Admin,
    vhost: &str,
    name: &str,
    resolve: &Resolve,
) -> Result<Loss> {
    let parked = admin.parked(vhost, name).await?;
    let (keys, messages) = match &resolve.key {
        None => (parked.keys, Some(parked.messages)),
        Some(key) => {
            let listed = parked.longest.iter().find(|one| one.key == *key);
            ensure!(
                listed.is_some() || parked.keys > parked.longest.len() as u64,
                "key '{key}' is not parked in queue '{name}'; see millrace queue parked {name}"
            );
            (1, listed.map(|one| one.messages))
        }
    };
    let (verb, messages) = match resolve.resolution {
        Resolution::Skip => ("skip the failed message", Some(keys)),
        _ => ("discard the parked messages", messages),
    };
    Ok(Loss::new(
        format!("{verb} of {} in queue '{name}'", counted(keys, "key")),
        format!(
            "{}, unless the queue has a dead-letter exchange",
            counted(messages, "message")
        ),
    ))
}

/// The ready messages and `others`.
fn messages(queue: &Queue, others: &[Option<u64>]) -> String {
    let text = counted(
        queue
            .ready
            .map(|ready| ready + others.iter().flatten().sum::<u64>()),
        "message",
    );
    match (queue.ready, queue.leader) {
        (None, Some(broker)) => format!("{text} (broker {broker} gives no count)"),
        _ => text,
    }
}
