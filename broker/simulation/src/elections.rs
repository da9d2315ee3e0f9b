//! The controller's work at level 10: it fences ended lives together, and elects by the replicas' logs.

use machine::metadata::command::Command;
use machine::metadata::longest::{self, LogEnd, Logs};
use machine::metadata::recovery::Request;
use machine::metadata::restarted::{Kept, LastLife};
use model::TopicPartition;

use crate::event::NodeId;
use crate::node::Node;
use crate::plan::Promise;
use crate::world::World;

impl Node {
    pub(crate) fn begin_life(&mut self, epoch: i64) {
        let kept = Kept::All;
        self.last_life = Some(LastLife { epoch, kept });
    }

    pub(crate) fn lose_page_cache(&mut self) {
        if let Some(life) = &mut self.last_life {
            life.kept = Kept::Synced;
        }
    }
}

impl World {
    pub(crate) fn choose_level(&mut self) {
        if self.plan.compares_logs {
            let registrations = self.quorum.image().registrations();
            self.command(Command::FinalizeLevel {
                level: self.plan.level,
                registrations,
            });
            let min = self.plan.in_sync_min;
            self.command(Command::AdoptInSyncDefault { min });
        }
    }

    pub(crate) fn topic_configs(&self) -> Vec<(String, String)> {
        let is_synced = self.plan.compares_logs && self.plan.promise == Promise::Synced;
        Vec::from_iter(is_synced.then(|| ("flush.messages".to_owned(), "1".to_owned())))
    }

    /// Whether the node may register now.
    pub(crate) fn await_fences(&mut self, n: NodeId) -> bool {
        let is_cut_off = self.plan.compares_logs && self.is_cut_from_quorum(n);
        if self.plan.compares_logs && !is_cut_off {
            self.fence_ended(n);
        }
        !is_cut_off
    }

    pub(crate) fn fence_ended(&mut self, suspect: NodeId) {
        let ended = self
            .nodes
            .iter()
            .filter(|node| node.id == suspect || node.epoch().is_none());
        let brokers = ended.filter_map(|node| self.quorum.image().brokers.get(&node.broker()));
        let lives: Vec<_> = brokers
            .filter(|broker| !broker.fenced)
            .map(|broker| (broker.id, broker.epoch))
            .collect();
        if !lives.is_empty() {
            self.command(Command::Recovery(Request::Fence { lives }));
        }
    }

    /// It does not wait for brokers that are starting, so the choice alone must be safe.
    pub(crate) fn elect_longest(&mut self) {
        for place in self.partitions() {
            let image = self.quorum.image();
            if image.compares_logs()
                && longest::awaits_choice(image, place)
                && let Some(choice) = longest::choose(image, place, &self.log_ends(place), false)
            {
                *self.faults.entry("longest log elected").or_default() += 1;
                let choices = vec![choice];
                self.command(Command::Recovery(Request::Elect { choices }));
            }
        }
    }

    fn log_ends(&self, place: TopicPartition) -> Logs {
        let partitions = &self.quorum.image().topics[&place.topic].partitions;
        let known = &partitions[usize::try_from(place.partition).unwrap()];
        let answers =
            |node: &&Node| !node.is_paused(self.now_us) && !self.is_cut_from_quorum(node.id);
        let ends = self.nodes.iter().filter(answers).filter_map(|node| {
            let local = &node.hosted.get(&place)?.local;
            let is_current = local.machine().membership().partition_epoch >= known.partition_epoch;
            let reader = local.reader();
            is_current.then(|| {
                (
                    node.broker(),
                    LogEnd::new(reader.end_offset(), &reader.epochs()),
                )
            })
        });
        ends.collect()
    }
}
