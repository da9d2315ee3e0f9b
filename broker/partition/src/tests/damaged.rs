//! A damaged log in a partition that has no leader.

use machine::metadata::longest::LogEnd;
use machine::replica::Membership;

use super::*;
use crate::log_ends::log_end;

/// Far ahead of the metadata, so that the cluster refuses each resignation.
const EPOCH: i32 = 100;

/// Broker 2 follows, and the first of its two records is damaged. Returns its handle and the hole.
async fn damaged_follower() -> (Cluster, TopicPartition, Handle, commitlog::Hole) {
    let cluster = Cluster::start_with(2, forgetful()).await;
    let partition = cluster.topic(&[1, 2], &[("flush.messages", "1")]).await;
    for value in ["a", "b"] {
        put(&cluster.handle(1, partition), value).await;
    }
    let segment = segment_of(cluster.directory(2), partition);
    let whole = std::fs::read(&segment).unwrap();
    let copy = tempfile::tempdir().unwrap();
    let copied = copy.path().join(segment.file_name().unwrap());
    std::fs::write(&copied, &whole).unwrap();
    let (log, _) = commitlog::Log::open(copy.path(), commitlog::Config::default()).unwrap();
    for file in [&segment, &copied] {
        rewrite(file, &damaged(&whole));
    }
    let hole = log.hole_at(Offset(0)).unwrap().unwrap();
    let follower = cluster.handle(2, partition);
    (cluster, partition, follower, hole)
}

fn assign(replica: &Handle, leader: Option<i32>, partition_epoch: i32) {
    assign_with_isr(replica, leader, &[1], partition_epoch);
}

fn assign_with_isr(replica: &Handle, leader: Option<i32>, isr: &[i32], partition_epoch: i32) {
    let (in_sync, eligible) = [BrokerId(1), BrokerId(2)]
        .into_iter()
        .partition(|id| isr.contains(&id.0));
    replica.0.mailbox.send(Job::Assign {
        partition: replica.0.partition,
        topic: "t".into(),
        membership: Membership {
            leader: leader.map(BrokerId),
            leader_epoch: model::Epoch(partition_epoch),
            partition_epoch,
            replicas: vec![BrokerId(1), BrokerId(2)],
            in_sync,
            eligible,
        },
        settings: replica.0.settings.load_full(),
    });
}

fn fail_repair(replica: &Handle, hole: commitlog::Hole) {
    replica.0.mailbox.send(Job::Refetched {
        partition: replica.0.partition,
        hole,
        batches: None,
    });
}

/// Returns when the driver has done all earlier jobs.
async fn await_driver(replica: &Handle) {
    let (answer, passed) = oneshot::channel();
    replica.0.mailbox.send(Job::Pass { answer });
    passed.await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn damaged_log_stays_open_for_the_election_and_is_repaired_after_it() {
    let (cluster, partition, follower, hole) = damaged_follower().await;
    assign(&follower, None, EPOCH);
    fail_repair(&follower, hole);
    await_driver(&follower).await;
    cluster.until(2, partition, |s| s.leader.is_none()).await;
    let report = log_end(&cluster.roster(2), partition, EPOCH, true);
    assert_eq!(report.map(|log| log.end), Some(2));

    assign(&follower, Some(1), EPOCH + 1);
    await_repair(&cluster, partition).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn damaged_leader_is_repaired_when_a_follower_joins_its_isr() {
    let (cluster, partition, replica, hole) = damaged_follower().await;
    assign_with_isr(&replica, Some(2), &[2], EPOCH);
    let offset = hole.from;
    replica.0.mailbox.send(Job::Suspected { partition, offset });
    await_driver(&replica).await;
    assign_with_isr(&replica, Some(2), &[1, 2], EPOCH + 1);
    await_repair(&cluster, partition).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn repair_that_lost_its_source_goes_on_when_the_source_is_back() {
    let (cluster, partition, replica, hole) = damaged_follower().await;
    assign_with_isr(&replica, Some(2), &[2], EPOCH);
    fail_repair(&replica, hole);
    await_driver(&replica).await;
    assign_with_isr(&replica, Some(2), &[1, 2], EPOCH + 1);
    await_repair(&cluster, partition).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn draining_follower_keeps_its_damaged_log_for_an_election() {
    let (cluster, partition, follower, hole) = damaged_follower().await;
    assign(&follower, Some(1), EPOCH);
    await_driver(&follower).await;
    follower.0.mailbox.announce_drain();
    fail_repair(&follower, hole);
    await_driver(&follower).await;
    let report = log_end(&cluster.roster(2), partition, EPOCH, true);
    assert_eq!(report.map(|log| log.end), Some(2));
}

async fn await_repair(cluster: &Cluster, partition: TopicPartition) {
    let segment = |broker| std::fs::read(segment_of(cluster.directory(broker), partition)).unwrap();
    let mut changes = cluster.roster(2).changes();
    while segment(2) != segment(1) {
        let changed = tokio::time::timeout(Duration::from_secs(30), changes.changed());
        changed.await.unwrap().unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn log_that_was_given_up_answers_the_election_when_its_leader_is_lost() {
    let (cluster, partition, follower, hole) = damaged_follower().await;
    let report = |reports_damage| log_end(&cluster.roster(2), partition, EPOCH, reports_damage);
    assign(&follower, Some(1), EPOCH);
    fail_repair(&follower, hole);
    await_driver(&follower).await;
    assert_eq!(report(true), None);
    assign(&follower, None, EPOCH + 1);
    await_driver(&follower).await;
    assert_eq!(report(true), Some(LogEnd::DAMAGED));
    assert_eq!(report(false), None);
}
