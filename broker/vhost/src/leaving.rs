//! The queues that end with a connection or with its consumers.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use machine::metadata::image::Queue;
use tokio::time::timeout;

use super::topology::{self, Client};

/// How long a connection's last frame waits for the deletion of its queues. Slower deletions finish after that frame.
pub const GIVE_UP_TIMEOUT: Duration = Duration::from_secs(5);

/// Exclusive queues that are deleted beside each other, and so share an entry of the metadata.
const DELETIONS_AT_ONCE: usize = 64;

/// Deletes the queues that only this connection could use, and waits for those that go with its consumers.
pub async fn give_up_queues(client: &Client, auto_delete: Vec<Arc<Queue>>) {
    client.owner.leave();
    let exclusive = topology::queue::exclusive_queues(client);
    let deletions = futures::stream::iter(&exclusive).for_each_concurrent(DELETIONS_AT_ONCE, |queue| async move {
        if let Err(error) = topology::queue::delete_now(client, queue).await {
            tracing::warn!(queue = %queue.name, %error, "exclusive queue is not deleted; it is tried again");
            client.front.queues.delete_abandoned(queue);
        }
    });
    deletions.await;
    if !exclusive.is_empty() {
        client.front.metadata.await_others().await;
    }
    await_deletion(client, auto_delete).await;
}

/// Waits until auto-delete queues that have lost their last consumer are gone, but not for ever: the
/// metadata group may not have answered their host.
pub async fn await_deletion(client: &Client, queues: Vec<Arc<Queue>>) {
    if queues.is_empty() {
        return;
    }
    let deletion = topology::queue::await_deletion(client, queues);
    if timeout(GIVE_UP_TIMEOUT, deletion).await.is_err() {
        tracing::warn!("an auto-delete queue is still there; its host goes on to try to delete it");
    }
    client.front.metadata.await_others().await;
}
