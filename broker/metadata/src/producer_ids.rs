//! Ids for idempotent producers, from blocks that the cluster hands out (KIP-730).

use machine::metadata::command::{Command, Reply};
use tokio::sync::Mutex;

use super::Handle;

/// What is left of this broker's block. A block is lost at a restart; there are enough.
#[derive(Debug, Default)]
pub struct ProducerIds(Mutex<std::ops::Range<i64>>);

impl ProducerIds {
    /// An id that was never handed out; `None` while the cluster gives no block.
    pub async fn next(&self, metadata: &Handle) -> Option<i64> {
        let mut left = self.0.lock().await;
        // The source of a link may have handed out the ids of an older block too.
        let own_from = metadata.image().links.own_producers_from;
        if left.is_empty() || own_from.is_some_and(|first| left.start < first) {
            let broker = metadata.this_broker();
            let reply = metadata
                .submit(Command::AllocateProducerIds { broker })
                .await;
            let Ok(Reply::ProducerIds { first, len }) = reply else {
                return None;
            };
            *left = first..first.saturating_add(i64::from(len));
        }
        left.next()
    }
}
