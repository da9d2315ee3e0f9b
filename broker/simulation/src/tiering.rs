//! Leaders upload slabs and publish them late or never. Replicas delete what the store has. See the broker's `partition::tier`.
//!
//! No replica starts above the store's end, and the store with any replica has every acknowledged record [I1].

use commitlog::Retention;
use machine::metadata::archive::{Publication, Request};
use machine::metadata::command::Command;
use machine::metadata::tier::{Change, Step, Tier};
use machine::replica::producers::Producers;
use model::archive::{LogKey, ManifestRef, ObjectName};
use model::batch::{self, Batch, txn::Marker};
use model::{Offset, TopicPartition};
use replica::Local;
use uuid::Uuid;

use crate::Mutation;
use crate::event::{Asked, Event, Job, NodeId};
use crate::node::Place;
use crate::quorum::place;
use crate::world::World;

const TIMELINE: Uuid = Uuid::from_u128(9);
/// The batches that a consumer gets from the store at once.
const READ_BATCHES_MAX: usize = 16;
/// Longer than a broker with a new disk needs to be let in.
const OUTAGE_US: u64 = 5_000_000;

/// The batches of each manifest, by the number in its name.
#[derive(Debug, Default)]
pub(crate) struct Store(Vec<Vec<Batch>>);

impl Store {
    /// A leader's answer to a consumer, or `None` if the local log gives it.
    pub(crate) fn read(
        &self,
        local: &Local,
        from: Offset,
    ) -> Option<Result<Vec<Batch>, (Offset, Offset)>> {
        let tier = local.tier()?;
        if from >= tier.start.max(local.log().start_offset()) {
            return None;
        }
        if from < tier.start || from >= tier.end() {
            return Some(Err((tier.start, tier.end())));
        }
        let stored = self.batches(tier.manifest).iter();
        let stored = stored.skip_while(|batch| batch.header.next_offset() <= from);
        Some(Ok(stored.take(READ_BATCHES_MAX).cloned().collect()))
    }

    /// The whole log of a replica that has the batches `held`.
    pub(crate) fn join(
        &self,
        tier: Tier,
        local: &Local,
        held: Vec<Batch>,
    ) -> Result<Vec<Batch>, String> {
        let end = local.log().end_offset();
        if end < tier.end() {
            return Err(format!("ends at {end}, and the store at {}", tier.end()));
        }
        let first = held.first().map_or(end, |batch| batch.header.base_offset);
        let stored = self.batches(tier.manifest).iter();
        let stored = stored.filter(|batch| batch.header.next_offset() > tier.start);
        let (older, shared): (Vec<_>, Vec<_>) = stored
            .cloned()
            .partition(|batch| batch.header.base_offset < first);
        if shared
            .iter()
            .zip(&held)
            .any(|(one, other)| one.bytes != other.bytes)
        {
            return Err("differs from the store".to_owned());
        }
        Ok([older, held].concat())
    }

    fn batches(&self, manifest: Option<ManifestRef>) -> &[Batch] {
        let number = manifest.map(|of| usize::try_from(of.object.id.as_u128()).unwrap());
        number.map_or(&[], |number| &self.0[number])
    }

    /// Writes a manifest with one more slab, which ends at the leader's last stable offset.
    fn extend(&mut self, local: &Local, tier: Tier) -> Option<ManifestRef> {
        let (from, end) = (local.unstored_from(), local.last_stable_offset());
        let runs = local.reader().read_until(from, end, usize::MAX).ok()?;
        let slab = runs.into_iter().flat_map(|run| batch::split(run).unwrap());
        let slab = Vec::from_iter(slab.filter(|batch| batch.header.next_offset() <= end));
        let last = &slab.last()?.header;
        let manifest = ManifestRef {
            object: ObjectName {
                timeline: TIMELINE,
                deadline_ms: i64::MAX,
                id: Uuid::from_u128(self.0.len() as u128),
            },
            start: tier.manifest.map_or(from.0, |of| of.start),
            end: last.next_offset().0,
            epoch: local.reader().epoch_at(last.last_offset())?.0.into(),
            bytes: 0,
            inherited: 0,
            waits_from: None,
        };
        let all = [self.batches(tier.manifest), &slab].concat();
        self.0.push(all);
        Some(manifest)
    }
}

impl World {
    pub(crate) fn begin_timeline(&mut self) {
        self.command(Command::Archive(Request::Begin {
            writer: Uuid::nil(),
            store: "simulated".into(),
            fresh: TIMELINE,
        }));
    }

    pub(crate) fn schedule_tier_maintenance(&mut self) {
        if !self.is_rough() {
            return;
        }
        let after = self.plan.dice.between(10_000, 150_000);
        self.later(after, Event::MaintainTier);
        let n = self.plan.dice.index(self.nodes.len());
        for partition in Vec::from_iter(self.nodes[n].hosted.keys().copied()) {
            self.job(n, Job::MaintainTier { partition });
        }
    }

