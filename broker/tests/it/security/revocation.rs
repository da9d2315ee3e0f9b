//! Access is taken away from clients that are consuming and publishing on another broker than the one that is told.

use std::time::Duration;

use amqp_wire::Properties;
use amqp_wire::method::{basic, confirm};
use kafka_wire::messages::{fetch::Request as Fetch, produce::Request as Produce};
use rustix::process::{Pid, Signal, kill_process};

use super::*;
use crate::kafka::batch;
use crate::kafka::client::produce;
use crate::kafka::fetch::{fetch, only};

/// The limit that the docs promise.
const REVOKED_WITHIN: Duration = Duration::from_secs(2);

/// Clients of `ann` and of `root` on broker 2, which holds the topic `t` and the queue `q`.
struct Busy {
    producer: Kafka,
    /// Waits in a fetch at the end of the topic.
    consumer: Kafka,
    publisher: Amqp,
    /// Has room for one delivery and holds it, with a second one waiting.
    subscriber: Amqp,
    root: Kafka,
}

async fn publish(client: &mut Amqp) {
    let publish = basic::Publish {
        routing_key: "q".into(),
        ..Default::default()
    };
    client.publish(publish, &Properties::default(), b"m").await;
}

async fn busy(secured: &Secured) -> Busy {
    secured.topic("t", 2).await;
    secured
        .user(
            "ann",
            json!({"permissions": everything(), "acls": acls("t", &["read", "write"])}),
        )
        .await;
    let mut busy = Busy {
        producer: secured.kafka(2, "ann").await,
        consumer: secured.kafka(2, "ann").await,
        publisher: secured.amqp(2, "ann").await,
        subscriber: secured.amqp(2, "ann").await,
        root: secured.kafka(2, "root").await,
    };
    assert_eq!(
        busy.producer.produce("t", batch(&["a"])).await.error_code,
        0
    );
    assert_eq!(
        only(busy.consumer.call(12, &fetch(0, 0)).await).high_watermark,
        1
    );
    busy.consumer.send(12, &fetch(1, 30_000)).await;
    busy.publisher.ask(classic("q")).await;
    busy.publisher.ask(confirm::Select::default()).await;
    for _ in 0..2 {
        publish(&mut busy.publisher).await;
        assert_eq!(busy.publisher.hear().await.name(), "basic.ack");
    }
    busy.subscriber
        .ask(basic::Qos {
            prefetch_count: 1,
            ..Default::default()
        })
        .await;
    busy.subscriber
        .ask(basic::Consume {
            queue: "q".into(),
            ..Default::default()
        })
        .await;
    busy.subscriber.delivery().await;
    busy
}

impl Busy {
    /// Sends what would move a message on each connection.
    async fn try_all(&mut self) {
        drop(
            self.producer
                .try_send(9, &produce("t", 1, Some(batch(&["b"]))))
                .await,
        );
        drop(
            self.root
                .try_send(9, &produce("t", 1, Some(batch(&["c"]))))
                .await,
        );
        publish(&mut self.publisher).await;
        self.subscriber
            .say(
                1,
                basic::Ack {
                    delivery_tag: 1,
                    multiple: false,
                },
            )
            .await;
    }

    /// `code` closes the AMQP connections.
    async fn all_are_closed(mut self, code: u16) {
        self.producer.closed().await;
        self.consumer.closed().await;
        assert_eq!(
            [
                closed_with(&mut self.publisher).await,
                closed_with(&mut self.subscriber).await
            ],
            [code; 2]
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn removed_grants_stop_open_consumers_and_publishers() {
    let secured = Secured::start(3, &[]).await;
    let mut busy = busy(&secured).await;
    secured
        .user(
            "ann",
            json!({"permissions": {"/": {"configure": "", "write": "", "read": ""}}}),
        )
        .await;
    assert_eq!(closed_with(&mut busy.subscriber).await, 403);
    busy.try_all().await;
    assert_eq!(closed_with(&mut busy.publisher).await, 403);
    let produced = busy.producer.receive::<Produce>(9).await;
    assert_eq!(produced.responses[0].partition_responses[0].error_code, 29);
    let fetched = only(busy.consumer.receive::<Fetch>(12).await);
    assert_eq!(
        (
            fetched.error_code,
            fetched.records.unwrap_or_default().is_empty()
        ),
        (29, true)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deleted_user_loses_even_its_idle_connections() {
    let secured = Secured::start(3, &[]).await;
    let busy = busy(&secured).await;
    secured.operator().delete_user("ann").await.unwrap();

    busy.all_are_closed(320).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broker_that_is_cut_off_passes_nothing_after_two_seconds() {
    let mut secured = Secured::start(3, &[0, 1]).await;
    let mut busy = busy(&secured).await;
    secured.cluster.kill_broker(0);
    secured.cluster.kill_broker(1);
    tokio::time::sleep(REVOKED_WITHIN).await;
    busy.try_all().await;
    busy.all_are_closed(320).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broker_that_has_missed_a_revocation_passes_nothing() {
    let mut secured = Secured::start(3, &[1, 2]).await;
    let mut busy = busy(&secured).await;
    let paused = Pid::from_raw(secured.cluster.pid(2).try_into().unwrap()).unwrap();
    kill_process(paused, Signal::STOP).unwrap();
    secured
        .cluster
        .sees(0, |image| !image.is_active(BrokerId(2)))
        .await;
    secured.user("ann", json!({})).await;
    secured.cluster.kill_broker(1);
    secured.cluster.stop_broker(0).await;
    busy.try_all().await;
    kill_process(paused, Signal::CONT).unwrap();
    busy.all_are_closed(320).await;
}
