//! The replicas of tiered partitions and their keeper. The tests publish manifests in the place of the uploader.

mod stored;

use machine::metadata::archive::{LEVEL, Publication, Request};
use machine::metadata::image::ConfigResource;
use model::archive::{LogKey, ManifestRef, ObjectName};

use super::*;

const TIMELINE: Uuid = Uuid::from_u128(9);
const ENABLE: (&str, &str) = ("remote.storage.enable", "true");
const FOR_EVER: (&str, &str) = ("retention.ms", "-1");

/// Two brokers at level 10 with a store, which sweep all the time.
async fn cluster() -> Cluster {
    let mut cluster = Cluster::start(2).await;
    let (level, registrations) = (LEVEL.0, cluster.metadata.image().registrations());
    cluster
        .submit(Command::FinalizeLevel {
            level,
            registrations,
        })
        .await;
    let begin = Request::Begin {
        writer: Uuid::nil(),
        store: "memory".into(),
        fresh: TIMELINE,
    };
    cluster.submit(Command::Archive(begin)).await;
    let own = Some(archive::Store::in_memory());
    for broker in cluster.brokers.values_mut() {
        assert!(broker.partitions.stop().await);
        let parts = Parts {
            config: Config {
                sweep_ms: 10,
                ..Config::default()
            },
            settings: BTreeMap::new(),
            directory: broker.directory.path().to_owned(),
            left: Shutdown::Clean,
            metadata: cluster.metadata.clone(),
            mesh: broker.mesh.clone(),
            stores: tier::Stores {
                own: own.clone(),
                parent: None,
            },
            telemetry: Telemetry::default(),
        };
        broker.partitions = start(parts).unwrap();
    }
    cluster
}

