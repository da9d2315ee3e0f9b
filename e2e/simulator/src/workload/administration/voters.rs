//! An administrator who removes a voter of the metadata, and adds it again.

use kafka_wire::messages::{add_raft_voter, describe_quorum, remove_raft_voter};
use simulated_os::{random, time};

use crate::check;
use crate::client::back_off;
use crate::client::kafka::Client;
use crate::world::World;

pub(super) async fn change(world: &World) {
    let cluster = &world.cluster;
    let mut client = Client::new(cluster, "voters");
    loop {
        time::sleep(random::millis(0..=30_000)).await;
        if !world.is_loading() {
            return;
        }
        // Two voters do not survive the loss of a disk.
        let Some(_no_loss) = cluster.loss.try_lock() else {
            continue;
        };
        let Some(quorum) = describe(world, &mut client).await else {
            continue;
        };
        let voter = random::pick(&quorum.current_voters);
        let request = remove_raft_voter::Request {
            voter_id: voter.replica_id,
            voter_directory_id: voter.replica_directory_id,
            ..Default::default()
        };
        let answer = client.call(cluster.any_broker().id, 0, &request).await;
        if answer.is_ok_and(|answer| answer.error_code == 0) {
            check::count("administration: removed voter");
            time::sleep(random::millis(0..=5_000)).await;
        } else {
            // The removal may still be carried out.
            while world.is_loading() {
                back_off().await;
            }
        }
        while !try_to_add(world, &mut client, voter.replica_id).await {
            back_off().await;
        }
        cluster.await_whole().await;
    }
}

/// Whether the broker is a voter already.
async fn try_to_add(world: &World, client: &mut Client, broker: i32) -> bool {
    let Some(quorum) = describe(world, client).await else {
        return false;
    };
    let is_it = |state: &&describe_quorum::ReplicaState| state.replica_id == broker;
    if let Some(observer) = quorum.observers.iter().find(is_it) {
        let request = add_raft_voter::Request {
            timeout_ms: 10_000,
            voter_id: broker,
            voter_directory_id: observer.replica_directory_id,
            listeners: vec![add_raft_voter::Listener {
                name: "PEER".into(),
                ..Default::default()
            }],
            ..Default::default()
        };
        let answer = client
            .call(world.cluster.any_broker().id, 0, &request)
            .await;
        return answer.is_ok_and(|answer| answer.error_code == 0);
    }
    quorum.current_voters.iter().any(|state| is_it(&state))
}

async fn describe(
    world: &World,
    client: &mut Client,
) -> Option<describe_quorum::ResponsePartitionData> {
    let request = describe_quorum::Request {
        topics: vec![describe_quorum::RequestTopicData {
            topic_name: "__cluster_metadata".into(),
            partitions: vec![Default::default()],
        }],
    };
    let mut answer = client
        .call(world.cluster.any_broker().id, 2, &request)
        .await
        .ok()?;
    let quorum = answer.topics.pop()?.partitions.pop()?;
    (quorum.error_code == 0).then_some(quorum)
}
