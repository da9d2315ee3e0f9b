//! Queues whose home is killed, and clients that declare them again elsewhere.

use amqp_wire::method::{Method, channel, queue};
use machine::metadata::image::{Listener, QueueKind};
use model::BrokerId;

use crate::amqp_client::Client;
use crate::cluster::Cluster;
use crate::streams::connect;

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

#[tokio::test]
async fn a_client_that_fails_over_gets_the_names_of_its_queues_back() {
    let settings = ["millrace.amqp.guest.loopback=true"];
    let mut cluster = Cluster::start_with(3, &[2], &settings).await;
    let image = cluster.sees(0, |image| image.level.0 >= 5).await;
    let mut endpoints = image.brokers[&BrokerId(2)].endpoints.iter();
    let amqp = endpoints.find(|e| e.listener == Listener::Amqp).unwrap();
    let address = format!("{}:{}", amqp.host, amqp.port);
    let mut owner = Client::connect(address.parse().unwrap()).await;
    for name in ["exclusive", "exclusive-unasked", "transient"] {
        assert_eq!(declare(&mut owner, name).await, 200);
    }
    let mut rival = connect(&cluster, 0).await;
    assert_eq!(declare(&mut rival, "exclusive").await, 405);

    cluster.kill_broker(2);
    cluster
        .sees(0, |image| image.brokers[&BrokerId(2)].fenced)
        .await;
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
