//! Composition root: builds every part in dependency order, runs them, drains them.
//!
//! ```text
//! sockets -> certificates -> admin probes -> data directory -> mesh: vets it -> raft groups -> metadata: registers
//!         -> restore, in a new cluster -> partitions -> coordinators -> queues -> fronts: is let in once it has caught up
//! ```

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use broker_admin as admin;
use broker_auth::Listeners;
use broker_metadata::{self as metadata, Registration};
use broker_peer::{self as peer, Mesh};
use broker_raft::Groups;
use broker_recovery::{Recoverer, Witness};
use broker_runtime::telemetry::Telemetry;
use commitlog::{DataDir, Shutdown};
use futures::future::BoxFuture;
use machine::metadata::image::Listener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{Mutex, watch};
use tokio::task::{JoinHandle, JoinSet, spawn_blocking};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use crate::Config;
use advertising::Advertising;
pub use links::check_link;
use serving::Serving;
pub use sockets::Sockets;

mod advertising;
mod bootstrap;
mod capacity;
mod directory;
mod identity;
mod life;
mod links;
mod metrics;
mod mqtt;
mod peer_tls;
mod reconfigure;
mod restore;
mod serving;
mod sockets;
mod stomp;
mod users_file;

/// How long a stopping broker waits for its leaderships to be taken over.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a broker that has stopped waits for admin requests to be answered.
const ADMIN_TIMEOUT: Duration = Duration::from_secs(2);
/// A cluster that stops as a whole need not wait for itself.
const QUORUM_LOST_AFTER: Duration = Duration::from_millis(500);

/// Below this limit, freed memory matters more than the page faults of getting it back.
const SMALL_MEMORY_BYTES: usize = 2 << 30;

/// One running broker.
pub struct Node {
    config: Arc<Config>,
    data_dir: Arc<DataDir>,
    telemetry: Telemetry,
    mesh: Mesh,
    groups: Groups,
    witness: Arc<Witness>,
    witnessing: JoinSet<()>,
    metadata: metadata::Handle,
    registration: watch::Receiver<Option<Registration>>,
    /// Registers, starts what serves clients and stays in; ends only with a failure.
    joining: JoinHandle<anyhow::Error>,
    serving: Arc<Mutex<Option<Serving>>>,
    admin: JoinHandle<()>,
    /// Tells what serves clients to stop.
    stop: CancellationToken,
    /// Tells the admin listener to stop, which is heard until the end.
    stop_admin: CancellationToken,
}

/// Why a broker has ended without a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    Stopped,
    /// The cluster has become a standby. The caller must replace the process, because the broker's tasks keep
    /// their connections: a peer would go on talking to the stopped broker.
    StartAgain,
}

/// Runs one broker until it is told to stop or cannot go on.
///
/// # Errors
/// When it cannot start, its disk fails, or its id was taken by another process.
pub fn run(config: Config) -> BoxFuture<'static, anyhow::Result<End>> {
    Box::pin(async move {
        let mut terminate = signal(SignalKind::terminate())?;
        let mut interrupt = signal(SignalKind::interrupt())?;
        config.log_warnings();
        let memory_bytes = broker_config::available::memory_bytes();
        if let Err(error) = broker_runtime::memory::watch(memory_bytes) {
            tracing::warn!(%error, "the broker cannot measure its memory, so load may take it past its limit");
        }
        if memory_bytes < SMALL_MEMORY_BYTES {
            broker_runtime::trim::map_large_blocks();
        } else {
            broker_runtime::trim::keep_request_buffers();
        }
        let _trimming =
            AbortOnDropHandle::new(tokio::spawn(broker_runtime::trim::return_free_memory()));
        let sockets = Sockets::bind(&config).await?;
        let mut node = tokio::select! {
            node = Node::start(config, sockets) => node?,
            // Nothing is written yet that would have to be closed.
            _ = terminate.recv() => return Ok(End::Stopped),
            _ = interrupt.recv() => return Ok(End::Stopped),
        };
        let failed_back = restore::failed_back(node.registration.clone(), node.metadata.watch());
        let end = tokio::select! {
            _ = terminate.recv() => End::Stopped,
            _ = interrupt.recv() => End::Stopped,
            () = failed_back => End::StartAgain,
            failure = node.failed() => return Err(failure),
        };
        match end {
            End::Stopped => {
                tracing::info!("broker stops");
                node.drain().await;
            }
            End::StartAgain => tracing::info!("broker starts again as a standby"),
        }
        node.stop().await?;
        Ok(end)
    })
}

