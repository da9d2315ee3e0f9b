//! The summary in the footer that follows a damaged one.

use broker_partition::Origin;
use broker_partition::tier::footer::Extra;
use broker_runtime::clock;
use model::batch::{Builder, DELIVER_AT};

use super::*;

impl Rig {
    /// Slab 0 has the producer 1. Slab 1 has the producer 2, a delayed record and the producer 3.
    async fn with_summaries() -> Self {
        let mut rig = Self::start(1, &[]).await;
        rig.produce(1).await;
        rig.tier(0).await.unwrap();
        rig.produce(2).await;
        let (mut delayed, due) = (Builder::default(), clock::wall_ms() + 3_600_000);
        let due = due.to_string();
        let headers = [(DELIVER_AT.as_bytes(), Some(due.as_bytes()))];
        delayed.push_with_headers(clock::wall_ms(), None, None, &headers);
        let delayed = delayed.build().unwrap();
        rig.broker.append(delayed, Origin::Client).await;
        rig.produce(3).await;
        assert_eq!(rig.tier(0).await.unwrap(), [(0, 1), (1, 4)]);
        rig
    }

    async fn produce(&self, id: i64) {
        let mut builder = Builder::default().producer(id, 0, 0);
        builder.push(clock::wall_ms(), None, Some(b"v"));
        let batch = builder.build().unwrap();
        self.broker.append(batch, Origin::Client).await;
    }

    /// Adds a slab, and returns its oldest waiting record and its producers.
    async fn next_summary(&mut self) -> (Option<i64>, Vec<i64>) {
        self.broker.put(&["a"], Some(5)).await;
        self.tier(0).await.unwrap();
        let slab = *self.slabs().last().unwrap();
        let extra = Extra::decode(self.store.footer(&slab).await.unwrap().extra).unwrap();
        let producers = extra.producers.active().map(|producer| producer.id);
        (slab.waits_from, producers.collect())
    }

    fn status(&self) -> String {
        let mut image = (*self.metadata.image()).clone();
        image.archive.tiers.insert(PARTITION, Offset(0));
        let damage = self.broker.roster().remote().damage(&image);
        damage.unwrap_or_default()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_batches_of_slabs_with_damaged_footers_give_the_summary() {
    let mut rig = Rig::with_summaries().await;
    rig.delete_below(2).await;
    for slab in rig.slabs() {
        slab.footer.crc ^= 1;
    }
    assert_eq!(rig.next_summary().await, (Some(2), vec![1, 2, 3]));
    let status = rig.status();
    assert!(status.contains("is damaged") && !status.contains("producers"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_local_log_stands_in_for_a_missing_slab() {
    let mut rig = Rig::with_summaries().await;
    rig.delete_below(1).await;
    rig.slabs()[1].object.id = Uuid::max();
    assert_eq!(rig.next_summary().await, (Some(2), vec![1, 2, 3]));
    let status = rig.status();
    assert!(status.contains("is missing") && !status.contains("producers"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_leader_remembers_the_producers_of_a_missing_slab_that_has_left_the_disk() {
    let mut rig = Rig::with_summaries().await;
    rig.delete_below(2).await;
    rig.slabs()[1].object.id = Uuid::max();
    assert_eq!(rig.next_summary().await, (Some(2), vec![1, 2, 3]));
    let status = rig.status();
    assert!(status.contains("is missing") && !status.contains("producers"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_status_names_lost_producers() {
    let mut rig = Rig::with_summaries().await;
    rig.slabs()[1].object.id = Uuid::max();
    // This stores the manifest with the missing slab.
    rig.next_summary().await;
    let (slabs, remote) = (rig.slabs().clone(), rig.broker.roster().remote().clone());
    remote.summary(PARTITION, &slabs[..2], None).await.unwrap();
    let loss = "producers that last wrote before offset 4";
    assert!(rig.status().contains(loss), "{}", rig.status());

    let (start, manifest) = (Offset(0), rig.manifest.as_ref().map(|of| of.0));
    let roster = rig.broker.roster();
    let tier_of = |_| Some(Tier { start, manifest });
    roster.remote().recheck(tier_of, |_, _| true).await;
    assert!(rig.status().contains(loss), "{}", rig.status());
}
