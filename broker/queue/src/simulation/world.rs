//! One run: brokers, clients, what goes wrong, and the end.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use broker_metadata::Handle;
use broker_peer::Mesh;
use broker_raft::{self as raft, Groups};
use broker_runtime::clock::{sleep, timeout};
use broker_runtime::process::{self, Process, WORLD};
use machine::metadata::feature::{Level, Levels};
use machine::metadata::image::{Image, Queue, Vhost};
use machine::metadata::shard::Shard;
use machine::value::{Table, Value};
use model::{BrokerId, ShardId};
use tempfile::TempDir;
use tokio::sync::oneshot;

use super::client::Connection;
use super::ledger::{Client, Ledger};
use super::log::{Log, MEMBERS};
use super::mutation::Mutation;
use super::network::Network;
use super::run::Run;
use crate::links::Links;
use crate::quorum::command::Command;
use crate::remote::Remote;
use crate::testing::queue_of;
use crate::{Config, Metrics};

/// Once everything is mended, all has to be well again after so long.
const HEAL_MAX: Duration = Duration::from_secs(60);
const SHARD: ShardId = ShardId(0);

pub(super) struct World {
    run: Run,
    plan: Plan,
    network: Network,
    log: Log,
    ledger: Ledger,
    config: Config,
    image: Image,
    queues: Rc<[Arc<Queue>]>,
    up: RefCell<BTreeMap<BrokerId, Up>>,
    /// Who does not come back.
    absent: Cell<Option<BrokerId>>,
    processes: Cell<u64>,
    clients: Cell<u64>,
    dir: TempDir,
}

/// What a seed decides before anything happens.
#[derive(Debug)]
struct Plan {
    /// The first ones carry the shard.
    brokers: Vec<BrokerId>,
    clients: u64,
    /// Milliseconds of faults, before everything is mended.
    rough_ms: u64,
    /// Milliseconds between faults, about, and at most between two steps of a client.
    fault_every_ms: u64,
    pace_ms: u64,
    /// Largest command of the shard.
    command_bytes_max: usize,
}

/// A connection that is used.
type Using = Pin<Box<dyn Future<Output = ()>>>;

#[derive(Clone)]
struct Up {
    process: Process,
    links: Arc<Links>,
}

impl Plan {
    fn draw(run: &Run) -> Self {
        let brokers = if run.chance(500) { 3 } else { 4 };
        // In a slow run a silence may last until the shard gives up who is silent.
        let slow = if run.chance(50) { 8 } else { 1 };
        Self {
            brokers: (1..=brokers).map(BrokerId).collect(),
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
        let plan = Plan::draw(&run);
        run.note(|| format!("{plan:?}"));
        let delay_max_us = run.one_of(&[1_000, 5_000, 60_000]).unwrap();
        let network = Network::new(run.clone(), plan.brokers.clone(), delay_max_us);
        let ledger = Ledger::new(run.clone());
        let log = Log::new(run.clone(), network.clone(), ledger.clone(), mutation);
        log.begin_with(
            Command::Adopt {
                level: Levels::BUILD.max,
            }
            .encode(),
        );
        let queues: Rc<[_]> = (1..=2).map(|id| queue(id, &run)).collect();
        Self {
            config: Config::default(),
            image: image(&plan.brokers, &queues),
            run,
            plan,
            network,
            log,
            ledger,
            queues,
            up: RefCell::default(),
            absent: Cell::new(None),
            processes: Cell::new(0),
            clients: Cell::new(0),
            dir: memory_directory(),
        }
    }

    pub(super) async fn live(self: Rc<Self>) {
        for broker in &self.plan.brokers {
            self.start(*broker);
        }
        process::spawn(WORLD, self.network.clone().connect());
        process::spawn(WORLD, self.clone().supervise());
        process::spawn(WORLD, self.clone().disturb());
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
            while !self.run.is_broken() && !self.log.is_whole(members) {
                sleep(Duration::from_millis(20)).await;
            }
        };
        if timeout(HEAL_MAX, healed).await.is_err() {
            self.run.broken("[I15] something is stuck".into());
        }
        if !self.run.is_broken() {
            self.ledger.lost();
        }
    }

