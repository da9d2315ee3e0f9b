//! The `modified` outcome.

use bytes::Bytes;
use machine::value::Value;

use super::*;
use crate::ANNOTATIONS_BYTES_MAX;
use crate::testing::{Broker, Client, message};

fn annotation(name: &str, text: &str) -> Annotation {
    Annotation {
        name: name.to_owned(),
        encoded: Bytes::copy_from_slice(text.as_bytes()),
        header: Some(amqp_wire::Value::LongStr(text.to_owned().into())),
    }
}

fn with_properties() -> Message {
    Message {
        properties: amqp_wire::Properties::default().to_bytes(),
        ..message("m")
    }
}

/// Modifies the one delivery. Returns the annotations of the next one, which its headers must have too.
async fn modify(
    client: &mut Client,
    outcome: Outcome,
    annotations: &[(&str, &str)],
) -> Vec<String> {
    client.bodies(1).await;
    let receipt = client.deliveries.remove(0).receipt;
    let annotations = Vec::from_iter(
        annotations
            .iter()
            .map(|(name, text)| annotation(name, text)),
    );
    client
        .session
        .modify(receipt, outcome, &annotations, None)
        .unwrap();
    client.session.flush();
    client.bodies(1).await;
    let message = &client.deliveries[0].message;
    let (annotations, headers) = (
        message.annotations().unwrap_or_default(),
        message.unpack().headers(),
    );
    let of_consumers = annotations
        .iter()
        .filter(|(name, _)| *name != crate::message::FAILURES);
    let shown = of_consumers.map(|(name, encoded)| {
        let text = String::from_utf8(encoded.to_vec()).unwrap();
        assert_eq!(headers[name], Value::String(text.clone()));
        format!("{name}={text:.3}")
    });
    shown.collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn annotations_add_up_and_go_with_the_dead_letter_to_a_classic_queue_that_ignores_more() {
    let broker = Broker::new();
    let dead = broker.declare("dead", true, &[]).await;
    let to_dead = [
        ("x-dead-letter-exchange", Value::String(String::new())),
        (
            "x-dead-letter-routing-key",
            Value::String("dead".to_owned()),
        ),
    ];
    let (queue, mut client) = (broker.declare_quorum("q", &to_dead).await, broker.client());
    client.put(&queue, with_properties()).await;
    client.consume(&queue, 1).await;
    client.consume(&dead, 1).await;
    let first = [("x-a", "1"), ("x-b", "1"), ("other", "1")];
    assert_eq!(
        modify(&mut client, Outcome::Requeue, &first).await,
        ["x-a=1", "x-b=1"]
    );
    assert_eq!(
        modify(&mut client, Outcome::Fail, &[("x-b", "2")]).await,
        ["x-a=1", "x-b=2"]
    );
    assert_eq!(client.deliveries[0].delivery_count, 1);
    let all = ["x-a=1", "x-b=2", "x-c=3"];
    assert_eq!(
        modify(&mut client, Outcome::Reject, &[("x-c", "3")]).await,
        all
    );
    assert!(client.deliveries[0].message.open().0.has_died());
    assert_eq!(
        modify(&mut client, Outcome::Requeue, &[("x-d", "4")]).await,
        all
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn annotations_are_bounded_and_the_retry_waits_for_its_time() {
    let broker = Broker::new();
    let (queue, mut client) = (broker.declare_quorum("q", &[]).await, broker.client());
    client.put(&queue, with_properties()).await;
    client.consume(&queue, 1).await;
    let large = "z".repeat(ANNOTATIONS_BYTES_MAX / 3);
    assert_eq!(
        modify(&mut client, Outcome::Requeue, &[("x-a", &large)]).await,
        ["x-a=zzz"]
    );
    assert_eq!(
        modify(&mut client, Outcome::Requeue, &[("x-b", &large)]).await,
        ["x-b=zzz"]
    );
    let (receipt, both) = (
        client.deliveries[0].receipt,
        ["x-a", "x-b"].map(|name| annotation(name, &large)),
    );
    let session = &mut client.session;
    assert_eq!(
        session.modify(receipt, Outcome::Requeue, &both, None),
        Err(AnnotationsTooLarge)
    );
    session
        .modify(receipt, Outcome::Requeue, &[], Some(i64::MAX - 1))
        .unwrap();
    let stats = session.stats(&queue).await.unwrap();
    assert_eq!((stats.ready, stats.unacked, stats.delayed), (0, 0, 1));
}
