//! Makes appended messages durable: one thread syncs what all drivers have written since its last
//! round, then says so to the publishers. No timer: a round begins when the one before is over.

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, SendError, Sender};
use std::thread;

use commitlog::{FileSystem, SyncTask};

use super::classic::Input;
use super::links::Links;
use super::outbox::Outbox;
use super::protocol::{QueueId, SessionKey};
use super::shared_store;

/// So many logs of one round are synced with one call, as those of a fan-out are.
const TOGETHER_MIN: usize = 6;

/// One log to sync, and the publishes that wait for it.
pub(crate) struct Job {
    pub(crate) queue: QueueId,
    /// Of the shared bodies that the log refers to: it goes first.
    pub(super) bodies: shared_store::SyncTask,
    pub(crate) task: SyncTask,
    pub(crate) waiting: Vec<Unsynced>,
}

/// A publish that is confirmed once the disk has it.
pub(crate) struct Unsynced {
    pub(crate) session: SessionKey,
    pub(crate) publish: u64,
    pub(crate) position: u64,
}

/// Queues jobs; dropping all of them ends the thread.
#[derive(Clone)]
pub(crate) struct Syncer(Sender<Job>);

impl Syncer {
    /// For the logs below `dir`, which must be there.
    pub(crate) fn start(links: Arc<Links>, dir: &Path) -> std::io::Result<Self> {
        let file_system = FileSystem::holding(dir)?;
        let (sender, jobs) = mpsc::channel();
        thread::Builder::new()
            .name("queue-sync".to_owned())
            .spawn(move || run(&jobs, &links, &file_system))?;
        Ok(Self(sender))
    }

    /// Gives the job back when the thread has ended.
    pub(crate) fn submit(&self, job: Job) -> Result<(), Box<Job>> {
        self.0.send(job).map_err(|refused| Box::new(refused.0))
    }
}

fn run(jobs: &Receiver<Job>, links: &Links, file_system: &FileSystem) {
    while let Ok(first) = jobs.recv() {
        let mut outbox = Outbox::default();
        let round = std::iter::once(first).chain(jobs.try_iter());
        let (mut tasks, mut owners) = (Vec::new(), Vec::new());
        for job in gather(round) {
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
            commitlog::run_all(tasks, file_system)
        } else {
            tasks.into_iter().map(SyncTask::run).collect()
        };
        for ((queue, waiting), outcome) in owners.into_iter().zip(outcomes) {
            match outcome {
                Ok(_) => {
                    let follows = |a: &Unsynced, b: &Unsynced| {
                        a.session == b.session && a.publish + 1 == b.publish
                    };
                    for run in waiting.chunk_by(follows) {
                        if let (Some(first), Some(last)) = (run.first(), run.last()) {
                            outbox.confirm_all(first.session, first.publish..last.publish + 1);
                        }
                    }
                }
                Err(error) => not_synced(links, queue, waiting, error, &mut outbox),
            }
        }
        links.answer(&mut outbox);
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
            outbox.refuse(unsynced.session, unsynced.publish);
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
            publish,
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
        let waiting = |job: &Job| job.waiting.iter().map(|of| of.publish).collect::<Vec<_>>();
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
