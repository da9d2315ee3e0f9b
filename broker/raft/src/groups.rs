//! Every group of one broker over its one write-ahead log: opens, starts, hands over, closes.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use broker_peer::{Mesh, Service};
use broker_runtime::clock::timeout;
use broker_runtime::task::{JoinHandle, spawn, spawn_blocking};
use futures::future::BoxFuture;
use model::BrokerId;
use openraft::rt::WatchReceiver;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::applier::{self, Applier};
use super::config::openraft_config;
use super::forced::{Forced, Orders, Seeder};
use super::formation::Formation;
use super::group::{Queue, Replicated};
use super::halt::{self, Halt};
use super::incoming::Incoming;
use super::rejoin::{Goals, Part};
use super::server::{Served, Server};
use super::snapshot::Shelf;
use super::store::Store;
use super::wal;
use super::wal::Wal;
use super::{
    Config, Group, GroupId, Members, Raft, StateMachine, compaction, election, local, network,
    proposer, types,
};

mod backup;
mod bootstrap;
mod discarding;
mod erasure;
mod reports;
mod storage;

pub use backup::Logged;
pub use bootstrap::Bootstrap;
pub use erasure::Remains;
pub use reports::Report;
pub use storage::Storage;

/// How long a stopping broker waits for one group to be led by another.
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(2);

/// Every group of this broker. Cheap to clone.
#[derive(Clone)]
pub struct Groups(Arc<Shared>);

struct Shared {
    this: BrokerId,
    config: Arc<Config>,
    /// `None`: groups live in memory only.
    durable: Option<Durable>,
    tasks: Mutex<Vec<(GroupId, JoinHandle<()>)>>,
    halt: Halt,
    barrier: broker_runtime::cut::Barrier,
    #[cfg(any(test, feature = "testing"))]
    consensus: std::sync::OnceLock<Arc<dyn super::simulated::Consensus>>,
}

struct Durable {
    dir: PathBuf,
    mesh: Mesh,
    wal: Wal,
    shelf: Arc<Shelf>,
    server: Arc<Server>,
    goals: Goals,
    orders: Orders,
    /// Groups that do not run because their files are damaged.
    damaged: Mutex<std::collections::BTreeSet<GroupId>>,
    writer: Mutex<Option<std::thread::JoinHandle<()>>>,
}

impl Groups {
    /// The barrier that all logs of this broker pass.
    pub fn barrier(&self) -> &broker_runtime::cut::Barrier {
        &self.0.barrier
    }

    /// What the disk has left for the log; `None` where groups live in memory only.
    #[cfg(test)]
    pub(super) fn room(&self) -> Option<watch::Receiver<wal::room::Room>> {
        Some(self.0.durable.as_ref()?.wal.room())
    }

    /// `None` where groups live in memory only.
    #[cfg(test)]
    pub(super) fn wal(&self) -> Option<&Wal> {
        Some(&self.0.durable.as_ref()?.wal)
    }

    /// The index of a group's log; `None` where groups live in memory only.
    #[cfg(test)]
    pub(super) fn log(&self, group: GroupId) -> Option<Arc<Mutex<wal::log::Log>>> {
        Some(self.0.durable.as_ref()?.wal.log(group))
    }

    /// The disk has no room for the next file of the write-ahead log.
    pub fn is_wal_full(&self) -> bool {
        let durable = self.0.durable.as_ref();
        durable.is_some_and(|durable| *durable.wal.room().borrow() != wal::room::Room::Ample)
    }

    /// Groups that live in memory only, led by this broker. For tests of what stands on a group.
    pub fn in_memory(this: BrokerId, config: Config) -> Self {
        Self(Arc::new(Shared {
            this,
            config: Arc::new(config),
            durable: None,
            tasks: Mutex::default(),
            halt: Halt::default(),
            barrier: broker_runtime::cut::Barrier::default(),
            #[cfg(any(test, feature = "testing"))]
            consensus: std::sync::OnceLock::new(),
        }))
    }

