//! A voter that starts a new group after the others have begun it.

use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn a_late_voter_of_a_new_group_replaces_a_voter_that_has_stopped() {
    let dir = tempfile::tempdir().expect("directory");
    let brokers = three(dir.path()).await;
    let [(_, first, _), (_, second, _), (_, late, _)] = &brokers;
    let id = GroupId(2);
    let members = || Members {
        voters: THREE.to_vec(),
        preferred: THREE[0],
        original: true,
        joining: false,
    };
    let story = async {
        let started = first.start_new_group(id, members(), Lengths::default());
        let leader = started.await.expect("starts");
        let started = second.start_new_group(id, members(), Lengths::default());
        let mut applied = started.await.expect("starts").applied();
        applied.wait_for(|index| *index > 0).await.expect("runs");
        let mut leading = leader.leader();
        (leading.wait_for(|id| *id == Some(THREE[0])).await).expect("runs");
        second.stop_group(id).await;

        let started = late.start_new_group(id, members(), Lengths::default());
        let late = started.await.expect("starts");
        late.has_log().wait_for(|has| *has).await.expect("runs");
        // The leader refuses commands until the late voter has renewed its lease.
        while leader.propose(Bytes::from_static(b"old")).await.is_err() {
            tokio::task::yield_now().await;
        }
    };
    let in_time = timeout(Duration::from_secs(60), story).await;
    in_time.expect("the late voter completes a majority");
    for (mesh, groups, _) in &brokers {
        groups.close().await;
        mesh.close();
    }
}
