//! Lets each replica of a whole topic lead in turn.

use std::rc::Rc;

use super::{Client, Partition, topic};
use crate::cluster::Cluster;

/// Each partition has so many replicas.
pub(crate) const TURNS: usize = 3;

pub(crate) struct Rotation {
    cluster: Rc<Cluster>,
    replicas: Vec<(Partition, Vec<i32>)>,
}

impl Rotation {
    pub(crate) async fn of(cluster: &Rc<Cluster>, name: &str) -> Self {
        let mut replicas = Vec::new();
        for described in Client::new(cluster, "reader")
            .describe(name)
            .await
            .partitions
        {
            let partition = Partition {
                topic: name.into(),
                index: described.partition_index,
            };
            let brokers = topic::replicas(cluster, &partition).await;
            replicas.push((partition, brokers));
        }
        let cluster = Rc::clone(cluster);
        Self { cluster, replicas }
    }

    pub(crate) fn partitions(&self) -> impl Iterator<Item = &Partition> {
        self.replicas.iter().map(|(partition, _)| partition)
    }

    pub(crate) async fn turn(&self, turn: usize) {
        for (partition, brokers) in &self.replicas {
            let leader = brokers[turn % brokers.len()];
            topic::make_leader(&self.cluster, partition, brokers, leader).await;
        }
    }
}
