//! Transactions together with restarts, compaction and delivery times.

use machine::replica::transactions::Verification;
use model::batch::DELIVER_AT;
use model::batch::txn::{Committed, Marker, Producer};

use super::*;

/// A producer of transaction version 2 with one batch in each transaction.
struct Writer(Producer);

impl Writer {
    fn new(id: i64) -> Self {
        Self(Producer { id, epoch: 0 })
    }

    async fn write(&self, handle: &Handle, key: &str, value: &str, deliver_at_ms: Option<i64>) {
        let mut builder = Builder::default()
            .producer(self.0.id, self.0.epoch, 0)
            .transactional();
        let at = deliver_at_ms.map(|ms| ms.to_string());
        let header = at
            .as_ref()
            .map(|at| (DELIVER_AT.as_bytes(), Some(at.as_bytes())));
        builder.push_with_headers(
            clock::wall_ms(),
            Some(key.as_bytes()),
            Some(value.as_bytes()),
            header.as_slice(),
        );
        let origin = Origin::Opening(Verification::Added);
        handle
            .append(Append {
                origin,
                ..append(builder.build().unwrap(), Acks::All)
            })
            .await
            .unwrap();
    }

    async fn end(&mut self, handle: &Handle, is_commit: bool) {
        self.0.epoch += 1;
        let marker = Marker {
            producer: self.0,
            is_commit,
            coordinator_epoch: 0,
            raises_epoch: true,
        };
        let origin = Origin::Marker(marker);
        handle
            .append(Append {
                origin,
                ..append(marker.batch(clock::wall_ms()), Acks::All)
            })
            .await
            .unwrap();
    }
}

/// The batches below the last stable offset, and the filter for them.
fn stable(handle: &Handle) -> (Vec<batch::Batch>, Vec<batch::txn::Aborted>) {
    let data = handle.read(from(0, Limit::LastStable)).unwrap();
    let batches = data
        .batches
        .into_iter()
        .flat_map(|run| batch::split(run).unwrap());
    (batches.collect(), data.aborted)
}

