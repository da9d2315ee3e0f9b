//! Coordinators without partitions: their logs are in memory.

use std::sync::{Arc, Mutex};

use broker_metadata as metadata;
use broker_partition as partition;
use broker_peer::Mesh;
use bytes::Bytes;
use futures::future::BoxFuture;
use model::{Epoch, Offset, batch};
use tokio::sync::Semaphore;

use super::runtime::Runtime;
use super::runtime::journal::{AppendFailed, Journal, ReadFailed};
use super::{Config, Coordinators, Inner};

/// Coordinators of a broker alone in its cluster, ready for every group.
pub async fn coordinators(metadata: metadata::Handle) -> Coordinators {
    let config = Config {
        partitions: 1,
        group: broker_coordinator_machine::Config {
            initial_rebalance_delay_ms: 1,
            ..broker_coordinator_machine::Config::default()
        },
        ..Config::default()
    };
    let share_state = super::AttachedState::default();
    let groups = Runtime::in_memory(
        (config.clone(), Default::default(), share_state.clone()),
        config.options(),
        metadata.clone(),
    )
    .await;
    let this = metadata.this_broker();
    Coordinators(Arc::new(Inner {
        config,
        metadata,
        roster: partition::Roster::default(),
        mesh: Mesh::alone(this),
        groups,
        report: tokio::sync::watch::Sender::default(),
        share_state,
        leaders: std::sync::OnceLock::new(),
        offset_source: std::sync::OnceLock::new(),
    }))
}

/// A log in memory whose appends wait for a permit each, and can be made to fail.
pub(super) struct Memory {
    batches: Mutex<Vec<Bytes>>,
    permits: Arc<Semaphore>,
    failure: Mutex<Option<AppendFailed>>,
}

impl Memory {
    /// Appends wait for [`Memory::permit`].
    pub(super) fn new() -> Arc<Self> {
        Arc::new(Self {
            batches: Mutex::default(),
            permits: Arc::new(Semaphore::new(0)),
            failure: Mutex::default(),
        })
    }

    pub(super) fn open() -> Arc<Self> {
        let memory = Self::new();
        memory.permit(1 << 20);
        memory
    }

    pub(super) fn permit(&self, appends: usize) {
        self.permits.add_permits(appends);
    }

    #[cfg(test)]
    pub(super) fn fail_next(&self, failure: AppendFailed) {
        *self.failure.lock().unwrap() = Some(failure);
    }

    #[cfg(test)]
    pub(super) fn appends(&self) -> usize {
        self.batches.lock().unwrap().len()
    }
}

impl Journal for Memory {
    fn append(&self, batches: Vec<Bytes>) -> BoxFuture<'static, Result<(), AppendFailed>> {
        let failure = self.failure.lock().unwrap().take();
        for bytes in batches.into_iter().filter(|_| failure.is_none()) {
            let placed = batch::place(bytes, self.end(), Epoch(1));
            self.batches.lock().unwrap().push(placed);
        }
        let permits = Arc::clone(&self.permits);
        Box::pin(async move {
            permits.acquire().await.unwrap().forget();
            failure.map_or(Ok(()), Err)
        })
    }

    fn read(&self, from: Offset) -> Result<Vec<Bytes>, ReadFailed> {
        let batches = self.batches.lock().unwrap();
        let after = |b: &&Bytes| batch::Header::parse(b).unwrap().base_offset >= from;
        Ok(batches.iter().filter(after).take(2).cloned().collect())
    }

    fn start(&self) -> Offset {
        Offset(0)
    }

    fn end(&self) -> Offset {
        let batches = self.batches.lock().unwrap();
        batches.last().map_or(Offset(0), |b| {
            batch::Header::parse(b).unwrap().next_offset()
        })
    }

    fn is_cut_off(&self) -> bool {
        false
    }

    fn committed(&self, _end: Offset) -> BoxFuture<'static, bool> {
        Box::pin(async { true })
    }
}