    /// Nothing goes wrong any more, and everybody is there, but for one member at most. How many of those are.
    fn mend(&self) -> usize {
        let members = &self.plan.brokers[..MEMBERS];
        let absent = self.run.one_of(members).filter(|_| self.run.chance(300));
        self.run.calm();
        self.network.mend_all();
        if let Some(absent) = absent {
            self.kill(absent);
            self.absent.set(Some(absent));
        }
        for broker in &self.plan.brokers {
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

    // === brokers ===

    /// Begins a process, unless there is one.
    fn start(&self, broker: BrokerId) {
        if self.up.borrow().contains_key(&broker) || self.absent.get() == Some(broker) {
            return;
        }
        let number = self.processes.get() + 1;
        self.processes.set(number);
        let process = Process {
            number,
            // Clocks are wrong, and may be set back from one life to the next.
            ahead_ms: self.run.between(0, 4_000).cast_signed(),
        };
        self.run.note(|| format!("{broker} starts as {process:?}"));
        let links = process::within(process, || self.queues_of(broker, process));
        self.up.borrow_mut().insert(broker, Up { process, links });
    }

    /// Everything of a broker that has to do with quorum queues.
    fn queues_of(&self, broker: BrokerId, process: Process) -> Arc<Links> {
        let mesh = Mesh::over(broker, Arc::new(self.network.clone()));
        self.network.join(broker, process, mesh.clone());
        let metadata = Handle::in_memory(broker, self.image.clone());
        let links = Links::new(broker, self.config.clone(), Some(metadata));
        let links = Arc::new(links);
        links.number_sessions_from(process.number << 32);
        let config = raft::Config {
            wal_file_bytes: self.plan.command_bytes_max * 2,
            ..raft::Config::default()
        };
        let groups = Groups::agreeing_by(Arc::new(self.log.clone()), broker, config);
        let dir = self.dir.path().join(broker.to_string());
        let remote = Remote::start(&links, &mesh, groups, Metrics::default(), dir);
        links.set_remote(remote);
        links
    }

    /// The process is gone at once; its files stay.
    fn kill(&self, broker: BrokerId) {
        let Some(Up { process, .. }) = self.up.borrow_mut().remove(&broker) else {
            return;
        };
        self.run.note(|| format!("{broker} is killed"));
        self.log.leave(broker);
        self.network.leave(broker);
        process::end(process);
    }

    fn restart(self: &Rc<Self>, broker: BrokerId, after: Duration) {
        self.kill(broker);
        let world = self.clone();
        process::spawn(WORLD, async move {
            sleep(after).await;
            world.start(broker);
        });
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
        let Some(Up { process, links }) = self.up.borrow().get(&broker).cloned() else {
            return;
        };
        self.clients.set(self.clients.get() + 1);
        let client = Client {
            number: self.clients.get(),
            broker,
        };
        let (run, ledger) = (self.run.clone(), self.ledger.clone());
        let (queues, pace_ms) = (self.queues.clone(), self.plan.pace_ms);
        let (ended, end) = oneshot::channel::<()>();
        process::spawn(process, async move {
            let connection = Connection::open(run, ledger, client, queues, links);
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

    // === what goes wrong ===

    async fn disturb(self: Rc<Self>) {
        let every = self.plan.fault_every_ms;
        loop {
            sleep(self.run.ms(every / 4, every * 2)).await;
            if !self.run.is_rough() {
                return;
            }
            let brokers = &self.plan.brokers;
            let way = [(); 2].map(|()| self.run.one_of(brokers).unwrap());
            let (one, other) = way.into();
            let during = self.run.ms(20, every * 5);
            match self.run.roll(100) {
                0..22 => {
                    self.run.count("killed");
                    self.restart(one, during);
                }
                22..42 => {
                    self.run.count("connections lost");
                    self.run.note(|| format!("{one} loses {other}"));
                    self.network.lose((one, other));
                }
                42..60 => {
                    self.run.count("cut");
                    self.run.note(|| format!("{one} is cut from {other}"));
                    self.network.cut((one, other), during);
                }
                60..70 => {
                    self.run.count("isolated");
                    self.run.note(|| format!("{one} is isolated"));
                    for other in brokers.iter().filter(|other| **other != one) {
                        self.network.cut((one, *other), during);
                        self.network.cut((*other, one), during);
                    }
                }
                _ => self.log.elect(true),
            }
        }
    }
}

// === what is there from the beginning ===

fn queue(id: u64, run: &Run) -> Arc<Queue> {
    let mut arguments = Table::new();
    // Nothing is given up, but by who rejects it.
    arguments.insert("x-delivery-limit".to_owned(), Value::Int(-1));
    if run.chance(300) {
        let reject = Value::String("reject-publish".to_owned());
        arguments.insert("x-overflow".to_owned(), reject);
        arguments.insert("x-max-length".to_owned(), Value::Int(8));
    }
    queue_of(SHARD, id, arguments)
}

fn image(brokers: &[BrokerId], queues: &[Arc<Queue>]) -> Image {
    let mut image = Image::genesis();
    image.level = Level(Levels::BUILD.max);
    image.next_queue_id = queues.len() as u64 + 1;
    let shard = Shard::new(SHARD, brokers[..MEMBERS].to_vec(), brokers[0]);
    image.shards.insert(SHARD, Arc::new(shard));
    let mut vhost = Vhost::clone(&image.vhosts["/"]);
    for queue in queues {
        vhost.queues.insert(queue.name.clone(), queue.clone());
    }
    image.vhosts.insert("/".into(), Arc::new(vhost));
    image
}

/// Where files cost no disk, if there is such a place.
fn memory_directory() -> TempDir {
    let memory = std::path::Path::new("/dev/shm");
    tempfile::tempdir_in(memory)
        .or_else(|_| tempfile::tempdir())
        .unwrap()
}
