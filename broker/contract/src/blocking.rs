//! Long checks on a connection's task.

use tokio::runtime::{Handle, RuntimeFlavor};

/// Runs `work` on this thread. Tokio moves the thread's other tasks to another worker.
pub fn run_blocking<T>(work: impl FnOnce() -> T) -> T {
    let has_other_threads = Handle::try_current()
        .is_ok_and(|runtime| runtime.runtime_flavor() == RuntimeFlavor::MultiThread);
    match has_other_threads {
        true => tokio::task::block_in_place(work),
        false => work(),
    }
}
