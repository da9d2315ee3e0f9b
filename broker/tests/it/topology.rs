//! What is declared at one broker, as the others know it.

mod majority;
mod stale;

use amqp_wire::method::{Method, queue};
use machine::metadata::command::Command;
use model::BrokerId;
use tokio::time::Instant;

use crate::cluster::Cluster;
use crate::streams::connect;

const GUEST: &str = "millrace.amqp.guest.loopback=true";

/// Declares a hundred queues; `are_there`: each was made a moment ago by somebody who does not wait.
async fn declare(are_there: bool) {
    let cluster = Cluster::start_with(3, &[], &[GUEST]).await;
    cluster.all_in().await;
    let controller = cluster.controller().await;
    let mut client = connect(&cluster, controller).await;
    for number in 0..100 {
        let name = format!("q{number}");
        if are_there {
            let made = cluster.metadata(controller).submit(Command::DeclareQueue {
                vhost: "/".into(),
                name: name.clone(),
                quorum: false,
                home: BrokerId(controller.try_into().unwrap()),
                durable: true,
                auto_delete: false,
                exclusive: None,
                arguments: machine::value::Table::new(),
            });
            made.await.unwrap();
        }
        let declare = queue::Declare {
            queue: name.as_str().into(),
            durable: true,
            ..queue::Declare::default()
        };
        client.ask(declare).await;
        for metadata in [0, 1, 2].map(|broker| cluster.metadata(broker)) {
            // A broker that is not current routes no publish before it is.
            let now = Instant::now();
            assert!(metadata.await_freshness(now).await, "it is cut off");
            let image = metadata.image();
            let knows = image.vhosts["/"].queues.contains_key(name.as_str());
            assert!(knows, "{name} at {}", metadata.this_broker());
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_broker_knows_a_queue_when_its_declare_is_answered() {
    declare(false).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn so_it_is_when_the_declare_finds_the_queue_there() {
    declare(true).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_declare_beside_a_deletion_is_answered_with_declare_ok() {
    let cluster = Cluster::start_with(3, &[], &[GUEST]).await;
    cluster.all_in().await;
    let (mut first, mut second) = (connect(&cluster, 0).await, connect(&cluster, 1).await);
    let declare = || queue::Declare {
        queue: "q".into(),
        ..queue::Declare::default()
    };
    let is_ok = |answer: &Method| matches!(answer, Method::Queue(queue::Method::DeclareOk(_)));
    let deleting = async {
        for _ in 0..100 {
            let answer = first.ask(declare()).await;
            assert!(is_ok(&answer), "{answer:?}");
            let delete = queue::Delete {
                queue: "q".into(),
                ..queue::Delete::default()
            };
            first.ask(delete).await;
        }
    };
    let declaring = async {
        loop {
            let answer = second.ask(declare()).await;
            assert!(is_ok(&answer), "{answer:?}");
        }
    };
    tokio::select! {
        () = deleting => {}
        () = declaring => {}
    }
}
