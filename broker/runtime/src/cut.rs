//! The barrier that gives a backup one instant over all logs of all brokers.
//!
//! The controller closes every broker's barrier, and opens them only when all are closed. Each writer of a log first
//! takes its requests, and then passes the barrier. When it gets a new cut number, it notes the end of its log before it
//! carries those requests out.
//!
//! So a request inside the cut arrived before the last barrier closed, and a request outside it had no effect until after
//! that. No effect is in the cut without its cause, also if the cause went through a client.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};
use tokio::sync::Notify;

/// The lowest bit of the state. The other bits are the number of the cut.
const CLOSED: u64 = 1;

/// One broker's barrier. Cheap to clone. An open barrier costs one atomic load for each batch.
#[derive(Clone, Debug, Default)]
pub struct Barrier(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    state: AtomicU64,
    /// When a closed barrier opens by itself.
    deadline: Mutex<Option<Instant>>,
    threads: Condvar,
    tasks: Notify,
}

impl Barrier {
    /// The number of the latest cut, which may still be closed. It is 0 before the first.
    pub fn cut(&self) -> u64 {
        self.0.state.load(Ordering::SeqCst) >> 1
    }

    /// Begins a new cut, and returns its number. Writers wait for [`Self::open`], but at most for `limit`.
    pub fn close(&self, limit: Duration) -> u64 {
        let mut deadline = self.0.deadline.lock();
        *deadline = Some(Instant::now() + limit);
        let cut = self.cut() + 1;
        self.0.state.store(cut << 1 | CLOSED, Ordering::SeqCst);
        cut
    }

    /// Lets the writers go on. False if the barrier did not stay closed for this cut until now, which voids the cut.
    pub fn open(&self, cut: u64) -> bool {
        self.release(&mut self.0.deadline.lock(), cut)
    }

    /// Blocks the thread while the barrier is closed, and returns the number of the latest cut.
    pub fn pass(&self) -> u64 {
        loop {
            let state = self.0.state.load(Ordering::SeqCst);
            if state & CLOSED == 0 {
                return state >> 1;
            }
            let mut deadline = self.0.deadline.lock();
            if let Some(until) = self.remaining(&mut deadline) {
                self.0.threads.wait_until(&mut deadline, until);
            }
        }
    }

    /// As [`Self::pass`], for a task.
    pub async fn passed(&self) -> u64 {
        loop {
            let state = self.0.state.load(Ordering::SeqCst);
            if state & CLOSED == 0 {
                return state >> 1;
            }
            let opened = self.0.tasks.notified();
            let until = self.remaining(&mut self.0.deadline.lock());
            if let Some(until) = until {
                let _late = tokio::time::timeout_at(until.into(), opened).await;
            }
        }
    }

    /// The deadline of a closed barrier. One that has passed opens the barrier.
    fn remaining(&self, deadline: &mut Option<Instant>) -> Option<Instant> {
        if deadline.is_some_and(|until| until <= Instant::now()) {
            self.release(deadline, self.cut());
        }
        *deadline
    }

    fn release(&self, deadline: &mut Option<Instant>, cut: u64) -> bool {
        if self.0.state.load(Ordering::SeqCst) != cut << 1 | CLOSED {
            return false;
        }
        *deadline = None;
        self.0.state.store(cut << 1, Ordering::SeqCst);
        self.0.threads.notify_all();
        self.0.tasks.notify_waiters();
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONG: Duration = Duration::from_secs(3600);

    #[test]
    fn a_thread_waits_for_the_opening_and_gets_the_new_cut() {
        let barrier = Barrier::default();
        assert_eq!(barrier.pass(), 0);
        let cut = barrier.close(LONG);
        std::thread::scope(|scope| {
            let writer = scope.spawn(|| barrier.pass());
            assert!(barrier.open(cut));
            assert_eq!(writer.join().ok(), Some(cut));
        });
    }

    #[tokio::test]
    async fn a_task_does_not_pass_a_closed_barrier() {
        let barrier = Barrier::default();
        let cut = barrier.close(LONG);
        let mut passing = std::pin::pin!(barrier.passed());
        tokio::select! {
            biased;
            _ = &mut passing => panic!("the barrier is closed"),
            () = tokio::task::yield_now() => {}
        }
        assert!(barrier.open(cut));
        assert_eq!(passing.await, cut);
    }

    #[tokio::test]
    async fn a_writer_that_waited_too_long_voids_the_cut() {
        let barrier = Barrier::default();
        let cut = barrier.close(Duration::from_millis(1));
        assert_eq!(barrier.pass(), cut);
        assert!(!barrier.open(cut));
        let cut = barrier.close(Duration::from_millis(1));
        assert_eq!(barrier.passed().await, cut);
        assert!(!barrier.open(cut));
    }

    #[test]
    fn a_later_cut_voids_an_earlier_one_and_stays_closed() {
        let barrier = Barrier::default();
        let (first, second) = (barrier.close(LONG), barrier.close(LONG));
        assert!(!barrier.open(first));
        assert!(barrier.open(second));
    }
}
