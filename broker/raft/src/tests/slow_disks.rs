//! Groups whose write-ahead logs are slow.

use super::super::network::probe;
use super::super::wal::Wal;
use super::*;

/// Only a bound for a test that would otherwise hang.
const LONG: Duration = Duration::from_secs(180);

/// Keeps the log's thread busy with rounds of `sync` each, as other groups do on a slow disk. A write then takes between
/// one and two rounds.
pub(super) fn slow_down(wal: &Wal, sync: Duration) {
    let again = wal.clone();
    let round = move |outcome: io::Result<()>| {
        if outcome.is_ok() {
            slow_down(&again, sync);
            std::thread::sleep(sync);
        }
    };
    wal.write(Vec::new(), Box::new(round));
}

/// Offers a command to the groups in turn until one has applied it. Returns the index of that group.
async fn committed(brokers: &[(Mesh, Groups, Group)]) -> usize {
    let offering = async {
        loop {
            for (index, (_, _, group)) in brokers.iter().enumerate() {
                if group.propose(Bytes::from_static(b"x")).await.is_ok() {
                    return index;
                }
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(LONG, offering).await.expect("a leader commits")
}

/// Waits until every member may vote. A majority commits without the third member, and a member with an empty log does not
/// vote while another voter is silent.
async fn all_vote(brokers: &[(Mesh, Groups, Group)]) {
    let askers = brokers.iter().cycle().skip(1);
    for ((member, ..), (asker, ..)) in brokers.iter().zip(askers) {
        let voting = async {
            while !probe(asker, GroupId(1), member.this_broker())
                .await
                .is_some_and(|standing| standing.remembers)
            {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        timeout(LONG, voting).await.expect("the member votes");
    }
}

async fn close(brokers: &[(Mesh, Groups, Group)]) {
    let closing = brokers.iter().map(|(mesh, groups, _)| {
        mesh.close();
        groups.close()
    });
    futures::future::join_all(closing).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_is_replaced_while_syncs_take_two_seconds() {
    let dir = tempfile::tempdir().expect("directory");
    let mut brokers = three(dir.path()).await;
    let leader = committed(&brokers).await;
    all_vote(&brokers).await;
    brokers.swap(0, leader);
    let (former, others) = brokers.split_at(1);
    for (_, groups, _) in others {
        slow_down(groups.wal().expect("a log"), Duration::from_secs(2));
    }
    close(former).await;
    // Its connections would still answer heartbeats.
    let gone = former[0].0.this_broker();
    for (mesh, ..) in others {
        let peers = THREE.into_iter().filter(|id| *id != gone);
        mesh.set_peers(
            peers
                .filter_map(|id| Some((id, mesh.address(id)?)))
                .collect(),
        );
    }
    committed(others).await;
    close(others).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_forms_and_hands_over_on_slow_disks() {
    let dir = tempfile::tempdir().expect("directory");
    let slow =
        |groups: &Groups| slow_down(groups.wal().expect("a log"), Duration::from_millis(500));
    let brokers = three_after(dir.path(), slow).await;
    let (_, _, first) = &brokers[committed(&brokers).await];
    let term = first.status().term;
    first.hand_over();
    let mut leader = first.leader();
    let before = *leader.borrow();
    let replaced = leader.wait_for(|leader| leader.is_some() && *leader != before);
    drop(timeout(LONG, replaced).await.expect("another one leads"));
    assert!(first.status().term > term);
    committed(&brokers).await;
    close(&brokers).await;
}

/// openraft lets a leader write only just after it has heard a majority.
#[tokio::test(flavor = "multi_thread")]
async fn a_leader_whose_lease_has_run_out_adds_a_learner() {
    let dir = tempfile::tempdir().expect("directory");
    let brokers = three(dir.path()).await;
    let added = async {
        loop {
            let (_, _, leader) = &brokers[committed(&brokers).await];
            // Longer than the lease.
            tokio::time::sleep(Duration::from_millis(500)).await;
            if leader.add_learner(BrokerId(7)).await.is_ok() {
                return;
            }
        }
    };
    timeout(Duration::from_secs(30), added)
        .await
        .expect("added");
    close(&brokers).await;
}
