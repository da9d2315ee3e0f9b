//! Leader elections that an administrator asks for: where they are needed, and where they can be held.

use model::{BrokerId, TopicId};

use super::command::Command;
use super::image::{Image, Partition};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Election {
    /// Where the preferred replica does not lead; loses nothing.
    Preferred,
    /// Where nobody leads: whoever asks gives up what the new leader lacks.
    Unclean,
}

impl Election {
    pub fn command(self, partitions: Vec<(TopicId, i32)>) -> Command {
        match self {
            Self::Preferred => Command::ElectPreferred {
                partitions: Some(partitions),
            },
            Self::Unclean => Command::ElectUnclean { partitions },
        }
    }

    pub fn is_done(self, partition: &Partition) -> bool {
        match self {
            Self::Preferred => {
                partition.leader.is_some()
                    && partition.leader == partition.replicas.first().copied()
            }
            Self::Unclean => partition.leader.is_some(),
        }
    }

    pub fn is_possible(self, image: &Image, partition: &Partition) -> bool {
        let reachable = |id: &BrokerId| image.brokers.get(id).is_some_and(|broker| !broker.fenced);
        match self {
            Self::Preferred => partition
                .replicas
                .first()
                .is_some_and(|id| partition.isr.contains(id) && reachable(id)),
            Self::Unclean => partition.replicas.iter().any(reachable),
        }
    }
}
