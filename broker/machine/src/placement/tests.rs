//! Plans are carried out on a real image, by the commands that the controller would submit.

mod outages;
mod properties;
mod requests;

use model::{BrokerId, TopicId, TopicPartition};
use uuid::Uuid;

use super::plan::{Plan, Scope, Sizes};
use super::upkeep;
use crate::metadata::command::{Assignment, Command, Refusal, Reply};
use crate::metadata::feature::{Level, Levels};
use crate::metadata::image::{ConfigResource, Image, Partition};
use crate::metadata::rebalance::Request;
use crate::value::Table;

#[derive(Clone, Debug)]
struct Cluster {
    image: Image,
    sizes: Sizes,
    now_ms: i64,
}

impl Cluster {
    /// One broker for each letter, in the zone of that name.
    fn new(zones: &str) -> Self {
        let mut cluster = Self {
            image: Image::genesis(),
            sizes: Sizes::new(),
            now_ms: 0,
        };
        cluster.image.level = Level(9);
        cluster.grow(zones);
        cluster
    }

    fn grow(&mut self, zones: &str) {
        for zone in zones.chars() {
            let id = BrokerId(self.image.brokers.len() as i32);
            self.done(Command::RegisterBroker {
                id,
                incarnation: Uuid::from_u128(1),
                rack: Some(zone.to_string()),
                endpoints: Vec::new(),
                previous_epoch: None,
                last_life: None,
                levels: Levels::BUILD,
            });
            self.set_up(id.0, true);
        }
    }

    fn apply(&mut self, command: Command) -> Result<(), Refusal> {
        self.image.admits(&command)?;
        match self.image.apply(command, self.now_ms, self.image.index + 1) {
            Reply::Refused(refusal) => Err(refusal),
            _ => Ok(()),
        }
    }

    #[track_caller]
    fn done(&mut self, command: Command) {
        self.apply(command).unwrap();
    }

    fn request(&mut self, request: Request) -> Result<(), String> {
        let applied = self.apply(Command::Rebalance(request));
        applied.map_err(|refusal| refusal.to_string())
    }

    fn cordon(&mut self, ids: &[i32]) -> Result<(), String> {
        self.request(Request::Cordon {
            brokers: brokers(ids),
        })
    }

    fn set_up(&mut self, id: i32, is_up: bool) {
        let (id, epoch) = (BrokerId(id), self.image.brokers[&BrokerId(id)].epoch);
        self.done(match is_up {
            true => Command::UnfenceBroker { id, epoch },
            false => Command::FenceBroker { id, epoch },
        });
    }

    fn create(
        &mut self,
        name: &str,
        assignment: Assignment,
        configs: &[(&str, &str)],
    ) -> Result<TopicId, String> {
        let id = TopicId(Uuid::from_u128(self.image.index.into()));
        let configs = configs
            .iter()
            .map(|(k, v)| ((*k).to_owned(), (*v).to_owned()));
        let (name, configs) = (name.to_owned(), configs.collect());
        let created = self.apply(Command::CreateTopic {
            name,
            id,
            assignment,
            configs,
        });
        created.map(|()| id).map_err(|refusal| refusal.to_string())
    }

    fn topic(&mut self, name: &str, partitions: i32, replication_factor: i16) -> TopicId {
        self.create(name, spread(partitions, replication_factor), &[])
            .unwrap()
    }

    fn configure(&mut self, topic: &str, key: &str, value: &str) -> Result<(), String> {
        let altered = self.apply(Command::AlterConfigs {
            resource: ConfigResource::Topic(topic.into()),
            changes: vec![(key.to_owned(), Some(value.to_owned()))],
        });
        altered.map_err(|refusal| refusal.to_string())
    }

    fn queue(&mut self, name: &str, quorum: bool, home: i32) {
        self.done(Command::DeclareQueue {
            vhost: "/".to_owned(),
            name: name.to_owned(),
            quorum,
            home: BrokerId(home),
            durable: true,
            auto_delete: false,
            exclusive: None,
            arguments: Table::new(),
        });
    }

    fn partitions(&self) -> Vec<(TopicPartition, Partition)> {
        let mut all = Vec::new();
        for topic in self.image.topics.values() {
            for (partition, state) in (0..).zip(&topic.partitions) {
                let topic = topic.id;
                all.push((TopicPartition { topic, partition }, Partition::clone(state)));
            }
        }
        all
    }

    fn plan(&self, scope: Scope) -> Plan {
        Plan::new(&self.image, &self.sizes, scope)
    }

    /// Starts at most `moves_max` partition moves, a shard move and some queue moves.
    fn start(&mut self, plan: &mut Plan, moves_max: usize) {
        for command in upkeep::start(&self.image, plan, moves_max) {
            self.done(command);
        }
    }

    /// Lets the active replicas, members and homes catch up, and follows up once.
    fn catch_up(&mut self) {
        for (id, state) in self.partitions() {
            let mut isr = state.replicas.clone();
            isr.retain(|id| self.image.is_active(*id));
            if let Some(leader) = state.leader.filter(|_| isr != state.isr) {
                self.done(Command::AlterPartition {
                    topic: id.topic,
                    partition: id.partition,
                    leader,
                    leader_epoch: state.leader_epoch,
                    partition_epoch: state.partition_epoch,
                    isr,
                });
            }
        }
        for (shard, state) in self.image.shards.clone() {
            self.done(Command::EndShardChange {
                shard,
                epoch: state.epoch,
            });
        }
        for (_, queue) in self.image.vhosts["/"].queues.clone() {
            if queue.moving_to.is_some() {
                self.done(crate::metadata::topology::moving::end_command(&queue, true));
            }
        }
        for command in upkeep::follow_up(&self.image, &|_| false) {
            self.done(command);
        }
    }

    /// Carries out one plan, whole, and returns it.
    fn carry_out(&mut self, scope: Scope) -> Plan {
        if scope == Scope::Balance {
            self.request(Request::Start { id: None }).unwrap();
        }
        let plan = self.plan(scope);
        let mut left = plan.clone();
        for _ in 0..1000 {
            self.start(&mut left, usize::MAX);
            self.catch_up();
            if left.is_empty() && upkeep::moving(&self.image) == 0 {
                return plan;
            }
        }
        panic!("moves do not end: {:?}", self.image.rebalance);
    }

    /// For each broker that accepts replicas, the sum of `weight` over its replicas. It is given the position of a
    /// replica and the size of its partition.
    fn load(&self, weight: impl Fn(usize, u64) -> u64) -> Vec<u64> {
        let partitions = self.partitions();
        let of = |broker| {
            let held = partitions.iter().filter_map(|(id, state)| {
                let position = state.replicas.iter().position(|id| *id == broker)?;
                Some(weight(position, self.sizes.get(id).copied().unwrap_or(0)))
            });
            held.sum()
        };
        self.image.accepting().map(of).collect()
    }

    fn counts(&self) -> Vec<u64> {
        self.load(|_, _| 1)
    }

    /// The zones of `replicas`, sorted, such as `aab`.
    fn zones(&self, replicas: &[BrokerId]) -> String {
        let mut zones: Vec<&str> = replicas.iter().map(|id| self.image.zone(*id)).collect();
        zones.sort_unstable();
        zones.concat()
    }
}

fn spread(partitions: i32, replication_factor: i16) -> Assignment {
    Assignment::Spread {
        partitions,
        replication_factor,
    }
}

fn brokers(ids: &[i32]) -> Vec<BrokerId> {
    ids.iter().copied().map(BrokerId).collect()
}
