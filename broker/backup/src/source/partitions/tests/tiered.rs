//! Tiered partitions. Most tests stand in for local retention by deleting the records of an untiered one.

mod damaged;
mod mended;

use archive::{Manifest, Slab, Store};
use broker_partition::tier::Stores;
use machine::metadata::archive::Request;
use machine::metadata::command::Command;
use machine::metadata::image::ConfigResource;
use machine::metadata::tier::Tier;
use model::Offset;
use uuid::Uuid;

use super::rig::{LOG, LONG, PARTITION, Rig, TOPIC};
use super::{COMPACTED, LARGE};
use crate::consolidator::Consolidator;
use crate::proof::Proof;
use crate::source::Error;
use crate::source::partitions::{Tiers, at_cut};

const TIERED: [(&str, &str); 3] = [
    ("remote.storage.enable", "true"),
    ("local.retention.bytes", "1"),
    ("segment.bytes", "16384"),
];

impl Rig {
    fn tiers(&self, parent: Option<Store>) -> Tiers {
        let own = Some(self.store.clone());
        Tiers::new(self.broker.roster(), Stores { own, parent })
    }

    fn slabs(&mut self) -> &mut Vec<Slab> {
        &mut self.manifest.as_mut().unwrap().1.slabs
    }

    /// Puts all records into slabs of a log that starts at `start`, and returns their ranges.
    async fn tier(&mut self, start: i64) -> Result<Vec<(i64, i64)>, Error> {
        let (to, tiers) = (self.timeline().slabs(0), self.tiers(None));
        let before = self.manifest.as_ref().map_or(&[][..], |of| &of.1.slabs);
        let written = tiers.extend((PARTITION, Offset(start)), before, Offset(i64::MAX), &to);
        if let Some(written) = written.await? {
            let (log, slabs) = (LOG, written.slabs);
            let manifest = Manifest { log, slabs };
            self.manifest = Some((to.manifest(&manifest).await?, manifest));
        }
        Ok(self.slabs().iter().map(|of| (of.from, of.to)).collect())
    }

    /// One slab for each of so many records.
    async fn with_slabs(count: usize) -> Self {
        let mut rig = Self::start(1, &[]).await;
        for _ in 0..count {
            rig.broker.put(&["a"], Some(5)).await;
            rig.tier(0).await.unwrap();
        }
        rig
    }

    async fn delete_below(&self, offset: i64) {
        let deleted = self.broker.replica.delete_records(Offset(offset));
        deleted.await.unwrap();
    }

    async fn tiered_point(&mut self) -> archive::Head {
        let (cut, mut task) = self.cut().await;
        let tier = Tier {
            start: Offset(0),
            manifest: task.manifest,
        };
        task.position = at_cut(task.position, Some(tier)).unwrap();
        task.is_tiered = true;
        self.upload((cut, task)).await.unwrap()
    }

    async fn until_tier(&self, holds: impl Fn(Tier) -> bool) -> Tier {
        let mut images = self.metadata.watch();
        let changed = images.wait_for(|image| image.archive.tier(PARTITION).is_some_and(&holds));
        let image = tokio::time::timeout(LONG, changed).await.unwrap().unwrap();
        image.archive.tier(PARTITION).unwrap()
    }

    async fn begin_timeline(&self, id: u128) -> Uuid {
        self.submit(Command::FinalizeLevel {
            level: machine::metadata::archive::LEVEL.0,
            registrations: self.metadata.image().registrations(),
        })
        .await;
        let fresh = Uuid::from_u128(id);
        let (writer, store) = (fresh, self.store.identity().to_owned());
        let begin = Request::Begin {
            writer,
            store,
            fresh,
        };
        self.submit(Command::Archive(begin)).await;
        fresh
    }
}

async fn bytes_of(store: &Store, slabs: &[Slab]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for slab in slabs {
        for block in store.footer(slab).await.unwrap().blocks {
            bytes.extend(store.block(slab, &block).await.unwrap().bytes);
        }
    }
    bytes
}

