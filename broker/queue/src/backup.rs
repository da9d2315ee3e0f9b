//! What a backup reads of this broker's queues, and how a restore writes them.

mod classic_layout;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use broker_runtime::clock::timeout;
use futures::future::{BoxFuture, join_all};
use model::ShardId;

pub use self::classic_layout::ClassicLayout;
use crate::Queues;
use crate::classic::cut;
pub use crate::live::Live;
use crate::protocol::QueueId;
use crate::quorum::reclaimer;
pub use crate::quorum::restored::{RestoredShard, ShardRestorer};
pub use crate::store::archived::Expected;
pub use crate::store::capture::Capture;

/// How long a capture waits for the disk.
const SYNC_TIMEOUT: Duration = Duration::from_secs(5);

/// An error and its sources, in one line.
pub fn causes(error: &(dyn std::error::Error + 'static)) -> String {
    crate::classic::causes(error)
}

impl Queues {
    /// The durable classic queues of this broker at that cut, synced. Call it after the barrier has opened. A queue that
    /// is out of service is left out.
    pub fn note(&self, cut: u64) -> BoxFuture<'_, Vec<(QueueId, Arc<Capture>)>> {
        Box::pin(async move {
            let drivers = 0..self.links.drivers().len();
            let noted = join_all(drivers.map(|index| cut::noted(&self.links, index, cut))).await;
            let mut noted = Vec::from_iter(noted.into_iter().flatten().flatten());
            let syncing = async {
                for (_, capture) in &noted {
                    self.await_sync(capture).await;
                }
            };
            let _late = timeout(SYNC_TIMEOUT, syncing).await;
            noted.retain(|(_, capture)| capture.is_synced() && !capture.is_outdated());
            noted
        })
    }

    /// Whether the messages that were unsettled at that cut are still on the disk.
    pub fn has_kept(&self, cut: u64) -> bool {
        self.links.pins().have_held(cut)
    }

    /// The messages that were settled since that cut may leave the disk.
    pub fn release(&self, cut: u64) {
        self.links.pins().release(cut);
    }

    /// A classic queue of this broker as it is now. Messages leave the disk as they are settled.
    pub fn capture(&self, id: QueueId) -> BoxFuture<'_, Option<Capture>> {
        Box::pin(cut::present(&self.links, id, false))
    }

    /// The epoch of a slab that was read from a capture. No settlement that the slab has relied on can be lost afterwards.
    pub fn end_slab(&self, id: QueueId) -> BoxFuture<'_, Option<i64>> {
        Box::pin(async move {
            let capture = cut::present(&self.links, id, true).await?;
            let _late = timeout(SYNC_TIMEOUT, self.await_sync(&capture)).await;
            capture.is_synced().then_some(capture.epoch)
        })
    }

    /// The free space above twice the reserve at which publishers wait.
    pub fn spare_disk_bytes(&self) -> u64 {
        self.links.pressure().disk().spare_bytes()
    }

    /// About the size of a shard's base. `None` if the shard is busy or does not run here.
    pub fn shard_bytes(&self, shard: ShardId) -> Option<u64> {
        let group = self.links.shards()?.group(shard)?;
        group.inspect(reclaimer::whole_bytes)
    }

    async fn await_sync(&self, capture: &Capture) {
        loop {
            let round = self.links.synced().notified();
            if capture.is_synced() || capture.is_outdated() {
                return;
            }
            round.await;
        }
    }
}
