//! Leaders that need the contents of slabs: for versions of keys, for producers and for delayed records.

use archive::{Manifest, Slab};
use model::batch::DELIVER_AT;

use super::super::key_versions::{Outcome, VERSIONED, end, write, write_in};
use super::*;
use crate::tier::footer::Extra;
use crate::tier::tests::chunk;

const OFFLOADED: (&str, &str) = ("local.retention.ms", "1");

impl Cluster {
    /// Publishes all records of broker 1 as one slab, whose footer has no producers. `edit` changes its entry in the manifest.
    async fn store_all(&self, partition: TopicPartition, edit: impl FnOnce(&mut Slab)) {
        self.until_tiered(partition, true).await;
        let leader = self.handle(1, partition);
        let Status {
            leader_epoch,
            log_end,
            ..
        } = leader.status();
        let extra = Extra {
            is_stable: true,
            aborted: leader.0.aborted.overlapping(Offset(0)..log_end).unwrap(),
            ..Extra::default()
        };
        let store = leader.0.remote.stores().own.clone().unwrap();
        let to = store.timeline(TIMELINE).slabs(clock::wall_ms());
        let (mut writer, runs) = (to.begin(), leader.0.reader.read(Offset(0), 64 << 20));
        writer.put(chunk(&runs.unwrap())).await.unwrap();
        let slab = writer.finish(leader_epoch.0.into(), extra.encode());
        let mut slab = slab.await.unwrap();
        edit(&mut slab);
        let (log, slabs) = (LogKey::Partition(partition), vec![slab]);
        let publications = vec![Publication {
            log,
            by: BrokerId(1),
            leader_epoch: Some(leader_epoch),
            before: None,
            manifest: to.manifest(&Manifest { log, slabs }).await.unwrap(),
            deadline_ms: i64::MAX,
        }];
        self.submit(Command::Archive(Request::Publish { publications }))
            .await;
    }

    /// Starts broker 1 again without its replica of `partition`.
    async fn empty_leader(&mut self, partition: TopicPartition) -> Handle {
        let stores = self.handle(1, partition).0.remote.stores().clone();
        let broker = self.brokers.get_mut(&1).unwrap();
        assert!(broker.partitions.stop().await);
        broker.directory = tempfile::tempdir().unwrap();
        let parts = Parts {
            config: Config::default(),
            settings: BTreeMap::new(),
            directory: broker.directory.path().to_owned(),
            left: Shutdown::Unclean,
            metadata: self.metadata.clone(),
            mesh: broker.mesh.clone(),
            stores,
            telemetry: Telemetry::default(),
        };
        broker.partitions = start(parts).unwrap();
        self.until(1, partition, |now| now.role == Role::Leader)
            .await
    }
}

/// Writes as a producer that retries.
async fn settled(handle: &Handle, key: &str, version: i64) -> Outcome {
    let retried = async {
        loop {
            match write(handle, key, version).await {
                Outcome::Later => {}
                outcome => return outcome,
            }
        }
    };
    let limit = Duration::from_secs(60);
    tokio::time::timeout(limit, retried).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn committed_versions_in_the_store_count_on_this_leader_and_the_next() {
    let cluster = cluster().await;
    let configs = [ENABLE, FOR_EVER, OFFLOADED, VERSIONED];
    let partition = cluster.topic(&[1, 2], &configs).await;
    let first = cluster.handle(1, partition);
    assert_eq!(write(&first, "a", 7).await, Outcome::Stored);
    assert_eq!(write_in(&first, (1, 0), "a", 9).await, Outcome::Stored);
    end(&first, 1, false).await;
    assert_eq!(write(&first, "b", 9).await, Outcome::Stored);
    cluster.store_all(partition, |_| {}).await;
    for broker in [1, 2] {
        pass_checks(&cluster.handle(broker, partition), 4).await;
    }
    assert_eq!(settled(&first, "b", 3).await, Outcome::Stale);

    cluster.fence(1).await;
    let next = cluster.until(2, partition, |now| now.role == Role::Leader);
    let next = next.await;
    assert_eq!(settled(&next, "b", 3).await, Outcome::Stale);
    assert_eq!(settled(&next, "a", 6).await, Outcome::Stale);
    assert_eq!(settled(&next, "a", 8).await, Outcome::Stored);
    assert_eq!(settled(&next, "c", 1).await, Outcome::Stored);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unreadable_slab_holds_back_only_the_keys_that_the_local_log_lacks() {
    let cluster = cluster().await;
    let configs = [ENABLE, FOR_EVER, OFFLOADED, VERSIONED];
    let partition = cluster.topic(&[1, 2], &configs).await;
    let first = cluster.handle(1, partition);
    assert_eq!(write(&first, "old", 9).await, Outcome::Stored);
    assert_eq!(write(&first, "old", 3).await, Outcome::Stale);
    cluster.store_all(partition, |of| of.footer.crc ^= 1).await;
    for broker in [1, 2] {
        pass_checks(&cluster.handle(broker, partition), 1).await;
    }
    assert_eq!(write(&first, "local", 9).await, Outcome::Stored);

    cluster.fence(1).await;
    let next = cluster.until(2, partition, |now| now.role == Role::Leader);
    let next = next.await;
    assert_eq!(write(&next, "old", 3).await, Outcome::Later);
    assert_eq!(write(&next, "local", 3).await, Outcome::Stale);
    assert_eq!(write(&next, "local", 10).await, Outcome::Stored);
    next.delete_records(Offset(1)).await.unwrap();
    assert_eq!(settled(&next, "old", 3).await, Outcome::Stored);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_empty_leader_recognises_a_retry_behind_a_damaged_footer() {
    let mut cluster = cluster().await;
    let partition = cluster.topic(&[1], &[ENABLE, FOR_EVER]).await;
    let batch = producer(0);
    let send = async |to: &Handle| to.append(append(batch.clone(), Acks::All)).await;
    send(&cluster.handle(1, partition)).await.unwrap();
    cluster.store_all(partition, |of| of.footer.crc ^= 1).await;
    let leader = cluster.empty_leader(partition).await;
    let retried = async {
        while send(&leader).await.is_err() {
            tokio::task::yield_now().await;
        }
    };
    let limit = Duration::from_secs(60);
    tokio::time::timeout(limit, retried).await.unwrap();
    assert_eq!(leader.status().log_end, Offset(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_empty_leader_refills_from_a_slab_with_a_damaged_footer() {
    let mut cluster = cluster().await;
    let partition = cluster.topic(&[1], &[ENABLE, FOR_EVER]).await;
    let first = cluster.handle(1, partition);
    put(&first, "before").await;
    let (mut delayed, due) = (Builder::default(), clock::wall_ms() + 3_600_000);
    let due = due.to_string();
    let headers = [(DELIVER_AT.as_bytes(), Some(due.as_bytes()))];
    delayed.push_with_headers(clock::wall_ms(), None, None, &headers);
    let delayed = append(delayed.build().unwrap(), Acks::All);
    first.append(delayed).await.unwrap();
    // More than one read of the slab takes.
    for _ in 0..6 {
        put(&first, &"x".repeat(900_000)).await;
    }
    let damage = |slab: &mut Slab| (slab.waits_from, slab.footer.crc) = (Some(1), !slab.footer.crc);
    cluster.store_all(partition, damage).await;
    let leader = cluster.empty_leader(partition).await;
    assert_eq!(leader.status().log_end, Offset(8));
    cluster.until(1, partition, |now| now.held == 1).await;
    let status = leader.0.remote.damage(&cluster.metadata.image());
    assert!(status.unwrap().contains("is damaged"));
}
