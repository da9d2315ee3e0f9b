//! A majority of the disks is lost.

use api::admin::{QuorumGroup, RecoveryRequest, RecoveryState};
use serde_json::{from_value, json};

use super::{Scene, until};

#[tokio::test]
async fn a_recovery_is_refused_while_a_majority_answers_and_without_the_id() {
    let mut scene = Scene::start(3).await;
    scene.await_health().await;
    scene.kill(&[2]);
    for (name, cluster_id, why) in [
        ("r", "it", "still answers"),
        ("r", "", "cluster id is not"),
        ("r", "other", "cluster id is not"),
        ("r\n", "it", "the name must"),
    ] {
        let request = RecoveryRequest {
            name: name.to_owned(),
            cluster_id: cluster_id.to_owned(),
            ..RecoveryRequest::default()
        };
        let refused = scene.any().recover(&request).await.unwrap_err().to_string();
        assert!(refused.contains(why), "{refused}");
    }
}

#[tokio::test]
async fn the_plan_vouches_for_no_partition_of_a_restored_survivor() {
    let mut scene = Scene::start(3).await;
    scene.await_health().await;
    scene.copy(&[0]);
    scene.write(5).await;
    scene.kill(&[0, 1, 2]);
    scene.restore(&[0]);
    scene.start_brokers(&[0]);
    let plan = scene.recover(0, true).await;
    assert_eq!(
        (plan.partitions_kept, plan.partitions_at_risk.count),
        (0, 1)
    );
}

async fn one_of_three_survives(is_restarted: bool) {
    let mut scene = Scene::start(3).await;
    for single in ["a", "b", "c"] {
        scene.create(single, 1).await;
    }
    scene.await_health().await;
    scene.kill(&[1]);
    scene.write(5).await;
    let lost = [1, 2];
    scene.copy(&[2]);
    scene.kill(&[2]);
    scene.empty(&lost);
    if is_restarted {
        scene.kill(&[0]);
        scene.start_brokers(&[0]);
    }
    scene.start_brokers(&lost);
    let advises = |id: &usize| {
        std::fs::read_to_string(scene.cluster.errors(*id))
            .unwrap()
            .contains("cluster recover")
    };
    until("advice", async || lost.iter().any(advises).then_some(())).await;
    scene.kill(&lost);

    let plan = scene.recover(0, true).await;
    assert_eq!(
        (plan.state, &plan.cluster_id[..]),
        (RecoveryState::Planned, "it")
    );
    assert_eq!(
        (&plan.kept[..], &plan.fenced[..], &plan.to_start[..]),
        (&[0][..], &[1, 2][..], &[1, 2][..])
    );
    assert_eq!(
        (
            plan.partitions_kept,
            plan.partitions_at_risk.count,
            plan.partitions_lost.count,
            plan.queues_at_risk.count
        ),
        if is_restarted {
            (1, 1, 2, 1)
        } else {
            (2, 0, 2, 1)
        }
    );
    assert_eq!(scene.recover(0, false).await.state, RecoveryState::Started);
    assert_eq!(
        scene.recover(0, false).await.state,
        RecoveryState::StartedEarlier
    );
    if is_restarted {
        let waits = async || {
            scene
                .readiness(0)
                .await?
                .contains("give 1, 2 new volumes")
                .then_some(())
        };
        until("the next step of the recovery", waits).await;
    }
    scene.start_brokers(&[1, 2]);
    scene.await_health().await;
    scene.assert_whole().await;

    // A later outage has nothing to do with the recovery.
    scene.kill(&[0, 1, 2]);
    scene.start_brokers(&[0]);
    scene
        .await_readiness(
            0,
            "starting: no controller, and these voters cannot be reached: 1, 2; start them, or see",
        )
        .await;
    scene.start_brokers(&[1, 2]);
    scene.await_health().await;

    scene.kill(&[2]);
    scene.restore(&[2]);
    scene.start_brokers(&[2]);
    assert!(
        scene
            .cluster
            .exit(2)
            .await
            .contains("by the forced recovery 'test'")
    );
    scene.kill(&[0, 1]);
    scene.start_brokers(&[2]);
    assert!(
        scene
            .cluster
            .exit(2)
            .await
            .contains("by the forced recovery 'test'")
    );
}

