//! One share partition on the leader of its partition: the state that requests and its task share.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize};

use broker_coordinator_machine::GroupId;
use broker_coordinator_machine::share::SharePartition;
use model::{Epoch, TopicPartition};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout_at};

use crate::Error;
use crate::losses::Losses;
use crate::metrics::Metrics;

pub(crate) struct Hosted {
    pub(crate) group: GroupId,
    pub(crate) partition: TopicPartition,
    pub(crate) leader_epoch: Epoch,
    /// `None` before the state is loaded, and after it is closed.
    state: Mutex<Option<SharePartition>>,
    pub(crate) status: watch::Sender<Status>,
    /// Signals a new version, a new status, and held records that have become ready. Waiting fetches and the writer follow it.
    pub(crate) changes: watch::Sender<()>,
    /// Signals a new deadline of the locks.
    pub(crate) deadline_moved: Notify,
    /// Set by each request, and cleared by the check for idleness.
    pub(crate) is_used: AtomicBool,
    /// Held by the fetch that moves records from the log to the held records.
    pub(crate) admitting: tokio::sync::Mutex<()>,
    /// The mean size of a record in the last read. 0 before the first.
    pub(crate) record_bytes: AtomicUsize,
    metrics: Metrics,
    losses: Arc<Losses>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Status {
    /// The newest version that is committed in `__share_group_state`.
    pub(crate) written: u64,
    /// The last write failed. Nothing is acquired until one succeeds.
    pub(crate) is_stalled: bool,
    pub(crate) closed: Option<Error>,
}

/// Acknowledgements that are applied, and may not be durable yet.
pub struct Applied {
    pub(crate) hosted: Arc<Hosted>,
    pub(crate) version: u64,
    pub(crate) deadline: Instant,
}

impl Hosted {
    pub(crate) fn new(
        group: GroupId,
        partition: TopicPartition,
        leader_epoch: Epoch,
        metrics: Metrics,
        losses: Arc<Losses>,
    ) -> Self {
        Self {
            group,
            partition,
            leader_epoch,
            state: Mutex::new(None),
            status: watch::Sender::default(),
            changes: watch::Sender::default(),
            deadline_moved: Notify::new(),
            is_used: AtomicBool::new(true),
            admitting: tokio::sync::Mutex::default(),
            record_bytes: AtomicUsize::new(0),
            metrics,
            losses,
        }
    }

    pub(crate) fn serve(&self, loaded: SharePartition) {
        let mut state = self.state.lock();
        if self.closed().is_none() {
            *state = Some(loaded);
        }
        drop(state);
        self.changes.send_replace(());
    }

    /// `None` while the share partition is not loaded.
    pub(crate) fn look<T>(&self, look: impl FnOnce(&SharePartition) -> T) -> Option<T> {
        self.state.lock().as_ref().map(look)
    }

    /// As [`Self::look`], and wakes the tasks that the change concerns.
    pub(crate) fn change<T>(&self, change: impl FnOnce(&mut SharePartition) -> T) -> Option<T> {
        let mut state = self.state.lock();
        let partition = state.as_mut()?;
        let (version, deadline_ms) = (partition.version(), partition.deadline_ms());
        let ready = partition.ready_records();
        let result = change(partition);
        let (is_changed, has_moved) = (
            partition.version() != version || partition.ready_records() > ready,
            partition.deadline_ms() != deadline_ms,
        );
        let tally = partition.take_tally();
        drop(state);
        self.metrics.count(&tally);
        if tally.lost > 0 {
            self.losses.count(&self.group, self.partition, tally.lost);
        }
        if is_changed {
            self.changes.send_replace(());
        }
        if has_moved {
            self.deadline_moved.notify_one();
        }
        Some(result)
    }

    pub(crate) fn closed(&self) -> Option<Error> {
        self.status.borrow().closed.clone()
    }

    /// Drops the state. The first reason is kept.
    pub(crate) fn close(&self, reason: Error) {
        self.close_if(reason, |_| true);
    }

    pub(crate) fn close_if(
        &self,
        reason: Error,
        is_closed: impl FnOnce(Option<&SharePartition>) -> bool,
    ) {
        let mut state = self.state.lock();
        if is_closed(state.as_ref()) {
            *state = None;
            self.status
                .send_modify(|status| status.closed = status.closed.take().or(Some(reason)));
            self.changes.send_replace(());
        }
    }

    /// Waits until `version` is committed.
    pub(crate) async fn written(&self, version: u64) -> Result<(), Error> {
        let mut status = self.status.subscribe();
        let status = status
            .wait_for(|status| status.written >= version || status.closed.is_some())
            .await;
        match status.as_deref() {
            Ok(status) if status.written >= version => Ok(()),
            Ok(Status {
                closed: Some(reason),
                ..
            }) => Err(reason.clone()),
            _ => Err(Error::NotLeader),
        }
    }
}

impl Applied {
    /// Waits until the acknowledgements survive a change of leader.
    ///
    /// # Errors
    /// The write was fenced or has timed out. The acknowledgements may or may not hold.
    pub async fn durable(self) -> Result<(), Error> {
        let written = timeout_at(self.deadline, self.hosted.written(self.version)).await;
        written.unwrap_or(Err(Error::WriteTimedOut))
    }
}
