//! The work for each replica in a stop and a start.

use super::*;

/// Three brokers with one driver each, so that a broker applies its assignments in the order of the topics' ids.
async fn with_one_driver() -> Cluster {
    let config = Config {
        drivers: 1,
        ..Config::default()
    };
    Cluster::start_with(3, config).await
}

async fn topic(cluster: &Cluster, id: u128, replicas: &[i32]) -> TopicPartition {
    let (id, configs) = (TopicId(Uuid::from_u128(id)), [("min.insync.replicas", "1")]);
    cluster.named_topic(id, replicas, &configs).await
}

async fn drain(cluster: &Cluster, id: i32) {
    let id = BrokerId(id);
    let epoch = cluster.metadata.image().brokers[&id].epoch;
    cluster.submit(Command::DrainBroker { id, epoch }).await;
}

fn led_by(id: i32) -> impl Fn(&Status) -> bool {
    move |status| status.leader == Some(BrokerId(id))
}

#[tokio::test(flavor = "multi_thread")]
async fn draining_broker_applies_only_the_assignments_of_its_leaders() {
    let cluster = with_one_driver().await;
    let partition = topic(&cluster, 1, &[1, 2, 3]).await;
    let last = topic(&cluster, 2, &[2, 3]).await;
    put(&cluster.handle(1, partition), "before").await;
    for id in [1, 2] {
        cluster.brokers[&id].partitions.announce_drain();
    }
    drain(&cluster, 1).await;
    cluster.until(1, partition, led_by(2)).await;
    drain(&cluster, 2).await;
    cluster.until(2, last, led_by(3)).await;
    let leader = cluster.until(3, partition, led_by(3)).await;
    put(&leader, "after").await;
    assert_eq!(read(&leader, Limit::HighWatermark), ["before", "after"]);
    let known = [1, 2, 3].map(|id| {
        let status = cluster.handle(id, partition).status();
        (status.partition_epoch, status.log_end.0)
    });
    assert_eq!(known, [(1, 1), (0, 1), (2, 2)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn draining_follower_sends_its_readers_back_to_the_leader() {
    let cluster = with_one_driver().await;
    let partition = topic(&cluster, 1, &[1, 2, 3]).await;
    let follower = cluster.handle(2, partition);
    assert!(follower.check_serves(true, None).is_ok());
    cluster.brokers[&2].partitions.announce_drain();
    drain(&cluster, 2).await;
    cluster.until(2, partition, |s| s.isr.len() == 2).await;
    assert!(follower.check_serves(true, None).is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn first_image_assigns_each_replica_once() {
    let cluster = Cluster::start(1).await;
    for id in 1..=3 {
        topic(&cluster, id, &[1]).await;
    }
    let mut image = Image::clone(&cluster.metadata.image());
    let driver = Mailbox::default();
    let mut follower = roster::Follower {
        this: BrokerId(1),
        drivers: vec![driver.clone()],
        file: BTreeMap::new(),
        throttles: Arc::new(peers::Throttles::new(1, cluster.metadata.background())),
        told: Image::default(),
        guarded: Default::default(),
    };
    image.in_sync_default = Some(1);
    follower.follow(&image);
    assert_eq!(driver.waiting_jobs(), 3);
    image.in_sync_default = Some(2);
    follower.follow(&image);
    assert_eq!(driver.waiting_jobs(), 6, "a new default reaches them all");
}

#[tokio::test(flavor = "multi_thread")]
async fn assignment_allocates_no_new_lists_for_the_handles() {
    let cluster = Cluster::start(3).await;
    let partition = topic(&cluster, 1, &[1, 2, 3]).await;
    let leader = cluster.handle(1, partition);
    let capacity = || leader.0.snapshot.read().isr.capacity();
    let before = capacity();
    cluster.fence(3).await;
    cluster.until(1, partition, |s| s.isr.len() == 2).await;
    assert_eq!(capacity(), before, "a new list would have room for two");
}
