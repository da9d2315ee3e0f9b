//! Tokio's tasks. Code that a simulation runs spawns through this module, so that its tasks end with their simulated process.

#[cfg(not(any(test, feature = "testing")))]
pub use tokio::task::{JoinError, JoinHandle, spawn, spawn_blocking};

#[cfg(any(test, feature = "testing"))]
pub use crate::process::task::{JoinError, JoinHandle, spawn, spawn_blocking};
