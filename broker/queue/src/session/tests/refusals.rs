//! Which queue has refused a publish, and why.

use machine::value::Value;

use super::*;
use crate::testing::{Broker, message};

fn refused(seq: u64, queue: &str, reason: Refusal) -> (usize, Notice) {
    let queue = Some(queue.into());
    (0, Notice::Refused { seq, queue, reason })
}

fn full() -> [(&'static str, Value); 2] {
    [
        ("x-max-length", Value::Int(0)),
        ("x-overflow", Value::String("reject-publish".to_owned())),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn the_full_one_of_several_queues_is_named_to_a_session_that_asks() {
    let ((home, other), alone) = (Broker::pair().await, Broker::new());
    for broker in [&home, &other] {
        broker.declare("full", true, &full()).await;
        broker.declare("open", true, &[]).await;
    }
    alone.declare_quorum("full", &full()).await;
    alone.declare_quorum("open", &[]).await;
    for broker in [&home, &other, &alone] {
        let (queues, mut client) = (
            ["open", "full"].map(|name| broker.find(name).unwrap()),
            broker.client(),
        );
        assert!(!client.put(&queues[1], message("unexplained")).await);
        client.session.explain_refusals();
        assert!(client.put(&queues[0], message("taken")).await);
        client
            .session
            .publish(client.channel, Some(3), &queues, message("both"));
        client.session.flush();
        client.hear(|of| of.confirms.contains_key(&3)).await;
        assert!(!client.confirms[&3]);
        assert_eq!(client.notices, [refused(3, "full", Refusal::MaxLen)]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_queue_whose_home_is_away_is_unavailable() {
    let (home, other) = Broker::pair().await;
    let queues = [
        other.declare("a", true, &[]).await,
        other.declare("b", true, &[]).await,
    ];
    let _silent = other.disconnect_from(&home).await;
    let mut client = other.client();
    client.session.explain_refusals();
    for queue in &queues {
        client.send(queue, message("lost"));
    }
    client.session.flush();
    client.hear(|of| of.confirms.len() == 2).await;
    let expected = [(1, "a"), (2, "b")].map(|(seq, name)| refused(seq, name, Refusal::Unavailable));
    assert_eq!(client.notices, expected);
}
