//! A paused group keeps its members and gives them no partitions. They commit as they do in any rebalance.
//!
//! A classic group stores [`WITHHELD`] in place of the leader's assignments, so a new coordinator knows that it has to
//! rebalance when the pause ends. The other groups see a cluster without topics.

use bytes::Bytes;
use model::{TopicId, TopicPartition};

use super::draft::Draft;
use super::membership::Phase;
use super::{Cluster, GroupId, GroupKind, MemberId, Timing, TopicShape};

/// An assignment of the consumer protocol without partitions and user data, and a suffix that no client gets.
const WITHHELD: &[u8] = b"\0\0\0\0\0\0\xff\xff\xff\xffpaused";
const EMPTY_BYTES: usize = 10;
/// The assignor of Kafka Streams fails on an assignment without its own user data.
const STREAMS: &str = "stream";

pub(super) struct WithoutTopics<'a>(pub(super) &'a dyn Cluster);

/// A stored assignment as clients see it.
pub(super) fn shown(assignment: &Bytes) -> Bytes {
    if assignment == WITHHELD {
        assignment.slice(..EMPTY_BYTES)
    } else {
        assignment.clone()
    }
}

impl Draft<'_> {
    /// The assignment that replaces the leader's.
    pub(super) fn withheld(&self) -> Option<Bytes> {
        let can_pause = self.group.is_consumer() && self.group.protocol.as_deref() != Some(STREAMS);
        (self.is_paused && can_pause).then_some(Bytes::from_static(WITHHELD))
    }

    /// Starts a rebalance if the pause has begun or ended since the member got its assignment.
    pub(super) fn follow_pause(&mut self, id: &MemberId) {
        let was_paused = self
            .group
            .members
            .get(id)
            .is_some_and(|member| member.assignment == WITHHELD);
        if matches!(self.group.phase, Phase::Stable { .. })
            && was_paused != self.withheld().is_some()
        {
            self.rebalance();
        }
    }
}

impl Cluster for WithoutTopics<'_> {
    fn version(&self) -> u64 {
        self.0.version()
    }

    fn topic(&self, _: &str) -> Option<TopicShape> {
        None
    }

    fn topic_name(&self, id: TopicId) -> Option<&str> {
        self.0.topic_name(id)
    }

    fn racks(&self, partition: TopicPartition) -> Vec<&str> {
        self.0.racks(partition)
    }

    fn timing(&self, kind: GroupKind, group: &GroupId) -> Timing {
        self.0.timing(kind, group)
    }

    fn is_paused(&self, _: &GroupId) -> bool {
        true
    }
}