fn committed(handle: &Handle) -> Vec<String> {
    let (batches, aborted) = stable(handle);
    let filter = Committed::new(aborted);
    let shown = batches.iter().filter(|batch| filter.shows(&batch.header));
    let values = shown
        .flat_map(batch::Batch::records)
        .map(|record| record.unwrap().value.unwrap());
    values
        .filter(|value| value.len() < 100)
        .map(|value| String::from_utf8(value.to_vec()).unwrap())
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn aborts_and_open_transactions_are_known_after_a_restart_with_or_without_their_files() {
    let (mut cluster, partition, handle) = lone(forgetful(), &[]).await;
    let mut writer = Writer::new(7);
    for (value, is_commit) in [("aborted", false), ("committed", true)] {
        writer.write(&handle, "k", value, None).await;
        writer.end(&handle, is_commit).await;
    }
    writer.write(&handle, "k", "open", None).await;
    put(&handle, "behind").await;
    let segment = segment_of(cluster.directory(1), partition);
    for lost in [&[][..], &["aborted"], &["producers", "producers-before"]] {
        assert!(cluster.stop(1).await);
        for file in lost {
            std::fs::remove_file(segment.with_file_name(file)).unwrap();
        }
        cluster.resume(1, Shutdown::Unclean);
        let handle = cluster
            .until(1, partition, |s| {
                s.role == Role::Leader && s.high_watermark == Offset(6)
            })
            .await;
        assert_eq!(committed(&handle), ["committed"], "without {lost:?}");
        assert!(handle.is_in_transaction(writer.0));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_waiting_record_is_handed_over_only_when_its_transaction_has_committed() {
    let cluster = Cluster::start(2).await;
    let partition = cluster.topic(&[1, 2], &[]).await;
    let handle = cluster.handle(1, partition);
    let (mut aborting, mut committing, mut witness) =
        (Writer::new(7), Writer::new(8), Writer::new(9));
    // A record is held only if its time is still ahead when it is appended.
    let soon = || Some(clock::wall_ms() + 2000);
    witness.write(&handle, "k", "witness", soon()).await;
    committing.write(&handle, "k", "committed", soon()).await;
    aborting.write(&handle, "k", "aborted", soon()).await;
    witness.end(&handle, true).await;
    cluster
        .until(1, partition, |s| {
            s.held == 2 && s.high_watermark == s.log_end
        })
        .await;
    assert_eq!(read(&handle, Limit::HighWatermark), ["witness"]);

    committing.end(&handle, true).await;
    aborting.end(&handle, false).await;
    for broker in [1, 2] {
        let handle = cluster
            .until(broker, partition, |s| {
                s.held == 0 && s.last_stable_offset == s.log_end
            })
            .await;
        assert_eq!(
            read(&handle, Limit::HighWatermark),
            ["witness", "committed"]
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn compaction_drops_aborted_records_and_later_their_markers_but_stops_at_an_open_transaction()
{
    let config = Config {
        compact_every_ms: 10,
        ..forgetful()
    };
    let configs = [
        ("cleanup.policy", "compact"),
        ("min.cleanable.dirty.ratio", "0"),
        ("segment.bytes", "16384"),
        ("delete.retention.ms", "0"),
    ];
    let (cluster, partition, handle) = lone(config, &configs).await;
    let mut writer = Writer::new(7);
    for (key, value, is_commit) in [
        ("a", "old", true),
        ("a", "kept", true),
        ("a", "aborted", false),
        ("b", "last", true),
    ] {
        writer.write(&handle, key, value, None).await;
        writer.end(&handle, is_commit).await;
    }
    writer.write(&handle, "a", "open", None).await;
    let offsets = |handle: &Handle| {
        stable(handle)
            .0
            .iter()
            .map(|batch| batch.header.base_offset.0)
            .collect::<Vec<_>>()
    };
    let fill = async || {
        let mut builder = Builder::default();
        builder.push(clock::wall_ms(), Some(b"large"), Some(&[7; 10_000]));
        handle
            .append(append(builder.build().unwrap(), Acks::All))
            .await
            .unwrap();
    };
    fill().await;
    fill().await;
    assert_eq!(committed(&handle), ["old", "kept", "last"]);

    writer.end(&handle, false).await;
    // Each compaction needs a new closed segment. The first drops records, the second dates markers, the third drops them.
    for round in 0.. {
        if !offsets(&handle).contains(&5) {
            break;
        }
        assert!(round < 50, "the abort marker is still there");
        fill().await;
        cluster.until(1, partition, |s| s.size_bytes < 22_000).await;
        assert!(committed(&handle).ends_with(&["kept".to_owned(), "last".to_owned()]));
    }
    assert_eq!(committed(&handle), ["kept", "last"]);
    assert_eq!(offsets(&handle)[..4], [2, 3, 6, 7]);
    assert!(
        stable(&handle)
            .1
            .iter()
            .all(|aborted| aborted.marker_offset > Offset(7))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn file_ranges_come_with_their_aborted_transactions_and_never_show_a_held_record() {
    let (cluster, partition, handle) = lone(forgetful(), &[]).await;
    let reads = ClientReads::new(1 << 20, 1 << 20);
    let read = |limit| reads.read(&handle, from(0, limit), true).unwrap();
    let large = "x".repeat(100_000);
    let mut writer = Writer::new(7);
    writer.write(&handle, "k", &large, None).await;
    writer.end(&handle, false).await;
    cluster
        .until(1, partition, |s| s.last_stable_offset == Offset(2))
        .await;
    let data = read(Limit::LastStable);
    assert_eq!((data.files.len(), data.batches.len()), (1, 0));
    assert_eq!((data.aborted.len(), data.aborted), (1, stable(&handle).1));

    let in_an_hour = Some(clock::wall_ms() + 3_600_000);
    writer.write(&handle, "k", &large, in_an_hour).await;
    writer.end(&handle, true).await;
    cluster
        .until(1, partition, |s| s.held == 1 && s.readable_end == s.log_end)
        .await;
    let data = read(Limit::HighWatermark);
    assert!(data.files.is_empty());
    assert!((large.len()..2 * large.len()).contains(&data.size_bytes()));
}
