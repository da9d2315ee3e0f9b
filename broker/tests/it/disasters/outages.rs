//! All brokers die at once.

use super::Scene;

#[tokio::test]
async fn two_killed_brokers_serve_without_the_third() {
    let mut scene = Scene::start(3).await;
    for absent in 0..3 {
        scene.await_health().await;
        scene.kill(&[0, 1, 2]);
        let others: Vec<_> = (0..3).filter(|id| *id != absent).collect();
        scene.start_brokers(&others);
        scene.await_ready(&others).await;
        scene.write(5).await;
        scene.start_brokers(&[absent]);
    }
    scene.await_health().await;
    scene.assert_whole().await;
}

#[tokio::test]
async fn a_leader_that_returns_empty_cuts_no_other_log() {
    let mut scene = Scene::start(3).await;
    scene.await_health().await;
    let leader = scene.any().topic("t").await.unwrap().partitions[0]
        .leader
        .unwrap();
    scene.kill(&[0, 1, 2]);
    scene.empty(&[leader.try_into().unwrap()]);
    scene.start_brokers(&[0, 1, 2]);
    scene.await_health().await;
    scene.assert_whole().await;
}
