//! Submits the leaders' changes to their tiers, and loads the producers and the records that a replica lacks.
//!
//! ```text
//! driver ── operation ──> decisions, with the manifest ──┐
//! DeleteRecords ─────────────────────────────────────────┴─> submissions ──> one command for many partitions
//! ```
//! A driver posts an operation again for as long as it is needed, so the keeper retries nothing. A submission never waits for the store.

mod decisions;
mod producers;
mod refill;

use std::collections::HashMap;
use std::ops::Range;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use broker_metadata as metadata;
use futures::stream::{FuturesUnordered, StreamExt};
use machine::metadata::archive::Request;
use machine::metadata::command::{Command, Reply};
use machine::metadata::tier::{Change, Step, TieredProducers};
use model::archive::{LogKey, ManifestRef, ObjectName};
use model::{BrokerId, Epoch, Offset, TopicPartition};
use parking_lot::Mutex;
use tokio::runtime;
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::task::JoinHandle;

pub(crate) use self::decisions::Expiry;
use super::Remote;
use crate::{DeleteError, Handle};

/// Bounds the submissions that wait, and those of one command.
const SUBMISSIONS_MAX: usize = 1000;
/// Operations of one kind that read from the store at once.
const LOADS_MAX: usize = 16;
/// The pause after a round in which the store failed.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// Changes the tiers in the metadata for all drivers. Cheap to clone. Its task starts with the first operation.
#[derive(Clone)]
pub(crate) struct Keeper(Arc<Inner>);

struct Inner {
    this: BrokerId,
    metadata: metadata::Handle,
    remote: Arc<Remote>,
    runtime: runtime::Handle,
    operations: PendingWork<(Epoch, Operation)>,
    producer_loads: PendingWork<(ManifestRef, Offset)>,
    refills: PendingWork<(ManifestRef, Offset)>,
    /// `None` if the keeper was stopped before it started.
    running: OnceLock<Option<(mpsc::Sender<Submission>, JoinHandle<()>)>>,
}

/// A change of the tier that a leader needs.
#[derive(Clone, Debug)]
pub(crate) enum Operation {
    /// The log has these committed records.
    Begin(Range<Offset>),
    Expire(Expiry),
    /// Neither the store nor the leader has a record below this offset.
    Skip(Offset),
    End,
}

/// A client's deletion of records.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Trim {
    pub leader_epoch: Epoch,
    /// The local start, if the metadata have no tier yet.
    pub begins_at: Option<Offset>,
    pub start: Offset,
}

struct Submission {
    changes: Vec<Change>,
    /// Dropped when the command is answered or given up.
    _done: Option<oneshot::Sender<()>>,
}

/// The latest operation of each replica.
struct PendingWork<T> {
    by_partition: Mutex<HashMap<TopicPartition, (Handle, T)>>,
    posted: Notify,
}

impl Keeper {
    /// Must be called inside a runtime.
    pub(crate) fn new(this: BrokerId, metadata: metadata::Handle, remote: Arc<Remote>) -> Self {
        Self(Arc::new(Inner {
            this,
            metadata,
            remote,
            runtime: runtime::Handle::current(),
            operations: PendingWork::new(),
            producer_loads: PendingWork::new(),
            refills: PendingWork::new(),
            running: OnceLock::new(),
        }))
    }

    pub(crate) fn post(&self, replica: Handle, leader_epoch: Epoch, operation: Operation) {
        if self.submissions().is_some() {
            self.0.operations.post(replica, (leader_epoch, operation));
        }
    }

    /// Sends the replica's driver the producers of the slab that has the record before `below`.
    pub(crate) fn inherit(&self, replica: Handle, manifest: ManifestRef, below: Offset) {
        if self.submissions().is_some() {
            self.0.producer_loads.post(replica, (manifest, below));
        }
    }

