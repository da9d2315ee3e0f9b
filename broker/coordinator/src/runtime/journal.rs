//! What a coordinator needs of the partition its records live in.

use std::time::Duration;

use broker_partition::{AppendError, Handle, Limit, Progress, Read, Role};
use bytes::Bytes;
use futures::future::BoxFuture;
use model::{Epoch, Offset};

/// Bytes read at a time while loading.
const READ_BYTES: usize = 1 << 20;

/// The log of one partition of an internal topic, as its leader sees it.
pub(crate) trait Journal: Send + Sync + 'static {
    /// Appends batches in one write; resolves once every in-sync replica has them.
    fn append(&self, batches: Vec<Bytes>) -> BoxFuture<'static, Result<(), AppendFailed>>;

    /// Whole batches from `from` on, committed or not; none at the end of the log. Blocks on the disk.
    fn read(&self, from: Offset) -> Result<Vec<Bytes>, ReadFailed>;

    fn start(&self) -> Offset;

    fn end(&self) -> Offset;

    /// Waits until all before `end` is committed. False when this broker leads no longer.
    fn committed(&self, end: Offset) -> BoxFuture<'static, bool>;

    /// Another broker may lead by now, and this one would not learn of it.
    fn is_cut_off(&self) -> bool;
}

/// The records may still be committed later, by this leader or another.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum AppendFailed {
    #[error("this broker leads the partition no longer")]
    NotLeader,
    #[error("the append was not acknowledged by enough replicas: {0}")]
    Unacknowledged(String),
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the log cannot be read: {0}")]
pub(crate) struct ReadFailed(pub(crate) String);

/// The journal of one leadership of a partition.
pub(crate) struct OfPartition {
    handle: Handle,
    epoch: Epoch,
    timeout: Duration,
}

impl OfPartition {
    pub(crate) fn new(handle: Handle, epoch: Epoch, timeout: Duration) -> Self {
        Self {
            handle,
            epoch,
            timeout,
        }
    }
}

impl Journal for OfPartition {
    fn append(&self, batches: Vec<Bytes>) -> BoxFuture<'static, Result<(), AppendFailed>> {
        let (handle, timeout) = (self.handle.clone(), self.timeout);
        let epoch = self.epoch;
        Box::pin(async move {
            // Led again after another broker led: what that one wrote is not known here.
            if handle.status().leader_epoch != epoch {
                return Err(AppendFailed::NotLeader);
            }
            match handle.append_own(batches, timeout).await {
                Ok(()) => Ok(()),
                Err(AppendError::NotLeader { .. } | AppendError::Stopping) => {
                    Err(AppendFailed::NotLeader)
                }
                Err(error) => Err(AppendFailed::Unacknowledged(error.to_string())),
            }
        })
    }

    fn read(&self, from: Offset) -> Result<Vec<Bytes>, ReadFailed> {
        let read = Read {
            offset: from,
            max_bytes: READ_BYTES,
            limit: Limit::LogEnd,
            leader_epoch: None,
            last_fetched_epoch: None,
        };
        self.handle
            .read(read)
            .map(|data| data.batches)
            .map_err(|error| ReadFailed(error.to_string()))
    }

    fn start(&self) -> Offset {
        self.handle.status().log_start
    }

    fn end(&self) -> Offset {
        self.handle.status().log_end
    }

    fn is_cut_off(&self) -> bool {
        self.handle.is_cut_off()
    }

    fn committed(&self, end: Offset) -> BoxFuture<'static, bool> {
        let mut progress = self.handle.progress();
        let (handle, epoch) = (self.handle.clone(), self.epoch);
        Box::pin(async move {
            let settled = |p: &Progress| {
                if p.leading && p.leader_epoch == epoch {
                    return p.high_watermark >= end;
                }
                // The status is published first, so the progress may not show this leadership yet.
                let status = handle.status();
                status.role != Role::Leader || status.leader_epoch != epoch
            };
            match progress.wait_for(settled).await {
                Ok(p) => p.leading && p.leader_epoch == epoch,
                Err(_closed) => false,
            }
        })
    }
}
