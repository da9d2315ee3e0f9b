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
    let (session, turn) = sessions.take(BrokerId(2), request).expect("a session");
    assert_eq!(sessions.collect(&session, turn), (Vec::new(), false));

    cluster.fence(2).await;
    cluster.register(2).await;
    let leads_alone = |s: &crate::Status| s.leader == Some(BrokerId(1)) && s.isr.len() == 1;
    cluster.until(1, partition, leads_alone).await;
    sessions.role_changed(partition);
    assert_eq!(sessions.collect(&session, turn), (Vec::new(), false));
    cluster.until(1, partition, |s| s.isr.len() == 2).await;
}