/// Passes the replica's checks of the store until it has deleted its records below `end`.
async fn pass_checks(replica: &Handle, end: i64) {
    let passing = async {
        while replica.status().local_start < Offset(end) {
            if let Some(check) = replica.due_check() {
                replica.pass_check(check.offsets.end);
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    let limit = Duration::from_secs(60);
    tokio::time::timeout(limit, passing).await.unwrap();
}

impl Cluster {
    async fn until_tiered(&self, partition: TopicPartition, is_tiered: bool) {
        let mut images = self.metadata.watch();
        let seen = images.wait_for(|image| image.archive.tier(partition).is_some() == is_tiered);
        let seen = tokio::time::timeout(Duration::from_secs(30), seen).await;
        seen.unwrap().unwrap();
    }

    /// The first manifest of a partition that broker 1 leads.
    async fn publish_up_to(&self, partition: TopicPartition, end: i64) {
        self.until_tiered(partition, true).await;
        let leader_epoch = self.handle(1, partition).status().leader_epoch;
        let object = ObjectName {
            timeline: TIMELINE,
            deadline_ms: i64::MAX,
            id: Uuid::nil(),
        };
        let publications = vec![Publication {
            log: LogKey::Partition(partition),
            by: BrokerId(1),
            leader_epoch: Some(leader_epoch),
            before: None,
            manifest: ManifestRef {
                object,
                start: 0,
                end,
                epoch: leader_epoch.0.into(),
                bytes: 1,
                inherited: 0,
                waits_from: None,
            },
            deadline_ms: i64::MAX,
        }];
        self.submit(Command::Archive(Request::Publish { publications }))
            .await;
    }

    /// A topic on both brokers, whose three records are only in the store.
    async fn offloaded_topic(&self) -> TopicPartition {
        let configs = [ENABLE, FOR_EVER, ("local.retention.ms", "1")];
        let partition = self.topic(&[1, 2], &configs).await;
        for value in ["a", "b", "c"] {
            put(&self.handle(1, partition), value).await;
        }
        assert_eq!(self.handle(1, partition).status().local_start, Offset(0));
        self.publish_up_to(partition, 3).await;
        for broker in [1, 2] {
            pass_checks(&self.handle(broker, partition), 3).await;
        }
        partition
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_see_the_start_of_the_tier_and_a_deletion_moves_it_in_the_metadata() {
    let cluster = cluster().await;
    let partition = cluster.offloaded_topic().await;
    let leader = cluster.handle(1, partition);
    assert_eq!(leader.status().log_start, Offset(0));
    assert_eq!(leader.upload_due(), None);

    assert_eq!(leader.delete_records(Offset(2)).await, Ok(Offset(2)));
    let tier = cluster.metadata.image().archive.tier(partition).unwrap();
    assert_eq!((tier.start, tier.end()), (Offset(2), Offset(3)));
    assert_eq!(leader.deleted_in_sync(Offset(2)).await, Ok(()));
    assert_eq!(leader.low_watermark(), Offset(2));
    cluster
        .until(2, partition, |now| now.log_start == Offset(2))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_replica_keeps_its_records_until_its_own_check_has_passed() {
    let cluster = cluster().await;
    let configs = [ENABLE, FOR_EVER, ("local.retention.ms", "1")];
    let partition = cluster.topic(&[1, 2], &configs).await;
    put(&cluster.handle(1, partition), "a").await;
    cluster.publish_up_to(partition, 1).await;
    for (broker, has_content) in [(1, true), (2, false)] {
        let replica = cluster.handle(broker, partition);
        let asked = async {
            while replica.due_check().is_none() {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        let limit = Duration::from_secs(60);
        tokio::time::timeout(limit, asked).await.unwrap();
        // A release runs a sweep, and the driver answers in order.
        replica.release_retention(Offset(0));
        replica.producers().await;
        let offsets = Offset(0)..Offset(1);
        assert_eq!(
            replica.due_check(),
            Some(tier::Check {
                offsets,
                has_content
            })
        );
        pass_checks(&replica, 1).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slab_is_due_when_local_retention_waits_for_it() {
    let cluster = cluster().await;
    let configs = [ENABLE, FOR_EVER, ("local.retention.bytes", "0")];
    let partition = cluster.topic(&[1], &configs).await;
    let leader = cluster.handle(1, partition);
    put(&leader, "a").await;
    cluster.publish_up_to(partition, 1).await;
    pass_checks(&leader, 1).await;

    put(&leader, "b").await;
    // A release runs a sweep, and the driver answers in order.
    leader.release_retention(Offset(0));
    leader.producers().await.unwrap();
    assert_eq!(leader.upload_due(), Some(Offset(2)));
    assert_eq!(leader.status().local_start, Offset(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn total_retention_deletes_local_records_through_the_metadata() {
    let cluster = cluster().await;
    let partition = cluster
        .topic(&[1, 2], &[ENABLE, ("retention.ms", "1")])
        .await;
    put(&cluster.handle(1, partition), "a").await;
    for broker in [1, 2] {
        let is_trimmed = |now: &Status| now.log_start == Offset(1);
        cluster.until(broker, partition, is_trimmed).await;
    }
    let tier = cluster.metadata.image().archive.tier(partition).unwrap();
    assert_eq!(tier.start, Offset(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_end_of_tiering_gives_up_the_records_that_are_only_in_the_store() {
    let cluster = cluster().await;
    let partition = cluster.offloaded_topic().await;
    let set = |key: &str, value: &str| (key.to_owned(), Some(value.to_owned()));
    cluster
        .submit(Command::AlterConfigs {
            resource: ConfigResource::Topic(format!("topic-{}", partition.topic).into()),
            changes: vec![
                set("remote.storage.enable", "false"),
                set("remote.log.delete.on.disable", "true"),
            ],
        })
        .await;
    cluster.until_tiered(partition, false).await;
    for broker in [1, 2] {
        cluster
            .until(broker, partition, |now| now.log_start == Offset(3))
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_compacted_topic_that_asks_for_tiering_deletes_its_records_as_before() {
    let cluster = cluster().await;
    let configs = [ENABLE, FOR_EVER, ("cleanup.policy", "compact,delete")];
    let partition = cluster.topic(&[1], &configs).await;
    let leader = cluster.handle(1, partition);
    put(&leader, "a").await;
    assert_eq!(leader.delete_records(Offset(1)).await, Ok(Offset(1)));
    assert_eq!(leader.tier(), None);
}