    /// Groups that live in memory and are replicated by a simulation.
    #[cfg(any(test, feature = "testing"))]
    pub fn agreeing_by(
        consensus: Arc<dyn super::simulated::Consensus>,
        this: BrokerId,
        config: Config,
    ) -> Self {
        let groups = Self::in_memory(this, config);
        let is_new = groups.0.consensus.set(consensus).is_ok();
        assert!(is_new, "new groups have no consensus");
        groups
    }

    /// Closes the files of a simulated process that has been killed.
    #[cfg(any(test, feature = "testing"))]
    pub fn abandon(&self) {
        if let Some(durable) = &self.0.durable {
            for group in durable.server.groups() {
                durable.server.remove(group);
            }
            durable.wal.files().write().clear();
        }
    }

    /// [`Storage::open`] and [`Groups::new`] in one.
    pub fn open(
        dir: &Path,
        config: Config,
        mesh: Mesh,
        keep: impl Send + 'static,
    ) -> io::Result<Self> {
        Ok(Self::new(Storage::open(dir, &config, keep)?, config, mesh))
    }

    /// Serves [`Service::Raft`] and [`Service::Groups`].
    pub fn new(storage: Storage, config: Config, mesh: Mesh) -> Self {
        let Storage {
            dir,
            wal,
            writer,
            shelf,
            goals,
        } = storage;
        let server = Arc::new(Server::default());
        mesh.serve(Service::Raft, Arc::clone(&server) as _);
        let groups = Self(Arc::new(Shared {
            this: mesh.this_broker(),
            config: Arc::new(config),
            durable: Some(Durable {
                dir,
                mesh,
                wal,
                shelf,
                server,
                goals,
                orders: Orders::default(),
                damaged: Mutex::default(),
                writer: Mutex::new(Some(writer)),
            }),
            tasks: Mutex::default(),
            halt: Halt::default(),
            barrier: broker_runtime::cut::Barrier::default(),
            #[cfg(any(test, feature = "testing"))]
            consensus: std::sync::OnceLock::new(),
        }));
        groups.serve_reports();
        groups
    }

    /// As [`super::Stopped::replay`], also of a group that runs. Blocks, and may fail while the group purges its log.
    pub fn replay(&self, id: GroupId, machine: &mut dyn StateMachine) -> io::Result<()> {
        let Some(Durable { shelf, wal, .. }) = &self.0.durable else {
            return Ok(());
        };
        super::replay::replay(shelf, &wal.log(id), wal.files(), id, machine)
    }

    /// Takes over the orders of the latest forced recovery.
    pub fn force(&self, orders: &[Forced]) {
        if let Some(durable) = &self.0.durable {
            durable.orders.replace(orders);
        }
    }

    /// Largest command that a group of this broker takes, in bytes.
    pub fn command_bytes_max(&self) -> usize {
        let durable = self.0.durable.as_ref();
        let frame = durable.map_or(usize::MAX, |durable| durable.mesh.frame_bytes_max());
        self.0.config.command_bytes_max(frame)
    }

