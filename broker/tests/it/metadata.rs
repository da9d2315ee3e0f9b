use std::time::Duration;

use api::client::Admin;
use machine::metadata::command::{Assignment, Command, Reply};
use machine::metadata::image::{ConfigResource, ExchangeKind, Image, Listener};
use machine::value::Value;
use model::{BrokerId, TopicId};
use tokio::time::timeout;

use crate::cluster::{Cluster, LONG};

fn topic(name: &str, partitions: i32, replication_factor: i16) -> Command {
    Command::CreateTopic {
        name: name.to_owned(),
        id: TopicId(uuid::Uuid::new_v4()),
        assignment: Assignment::Spread {
            partitions,
            replication_factor,
        },
        configs: Vec::new(),
    }
}

async fn create(cluster: &Cluster, from: usize, name: &str, replication_factor: i16) {
    let command = topic(name, 6, replication_factor);
    let reply = timeout(LONG, cluster.metadata(from).submit(command))
        .await
        .unwrap()
        .unwrap();
    assert!(matches!(reply, Reply::TopicCreated { .. }), "{reply:?}");
    let image = cluster.metadata(from).image();
    assert!(image.topic_names.contains_key(name), "applied on return");
}

#[tokio::test]
async fn one_broker_is_a_cluster_and_finds_its_data_again() {
    let mut cluster = Cluster::start(1).await;
    create(&cluster, 0, "t", 1).await;
    // Nobody who waits for changes keeps a broker from its end.
    let admin = Admin::new([cluster.address(0, Listener::Admin)]).unwrap();
    let waiting = tokio::spawn({
        let admin = admin.clone();
        async move { admin.changes(u64::MAX, LONG).await }
    });
    // The wait has begun by the time that this is answered, or is refused.
    admin.cluster().await.unwrap();
    cluster.stop_broker(0).await;
    assert!(cluster.data_dir(0).join(".clean-shutdown").exists());
    drop(waiting.await.unwrap());
    cluster.start_broker(0).await;
    cluster.all_in().await;
    let leads = |image: &Image| {
        let topic = image.topics.values().next();
        topic.is_some_and(|t| t.partitions.iter().all(|p| p.leader == Some(BrokerId(0))))
    };
    cluster.sees(0, leads).await;
}

/// Every broker reads the log, and reads it again when it starts: one such command in it would stop all of them
/// for good.
#[tokio::test]
async fn a_command_that_nobody_could_read_back_is_refused() {
    let cluster = Cluster::start(1).await;
    let deep = (0..200).fold(Value::Void, |inner, _| Value::Array(vec![inner]));
    for odd in [Value::Float(f64::NAN), deep] {
        let declare = Command::DeclareExchange {
            vhost: "/".to_owned(),
            name: "x".to_owned(),
            kind: ExchangeKind::Direct,
            durable: true,
            auto_delete: false,
            internal: false,
            arguments: [("odd".to_owned(), odd)].into(),
        };
        let reply = timeout(LONG, cluster.metadata(0).submit(declare)).await;
        assert!(matches!(reply, Ok(Ok(Reply::Refused(_)))), "{reply:?}");
    }
    create(&cluster, 0, "after", 1).await;
}

#[tokio::test]
async fn a_broker_that_does_not_lead_has_nobody_fenced() {
    let cluster = Cluster::start(3).await;
    let controller = cluster.metadata(0).controller().unwrap();
    let deposed = (0..3).find(|id| BrokerId(*id) != controller).unwrap();
    let handle = cluster.metadata(usize::try_from(deposed).unwrap());
    let broker = handle.image().brokers[&controller].clone();
    let fence = Command::FenceBroker {
        id: controller,
        epoch: broker.epoch,
    };
    assert!(handle.submit_as_leader(fence).await.is_err());
    // What comes later has been applied here: a forwarded command would have been, too.
    create(&cluster, usize::try_from(deposed).unwrap(), "later", 3).await;
    assert!(!handle.image().brokers[&controller].fenced);
}

#[tokio::test]
async fn three_brokers_form_a_cluster_and_each_takes_commands() {
    let cluster = Cluster::start(3).await;
    for id in 0..3 {
        create(&cluster, id, &format!("t{id}"), 3).await;
    }
    for id in 0..3 {
        let image = cluster.sees(id, |image| image.topics.len() == 3).await;
        for partition in image.topics.values().flat_map(|t| &t.partitions) {
            assert_eq!(partition.isr.len(), 3);
            assert!(partition.leader.is_some());
        }
    }
}