#[tokio::test(flavor = "multi_thread")]
async fn slabs_below_the_local_start_stay_even_with_a_damaged_footer() {
    let mut rig = Rig::with_slabs(2).await;
    rig.delete_below(2).await;
    rig.slabs()[1].footer.crc ^= 1;
    let before = rig.slabs().clone();
    rig.broker.put(&["a"], Some(5)).await;
    assert_eq!(rig.tier(0).await.unwrap(), [(0, 1), (1, 2), (2, 3)]);
    assert_eq!(rig.slabs()[..2], before);
    assert_eq!(rig.tier(2).await.unwrap(), [(2, 3)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hole_is_not_covered_and_another_history_is_not_appended() {
    let mut rig = Rig::with_slabs(1).await;
    for _ in 0..3 {
        rig.broker.put(&["a"], Some(5)).await;
    }
    rig.slabs()[0].epoch = 5;
    assert!(matches!(rig.tier(0).await, Err(Error::Disjoint(_))));
    rig.delete_below(3).await;
    assert_eq!(rig.tier(0).await.unwrap(), [(0, 1), (3, 4)]);
    assert_eq!(rig.tier(2).await.unwrap(), [(0, 1), (3, 4)]);
    assert_eq!(rig.tier(3).await.unwrap(), [(3, 4)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_gaps_of_an_earlier_policy_are_tiered_as_they_are() {
    let mut rig = Rig::start(1, &COMPACTED).await;
    rig.broker.put(&["gone"], Some(5)).await;
    rig.tier(0).await.unwrap();
    rig.compact_a_tombstone_away().await;
    rig.submit(Command::AlterConfigs {
        resource: ConfigResource::Topic(TOPIC.into()),
        changes: vec![("cleanup.policy".into(), Some("delete".into()))],
    })
    .await;
    rig.broker.until(|_| rig.broker.replica.deletes()).await;
    assert_eq!(rig.tiered_point().await.from, 1);
    assert_eq!(rig.tier(0).await.unwrap(), [(0, 1), (1, 8)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_point_has_the_records_that_are_only_in_slabs() {
    let mut rig = Rig::with_slabs(2).await;
    let mut all = rig.broker.contents().1;
    rig.delete_below(2).await;
    let head = rig.tiered_point().await;
    assert_eq!((head.start, head.from, head.end, head.epoch), (0, 2, 2, 0));
    assert!(head.is_complete() && head.wanted.is_none());
    for _ in 0..2 {
        rig.broker.put(&["b"], Some(5)).await;
        assert_eq!(rig.tiered_point().await.from, 2);
    }
    all.extend(rig.broker.contents().1);
    assert_eq!(rig.restored().await.contents(), ([0, 4, 4], all));
}

#[tokio::test(flavor = "multi_thread")]
async fn inherited_slabs_are_copied_from_the_parent_around_a_damaged_one() {
    let (mut parent, rig) = (Rig::with_slabs(3).await, Rig::start(1, &[]).await);
    let (tiers, own) = (rig.tiers(Some(parent.store.clone())), Uuid::max());
    let (log, to) = ((PARTITION, Offset(0)), rig.store.timeline(own).slabs(0));
    parent.slabs()[1].footer.crc ^= 1;
    let mut slabs = tiers.adopt(log, parent.slabs(), &to).await.unwrap().slabs;
    let is_own = Vec::from_iter(slabs.iter().map(|of| of.object.timeline == own));
    assert_eq!(is_own, [true, false, true]);
    let stuck = tiers.adopt(log, &slabs, &to).await;
    assert!(matches!(stuck, Err(Error::Store(error)) if error.is_damage()));
    slabs[1].footer.crc ^= 1;
    let slabs = tiers.adopt(log, &slabs, &to).await.unwrap().slabs;
    assert_eq!(
        bytes_of(&rig.store, &slabs).await,
        parent.broker.contents().1
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_uploads_trims_and_follows_a_new_timeline_without_a_point() {
    let rig = Rig::start(1, &TIERED).await;
    rig.source.stored(&[(LOG, i64::MAX)]);
    let identity = broker_peer::Identity {
        broker: rig.metadata.this_broker(),
        cluster_id: "test".into(),
        incarnation: Uuid::nil(),
    };
    let mesh = broker_peer::Mesh::start(identity, Default::default(), Vec::new());
    let proof = Proof::new(rig.metadata.clone(), mesh, rig.store.clone(), LONG);
    let consolidator = Consolidator::new(rig.metadata.clone(), rig.store.clone(), proof.into());
    let scene = async {
        let timeline = rig.begin_timeline(1).await;
        for end in [2, 5] {
            for _ in 0..3 {
                rig.broker.put(&["a"], Some(LARGE)).await;
            }
            rig.until_tier(|tier| tier.end().0 >= end).await;
        }
        let manifest = rig.until_tier(|_| true).await.manifest.unwrap();
        let first_end = rig.store.manifest(&manifest).await.unwrap().slabs[0].to;
        rig.delete_below(first_end).await;
        let is_trimmed = |tier: Tier| tier.manifest.is_some_and(|of| of.start == first_end);
        let before = rig.until_tier(is_trimmed).await.manifest.unwrap();

        rig.submit(Command::Archive(Request::Abandon { timeline }))
            .await;
        let timeline = rig.begin_timeline(2).await;
        let is_copied = |tier: Tier| tier.manifest.is_some_and(|of| of.is_within(timeline));
        let after = rig.until_tier(is_copied).await.manifest.unwrap();
        let mut contents = Vec::new();
        for manifest in [before, after] {
            let slabs = rig.store.manifest(&manifest).await.unwrap().slabs;
            contents.push(bytes_of(&rig.store, &slabs).await);
        }
        assert!(contents[0].len() > LARGE && contents[1].starts_with(&contents[0]));
    };
    tokio::select! {
        () = Box::pin(consolidator.run(rig.tiers(None))) => panic!("the consolidator has ended"),
        () = Box::pin(scene) => {}
    }
}
