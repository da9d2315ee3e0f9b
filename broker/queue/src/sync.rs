//! Makes appended messages durable: one thread syncs what all drivers have written since its last
//! round, then says so to the publishers. No timer: a round begins when the one before is over.

use std::collections::HashMap;
use std::ops::{ControlFlow, Range};
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, SendError, Sender};
use std::time::Duration;

use broker_runtime::slow_sync::QUEUES;
use broker_runtime::worker::{self, Worker};
use commitlog::{FileSystem, SyncTask};

use super::budget::{Budget, Share};
use super::classic::Input;
use super::links::Links;
use super::outbox::Outbox;
use super::protocol::{QueueId, SessionKey};
use super::shared_store;

/// So many logs of one round are synced with one call, as those of a fan-out are.
const TOGETHER_MIN: usize = 6;

/// About what a job takes beside its publishes, with the paths and handles of its files.
const JOB_BYTES: usize = 512;

/// One log to sync, and the publishes that wait for it.
pub(crate) struct Job {
    pub(crate) queue: QueueId,
    /// Of the shared bodies that the log refers to: it goes first.
    pub(super) bodies: shared_store::SyncTask,
    pub(crate) task: SyncTask,
    pub(crate) waiting: Vec<Unsynced>,
}

impl Job {
    fn memory_bytes(&self) -> usize {
        JOB_BYTES + self.waiting.capacity() * size_of::<Unsynced>()
    }
}

/// Publishes, one after the other, that are confirmed once the disk has them.
pub(crate) struct Unsynced {
    pub(crate) session: SessionKey,
    pub(crate) publishes: Range<u64>,
    /// Of the first; the others follow it.
    position: u64,
}

impl Unsynced {
    /// Adds one publish to those that wait.
    #[inline]
    pub(crate) fn add(waiting: &mut Vec<Self>, session: SessionKey, publish: u64, position: u64) {
        match waiting.last_mut() {
            Some(last)
                if (last.session, last.publishes.end) == (session, publish)
                    && last.positions().end == position =>
            {
                last.publishes.end += 1;
            }
            _ => waiting.push(Self {
                session,
                publishes: publish..publish + 1,
                position,
            }),
        }
    }

    pub(crate) fn positions(&self) -> Range<u64> {
        self.position..self.position + (self.publishes.end - self.publishes.start)
    }

    pub(crate) fn confirm(self, outbox: &mut Outbox) {
        outbox.confirm_all(self.session, self.publishes);
    }

    pub(crate) fn refuse(self, outbox: &mut Outbox) {
        for publish in self.publishes {
            outbox.refuse(self.session, publish);
        }
    }
}

/// Queues jobs; dropping all of them ends the thread. They count in the broker's budget until they are done: behind a
/// disk that stalls they would gather without end.
#[derive(Clone)]
pub(crate) struct Syncer {
    jobs: Sender<(Job, Share)>,
    budget: Arc<Budget>,
}

impl Syncer {
    /// For the logs below `dir`, which must be there.
    pub(crate) fn start(links: Arc<Links>, dir: &Path) -> std::io::Result<Self> {
        let file_system = FileSystem::holding(dir)?;
        let budget = links.budget().clone();
        let (sender, jobs) = mpsc::channel();
        worker::start("queue-sync".to_owned(), jobs, || Rounds {
            links,
            file_system,
        })?;
        Ok(Self {
            jobs: sender,
            budget,
        })
    }

    /// Gives the job back when the thread has ended.
    pub(crate) fn submit(&self, job: Job) -> Result<(), Box<Job>> {
        let mut share = Share::of(&self.budget);
        share.set(job.memory_bytes());
        let sent = self.jobs.send((job, share));
        sent.map_err(|SendError((job, _))| Box::new(job))
    }
}

struct Rounds {
    links: Arc<Links>,
    file_system: FileSystem,
}

impl Worker for Rounds {
    type Input = (Job, Share);
    type Output = ();

    fn patience(&self) -> Option<Duration> {
        None
    }

    fn turn(
        &mut self,
        first: Result<Self::Input, RecvTimeoutError>,
        jobs: &Receiver<Self::Input>,
    ) -> ControlFlow<()> {
        let Ok(first) = first else {
            return ControlFlow::Break(());
        };
        let Self { links, file_system } = &*self;
        let mut outbox = Outbox::default();
        let round = std::iter::once(first).chain(jobs.try_iter());
        let (round, _counted): (Vec<Job>, Vec<Share>) = round.unzip();
        let (mut tasks, mut owners) = (Vec::new(), Vec::new());
        for job in gather(round.into_iter()) {
            match job.bodies.run() {
                Ok(()) => {
                    tasks.push(job.task);
                    owners.push((job.queue, job.waiting));
                }
                Err(error) => {
                    tracing::error!(queue = job.queue, %error, "shared bodies were not synced: their publishes are refused");
                    not_synced(links, job.queue, job.waiting, error, &mut outbox);
                }
            }
        }
        let outcomes = if tasks.len() >= TOGETHER_MIN && file_system.is_synced_whole() {
            QUEUES.time(|| commitlog::run_all(tasks, file_system))
        } else {
            let run = |task: SyncTask| QUEUES.time(|| task.run());
            tasks.into_iter().map(run).collect()
        };
        for ((queue, waiting), outcome) in owners.into_iter().zip(outcomes) {
            match outcome {
                Ok(_) => {
                    for unsynced in waiting {
                        unsynced.confirm(&mut outbox);
                    }
                }
                Err(error) => not_synced(links, queue, waiting, error, &mut outbox),
            }
        }
        links.answer(&mut outbox);
        links.synced().notify_waiters();
        ControlFlow::Continue(())
    }
}