/// The preferred controller is broker 0: the lowest voter.
const CONTROLLER: usize = 0;

#[tokio::test]
async fn another_controller_takes_over_and_moves_leaders_when_one_is_killed() {
    let mut cluster = Cluster::start_with_process(3, CONTROLLER).await;
    cluster.controller_is(CONTROLLER).await;
    create(&cluster, 1, "before", 3).await;
    cluster.kill_broker(CONTROLLER);
    create(&cluster, 2, "after", 2).await;
    let gone = BrokerId(0);
    for id in [1, 2] {
        let image = cluster.sees(id, |image| image.brokers[&gone].fenced).await;
        for partition in image.topics.values().flat_map(|t| &t.partitions) {
            assert_ne!(partition.leader, Some(gone));
            assert!(partition.leader.is_some());
        }
    }
    cluster.start_broker(CONTROLLER).await;
    cluster.all_in().await;
    cluster
        .sees(0, |image| image.topic_names.contains_key("after"))
        .await;
}

#[tokio::test]
async fn a_whole_cluster_restarts_with_what_it_had() {
    let mut cluster = Cluster::start_with_process(3, CONTROLLER).await;
    create(&cluster, 1, "kept", 3).await;
    cluster.kill_broker(CONTROLLER);
    for id in [1, 2] {
        cluster.stop_broker(id).await;
    }
    for id in 0..3 {
        cluster.start_broker(id).await;
    }
    cluster.all_in().await;
    for id in 0..3 {
        cluster
            .sees(id, |image| image.topic_names.contains_key("kept"))
            .await;
    }
}

#[tokio::test]
async fn a_broker_that_stops_in_order_leads_nothing_beforehand() {
    let mut cluster = Cluster::start(3).await;
    create(&cluster, 0, "t", 3).await;
    let stopped = cluster.controller().await;
    cluster.stop_broker(stopped).await;
    let gone = BrokerId(i32::try_from(stopped).unwrap());
    let other = cluster.running()[0];
    let image = cluster
        .sees(other, |image| image.brokers[&gone].in_controlled_shutdown)
        .await;
    for partition in image.topics.values().flat_map(|t| &t.partitions) {
        assert_ne!(partition.leader, Some(gone));
        assert_eq!(partition.isr.len(), 2);
    }
    assert_ne!(cluster.controller().await, stopped);
}

/// Log bytes of a group after which it is snapshotted: reached by few commands.
const SMALL_LOG: &str = "millrace.raft.snapshot.log.bytes=4096";
/// More entries than a group keeps behind its snapshot, each a command.
const MANY: usize = 800;

/// Has so many commands carried out that whoever missed them needs the snapshot.
async fn outgrow_the_log(cluster: &Cluster, from: usize) {
    let broker = BrokerId(i32::try_from(from).unwrap());
    for _ in 0..MANY {
        let allocate = Command::AllocateProducerIds { broker };
        let allocated = timeout(LONG, cluster.metadata(from).submit(allocate));
        allocated.await.unwrap().unwrap();
    }
}

fn snapshot_of(cluster: &Cluster, id: usize) -> std::path::PathBuf {
    cluster.data_dir(id).join("raft/snapshots/0.snapshot")
}

#[tokio::test]
async fn a_broker_that_missed_more_than_the_log_keeps_gets_a_snapshot() {
    let mut cluster = Cluster::start_with(3, &[], &[SMALL_LOG]).await;
    cluster.controller_is(CONTROLLER).await;
    cluster.stop_broker(2).await;
    create(&cluster, 0, "meanwhile", 2).await;
    outgrow_the_log(&cluster, 0).await;
    assert!(!snapshot_of(&cluster, 2).exists(), "it took none itself");
    cluster.start_broker(2).await;
    cluster.all_in().await;
    let missed = |image: &Image| image.topic_names.contains_key("meanwhile");
    cluster.sees(2, missed).await;
    assert!(snapshot_of(&cluster, 2).exists(), "it was given one");
    assert_eq!(
        cluster.metadata(2).image().next_producer_id,
        cluster.metadata(0).image().next_producer_id
    );
    create(&cluster, 2, "after", 3).await;
}

