//! Queues whose home is killed, clients that declare them again elsewhere, and those that publish to them.

use amqp_wire::Properties;
use amqp_wire::method::{Method, basic, channel, confirm, queue};
use machine::metadata::image::{Image, Listener, QueueKind};
use model::BrokerId;
use tokio::time::timeout;

use crate::amqp_client::Client;
use crate::cluster::{Cluster, LONG};
use crate::streams::connect;

/// A grace that no test outlasts.
const HOUR_MS: u32 = 3_600_000;

/// The reply code, 200 for declare-ok. The name says what kind of queue it is.
async fn declare(client: &mut Client, name: &str) -> u16 {
    let declare = queue::Declare {
        queue: name.into(),
        exclusive: name.starts_with("exclusive"),
        ..queue::Declare::default()
    };
    match client.ask(declare).await {
        Method::Queue(queue::Method::DeclareOk(_)) => 200,
        Method::Channel(channel::Method::Close(close)) => close.reply_code,
        other => panic!("{other:?}"),
    }
}

/// Three brokers, of which broker 2 can be killed, and a client of that one.
async fn start(grace_ms: u32) -> (Cluster, Client) {
    let grace = format!("millrace.queue.stranded.grace.ms={grace_ms}");
    let settings = ["millrace.amqp.guest.loopback=true", &grace];
    let cluster = Cluster::start_with(3, &[2], &settings).await;
    let image = cluster.metadata(0).image();
    let mut endpoints = image.brokers[&BrokerId(2)].endpoints.iter();
    let amqp = endpoints.find(|e| e.listener == Listener::Amqp).unwrap();
    let address = format!("{}:{}", amqp.host, amqp.port);
    (cluster, Client::connect(address.parse().unwrap()).await)
}

/// Binds two queues of broker 2 and one of broker 0 to a fanout, kills broker 2, and publishes at once.
async fn publish_after_a_kill(grace_ms: u32) -> (Cluster, Client) {
    let (mut cluster, mut owner) = start(grace_ms).await;
    let mut publisher = connect(&cluster, 0).await;
    for name in ["exclusive", "transient", "living"] {
        let client = if name == "living" {
            &mut publisher
        } else {
            &mut owner
        };
        assert_eq!(declare(client, name).await, 200);
        let bind = queue::Bind {
            queue: name.into(),
            exchange: "amq.fanout".into(),
            ..queue::Bind::default()
        };
        client.ask(bind).await;
    }
    publisher.ask(confirm::Select::default()).await;
    cluster.kill_broker(2);
    let publish = basic::Publish {
        exchange: "amq.fanout".into(),
        ..basic::Publish::default()
    };
    publisher
        .publish(publish, &Properties::default(), b"m")
        .await;
    (cluster, publisher)
}

async fn is_confirmed_and_only_the_living_queue_is_left(cluster: &Cluster, publisher: &mut Client) {
    let outcome = timeout(LONG, publisher.hear()).await.unwrap();
    let is_ack = matches!(outcome, Method::Basic(basic::Method::Ack(_)));
    assert!(is_ack, "{outcome:?}");
    let only_one = |image: &Image| image.vhosts["/"].queues.len() == 1;
    let image = cluster.sees(0, only_one).await;
    assert!(image.vhosts["/"].queues.contains_key("living"));
}

#[tokio::test]
async fn queues_go_with_a_home_that_stays_away_and_what_was_published_to_them_is_confirmed() {
    let (cluster, mut publisher) = publish_after_a_kill(500).await;
    is_confirmed_and_only_the_living_queue_is_left(&cluster, &mut publisher).await;
}

#[tokio::test]
async fn queues_go_with_a_home_that_starts_again_and_what_was_published_to_them_is_confirmed() {
    let (mut cluster, mut publisher) = publish_after_a_kill(HOUR_MS).await;
    cluster.start_process(2);
    is_confirmed_and_only_the_living_queue_is_left(&cluster, &mut publisher).await;
}

#[tokio::test]
async fn a_client_that_fails_over_gets_the_names_of_its_queues_back() {
    let (mut cluster, mut owner) = start(HOUR_MS).await;
    for name in ["exclusive", "exclusive-unasked", "transient"] {
        assert_eq!(declare(&mut owner, name).await, 200);
    }
    let mut rival = connect(&cluster, 0).await;
    assert_eq!(declare(&mut rival, "exclusive").await, 405);

    cluster.kill_broker(2);
    let mut recovered = connect(&cluster, 0).await;
    for name in ["exclusive", "transient"] {
        assert_eq!(declare(&mut recovered, name).await, 200);
    }
    let image = cluster.metadata(0).image();
    for (name, home) in [("exclusive", 0), ("transient", 0), ("exclusive-unasked", 2)] {
        let home = BrokerId(home);
        assert_eq!(
            image.vhosts["/"].queues[name].kind,
            QueueKind::Classic { home }
        );
    }
}
