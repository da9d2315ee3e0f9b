//! Streams whose leader is another broker, and one whose leader is killed.

use super::*;
use model::BrokerId;

/// Killed by the tests; the others run in this process.
const LEADING: usize = 2;

/// A stream on all brokers that broker [`LEADING`] leads.
async fn led(cluster: &Cluster) {
    let mut client = connect(cluster, 0).await;
    // Leaders are spread: one of three topics is led there.
    for name in ["s0", "s1", "s2", "s3"] {
        client.ask(declare(name, None)).await;
        let leader = kafka::leader(cluster, name);
        if leader == LEADING {
            client.ask(declare("s", Some(name))).await;
            return;
        }
    }
    panic!("broker {LEADING} leads nothing");
}

fn start() -> impl Future<Output = Cluster> {
    Cluster::start_with(3, &[LEADING], &[GUEST, "default.replication.factor=3"])
}

#[tokio::test]
async fn a_stream_is_written_and_read_on_any_broker() {
    let cluster = start().await;
    led(&cluster).await;
    let mut consumer = connect(&cluster, 1).await;
    cluster
        .sees(1, |image| image.vhosts["/"].queues.contains_key("s"))
        .await;
    begin(&mut consumer, "s", "next".into(), 2).await;
    let mut publisher = connect(&cluster, 0).await;
    publisher.ask(confirm::Select::default()).await;
    for number in 0..50 {
        publish(&mut publisher, "", "s", &number.to_string()).await;
        let (body, _, offset) = next(&mut consumer).await;
        assert_eq!((body, offset), (number.to_string(), number));
    }
}

#[tokio::test]
async fn each_message_is_stored_and_read_once_though_the_leader_is_killed() {
    const MESSAGES: i64 = 3_000;
    let mut cluster = start().await;
    led(&cluster).await;
    cluster
        .sees(1, |image| image.vhosts["/"].queues.contains_key("s"))
        .await;
    let mut consumer = connect(&cluster, 1).await;
    begin(&mut consumer, "s", "first".into(), 50).await;
    let mut publisher = connect(&cluster, 0).await;
    let publishing = tokio::spawn(async move {
        publisher.ask(confirm::Select::default()).await;
        let publish = basic::Publish {
            routing_key: "s".into(),
            ..basic::Publish::default()
        };
        let mut confirmed = 0;
        for number in 0..MESSAGES {
            let body = number.to_string();
            let properties = Properties::default();
            publisher
                .publish(publish.clone(), &properties, body.as_bytes())
                .await;
            // At most so many are open.
            while number - confirmed >= 100 {
                confirmed = confirm_upto(&mut publisher).await;
            }
        }
        while confirmed < MESSAGES {
            confirmed = confirm_upto(&mut publisher).await;
        }
    });
    for number in 0..MESSAGES {
        if number == MESSAGES / 4 {
            cluster.kill_broker(LEADING);
        }
        let (body, _, offset) = next(&mut consumer).await;
        assert_eq!((body, offset), (number.to_string(), number));
    }
    timeout(LONG, publishing).await.unwrap().unwrap();
    let image = cluster.metadata(0).image();
    let leading = BrokerId(i32::try_from(LEADING).unwrap());
    assert!(!image.is_active(leading));
}

/// Up to which publish all are confirmed. They come in order: one log takes them.
async fn confirm_upto(client: &mut Client) -> i64 {
    match timeout(LONG, client.hear()).await.unwrap() {
        Method::Basic(basic::Method::Ack(ack)) => i64::try_from(ack.delivery_tag).unwrap(),
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_consumer_follows_a_partition_that_moves_away_from_its_broker() {
    use machine::metadata::command::{Command, Reassignment};

    let cluster = Cluster::start_with(3, &[], &[GUEST]).await;
    kafka::create(&cluster, "t", 1, 1, &[]).await;
    let leader = kafka::leader(&cluster, "t");
    let other = (leader + 1) % 3;
    let mut producer = connect(&cluster, other).await;
    producer.ask(declare("s", Some("t"))).await;
    producer.ask(confirm::Select::default()).await;
    let mut consumer = connect(&cluster, leader).await;
    begin(&mut consumer, "s", "first".into(), 10).await;
    publish(&mut producer, "", "s", "before").await;
    assert_eq!(next(&mut consumer).await.0, "before");

    let topic = cluster.metadata(leader).image().topic_names["t"];
    let replicas = vec![BrokerId(i32::try_from(other).unwrap())];
    let reassign = Command::ReassignPartitions {
        partitions: vec![Reassignment {
            topic,
            partition: 0,
            replicas: Some(replicas.clone()),
        }],
        allow_factor_change: false,
    };
    cluster.metadata(leader).submit(reassign).await.unwrap();
    cluster
        .sees(leader, |image| {
            image.topics[&topic].partitions[0].replicas == replicas
        })
        .await;
    publish(&mut producer, "", "s", "after").await;
    assert_eq!(next(&mut consumer).await.0, "after");
}
