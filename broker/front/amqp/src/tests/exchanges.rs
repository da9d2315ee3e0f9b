//! Exchanges that look at more than routing keys, as clients see them.

use amqp_wire::method::{Method, basic, exchange, queue};
use amqp_wire::{Properties, Table, Value};
use machine::metadata::command::Command;
use machine::metadata::policy::{ApplyTo, Author, Policy};

use super::{Client, Fixture};

async fn declare(client: &mut Client, kind: &str, arguments: Table, queues: &[&str], key: &str) {
    let declare = exchange::Declare {
        exchange: "x".into(),
        kind: kind.into(),
        arguments,
        ..exchange::Declare::default()
    };
    client.ask(declare).await;
    for name in queues {
        let declare = queue::Declare {
            queue: (*name).into(),
            ..queue::Declare::default()
        };
        client.ask(declare).await;
        let bind = queue::Bind {
            queue: (*name).into(),
            exchange: "x".into(),
            routing_key: key.into(),
            ..queue::Bind::default()
        };
        client.ask(bind).await;
    }
}

async fn ready(client: &mut Client, name: &str) -> u32 {
    let passive = queue::Declare {
        queue: name.into(),
        passive: true,
        ..queue::Declare::default()
    };
    match client.ask(passive).await {
        Method::Queue(queue::Method::DeclareOk(ok)) => ok.message_count,
        other => panic!("expected declare-ok, got {other:?}"),
    }
}

fn publish() -> basic::Publish {
    basic::Publish {
        exchange: "x".into(),
        routing_key: "k".into(),
        mandatory: true,
        ..basic::Publish::default()
    }
}

#[tokio::test]
async fn messages_of_one_id_go_to_one_queue() {
    let fixture = Fixture::new().await;
    let mut client = fixture.client().await;
    let arguments = Table(vec![("hash-property".into(), Value::from("message_id"))]);
    declare(
        &mut client,
        "x-consistent-hash",
        arguments,
        &["a", "b"],
        "1",
    )
    .await;
    for n in 0..40 {
        let properties = Properties {
            message_id: Some((n % 20).to_string().as_str().into()),
            ..Properties::default()
        };
        client.publish(publish(), &properties, b"").await;
    }
    let (a, b) = (ready(&mut client, "a").await, ready(&mut client, "b").await);
    assert_eq!(a + b, 40);
    assert!(a % 2 == 0 && a > 0 && b > 0, "{a} and {b}");
}

#[tokio::test]
async fn random_exchanges_reach_every_queue_and_one_at_a_time() {
    for kind in ["x-random", "x-local-random"] {
        let fixture = Fixture::new().await;
        let mut client = fixture.client().await;
        declare(&mut client, kind, Table::default(), &["a", "b"], "").await;
        // That one of them gets nothing happens once in 2^99 runs.
        for _ in 0..100 {
            client.publish(publish(), &Properties::default(), b"").await;
        }
        let (a, b) = (ready(&mut client, "a").await, ready(&mut client, "b").await);
        assert_eq!(a + b, 100, "{kind}");
        assert!(a > 0 && b > 0, "{kind}: {a} and {b}");
    }
}

#[tokio::test]
async fn a_delayed_message_comes_after_those_that_are_due_before() {
    let fixture = Fixture::new().await;
    let mut client = fixture.client().await;
    let routes_as = Table(vec![("x-delayed-type".into(), Value::from("direct"))]);
    declare(&mut client, "x-delayed-message", routes_as, &["a"], "k").await;
    for delay in [2000, 1000, 0] {
        let properties = Properties {
            headers: Some(Table(vec![("x-delay".into(), Value::I32(delay))])),
            ..Properties::default()
        };
        let body = delay.to_string();
        client
            .publish(publish(), &properties, body.as_bytes())
            .await;
    }
    let consume = basic::Consume {
        queue: "a".into(),
        ..basic::Consume::default()
    };
    client.ask(consume).await;
    for expected in ["0", "1000", "2000"] {
        assert_eq!(client.delivery().await.1.body, expected);
    }
}

fn for_later(delay: Value) -> Properties {
    Properties {
        headers: Some(Table(vec![("x-delay".into(), delay)])),
        ..Properties::default()
    }
}

