//! `queue.declare`, `queue.purge` and `queue.delete`.

mod declaration;
mod declarer;

use std::sync::Arc;
use std::time::Duration;

use broker_queue::Caller;
use broker_queue::conditional::{DeletionError, Unmet};
use machine::access::Action;
use machine::access::acl::Operation;
use machine::metadata::command::{Command, Refusal};
use machine::metadata::image::{Queue, QueueKind};
use machine::metadata::seal::Conditions;
use machine::metadata::topology::deletion;
use machine::value::Value;
use tokio::time::timeout;

use super::{Client, Error};
use crate::access::Resource;
use crate::outage::Outage;
pub use declaration::{Declared, declare, declare_temporary};

/// How long a method waits for counts that it can do without.
const COUNTS_TIMEOUT: Duration = Duration::from_secs(5);

/// What a purge was doing when its queue did not answer.
pub const PURGING: &str = "purging";

/// Removes all ready messages; the answer is how many. Whoever asks may read the queue.
pub async fn purge(hosts: &Caller, queue: &Arc<Queue>) -> Result<u64, Error> {
    let purged = hosts.purge(queue).await;
    Ok(purged.map_err(|error| Outage::of(queue, PURGING, &error))?)
}

/// Deletes; the answer is how many ready messages went with it. One that is not there had none.
pub async fn delete(
    client: &Client,
    hosts: &Caller,
    name: &str,
    if_unused: bool,
    if_empty: bool,
) -> Result<u64, Error> {
    client.may(Action::Configure, Resource::Queue(name))?;
    let is_present = client.vhost().queues.contains_key(name);
    client.confirm_absence(is_present).await?;
    let queue = match client.queue(name) {
        Ok(queue) => queue,
        Err(Error::NoQueue { .. }) => return Ok(0),
        Err(error) => return Err(error),
    };
    if let QueueKind::Stream { owned: true, .. } = queue.kind {
        client.may_reach_topic(Operation::Delete, &queue)?;
    }
    let stats = if if_unused || if_empty {
        let stats = hosts.stats(&queue).await;
        stats.map_err(|error| Outage::of(&queue, "deleting", &error))?
    } else {
        // A queue whose host is gone can still be deleted, but nobody knows what was in it.
        let stats = timeout(COUNTS_TIMEOUT, hosts.stats(&queue)).await;
        stats.ok().and_then(Result::ok).unwrap_or_default()
    };
    let conditions = Conditions {
        if_unused,
        if_empty,
        ignores_unacked: true,
    };
    let front = &client.front;
    let clearing = front
        .queues
        .clear_deletion(&front.metadata, &queue, &stats, conditions);
    let (name, vhost) = (name.to_owned(), client.vhost.clone());
    let deleted = match Box::pin(clearing).await {
        Ok(cleared) => client.submit(cleared.command.clone()).await.map(drop),
        Err(DeletionError::Unmet(Unmet::Consumers(_))) => Err(Error::QueueInUse { name, vhost }),
        Err(DeletionError::Unmet(Unmet::Messages(_))) => Err(Error::QueueNotEmpty { name, vhost }),
        Err(DeletionError::Refused(refusal)) => Err(refusal.into()),
        Err(DeletionError::Host(error)) => Err(Outage::of(&queue, "deleting", &error).into()),
        Err(DeletionError::Metadata(unavailable)) => Err(unavailable.into()),
    };
    if !matches!(deleted, Err(Error::Refused(Refusal::NotFound(_)))) {
        deleted?;
    }
    Ok(stats.ready)
}

/// Gives a live queue another value for one argument. [`Value::Void`] removes the argument.
pub async fn override_argument(
    client: &Client,
    queue: &Queue,
    name: &str,
    value: Value,
) -> Result<(), Error> {
    client.may(Action::Configure, Resource::Queue(&queue.name))?;
    let mut overrides = queue.overrides.as_deref().cloned().unwrap_or_default();
    overrides.insert(name.to_owned(), value);
    let command = Command::OverrideQueue {
        vhost: queue.vhost.to_string(),
        name: queue.name.to_string(),
        id: queue.id,
        overrides,
    };
    client.submit(command).await.map(drop)
}

/// Deletes without a look at what is in it.
pub async fn delete_now(client: &Client, queue: &Queue) -> Result<(), Error> {
    let command = deletion::command(&client.front.metadata.image(), queue);
    match client.submit(command).await {
        Ok(_) | Err(Error::Refused(Refusal::NotFound(_))) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Waits until those of `queues` that have lost their last consumer are deleted. Whoever asks has told
/// their hosts before that its consumers leave.
pub async fn await_deletion(client: &Client, queues: Vec<Arc<Queue>>) {
    for queue in queues {
        // Answered behind what the host was told before.
        let stats = client.front.queues.stats(&queue).await;
        if stats.is_ok_and(|stats| stats.consumers == 0) {
            await_absence(client, &queue).await;
        }
    }
}

async fn await_absence(client: &Client, queue: &Queue) {
    let mut images = client.front.metadata.watch();
    let gone = images.wait_for(|image| {
        let vhost = image.vhosts.get(&queue.vhost);
        let there = vhost.and_then(|vhost| vhost.queues.get(&queue.name));
        there.is_none_or(|there| there.id != queue.id)
    });
    // The metadata ends with the broker.
    drop(gone.await);
}

/// The exclusive queues of a connection, to be deleted at its end.
pub fn exclusive_queues(client: &Client) -> Vec<Arc<Queue>> {
    let indexes = client.front.metadata.image().indexes();
    indexes.queues.owned_by(client.owner.id())
}