    /// Starts carrying a group: recovers what snapshot and log hold of it. A group of which its voters
    /// know nothing begins as [`super::formation`] says; brokers that are no voters follow.
    ///
    /// # Errors
    /// When what is on disk cannot be read. The broker must stop then ([`Groups::halted`]), unless the error
    /// [`super::is_damage`]: then call [`Groups::discard_damaged`], and start the group again.
    pub fn start_group(
        &self,
        id: GroupId,
        members: Members,
        machine: impl StateMachine,
    ) -> BoxFuture<'_, io::Result<Group>> {
        self.start_or_halt(id, members, Box::new(machine), Part::Unknown)
    }

    /// As [`Self::start_group`], for the first start of a group that was created while this process ran.
    ///
    /// This broker cannot have forgotten anything of such a group. So it votes at once, even if the others have begun.
    pub fn start_new_group(
        &self,
        id: GroupId,
        members: Members,
        machine: impl StateMachine,
    ) -> BoxFuture<'_, io::Result<Group>> {
        self.start_or_halt(id, members, Box::new(machine), Part::Voter)
    }

    /// Boxed and not generic, so that openraft is compiled in this crate and not again in each caller.
    fn start_or_halt(
        &self,
        id: GroupId,
        members: Members,
        machine: Box<dyn StateMachine>,
        part_if_empty: Part,
    ) -> BoxFuture<'_, io::Result<Group>> {
        Box::pin(async move {
            let started = self.start(id, members, machine, part_if_empty).await;
            if let Err(error) = &started
                && !super::is_damage(error)
            {
                let group = id.0;
                let why = format!("raft group {group} cannot start on this broker: {error}");
                self.0.halt.because(why);
            }
            started
        })
    }

    async fn start(
        &self,
        id: GroupId,
        members: Members,
        machine: Box<dyn StateMachine>,
        part_if_empty: Part,
    ) -> io::Result<Group> {
        let config = &self.0.config;
        let Some(durable) = &self.0.durable else {
            let bytes_max = self.command_bytes_max();
            #[cfg(any(test, feature = "testing"))]
            if let Some(consensus) = self.0.consensus.get() {
                let (consensus, this) = (&**consensus, self.0.this);
                return Ok(super::simulated::start(
                    consensus, config, bytes_max, this, machine,
                ));
            }
            return Ok(local::start(config, bytes_max, self.0.this, machine));
        };
        let store = Store::open(id, durable.wal.clone());
        let log = Arc::clone(store.log());
        let opening = applier::Parts {
            group: id,
            this: self.0.this,
            log: Arc::clone(&log),
            shelf: Arc::clone(&durable.shelf),
            halt: self.0.halt.clone(),
            barrier: self.0.barrier.clone(),
        };
        let goals = durable.goals.clone();
        let voter = members.may_count_on(self.0.this);
        let was_empty = store.is_empty();
        // Reads files.
        let (applier, noted) = spawn_blocking(move || {
            let mut noted = goals.get(id)?;
            if !voter && noted == Some(Part::Unknown) {
                goals.remove(id)?;
                noted = None;
            }
            Ok::<_, io::Error>((Applier::open(opening, machine)?, noted))
        })
        .await??;
        let is_distrusted = noted == Some(Part::Unknown);
        let part = noted.unwrap_or(if voter && was_empty {
            part_if_empty
        } else {
            Part::Voter
        });
        let clients = network::Factory {
            group: id,
            mesh: durable.mesh.clone(),
            campaign: store.campaign().clone(),
            damage: applier.damage().clone(),
        };
        let raft = Raft::new(
            types::node_id(self.0.this),
            Arc::new(openraft_config(id)?),
            clients.clone(),
            store.clone(),
            applier.clone(),
        )
        .await
        .map_err(io::Error::other)?;
        let (completed, has_log) = watch::channel(false);
        let (part, part_seen) = watch::channel(part);
        let incoming = Incoming::new(id, Arc::clone(&durable.shelf));
        let campaign = store.campaign().clone();
        let served = Served {
            raft: raft.clone(),
            applier: applier.clone(),
            store: store.clone(),
            original: members.original && noted.is_none(),
            candidate: voter,
            mesh: durable.mesh.clone(),
            part: part_seen.clone(),
            incoming: incoming.clone(),
            orders: durable.orders.clone(),
            group: id,
        };
        durable.server.add(id, served);
        let (queue, waiting) = Queue::new(config, self.command_bytes_max());
        let (leading, leader) = watch::channel(None);
        let (leaving, left) = watch::channel(0);
        let (voting, voters) = watch::channel(members.voters.clone());
        let (configured, members) = watch::channel(members);
        let mesh = &durable.mesh;
        let mut tasks = self.0.tasks.lock();
        let mut run = |task: JoinHandle<()>| tasks.push((id, task));
        let seeder = Seeder {
            raft: raft.clone(),
            store: store.clone(),
            applier: applier.clone(),
            clients,
            orders: durable.orders.clone(),
        };
        run(spawn(seeder.run()));
        let formation = Formation {
            raft: raft.clone(),
            group: id,
            members: members.clone(),
            mesh: mesh.clone(),
            store,
            goals: durable.goals.clone(),
            part,
            halt: self.0.halt.clone(),
            orders: durable.orders.clone(),
            is_distrusted,
        };
        run(spawn(formation.run()));
        let (mut own_part, replaying) = (part_seen.clone(), applier.clone());
        run(spawn(async move {
            if own_part.wait_for(|part| *part == Part::Voter).await.is_ok() {
                replaying.await_replay().await;
                completed.send_replace(true);
            }
        }));
        run(spawn(incoming.expire()));
        run(spawn(halt::watch(
            id,
            raft.clone(),
            self.0.halt.clone(),
            applier.clone(),
        )));
        run(spawn(election::supervise(
            election::Parts {
                group: id,
                raft: raft.clone(),
                applier: applier.clone(),
                mesh: mesh.clone(),
                campaign,
                members,
            },
            part_seen,
            durable.wal.room(),
            left,
            election::Seen { leading, voting },
        )));
        run(spawn(proposer::run(
            proposer::Parts {
                group: id,
                raft: raft.clone(),
                applier: applier.clone(),
                wal: durable.wal.clone(),
                config: Arc::clone(config),
            },
            waiting,
        )));
        run(spawn(compaction::supervise(
            raft.clone(),
            applier.clone(),
            log,
            config.snapshot_log_bytes as u64,
        )));
        Ok(Group {
            queue,
            leader,
            voters,
            replicated: Some(Replicated {
                id,
                raft,
                applier,
                leaving: Arc::new(leaving),
                changing: Arc::default(),
                members: configured,
                has_log,
            }),
        })
    }

    /// Stops carrying a group; what it has on disk stays.
    pub fn stop_group(&self, id: GroupId) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.0.tasks.lock().retain(|(group, task)| {
                let other = *group != id;
                if !other {
                    task.abort();
                }
                other
            });
            let durable = self.0.durable.as_ref();
            let Some(served) = durable.and_then(|durable| durable.server.remove(id)) else {
                return;
            };
            served.applier.stop();
            if let Err(error) = served.raft.shutdown().await {
                tracing::warn!(group = id.0, %error, "group did not stop cleanly");
            }
            served.applier.follow();
        })
    }

    /// Gives away the leadership of every group led here that has another voter in reach, and waits
    /// until it is taken.
    pub async fn hand_over(&self) {
        let Some(durable) = &self.0.durable else {
            return;
        };
        for raft in durable.server.rafts() {
            let to = {
                let metrics = raft.server_metrics();
                let seen = metrics.borrow_watched();
                let alive = durable.mesh.alive();
                let alive = alive.borrow();
                seen.membership_config
                    .voter_ids()
                    .find(|node| alive.is_alive(types::broker_id(*node)))
                    .filter(|_| seen.state == openraft::ServerState::Leader)
            };
            let Some(to) = to else {
                continue;
            };
            let mut metrics = raft.server_metrics();
            if raft.trigger().transfer_leader(to).await.is_err() {
                continue;
            }
            let taken = async {
                while metrics.borrow_watched().state == openraft::ServerState::Leader {
                    if metrics.changed().await.is_err() {
                        return;
                    }
                }
            };
            // Not taken in time: the others will notice that this broker is gone.
            let _late = timeout(HAND_OVER_TIMEOUT, taken).await;
        }
    }

    /// Stops every group, then the write-ahead log once all it was given is durable.
    pub async fn close(&self) {
        let Some(durable) = &self.0.durable else {
            return;
        };
        for group in durable.server.groups() {
            self.stop_group(group).await;
        }
        durable.wal.stop();
        let writer = durable.writer.lock().take();
        if let Some(writer) = writer
            && spawn_blocking(move || writer.join())
                .await
                .is_ok_and(|ended| ended.is_err())
        {
            tracing::error!("the write-ahead log's thread panicked");
        }
    }

    /// Says why, and what to do, when a group has stopped here against its will: the broker must stop too.
    pub fn halted(&self) -> watch::Receiver<Option<String>> {
        self.0.halt.seen()
    }

    /// Turns true when the disk under the write-ahead log failed: the broker must stop.
    pub fn failed(&self) -> watch::Receiver<bool> {
        match &self.0.durable {
            Some(durable) => durable.wal.failed(),
            None => watch::channel(false).1,
        }
    }
}
