//! Many methods in one write: each has the effect that it would have by itself.

use amqp_wire::method::{Method, basic, channel, confirm, queue};
use amqp_wire::{Properties, Table, content};
use bytes::BytesMut;
use machine::metadata::command::Command;
use machine::metadata::user::{Permission, User};

use super::{Client, Fixture};

async fn declare(client: &mut Client, name: &str) {
    let declare = queue::Declare {
        queue: name.into(),
        ..queue::Declare::default()
    };
    client.ask(declare).await;
}

fn publish(out: &mut BytesMut, queue: &str, properties: &Properties, body: &str) {
    let publish = basic::Publish {
        routing_key: queue.into(),
        mandatory: true,
        ..basic::Publish::default()
    };
    content::write(
        out,
        1,
        131_072,
        &publish,
        &properties.to_bytes(),
        body.as_bytes(),
    );
}

fn twice(queue: &str) -> BytesMut {
    let mut out = BytesMut::new();
    for body in ["first", "second"] {
        publish(&mut out, queue, &Properties::default(), body);
    }
    out
}

fn consume(queue: &str) -> basic::Consume {
    basic::Consume {
        queue: queue.into(),
        ..basic::Consume::default()
    }
}

fn close_code(heard: Method) -> u16 {
    match heard {
        Method::Channel(channel::Method::Close(close)) => close.reply_code,
        other => panic!("expected a close, got {other:?}"),
    }
}

#[tokio::test]
async fn publishes_with_and_without_headers_keep_their_order_in_each_queue_and_all_are_confirmed() {
    let fixture = Fixture::new().await;
    let mut client = fixture.client().await;
    declare(&mut client, "a").await;
    declare(&mut client, "b").await;
    client.ask(confirm::Select::default()).await;
    let sent = (0..500_u64).map(|number| {
        let properties = Properties {
            headers: (number % 7 == 0).then(|| Table(vec![("h".into(), "v".into())])),
            message_id: Some(number.to_string().as_str().into()),
            ..Properties::default()
        };
        let queue = if number % 100 < 90 { "a" } else { "b" };
        (queue, properties, number.to_string())
    });
    let mut out = BytesMut::new();
    for (queue, properties, body) in sent.clone() {
        publish(&mut out, queue, &properties, &body);
    }
    client.raw(&out).await;
    let mut open: Vec<u64> = (1..=500).collect();
    while !open.is_empty() {
        let Method::Basic(basic::Method::Ack(ack)) = client.hear().await else {
            panic!("expected a confirm");
        };
        assert!(open.contains(&ack.delivery_tag), "{ack:?} came twice");
        open.retain(|seq| *seq > ack.delivery_tag || (*seq < ack.delivery_tag && !ack.multiple));
    }
    for name in ["a", "b"] {
        client.ask(consume(name)).await;
        for (_, properties, body) in sent.clone().filter(|(queue, ..)| *queue == name) {
            let (deliver, content) = client.delivery().await;
            assert_eq!(
                (deliver.routing_key.as_str(), &*content.body),
                (name, body.as_bytes())
            );
            assert_eq!(content.properties, properties.to_bytes());
        }
    }
}

#[tokio::test]
async fn a_way_that_publishes_have_gone_ends_with_its_queue() {
    let fixture = Fixture::new().await;
    let (mut client, mut other) = (fixture.client().await, fixture.client().await);
    declare(&mut client, "q").await;
    client.raw(&twice("q")).await;
    declare(&mut client, "q").await;
    let delete = queue::Delete {
        queue: "q".into(),
        ..queue::Delete::default()
    };
    other.ask(delete).await;
    client.raw(&twice("q")).await;
    for body in ["first", "second"] {
        let heard = client.hear().await;
        assert!(
            matches!(heard, Method::Basic(basic::Method::Return(_))),
            "{heard:?}"
        );
        assert_eq!(client.content().await.body, body);
    }
}

#[tokio::test]
async fn a_way_that_publishes_have_gone_ends_with_their_permission() {
    let fixture = Fixture::new().await;
    let mut client = fixture.client().await;
    declare(&mut client, "q").await;
    client.raw(&twice("q")).await;
    declare(&mut client, "q").await;
    let guest = User {
        name: "guest".into(),
        password_hash: "".into(),
        hashing_algorithm: "rabbit_password_hashing_sha256".into(),
        tags: Vec::new(),
        limits: std::iter::empty::<(&str, i64)>().collect(),
    };
    let no_writes = Command::SetPermission {
        vhost: "/".into(),
        user: "guest".into(),
        permission: Some(Permission {
            configure: ".*".into(),
            write: "^$".into(),
            read: ".*".into(),
        }),
    };
    for command in [Command::PutUser(guest), no_writes] {
        fixture.front.metadata.submit(command).await.unwrap();
    }
    client.raw(&twice("q")).await;
    assert_eq!(close_code(client.hear().await), 403);
}

#[tokio::test]
async fn acknowledgements_before_a_wrong_one_count() {
    let fixture = Fixture::new().await;
    let (mut client, mut other) = (fixture.client().await, fixture.client().await);
    declare(&mut client, "q").await;
    client.ask(consume("q")).await;
    client.raw(&twice("q")).await;
    let mut out = BytesMut::new();
    for delivery_tag in [1, 1, 2] {
        let multiple = false;
        amqp_wire::method::write(
            &mut out,
            1,
            &basic::Ack {
                delivery_tag,
                multiple,
            },
        );
    }
    client.delivery().await;
    client.delivery().await;
    client.raw(&out).await;
    assert_eq!(close_code(client.hear().await), 406);
    other.ask(consume("q")).await;
    assert_eq!(other.delivery().await.1.body, "second");
}

#[tokio::test]
async fn acknowledgements_between_publishes_are_counted() {
    let fixture = Fixture::new().await;
    let mut client = fixture.client().await;
    declare(&mut client, "q").await;
    client.ask(consume("q")).await;
    client.raw(&twice("q")).await;
    let mut out = BytesMut::new();
    for _ in 0..2 {
        let ack = basic::Ack {
            delivery_tag: client.delivery().await.0.delivery_tag,
            multiple: false,
        };
        amqp_wire::method::write(&mut out, 1, &ack);
        publish(&mut out, "q", &Properties::default(), "again");
    }
    client.raw(&out).await;
    client.delivery().await;
    client.delivery().await;
    let metrics = &fixture.front.metrics;
    assert_eq!(
        (
            metrics.messages_published.get(),
            metrics.messages_acknowledged.get()
        ),
        (4, 2)
    );
}

#[tokio::test]
async fn what_is_left_of_a_write_when_the_session_is_full_goes_on_without_more_input() {
    let queues = broker_queue::Config {
        session_inflight_bytes_max: 500,
        ..broker_queue::Config::default()
    };
    let fixture = Fixture::with_queues(broker_vhost::Config::default(), queues).await;
    let mut client = fixture.client().await;
    declare(&mut client, "q").await;
    let bodies = (0..100).map(|number| format!("{number:0100}"));
    let mut out = BytesMut::new();
    for body in bodies.clone() {
        publish(&mut out, "q", &Properties::default(), &body);
    }
    client.raw(&out).await;
    client.ask(consume("q")).await;
    for body in bodies {
        assert_eq!(client.delivery().await.1.body, body);
    }
}