/// Writes down the life that has registered, before anything serves.
async fn note_life(data_dir: &DataDir, witness: &Arc<Witness>, epoch: i64) {
    let (dir, witness) = (data_dir.path().to_owned(), Arc::clone(witness));
    let (_, begun) = tokio::join!(
        spawn_blocking(move || life::note(&dir, epoch)),
        spawn_blocking(move || witness.begin_life(epoch))
    );
    if let Ok(Err(error)) = begun {
        tracing::warn!(%error, "cannot write this start to the file `history`; free space on the disk");
    }
}

impl Node {
    /// Builds and starts every part. Returns before the broker has joined; see [`Node::joined`].
    pub async fn start(config: Config, sockets: Sockets) -> anyhow::Result<Self> {
        let config = Arc::new(config);
        let telemetry = Telemetry::default();
        let endpoints = sockets.advertised(&config);
        let mut sockets = sockets;

        let stop = CancellationToken::new();
        let stop_admin = CancellationToken::new();
        let unless_started = (stop.clone().drop_guard(), stop_admin.clone().drop_guard());
        let listeners = Listeners::start(&config.security, &config.cluster_id, &stop_admin)
            .map_err(|(name, error)| {
                anyhow::anyhow!("the listener {name} cannot start: {error}")
            })?;
        let opening = admin::Opening::new(listeners.clone(), &config.security);
        let admin = tokio::spawn(admin::serve(
            sockets.take(Listener::Admin, &listeners),
            opening.clone(),
            stop_admin,
        ));
        let data_dir = Arc::new(directory::lock(&config.log_dir)?);
        let open = {
            let (config, data_dir) = (Arc::clone(&config), Arc::clone(&data_dir));
            move || directory::open(&config, &data_dir)
        };
        let directory::Opened {
            identity,
            storage,
            witness,
        } = spawn_blocking(open).await??;

        let security = peer::Security::new(
            listeners.peer_tls().cloned(),
            peer_tls::is_required_at_start(config.security.requires_peer_tls, data_dir.path()),
        );
        let peer_sockets = sockets.take(Listener::Peer, &listeners).into_iter();
        let mesh = Mesh::start(
            peer::Identity {
                broker: config.node_id,
                cluster_id: config.cluster_id.clone(),
                incarnation: identity.incarnation,
            },
            peer::Config {
                security: security.clone(),
                vetting: Some(Arc::clone(&witness) as _),
                ..config.peer.clone()
            },
            peer_sockets.map(|(socket, _)| socket).collect(),
        );
        opening.connect(mesh.clone());
        let groups = Groups::new(storage, config.raft.clone(), mesh.clone());
        broker_backup::Backups::prepare(&config.backup, &groups);
        let recovery = Recoverer::start(
            &config.cluster_id,
            mesh.clone(),
            groups.clone(),
            Arc::clone(&witness),
            // The start of the storage reports a store that cannot be opened.
            broker_backup::stores(&config.backup, None)
                .ok()
                .and_then(|stores| stores.own),
        );
        opening.offer_recovery(recovery);
        let mut witnessing = JoinSet::new();
        witnessing.spawn(Arc::clone(&witness).watch(mesh.clone()));
        let starting = async {
            directory::await_vetting(&config, &mesh, &witness).await;
            let own = metadata::Config::of(&config);
            metadata::Handle::start(&groups, mesh.clone(), &config.voters, own).await
        };
        let metadata = tokio::select! {
            biased;
            stop = witness.stopped() => return Err(stop.into()),
            started = starting => started.context("cannot start the metadata group")?,
        };
        witnessing.spawn(Arc::clone(&witness).follow(metadata.clone()));
        opening.join(metadata.clone(), mesh.alive());

        metrics::register(&telemetry, &metadata);
        reconfigure::configure_background(metadata.background(), &config);
        if listeners.peer_tls().is_some() || peer_tls::was_required(data_dir.path()) {
            let dir = data_dir.path().to_owned();
            witnessing.spawn(peer_tls::follow(security, metadata.clone(), dir));
        }

        let (joined, registration) = watch::channel(None);
        let serving = Arc::new(Mutex::new(None));
        let joining = {
            let parts = serving::Parts {
                config: Arc::clone(&config),
                telemetry: telemetry.clone(),
                data_dir: Arc::clone(&data_dir),
                mesh: mesh.clone(),
                groups: groups.clone(),
                metadata: metadata.clone(),
                opening,
                listeners,
                stop: stop.clone(),
            };
            restore::announce(&parts);
            let (serving, witness) = (Arc::clone(&serving), Arc::clone(&witness));
            let registering = Registration::register(
                metadata.clone(),
                identity.incarnation,
                (life::ended_in_order(&data_dir), witness.last_life()),
                config.rack.clone(),
                sockets::registered(&endpoints),
            );
            tokio::spawn(async move {
                let (mesh, metadata) = (parts.mesh.clone(), parts.metadata.clone());
                Arc::clone(&witness).await_own_cluster(mesh, metadata).await;
                let registration = registering.await;
                tracing::info!(epoch = registration.epoch(), "broker registered");
                note_life(&parts.data_dir, &witness, registration.epoch()).await;
                registration.await_first_level().await;
                let advertising = Advertising {
                    config: parts.config.clone(),
                    metadata: parts.metadata.clone(),
                    endpoints,
                    epoch: registration.epoch(),
                };
                advertising.begin().await;
                let restores = restore::await_opening(&parts, registration.epoch()).await;
                let started = restores.and_then(|of| Serving::start(parts, &of, sockets));
                let (started, bootstrap) = match started {
                    Ok(started) => started,
                    Err(error) => return error,
                };
                let logins = bootstrap.security.logins().clone();
                let users_file = users_file::follow(logins, bootstrap.metadata.clone());
                *serving.lock().await = Some(started);
                joined.send_replace(Some(registration.clone()));
                tokio::select! {
                    superseded = registration.keep() => superseded.into(),
                    never = advertising.follow() => never,
                    never = users_file => never,
                    failure = bootstrap.run() => failure,
                }
            })
        };
        let (stop, stop_admin) = unless_started;
        Ok(Self {
            config,
            data_dir,
            telemetry,
            mesh,
            groups,
            witness,
            witnessing,
            metadata,
            registration,
            joining,
            serving,
            admin,
            stop: stop.disarm(),
            stop_admin: stop_admin.disarm(),
        })
    }

