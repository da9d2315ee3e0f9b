//! Leaders upload slabs and publish them late or never. Replicas delete what the store has. See the broker's `partition::tier`.
//!
//! No replica starts above the store's end, and the store with any replica has every acknowledged record [I1].

use commitlog::Retention;
use machine::metadata::archive::{Publication, Request};
use machine::metadata::command::Command;
use machine::metadata::tier::{Change, PRODUCERS_LEVEL, Step, Tier};
use machine::replica::needs::Room;
use machine::replica::producers::Producers;
use model::archive::LogKey;
use model::{Offset, TopicPartition};
use uuid::Uuid;

use crate::Mutation;
use crate::event::{Asked, Event, Job, NodeId};
use crate::store::TIMELINE;
use crate::world::World;

impl World {
    pub(crate) fn begin_timeline(&mut self) {
        self.command(Command::Archive(Request::Begin {
            writer: Uuid::nil(),
            store: "simulated".into(),
            fresh: TIMELINE,
        }));
    }

    pub(crate) fn schedule_tier_maintenance(&mut self) {
        if self.is_rough() && !self.store.is_down(self.now_us) && self.plan.dice.chance(10) {
            self.count("store outage");
            self.store.back_at_us = self.now_us + self.plan.dice.between(500_000, 12_000_000);
        }
        let after = self.plan.dice.between(10_000, 150_000);
        self.later(after, Event::MaintainTier);
        let n = self.plan.dice.index(self.nodes.len());
        for partition in Vec::from_iter(self.nodes[n].hosted.keys().copied()) {
            self.job(n, Job::MaintainTier { partition });
        }
    }

    pub(crate) fn maintain_tier(&mut self, n: NodeId, partition: TopicPartition, now_ms: i64) {
        if !self.nodes[n].hosted.contains_key(&partition) {
            return;
        }
        self.load(n, partition, now_ms);
        self.bound_producers(n, partition);
        if self.now_us >= self.plan.uploads_ms * 1000 {
            return;
        }
        let local = &self.nodes[n].hosted[&partition].local;
        if local.machine().is_leading() {
            let start = local.log().start_offset();
            let matching = None;
            match local.tier() {
                Some(_) if self.store.is_down(self.now_us) => {}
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

    /// The keeper's reads for one replica: its older producers, and one block of a refill.
    fn load(&mut self, n: NodeId, partition: TopicPartition, now_ms: i64) {
        let (is_down, wall_ms) = (self.store.is_down(self.now_us), self.wall_ms(n));
        let local = &mut self.nodes[n].hosted.get_mut(&partition).unwrap().local;
        if let Some((manifest, below)) = local.lacks_producers() {
            if !is_down {
                local.inherit(self.store.producers(manifest, below), below);
            } else if self.mutation == Some(Mutation::GiveUpOnProducers) {
                local.inherit(Producers::default(), below);
            }
        }
        if let Some((manifest, from)) = local.lacks_records().filter(|_| !is_down) {
            let effects = local.refill(from, self.store.refill(manifest, from), (now_ms, wall_ms));
            self.count("refill");
            self.act(n, partition, effects);
            self.look_everywhere(n, partition);
        }
    }

    fn bound_producers(&mut self, n: NodeId, partition: TopicPartition) {
        let image = self.image_of(n);
        let known = image.archive.tiered_producers.get(&partition).copied();
        let has_level = image.level >= PRODUCERS_LEVEL;
        let local = &mut self.nodes[n].hosted.get_mut(&partition).unwrap().local;
        local.set_tiered_producers(known);
        if let Some(bound) = local.next_tiered_producers().filter(|_| has_level) {
            self.change_tier(n, partition, vec![Step::Producers(bound)]);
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
        let needs = local.needs(Room::Enough);
        let _failed = local.offload(retention, &needs, now_ms);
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
