mod rig;
mod tiered;

use broker_partition::{Acks, Append, Limit, Origin, Read};
use broker_runtime::clock;
use machine::metadata::command::Command;
use machine::metadata::image::ConfigResource;
use machine::replica::transactions::Verification;
use model::batch::txn::{Marker, Producer};
use model::batch::{self, Builder};

use self::rig::{Broker, LOG, Rig, TOPIC};
use super::*;
use broker_partition::tier::footer::Extra;

/// Each value of [`LARGE`] bytes fills a segment, and a tombstone goes in its second compaction.
const COMPACTED: [(&str, &str); 4] = [
    ("cleanup.policy", "compact"),
    ("min.cleanable.dirty.ratio", "0"),
    ("delete.retention.ms", "0"),
    ("segment.bytes", "16384"),
];
const LARGE: usize = 10_000;

impl Broker {
    async fn append(&self, batches: Bytes, origin: Origin) {
        let append = Append {
            batches,
            acks: Acks::Leader,
            timeout: Duration::from_secs(60),
            origin,
        };
        self.replica.append(append).await.unwrap();
    }

    /// One batch with a record for each key. Without a size they are tombstones.
    async fn put(&self, keys: &[&str], size: Option<usize>) {
        let (mut builder, value) = (Builder::default(), size.map(|size| vec![7; size]));
        for key in keys {
            builder.push(clock::wall_ms(), Some(key.as_bytes()), value.as_deref());
        }
        self.append(builder.build().unwrap(), Origin::Client).await;
    }

    async fn begin(&self, id: i64) {
        let mut builder = Builder::default().producer(id, 0, 0).transactional();
        builder.push(clock::wall_ms(), Some(b"t"), Some(b"v"));
        let origin = Origin::Opening(Verification::Added);
        self.append(builder.build().unwrap(), origin).await;
    }

    async fn abort(&self, id: i64) {
        let marker = Marker {
            producer: Producer { id, epoch: 1 },
            is_commit: false,
            coordinator_epoch: 0,
            raises_epoch: true,
        };
        let batch = marker.batch(clock::wall_ms());
        self.append(batch, Origin::Marker(marker)).await;
    }

    /// The log start, the last stable offset, the high watermark, and all batches.
    fn contents(&self) -> ([i64; 3], Vec<u8>) {
        let status = self.replica.status();
        let read = Read {
            offset: status.log_start,
            max_bytes: 64 << 20,
            limit: Limit::LogEnd,
            leader_epoch: None,
            last_fetched_epoch: None,
        };
        let (stable, committed) = (status.last_stable_offset, status.high_watermark);
        let offsets = [status.log_start, stable, committed].map(|offset| offset.0);
        (offsets, self.replica.read(read).unwrap().batches.concat())
    }

    fn has_key(&self, key: &str) -> bool {
        let batches = batch::split(self.contents().1.into()).unwrap();
        let mut records = batches.iter().flat_map(batch::Batch::records);
        records.any(|record| record.unwrap().key.unwrap() == key)
    }
}

impl Rig {
    async fn assert_restores(&self) {
        let (restored, original) = (self.restored().await.contents(), self.broker.contents());
        assert_eq!(restored.0, original.0);
        assert!(restored.1 == original.1, "the batches differ");
    }

    /// Deletes the key `gone`, and has compaction remove its tombstone, as a follower or a full disk would.
    async fn compact_a_tombstone_away(&self) {
        self.source.stored(&[(LOG, i64::MAX)]);
        self.broker.put(&["gone"], None).await;
        for _ in 0..2 {
            for _ in 0..3 {
                self.broker.put(&["filler"], Some(LARGE)).await;
            }
            self.broker.until(|of| of.size_bytes < 25_000).await;
        }
        assert!(!self.broker.has_key("gone"));
    }

