//! Ids for idempotent producers, from blocks that the cluster hands out (KIP-730).

use machine::metadata::command::{Command, Reply};
use tokio::sync::Mutex;

use super::Handle;

/// What is left of this broker's block. A block is lost at a restart; there are enough.
#[derive(Debug, Default)]
pub struct ProducerIds(Mutex<Block>);

#[derive(Debug, Default)]
struct Block {
    left: std::ops::Range<i64>,
    /// The last `Archive::new_producers_from` for which the broker has asked for another block.
    renewed_for: Option<i64>,
}

impl ProducerIds {
    /// An id that was never handed out; `None` while the cluster gives no block.
    pub async fn next(&self, metadata: &Handle) -> Option<i64> {
        let mut block = self.0.lock().await;
        let Block { left, renewed_for } = &mut *block;
        // The source of a link may have handed out the ids of an older block too.
        let own_from = metadata.image().links.own_producers_from;
        // A producer with a lower id may have to wait for the object store. That is better than no id, so one try is enough.
        let new_from = metadata.image().archive.new_producers_from;
        let is_new_bound = std::mem::replace(renewed_for, new_from) != new_from;
        if left.is_empty() || own_from.is_some_and(|first| left.start < first) {
            *left = allocate(metadata).await?;
        } else if is_new_bound
            && Some(left.start) < new_from
            && let Some(next) = allocate(metadata).await
        {
            *left = next;
        }
        left.next()
    }
}

async fn allocate(metadata: &Handle) -> Option<std::ops::Range<i64>> {
    let broker = metadata.this_broker();
    match metadata
        .submit(Command::AllocateProducerIds { broker })
        .await
    {
        Ok(Reply::ProducerIds { first, len }) => Some(first..first.saturating_add(i64::from(len))),
        _ => None,
    }
}
