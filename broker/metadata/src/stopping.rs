//! The snapshot with which a broker of a large cluster stops.

use std::path::PathBuf;
use std::time::Duration;

use broker_runtime::disk::Disk;
use futures::future::BoxFuture;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::{Handle, Keeper};

/// With fewer partitions, the replay of the log is short.
const PARTITIONS_MIN: u64 = 5_000;
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(3);
/// An estimate of one partition in a snapshot.
const PARTITION_BYTES: u64 = 256;
/// Left for the closing logs and for the mark of a clean stop.
const SPARE_BYTES: u64 = 64 << 20;

impl Handle {
    /// Spares the next start the replay of commands that touch every partition. A failure only makes that start slower.
    pub fn snapshot_for_start(&self, data_dir: PathBuf) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let Keeper::Group { group, .. } = &self.0.keeper else {
                return;
            };
            let image = self.image();
            let topics = image.topics.values();
            let partitions: u64 = topics.map(|topic| topic.partitions.len() as u64).sum();
            if partitions < PARTITIONS_MIN {
                return;
            }
            let Ok(Ok(disk)) = spawn_blocking(move || Disk::holding(&data_dir)).await else {
                return;
            };
            let last_bytes = group.footprint().snapshot_bytes;
            if has_room(disk.free_bytes, partitions, last_bytes) {
                let _only_slower = timeout(SNAPSHOT_TIMEOUT, group.await_snapshot()).await;
            }
        })
    }
}

/// A snapshot that does not fit fills the disk at each try, and the logs then fail to close.
fn has_room(free_bytes: u64, partitions: u64, last_bytes: u64) -> bool {
    let expected_bytes = last_bytes.max(partitions.saturating_mul(PARTITION_BYTES));
    free_bytes.saturating_sub(SPARE_BYTES) / 2 >= expected_bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stop_takes_no_snapshot_on_a_nearly_full_disk() {
        assert!(has_room(1 << 30, 100_000, 0));
        assert!(!has_room(0, PARTITIONS_MIN, 0));
        assert!(!has_room(SPARE_BYTES, PARTITIONS_MIN, 0));
        assert!(!has_room(100 << 20, 100_000, 0));
        assert!(!has_room(1 << 30, PARTITIONS_MIN, 600 << 20));
    }
}
