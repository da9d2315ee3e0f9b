//! The replicas, shards and queues of one broker, and those that would be lost with its disk.

use std::sync::Arc;

use model::BrokerId;

use crate::metadata::command::Command;
use crate::metadata::image::{Image, Partition, Queue, QueueKind};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Holdings {
    pub partitions: usize,
    pub shards: usize,
    /// Durable classic queues.
    pub queues: usize,
}

impl Holdings {
    /// Includes what is moving to the broker or from it.
    pub fn of(image: &Image, id: BrokerId) -> Self {
        let partitions = image.topics.values().flat_map(|topic| &topic.partitions);
        let holds =
            |(queue, home): &(&Arc<Queue>, BrokerId)| *home == id || queue.moving_to == Some(id);
        Self {
            partitions: partitions.filter(|p| p.replicas.contains(&id)).count(),
            shards: (image.shards.values().filter(|s| s.is_carried_by(id))).count(),
            queues: movable_queues(image).filter(holds).count(),
        }
    }

    pub fn is_empty(self) -> bool {
        self == Self::default()
    }
}

/// The durable classic queues that belong to no connection, each with its home.
pub fn movable_queues(image: &Image) -> impl Iterator<Item = (&Arc<Queue>, BrokerId)> {
    let queues = image.vhosts.values().flat_map(|v| v.queues.values());
    queues.filter_map(|queue| match queue.kind {
        QueueKind::Classic { home } if queue.durable && queue.exclusive.is_none() => {
            Some((queue, home))
        }
        _ => None,
    })
}

/// The command that moves one of the [`movable_queues`], or with `None` cancels its move.
pub fn move_queue(queue: &Queue, to: Option<BrokerId>) -> Command {
    Command::MoveQueue {
        vhost: queue.vhost.to_string(),
        name: queue.name.to_string(),
        id: queue.id,
        to,
    }
}

/// Names everything of which no active broker other than `id` is known to hold all acknowledged data.
pub fn irreplaceable(image: &Image, voters: &[BrokerId], id: BrokerId) -> Vec<String> {
    let is_other = |member: &&BrokerId| **member != id && image.is_active(**member);
    let depends = |members: &[BrokerId], behind: &[BrokerId]| {
        let others = members
            .iter()
            .filter(|m| is_other(m) && !behind.contains(m));
        members.contains(&id) && others.count() <= members.len() / 2
    };
    let only_copy = |p: &Partition| {
        p.replicas.contains(&id) && !p.emptied.contains(&id) && !p.isr.iter().any(|m| is_other(&m))
    };
    let mut names = Vec::new();
    if depends(voters, &[]) {
        names.push("the metadata".to_owned());
    }
    for topic in image.topics.values() {
        let numbered = topic.partitions.iter().enumerate();
        let alone = numbered.filter(|(_, partition)| only_copy(partition));
        names.extend(alone.map(|(number, _)| format!("partition {}-{number}", topic.name)));
    }
    for shard in image.shards.values() {
        if depends(&shard.members, &shard.behind) || depends(&shard.target(), &shard.behind) {
            names.push(format!("shard {}", shard.id));
        }
    }
    for (queue, _) in movable_queues(image).filter(|(_, home)| *home == id) {
        names.push(format!("queue {} in vhost {}", queue.name, queue.vhost));
    }
    names
}
