//! Replicas of topic partitions on this broker: their logs, their roles, and the copying between
//! brokers.
//!
//! Owns the driver threads, the followers' fetching and the roster that follows the metadata image.
//! Decides nothing about replication itself: that is [`machine::replica`]. Speaks no client protocol:
//! fronts and coordinators use [`Handle`].
//!
//! ```text
//! fronts, coordinators ── Handle::append ──> mailbox ──> driver thread ──> commitlog
//!                      ── Handle::read ───────────────────────────────────────┘ (no queue)
//! metadata image ──> roster ── assign, remove ──> driver
//! driver: replica machine decides ──> write, answer, propose in-sync set, wake followers' sessions
//! ```
#![deny(unsafe_code)]
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

mod append;
pub mod backup;
mod blocking;
mod cleaner;
mod client_reads;
mod config;
mod deflate;
mod driver;
mod early;
mod feeds;
mod handle;
mod inflate;
mod inspect;
mod key_versions;
mod large_read;
pub mod leaders;
mod log_ends;
mod metrics;
pub mod mirror;
mod mirror_writes;
mod nearby;
mod peers;
mod proposals;
mod read;
mod recompress;
mod remover;
mod roster;
mod scrubber;
mod settings;
mod space;
mod strays;
mod sync;
#[cfg(test)]
mod tests;
mod threads;
pub mod tier;
mod tuning;

use std::{collections::BTreeMap, path::PathBuf, sync::Arc};

use broker_metadata as metadata;
use broker_peer::{Mesh, Service};
use broker_runtime::background::Kind;
use broker_runtime::clock;
use broker_runtime::telemetry::Telemetry;
use commitlog::{Budget, Descriptors, FileSystem, Resources, Shutdown};
use machine::metadata::image::Image;
use parking_lot::Mutex;
use tokio::{
    runtime,
    sync::{Semaphore, oneshot},
    task::JoinHandle,
};

pub use append::{Acks, Append, AppendError, Appended, Origin};
pub use blocking::Pool;
pub use client_reads::ClientReads;
pub use commitlog::{FileRange, Sent};
pub use config::Config;
pub use handle::{CompactionDue, DeleteError, Handle, Progress, Role, Status};
pub use inspect::{Inspect, Objection, RecordFault};
pub use mirror_writes::{MirrorAnswer, MirrorWrite, MirrorWrites};
pub use read::{Limit, Read, ReadData, ReadError, TimedOffset, records};
pub use replica::Source;
pub use roster::Roster;
pub use tuning::Tuner;

use driver::{Context, Job, Mailbox};

/// From this level on, every broker copies a log again if it has missed a tombstone or a marker.
const COPY_AGAIN_LEVEL: machine::metadata::feature::Level = machine::metadata::feature::Level(11);
/// Where the logs of a data directory are.
const PARTITIONS: &str = "partitions";
/// The kernel's file times advance at least this often. A stop waits so long, so that any later write to a segment
/// changes the fingerprint in its summary.
const FILE_TIME_STEP: std::time::Duration = std::time::Duration::from_millis(10);

/// What the partitions of a broker stand on.
pub struct Parts {
    pub config: Config,
    /// Keys of the properties file: the layer under what is changed at run time.
    pub settings: BTreeMap<String, String>,
    /// The locked data directory.
    pub directory: PathBuf,
    /// How it was left.
    pub left: Shutdown,
    pub metadata: metadata::Handle,
    pub mesh: Mesh,
    pub stores: tier::Stores,
    pub telemetry: Telemetry,
}

/// The running partitions of a broker.
pub struct Partitions {
    roster: Roster,
    tuner: Tuner,
    drivers: Vec<Mailbox>,
    keeper: tier::keeper::Keeper,
    summaries: Arc<replica::Summaries>,
    /// What keeps up with the image and with the peers.
    following: Mutex<Vec<JoinHandle<()>>>,
}

