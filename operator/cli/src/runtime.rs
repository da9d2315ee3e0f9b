//! The runtimes that the verbs run on.

use std::future::Future;

use anyhow::{Context as _, Result};

/// Runs a client verb, or local mode, on the main thread.
pub(crate) fn one_thread(work: impl Future<Output = Result<()>>) -> Result<()> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .context("cannot start the runtime")?
        .block_on(work)
}

/// Runs a server on a thread per core.
pub(crate) fn all_cores(work: impl Future<Output = Result<()>>) -> Result<()> {
    tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .context("cannot start the runtime")?
        .block_on(work)
}
