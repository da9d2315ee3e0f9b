//! Threads that wait for the disk so that drivers do not. A few logs are synced each by itself, at the
//! same time; when more wait, all of them with one call.

use std::sync::atomic::{AtomicI64, Ordering};
use std::{collections::VecDeque, sync::Arc};

use broker_runtime::slow_sync::PARTITIONS;
use commitlog::FileSystem;
use model::Offset;
use parking_lot::{Condvar, Mutex};
use replica::SyncTask;

use super::{clock::Clock, driver::Job, handle::Handle, threads};

/// So many logs that wait at once are synced together. One by one, twelve with 32 KB each take three times the
/// processor time, a hundred fifteen times.
const TOGETHER_MIN: usize = 6;

const IDLE: i64 = i64::MAX;

/// A sync to be done, and who wants to know.
pub(super) struct Pending {
    pub task: SyncTask,
    pub replica: Handle,
}

/// Cheap to clone. The threads end with the last clone.
#[derive(Clone)]
pub(super) struct Syncers(Arc<Owner>);

struct Owner(Arc<Queue>);

struct Queue {
    waiting: Mutex<Waiting<Pending>>,
    filled: Condvar,
    /// That of all logs.
    file_system: Arc<FileSystem>,
    /// For each thread, when its present call to the disk began, or [`IDLE`].
    calling_since_ms: Vec<Arc<AtomicI64>>,
}

/// Logs (`T` stands for one) that wait for a thread, the first to come first.
struct Waiting<T> {
    pending: VecDeque<T>,
    /// Many are being synced: what comes meanwhile waits, to be the next many.
    together: bool,
    closed: bool,
}

/// What a thread does next.
#[derive(Debug, PartialEq)]
enum Work<T> {
    One(T),
    Many(Vec<T>),
    End,
}

impl Syncers {
    pub(super) fn start(
        threads: usize,
        file_system: Arc<FileSystem>,
        clock: Clock,
    ) -> std::io::Result<Self> {
        let queue = Arc::new(Queue {
            waiting: Mutex::default(),
            filled: Condvar::new(),
            file_system,
            calling_since_ms: (0..threads).map(|_| Arc::new(IDLE.into())).collect(),
        });
        for (number, since_ms) in queue.calling_since_ms.iter().enumerate() {
            let (queue, since_ms) = (queue.clone(), since_ms.clone());
            threads::spawn(format!("log-sync-{number}"), move || {
                queue.work(&since_ms, clock)
            })?;
        }
        Ok(Self(Arc::new(Owner(queue))))
    }

    /// The disk has answered every call that these threads made before this time.
    pub(super) fn answered_until_ms(&self, now_ms: i64) -> i64 {
        let calls = self.0.0.calling_since_ms.iter();
        calls
            .map(|since| since.load(Ordering::Relaxed))
            .fold(now_ms, i64::min)
    }

    /// Takes what comes due at once together, lest the first be synced alone. At most one sync of a log is
    /// pending at a time, which bounds the queue by the number of logs.
    pub(super) fn run(&self, due: Vec<Pending>) {
        let queue = &self.0.0;
        let mut waiting = queue.waiting.lock();
        let alone = due.len() == 1;
        waiting.pending.extend(due);
        if waiting.together {
            return;
        }
        drop(waiting);
        if alone {
            queue.filled.notify_one();
        } else {
            queue.filled.notify_all();
        }
    }
}

impl Queue {
    fn work(&self, calling_since_ms: &Arc<AtomicI64>, clock: Clock) {
        let since_ms = calling_since_ms.clone();
        let begin_call = move || since_ms.store(clock.now_ms(), Ordering::Relaxed);
        durable::observe_syncs(begin_call.clone());
        loop {
            calling_since_ms.store(IDLE, Ordering::Relaxed);
            let work = self.next();
            begin_call();
            match work {
                Work::One(Pending { task, replica }) => {
                    tell(replica, PARTITIONS.time(|| task.run()))
                }
                Work::Many(many) => {
                    PARTITIONS.time(|| self.run_all(many));
                    self.waiting.lock().together = false;
                    self.filled.notify_all();
                }
                Work::End => return,
            }
        }
    }

