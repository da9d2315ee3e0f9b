//! Continuous backup to an object store, restores from it, and the uploads of tiered partitions.
//!
//! The controller takes a point at each interval. Every broker uploads the logs that it leads.
//!
//! ```text
//! controller: close and open all barriers -> positions -> tasks => brokers: parcels -> point -> metadata
//! broker:     heads that want slabs -> slabs -> manifest -> metadata
//! leader:     a tiered partition's due records or inherited slabs -> slabs -> manifest -> metadata
//! ```
#![deny(unsafe_code)]
#![cfg_attr(
    not(test),
    deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)
)]

mod clock;
mod consolidator;
mod controller;
mod metrics;
mod participant;
mod proof;
mod protocol;
pub mod restore;
mod settings;
mod source;
mod status;
mod yielding;

use std::sync::Arc;

use api::admin::{BackupStatus, NamedBackup};
use archive::Store;
use broker_metadata as metadata;
use broker_partition::Roster;
use broker_partition::tier::Stores;
use broker_peer::Mesh;
use broker_queue::Queues;
use broker_raft::Groups;
use broker_runtime::telemetry::Telemetry;
use futures::future::BoxFuture;
use machine::metadata::image::Image;
use tokio_util::sync::CancellationToken;

pub use clock::distance_warning;
use controller::{Controller, Observed, Verification};
use participant::Participant;
pub use settings::Settings;
use source::Sources;
pub use source::groups::stored_image;
use source::partitions::Tiers;

/// The parts of a broker that its backup uses.
pub struct Parts {
    pub settings: Settings,
    pub cluster_id: String,
    pub metadata: metadata::Handle,
    pub mesh: Mesh,
    pub groups: Groups,
    pub roster: Roster,
    pub queues: Queues,
    /// The stores that the partitions read.
    pub stores: Stores,
}

/// This broker's part in the backup. Cheap to clone.
#[derive(Clone)]
pub struct Backups {
    settings: Arc<Settings>,
    metadata: metadata::Handle,
    mesh: Mesh,
    store: Option<Store>,
    /// Current while this broker is the controller.
    observed: Observed,
    /// Current while this broker is the controller.
    verification: Arc<parking_lot::Mutex<Verification>>,
}

/// Opens the cluster's own store, and the one from which it was restored. Neither makes a request until it is used.
///
/// # Errors
/// The settings of the own store cannot be used.
pub fn stores(
    settings: &Settings,
    restore: Option<&restore::Settings>,
) -> Result<Stores, archive::Error> {
    let own = settings.store.as_ref().map(Store::open).transpose()?;
    // A restored cluster may have outlived the keys of its parent.
    let parent = restore.map(restore::Settings::open_store).transpose();
    let parent = parent.unwrap_or_else(|error| {
        tracing::warn!(%error, "tiered records are not read from the store of the restore");
        None
    });
    Ok(Stores { own, parent })
}

impl Backups {
    /// The backup of a broker without a store.
    pub fn off(metadata: metadata::Handle, mesh: Mesh) -> Self {
        Self {
            settings: Arc::default(),
            metadata,
            mesh,
            store: None,
            observed: Observed::default(),
            verification: Arc::default(),
        }
    }

    /// Call it before any Raft group starts. A replay must not purge entries that the store still lacks.
    pub fn prepare(settings: &Settings, groups: &Groups) {
        if settings.store.is_some() && settings.schedule.is_some() {
            groups.keep_entries(u64::MAX);
        }
    }

    /// Answers the controller from now on. The future does this broker's work until `stop`.
    pub fn start(
        parts: Parts,
        telemetry: &Telemetry,
        stop: CancellationToken,
    ) -> (Self, BoxFuture<'static, ()>) {
        let stores = parts.stores;
        let Some(store) = stores.own.clone() else {
            return (Self::off(parts.metadata, parts.mesh), Box::pin(async {}));
        };
        let backups = Self {
            settings: Arc::new(parts.settings),
            store: Some(store.clone()),
            ..Self::off(parts.metadata.clone(), parts.mesh)
        };
        let (groups, roster, queues) = (parts.groups, parts.roster, parts.queues);
        // With a timeline the sources take over what `prepare` has begun.
        let timeline = parts.metadata.image().archive.timeline.clone();
        if timeline.is_none_or(|of| of.has_collided) {
            groups.keep_entries(0);
        }
        let tiers = Tiers::new(roster.clone(), stores.clone());
        let (replicas, parent) = (roster.clone(), stores.parent.clone());
        let sources = move || Sources::new(&groups, &roster, &queues, &stores);
        let participant = Participant::start(&backups, store.clone(), &replicas, Box::new(sources));
        let controller = Controller {
            backups: backups.clone(),
            store,
            parent,
            proof: participant.proof(),
            cluster_id: parts.cluster_id,
        };
        metrics::register(telemetry, backups.clone(), &participant);
        let work = async move {
            let both = async { tokio::join!(participant.run(tiers, replicas), controller.run()) };
            stop.run_until_cancelled(both).await;
            participant.stop();
        };
        (backups, Box::pin(work))
    }

    /// The cluster's own store.
    pub fn store(&self) -> Option<&Store> {
        self.store.as_ref()
    }

    pub fn is_enabled(&self) -> bool {
        self.settings.schedule.is_some()
    }

    /// Names data that no point of this cluster has.
    pub(crate) fn lacking(&self, image: &Image) -> Option<String> {
        let Some(schedule) = &self.settings.schedule else {
            return Some("the cluster takes no backup".to_owned());
        };
        let mut topics = image.topics.values();
        let topic = topics.find(|topic| controller::is_excluded(topic, schedule))?;
        Some(format!(
            "no point has the records of the topics in millrace.backup.exclude, such as {}",
            topic.name
        ))
    }

    pub async fn status(&self) -> BackupStatus {
        let (observation, verification, of_brokers) = match self.store {
            Some(_) => tokio::join!(
                protocol::observation(&self.mesh, &self.metadata),
                protocol::verification(&self.mesh, &self.metadata),
                protocol::tiering_problem(&self.mesh, &self.metadata),
            ),
            None => Default::default(),
        };
        let store = self.store.as_ref().map(Store::identity);
        let (image, now_ms) = (self.metadata.image(), clock::now_ms(&self.metadata));
        let schedule = self.settings.schedule.as_ref();
        let mut status = status::of(&image, store, schedule, observation, now_ms);
        status.tiering.problem = status.tiering.problem.take().or(of_brokers);
        verification.unwrap_or_default().add_to(&mut status);
        status
    }

    pub fn named(&self, name: &str) -> Option<NamedBackup> {
        let image = self.metadata.image();
        let backup = image.archive.backups.get(name)?;
        Some(status::named(
            &image,
            name,
            backup,
            clock::now_ms(&self.metadata),
        ))
    }
}
