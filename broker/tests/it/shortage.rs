//! Brokers that are short of memory.

use amqp_wire::method::{Method, basic, confirm, queue};
use amqp_wire::{Properties, Table};
use tokio::time::timeout;

use crate::cluster::{Cluster, LONG};
use crate::streams::connect;

#[tokio::test(flavor = "multi_thread")]
async fn a_quorum_queue_that_nobody_reads_takes_more_than_memory_holds() {
    // Less than a shard's log grows between two snapshots of its own.
    let settings = [
        "millrace.amqp.guest.loopback=true",
        "millrace.queue.memory.bytes=4194304",
    ];
    let cluster = Cluster::start_with(3, &[], &settings).await;
    let mut client = connect(&cluster, 0).await;
    let declare = queue::Declare {
        queue: "q".into(),
        durable: true,
        arguments: Table(vec![("x-queue-type".into(), "quorum".into())]),
        ..queue::Declare::default()
    };
    client.ask(declare).await;
    client.ask(confirm::Select::default()).await;
    let publish = basic::Publish {
        routing_key: "q".into(),
        ..basic::Publish::default()
    };
    let all = async {
        for _ in 0..100 {
            client
                .publish(publish.clone(), &Properties::default(), &vec![7; 100_000])
                .await;
            loop {
                match client.hear().await {
                    Method::Basic(basic::Method::Ack(_)) => break,
                    // Blocked, or no more.
                    Method::Connection(_) => {}
                    other => panic!("{other:?}"),
                }
            }
        }
    };
    timeout(LONG, all).await.expect("publishers stay blocked");
}