#[tokio::test]
async fn a_message_waits_however_it_comes_to_a_delayed_exchange() {
    let fixture = Fixture::new().await;
    let mut client = fixture.client().await;
    let routes_as = Table(vec![("x-delayed-type".into(), Value::from("fanout"))]);
    declare(&mut client, "x-delayed-message", routes_as, &["a"], "").await;
    let alternate = Table(vec![("alternate-exchange".into(), Value::from("x"))]);
    for (name, kind, arguments) in [
        ("bound", "fanout", Table::default()),
        ("alternate", "direct", alternate),
    ] {
        let declare = exchange::Declare {
            exchange: name.into(),
            kind: kind.into(),
            arguments,
            ..exchange::Declare::default()
        };
        client.ask(declare).await;
    }
    let bind = exchange::Bind {
        destination: "x".into(),
        source: "bound".into(),
        ..exchange::Bind::default()
    };
    client.ask(bind).await;
    let dying = Table(vec![
        ("x-dead-letter-exchange".into(), Value::from("x")),
        ("x-message-ttl".into(), Value::I32(1)),
    ]);
    for (name, arguments) in [("at once", Table::default()), ("dying", dying)] {
        let declare = queue::Declare {
            queue: name.into(),
            arguments,
            ..queue::Declare::default()
        };
        client.ask(declare).await;
    }
    let bind = queue::Bind {
        queue: "at once".into(),
        exchange: "bound".into(),
        ..queue::Bind::default()
    };
    client.ask(bind).await;
    let consume = basic::Consume {
        queue: "a".into(),
        no_ack: true,
        ..basic::Consume::default()
    };
    client.ask(consume).await;
    let ways = [("x", ""), ("bound", ""), ("alternate", "k"), ("", "dying")];
    for (exchange, routing_key) in ways {
        for delay in [Value::I32(30), Value::from("30")] {
            let publish = basic::Publish {
                exchange: exchange.into(),
                routing_key: routing_key.into(),
                ..basic::Publish::default()
            };
            client.publish(publish, &for_later(delay), b"").await;
            let (_, content) = client.delivery().await;
            let headers = Properties::parse(content.properties).unwrap().headers;
            let delay = headers.unwrap().get("x-delay").and_then(Value::as_int);
            // So it says once it has waited.
            assert_eq!(delay, Some(-30), "{exchange}/{routing_key}");
        }
    }
    assert_eq!(ready(&mut client, "at once").await, 2);
}

#[tokio::test]
async fn a_queue_is_not_empty_while_messages_wait_for_their_time() {
    let fixture = Fixture::new().await;
    let mut client = fixture.client().await;
    let routes_as = Table(vec![("x-delayed-type".into(), Value::from("direct"))]);
    declare(&mut client, "x-delayed-message", routes_as, &["a"], "k").await;
    let later = for_later(Value::I32(3_600_000));
    client.publish(publish(), &later, b"").await;
    let delete = queue::Delete {
        queue: "a".into(),
        if_empty: true,
        ..queue::Delete::default()
    };
    let answer = client.ask(delete).await;
    let Method::Channel(amqp_wire::method::channel::Method::Close(close)) = answer else {
        panic!("deleted: {answer:?}");
    };
    assert_eq!(close.reply_code, 406);
}

#[tokio::test]
async fn an_exchange_of_later_messages_needs_a_type_to_route_as() {
    let fixture = Fixture::new().await;
    let mut client = fixture.client().await;
    let declare = exchange::Declare {
        exchange: "x".into(),
        kind: "x-delayed-message".into(),
        ..exchange::Declare::default()
    };
    let Method::Channel(amqp_wire::method::channel::Method::Close(close)) =
        client.ask(declare).await
    else {
        panic!("declared");
    };
    assert_eq!(close.reply_code, 406);
}

#[tokio::test]
async fn a_policy_gives_exchanges_an_alternate() {
    let fixture = Fixture::new().await;
    let mut client = fixture.client().await;
    declare(&mut client, "direct", Table::default(), &["a"], "other").await;
    let policy = Policy {
        name: "unrouted".into(),
        pattern: "^x$".into(),
        apply_to: ApplyTo::Exchanges,
        priority: 0,
        definition: [(
            "alternate-exchange".to_owned(),
            machine::value::Value::String("amq.fanout".to_owned()),
        )]
        .into(),
    };
    let set = Command::SetPolicy {
        vhost: "/".to_owned(),
        author: Author::User,
        policy,
    };
    fixture.front.metadata.submit(set).await.unwrap();
    let bind = queue::Bind {
        queue: "a".into(),
        exchange: "amq.fanout".into(),
        ..queue::Bind::default()
    };
    client.ask(bind).await;
    client.publish(publish(), &Properties::default(), b"").await;
    assert_eq!(ready(&mut client, "a").await, 1);
}
