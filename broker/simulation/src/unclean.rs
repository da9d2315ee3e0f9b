//! The last act of a tiered run: one broker gets an empty disk and is elected while all others stand still.
//!
//! The store's records must survive that, and the retries of their batches must be recognised. The store may be down meanwhile.

use machine::metadata::command::Command;
use model::TopicPartition;

use crate::node::Place;
use crate::quorum::place;
use crate::world::World;

/// Longer than a broker with a new disk needs to be let in.
const OUTAGE_US: u64 = 5_000_000;

impl World {
    /// If its roster is slow, the replica learns of its tier and of its election from one image.
    pub(crate) fn elect_empty_disk(&mut self) {
        let partitions = self.partitions();
        let n = place(self.state_of(partitions[0]).replicas[0]);
        self.consumers.clear();
        for node in &mut self.nodes {
            node.paused_until_us = u64::MAX;
        }
        self.replace_disk(n);
        self.slow_roster = self.plan.dice.chance(500).then_some(n);
        let is_store_down = self.plan.dice.chance(600);
        if is_store_down {
            self.store.back_at_us = u64::MAX;
        }
        self.pass_until(self.now_us + OUTAGE_US);
        let places = partitions.iter().map(|at| (at.topic, at.partition));
        self.command(Command::ElectUnclean {
            partitions: places.collect(),
        });
        if self.state_of(partitions[0]).leader == Some(self.nodes[n].broker()) {
            self.count("empty disk elected");
        }
        for partition in &partitions {
            let tier = self.quorum.image().archive.tier(*partition);
            let stored = tier.map(|tier| tier.end()).unwrap_or_default();
            self.ledger.forget(*partition, stored);
        }
        self.lose_last_answers();
        self.pass_until(self.now_us + OUTAGE_US / 10);
        if self.slow_roster.take().is_some() && self.nodes[n].place == Place::Serving {
            self.assign_changed(n);
            self.pass_until(self.now_us + OUTAGE_US / 10);
        }
        self.mend_all();
        if is_store_down {
            self.write_during_outage(partitions[0]);
            self.pass_until(self.now_us + 2 * OUTAGE_US);
            self.store.back_at_us = self.now_us;
        }
        self.heal_until(Self::has_answered_producers);
        if self.ledger.violation().is_none() {
            self.compare();
        }
    }

    /// A new producer does not wait for the store, unless the leader needs a refill or the metadata have no bound.
    fn write_during_outage(&mut self, partition: TopicPartition) {
        let archive = &self.quorum.image().archive;
        let (tier, bound) = (
            archive.tier(partition),
            archive.tiered_producers.get(&partition),
        );
        let is_served = tier.zip(bound).is_some_and(|(tier, bound)| {
            tier.needed_from() == tier.end() && bound.end >= tier.end()
        });
        if is_served {
            self.count("new producer during an outage");
            let index = self.add_producer(partition);
            let is_answered = |world: &Self| world.producers[index].is_answered();
            self.wait_until("a new producer is not answered", is_answered);
        }
    }
}