    pub fn config(&self) -> &Arc<Config> {
        &self.config
    }

    pub fn metadata(&self) -> &metadata::Handle {
        &self.metadata
    }

    pub fn mesh(&self) -> &Mesh {
        &self.mesh
    }

    pub fn telemetry(&self) -> &Telemetry {
        &self.telemetry
    }

    /// Waits until the broker is registered and let in.
    pub async fn joined(&self) {
        let mut registration = self.registration.clone();
        let mut image = self.metadata.watch();
        if registration.wait_for(Option::is_some).await.is_err() {
            return;
        }
        let is_in = || {
            self.registration
                .borrow()
                .as_ref()
                .is_some_and(Registration::is_in)
        };
        // `wait_for` would hold the image's lock while `is_in` takes it again, and a writer between the two would deadlock.
        while !is_in() && image.changed().await.is_ok() {}
    }

    /// Waits for what ends a broker against its will.
    pub async fn failed(&mut self) -> anyhow::Error {
        let mut failed = self.groups.failed();
        let mut halted = self.groups.halted();
        tokio::select! {
            Ok(why) = halted.wait_for(Option::is_some) => {
                anyhow::anyhow!(why.clone().unwrap_or_default())
            }
            stop = self.witness.stopped() => stop.into(),
            ended = &mut self.joining => match ended {
                Ok(failure) => failure,
                Err(error) => error.into(),
            },
            Ok(_) = failed.wait_for(|failed| *failed) => anyhow::anyhow!(
                "the disk under {} failed; check it, then start the broker again",
                self.config.log_dir.display()
            ),
        }
    }

