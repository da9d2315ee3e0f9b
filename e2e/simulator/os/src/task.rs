//! The executor. It runs a random one of the ready tasks, and moves the clock to the next timer when none is ready.

use std::cell::RefCell;
use std::future::poll_fn;
use std::task::Poll;

use async_task::Runnable;

use crate::{random, time};

/// Dropping it cancels the task. `detach` lets the task go on.
pub use async_task::Task;

thread_local! {
    static READY: RefCell<Vec<Runnable>> = const { RefCell::new(Vec::new()) };
}

pub fn spawn<T: 'static>(future: impl Future<Output = T> + 'static) -> Task<T> {
    // A waker may be dropped while the thread ends.
    let schedule = |runnable| {
        READY
            .try_with(|ready| ready.borrow_mut().push(runnable))
            .unwrap_or(())
    };
    let (runnable, task) = async_task::spawn_local(future, schedule);
    runnable.schedule();
    task
}

/// Runs a simulation until `main` ends. A thread may run only one.
///
/// # Panics
/// When all tasks wait and no timer is set.
pub fn run<T: 'static>(seed: u64, main: impl Future<Output = T> + 'static) -> T {
    random::seed(seed);
    let mut main = spawn(main);
    loop {
        if main.is_finished() {
            let mut context = std::task::Context::from_waker(std::task::Waker::noop());
            if let Poll::Ready(output) = std::pin::Pin::new(&mut main).poll(&mut context) {
                // The other tasks may use the state of this thread when they are dropped.
                std::mem::forget((READY.take(), time::take_timers()));
                return output;
            }
        }
        time::wake_due();
        let next = READY.with_borrow_mut(|ready| {
            (!ready.is_empty()).then(|| ready.swap_remove(random::index(ready.len())))
        });
        match next {
            Some(runnable) => drop(runnable.run()),
            None => assert!(time::skip_to_next_timer(), "all tasks wait for ever"),
        }
    }
}

/// Lets the executor pick again.
pub async fn yield_now() {
    let mut has_yielded = false;
    poll_fn(|context| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}
