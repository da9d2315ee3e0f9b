//! The controller's moves of replicas: rebalances, emptying cordoned brokers, replication factors and zone rules.
//!
//! [`machine::placement`] decides. This crate gathers the sizes of partitions, submits the moves, and reports progress.
//! It keeps nothing that a new controller could not work out from the image.
//!
//! ```text
//! image + sizes -> plan -> metadata commands -> partitions, shards and queues copy -> image
//! ```
#![deny(unsafe_code)]
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

mod driver;
mod metrics;
mod report;
mod survey;

use std::sync::Arc;

use api::admin::{Rebalance, RebalancePlan};
use broker_config::Config;
use broker_metadata::{self as metadata, Unavailable};
use broker_partition::Roster;
use broker_peer::Mesh;
use broker_runtime::telemetry::Telemetry;
use futures::future::BoxFuture;
use machine::metadata::image::Image;
use machine::placement::plan::{Plan, Scope, Sizes};
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use report::Progress;
pub use survey::Usage;

/// This broker's access to the controller's moves. Cheap to clone.
#[derive(Clone)]
pub struct Rebalancer {
    metadata: metadata::Handle,
    mesh: Mesh,
    /// Current while this broker is the controller.
    progress: Arc<Mutex<Progress>>,
    /// A plan takes a processor for up to a second, so requests make one at a time.
    previews: Arc<Semaphore>,
}

impl Rebalancer {
    /// Answers the other brokers' questions and exports the metrics. Moves nothing before [`Self::run`].
    pub fn new(
        metadata: metadata::Handle,
        mesh: Mesh,
        roster: Roster,
        telemetry: &Telemetry,
    ) -> Self {
        let progress = Arc::new(Mutex::new(Progress::default()));
        survey::serve(&mesh, roster, Arc::clone(&progress));
        metrics::register(telemetry, metadata.clone(), Arc::clone(&progress));
        Self {
            metadata,
            mesh,
            progress,
            previews: Arc::new(Semaphore::new(1)),
        }
    }

    /// Makes the moves whenever this broker is the controller, until `stop`.
    pub fn run(self, config: Arc<Config>, stop: CancellationToken) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            stop.run_until_cancelled(driver::run(self, config)).await;
        })
    }

    /// The state of the moves.
    ///
    /// # Errors
    /// The controller does not answer.
    pub async fn status(&self) -> Result<Rebalance, Unavailable> {
        let image = self.metadata.image();
        // Below that level the controller moves nothing, and may be of a build that does not know the question.
        if image.level < machine::metadata::rebalance::LEVEL {
            return Ok(Rebalance::default());
        }
        let controller = self.metadata.controller().ok_or(Unavailable)?;
        let progress = survey::progress(&self.mesh, controller).await;
        Ok(report::status(&image, progress.ok_or(Unavailable)?))
    }

    /// The moves that a rebalance would make now.
    pub async fn preview(&self) -> RebalancePlan {
        let _turn = self.previews.acquire().await;
        let sizes = Arc::new(self.usage().await.sizes());
        let image = self.metadata.image();
        let plan = plan(&image, &sizes, Scope::Balance).await;
        report::preview(&image, &plan, &sizes)
    }

    /// The replicas of all brokers that answer.
    pub async fn usage(&self) -> Usage {
        survey::usage(&self.mesh, None).await
    }

    /// The same for some partitions.
    pub async fn usage_of(&self, partitions: Vec<model::TopicPartition>) -> Usage {
        survey::usage(&self.mesh, Some(partitions)).await
    }
}

async fn plan(image: &Arc<Image>, sizes: &Arc<Sizes>, scope: Scope) -> Plan {
    let (image, sizes) = (Arc::clone(image), Arc::clone(sizes));
    match tokio::task::spawn_blocking(move || Plan::new(&image, &sizes, scope)).await {
        Ok(plan) => plan,
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        // The runtime is shutting down.
        Err(_) => std::future::pending().await,
    }
}