/// Opens what the metadata image names and keeps up with it. Must be called inside a runtime.
///
/// # Errors
/// When a thread cannot be started.
pub fn start(parts: Parts) -> std::io::Result<Partitions> {
    let Parts {
        config,
        settings,
        directory,
        left,
        metadata,
        mesh,
        stores,
        telemetry,
    } = parts;
    let runtime = runtime::Handle::current();
    let image = metadata.image();
    let remover = remover::Remover::start()?;
    match strays::sort_out(&directory.join(PARTITIONS), &image, mesh.this_broker()) {
        Ok(removed) => {
            strays::remove_later(removed, config.remove_after, remover.clone(), &runtime);
        }
        Err(error) => tracing::error!(%error, "logs of no replica of this broker are left"),
    }
    let drivers: Vec<Mailbox> = (0..config.drivers).map(|_| Mailbox::default()).collect();
    let tuning = Arc::new(tuning::Tuning::new(&config));
    let surroundings = surroundings(metadata.clone(), tuning.clone());
    let remote = tier::Remote::new(stores, config.tier_cache_bytes_max, surroundings);
    remote.register(&telemetry);
    let roster = Roster::new(
        Pool::giving_way("log-reader", config.readers)?,
        Pool::new(config.readers),
        backup::Host::new(drivers.clone(), tuning.clone()),
        remote.clone(),
    );
    let metrics = metrics::Metrics::default();
    metrics.register(&telemetry, &roster, &metadata, directory.clone());
    let this = mesh.this_broker();
    let alive = mesh.alive();
    let throttles = Arc::new(peers::Throttles::new(
        config.throttle_window_seconds,
        metadata.background(),
    ));
    let sessions = peers::Sessions::new(this, &config, roster.clone(), throttles.clone());
    mesh.serve(Service::Replica, Arc::new(sessions.clone()));
    let tuner = Tuner {
        tuning,
        cleaner: cleaner::Cleaner::start(
            config.cleaners,
            config.cleaner_keys_bytes_max,
            metadata.background().clone(),
        )?,
    };
    let lender = peers::Lender {
        this,
        roster: roster.clone(),
    };
    mesh.serve(Service::Refetch, Arc::new(lender));
    log_ends::serve(&mesh, metadata.clone(), roster.clone());
    let space = space::Space::watch(directory.clone(), config.disk_free_bytes_min, &telemetry);
    roster.backup().watch(&space);
    let logs = directory.join(PARTITIONS);
    std::fs::create_dir_all(&logs)?;
    let file_system = Arc::new(FileSystem::holding(&logs)?);
    let keeper = tier::keeper::Keeper::new(this, metadata.clone(), remote.clone());
    let clock = clock::Clock::start();
    let context = Arc::new(Context {
        this,
        watermarks: Arc::new(replica::Watermarks::load(&directory)),
        summaries: Arc::new(replica::Summaries::load(&directory)),
        directory,
        opened_after: left,
        resources: Resources {
            descriptors: Arc::new(Descriptors::new(config.open_files_max)),
            tail: Arc::new(Budget::new(config.tails_bytes_max)),
            disk: Arc::new(remover.clone()),
        },
        remover,
        remote,
        clock,
        roster: roster.clone(),
        sessions,
        refetch: peers::Refetch::new(mesh.clone(), runtime.clone()),
        fetchers: peers::Fetchers::new(
            mesh,
            metadata.clone(),
            runtime.clone(),
            config.fetch_backoff_ms,
            throttles.clone(),
        ),
        proposals: proposals::Proposals::new(this, metadata.clone(), runtime.clone()),
        syncers: sync::Syncers::start(config.syncers, file_system.clone(), clock)?,
        file_system,
        tuning: tuner.tuning.clone(),
        cleaner: tuner.cleaner.clone(),
        scrubber: scrubber::Scrubber::start(
            config.scrub_bytes_per_second,
            metadata.background().pacer(Kind::Scrub),
            metrics.clone(),
        )?,
        background: metadata.background().clone(),
        space,
        keeper: keeper.clone(),
        metrics,
        inflaters: Pool::new(config.inflaters),
        room: Arc::new(Semaphore::new(
            config.queue_bytes_max.min(Semaphore::MAX_PERMITS),
        )),
        config,
    });
    for (number, mailbox) in drivers.iter().enumerate() {
        driver::start(context.clone(), mailbox.clone(), number)?;
    }
    let mut follower = roster::Follower {
        this,
        drivers: drivers.clone(),
        file: settings,
        throttles,
        told: Image::default(),
        guarded: Default::default(),
    };
    // Told before anything can stop it: a log that no driver heard of would count as closed.
    follower.follow(&image);
    let watchdog = driver::Watchdog {
        this,
        metadata: metadata.clone(),
        drivers: drivers.clone(),
        timeout_ms: context.config.sync_timeout_ms,
    };
    let following = vec![
        runtime.spawn(watchdog.run()),
        runtime.spawn(follower.run(metadata.watch())),
        runtime.spawn(driver::watch_peers(alive, drivers.clone())),
    ];
    Ok(Partitions {
        roster,
        tuner,
        drivers,
        keeper,
        summaries: context.summaries.clone(),
        following: Mutex::new(following),
    })
}

fn surroundings(metadata: metadata::Handle, tuning: Arc<tuning::Tuning>) -> tier::Surroundings {
    tier::Surroundings {
        timeline: Box::new(move || Some(metadata.image().archive.timeline.as_ref()?.id)),
        fetch_rate: Box::new(move || tuning.tier_rates().1),
    }
}

impl Partitions {
    pub fn roster(&self) -> Roster {
        self.roster.clone()
    }

    /// What changes the configuration of running partitions.
    pub fn tuner(&self) -> Tuner {
        self.tuner.clone()
    }

    /// The broker's drain and [`Self::stop`] must follow. Until then only the replicas that serve clients follow new
    /// images, and none begins to fetch from another leader.
    pub fn announce_drain(&self) {
        for driver in &self.drivers {
            driver.announce_drain();
        }
    }

    /// [`Self::stop`] must follow. Until then the replicas serve in their present roles, and follow no new image.
    pub fn announce_stop(&self) {
        for following in self.following.lock().drain(..) {
            following.abort();
        }
        for driver in &self.drivers {
            driver.announce_stop();
        }
    }

    /// Answers what waits with [`AppendError::Stopping`], syncs and closes every log. The data
    /// directory may be marked clean only when this says true: otherwise a log is to be read through
    /// at the next start.
    pub async fn stop(&self) -> bool {
        self.announce_stop();
        let mut closed = Vec::with_capacity(self.drivers.len());
        for driver in &self.drivers {
            let (done, stopped) = oneshot::channel();
            driver.send(Job::Stop { done });
            closed.push(stopped);
        }
        // A driver that is gone has failed and closed nothing.
        let closed = futures::future::join_all(closed).await;
        self.keeper.stop();
        let summaries = self.summaries.clone();
        let storing = tokio::task::spawn_blocking(move || {
            summaries.store();
            std::thread::sleep(FILE_TIME_STEP);
        });
        let _only_slower = storing.await;
        closed.into_iter().all(|driver| driver == Ok(true))
    }
}
