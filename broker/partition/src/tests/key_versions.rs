//! The versions of keys together with transactions.

use machine::replica::transactions::Verification;
use model::batch::txn::{Marker, Producer};

use super::*;

pub(super) const VERSIONED: (&str, &str) = ("millrace.key.version.header", "v");

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Stored,
    Stale,
    /// The producer is told to try again.
    Later,
}

async fn offer(handle: &Handle, mut builder: Builder, origin: Origin, of: (&str, i64)) -> Outcome {
    let version = of.1.to_string();
    let headers = [(&b"v"[..], Some(version.as_bytes()))];
    builder.push_with_headers(clock::wall_ms(), Some(of.0.as_bytes()), None, &headers);
    let append = append(builder.build().unwrap(), Acks::All);
    match handle.append(Append { origin, ..append }).await {
        Ok(_) => Outcome::Stored,
        Err(AppendError::ChecksFailed(_)) => Outcome::Stale,
        Err(AppendError::NotLeader { .. }) => Outcome::Later,
        Err(error) => panic!("{error}"),
    }
}

pub(super) async fn write(handle: &Handle, key: &str, version: i64) -> Outcome {
    offer(handle, Builder::default(), Origin::Client, (key, version)).await
}

/// Writes in the transaction of the producer `id`.
pub(super) async fn write_in(
    handle: &Handle,
    (id, sequence): (i64, i32),
    key: &str,
    version: i64,
) -> Outcome {
    let builder = Builder::default().producer(id, 0, sequence).transactional();
    let origin = Origin::Opening(Verification::Added);
    offer(handle, builder, origin, (key, version)).await
}

pub(super) async fn end(handle: &Handle, id: i64, is_commit: bool) {
    let marker = Marker {
        producer: Producer { id, epoch: 1 },
        is_commit,
        coordinator_epoch: 0,
        raises_epoch: true,
    };
    let append = append(marker.batch(clock::wall_ms()), Acks::All);
    let origin = Origin::Marker(marker);
    handle.append(Append { origin, ..append }).await.unwrap();
}

/// A topic on two brokers, and its leader.
async fn versioned() -> (Cluster, TopicPartition, Handle) {
    let cluster = Cluster::start(2).await;
    let finalize = Command::FinalizeLevel {
        level: machine::metadata::archive::LEVEL.0,
        registrations: cluster.metadata.image().registrations(),
    };
    cluster.submit(finalize).await;
    let partition = cluster.topic(&[1, 2], &[VERSIONED]).await;
    let leader = cluster.handle(1, partition);
    (cluster, partition, leader)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_aborted_version_does_not_count_on_this_leader_or_the_next() {
    let (cluster, partition, first) = versioned().await;
    for (sequence, key) in (0..).zip(["a", "b"]) {
        assert_eq!(write(&first, key, 7).await, Outcome::Stored);
        let written = write_in(&first, (1, sequence), key, 9).await;
        assert_eq!(written, Outcome::Stored);
    }
    end(&first, 1, false).await;
    assert_eq!(write(&first, "a", 8).await, Outcome::Stored);

    cluster.fence(1).await;
    let next = cluster.until(2, partition, |now| now.role == Role::Leader);
    let next = next.await;
    assert_eq!(write(&next, "b", 6).await, Outcome::Stale);
    assert_eq!(write(&next, "b", 8).await, Outcome::Stored);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_version_below_that_of_an_open_transaction_waits_for_its_outcome() {
    let (_cluster, _, handle) = versioned().await;
    assert_eq!(write(&handle, "a", 7).await, Outcome::Stored);
    assert_eq!(write_in(&handle, (1, 0), "a", 9).await, Outcome::Stored);
    assert_eq!(write(&handle, "a", 8).await, Outcome::Later);
    assert_eq!(write(&handle, "a", 6).await, Outcome::Stale);
    assert_eq!(write_in(&handle, (1, 1), "a", 8).await, Outcome::Stale);
    assert_eq!(write_in(&handle, (1, 1), "b", 1).await, Outcome::Stored);
    assert_eq!(write(&handle, "b", 5).await, Outcome::Stored);
    end(&handle, 1, true).await;
    assert_eq!(write(&handle, "a", 8).await, Outcome::Stale);
    assert_eq!(write(&handle, "b", 4).await, Outcome::Stale);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_whose_marker_is_deleted_unread_holds_no_key_back() {
    let (_cluster, _, handle) = versioned().await;
    assert_eq!(write_in(&handle, (1, 0), "a", 9).await, Outcome::Stored);
    assert_eq!(write(&handle, "b", 1).await, Outcome::Stored);
    end(&handle, 1, false).await;
    handle.delete_records(Offset(3)).await.unwrap();
    assert_eq!(write(&handle, "a", 8).await, Outcome::Stored);
}