    pub(crate) fn maintain_tier(&mut self, n: NodeId, partition: TopicPartition, now_ms: i64) {
        let Some(hosted) = self.nodes[n].hosted.get_mut(&partition) else {
            return;
        };
        let local = &mut hosted.local;
        if let Some((manifest, below)) = local.lacks_producers() {
            let mut older = Producers::default();
            for batch in self.store.batches(Some(manifest)) {
                match Marker::of(batch) {
                    Some(marker) => older.observe_marker(&batch.header, marker),
                    None => older.observe(&batch.header),
                }
            }
            local.inherit(older, below);
        }
        if local.machine().is_leading() {
            let start = local.log().start_offset();
            let matching = None;
            match local.tier() {
                Some(tier) => self.upload(n, partition, tier),
                None => self.change_tier(n, partition, vec![Step::Begin { start, matching }]),
            }
        }
        self.offload(n, partition, now_ms);
    }

    pub(crate) fn trim(&mut self, n: NodeId, partition: TopicPartition, before: Offset) {
        let hosted = self.nodes[n].hosted.get(&partition);
        let Some(local) = hosted.map(|hosted| &hosted.local) else {
            return;
        };
        if let Ok(start) = local.start_after_deletion(before) {
            let begin = Step::Begin {
                start: local.log().start_offset(),
                matching: None,
            };
            self.count("trim");
            self.ledger.deleted_before(partition, start);
            self.change_tier(n, partition, vec![begin, Step::Trim { start }]);
        }
    }

    pub(crate) fn check_local_start(&mut self, n: NodeId, partition: TopicPartition) {
        let start = self.nodes[n].hosted[&partition].local.log().start_offset();
        let tier = self.quorum.image().archive.tier(partition);
        if let Some(end) = tier.map(|tier| tier.end()).filter(|end| start > *end) {
            self.ledger.broken(format!(
                "[I1] node {n} starts {partition} at {start}, and the store ends at {end}"
            ));
        }
    }

    /// One broker gets an empty disk and is elected while all others stand still. The store's records must survive that.
    ///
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
        self.pass_until(self.now_us + OUTAGE_US);
        let places = partitions.iter().map(|at| (at.topic, at.partition));
        self.command(Command::ElectUnclean {
            partitions: places.collect(),
        });
        if self.state_of(partitions[0]).leader == Some(self.nodes[n].broker()) {
            self.count("empty disk elected");
        }
        for partition in partitions {
            let tier = self.quorum.image().archive.tier(partition);
            let stored = tier.map(|tier| tier.end()).unwrap_or_default();
            self.ledger.forget(partition, stored);
        }
        self.pass_until(self.now_us + OUTAGE_US / 10);
        if self.slow_roster.take().is_some() && self.nodes[n].place == Place::Serving {
            self.assign_changed(n);
            self.pass_until(self.now_us + OUTAGE_US / 10);
        }
        self.mend_all();
        self.heal();
        if self.ledger.violation().is_none() {
            self.compare();
        }
    }

    fn upload(&mut self, n: NodeId, partition: TopicPartition, tier: Tier) {
        let (by, life) = (self.nodes[n].broker(), self.nodes[n].life);
        let local = &mut self.nodes[n].hosted.get_mut(&partition).unwrap().local;
        let Some(manifest) = self.store.extend(local, tier) else {
            return;
        };
        let publication = Publication {
            log: LogKey::Partition(partition),
            by,
            leader_epoch: Some(local.machine().membership().leader_epoch),
            before: tier.manifest.map(|of| of.object),
            manifest,
            deadline_ms: i64::MAX,
        };
        if self.mutation == Some(Mutation::DeleteBeforePublication) {
            let manifest = Some(manifest);
            local.set_tier(Some(Tier { manifest, ..tier }));
        }
        let publications = vec![publication];
        let asked = Asked::Archive(Box::new(Request::Publish { publications }));
        let after = self.plan.dice.between(1_000, 400_000);
        self.later(after, Event::Submit(n, life, asked));
    }

    fn offload(&mut self, n: NodeId, partition: TopicPartition, now_ms: i64) {
        // A replica learns the producers of tiered records late, and takes a retry for a new batch until then. So each
        // producer's newest acknowledged batch stays local.
        let producers = self.producers.iter().enumerate();
        let heard = producers
            .filter(|(_, producer)| producer.idempotent && producer.partition == partition)
            .map(|(index, _)| Offset(self.ledger.heard_upto(partition, index).0 - 1));
        let kept = heard.min().unwrap_or(Offset(i64::MAX));
        let retention = Retention {
            ms: None,
            bytes: Some(self.plan.dice.roll(self.plan.segment_bytes / 2)),
        };
        let local = &mut self.nodes[n].hosted.get_mut(&partition).unwrap().local;
        if local.tier().is_none() {
            return;
        }
        let before = local.log().start_offset();
        // The broker tries again after a full disk.
        let _failed = local.prepare_offload(retention, now_ms);
        let _failed = local.offload(retention, kept, now_ms);
        let start = local.log().start_offset();
        if start > before.max(local.log_start()) {
            self.note(|| format!("{n} keeps {partition} from {start} on"));
            self.count("local deletion");
        }
    }

    fn change_tier(&mut self, n: NodeId, partition: TopicPartition, steps: Vec<Step>) {
        let node = &self.nodes[n];
        let membership = node.hosted[&partition].local.machine().membership();
        let change = |step| Change {
            partition,
            by: node.broker(),
            leader_epoch: membership.leader_epoch,
            step,
        };
        let changes = steps.into_iter().map(change).collect();
        let asked = Asked::Archive(Box::new(Request::Tier { changes }));
        let life = node.life;
        self.later(50, Event::Submit(n, life, asked));
    }
}
