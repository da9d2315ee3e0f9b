//! Queues that retain what was acknowledged, and queues that are browsed.

use api::admin::{Browse, BrowseFrom, Browsed, Payload, Rewind, RewindFrom};
use api::client::Admin;

use super::*;

const RETAINING: [(&str, &str); 2] = [("x-queue-type", "quorum"), ("x-retain", "1h")];

fn admin(cluster: &Cluster) -> Admin {
    Admin::new([cluster.address(0, Listener::Admin)]).unwrap()
}

/// A client in confirm mode that has declared the queue and published these to it.
async fn filled(
    cluster: &Cluster,
    broker: usize,
    name: &str,
    arguments: &[(&str, &str)],
    bodies: &[&str],
) -> Client {
    cluster.sees(broker, |image| image.level.0 >= 5).await;
    let mut client = connect(cluster, broker).await;
    let arguments = arguments.iter();
    let arguments = arguments.map(|&(name, value)| match value.parse::<i64>() {
        Ok(number) => (name.into(), Value::I64(number)),
        Err(_) => (name.into(), value.to_owned().into()),
    });
    let declare = queue::Declare {
        arguments: Table(arguments.collect()),
        ..declare(name, None)
    };
    client.ask(declare).await;
    client.ask(confirm::Select::default()).await;
    for body in bodies {
        publish(&mut client, "", name, body).await;
    }
    client
}

async fn get(client: &mut Client, name: &str, no_ack: bool) -> basic::GetOk {
    let get = basic::Get {
        queue: name.into(),
        no_ack,
        ..basic::Get::default()
    };
    let Method::Basic(basic::Method::GetOk(ok)) = client.ask(get).await else {
        panic!("{name} is empty");
    };
    client.content().await;
    ok
}

async fn browse(admin: &Admin, name: &str, from: BrowseFrom, limit: u32) -> Vec<Browsed> {
    let browse = Browse { from, limit };
    admin.browse_queue("/", name, &browse).await.unwrap()
}

fn bodies(page: &[Browsed]) -> Vec<String> {
    let bodies = page.iter().map(|shown| match &shown.body {
        Payload::Text(text) | Payload::Base64(text) => text.clone(),
    });
    bodies.collect()
}

/// What is shown from there on, once it ends with `last`. No client is told when a message is retained.
async fn up_to(admin: &Admin, name: &str, from: BrowseFrom, last: &str) -> Vec<String> {
    let shown = async {
        loop {
            let bodies = bodies(&browse(admin, name, from, 100).await);
            if bodies.last().is_some_and(|body| body == last) {
                return bodies;
            }
        }
    };
    timeout(LONG, shown).await.unwrap()
}

const READY: BrowseFrom = BrowseFrom::Ready(0);
const RETAINED: BrowseFrom = BrowseFrom::Retained(RewindFrom::First);

#[tokio::test]
async fn a_rewind_delivers_again_what_was_acknowledged_and_drops_nothing() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    let admin = admin(&cluster);
    let mut client = filled(&cluster, 0, "q", &RETAINING, &["a", "b", "c", "d"]).await;
    for _ in 0..3 {
        get(&mut client, "q", true).await;
    }
    assert_eq!(up_to(&admin, "q", RETAINED, "c").await, ["a", "b", "c"]);
    let from = RewindFrom::Offset(1);
    let one = browse(&admin, "q", BrowseFrom::Retained(from), 1).await;
    assert_eq!((one[0].place, bodies(&one).concat()), (1, "b".to_owned()));
    assert_eq!(one[0].headers["n"], 5);

    admin
        .rewind_queue("/", "q", &Rewind { from })
        .await
        .unwrap();
    assert_eq!(up_to(&admin, "q", READY, "c").await, ["d", "b", "c"]);
    publish(&mut client, "", "q", "e").await;
    for _ in 0..4 {
        get(&mut client, "q", true).await;
    }
    assert_eq!(up_to(&admin, "q", RETAINED, "e").await.concat(), "abcde");
    let from = RewindFrom::TimeMs(0);
    admin
        .rewind_queue("/", "q", &Rewind { from })
        .await
        .unwrap();
    assert_eq!(up_to(&admin, "q", READY, "e").await.concat(), "abcde");
}

