//! A broker that may lack a queue or a binding confirms no message that could be meant for it.

use std::time::Duration;

use amqp_wire::Properties;
use amqp_wire::method::{Method, basic, confirm, connection, queue, tx};
use machine::metadata::image::Listener;
use model::BrokerId;
use rustix::process::{Pid, Signal, kill_process};
use tokio::time::{Instant, timeout};

use super::GUEST;
use crate::amqp_client::Client;
use crate::cluster::{Cluster, LONG};
use crate::streams::connect;

/// Declares a queue and binds it to `amq.fanout`. Returns the number of its messages.
async fn declare_bound(client: &mut Client, name: &str) -> u32 {
    let declare = queue::Declare {
        queue: name.into(),
        durable: true,
        ..queue::Declare::default()
    };
    let Method::Queue(queue::Method::DeclareOk(ok)) = client.ask(declare).await else {
        panic!("queue {name} is not declared");
    };
    let bind = queue::Bind {
        queue: name.into(),
        exchange: "amq.fanout".into(),
        ..queue::Bind::default()
    };
    client.ask(bind).await;
    ok.message_count
}

async fn publish(client: &mut Client, exchange: &str, key: &str) {
    let publish = basic::Publish {
        exchange: exchange.into(),
        routing_key: key.into(),
        ..basic::Publish::default()
    };
    client.publish(publish, &Properties::default(), b"m").await;
}

async fn is_acked(client: &mut Client) -> bool {
    match timeout(LONG, client.hear()).await.unwrap() {
        Method::Basic(basic::Method::Ack(_)) => true,
        Method::Basic(basic::Method::Nack(_)) => false,
        other => panic!("{other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broker_that_was_fenced_confirms_nothing_that_a_new_queue_misses() {
    let cluster = Cluster::start_with(3, &[2], &[GUEST]).await;
    let image = cluster.metadata(0).image();
    let mut endpoints = image.brokers[&BrokerId(2)].endpoints.iter();
    let amqp = endpoints.find(|e| e.listener == Listener::Amqp).unwrap();
    let address = format!("{}:{}", amqp.host, amqp.port).parse().unwrap();
    let mut publishers = [
        (Client::connect(address).await, "amq.fanout"),
        (Client::connect(address).await, ""),
    ];
    declare_bound(&mut publishers[0].0, "old").await;
    for (publisher, exchange) in &mut publishers {
        publisher.ask(confirm::Select::default()).await;
        // The connection remembers this route.
        publish(publisher, exchange, "new").await;
        assert!(is_acked(publisher).await);
    }

    let paused = Pid::from_raw(cluster.pid(2).try_into().unwrap()).unwrap();
    kill_process(paused, Signal::STOP).unwrap();
    cluster.sees(0, |image| !image.is_active(BrokerId(2))).await;
    let mut declarer = connect(&cluster, 0).await;
    declare_bound(&mut declarer, "new").await;
    for (publisher, exchange) in &mut publishers {
        publish(publisher, exchange, "new").await;
    }
    kill_process(paused, Signal::CONT).unwrap();

    let mut acked = 0;
    for (publisher, _) in &mut publishers {
        acked += u32::from(is_acked(publisher).await);
    }
    let arrived = declare_bound(&mut declarer, "new").await;
    assert!(arrived >= acked, "{acked} confirmed, {arrived} arrived");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broker_that_is_cut_off_confirms_only_what_names_a_queue_that_it_knows() {
    let mut cluster = Cluster::start_with(3, &[0, 1], &[GUEST]).await;
    let (mut client, mut in_tx) = (connect(&cluster, 2).await, connect(&cluster, 2).await);
    declare_bound(&mut client, "old").await;
    client.ask(confirm::Select::default()).await;
    in_tx.ask(tx::Select {}).await;
    publish(&mut client, "amq.fanout", "").await;
    assert!(is_acked(&mut client).await);

    cluster.kill_broker(0);
    cluster.kill_broker(1);
    let metadata = cluster.metadata(2).clone();
    let beyond_the_lease = Instant::now() + Duration::from_secs(2);
    let is_current = timeout(LONG, metadata.await_freshness(beyond_the_lease));
    assert!(!is_current.await.unwrap());
    for (exchange, key, expected) in [
        ("amq.fanout", "", false),
        ("", "unknown", false),
        ("", "old", true),
    ] {
        publish(&mut client, exchange, key).await;
        assert_eq!(is_acked(&mut client).await, expected, "{exchange}/{key}");
    }
    publish(&mut in_tx, "", "unknown").await;
    let closed = in_tx.hear().await;
    let is_closed = matches!(closed, Method::Connection(connection::Method::Close(_)));
    assert!(is_closed, "{closed:?}");

    cluster.start_process(0);
    let mut tries = tokio::time::interval(Duration::from_millis(50));
    let confirmed = async {
        loop {
            tries.tick().await;
            publish(&mut client, "amq.fanout", "").await;
            if is_acked(&mut client).await {
                break;
            }
        }
    };
    timeout(LONG, confirmed).await.unwrap();
}
