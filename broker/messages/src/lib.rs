//! Searches, decodes, produces and trims messages for the admin API, and tests routes. Any broker can serve any request.
//!
//! ```text
//! search  -> partition leaders, queue hosts -> scan: filter, decode, merge by time -> a page and its cursors
//! produce -> the topic's checks -> batches of an idempotent producer -> partition leaders
//! route   -> machine::routing::trace, and the checks on the route
//! ```
//!
//! It asks for no permission: its callers do.
#![forbid(unsafe_code)]
#![cfg_attr(
    not(test),
    deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)
)]

mod decode;
mod error;
mod json;
mod offsets;
mod payload;
mod produce;
mod route;
mod search;
mod topic;

use std::sync::Arc;
use std::time::Duration;

use api::admin::{ErrorBody, ErrorCode};
use broker_config::Config;
use broker_metadata as metadata;
use broker_partition::leaders::Leaders;
use broker_queue::Queues;
use tokio::sync::Semaphore;
use tokio::time::timeout;

/// Threads that inflate, decode and check at once.
const WORKERS_MAX: usize = 2;
/// Searches that hold messages in memory at once.
const SEARCHES_MAX: usize = 4;
/// The wait for a worker or for a search's turn.
const TURN_TIMEOUT: Duration = Duration::from_secs(8);

/// Cheap to clone.
#[derive(Clone)]
pub struct Browser {
    config: Arc<Config>,
    metadata: metadata::Handle,
    leaders: Leaders,
    queues: Queues,
    producers: Arc<produce::Producers>,
    workers: Arc<Semaphore>,
    searches: Arc<Semaphore>,
}

impl Browser {
    pub fn new(
        config: Arc<Config>,
        metadata: metadata::Handle,
        leaders: Leaders,
        queues: Queues,
    ) -> Self {
        Self {
            config,
            metadata,
            leaders,
            queues,
            producers: Arc::default(),
            workers: Arc::new(Semaphore::new(WORKERS_MAX)),
            searches: Arc::new(Semaphore::new(SEARCHES_MAX)),
        }
    }

    /// Runs `work` beside the runtime's threads. It counts as a worker until it ends, even if its request is cancelled.
    async fn compute<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ErrorBody> {
        let turn = timeout(TURN_TIMEOUT, self.workers.clone().acquire_owned())
            .await
            .map_err(|_| error::busy())?;
        let working = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            work()
        });
        working
            .await
            .map_err(|failed| error::new(ErrorCode::Internal, failed.to_string()))
    }
}
