//! The lives of the brokers: a start from the volume, a kill, a power loss.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use broker_partition::Roster;
use broker_partition::leaders::Leaders;
use broker_peer::Mesh;
use broker_raft::{self as raft, Group, Groups};
use broker_runtime::clock::sleep;
use broker_runtime::process::{self, Process, WORLD};
use durable::simulated::{Draw, Remains};
use model::BrokerId;

use super::replication;
use super::topology::SHARD;
use super::world::World;
use crate::{Config, Metrics, Parts, Queues};

/// A broker that runs.
#[derive(Clone)]
pub(super) struct Up {
    pub(super) process: Process,
    pub(super) queues: Queues,
    pub(super) groups: Groups,
}

impl Up {
    pub(super) fn group(&self) -> Option<Group> {
        self.queues.links.shards()?.group(SHARD)
    }
}

impl World {
    /// Begins a process, unless there is one.
    pub(super) fn start(&self, broker: BrokerId) {
        if self.up.borrow().contains_key(&broker) || self.absent.get() == Some(broker) {
            return;
        }
        if let Some(remains) = self.remains.borrow_mut().remove(&broker) {
            self.volumes[&broker].restore(remains).unwrap();
        }
        let number = self.processes.get() + 1;
        self.processes.set(number);
        let process = Process {
            number,
            // Clocks are wrong, and may be set back from one life to the next.
            ahead_ms: self.run.between(0, 4_000).cast_signed(),
        };
        self.run.note(|| format!("{broker} starts as {process:?}"));
        match process::within(process, || self.open(broker, process)) {
            Ok(up) => drop(self.up.borrow_mut().insert(broker, up)),
            Err(error) => self
                .run
                .broken(format!("[I14] {broker} cannot start: {error}")),
        }
    }

    fn open(&self, broker: BrokerId, process: Process) -> std::io::Result<Up> {
        let mesh = Mesh::over(broker, Arc::new(self.network.clone()));
        self.network.join(broker, process, mesh.clone());
        let (metadata, following) = self.topology.follow(broker);
        process::adopt(following);
        let dir = self.dir.path().join(broker.to_string());
        let config = raft::Config {
            wal_file_bytes: self.plan.command_bytes_max * 2,
            entry_bytes_max: self.plan.command_bytes_max / 2,
            ..raft::Config::default()
        };
        let groups = if self.plan.runs_raft {
            Groups::open(&dir.join("raft"), config, mesh.clone(), ())?
        } else {
            Groups::agreeing_by(Arc::new(self.log.clone()), broker, config)
        };
        let queues = Queues::start(Parts {
            config: Config {
                drivers: 1,
                ..self.config.clone()
            },
            dir,
            opened_after: commitlog::Shutdown::Unclean,
            metadata: metadata.clone(),
            mesh: mesh.clone(),
            groups: groups.clone(),
            metrics: Metrics::default(),
        })?;
        queues.links.number_sessions_from(process.number << 32);
        queues.start_streams(Leaders::start(metadata, Roster::default(), mesh));
        let up = Up {
            process,
            queues,
            groups,
        };
        if self.plan.runs_raft {
            self.watch_raft(broker, &up);
        }
        Ok(up)
    }

    fn watch_raft(&self, broker: BrokerId, up: &Up) {
        let (replication, run, member) = (self.replication.clone(), self.run.clone(), up.clone());
        let observer = &up.queues.links.observer;
        observer.get_or_init(|| Box::new(move |entry| replication.observe(broker, entry)));
        process::adopt(replication::shorten_log(run.clone(), move || {
            member.group()
        }));
        let mut halted = up.groups.halted();
        process::adopt(async move {
            if let Ok(why) = halted.wait_for(Option::is_some).await {
                run.broken(format!("[I14] {broker} stops: {:?}", *why));
            }
        });
    }

    /// The process is gone at once. Its files stay, unless the power has failed during one of its syncs.
    pub(super) fn kill(&self, broker: BrokerId) {
        let Some(up) = self.up.borrow_mut().remove(&broker) else {
            return;
        };
        self.run.note(|| format!("{broker} is killed"));
        self.volumes[&broker].cancel_loss();
        if let Some(remains) = self.volumes[&broker].take_struck() {
            self.run.count("power lost during a sync");
            self.remains.borrow_mut().insert(broker, remains);
        }
        self.log.leave(broker);
        self.network.leave(broker);
        process::end(up.process);
        up.queues.links.shards().unwrap().abandon();
    }

    pub(super) fn restart(self: &Rc<Self>, broker: BrokerId, after: Duration) {
        self.kill(broker);
        let world = self.clone();
        process::spawn(WORLD, async move {
            sleep(after).await;
            world.start(broker);
        });
    }

    /// Also hits a broker that is down, and has left unsynced writes.
    pub(super) fn cut_power(self: &Rc<Self>, broker: BrokerId, during: Duration) {
        self.run.note(|| format!("{broker} loses power"));
        self.restart(broker, during);
        let remains = || -> Remains { self.volumes[&broker].remains(&mut self.draw()).unwrap() };
        self.remains
            .borrow_mut()
            .entry(broker)
            .or_insert_with(remains);
    }

    /// The power fails just before one of the broker's next syncs.
    pub(super) fn cut_power_at_sync(self: &Rc<Self>, broker: BrokerId, during: Duration) {
        let Some(process) = self.up.borrow().get(&broker).map(|up| up.process) else {
            return;
        };
        let world = self.clone();
        self.volumes[&broker].lose_power_after(self.run.roll(6), self.draw(), move || {
            process::end(process);
            // The sync may hold locks that a kill needs.
            process::spawn(WORLD, async move { world.restart(broker, during) });
        });
    }

    /// Separate dice, because the number of draws depends on files that have random names.
    fn draw(&self) -> Draw {
        let mut dice = broker_runtime::dice::Dice(self.run.roll(u64::MAX) | 1);
        Box::new(move |sides| dice.below(sides))
    }
}
