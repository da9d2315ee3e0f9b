use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_whose_write_blocks_gives_way_where_enough_replicas_remain() {
    let config = Config {
        drivers: 1,
        ..Config::default()
    };
    let mut cluster = Cluster::start_with(3, config.clone()).await;
    let impatient = Config {
        sync_timeout_ms: 200,
        ..config
    };
    cluster.stop(1).await;
    cluster.resume_with(1, Shutdown::Clean, impatient);
    let needed = cluster.topic(&[1, 2], &[]).await;
    let partition = cluster.topic(&[1, 2, 3], &[]).await;
    // The first append creates this file, and the opening of a pipe blocks until it has a reader.
    let pipe = segment_of(cluster.directory(1), partition);
    std::fs::create_dir_all(pipe.parent().unwrap()).unwrap();
    let made = std::process::Command::new("mkfifo").arg(&pipe).status();
    assert!(made.unwrap().success());
    let old = cluster.handle(1, partition);
    let blocked = tokio::spawn(async move { old.append(append(values(&["v"]), Acks::All)).await });

    let new = cluster
        .until(2, partition, |s| s.role == Role::Leader)
        .await;
    put(&new, "served").await;
    let image = cluster.metadata.image();
    assert_eq!(image.topics[&needed.topic].partitions[0].isr.len(), 2);
    let _reader = std::fs::File::open(pipe).unwrap();
    blocked.await.unwrap().unwrap_err();
}