    /// Unlike an operation, this never waits behind a read of the store.
    pub(crate) fn note_producers(&self, at: TopicPartition, epoch: Epoch, bound: TieredProducers) {
        if let Some(submissions) = self.submissions() {
            let _posted_again = submissions.try_send(Submission {
                changes: vec![self.change(at, epoch, Step::Producers(bound))],
                _done: None,
            });
        }
    }

    /// Sends the replica's driver the next records from `from` on.
    pub(crate) fn refill(&self, replica: Handle, manifest: ManifestRef, from: Offset) {
        if self.submissions().is_some() {
            self.0.refills.post(replica, (manifest, from));
        }
    }

    /// Returns the new start when the replica shows it.
    pub(crate) async fn trim(&self, replica: &Handle, trim: Trim) -> Result<Offset, DeleteError> {
        let (partition, start, epoch) = (replica.partition(), trim.start, trim.leader_epoch);
        let matching = None;
        let begin = trim.begins_at.map(|start| Step::Begin { start, matching });
        let steps = begin.into_iter().chain([Step::Trim { start }]);
        let (done, answered) = oneshot::channel();
        let submission = Submission {
            changes: steps
                .map(|step| self.change(partition, epoch, step))
                .collect(),
            _done: Some(done),
        };
        let submissions = self.submissions().ok_or(DeleteError::Stopping)?;
        submissions
            .send(submission)
            .await
            .map_err(|_| DeleteError::Stopping)?;
        let _dropped = answered.await;
        let tier = self.0.metadata.image().archive.tier(partition);
        if tier.is_some_and(|tier| tier.start >= start) {
            let mut progress = replica.progress();
            let shown = progress.wait_for(|now| now.log_start >= start || !now.leading);
            let shown = shown.await.map_err(|_| DeleteError::Stopping)?.log_start;
            return Ok(shown.max(start));
        }
        // This leader is deposed or does not reach the quorum. Clients retry after this error.
        let leader = None;
        Err(DeleteError::NotLeader { leader, epoch })
    }

    /// Call it after the drivers have stopped. The task and the operations hold the keeper.
    pub(crate) fn stop(&self) {
        if let Some((_, task)) = self.0.running.get_or_init(|| None) {
            task.abort();
        }
        self.0.operations.by_partition.lock().clear();
        self.0.producer_loads.by_partition.lock().clear();
        self.0.refills.by_partition.lock().clear();
    }

    fn submissions(&self) -> Option<&mpsc::Sender<Submission>> {
        let running = self.0.running.get_or_init(|| {
            let (submissions, receiver) = mpsc::channel(SUBMISSIONS_MAX);
            Some((
                submissions,
                self.0.runtime.spawn(self.clone().run(receiver)),
            ))
        });
        running.as_ref().map(|(submissions, _)| submissions)
    }

    async fn run(self, receiver: mpsc::Receiver<Submission>) {
        let (operations, producer_loads) = (&self.0.operations, &self.0.producer_loads);
        let (refills, remote) = (&self.0.refills, &self.0.remote);
        tokio::join!(
            self.submit(receiver),
            operations
                .serve(|replica, (epoch, operation)| self.carry_out(replica, epoch, operation)),
            producer_loads.serve(|replica, (manifest, below)| producers::send(
                remote, replica, manifest, below
            )),
            refills
                .serve(|replica, (manifest, from)| refill::send(remote, replica, manifest, from)),
        );
    }

    async fn submit(&self, mut receiver: mpsc::Receiver<Submission>) {
        let mut submissions = Vec::new();
        while receiver.recv_many(&mut submissions, SUBMISSIONS_MAX).await > 0 {
            let changes = submissions
                .iter()
                .flat_map(|submission| &submission.changes);
            let changes = changes.copied().collect();
            let command = Command::Archive(Request::Tier { changes });
            match self.0.metadata.submit(command).await {
                Ok(Reply::Done) => {}
                answer => {
                    tracing::warn!(?answer, "the starts of tiered partitions were not changed")
                }
            }
            submissions.clear();
        }
    }