#[tokio::test]
async fn a_rewound_message_beyond_its_share_waits_until_the_queue_is_empty() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    let admin = admin(&cluster);
    let limited = [RETAINING[0], RETAINING[1], ("x-max-length-bytes", "10000")];
    let large = "x".repeat(9_000);
    let bodies = ["a", &large, "z"];
    let mut client = filled(&cluster, 0, "q", &limited, &bodies).await;
    for _ in bodies {
        get(&mut client, "q", true).await;
    }
    up_to(&admin, "q", RETAINED, "z").await;
    let from = RewindFrom::First;
    admin
        .rewind_queue("/", "q", &Rewind { from })
        .await
        .unwrap();
    for body in bodies {
        assert_eq!(up_to(&admin, "q", READY, body).await, [body]);
        get(&mut client, "q", true).await;
    }
}

#[tokio::test]
async fn more_is_retained_than_may_be_under_way_and_pages_stay_small() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    let admin = admin(&cluster);
    let large = "x".repeat(1_500_000);
    let mut client = filled(&cluster, 0, "q", &RETAINING, &[large.as_str(); 7]).await;
    publish(&mut client, "", "q", "last").await;
    assert_eq!(browse(&admin, "q", READY, 100).await.len(), 1);
    for _ in 0..8 {
        get(&mut client, "q", true).await;
    }
    let from = BrowseFrom::Retained(RewindFrom::Offset(7));
    assert_eq!(up_to(&admin, "q", from, "last").await.len(), 1);
    assert_eq!(browse(&admin, "q", RETAINED, 100).await.len(), 1);
}

#[tokio::test]
async fn what_was_acknowledged_is_retained_though_a_broker_is_killed() {
    let mut cluster = Cluster::start_with(3, &[2], &[GUEST]).await;
    let admin = admin(&cluster);
    // Three shards and three topics, whose leaders are spread.
    let mut clients = Vec::new();
    for name in ["q0", "q1", "q2"] {
        clients.push((
            name,
            filled(&cluster, 0, name, &RETAINING, &["a", "b"]).await,
        ));
    }
    for (name, client) in &mut clients {
        get(client, name, true).await;
    }
    cluster.kill_broker(2);
    for (name, client) in &mut clients {
        get(client, name, true).await;
        let retained = up_to(&admin, name, RETAINED, "b").await;
        assert_eq!(retained[0], "a");
        let from = RewindFrom::First;
        admin
            .rewind_queue("/", name, &Rewind { from })
            .await
            .unwrap();
        assert_eq!(up_to(&admin, name, READY, "b").await[0], "a");
    }
}

#[tokio::test]
async fn browsing_from_another_broker_changes_neither_order_nor_counts() {
    let cluster = Cluster::start_with(3, &[], &[GUEST]).await;
    let admin = admin(&cluster);
    for (kind, failed) in [("classic", 0), ("quorum", 1)] {
        let arguments = [("x-queue-type", kind)];
        let mut client = filled(&cluster, 1, kind, &arguments, &["a", "b"]).await;
        let delivery_tag = get(&mut client, kind, false).await.delivery_tag;
        client
            .say(
                1,
                basic::Reject {
                    delivery_tag,
                    requeue: true,
                },
            )
            .await;
        publish(&mut client, "", kind, "c").await;
        cluster
            .sees(0, |image| image.vhosts["/"].queues.contains_key(kind))
            .await;

        let page = browse(&admin, kind, READY, 10).await;
        assert_eq!(bodies(&page), ["a", "b", "c"]);
        assert_eq!(
            (page[0].redelivered, page[0].delivery_count),
            (true, failed)
        );
        assert_eq!(
            browse(&admin, kind, BrowseFrom::Ready(1), 1).await,
            page[1..2]
        );
        assert_eq!(browse(&admin, kind, READY, 10).await, page);
        for redelivered in [true, false, false] {
            assert_eq!(get(&mut client, kind, true).await.redelivered, redelivered);
        }
        for (from, limit) in [(RETAINED, 1), (READY, 0), (BrowseFrom::Ready(u32::MAX), 1)] {
            let wrong = Browse { from, limit };
            assert!(admin.browse_queue("/", kind, &wrong).await.is_err());
        }
    }
}
