//! Brokers return on older copies of their directories.

use super::Scene;

/// These brokers have copies that lack the newest writes, and broker 2 knows it.
async fn with_copies(ids: &[usize]) -> Scene {
    let mut scene = Scene::start(3).await;
    scene.copy(ids);
    scene.write(20).await;
    scene.await_health().await;
    scene.await_witness(2, ids).await;
    scene
}

async fn restart_as_lost(scene: &mut Scene, ids: &[usize]) {
    for id in ids {
        let why = scene.cluster.exit(*id).await;
        assert!(why.contains("older than broker"), "{why}");
    }
    scene.start_brokers(ids);
}

#[tokio::test]
async fn a_copy_that_returns_after_an_outage_rejoins_and_cuts_no_other_log() {
    let mut scene = with_copies(&[0]).await;
    scene.kill(&[0, 1, 2]);
    scene.restore(&[0]);
    scene.start_brokers(&[0, 2]);
    restart_as_lost(&mut scene, &[0]).await;
    scene
        .await_readiness(0, "starting: this broker's metadata log is")
        .await;
    scene.start_brokers(&[1]);
    scene.await_health().await;
    scene.assert_whole().await;
    scene
        .any()
        .digests(0)
        .await
        .ok()
        .filter(|digests| !digests.differ())
        .unwrap();
}

#[tokio::test]
async fn two_copies_do_not_outvote_the_running_broker() {
    let mut scene = with_copies(&[0, 1]).await;
    // The running broker then follows broker 1 in the queue's shard, and both copies name broker 0 as its leader.
    scene.kill(&[0]);
    scene.write(5).await;
    scene.kill(&[1]);
    scene.restore(&[0, 1]);
    scene.start_brokers(&[0, 1]);
    restart_as_lost(&mut scene, &[0, 1]).await;
    for id in [0, 1] {
        scene
            .await_readiness(id, "starting: this broker's metadata log is")
            .await;
    }
    let report = scene.recover(0, false).await;
    assert_eq!((report.kept, report.fenced), (vec![0, 1, 2], vec![]));
    scene.await_health().await;
    scene.assert_whole().await;
}

#[tokio::test]
async fn a_broker_of_the_forgotten_history_stops_and_keeps_its_data() {
    let mut scene = with_copies(&[0, 1]).await;
    scene.kill(&[0, 1, 2]);
    scene.restore(&[0, 1]);
    scene.start_brokers(&[0, 1]);
    scene.await_ready(&[0, 1]).await;
    scene.start_brokers(&[2]);
    let why = scene.cluster.exit(2).await;
    assert!(
        why.contains("may hold acknowledged data that the running cluster lacks"),
        "{why}"
    );
    assert_eq!(scene.readiness(0).await.unwrap(), "ready\n");

    scene.kill(&[0, 1]);
    scene.start_brokers(&[2]);
    scene.recover(2, false).await;
    scene.start_brokers(&[0]);
    let why = scene.cluster.exit(0).await;
    assert!(why.contains("by the forced recovery 'test'"), "{why}");
    scene.empty(&[0, 1]);
    scene.start_brokers(&[0, 1]);
    scene.await_health().await;
    scene.assert_whole().await;
}