    async fn last_extra(&self) -> Extra {
        let (_, manifest) = self.manifest.as_ref().unwrap();
        let footer = self.store.footer(manifest.slabs.last().unwrap()).await;
        Extra::decode(footer.unwrap().extra).unwrap()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn pieces_restore_the_same_bytes_from_a_start_inside_a_batch() {
    let mut rig = Rig::start(1, &[]).await;
    rig.broker.put(&["a", "b", "c"], Some(5)).await;
    let first = rig.point().await;
    rig.broker.begin(7).await;
    rig.broker.replica.delete_records(Offset(2)).await.unwrap();
    let head = rig.point().await;
    assert_eq!((head.start, head.from, head.end), (2, 0, 4));
    assert_eq!(head.since, first.since);
    rig.assert_restores().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_position_has_neither_uncommitted_records_nor_those_after_the_cut() {
    let lagging = Rig::start(2, &[]).await;
    lagging.broker.put(&["a"], Some(5)).await;
    assert_eq!(lagging.cut().await.1.position.end, 0);

    let mut rig = Rig::start(1, &[]).await;
    rig.broker.put(&["a"], Some(5)).await;
    let cut = rig.cut().await;
    let at_cut = rig.broker.contents();
    rig.broker.put(&["late"], Some(5)).await;
    rig.upload(cut).await.unwrap();
    assert_eq!(rig.restored().await.contents(), at_cut);
}

#[tokio::test(flavor = "multi_thread")]
async fn records_that_are_deleted_before_their_upload_void_the_cut() {
    let mut rig = Rig::start(1, &[]).await;
    rig.broker.put(&["a", "b"], Some(5)).await;
    let cut = rig.cut().await;
    rig.broker.replica.delete_records(Offset(1)).await.unwrap();
    assert!(matches!(rig.upload(cut).await, Err(Error::Changed)));
    rig.point().await;
    rig.assert_restores().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_large_log_is_left_to_slabs_up_to_its_open_transaction() {
    let mut rig = Rig::start(1, &[]).await;
    for _ in 0..10 {
        rig.broker.put(&["a"], Some(1_000_000)).await;
    }
    rig.broker.begin(7).await;
    rig.broker.put(&["b"], Some(5)).await;
    let head = rig.point().await;
    assert_eq!((head.from, head.is_complete()), (10, false));
    assert_eq!(rig.consolidate().await, [(0, 10)]);
    let slab = rig.manifest.as_ref().unwrap().1.slabs[0];
    let blocks = rig.store.footer(&slab).await.unwrap().blocks;
    assert_eq!(Vec::from_iter(blocks.iter().map(|of| of.to)), [4, 8, 10]);
    assert!(rig.point().await.is_complete());
    rig.assert_restores().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_footer_has_its_aborts_and_the_producers_of_all_earlier_slabs() {
    let mut rig = Rig::start(1, &[]).await;
    rig.broker.begin(7).await;
    rig.broker.begin(8).await;
    rig.broker.abort(7).await;
    assert_eq!(rig.consolidate().await, [(0, 1)]);
    let extra = rig.last_extra().await;
    assert_eq!(
        (extra.is_stable, extra.epochs),
        (true, vec![(Epoch(0), Offset(0))])
    );
    assert_eq!(
        Vec::from_iter(extra.aborted.iter().map(|of| of.marker_offset.0)),
        [2]
    );
    assert!(extra.producers.transactions().open().contains_key(&7));

    rig.broker.abort(8).await;
    assert_eq!(rig.consolidate().await, [(0, 1), (1, 4)]);
    assert_eq!(rig.last_extra().await.aborted.len(), 2);
    rig.broker.put(&["a"], Some(5)).await;
    rig.broker.replica.delete_records(Offset(2)).await.unwrap();
    assert_eq!(rig.consolidate().await, [(1, 4), (4, 5)]);
    let extra = rig.last_extra().await;
    assert_eq!((extra.aborted.len(), extra.producers.len()), (0, 2));
    assert!(extra.producers.transactions().open().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn slabs_that_do_not_fit_the_log_are_replaced_or_completed() {
    let mut rig = Rig::start(1, &[]).await;
    for _ in 0..3 {
        rig.broker.put(&["a"], Some(5)).await;
        rig.consolidate().await;
    }
    type Change = fn(&mut Vec<archive::Slab>);
    let changes: [(Change, &[(i64, i64)]); 3] = [
        (|slabs| *slabs = slabs.split_off(2), &[(0, 2), (2, 3)]),
        (|slabs| slabs[0].epoch = 5, &[(0, 3)]),
        (
            |slabs| (slabs[0].to, slabs[0].footer.crc) = (1, 0),
            &[(0, 3)],
        ),
    ];
    for (change, slabs) in changes {
        change(&mut rig.manifest.as_mut().unwrap().1.slabs);
        assert_eq!(rig.consolidate().await, slabs);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tombstone_that_went_before_its_upload_begins_the_log_again() {
    let mut rig = Rig::start(1, &COMPACTED).await;
    rig.broker.put(&["gone"], Some(5)).await;
    rig.consolidate().await;
    let first = rig.point().await;
    rig.compact_a_tombstone_away().await;
    let head = rig.point().await;
    assert!(head.has_base && head.since > first.since);
    rig.assert_restores().await;

    assert_eq!(rig.consolidate().await, [(0, 8)]);
    rig.broker.put(&["a"], Some(5)).await;
    assert_eq!(rig.point().await.from, 8);
    rig.assert_restores().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_whole_log_is_not_uploaded_across_a_compaction() {
    let mut rig = Rig::start(1, &COMPACTED).await;
    rig.broker.put(&["gone"], Some(5)).await;
    let cut = rig.cut().await;
    rig.compact_a_tombstone_away().await;
    assert!(matches!(rig.upload(cut).await, Err(Error::Changed)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slab_is_not_appended_across_the_gaps_of_an_earlier_policy() {
    let mut rig = Rig::start(1, &COMPACTED).await;
    rig.broker.put(&["gone"], Some(5)).await;
    assert_eq!(rig.consolidate().await, [(0, 1)]);
    rig.compact_a_tombstone_away().await;
    rig.submit(Command::AlterConfigs {
        resource: ConfigResource::Topic(TOPIC.into()),
        changes: vec![("cleanup.policy".into(), Some("delete".into()))],
    })
    .await;
    rig.broker.until(|_| rig.broker.replica.deletes()).await;
    assert_eq!(rig.consolidate().await, [(0, 8)]);
    rig.broker.put(&["a"], Some(5)).await;
    assert_eq!(rig.consolidate().await, [(0, 8), (8, 9)]);
    assert!(!rig.point().await.has_base);
    rig.assert_restores().await;
}