    /// Hands leaderships over, so that the stop is no failure. [`Self::stop`] must follow.
    pub async fn drain(&self) {
        if let Some(serving) = self.serving.lock().await.as_ref() {
            serving.announce_drain();
        }
        let registration = self.registration.borrow().clone();
        let leave = async {
            if let Some(registration) = registration {
                registration.leave().await;
            }
            self.groups.hand_over().await;
        };
        let mut failed = self.groups.failed();
        let disk_failed = async { failed.wait_for(|failed| *failed).await.is_ok() };
        tokio::select! {
            // The image no longer changes, so the broker would serve from outdated metadata.
            true = disk_failed => tracing::warn!("stopping without handing over: the disk has failed"),
            left = timeout(DRAIN_TIMEOUT, leave) => {
                if left.is_err() {
                    tracing::warn!("stopping without having handed over everything");
                }
            }
            () = self.quorum_lost() => {
                tracing::info!("stopping without handing over: most voters are gone");
            }
        }
    }

    /// Waits until most voters have been out of reach for a while: nobody is left to hand over to.
    async fn quorum_lost(&self) {
        let voters = self.metadata.voters();
        let mut alive = self.mesh.alive();
        loop {
            let up = |alive: &peer::Alive| {
                let this = self.config.node_id;
                let up = voters
                    .iter()
                    .filter(|id| **id == this || alive.is_alive(**id));
                up.count() * 2 > voters.len()
            };
            if alive.wait_for(|alive| !up(alive)).await.is_err() {
                return;
            }
            if timeout(QUORUM_LOST_AFTER, alive.wait_for(up))
                .await
                .is_err()
            {
                return;
            }
        }
    }

    /// Stops every part in reverse order, what tells of them last, and, when every log was closed well, marks
    /// the data directory as cleanly left.
    ///
    /// # Errors
    /// When the mark cannot be written; the next start then looks at everything.
    pub async fn stop(mut self) -> anyhow::Result<()> {
        self.joining.abort();
        self.stop.cancel();
        let serving = self.serving.lock().await.take();
        let clean = match serving {
            Some(serving) => {
                let directory = self.data_dir.path().to_owned();
                let snapshot = self.metadata.snapshot_for_start(directory);
                tokio::join!(Box::pin(serving.stop()), snapshot).0
            }
            // No log was opened: all is as it was found.
            None => self.data_dir.left() == Shutdown::Clean,
        };
        self.witnessing.shutdown().await;
        if let Err(error) = self.witness.store().await {
            tracing::warn!(%error, "the other brokers' histories are not stored");
        }
        self.groups.close().await;
        self.mesh.close();
        self.stop_admin.cancel();
        if timeout(ADMIN_TIMEOUT, &mut self.admin).await.is_err() {
            tracing::warn!("admin requests cut that did not end in time");
            self.admin.abort();
        }
        drop(self.groups);
        match Arc::try_unwrap(self.data_dir) {
            Ok(data_dir) if clean => data_dir.mark_clean()?,
            Ok(_) => tracing::warn!("a log was not closed: the next start looks at everything"),
            Err(_) => {
                tracing::warn!("a part still holds the data directory: left as after a crash")
            }
        }
        Ok(())
    }
}
