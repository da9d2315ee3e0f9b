#![allow(clippy::expect_used)]

use machine::replica::Position;

use super::*;
use crate::tests::Cluster;

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_that_reports_before_its_leader_is_assigned_joins_the_isr() {
    let cluster = Cluster::start(2).await;
    let partition = cluster.topic(&[2, 1], &[]).await;
    // The test speaks for broker 2.
    assert!(cluster.stop(2).await);
    let config = Config::default();
    let background = broker_runtime::background::Background::default();
    let throttles = Arc::new(Throttles::new(config.throttle_window_seconds, &background));
    let sessions = Sessions::new(BrokerId(1), &config, cluster.roster(1), throttles);
    let standing = Standing {
        epoch: Epoch(1),
        partition_epoch: None,
        position: Position {
            next: Offset(0),
            held: Offset(0),
        },
        last_epoch: None,
        start: None,
        is_read: false,
    };
    let request = Request {
        session: 1,
        full: true,
        changed: vec![(partition, standing)],
        removed: Vec::new(),
        life: None,
    };
    let (session, turn) = sessions
        .take(BrokerId(2), request, false)
        .expect("a session");
    assert!(matches!(sessions.collect(&session, turn), (found, false) if found.is_empty()));

    cluster.fence(2).await;
    cluster.register(2).await;
    let leads_alone = |s: &crate::Status| s.leader == Some(BrokerId(1)) && s.isr.len() == 1;
    cluster.until(1, partition, leads_alone).await;
    sessions.role_changed(partition);
    assert!(matches!(sessions.collect(&session, turn), (found, false) if found.is_empty()));
    cluster.until(1, partition, |s| s.isr.len() == 2).await;
}

/// The next answer for a follower whose log is empty.
async fn ask(sessions: &Sessions, handle: &Handle, full: bool) -> Vec<Outgoing> {
    let standing = Standing {
        epoch: handle.status().leader_epoch,
        partition_epoch: None,
        position: Position {
            next: Offset(0),
            held: Offset(0),
        },
        last_epoch: None,
        start: None,
        is_read: false,
    };
    let request = Request {
        session: 1,
        full,
        changed: vec![(handle.partition(), standing)],
        removed: Vec::new(),
        life: None,
    };
    let (session, turn) = sessions
        .take(BrokerId(2), request, true)
        .expect("a session");
    for _ in 0..60 {
        let found = sessions.clone().answer(session.clone(), turn).await;
        if !found.is_empty() {
            return found;
        }
    }
    Vec::new()
}

/// The bytes in file ranges and those in memory.
fn sizes(found: &[Outgoing]) -> (usize, usize) {
    let (_, _, answer, files) = found.first().expect("an answer");
    (
        files.iter().map(Part::size_bytes).sum(),
        answer.size_bytes(),
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_gets_old_batches_as_file_ranges_unless_it_asks_again_or_sendfile_is_off() {
    let cluster = Cluster::start(1).await;
    let partition = cluster.topic(&[1], &[]).await;
    let handle = cluster
        .until(1, partition, |s| s.role == Role::Leader)
        .await;
    // More than the cache of the newest batches holds.
    let value = vec![7; 100_000];
    for _ in 0..40 {
        let mut batch = model::batch::Builder::default();
        batch.push(broker_runtime::clock::wall_ms(), None, Some(&value));
        let append = crate::Append {
            batches: batch.build().expect("a batch"),
            acks: crate::Acks::All,
            timeout: Duration::from_secs(20),
            origin: crate::Origin::Client,
        };
        handle.append(append).await.expect("appended");
    }
    let config = Config::default();
    let background = broker_runtime::background::Background::default();
    let throttles = Arc::new(Throttles::new(config.throttle_window_seconds, &background));
    let sessions = Sessions::new(BrokerId(1), &config, cluster.roster(1), throttles);

    // The kernel may have evicted the pages meanwhile.
    handle.0.reader.read(Offset(0), 2 << 20).expect("batches");
    let (in_files, in_memory) = sizes(&ask(&sessions, &handle, true).await);
    assert!(in_files > 0);
    assert_eq!(in_memory, 0);
    assert_eq!(sizes(&ask(&sessions, &handle, false).await), (0, in_files));

    let switched_off = Config {
        sendfile: false,
        ..config
    };
    cluster.tune(1, &switched_off);
    assert_eq!(sizes(&ask(&sessions, &handle, true).await), (0, in_files));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_gets_the_watermark_again_in_a_new_epoch() {
    let cluster = Cluster::start(1).await;
    let partition = cluster.topic(&[1], &[]).await;
    let leads = |s: &crate::Status| s.role == Role::Leader;
    let handle = cluster.until(1, partition, leads).await;
    let config = Config::default();
    let background = broker_runtime::background::Background::default();
    let throttles = Arc::new(Throttles::new(config.throttle_window_seconds, &background));
    let sessions = Sessions::new(BrokerId(1), &config, cluster.roster(1), throttles);
    assert_eq!(ask(&sessions, &handle, true).await.len(), 1);

    let epoch = handle.status().leader_epoch;
    cluster.fence(1).await;
    cluster.register(1).await;
    let leads_again = |s: &crate::Status| leads(s) && s.leader_epoch > epoch;
    let handle = cluster.until(1, partition, leads_again).await;
    assert_eq!(ask(&sessions, &handle, false).await.len(), 1);
}
