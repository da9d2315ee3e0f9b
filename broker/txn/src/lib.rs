//! Transactions on this broker: the coordinators of `__transaction_state`, and the markers that they write.
//!
//! [`broker_coordinator_machine::txn`] decides. The open transactions of a partition, its last stable offset and its
//! aborted index belong to the partition's replica.
//!
//! ```text
//! producer ── init, add, end ──> coordinator ── markers ══> partition leaders, group coordinators
//! producer ── produce ──> partition leader ══ add or verify ══> coordinator              ══ over the mesh
//! ```
#![deny(unsafe_code)]

mod commits;
mod config;
mod coordinator;
mod frame;
mod markers;
mod metrics;
mod orphans;
mod record;
mod remote;

use std::time::Duration;

use broker_coordinator::runtime::Runtime;
use broker_coordinator::{Coordinators, Unavailable};
use broker_coordinator_machine::txn::{Command, Error, Reply, State, TransactionalId};
use broker_metadata as metadata;
use broker_partition::Roster;
use broker_peer::Mesh;
use broker_runtime::telemetry::Telemetry;
use model::BrokerId;

pub use commits::Commits;
pub use coordinator::TOPIC;
pub use markers::{MarkerError, Markers};

use coordinator::{Coordinator, Settings};
use metrics::Metrics;

/// The reason why a command was not carried out.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Failed {
    #[error(transparent)]
    Unavailable(#[from] Unavailable),
    #[error(transparent)]
    Refused(#[from] Error),
}

/// The transaction coordinators of this broker. Cheap to clone.
#[derive(Clone)]
pub struct Transactions {
    runtime: Runtime<Coordinator>,
    markers: Markers,
    metrics: Metrics,
    mesh: Mesh,
    this: BrokerId,
}

impl Transactions {
    /// Coordinates the partitions that this broker leads, and serves the other brokers.
    pub fn start(
        config: &broker_config::Config,
        metadata: metadata::Handle,
        roster: Roster,
        groups: Coordinators,
        mesh: Mesh,
    ) -> Self {
        let markers = Markers::new(metadata.clone(), roster.clone(), groups, mesh.clone());
        let metrics = Metrics::default();
        let settings = Settings {
            config: config::machine(config),
            markers: markers.clone(),
            metrics: metrics.clone(),
        };
        let transactions = Self {
            this: metadata.this_broker(),
            runtime: Runtime::start(
                settings,
                config::options(config),
                metadata.clone(),
                roster.clone(),
            ),
            markers,
            metrics,
            mesh: mesh.clone(),
        };
        let served = transactions.clone();
        mesh.serve_questions(move |request| served.clone().answer(request));
        let timeout_max =
            Duration::from_millis(config::machine(config).timeout_max_ms.unsigned_abs().into());
        tokio::spawn(orphans::abort(
            transactions.clone(),
            metadata,
            roster,
            timeout_max,
        ));
        transactions
    }

    pub fn register(&self, telemetry: &Telemetry) {
        self.metrics.register(telemetry);
    }

    /// The coordinator of `id`. Creates `__transaction_state` at the first call.
    ///
    /// # Errors
    /// [`Unavailable::NotAvailable`] while the topic cannot be created or the partition has no leader.
    pub async fn find(&self, id: &str) -> Result<BrokerId, Unavailable> {
        self.runtime.find(id).await
    }

    /// Runs a command if this broker coordinates `id`.
    ///
    /// # Errors
    /// After [`Failed::Unavailable`] the command may have taken effect.
    pub async fn submit(&self, id: &TransactionalId, command: Command) -> Result<Reply, Failed> {
        Ok(self.runtime.submit(id, command).await??)
    }

    /// Reads the state that holds `id`, if this broker coordinates it.
    ///
    /// # Errors
    /// [`Unavailable`].
    pub async fn query<T: Send + 'static>(
        &self,
        id: &str,
        look: impl FnOnce(&State) -> T + Send + 'static,
    ) -> Result<T, Unavailable> {
        self.runtime
            .query(id, |coordinator| look(&coordinator.state))
            .await
    }

    /// Reads every state of this broker. The second value tells that one is left out because it is not loaded.
    pub async fn each<T: Send + 'static>(
        &self,
        look: impl Fn(&State) -> T + Clone + Send + 'static,
    ) -> (Vec<T>, Option<Unavailable>) {
        self.runtime
            .each(move |coordinator| look(&coordinator.state))
            .await
    }

    pub fn markers(&self) -> &Markers {
        &self.markers
    }
}