#[tokio::test]
async fn the_cluster_goes_on_from_a_running_survivor() {
    one_of_three_survives(false).await;
}

#[tokio::test]
async fn the_cluster_goes_on_from_a_restarted_survivor() {
    one_of_three_survives(true).await;
}

#[tokio::test]
async fn the_cluster_goes_on_from_a_broker_without_a_vote() {
    let mut scene = Scene::start(1).await;
    let added = scene.cluster.enlarge();
    scene.cluster.list_brokers();
    scene.start_brokers(&[added]);
    scene.await_health().await;
    scene.create("later", 1).await;
    until("the topic", async || {
        scene.admin(added).topic("later").await.ok()
    })
    .await;
    scene.kill(&[0, added]);
    scene.empty(&[0]);
    scene.start_brokers(&[added]);
    let report = scene.recover(added, false).await;
    assert_eq!(
        (report.groups[0].source, report.to_start),
        (Some(1), vec![0])
    );
    scene.start_brokers(&[0]);
    scene.await_health().await;
    assert_eq!(
        scene.admin(0).topic("later").await.unwrap().partitions[0].leader,
        Some(1)
    );
}

#[tokio::test]
async fn a_broker_names_the_leaders_of_shards_that_it_does_not_carry() {
    let scene = Scene::start(5).await;
    for id in 0..5 {
        let admin = scene.admin(id);
        let all_are_led = async || {
            let shards = admin.shards().await.unwrap();
            let queues = admin.queues("/").await.unwrap();
            assert!(shards.iter().all(|shard| shard.members.len() == 3) && !queues.is_empty());
            let leaders = shards.iter().map(|shard| shard.leader);
            let mut leaders = leaders.chain(queues.iter().map(|queue| queue.leader));
            leaders.all(|leader| leader.is_some()).then_some(())
        };
        until("every leader", all_are_led).await;
    }
}

#[tokio::test]
async fn a_shard_that_has_lost_two_disks_is_unavailable_until_it_is_recovered() {
    let mut scene = Scene::start(5).await;
    scene.await_health().await;
    let members = scene.any().shards().await.unwrap().remove(0).members;
    let ids: Vec<usize> = members.iter().map(|id| (*id).try_into().unwrap()).collect();
    let (holder, lost) = (members[0], &ids[1..]);
    scene.kill(&lost[..1]);
    // The holder is in every later majority.
    scene.write(5).await;
    scene.kill(&lost[1..]);
    scene.empty(lost);
    scene.start_brokers(lost);
    scene.await_ready(lost).await;

    let admin = scene.admin(ids[0]);
    let is_leaderless = async || {
        admin.shards().await.unwrap()[0]
            .leader
            .is_none()
            .then_some(())
    };
    until("no leader", is_leaderless).await;
    assert_eq!(
        admin.health().await.unwrap().queues_unavailable.first[0].name,
        "work"
    );
    assert_eq!(
        admin.queue("/", "work").await.unwrap().online,
        Some(vec![holder])
    );
    let verdict = admin.verdict(holder).await.unwrap();
    assert!(
        !verdict.may_stop && verdict.quorum_critical.contains(&QuorumGroup::Shard(0)),
        "{verdict:?}"
    );
    assert_eq!(verdict.would_stop_queues.count, 1);
    let holdings = admin.holdings(holder).await.unwrap();
    assert!(
        holdings.irreplaceable_names.contains(&"shard 0".to_owned()),
        "{holdings:?}"
    );
    for number in 0..16 {
        let spec = from_value(json!({"kind": "quorum"})).unwrap();
        admin
            .put_queue("/", &format!("q{number}"), &spec)
            .await
            .unwrap();
    }
    assert_eq!(admin.health().await.unwrap().queues_unavailable.count, 1);

    let report = scene.recover(lost[0], false).await;
    assert_eq!(
        (report.groups[0].group.clone(), report.groups[0].source),
        (QuorumGroup::Shard(0), Some(holder))
    );
    scene.await_health().await;
    crate::shards::expect(&mut scene.amqp().await, 0..scene.written).await;
}