/// Of the jobs of one log only the last has to run: what had not begun when it was made is part of it. A queue
/// that is published to message by message makes many while the disk is busy.
fn gather(jobs: impl Iterator<Item = Job>) -> Vec<Job> {
    let mut gathered: Vec<Job> = Vec::new();
    let mut newest: HashMap<QueueId, usize> = HashMap::new();
    for mut job in jobs {
        let before = newest.get(&job.queue).and_then(|at| gathered.get_mut(*at));
        match before {
            Some(before) if job.task.includes(&before.task) => {
                before.waiting.append(&mut job.waiting);
                before.bodies.merge(job.bodies);
                before.task = job.task;
            }
            _ => {
                newest.insert(job.queue, gathered.len());
                gathered.push(job);
            }
        }
    }
    gathered
}

/// Tells the driver: the log is poisoned, its queue has to open it anew. Or the queue was deleted
/// meanwhile, with its files, and nothing is wrong.
fn not_synced(
    links: &Links,
    queue: QueueId,
    unsynced: Vec<Unsynced>,
    error: commitlog::Error,
    outbox: &mut Outbox,
) {
    let input = Input::NotSynced {
        queue,
        unsynced,
        error,
    };
    let driver = links.drivers().get(links.driver_of(queue));
    let refused = match driver {
        Some(driver) => driver.send(input).err().map(|SendError(input)| input),
        None => Some(input),
    };
    if let Some(Input::NotSynced { unsynced, .. }) = refused {
        for unsynced in unsynced {
            unsynced.refuse(outbox);
        }
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use commitlog::{Config, Log};
    use model::BrokerId;
    use model::batch::Builder;

    use super::*;

    fn job(queue: QueueId, log: &mut Log, publish: u64) -> Job {
        let mut batch = Builder::new(log.end_offset());
        batch.push(1, None, Some(b"body"));
        log.append(&[batch.build().unwrap()]).unwrap();
        let session = SessionKey {
            broker: BrokerId(1),
            number: 1,
        };
        let waiting = vec![Unsynced {
            session,
            publishes: publish..publish + 1,
            position: publish,
        }];
        Job {
            queue,
            bodies: shared_store::SyncTask::default(),
            task: log.begin_sync().unwrap().unwrap(),
            waiting,
        }
    }

    #[test]
    fn a_run_ends_where_the_session_changes_or_a_publish_or_a_position_is_left_out() {
        let mut waiting = Vec::new();
        let publishes = [
            (1, 1, 10),
            (1, 2, 11),
            (1, 4, 12),
            (1, 5, 14),
            (2, 6, 15),
            (2, 7, 16),
        ];
        for (number, publish, position) in publishes {
            let broker = BrokerId(1);
            Unsynced::add(
                &mut waiting,
                SessionKey { broker, number },
                publish,
                position,
            );
        }
        let runs = waiting
            .iter()
            .map(|of| (of.publishes.clone(), of.positions()));
        assert_eq!(
            Vec::from_iter(runs),
            [
                (1..3, 10..12),
                (4..5, 12..13),
                (5..6, 14..15),
                (6..8, 15..17)
            ]
        );
    }

    #[test]
    fn jobs_count_in_the_budget_until_they_are_done() {
        let dir = tempfile::tempdir().unwrap();
        let mut log = Log::open(dir.path(), Config::default()).unwrap().0;
        let (jobs, stalled) = mpsc::channel();
        let budget = Arc::new(Budget::new(10 * JOB_BYTES));
        let syncer = Syncer {
            jobs,
            budget: budget.clone(),
        };
        for publish in 0..10 {
            assert!(syncer.submit(job(1, &mut log, publish)).is_ok());
        }
        assert!(budget.is_short(false));
        drop(stalled);
        assert_eq!(budget.used_bytes(), 0);
    }

    #[test]
    fn one_sync_serves_all_who_wait_for_a_log() {
        let dir = tempfile::tempdir().unwrap();
        let open = |name: &str| Log::open(&dir.path().join(name), Config::default()).unwrap();
        let (mut a, mut b) = (open("a").0, open("b").0);
        let jobs = [
            job(1, &mut a, 1),
            job(2, &mut b, 2),
            job(1, &mut a, 3),
            job(1, &mut a, 4),
        ];
        let gathered = gather(jobs.into_iter());
        let waiting = |job: &Job| {
            job.waiting
                .iter()
                .map(|of| of.publishes.start)
                .collect::<Vec<_>>()
        };
        let waiting: Vec<_> = gathered.iter().map(waiting).collect();
        assert_eq!(waiting, [vec![1, 3, 4], vec![2]]);
        for job in gathered {
            job.task.run().unwrap();
        }
        assert_eq!(a.reader().synced_offset(), a.end_offset());
        assert_eq!(b.reader().synced_offset(), b.end_offset());
        // Another log in the place of the first is synced by itself.
        let first = job(1, &mut a, 5);
        let gathered = gather([first, job(1, &mut b, 6)].into_iter());
        assert_eq!(gathered.len(), 2);
    }
}