    fn run_all(&self, many: Vec<Pending>) {
        let (tasks, owners): (Vec<_>, Vec<_>) =
            many.into_iter().map(|p| (p.task, p.replica)).unzip();
        let outcomes = replica::run_all(tasks, &self.file_system);
        for (replica, outcome) in owners.into_iter().zip(outcomes) {
            tell(replica, outcome);
        }
    }

    fn next(&self) -> Work<Pending> {
        let mut waiting = self.waiting.lock();
        loop {
            if let Some(work) = waiting.next(|| self.file_system.is_synced_whole()) {
                return work;
            }
            self.filled.wait(&mut waiting);
        }
    }
}

impl<T> Waiting<T> {
    /// `None` while there is nothing to do. `is_synced_whole`: one call syncs many logs and tells of failures.
    fn next(&mut self, is_synced_whole: impl FnOnce() -> bool) -> Option<Work<T>> {
        if self.together {
            return None;
        }
        if self.pending.len() >= TOGETHER_MIN && is_synced_whole() {
            self.together = true;
            return Some(Work::Many(self.pending.drain(..).collect()));
        }
        let next = self.pending.pop_front().map(Work::One);
        next.or_else(|| self.closed.then_some(Work::End))
    }
}

impl<T> Default for Waiting<T> {
    fn default() -> Self {
        Self {
            pending: VecDeque::new(),
            together: false,
            closed: false,
        }
    }
}

fn tell(replica: Handle, outcome: Result<Offset, commitlog::Error>) {
    let mailbox = replica.0.mailbox.clone();
    mailbox.send(Job::Synced { replica, outcome });
}

impl Drop for Owner {
    fn drop(&mut self) {
        self.0.waiting.lock().closed = true;
        self.0.filled.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn waiting(logs: std::ops::Range<usize>) -> Waiting<usize> {
        Waiting {
            pending: logs.collect(),
            ..Waiting::default()
        }
    }

    #[test]
    fn few_logs_are_synced_each_by_itself_at_the_same_time() {
        let mut few = waiting(1..TOGETHER_MIN);
        for log in 1..TOGETHER_MIN {
            assert_eq!(few.next(|| true), Some(Work::One(log)));
        }
        assert_eq!(few.next(|| true), None);
    }

    #[test]
    fn logs_that_come_while_many_are_synced_are_the_next_many() {
        let mut logs = waiting(0..TOGETHER_MIN);
        let first = (0..TOGETHER_MIN).collect();
        assert_eq!(logs.next(|| true), Some(Work::Many(first)));
        for log in 10..30 {
            logs.pending.push_back(log);
            assert_eq!(logs.next(|| true), None, "other threads wait");
        }
        logs.together = false;
        assert_eq!(logs.next(|| true), Some(Work::Many((10..30).collect())));
    }

    #[test]
    fn many_logs_are_synced_one_by_one_where_one_call_would_not_tell_of_failures() {
        let mut many = waiting(0..100);
        for log in 0..100 {
            assert_eq!(many.next(|| false), Some(Work::One(log)));
        }
    }

    #[test]
    fn threads_end_when_nothing_waits_any_more() {
        let mut last = waiting(0..1);
        last.closed = true;
        assert_eq!(last.next(|| true), Some(Work::One(0)));
        assert_eq!(last.next(|| true), Some(Work::End));
        let mut last = waiting(0..TOGETHER_MIN);
        last.closed = true;
        assert!(matches!(last.next(|| true), Some(Work::Many(_))));
        last.pending.push_back(9);
        assert_eq!(last.next(|| true), None);
        last.together = false;
        assert_eq!(last.next(|| true), Some(Work::One(9)));
    }
}
