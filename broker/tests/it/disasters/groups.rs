//! A group's coordinator dies.

use serde_json::{from_value, json};

use super::{Scene, until};

#[tokio::test]
async fn a_complete_list_never_lacks_the_group_of_a_dead_coordinator() {
    let mut scene = Scene::start(3).await;
    let offsets: Vec<_> = from_value(json!([{"topic": "t", "partition": 0, "offset": 1}])).unwrap();
    until("the group", async || {
        scene.any().set_start_offsets("g", &offsets).await.ok()
    })
    .await;
    scene.await_health().await;
    let is_listed = async || scene.any().every_group().await.ok()?.pop();
    until("the group in the list", is_listed).await;

    let coordinator = scene.any().group("g").await.unwrap().coordinator;
    scene.kill(&[coordinator.try_into().unwrap()]);
    let listed = until("a complete list", async || {
        scene.any().every_group().await.ok()
    })
    .await;
    assert_eq!(Vec::from_iter(listed.iter().map(|group| &*group.id)), ["g"]);
}
