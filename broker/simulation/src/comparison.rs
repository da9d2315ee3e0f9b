//! The checks at the end of a run: the replicas have caught up, are alike, and hold every acknowledged record.

use std::collections::BTreeMap;

use machine::metadata::image::Partition;
use model::batch::{self, Batch};
use model::{Offset, TopicPartition};

use crate::client::Producer;
use crate::delaying::Releases;
use crate::node::Hosted;
use crate::quorum::place;
use crate::record::{self, Value};
use crate::transactions::Transactor;
use crate::world::World;

impl World {
    /// The clients are idle, no partition moves, and every replica is in sync and has everything. No delayed record waits.
    pub(crate) fn is_whole(&self) -> bool {
        let is_in_sync = |partition| {
            let (agreed, held) = (self.state_of(partition), self.replicas_of(partition));
            let hosts = self
                .nodes
                .iter()
                .filter(|node| node.hosted.contains_key(&partition));
            let end = held.first().map(|hosted| hosted.local.log().end_offset());
            agreed.isr.len() == agreed.replicas.len()
                && agreed.leader.is_some()
                && !agreed.is_moving()
                && held.len() == agreed.replicas.len()
                && held.len() == hosts.count()
                && held.iter().all(|hosted| {
                    hosted.local.machine().membership().leader_epoch == agreed.leader_epoch
                        && Some(hosted.local.log().end_offset()) == end
                        && Some(hosted.shown.high_watermark) == end
                        && hosted.local.held().0 == 0
                })
        };
        self.producers.iter().all(Producer::is_idle)
            && self.transactors.iter().all(Transactor::is_idle)
            && self.partitions().into_iter().all(is_in_sync)
    }

    pub(crate) fn compare(&mut self) {
        for partition in self.partitions() {
            let start = self.start_of(partition);
            let replicas = self.replicas_of(partition).into_iter();
            let logs = replicas.map(|hosted| self.whole_log(partition, hosted, start));
            match logs.collect::<Result<Vec<_>, String>>() {
                Ok(logs) => self.compare_logs(partition, start, logs),
                Err(how) => self
                    .ledger
                    .broken(format!("[I10] a replica of {partition} {how}")),
            }
        }
    }

    /// Every replica has the records from this offset on, if need be in the store.
    pub(crate) fn start_of(&self, partition: TopicPartition) -> Offset {
        let replicas = self.replicas_of(partition).into_iter();
        let starts = replicas.map(|hosted| hosted.local.log().start_offset());
        let tier = self.quorum.image().archive.tier(partition);
        tier.map_or_else(|| starts.max().unwrap_or_default(), |tier| tier.start)
    }

    pub(crate) fn whole_log(
        &self,
        partition: TopicPartition,
        hosted: &Hosted,
        start: Offset,
    ) -> Result<Vec<Batch>, String> {
        let local = batches(hosted, start.max(hosted.local.log().start_offset()));
        let local = local.map_err(|error| format!("is unreadable: {error}"))?;
        match self.quorum.image().archive.tier(partition) {
            Some(tier) => self.store.join(tier, &hosted.local, local),
            None => Ok(local),
        }
    }

    fn compare_logs(
        &mut self,
        partition: TopicPartition,
        start: Offset,
        mut logs: Vec<Vec<Batch>>,
    ) {
        logs.dedup_by(|one, other| {
            one.iter()
                .map(|b| &b.bytes)
                .eq(other.iter().map(|b| &b.bytes))
        });
        // Replicas compact at different times, so each compacted log is checked by itself.
        if logs.len() > 1 && !self.plan.compacts {
            self.ledger
                .broken(format!("[I10] replicas of {partition} differ"));
        }
        if start > self.ledger.first_kept(partition) {
            self.ledger.broken(format!(
                "[I1] {partition} begins at {start}, which nobody asked for"
            ));
        }
        let is_idempotent = |index: usize| self.producers.get(index).is_some_and(|p| p.idempotent);
        for log in logs {
            if let Err(violation) = Releases::check_log(&log) {
                self.ledger.broken(violation);
            }
            let records = log.iter().flat_map(record::records);
            let values: BTreeMap<Offset, Value> = records.filter(|(at, _)| *at >= start).collect();
            self.ledger
                .drained(partition, start, &values, self.plan.compacts, is_idempotent);
        }
    }

    pub(crate) fn state_of(&self, partition: TopicPartition) -> &Partition {
        let number = usize::try_from(partition.partition).unwrap();
        &self.quorum.image().topics[&partition.topic].partitions[number]
    }

    fn replicas_of(&self, partition: TopicPartition) -> Vec<&Hosted> {
        let brokers = self.state_of(partition).replicas.iter();
        brokers
            .filter_map(|broker| self.nodes[place(*broker)].hosted.get(&partition))
            .collect()
    }
}

fn batches(hosted: &Hosted, from: Offset) -> Result<Vec<Batch>, commitlog::Error> {
    let runs = hosted.local.log().read(from, usize::MAX)?;
    Ok(runs
        .into_iter()
        .flat_map(|run| batch::split(run).unwrap())
        .collect())
}
