//! The assignors. Each is a function from members and topics to one target for each member.

mod racks;
mod range;
mod simple;
#[cfg(test)]
mod tests;
mod uniform;

use std::collections::BTreeMap;

use model::TopicPartition;

use super::{Cluster, Partitions, TopicShape};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Assignor {
    /// Balances the partitions of all topics, moves few, and prefers replicas in the member's rack.
    Uniform,
    /// Gives each member a range of each topic, so that equal partition numbers meet at one member.
    Range,
    /// For share groups: several members share a partition if there are more members than partitions.
    Simple,
}

impl Assignor {
    pub fn name(self) -> &'static str {
        match self {
            Self::Uniform => "uniform",
            Self::Range => "range",
            Self::Simple => "simple",
        }
    }

    /// An entry of `group.consumer.assignors`: a short name, or the name of Kafka's class.
    pub fn parse(text: &str) -> Option<Self> {
        let text = text.trim();
        let class = text.strip_prefix("org.apache.kafka.coordinator.group.assignor.");
        match (text, class) {
            ("uniform", _) | (_, Some("UniformAssignor")) => Some(Self::Uniform),
            ("range", _) | (_, Some("RangeAssignor")) => Some(Self::Range),
            _ => None,
        }
    }

    /// The targets, in the order of the members.
    pub(super) fn assign(self, problem: &Problem<'_>) -> Vec<Partitions> {
        match self {
            Self::Uniform => uniform::assign(problem),
            Self::Range => range::assign(problem),
            Self::Simple => simple::assign(problem),
        }
    }
}

/// Assignors refer to members and topics by their positions here.
pub(super) struct Problem<'a> {
    /// In the order of their ids.
    pub(super) members: Vec<Candidate<'a>>,
    pub(super) topics: Vec<TopicShape>,
    pub(super) cluster: &'a dyn Cluster,
}

pub(super) struct Candidate<'a> {
    pub(super) instance_id: Option<&'a str>,
    pub(super) rack: Option<&'a str>,
    /// Positions of the subscribed topics, ascending.
    pub(super) topics: Vec<usize>,
    pub(super) previous: &'a Partitions,
}

/// A partition, with the position of its topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Slot {
    topic: usize,
    partition: i32,
}

impl Candidate<'_> {
    fn subscribes_to(&self, topic: usize) -> bool {
        self.topics.binary_search(&topic).is_ok()
    }
}

impl Problem<'_> {
    /// The members of each topic.
    fn subscribers(&self) -> Vec<Vec<usize>> {
        let mut subscribers = vec![Vec::new(); self.topics.len()];
        for (position, member) in self.members.iter().enumerate() {
            for topic in &member.topics {
                subscribers[*topic].push(position);
            }
        }
        subscribers
    }

    fn slots(&self, topic: usize) -> impl Iterator<Item = Slot> + use<> {
        (0..self.topics[topic].partitions).map(move |partition| Slot { topic, partition })
    }

    /// For each member, the partitions of its previous target that exist and that it still subscribes to.
    fn previous_slots(&self) -> Vec<Vec<Slot>> {
        let positions: BTreeMap<_, _> = self.topics.iter().map(|t| t.id).zip(0..).collect();
        let of_member = |member: &Candidate<'_>| {
            let valid = member.previous.iter().filter_map(|previous| {
                let (topic, partition) = (*positions.get(&previous.topic)?, previous.partition);
                let shape: &TopicShape = &self.topics[topic];
                let exists = (0..shape.partitions).contains(&partition);
                (exists && member.subscribes_to(topic)).then_some(Slot { topic, partition })
            });
            valid.collect()
        };
        self.members.iter().map(of_member).collect()
    }

    fn partition(&self, slot: Slot) -> TopicPartition {
        TopicPartition {
            topic: self.topics[slot.topic].id,
            partition: slot.partition,
        }
    }
}
