//! Damaged slabs that the leader writes again.

use std::sync::Arc;
use std::time::Duration;

use broker_partition::tier::footer::Extra;
use machine::metadata::archive::HEALING_LEVEL;

use super::*;

impl Rig {
    /// Notes the damage of one slab, and returns the ranges of the next manifest.
    async fn mend(&mut self, damaged: usize) -> Option<Vec<(i64, i64)>> {
        let (to, tiers) = (self.timeline().slabs(0), self.tiers(None));
        let (log, slabs) = (LOG, self.slabs().clone());
        let offsets = Offset(slabs[damaged].from)..Offset(slabs[damaged].to);
        let error = archive::Error::damaged(&"slab", "short");
        let remote = tiers.roster().remote();
        remote.note_unreadable(PARTITION, offsets, &error);
        let tier = Tier {
            start: Offset(0),
            manifest: Some(to.manifest(&Manifest { log, slabs }).await.unwrap()),
        };
        let pauses: archive::Pauses = Arc::new(|_| Duration::ZERO);
        let mended = Box::pin(tiers.mend((PARTITION, tier), HEALING_LEVEL, &to, &pauses));
        *self.slabs() = mended.await.unwrap()?.slabs;
        Some(self.slabs().iter().map(|of| (of.from, of.to)).collect())
    }

    async fn extra(&mut self, index: usize) -> Extra {
        let slab = self.slabs()[index];
        Extra::decode(self.store.footer(&slab).await.unwrap().extra).unwrap()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_slab_is_uploaded_again_and_a_sound_one_is_not() {
    let mut rig = Rig::with_slabs(3).await;
    assert_eq!(rig.mend(0).await, None);
    assert_eq!(rig.broker.roster().remote().unreadable(PARTITION), []);
    rig.slabs()[1].object.id = Uuid::max();
    assert_eq!(rig.mend(1).await.unwrap(), [(0, 1), (1, 2), (2, 3)]);
    let slabs = rig.slabs().clone();
    assert_eq!(bytes_of(&rig.store, &slabs).await, rig.broker.contents().1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_slab_keeps_its_entry_for_the_records_that_the_leader_lacks() {
    let mut rig = Rig::start(1, &[]).await;
    for _ in 0..3 {
        rig.broker.put(&["a"], Some(5)).await;
    }
    rig.tier(0).await.unwrap();
    rig.delete_below(1).await;
    rig.slabs()[0].object.id = Uuid::max();
    assert_eq!(rig.mend(0).await.unwrap(), [(0, 1), (1, 3)]);
    let slabs = rig.slabs().clone();
    assert_eq!(slabs[0].object.id, Uuid::max());
    let uploaded = bytes_of(&rig.store, &slabs[1..]).await;
    assert_eq!(uploaded, rig.broker.contents().1);
    assert_eq!(rig.mend(0).await, None);

    let mut image = (*rig.metadata.image()).clone();
    image.archive.tiers.insert(PARTITION, Offset(0));
    let advice = rig.broker.roster().damage(&image).unwrap();
    assert!(advice.contains("records before offset 1"), "{advice}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_footer_is_rebuilt_with_the_aborts_whose_markers_lie_behind_its_slab() {
    // The later marker is in the local log, or only in the next slab.
    for local_start in [3, 5] {
        let mut rig = Rig::start(1, &[]).await;
        rig.broker.begin(6).await;
        rig.broker.abort(6).await;
        rig.broker.begin(7).await;
        rig.broker.begin(8).await;
        rig.broker.abort(7).await;
        assert_eq!(rig.tier(0).await.unwrap(), [(0, 3)]);
        rig.broker.abort(8).await;
        assert_eq!(rig.tier(0).await.unwrap(), [(0, 3), (3, 6)]);
        let (all, extra) = (rig.broker.contents().1, rig.extra(0).await);
        assert_eq!(extra.aborted.len(), 2);

        rig.delete_below(local_start).await;
        rig.slabs()[0].footer.crc ^= 1;
        assert_eq!(rig.mend(0).await.unwrap(), [(0, 3), (3, 6)]);
        assert_eq!(rig.extra(0).await, extra);
        let slabs = rig.slabs().clone();
        assert_eq!(bytes_of(&rig.store, &slabs).await, all);
    }
}
