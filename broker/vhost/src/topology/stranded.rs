//! Exclusive and transient queues whose home is away give way to a client that declares them anew.
//!
//! They go by themselves after a grace (`queue::stranded`), which a client that fails over need not wait for.

use std::time::Duration;

use broker_queue::Caller;
use broker_queue::Error::Unavailable;
use machine::metadata::image::{Queue, QueueKind};
use machine::metadata::topology::deletion::{is_stranded, stranded_command};
use tokio::time::timeout;

use super::{Client, Error};

/// How long a declare waits for the home, unless both queues are exclusive. Clients declare others all the time, so
/// a declare does not show that anybody has lost its connection.
const SHARED_GRACE: Duration = Duration::from_secs(5);

/// How long a declare waits to hear what the controller makes of a home that does not answer.
const VERDICT_TIMEOUT: Duration = Duration::from_secs(2);

/// For a declare that has failed on the queue of that name: whether to try again, as its home is fenced now. A client
/// that fails over may be here before the controller knows.
pub(super) async fn await_verdict(client: &Client, hosts: &Caller, name: &str) -> bool {
    let Some(queue) = client.vhost().queues.get(name).cloned() else {
        return true;
    };
    if queue.durable || !matches!(hosts.stats(&queue).await, Err(Unavailable(_))) {
        return false;
    }
    let mut images = client.front.metadata.watch();
    let stranded = images.wait_for(|image| is_stranded(image, &queue));
    timeout(VERDICT_TIMEOUT, stranded).await.is_ok()
}

/// Whether a declare on this broker may replace `queue`. Its own queues it still serves, fenced or not.
pub(super) fn gives_way(client: &Client, queue: &Queue) -> bool {
    let metadata = &client.front.metadata;
    let (image, home) = (metadata.image(), metadata.this_broker());
    queue.kind != QueueKind::Classic { home }
        && is_stranded(&image, queue)
        && image.admits(&stranded_command(queue)).is_ok()
}

/// Deletes `queue` for the one that is `asked` for, unless its home comes back or somebody else has replaced it first.
///
/// # Errors
/// [`Error::Metadata`] when the metadata group does not answer.
pub(super) async fn delete(client: &Client, queue: &Queue, asked: &Queue) -> Result<(), Error> {
    let metadata = &client.front.metadata;
    if queue.exclusive.and(asked.exclusive).is_none() {
        let mut images = metadata.watch();
        let back = images.wait_for(|image| !is_stranded(image, queue));
        if timeout(SHARED_GRACE, back).await.is_ok() {
            return Ok(());
        }
    }
    // After a refusal the declare that follows is compared with whichever queue is there.
    metadata.submit(stranded_command(queue)).await?;
    Ok(())
}
