//! A leader that dies during the removal of a voter.

use broker_runtime::dice::Dice;
use tokio::time::sleep;

use super::lossy::Lossy;
use super::*;

const FOUR: [BrokerId; 4] = [BrokerId(0), BrokerId(1), BrokerId(2), BrokerId(3)];
const LEADER: BrokerId = FOUR[0];
const REMOVED: BrokerId = FOUR[3];
const RETRY: Duration = Duration::from_millis(20);

fn links() -> impl Iterator<Item = (BrokerId, BrokerId)> {
    FOUR.into_iter().flat_map(|from| FOUR.map(|to| (from, to)))
}

async fn start(dir: &Path, network: &Lossy, broker: BrokerId) -> (Groups, Group) {
    let (dir, mesh) = (dir.join(broker.to_string()), network.join(broker));
    let groups = Groups::open(&dir, Config::default(), mesh, ()).expect("opens");
    let members = Members {
        voters: FOUR.to_vec(),
        preferred: LEADER,
        original: true,
        joining: false,
    };
    let started = groups.start_group(GroupId(1), members, Lengths::default());
    let group = started.await.expect("starts");
    (groups, group)
}

async fn commits(group: &Group) -> bool {
    group.propose(Bytes::from_static(b"x")).await.is_ok()
}

/// Whether the removal has reached the removed voter, and no other follower.
async fn begin_removal(network: &Lossy, members: &[(Groups, Group)]) -> bool {
    let (leader, removed) = (&members[0].1, &members[3].1);
    network.cut([]);
    let has_all = |(_, group): &(Groups, Group)| {
        *group.has_log().borrow() && group.status().last_index == leader.status().last_index
    };
    if !commits(leader).await || !members.iter().all(has_all) {
        return false;
    }
    network.cut(
        links().filter(|(from, to)| {
            ![LEADER, REMOVED].contains(from) || ![LEADER, REMOVED].contains(to)
        }),
    );
    let mut voters = removed.voters();
    tokio::select! {
        _refused = leader.remove_voter(REMOVED) => false,
        seen = voters.wait_for(|voters| !voters.contains(&REMOVED)) => seen.is_ok(),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_others_go_on_when_only_the_removed_voter_has_its_removal() {
    let dir = tempfile::tempdir().expect("directory");
    let network = Lossy::new(Dice(1));
    let mut members = Vec::new();
    for broker in FOUR {
        members.push(start(dir.path(), &network, broker).await);
    }
    let recovered = async {
        while !begin_removal(&network, &members).await {
            sleep(RETRY).await;
        }
        network.cut(links().filter(|(from, to)| *from == LEADER || *to == LEADER));
        while !commits(&members[1].1).await && !commits(&members[2].1).await {
            sleep(RETRY).await;
        }
    };
    timeout(Duration::from_secs(120), recovered)
        .await
        .expect("a remaining voter commits");
    assert_eq!(members[1].1.status().voters, FOUR[..3]);
    for (groups, _) in &members {
        groups.close().await;
    }
}
