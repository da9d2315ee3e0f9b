//! Restores from the object store: of a whole new cluster, and of one topic or one queue beside a live one.
//!
//! The metadata hold the orders, and each broker does its part. Progress is only in memory, and the controller asks
//! for it. A broker that restarts does its part again.
//!
//! ```text
//! cluster: director: point -> staged image => copier on each broker: replicas => director: opens
//! standby: see [`standby`]
//! job:     admin API: point -> plan -> metadata => workers: replicas or messages => controller: completes
//! ```

mod contents;
mod copier;
mod copy;
mod director;
mod directory;
mod guards;
mod handover;
mod inherited;
mod jobs;
mod lineage;
mod offsets;
mod order;
mod participants;
mod plans;
mod publisher;
mod report;
mod search;
mod settings;
mod slab_copy;
mod standby;
pub(crate) mod starting_point;
mod tiered;
mod trouble;
mod view;

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use api::admin::ClusterRestore;
use archive::Store;
use broker_coordinator::Coordinators;
use broker_metadata as metadata;
use broker_partition::tier::Stores;
use broker_peer::Mesh;
use broker_queue::Queues;
use broker_raft::Groups;
use futures::future::BoxFuture;
use machine::metadata::image::Image;
use machine::metadata::restore::LEVEL;
use machine::metadata::restore::cluster::Request;
use model::BrokerId;
use tokio::sync::Mutex;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

pub use contents::{Contents, Item};
use report::Reporter;
pub use settings::Settings;
pub use trouble::Refused;
use trouble::Trouble;

const NARRATION_INTERVAL: Duration = Duration::from_millis(500);
const OVERTAKEN: &str = "nothing is restored, because a broker without the millrace.restore keys has served and the cluster is no longer empty; empty the data directories of all brokers, give all of them the keys, and start them";

/// The dependencies of a broker's restores.
pub struct Parts {
    /// Set if the keys ask for a restore of the cluster.
    pub settings: Option<Settings>,
    pub config: broker_config::Config,
    pub queue_config: broker_queue::Config,
    /// The data directory.
    pub directory: PathBuf,
    pub metadata: metadata::Handle,
    pub mesh: Mesh,
    /// The broker epoch.
    pub epoch: i64,
}

/// This broker's part in restores. Cheap to clone.
#[derive(Clone)]
pub struct Restores(Arc<Inner>);

struct Inner {
    settings: Option<Settings>,
    config: broker_config::Config,
    queue_config: broker_queue::Config,
    directory: PathBuf,
    metadata: metadata::Handle,
    mesh: Mesh,
    epoch: i64,
    reporter: Reporter,
    waiting: parking_lot::Mutex<Option<String>>,
    /// The cluster's own store, from which jobs read.
    store: OnceLock<Store>,
    /// A plan holds a whole image, so one is made at a time.
    planning: Mutex<()>,
    plans: plans::Plans,
    /// Set once the broker serves.
    backups: OnceLock<crate::Backups>,
    /// Held by the thread that works on the files of a standby.
    disk: Arc<Mutex<()>>,
}

impl Restores {
    /// Tells the other brokers of the keys until [`Self::start`], so that none without them serves meanwhile.
    pub fn announce(settings: &Settings, mesh: &Mesh) {
        Reporter::new(-1, Some(settings.keys())).serve(mesh);
    }

    /// Answers the other brokers from now on. The broker has registered.
    pub fn start(parts: Parts) -> Self {
        let image = parts.metadata.image();
        let awaited = parts.settings.as_ref();
        let awaited = awaited.filter(|_| holds_back(&image, true));
        let reporter = Reporter::new(parts.epoch, awaited.map(Settings::keys));
        let follows = parts.settings.as_ref().filter(|of| of.follows);
        reporter.edit(|report| report.follows = follows.map(Settings::keys));
        reporter.serve(&parts.mesh);
        Self(Arc::new(Inner {
            settings: parts.settings,
            config: parts.config,
            queue_config: parts.queue_config,
            directory: parts.directory,
            metadata: parts.metadata,
            mesh: parts.mesh,
            epoch: parts.epoch,
            reporter,
            waiting: parking_lot::Mutex::default(),
            store: OnceLock::new(),
            planning: Mutex::new(()),
            plans: plans::Plans::default(),
            backups: OnceLock::new(),
            disk: Arc::default(),
        }))
    }

