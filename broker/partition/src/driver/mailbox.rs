//! What reaches a driver, from any thread and in the order in which it came.

use std::{
    collections::{BTreeSet, VecDeque},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use machine::metadata::tier::Tier;
use machine::replica::producers::Producers;
use machine::replica::{Membership, Position, producers::ActiveProducer};
use model::{BrokerId, Epoch, Offset, TopicPartition, batch::Batch};
use parking_lot::{Condvar, Mutex};
use replica::{Answer, Refill};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::{Deletion, MirrorJob};
use crate::{
    append::{Acks, AppendError, Appended, Origin},
    handle::{DeleteError, Handle},
    settings::Settings,
};

/// What a driver is asked to do.
#[derive(Debug)]
pub(crate) enum Job {
    /// Open the replica if it is not, and take over what the cluster agreed on.
    Assign {
        partition: TopicPartition,
        topic: Arc<str>,
        membership: Membership,
        settings: Arc<Settings>,
    },
    /// Comes before the [`Self::Assign`] of the same image.
    Tier {
        partition: TopicPartition,
        tier: Option<Tier>,
    },
    /// See [`crate::Handle::pass_check`].
    Checked {
        partition: TopicPartition,
        end: Offset,
    },
    /// See [`replica::Local::inherit`].
    Inherit {
        partition: TopicPartition,
        older: Box<Producers>,
        below: Offset,
    },
    /// See [`replica::Local::refill`]. `None` if an object is missing or damaged.
    Refill {
        partition: TopicPartition,
        from: Offset,
        answer: Option<Refill>,
    },
    /// The replica is not to be here any more: close it and remove its files.
    Remove { partition: TopicPartition },
    Append {
        partition: TopicPartition,
        /// Batches of the partition's coordinator that share the write and the answer of `batch`.
        preceding: Vec<Batch>,
        batch: Batch,
        acks: Acks,
        timeout: Duration,
        log_append_time: Option<i64>,
        origin: Origin,
        /// The batch is refused in any other leader epoch.
        judged_in: Option<Epoch>,
        answer: oneshot::Sender<Result<Appended, AppendError>>,
        permit: OwnedSemaphorePermit,
    },
    DeleteRecords {
        partition: TopicPartition,
        before: Offset,
        answer: oneshot::Sender<Result<Deletion, DeleteError>>,
    },
    /// See [`Handle::release_retention`].
    ReleaseRetention {
        partition: TopicPartition,
        below: Offset,
    },
    /// See [`crate::Handle::release_compaction`].
    ReleaseCompaction {
        partition: TopicPartition,
        below: Offset,
    },
    Mirror {
        partition: TopicPartition,
        job: MirrorJob,
    },
    /// Answered when the log has every batch that was sent before.
    WriteAdmitted {
        partition: TopicPartition,
        answer: oneshot::Sender<()>,
    },
    /// Answered with the number of the cut under which the driver works.
    Pass { answer: oneshot::Sender<u64> },
    DescribeProducers {
        partition: TopicPartition,
        answer: oneshot::Sender<Vec<ActiveProducer>>,
    },
    /// Answered with [`replica::Local::all_producers`].
    CopyProducers {
        partition: TopicPartition,
        answer: oneshot::Sender<Option<Producers>>,
    },
    /// A follower says how far it has come.
    FollowerAt {
        partition: TopicPartition,
        from: BrokerId,
        /// Leader epoch that it follows.
        epoch: Epoch,
        /// Partition epoch that it knows, or -1.
        partition_epoch: i32,
        position: Position,
    },
    /// Brokers that this one heard and hears no more: all of them.
    Lost { unheard: Arc<BTreeSet<BrokerId>> },
    /// Tell the leader anew where this follower stands.
    Report { partition: TopicPartition },
    /// A leader's answer to this follower.
    Fetched {
        partition: TopicPartition,
        epoch: Epoch,
        answer: Answer,
        /// False when it could not be used.
        done: oneshot::Sender<bool>,
    },
    Compacted {
        partition: TopicPartition,
        /// Of the compaction that has ended.
        stop: Arc<AtomicBool>,
        /// `None` when it was stopped.
        outcome: Result<Option<commitlog::Compacted>, commitlog::Error>,
    },
    /// A log was read again.
    Scrubbed {
        partition: TopicPartition,
        /// Of the scrub that has ended.
        stop: Arc<AtomicBool>,
        outcome: Result<Vec<commitlog::Hole>, commitlog::Error>,
    },
    /// What another replica has where the log is damaged.
    Refetched {
        partition: TopicPartition,
        hole: commitlog::Hole,
        /// `None` when nobody has it.
        batches: Option<bytes::Bytes>,
    },
    /// A reader found the log damaged there.
    Suspected {
        partition: TopicPartition,
        offset: Offset,
    },
    Synced {
        /// By then another one of the same partition may be here.
        replica: Handle,
        outcome: Result<Offset, commitlog::Error>,
    },
    ProposalRefused {
        partition: TopicPartition,
        /// The version that it was made for.
        partition_epoch: i32,
    },
    ResignationRefused {
        partition: TopicPartition,
        /// The version that it was made for.
        partition_epoch: i32,
    },
    /// Close every replica. True when all is on disk; false when a log was not closed cleanly or could
    /// never be opened.
    Stop { done: oneshot::Sender<bool> },
}

/// Where jobs for one driver go. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Mailbox(Arc<Queue>);

#[derive(Debug, Default)]
struct Queue {
    state: Mutex<State>,
    filled: Condvar,
    /// Pieces of work that the driver has begun. Each sync that ends begins another one.
    steps: AtomicU64,
    /// See [`Mailbox::announce_drain`].
    is_draining: AtomicBool,
    /// See [`Mailbox::announce_stop`].
    is_stopping: AtomicBool,
}

#[derive(Debug, Default)]
struct State {
    /// Appends are bounded by the bytes that may wait for all drivers; of the rest there are a few for each partition.
    jobs: VecDeque<Job>,
    /// The driver is gone: jobs are dropped, and with them the answers they wait for.
    closed: bool,
    /// The driver has work, and is not in [`Mailbox::take`].
    is_busy: bool,
}

impl Mailbox {
    pub(crate) fn send(&self, job: Job) {
        self.send_all([job]);
    }

    /// The driver takes these jobs in one turn.
    pub(crate) fn send_all(&self, jobs: impl IntoIterator<Item = Job>) {
        let mut state = self.0.state.lock();
        if state.closed {
            drop(state);
            drop(jobs);
            return;
        }
        // The driver looks again before it sleeps: only the first job has to wake it.
        let first = state.jobs.is_empty();
        state.jobs.extend(jobs);
        // It is not to wake for a lock that is taken.
        drop(state);
        if first {
            self.0.filled.notify_one();
        }
    }

    pub(crate) fn is(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// See [`crate::Partitions::announce_drain`].
    pub(crate) fn announce_drain(&self) {
        self.0.is_draining.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_draining(&self) -> bool {
        self.0.is_draining.load(Ordering::Relaxed)
    }

    /// [`Job::Stop`] follows. The driver learns of it before it has come to that job.
    pub(crate) fn announce_stop(&self) {
        self.0.is_stopping.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_stopping(&self) -> bool {
        self.0.is_stopping.load(Ordering::Relaxed)
    }

    /// All that waits; waits itself until there is something or `until` has come.
    pub(super) fn take(&self, until: Instant) -> VecDeque<Job> {
        let mut state = self.0.state.lock();
        state.is_busy = false;
        while state.jobs.is_empty() {
            if self.0.filled.wait_until(&mut state, until).timed_out() {
                break;
            }
        }
        state.is_busy = true;
        self.count_step();
        std::mem::take(&mut state.jobs)
    }

    #[cfg(test)]
    pub(crate) fn waiting_jobs(&self) -> usize {
        self.0.state.lock().jobs.len()
    }

    pub(super) fn count_step(&self) {
        self.0.steps.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a step after each sync of the calling thread.
    pub(super) fn count_syncs(&self) {
        let mailbox = self.clone();
        durable::observe_syncs(move || mailbox.count_step());
    }

    /// The number of the driver's present piece of work; `None` while it has none.
    pub(super) fn step(&self) -> Option<u64> {
        let state = self.0.state.lock();
        (state.is_busy && !state.closed).then(|| self.0.steps.load(Ordering::Relaxed))
    }

    /// The driver is gone.
    pub(crate) fn is_closed(&self) -> bool {
        self.0.state.lock().closed
    }

    pub(super) fn close(&self) {
        let left = {
            let mut state = self.0.state.lock();
            state.closed = true;
            std::mem::take(&mut state.jobs)
        };
        drop(left);
    }
}
