//! The final reading: each replica leads once, and a reader of committed records reads its whole log.
//!
//! Checks: the reader sees a record of a transaction exactly if that was committed [I4], and each key ends with the value
//! that the ledger has for it [I17].

use std::collections::{BTreeMap, BTreeSet};

use machine::metadata::command::{Command, Reassignment};
use model::batch::txn::{Committed, Marker};
use model::batch::{self, Batch};
use model::{Offset, TopicPartition};
use replica::Local;

use crate::event::NodeId;
use crate::quorum::place;
use crate::record::{self, Value};
use crate::transactions;
use crate::world::World;

impl World {
    /// Puts the records that a leader has committed into the ledger, before any replica may clean them.
    pub(crate) fn note_committed(&mut self, n: NodeId, partition: TopicPartition) {
        let Some(hosted) = self.nodes[n].hosted.get(&partition) else {
            return;
        };
        let (machine, reader) = (hosted.local.machine(), hosted.local.reader());
        let Some(noted) = self.ledger.committed_upto(partition) else {
            return;
        };
        let (from, end) = (noted.max(reader.start_offset()), machine.high_watermark());
        if machine.is_leading() && from < end {
            let runs = reader.read_until(from, end, usize::MAX).unwrap();
            for batch in runs.into_iter().flat_map(|run| batch::split(run).unwrap()) {
                self.ledger.committed(partition, &batch);
            }
        }
    }

    pub(crate) fn read_from_each_replica(&mut self) {
        let partitions = self.partitions();
        for _ in 0..self.state_of(partitions[0]).replicas.len() {
            self.rotate_leaders();
            for partition in &partitions {
                if self.ledger.violation().is_none()
                    && let Err(violation) = self.read_from_leader(*partition)
                {
                    self.ledger.broken(violation);
                }
            }
        }
    }

    /// The next replica of each partition becomes the preferred one, and leads.
    fn rotate_leaders(&mut self) {
        let rotated = |at: TopicPartition| {
            let mut replicas = self.state_of(at).replicas.clone();
            replicas.rotate_left(1);
            Reassignment {
                topic: at.topic,
                partition: at.partition,
                replicas: Some(replicas),
            }
        };
        self.command(Command::ReassignPartitions {
            partitions: self.partitions().into_iter().map(rotated).collect(),
            allow_factor_change: false,
        });
        self.command(Command::ElectPreferred { partitions: None });
        self.heal_until(|world| {
            world.partitions().into_iter().all(|partition| {
                let agreed = world.state_of(partition);
                let preferred = &world.nodes[place(agreed.replicas[0])];
                preferred.leads(partition, agreed.leader_epoch).is_some()
            })
        });
    }

    fn read_from_leader(&self, partition: TopicPartition) -> Result<(), String> {
        let n = place(self.state_of(partition).replicas[0]);
        let hosted = &self.nodes[n].hosted[&partition];
        let start = self.start_of(partition);
        let log = self.whole_log(partition, hosted, start);
        let log = log.map_err(|how| format!("[I10] node {n}'s {partition} {how}"))?;
        let mut shown = committed_view(&hosted.local, &log)?;
        shown.retain(|(offset, _)| *offset >= start);
        let is_committed = |value: Value| {
            let number = record::producer_of(value).checked_sub(transactions::FIRST);
            number.is_none_or(|number| self.transactors[number].has_committed(value))
        };
        if let Some((offset, value)) = shown.iter().find(|(_, value)| !is_committed(*value)) {
            return Err(format!(
                "[I4] node {n} shows the aborted {value:x} at {partition} {offset}"
            ));
        }
        // A mirror has aborted records of its source, and `compare_with_source` checks those.
        if self.plan.mirrors {
            return Ok(());
        }
        self.ledger.check_releases(partition)?;
        let written = self.ledger.history(partition, start);
        let written = Vec::from_iter(written.filter(|(_, value)| is_committed(*value)));
        if !self.plan.compacts && shown != written {
            let (shown, written) = (BTreeSet::from_iter(shown), BTreeSet::from_iter(written));
            let first = shown.symmetric_difference(&written).next();
            return Err(format!(
                "[I1] node {n} shows other records of {partition} than were committed, first {first:x?}"
            ));
        }
        let (found, wanted) = (final_values(&shown), final_values(&written));
        let mut keys = found.keys().chain(wanted.keys());
        match keys.find(|key| found.get(key) != wanted.get(key)) {
            Some(key) => Err(format!(
                "[I17] key {key:x} of {partition} has {:x?} on node {n}, and {:x?} in the ledger",
                found.get(key),
                wanted.get(key)
            )),
            None => Ok(()),
        }
    }
}

/// The value of each key that is not deleted.
fn final_values(records: &[(Offset, Value)]) -> BTreeMap<Value, Value> {
    let keyed = |(_, value): &(Offset, Value)| (record::key_of(*value), *value);
    let mut newest = BTreeMap::new();
    newest.extend(records.iter().map(keyed));
    newest.retain(|_, value| !record::is_tombstone(*value));
    newest
}

/// The records of `log` that a reader of committed records gets from `local`.
fn committed_view(local: &Local, log: &[Batch]) -> Result<Vec<(Offset, Value)>, String> {
    let (start, end) = (local.log().start_offset(), local.last_stable_offset());
    let aborted = local.aborted().overlapping(start..end.max(start));
    let filter = Committed::new(aborted.map_err(|error| format!("[I14] {error}"))?);
    // The simulated store has no footers, so the markers decide its transactions.
    let is_committed_in_store = |at: usize| {
        let markers = log[at..].iter().filter_map(Marker::of);
        let mut own = markers.filter(|marker| marker.producer.id == log[at].header.producer_id);
        !log[at].header.is_transactional() || own.next().is_some_and(|marker| marker.is_commit)
    };
    let shown =
        log.iter()
            .enumerate()
            .filter(|(at, batch)| match batch.header.next_offset() <= start {
                true => is_committed_in_store(*at),
                false => batch.header.base_offset < end && filter.shows(&batch.header),
            });
    Ok(shown
        .flat_map(|(_, batch)| record::records(batch))
        .collect())
}
