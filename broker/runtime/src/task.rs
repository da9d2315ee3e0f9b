//! Tokio's tasks. Code that a simulation runs spawns through this module, so that its tasks end with their simulated process.

#[cfg(not(any(test, feature = "testing")))]
pub use tokio::task::{JoinError, JoinHandle, spawn, spawn_blocking};

#[cfg(any(test, feature = "testing"))]
pub use crate::process::task::{JoinError, JoinHandle, spawn, spawn_blocking};

/// `tokio::select!` for branches that could starve each other. A simulation cannot seed Tokio's choice, so it is `biased` there.
#[cfg(any(test, feature = "testing"))]
#[macro_export]
macro_rules! fair_select {
    ($($branches:tt)*) => {
        if $crate::process::is_simulated() {
            tokio::select! { biased; $($branches)* }
        } else {
            tokio::select! { $($branches)* }
        }
    };
}

#[cfg(not(any(test, feature = "testing")))]
pub use tokio::select as fair_select;

#[cfg(any(test, feature = "testing"))]
pub use fair_select;
