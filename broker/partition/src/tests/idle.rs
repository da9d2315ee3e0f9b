use std::{fs, time::SystemTime};

use super::*;

/// The files of the log that this process has open.
fn open_files(log: &Path) -> usize {
    let log = log.canonicalize().unwrap();
    let descriptors = fs::read_dir("/proc/self/fd").unwrap().flatten();
    let files = descriptors.filter_map(|entry| fs::read_link(entry.path()).ok());
    files.filter(|file| file.starts_with(&log)).count()
}

async fn await_closed(log: &Path) {
    let closed = async {
        while open_files(log) > 0 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    let waited = tokio::time::timeout(Duration::from_secs(30), closed).await;
    waited.expect("no file of the log is open");
}

fn written(log: &Path) -> BTreeMap<PathBuf, SystemTime> {
    let files = fs::read_dir(log).unwrap().map(Result::unwrap);
    files
        .map(|file| (file.path(), file.metadata().unwrap().modified().unwrap()))
        .collect()
}

/// A stopped broker whose only partition has three records of one producer, and the directory of that log.
async fn stopped() -> (Cluster, TopicPartition, PathBuf) {
    let (cluster, partition, handle) = lone(Config::default(), &[]).await;
    for sequence in 0..3 {
        let batch = append(producer(sequence), Acks::All);
        handle.append(batch).await.unwrap();
    }
    assert!(cluster.stop(1).await);
    let segment = segment_of(cluster.directory(1), partition);
    (cluster, partition, segment.parent().unwrap().to_owned())
}

fn leads_with(records: i64) -> impl Fn(&Status) -> bool {
    move |status| status.role == Role::Leader && status.high_watermark == Offset(records)
}

#[tokio::test(flavor = "multi_thread")]
async fn start_opens_no_segment_of_an_idle_partition_and_stop_writes_none_of_its_files() {
    let (mut cluster, partition, log) = stopped().await;
    let before = written(&log);
    for left in [Shutdown::Clean, Shutdown::Unclean] {
        cluster.resume(1, left);
        cluster.until(1, partition, leads_with(3)).await;
        // The broker before may hold the segment for a moment longer. An opened one would stay open.
        await_closed(&log).await;
        assert!(cluster.stop(1).await);
        assert_eq!(written(&log), before);
    }
    cluster.resume(1, Shutdown::Clean);
    let handle = cluster.until(1, partition, leads_with(3)).await;
    assert_eq!(read(&handle, Limit::HighWatermark), ["v"; 3]);
    assert_ne!(open_files(&log), 0);
    for sequence in [1, 3] {
        let appended = handle.append(append(producer(sequence), Acks::All)).await;
        assert_eq!(appended.unwrap().base_offset, Offset(sequence.into()));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn summary_from_before_a_later_write_is_ignored() {
    let (mut cluster, partition, _) = stopped().await;
    let summaries = cluster.directory(1).join("log-summaries");
    let older = fs::read(&summaries).unwrap();
    cluster.resume(1, Shutdown::Clean);
    let handle = cluster.until(1, partition, leads_with(3)).await;
    handle.append(append(producer(3), Acks::All)).await.unwrap();
    assert!(cluster.stop(1).await);
    // As a build without summaries leaves the directory.
    fs::write(&summaries, older).unwrap();
    cluster.resume(1, Shutdown::Clean);
    let handle = cluster.until(1, partition, leads_with(4)).await;
    let again = handle.append(append(producer(2), Acks::All)).await;
    assert_eq!(again.unwrap().base_offset, Offset(2));
}

#[tokio::test(flavor = "multi_thread")]
async fn replica_whose_log_was_removed_claims_no_records() {
    let (mut cluster, partition, log) = stopped().await;
    fs::remove_dir_all(log).unwrap();
    cluster.resume(1, Shutdown::Clean);
    let handle = cluster
        .until(1, partition, |s| s.role == Role::Leader)
        .await;
    assert_eq!(handle.status().log_end, Offset(0));
}

#[tokio::test]
async fn returning_broker_joins_the_isr_of_many_partitions() {
    let mut image = Image::genesis();
    image.level = machine::metadata::recovery::LEVEL;
    let cluster = Cluster::start_on(image, 2, Config::default()).await;
    let topic = TopicId(Uuid::new_v4());
    let create = Command::CreateTopic {
        name: "many".to_owned(),
        id: topic,
        assignment: Assignment::Manual(vec![vec![BrokerId(1), BrokerId(2)]; 200]),
        configs: Vec::new(),
    };
    cluster.submit(create).await;
    cluster.fence(2).await;
    cluster.register(2).await;
    let mut images = cluster.metadata.watch();
    let joined = images.wait_for(|image| image.indexes().partitions.lagging_on(BrokerId(2)) == 0);
    let joined = tokio::time::timeout(Duration::from_secs(30), joined).await;
    assert!(joined.is_ok());
}

#[tokio::test(flavor = "multi_thread")]
async fn two_returning_brokers_join_the_isr_of_many_partitions() {
    let mut image = Image::genesis();
    image.level = machine::metadata::recovery::LEVEL;
    let cluster = Cluster::start_on(image, 3, Config::default()).await;
    let create = Command::CreateTopic {
        name: "many".to_owned(),
        id: TopicId(Uuid::new_v4()),
        assignment: Assignment::Manual(vec![vec![BrokerId(1), BrokerId(2), BrokerId(3)]; 200]),
        configs: Vec::new(),
    };
    cluster.submit(create).await;
    cluster.fence(2).await;
    cluster.fence(3).await;
    cluster.register(2).await;
    cluster.register(3).await;
    let mut images = cluster.metadata.watch();
    let joined = images.wait_for(|image| {
        let indexes = image.indexes();
        indexes.partitions.lagging_on(BrokerId(2)) + indexes.partitions.lagging_on(BrokerId(3)) == 0
    });
    let joined = tokio::time::timeout(Duration::from_secs(30), joined).await;
    assert!(joined.is_ok());
}

#[tokio::test(flavor = "multi_thread")]
async fn start_checks_the_end_of_a_log_with_uncommitted_batches() {
    let mut cluster = Cluster::start(2).await;
    let partition = cluster
        .topic(&[1, 2], &[("min.insync.replicas", "2")])
        .await;
    let leader = cluster.handle(1, partition);
    put(&leader, "both").await;
    cluster.disconnect(2);
    let alone = append(values(&["alone"]), Acks::Leader);
    leader.append(alone).await.unwrap();
    drop(leader);
    assert!(cluster.stop(1).await);
    let segment = segment_of(cluster.directory(1), partition);
    let log = segment.parent().unwrap();
    await_closed(log).await;
    cluster.resume(1, Shutdown::Clean);
    let holds_both = |status: &Status| status.log_end == Offset(2);
    cluster.until(1, partition, holds_both).await;
    assert_ne!(open_files(log), 0);
}
