//! Each replica applies the topic's retention to its own log.
//!
//! Check: retention deletes only committed records, and leaves the topic's size [I1].

use machine::replica::needs::{Cleaning, Room};
use model::{Offset, TopicPartition};

use crate::event::NodeId;
use crate::node::Node;
use crate::world::World;

impl World {
    pub(crate) fn sweep(&mut self, n: NodeId, partition: TopicPartition, now_ms: i64) {
        self.note_committed(n, partition);
        let unheard = self.first_unheard(partition);
        let local = &mut self.nodes[n].hosted.get_mut(&partition).unwrap().local;
        let before = local.log().start_offset();
        let limit = local.needs(Room::Enough).limit(Cleaning::Retention);
        local.sweep_below(limit.min(unheard), now_ms, now_ms, 0);
        let (start, left_bytes) = (local.log().start_offset(), local.reader().size_bytes());
        if start == before {
            return;
        }
        self.note(|| format!("{n} retains {partition} from {start} on"));
        let committed = self.ledger.committed_upto(partition).unwrap_or(start);
        if start > committed || self.plan.retention_bytes.is_none_or(|min| left_bytes < min) {
            self.ledger.broken(format!(
                "[I1] retention on node {n} leaves {left_bytes} bytes of {partition} from {start} on; {committed} is committed"
            ));
        }
        self.ledger.deleted_before(partition, start);
        let is_overtaken = |node: &Node| {
            let hosted = node.hosted.get(&partition);
            hosted.is_some_and(|hosted| hosted.local.log().end_offset() < start)
        };
        if self.nodes.iter().any(is_overtaken) {
            self.count("replica overtaken by retention");
        }
    }

    /// After a crash, a replica does not recognise the retry of a deleted batch, as in Kafka. So no record is deleted
    /// before its idempotent producer has the answer.
    pub(crate) fn first_unheard(&self, partition: TopicPartition) -> Offset {
        let producers = self.producers.iter().enumerate();
        let own = producers.filter(|(_, p)| p.idempotent && p.partition == partition);
        let heard = own.map(|(index, _)| self.ledger.heard_upto(partition, index));
        heard.min().unwrap_or(Offset(i64::MAX))
    }
}
