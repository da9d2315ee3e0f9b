//! The snapshot with which a broker of a large cluster stops.

use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::timeout;

use super::{Handle, Keeper};

/// With fewer partitions, the replay of the log is short.
const PARTITIONS_MIN: usize = 5_000;
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(3);

impl Handle {
    /// Spares the next start the replay of commands that touch every partition. A failure only makes that start slower.
    pub fn snapshot_for_start(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let Keeper::Group { group, .. } = &self.0.keeper else {
                return;
            };
            let image = self.image();
            let partitions: usize = image.topics.values().map(|t| t.partitions.len()).sum();
            if partitions >= PARTITIONS_MIN {
                let _only_slower = timeout(SNAPSHOT_TIMEOUT, group.await_snapshot()).await;
            }
        })
    }
}