#[tokio::test]
async fn a_voter_that_lost_its_disk_is_given_everything_and_votes_again() {
    let mut cluster = Cluster::start_with(3, &[], &[SMALL_LOG]).await;
    create(&cluster, 0, "kept", 3).await;
    outgrow_the_log(&cluster, 0).await;
    cluster.stop_broker(2).await;
    std::fs::remove_dir_all(cluster.data_dir(2)).unwrap();
    cluster.start_broker(2).await;
    cluster.all_in().await;
    let kept = |image: &Image| image.topic_names.contains_key("kept");
    cluster.sees(2, kept).await;
    assert!(snapshot_of(&cluster, 2).exists());
    // Its vote is needed now.
    cluster.stop_broker(0).await;
    create(&cluster, 2, "after", 2).await;
    cluster.sees(2, |image| kept(image)).await;
}

/// Broker 1 was away when the topic was made; broker 2 acknowledged it and then lost its disk. Were
/// broker 2 to vote as if nothing had been, the two would go on without the topic.
#[tokio::test]
async fn a_voter_that_lost_its_disk_elects_nobody_who_lacks_what_it_had_acknowledged() {
    let mut cluster = Cluster::start(3).await;
    cluster.controller_is(CONTROLLER).await;
    cluster.stop_broker(1).await;
    create(&cluster, 0, "acknowledged", 2).await;
    cluster.stop_broker(0).await;
    cluster.stop_broker(2).await;
    std::fs::remove_dir_all(cluster.data_dir(2)).unwrap();
    cluster.start_broker(1).await;
    cluster.start_broker(2).await;
    // Broker 1 campaigns as soon as it sees a majority. Nothing tells that it will never be elected:
    // this is long enough for an election that must not be.
    let mut controllers = cluster.metadata(1).controllers();
    // Broker 0 led when broker 1 heard of a leader last.
    let another = |leader: &Option<BrokerId>| leader.is_some_and(|id| id != BrokerId(0));
    let elected = controllers.wait_for(another);
    let elected = timeout(Duration::from_secs(1), elected).await;
    assert!(elected.is_err(), "{elected:?} leads without the topic");
    cluster.start_broker(0).await;
    cluster.all_in().await;
    for id in 0..3 {
        let acknowledged = |image: &Image| image.topic_names.contains_key("acknowledged");
        cluster.sees(id, acknowledged).await;
    }
}

/// The log of one broker of three is on a file system that fills.
#[tokio::test]
#[ignore = "fills the file system that MILLRACE_IT_SMALL names: run e2e/faults/full-disk"]
async fn a_controller_whose_disk_is_full_hands_over_and_leads_again_when_there_is_room() {
    let small = std::path::PathBuf::from(std::env::var_os("MILLRACE_IT_SMALL").unwrap());
    let mut cluster = Cluster::start(3).await;
    cluster.stop_broker(CONTROLLER).await;
    let wal = cluster.data_dir(CONTROLLER).join("raft/wal");
    let there = small.join("wal");
    std::fs::create_dir(&there).unwrap();
    for file in std::fs::read_dir(&wal).unwrap() {
        let file = file.unwrap();
        std::fs::copy(file.path(), there.join(file.file_name())).unwrap();
    }
    std::fs::remove_dir_all(&wal).unwrap();
    std::os::unix::fs::symlink(&there, &wal).unwrap();
    cluster.start_broker(CONTROLLER).await;
    cluster.all_in().await;
    cluster.controller_is(CONTROLLER).await;
    let ballast = small.join("ballast");
    let filled = std::fs::write(&ballast, vec![1; 24 << 20]);
    assert!(filled.is_err(), "the file system is larger than 24 MB");
    let full = BrokerId(i32::try_from(CONTROLLER).unwrap());
    while cluster.metadata(1).controller() == Some(full) {
        let alter = Command::AlterConfigs {
            resource: ConfigResource::BrokerDefault,
            changes: vec![("filler".to_owned(), Some("x".repeat(100_000)))],
        };
        let altered = timeout(LONG, cluster.metadata(1).submit(alter));
        assert_eq!(altered.await.unwrap().unwrap(), Reply::Done);
    }
    // Nor is the full one asked: it may have no room for what it would apply, not even for its vote.
    create(&cluster, 1, "meanwhile", 3).await;
    let leads = cluster.metadata(1).controller();
    assert!(leads.is_some_and(|leader| leader != full), "{leads:?}");
    std::fs::remove_file(&ballast).unwrap();
    cluster.controller_is(CONTROLLER).await;
    create(&cluster, CONTROLLER, "after", 3).await;
}
