//! One run: its plan, its clients, and its end.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::pin::Pin;
use std::rc::Rc;
use std::time::Duration;

use broker_raft::Group;
use broker_runtime::clock::{sleep, timeout};
use broker_runtime::process::{self, WORLD};
use durable::simulated::{Remains, Volume};
use machine::metadata::feature::Levels;
use model::BrokerId;
use tempfile::TempDir;
use tokio::sync::oneshot;

use super::brokers::Up;
use super::client::{Connection, body};
use super::ledger::{Client, Ledger};
use super::log::{Log, MEMBERS};
use super::mutation::Mutation;
use super::network::Network;
use super::replication::Replication;
use super::run::Run;
use super::topology::{FED, PARTITIONS, Topology, home_of};
use crate::Config;
use crate::quorum::command::Command;

/// Once everything is mended, all has to be well again after so long.
const HEAL_MAX: Duration = Duration::from_secs(60);

pub(super) struct World {
    pub(super) run: Run,
    pub(super) plan: Plan,
    pub(super) network: Network,
    pub(super) log: Log,
    pub(super) replication: Replication,
    pub(super) ledger: Ledger,
    pub(super) config: Config,
    pub(super) topology: Rc<Topology>,
    pub(super) up: RefCell<BTreeMap<BrokerId, Up>>,
    /// This broker does not come back.
    pub(super) absent: Cell<Option<BrokerId>>,
    pub(super) processes: Cell<u64>,
    clients: Cell<u64>,
    pub(super) volumes: BTreeMap<BrokerId, Rc<Volume>>,
    /// The files that a broker finds at its next start, after a power loss.
    pub(super) remains: RefCell<BTreeMap<BrokerId, Remains>>,
    pub(super) dir: TempDir,
}

/// What a seed decides before anything happens.
#[derive(Debug)]
pub(super) struct Plan {
    /// The first ones carry the shard.
    pub(super) brokers: Vec<BrokerId>,
    pub(super) runs_raft: bool,
    /// The run also has classic queues, a fed queue, dead letters and deletions.
    pub(super) is_mixed: bool,
    clients: u64,
    /// Milliseconds of faults, before everything is mended.
    rough_ms: u64,
    /// Milliseconds between faults, about, and at most between two steps of a client.
    pub(super) fault_every_ms: u64,
    pace_ms: u64,
    /// Largest command of the shard.
    pub(super) command_bytes_max: usize,
}

/// A connection that is used.
type Using = Pin<Box<dyn Future<Output = ()>>>;

impl Plan {
    fn draw(run: &Run) -> Self {
        let brokers = if run.chance(500) { 3 } else { 4 };
        let runs_raft = run.chance(250);
        // In a slow run a silence may last until the shard gives up who is silent. A real election takes time too.
        let slow = match (run.chance(50), runs_raft) {
            (true, _) => 8,
            (false, true) => 2,
            (false, false) => 1,
        };
        Self {
            brokers: (1..=brokers).map(BrokerId).collect(),
            runs_raft,
            is_mixed: run.chance(500),
            clients: run.between(2, 4),
            rough_ms: slow * run.between(800, 2_500),
            fault_every_ms: slow * run.one_of(&[60, 200, 600]).unwrap(),
            pace_ms: slow * 60,
            command_bytes_max: run.one_of(&[2_000, 100_000]).unwrap(),
        }
    }
}

impl World {
    pub(super) fn new(run: Run, mutation: Option<Mutation>) -> Self {
        let mut plan = Plan::draw(&run);
        if let Some(mutation) = mutation {
            (plan.runs_raft, plan.is_mixed) = (mutation.needs_raft(), mutation.needs_mix());
        }
        run.note(|| format!("{plan:?}"));
        if plan.command_bytes_max >= 100_000 {
            run.allow_large_bodies();
        }
        let delay_max_us = run.one_of(&[1_000, 5_000, 60_000]).unwrap();
        // That mistake shows only if a request is slower than a restart of its sender.
        let slow_per_mille = if mutation == Some(Mutation::AdmitFormerLife) {
            300
        } else {
            20
        };
        let network = Network::new(
            run.clone(),
            plan.brokers.clone(),
            delay_max_us,
            slow_per_mille,
        );
        let ledger = Ledger::new(run.clone(), network.clone());
        let log = Log::new(run.clone(), network.clone(), ledger.clone(), mutation);
        let level = Levels::BUILD.max;
        if !plan.runs_raft {
            log.begin_with(Command::Adopt { level }.encode());
        }
        let (dir, ignores_syncs) = (memory_directory(), mutation == Some(Mutation::SyncNothing));
        let mount = |broker: &BrokerId| {
            (
                *broker,
                Volume::mount(&dir.path().join(broker.to_string()), ignores_syncs).unwrap(),
            )
        };
        Self {
            config: Config::default(),
            topology: Rc::new(Topology::new(run.clone(), &plan.brokers, plan.is_mixed)),
            replication: Replication::new(run.clone(), ledger.clone()),
            volumes: plan.brokers.iter().map(mount).collect(),
            remains: RefCell::default(),
            run,
            plan,
            network,
            log,
            ledger,
            up: RefCell::default(),
            absent: Cell::new(None),
            processes: Cell::new(0),
            clients: Cell::new(0),
            dir,
        }
    }

