//! The consumers of a stream whose deletion has the condition `if-unused`. See [`machine::metadata::seal`].
//!
//! A consumer is entered before it looks for a seal, and a broker counts after it knows the seal. So each consumer is
//! counted, or waits for the end of the deletion.

use machine::metadata::image::Queue;
use uuid::Uuid;

use super::is_gone;
use crate::links::Links;
use crate::protocol::QueueId;

/// This broker's consumers of the stream. `None` while it does not know the seal.
pub(crate) fn consumers(links: &Links, queue: QueueId, seal: Uuid) -> Option<u32> {
    let is_known = links.image().seals.standing.contains_key(&seal);
    is_known.then(|| {
        links
            .streams()
            .map_or(0, |streams| streams.consumer_count(queue))
    })
}

/// Waits until no seal keeps a new consumer out. False if the stream is deleted.
pub(super) async fn admits_consumer(links: &Links, queue: &Queue) -> bool {
    let Some(mut images) = links.images() else {
        return true;
    };
    let unsealed = images.wait_for(|image| !image.seals.refuses_consumers(queue.id));
    unsealed.await.is_ok_and(|image| !is_gone(&image, queue))
}
