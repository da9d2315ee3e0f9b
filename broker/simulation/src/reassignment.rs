//! An administrator moves partitions and cancels moves. Brokers remove the replicas that have left them.

use machine::metadata::command::{Command, Reassignment, Reply};
use model::{BrokerId, TopicPartition};

use crate::event::{Event, NodeId, Wound};
use crate::node::Node;
use crate::quorum::place;
use crate::world::World;

impl World {
    pub(crate) fn reassign(&mut self) {
        if !self.is_rough() {
            return;
        }
        let after = self.plan.dice.between(100_000, 2_000_000);
        self.later(after, Event::Reassign);
        if !self.is_quiet() {
            let partitions = self.partitions();
            let partition = self.plan.dice.one_of(&partitions).unwrap();
            let target = self.plan.dice.chance(800).then(|| self.draw_replicas());
            self.submit_move(partition, target);
        }
    }

    /// A new replica copies a log that has been compacted without any fault.
    pub(crate) fn replace_follower(&mut self) {
        let partition = self.partitions()[0];
        let mut target = self.state_of(partition).replicas.clone();
        let mut brokers = self.nodes.iter().map(Node::broker);
        target[2] = brokers.find(|broker| !target.contains(broker)).unwrap();
        self.submit_move(partition, Some(target));
    }

    /// The leader learns of this move last. No fault follows, so no new session repeats a report that it has missed.
    pub(crate) fn move_idle_partition(&mut self) {
        let (idle, target) = (self.partitions().pop().unwrap(), self.draw_replicas());
        let leader = place(self.state_of(idle).leader.unwrap());
        self.cut_from_quorum.push(leader);
        self.later(250_000, Event::Mend(Wound::Quorum(leader)));
        self.submit_move(idle, Some(target));
    }

    fn draw_replicas(&mut self) -> Vec<BrokerId> {
        let mut brokers: Vec<_> = self.nodes.iter().map(Node::broker).collect();
        let draw = |_| brokers.swap_remove(self.plan.dice.index(brokers.len()));
        (0..3).map(draw).collect()
    }

    fn submit_move(&mut self, moved: TopicPartition, replicas: Option<Vec<BrokerId>>) {
        let kind = if replicas.is_some() {
            "move"
        } else {
            "move cancelled"
        };
        let reply = self.command(Command::ReassignPartitions {
            partitions: vec![Reassignment {
                topic: moved.topic,
                partition: moved.partition,
                replicas,
            }],
            allow_factor_change: false,
        });
        if reply == Reply::Reassigned(vec![None]) {
            self.count(kind);
        }
    }

    /// The removal is not synced, so a power loss may bring the files back.
    pub(crate) fn remove_replica(&mut self, n: NodeId, partition: TopicPartition) {
        if let Some(hosted) = self.nodes[n].hosted.remove(&partition) {
            self.note(|| format!("{n} removes {partition}"));
            self.count("replica removed");
            if let Some(leader) = hosted.following {
                self.unfollow(n, leader, partition);
            }
            hosted.local.log().abandon();
        }
        self.nodes[n].watermarks.forget(partition);
        let directory = self.nodes[n].log_directory(partition);
        if directory.exists() {
            std::fs::remove_dir_all(directory).unwrap();
        }
    }
}
