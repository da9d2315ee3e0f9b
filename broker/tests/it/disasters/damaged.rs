//! One bit flips in a file of a stopped broker.

use std::path::{Path, PathBuf};

use serde_json::{from_value, json};

use super::{Scene, until};

/// The largest file of that folder with that extension.
fn largest(folder: &Path, extension: &str) -> Option<PathBuf> {
    let files = std::fs::read_dir(folder)
        .ok()?
        .map(|file| file.unwrap().path());
    let files = files.filter(|path| path.extension().is_some_and(|found| found == extension));
    files.max_by_key(|path| path.metadata().map_or(0, |file| file.len()))
}

/// Flips a bit in the middle of the written part.
fn flip(path: &Path) {
    let mut bytes = std::fs::read(path).unwrap();
    let mut middle = bytes.iter().rposition(|byte| *byte != 0).unwrap() / 2;
    // A record is padded to 8 bytes, and no checksum covers the padding.
    if path.extension().is_some_and(|found| found == "wal") {
        middle -= middle % 8;
    }
    bytes[middle] ^= 4;
    std::fs::write(path, bytes).unwrap();
}

/// Broker 0 has a snapshot of the metadata and of the queue's shard, and a body log.
async fn with_snapshots(count: usize) -> Scene {
    let mut scene = Scene::start(count).await;
    let dir = scene.cluster.data_dir(0);
    let mut number = 0;
    while !dir.join("raft/snapshots/0.snapshot").exists() {
        number += 1;
        let spec = json!({"kind": "classic", "arguments": {"x-pad": "x".repeat(4_000)}});
        scene
            .any()
            .put_queue("/", &format!("q{number}"), &from_value(spec).unwrap())
            .await
            .unwrap();
    }
    while !dir.join("raft/snapshots/1.snapshot").exists() {
        scene.write(50).await;
    }
    scene.await_health().await;
    scene
}

#[tokio::test]
async fn a_broker_starts_on_any_damaged_raft_file_and_copies_the_group_again() {
    let mut scene = with_snapshots(3).await;
    let dir = scene.cluster.data_dir(0);
    let directory = async |scene: &Scene| {
        scene
            .any()
            .cluster()
            .await
            .unwrap()
            .brokers
            .remove(0)
            .incarnation
    };
    let before = directory(&scene).await;
    // The broker reads a body only when it delivers the message or sends a snapshot.
    let files = [
        (largest(&dir.join("shards/0"), "log").unwrap(), None),
        (
            largest(&dir.join("raft/wal"), "wal").unwrap(),
            Some("the write-ahead log is damaged"),
        ),
        (
            dir.join("raft/snapshots/0.snapshot"),
            Some("discards its damaged copy"),
        ),
        (
            dir.join("raft/snapshots/1.snapshot"),
            Some("discards its damaged copy"),
        ),
        (dir.join("history"), Some("the history file is damaged")),
        (dir.join("broker.properties"), Some("the file is damaged")),
    ];
    for (file, logged) in files {
        scene.write(1).await;
        until(&format!("{}", file.display()), async || {
            file.exists().then_some(())
        })
        .await;
        scene.kill(&[0]);
        flip(&file);
        scene.start_brokers(&[0]);
        scene.await_health().await;
        let errors = std::fs::read_to_string(scene.cluster.errors(0)).unwrap();
        assert!(
            logged.is_none_or(|words| errors.contains(words)),
            "{file:?}"
        );
        // Broker 0 is needed for the majority now.
        scene.kill(&[1]);
        scene.assert_whole().await;
        scene.start_brokers(&[1]);
        scene.await_health().await;
        for _ in (0..100).take_while(|_| !dir.join("raft/snapshots/1.snapshot").exists()) {
            scene.write(50).await;
        }
    }
    assert_eq!(directory(&scene).await, before);
}

#[tokio::test]
async fn a_broker_with_a_damaged_history_and_a_damaged_snapshot_copies_the_metadata() {
    let mut scene = with_snapshots(3).await;
    let dir = scene.cluster.data_dir(0);
    scene.kill(&[0]);
    flip(&dir.join("history"));
    flip(&dir.join("raft/snapshots/0.snapshot"));
    scene.start_brokers(&[0]);
    scene.await_health().await;
    // Broker 0 is needed for the majority now.
    scene.kill(&[1]);
    scene.assert_whole().await;
}

#[tokio::test]
async fn the_only_copy_of_a_shard_is_discarded_only_by_force() {
    let mut scene = with_snapshots(1).await;
    let snapshot = scene.cluster.data_dir(0).join("raft/snapshots/1.snapshot");
    scene.kill(&[0]);
    flip(&snapshot);
    scene.start_brokers(&[0]);
    scene.await_ready(&[0]).await;
    scene.await_records(scene.written).await;
    assert_eq!(
        scene.any().health().await.unwrap().queues_unavailable.count,
        1
    );
    let has_loss =
        async || Some(scene.recover(0, true).await).filter(|report| report.groups.len() == 1);
    assert_eq!(
        until("a plan", has_loss).await.queues_lost.first[0].name,
        "work"
    );
    assert!(snapshot.exists());
    scene.recover(0, false).await;
    scene.await_health().await;
    let mut client = scene.amqp().await;
    crate::shards::publish(&mut client, 7..9).await;
    crate::shards::expect(&mut client, 7..9).await;
}
