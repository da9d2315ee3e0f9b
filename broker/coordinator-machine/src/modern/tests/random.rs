//! Consumers of both protocols join, leave, crash and restart while the coordinator fails over and topics grow.
//!
//! No partition may ever have two readers. Once the disturbances end, the group must become stable with every partition
//! assigned. Each fail-over checks that the log restores the group.

use super::clients::{Client, all_partitions};
use super::*;

const SEEDS: u64 = 100;
const ROUNDS: usize = 120;
const CLIENTS_MAX: usize = 10;
const SUBSCRIPTIONS: [&str; 4] = ["t u", "t u", "t", "u v"];

struct Run {
    seed: u64,
    dice: Dice,
    world: World,
    clients: Vec<Client>,
    last_id: usize,
    /// Out of 4 new clients.
    classic_share: usize,
    kind: Option<GroupKind>,
    migrations: [usize; 2],
}

impl Run {
    fn new(seed: u64) -> Self {
        let mut dice = Dice::new(seed);
        let mut world = World::new(|config| {
            config.modern.migration.downgrade = dice.below(4) > 0;
            config.modern.assignors.rotate_left(dice.below(2));
        });
        world.cluster.assignment_interval_ms = [0, 1_000][dice.below(2)];
        world.cluster.replicas = 1 + dice.below(2);
        let classic_share = dice.below(4);
        Self {
            seed,
            dice,
            world,
            clients: Vec::new(),
            last_id: 0,
            classic_share,
            kind: None,
            migrations: [0; 2],
        }
    }

    fn start_client(&mut self, instance: Option<Arc<str>>) {
        self.last_id += 1;
        let (id, dice) = (format!("m{}", self.last_id), &mut self.dice);
        if instance.is_none() && dice.below(4) < self.classic_share {
            return self.clients.push(Client::classic(id));
        }
        let instance = instance.or_else(|| (dice.below(4) == 0).then(|| id.as_str().into()));
        let (topics, rack) = (SUBSCRIPTIONS[dice.below(4)], RACKS.get(dice.below(4)));
        self.clients
            .push(Client::consumer(id, instance, topics, rack.copied()));
    }

    fn stop_client(&mut self, is_crash: bool) {
        if self.clients.is_empty() {
            return;
        }
        let client = self
            .clients
            .swap_remove(self.dice.below(self.clients.len()));
        let instance = client.instance.clone();
        if !is_crash {
            client.leave(&mut self.world);
        }
        if instance.is_some() && self.dice.below(2) == 0 {
            self.start_client(instance);
        }
    }

    fn disturb(&mut self) {
        let has_room = self.clients.len() < CLIENTS_MAX;
        match self.dice.below(40) {
            0..6 if has_room => self.start_client(None),
            6 if has_room => (0..CLIENTS_MAX).for_each(|_| self.start_client(None)),
            7..12 => self.stop_client(false),
            12 => (0..CLIENTS_MAX).for_each(|_| self.stop_client(false)),
            13 => self.stop_client(true),
            14 => self.world.compact(),
            15 | 16 => {
                self.world.fail_over();
                self.clients.iter_mut().for_each(Client::disconnect);
            }
            17 => {
                let name = ["t", "u", "v"][self.dice.below(3)];
                let cluster = &mut self.world.cluster;
                cluster.set(name, cluster.topic(name).map_or(1, |t| t.partitions + 1));
                self.clients
                    .iter_mut()
                    .for_each(Client::notice_new_partitions);
            }
            18 => {
                if let Some(client) = self.clients.iter_mut().find(|c| !c.is_classic()) {
                    client.topics = SUBSCRIPTIONS[self.dice.below(4)];
                }
            }
            _ => {}
        }
        self.check();
    }

    fn round(&mut self, is_troubled: bool, ms: i32) {
        for at in 0..self.clients.len() {
            if !is_troubled || self.dice.below(3) > 0 {
                self.clients[at].act(&mut self.world, &mut self.dice, is_troubled);
                self.check();
            }
        }
        self.world.pass(ms);
        self.check();
    }

    fn check(&mut self) {
        for client in &mut self.clients {
            client.receive(&mut self.world);
        }
        let mut read = Partitions::new();
        for partition in self.clients.iter().flat_map(|client| &client.owned) {
            assert!(
                read.insert(*partition),
                "seed {}: {partition:?} has two readers",
                self.seed
            );
        }
        let kind = self.world.state.kind("g");
        if self.kind.is_some() && kind != self.kind && !read.is_empty() {
            self.migrations[usize::from(kind == Some(GroupKind::Classic))] += 1;
        }
        self.kind = kind;
    }

    fn check_convergence(&mut self) {
        // Longer than the sessions of crashed members, also after one of them has delayed a classic rebalance.
        for _ in 0..100 {
            self.round(false, 1_000);
        }
        let state = if self.clients.is_empty() {
            "Empty"
        } else {
            "Stable"
        };
        let (listed, seed) = (self.world.listed(), self.seed);
        assert!(
            listed.ends_with(&format!("{state} {}", self.clients.len())),
            "seed {seed}: {listed}"
        );
        let (mut wanted, mut read) = (Partitions::new(), Partitions::new());
        for client in &self.clients {
            let subscribed = all_partitions(&self.world.cluster, client.topics);
            assert!(client.owned.is_subset(&subscribed), "seed {seed}");
            wanted.extend(subscribed);
            read.extend(&client.owned);
        }
        assert_eq!(read, wanted, "seed {seed}");
        let written = self.world.log.len();
        self.round(false, 1_000);
        assert_eq!(
            self.world.log.len(),
            written,
            "seed {seed}: a stable group writes"
        );
    }
}

#[test]
fn no_seed_gives_a_partition_two_readers_or_keeps_the_group_from_converging() {
    let seeds = seeded::seeds(SEEDS);
    let (mut upgrades, mut downgrades) = (0, 0);
    for seed in seeds.clone() {
        let mut run = Run::new(seed);
        for _ in 0..ROUNDS {
            run.disturb();
            run.round(true, 300);
        }
        run.check_convergence();
        run.world.fail_over();
        upgrades += run.migrations[0];
        downgrades += run.migrations[1];
    }
    assert!(
        seeds.end - seeds.start < SEEDS || upgrades > 10 && downgrades > 10,
        "{upgrades} and {downgrades} live migrations"
    );
}
