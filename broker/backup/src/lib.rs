//! Continuous backup to an object store, and restores from it.
//!
//! The controller takes a point at each interval. Every broker uploads the logs that it leads.
//!
//! ```text
//! controller: close and open all barriers -> positions -> tasks => brokers: parcels -> point -> metadata
//! broker:     heads that want slabs -> slabs -> manifest -> metadata
//! ```
#![deny(unsafe_code)]
#![cfg_attr(
    not(test),
    deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)
)]

mod consolidator;
mod controller;
mod metrics;
mod participant;
mod protocol;
pub mod restore;
mod settings;
mod source;
mod status;

use std::sync::Arc;

use api::admin::{BackupStatus, NamedBackup};
use archive::Store;
use broker_metadata as metadata;
use broker_partition::Roster;
use broker_peer::Mesh;
use broker_queue::Queues;
use broker_raft::Groups;
use broker_runtime::telemetry::Telemetry;
use futures::future::BoxFuture;
use tokio_util::sync::CancellationToken;

use controller::{Controller, Observed};
use participant::Participant;
pub use settings::Settings;
use source::Sources;
pub use source::groups::stored_image;

/// What the backup of a broker stands on.
pub struct Parts {
    pub settings: Settings,
    pub cluster_id: String,
    pub metadata: metadata::Handle,
    pub mesh: Mesh,
    pub groups: Groups,
    pub roster: Roster,
    pub queues: Queues,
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
        }
    }

    /// Call it before any Raft group starts. A replay must not purge entries that the store still lacks.
    pub fn prepare(settings: &Settings, groups: &Groups) {
        if settings.store.is_some() && settings.schedule.is_some() {
            groups.keep_entries(u64::MAX);
        }
    }

    /// Answers the controller from now on. The future does this broker's work until `stop`.
    ///
    /// # Errors
    /// The settings of the store cannot be used.
    pub fn start(
        parts: Parts,
        telemetry: &Telemetry,
        stop: CancellationToken,
    ) -> Result<(Self, BoxFuture<'static, ()>), archive::Error> {
        let Some(location) = &parts.settings.store else {
            return Ok((Self::off(parts.metadata, parts.mesh), Box::pin(async {})));
        };
        let store = Store::open(location)?;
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
        let read = store.clone();
        let sources = move || Sources::new(&groups, &roster, &queues, &read);
        let participant = Participant::start(&backups, store.clone(), Box::new(sources));
        let controller = Controller {
            backups: backups.clone(),
            store,
            cluster_id: parts.cluster_id,
        };
        metrics::register(telemetry, backups.clone(), participant.counts());
        let work = async move {
            let both = async { tokio::join!(participant.run(), controller.run()) };
            stop.run_until_cancelled(both).await;
            participant.stop();
        };
        Ok((backups, Box::pin(work)))
    }

    /// The cluster's own store.
    pub fn store(&self) -> Option<&Store> {
        self.store.as_ref()
    }

    pub fn is_enabled(&self) -> bool {
        self.settings.schedule.is_some()
    }

    pub async fn status(&self) -> BackupStatus {
        let observation = match self.store {
            Some(_) => Some(protocol::observation(&self.mesh, &self.metadata).await),
            None => None,
        };
        let store = self.store.as_ref().map(Store::identity);
        let (image, now_ms) = (self.metadata.image(), self.metadata.now_ms());
        let schedule = self.settings.schedule.as_ref();
        status::of(
            &image,
            store,
            schedule,
            observation.unwrap_or_default(),
            now_ms,
        )
    }

    pub fn named(&self, name: &str) -> Option<NamedBackup> {
        let image = self.metadata.image();
        let backup = image.archive.backups.get(name)?;
        Some(status::named(&image, name, backup, self.metadata.now_ms()))
    }
}