    async fn carry_out(
        &self,
        replica: Handle,
        epoch: Epoch,
        operation: Operation,
    ) -> Result<(), archive::Error> {
        let step = match operation {
            Operation::Begin(committed) => Some(Step::Begin {
                start: committed.start,
                matching: match self.matching(&replica, &committed).await {
                    Err(error) if error.is_damage() => None,
                    matching => matching?,
                },
            }),
            Operation::Expire(expiry) => self.expire(&replica, expiry).await?,
            Operation::Skip(start) => Some(Step::Trim { start }),
            Operation::End => Some(Step::End),
        };
        if let Some((step, submissions)) = step.zip(self.submissions()) {
            let changes = vec![self.change(replica.partition(), epoch, step)];
            let _stopped = submissions
                .send(Submission {
                    changes,
                    _done: None,
                })
                .await;
        }
        Ok(())
    }

    /// The backup's manifest, if its slabs can stand in for the local records.
    async fn matching(
        &self,
        replica: &Handle,
        committed: &Range<Offset>,
    ) -> Result<Option<ObjectName>, archive::Error> {
        let log = LogKey::Partition(replica.partition());
        let published = self.0.metadata.image().archive.manifests.get(&log).copied();
        let is_of_log = |of: &_| decisions::is_of_log(of, committed, |at| replica.epoch_at(at));
        let Some(published) = published.filter(is_of_log) else {
            return Ok(None);
        };
        let manifest = self.0.remote.manifest(&published).await?;
        let mut next = committed.start.0;
        for slab in &manifest.slabs {
            if slab.to <= next {
                continue;
            }
            if slab.from > next || !self.0.remote.extra(slab).await?.is_stable {
                return Ok(None);
            }
            next = slab.to;
        }
        Ok(Some(published.object))
    }

    async fn expire(
        &self,
        replica: &Handle,
        expiry: Expiry,
    ) -> Result<Option<Step>, archive::Error> {
        let due = match &expiry.tier.manifest {
            None => expiry.due(&[]),
            Some(of) if !expiry.may_expire(of) => expiry.tier.start,
            Some(of) => expiry.due(&self.0.remote.manifest(of).await?.slabs),
        };
        let guarded = expiry.released.map_or(expiry.tier.start, |_| due);
        replica.0.retention_due.store(guarded.0, Ordering::Relaxed);
        let start = expiry.released.map_or(due, |released| released.min(due));
        Ok((start > expiry.tier.start).then_some(Step::Trim { start }))
    }

    fn change(&self, partition: TopicPartition, leader_epoch: Epoch, step: Step) -> Change {
        Change {
            partition,
            by: self.0.this,
            leader_epoch,
            step,
        }
    }
}

impl std::fmt::Debug for Keeper {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Keeper").finish_non_exhaustive()
    }
}

impl<T> PendingWork<T> {
    fn new() -> Self {
        Self {
            by_partition: Mutex::default(),
            posted: Notify::new(),
        }
    }

    fn post(&self, replica: Handle, operation: T) {
        let partition = replica.partition();
        self.by_partition
            .lock()
            .insert(partition, (replica, operation));
        self.posted.notify_one();
    }

    /// Runs the operations in rounds, and reports one failure of each round.
    async fn serve<F>(&self, run: impl Fn(Handle, T) -> F)
    where
        F: Future<Output = Result<(), archive::Error>>,
    {
        loop {
            self.posted.notified().await;
            let mut waiting = std::mem::take(&mut *self.by_partition.lock()).into_values();
            let (mut running, mut failure) = (FuturesUnordered::new(), None);
            loop {
                let room = LOADS_MAX - running.len();
                for (replica, operation) in waiting.by_ref().take(room) {
                    running.push(run(replica, operation));
                }
                match running.next().await {
                    Some(outcome) => failure = outcome.err().or(failure),
                    None => break,
                }
            }
            if let Some(error) = failure {
                tracing::warn!(%error, "the maintenance of a tiered partition waits for the object store");
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
        }
    }
}