    pub(super) async fn live(self: Rc<Self>) {
        for broker in &self.plan.brokers {
            self.start(*broker);
        }
        process::spawn(WORLD, self.network.clone().connect());
        process::spawn(WORLD, self.clone().supervise());
        if self.plan.runs_raft && timeout(HEAL_MAX, self.await_formation()).await.is_err() {
            return self.run.broken("[I15] the shard is not formed".into());
        }
        process::spawn(WORLD, self.clone().disturb());
        process::spawn(WORLD, self.clone().produce());
        let clients = (0..self.plan.clients).map(|_| {
            let (ended, end) = oneshot::channel::<()>();
            let client = self.clone().client();
            process::spawn(WORLD, async move {
                client.await;
                drop(ended);
            });
            end
        });
        let clients: Vec<_> = clients.collect();
        sleep(Duration::from_millis(self.plan.rough_ms)).await;
        let members = self.mend();
        let healed = async {
            self.drain().await;
            for client in clients {
                let _ended = client.await;
            }
            while !self.run.is_broken() && !self.is_whole(members) {
                sleep(Duration::from_millis(20)).await;
            }
        };
        if timeout(HEAL_MAX, healed).await.is_err() {
            let owed = self.ledger.owed();
            self.run.broken(format!(
                "[I15] the run is stuck; confirmed and not delivered: {owed:?}"
            ));
        }
    }

    /// A member without a vote on its disk needs all others to rejoin, so the faults begin after that vote.
    async fn await_formation(&self) {
        let has_begun = |(_, group): &&(BrokerId, Group)| *group.applied().borrow() > 0;
        while self.members().iter().filter(has_begun).count() < MEMBERS {
            sleep(Duration::from_millis(20)).await;
        }
    }

    fn members(&self) -> Vec<(BrokerId, Group)> {
        let up = self.up.borrow();
        up.iter()
            .filter_map(|(broker, up)| Some((*broker, up.group()?)))
            .collect()
    }

    fn is_whole(&self, expected: usize) -> bool {
        if !self.plan.runs_raft {
            return self.log.is_whole(expected);
        }
        let members = self.members();
        members.len() == expected && self.replication.is_whole(&members)
    }

    /// Ends the faults, and starts all brokers but at most one member. Returns the number of members that run.
    fn mend(&self) -> usize {
        let homes: Vec<_> = self
            .topology
            .queues()
            .iter()
            .filter_map(|q| home_of(q))
            .collect();
        let absent = self.run.one_of(&self.plan.brokers[..MEMBERS]);
        let absent = absent.filter(|member| !homes.contains(member) && self.run.chance(300));
        self.run.calm();
        self.network.mend_all();
        if let Some(absent) = absent {
            self.kill(absent);
            self.absent.set(Some(absent));
        }
        for broker in &self.plan.brokers {
            self.volumes[broker].cancel_loss();
            self.start(*broker);
        }
        MEMBERS - usize::from(absent.is_some())
    }

    /// Ends all processes, and lets go of what they hold in memory.
    pub(super) fn close(&self) {
        for broker in &self.plan.brokers {
            self.kill(*broker);
        }
        self.log.clear();
        self.ledger.clear();
    }

    /// Writes to the topic of the fed queue.
    async fn produce(self: Rc<Self>) {
        let queues = self.topology.queues();
        let Some(fed) = queues.iter().find(|queue| *queue.name == *FED) else {
            return;
        };
        while self.run.is_rough() {
            let partition = self.run.index(PARTITIONS);
            let message = self.ledger.produced(partition, fed);
            self.network
                .topic()
                .append(partition, &body(&self.run, message));
            sleep(self.run.ms(0, 2 * self.plan.pace_ms)).await;
        }
    }

    /// Has somebody lead the shard.
    async fn supervise(self: Rc<Self>) {
        loop {
            sleep(self.run.ms(10, 120)).await;
            self.log.elect(false);
            for broker in self.log.dying() {
                self.run.count("died while it was brought up");
                self.restart(broker, self.run.ms(1, 200));
            }
        }
    }

    // === clients ===

    /// Connects to some broker, again and again.
    async fn client(self: Rc<Self>) {
        while self.run.is_rough() {
            let up: Vec<BrokerId> = self.up.borrow().keys().copied().collect();
            if let Some(broker) = self.run.one_of(&up) {
                let live = |connection: Connection, pace_ms| -> Using {
                    Box::pin(connection.live(pace_ms))
                };
                self.connection(broker, live).await;
            }
            sleep(self.run.ms(1, 100)).await;
        }
    }

    /// Has a connection used, until it or its broker ends.
    async fn connection(&self, broker: BrokerId, using: fn(Connection, u64) -> Using) {
        let Some(Up {
            process, queues, ..
        }) = self.up.borrow().get(&broker).cloned()
        else {
            return;
        };
        self.clients.set(self.clients.get() + 1);
        let client = Client {
            number: self.clients.get(),
            broker,
        };
        let (run, ledger) = (self.run.clone(), self.ledger.clone());
        let (links, pace_ms) = (queues.links, self.plan.pace_ms);
        let (ended, end) = oneshot::channel::<()>();
        process::spawn(process, async move {
            let connection = Connection::open(run, ledger, client, links);
            using(connection, pace_ms).await;
            drop(ended);
        });
        let _ended = end.await;
    }

    /// Begins anew with another broker if one ends that was being brought up when everything was mended.
    async fn drain(&self) {
        while !self.run.is_over() {
            let up: Vec<BrokerId> = self.up.borrow().keys().copied().collect();
            let drain = |connection: Connection, _| -> Using { Box::pin(connection.drain()) };
            if let Some(broker) = self.run.one_of(&up) {
                self.connection(broker, drain).await;
            }
            sleep(self.run.ms(1, 100)).await;
        }
    }
}

/// Where files cost no disk, if there is such a place.
fn memory_directory() -> TempDir {
    let memory = std::path::Path::new("/dev/shm");
    tempfile::tempdir_in(memory)
        .or_else(|_| tempfile::tempdir())
        .unwrap()
}