    /// Returns when this broker may serve: at once in most clusters, and otherwise when the restored cluster opens.
    ///
    /// # Errors
    /// The cluster got other data while this broker waited for its restore.
    pub fn await_opening<'a>(&'a self, groups: &'a Groups) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            if self.0.settings.is_none() {
                self.await_keyed_peers().await;
            }
            // An image from before this life may be blank only because it is old.
            let first = self.0.metadata.image();
            let own = first.brokers.get(&self.this());
            let is_current = own.is_some_and(|own| own.epoch == self.0.epoch);
            drop(first);
            if self.is_pending() {
                let (mut images, has_keys) = (self.0.metadata.watch(), self.0.settings.is_some());
                let opened = async { drop(images.wait_for(|of| !holds_back(of, has_keys)).await) };
                tokio::select! {
                    () = opened => {}
                    _ = async { tokio::join!(self.restore(groups), self.narrate()) } => {}
                }
                *self.0.waiting.lock() = None;
                let image = self.0.metadata.image();
                let has_opened = image.restore.cluster.is_some() || image.restore.has_started_empty;
                if is_current && !image.is_blank() && !has_opened {
                    return Err(OVERTAKEN.to_owned());
                }
            }
            self.end_waiting(groups).await
        })
    }

    async fn end_waiting(&self, groups: &Groups) -> Result<(), String> {
        let (image, settings) = (self.0.metadata.image(), self.0.settings.as_ref());
        let opened = image.restore.cluster.as_ref().map(|attempt| attempt.id);
        let ignored = settings.filter(|of| opened.is_none() && !view::awaits_loss(&image, of));
        self.0.reporter.end_waiting(ignored.map(Settings::store));
        if let Some(opened) = opened {
            let _turn = self.0.disk.lock().await;
            let ended = copier::end(self, groups, opened).await;
            ended.map_err(|trouble| trouble.to_string())?;
        }
        if settings.is_some() {
            let status = view::cluster(&image, settings, &report::Reports::new(), 0);
            match status.problem {
                Some(problem) => tracing::error!("{}; {problem}", status.message),
                None => tracing::info!("{}", status.message),
            }
        }
        Ok(())
    }

    /// A broker without the keys would serve, and the first write would then prevent the restore.
    async fn await_keyed_peers(&self) {
        let mut keyed = BTreeSet::new();
        while could_be_restored(&self.0.metadata.image()) {
            // A peer that restarts does not answer, and stays in the set.
            for (id, report) in report::gather(&self.0.mesh).await {
                match report.keys {
                    Some(_) => keyed.insert(id),
                    None => keyed.remove(&id),
                };
            }
            let Some(id) = keyed.first() else {
                break;
            };
            let reason = view::keyless(*id);
            if self.0.waiting.lock().replace(reason.clone()).is_none() {
                tracing::warn!("{reason}");
            }
            sleep(NARRATION_INTERVAL).await;
        }
        *self.0.waiting.lock() = None;
    }

    /// The reason for which a restore holds this broker back.
    pub fn waiting_reason(&self) -> Option<String> {
        self.0.waiting.lock().clone()
    }

    /// Carries out jobs until `stop`. `store` is the cluster's own.
    pub fn run_jobs(
        &self,
        (store, stores): (Store, Stores),
        (queues, coordinators): (Queues, Coordinators),
        stop: CancellationToken,
    ) -> BoxFuture<'static, ()> {
        self.0.store.get_or_init(|| store.clone());
        let worker = jobs::Worker {
            restores: self.clone(),
            store,
            stores,
            queues,
            coordinators,
        };
        Box::pin(async move {
            stop.run_until_cancelled(worker.run()).await;
        })
    }

    pub async fn status(&self) -> ClusterRestore {
        let image = self.0.metadata.image();
        // Another broker may have keys that this one lacks.
        let is_unrestored = image.restore.cluster.is_none() && image.level >= LEVEL;
        let settings = self.0.settings.as_ref();
        let fails_back = settings.is_some_and(|of| standby::failback::is_asked(&image, of));
        let has_failed_over =
            settings.is_some_and(|of| standby::former_primary::left_at(&image, of).is_some());
        let reports = match self.is_pending() || is_unrestored || fails_back || has_failed_over {
            true => report::gather(&self.0.mesh).await,
            false => report::Reports::new(),
        };
        let image = self.0.metadata.image();
        view::cluster(
            &image,
            settings,
            &reports,
            crate::clock::now_ms(&self.0.metadata),
        )
    }

    /// Ends the hold, if the cluster is held.
    ///
    /// # Errors
    /// The metadata quorum is not available.
    pub async fn finish(&self) -> Result<ClusterRestore, Refused> {
        if self.0.metadata.image().is_restore_held() {
            self.submit(Request::Finish.into()).await?;
            tracing::info!("the restored cluster is no longer held");
        }
        Ok(self.status().await)
    }

    fn this(&self) -> BrokerId {
        self.0.metadata.this_broker()
    }

    async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
    ) -> Result<T, Trouble> {
        let directory = self.0.directory.clone();
        copy::blocking(move || work(&directory)).await
    }

    fn is_pending(&self) -> bool {
        holds_back(&self.0.metadata.image(), self.0.settings.is_some())
    }

    async fn restore(&self, groups: &Groups) {
        let Some(settings) = &self.0.settings else {
            return;
        };
        match Store::open(&settings.location) {
            Ok(store) => {
                self.0.reporter.follow(store.clone());
                if settings.follows {
                    return Box::pin(standby::run(self, settings, &store, groups)).await;
                }
                let copier = copier::run(self, settings, &store, groups);
                tokio::join!(director::run(self, settings, &store), copier);
            }
            Err(error) => (self.0.reporter).edit(|report| report.problem = Some(error.to_string())),
        }
    }

    /// Keeps the answer of `/readyz` current, and logs each new problem. It never returns.
    async fn narrate(&self) {
        let mut logged = None;
        loop {
            let ClusterRestore {
                message, problem, ..
            } = self.status().await;
            if let Some(problem) = problem.as_ref().filter(|_| problem != logged) {
                tracing::warn!(%problem, "the restore waits");
            }
            *self.0.waiting.lock() = Some(match &problem {
                Some(problem) => format!("{message}; {problem}"),
                None => message,
            });
            logged = problem;
            sleep(NARRATION_INTERVAL).await;
        }
    }
}

/// An older build among the brokers rules a restore out, so it is never asked.
fn could_be_restored(image: &Image) -> bool {
    let mut brokers = image.brokers.values();
    image.is_blank() && !image.is_restoring() && brokers.all(|of| of.levels.contains(LEVEL.0))
}

/// Whether a broker must not serve. A restored cluster is never blank again, so the keys may stay.
fn holds_back(image: &Image, has_keys: bool) -> bool {
    image.is_restoring() || (has_keys && image.is_blank())
}
