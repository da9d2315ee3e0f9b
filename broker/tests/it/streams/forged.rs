//! A Kafka producer cannot claim the AMQP property `user_id`.

use amqp_wire::Properties;
use amqp_wire::method::{basic, confirm};
use bytes::Bytes;
use model::batch::{Batch, Builder, DELIVER_AT, Record, set_payload};
use tokio::time::timeout;

use super::{GUEST, begin, connect, declare, fetched};
use crate::cluster::{Cluster, LONG};
use crate::kafka;

const SNAPPY: u8 = 2;

fn batch_of(record: &Record) -> Bytes {
    let mut builder = Builder::default();
    builder.push_record(record);
    builder.build().unwrap()
}

/// A raw Snappy block that consists of one literal.
fn snappy(bytes: &[u8]) -> Vec<u8> {
    let len = u8::try_from(bytes.len()).unwrap();
    let size = match len {
        ..0x80 => vec![len],
        _ => vec![len, 1],
    };
    [&size[..], &[60 << 2, len - 1], bytes].concat()
}

#[tokio::test]
async fn a_copied_envelope_keeps_all_properties_but_the_user() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    kafka::create(&cluster, "orders", 1, 1, &[]).await;
    let mut client = connect(&cluster, 0).await;
    client.ask(declare("view", Some("orders"))).await;
    client.ask(confirm::Select::default()).await;
    let publish = basic::Publish {
        routing_key: "view".into(),
        ..basic::Publish::default()
    };
    let properties = Properties {
        user_id: Some("guest".into()),
        app_id: Some("shop".into()),
        ..Properties::default()
    };
    client.publish(publish, &properties, b"own").await;
    timeout(LONG, client.hear()).await.unwrap();

    let mut producer = kafka::client::Client::connect(&cluster, 0).await;
    let mut record = fetched(&mut producer, "orders").await.remove(0);
    let plain = batch_of(&record);
    let batch = Batch::parse(&plain).unwrap();
    let compressed = set_payload(&batch, SNAPPY, &snappy(&batch.payload()));
    let due = (broker_runtime::clock::wall_ms() + 1_000).to_string();
    record.headers.push((DELIVER_AT.into(), Some(due.into())));
    let delayed = batch_of(&record);
    for copy in [plain, compressed, delayed] {
        producer.produce("orders", copy).await;
    }

    let mut consumer = connect(&cluster, 0).await;
    begin(&mut consumer, "view", "first".into(), 10).await;
    for expected in [Some("guest"), None, None, None] {
        let (_, content) = timeout(LONG, consumer.delivery()).await.unwrap();
        let found = Properties::parse(content.properties).unwrap();
        assert_eq!(found.user_id, expected.map(Into::into));
        assert_eq!(found.app_id, properties.app_id);
    }
}
