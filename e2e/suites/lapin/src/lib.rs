//! What applications have of lapin's own recovery, against the brokers that `run` has started: of a connection that
//! the broker closes, and of one whose broker is killed. Both scenarios run at once, each with names of its own.
#![cfg(test)]

mod brokers;

use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures_lite::{Stream, StreamExt as _};
use lapin::message::Delivery;
use lapin::options::{
    BasicAckOptions, BasicConsumeOptions, BasicPublishOptions, BasicQosOptions,
    ConfirmSelectOptions, QueueBindOptions, QueueDeclareOptions,
};
use lapin::tcp::{AMQPUriTcpExt as _, OwnedTLSConfig};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use lapin::uri::AMQPUri;
use lapin::{
    BasicProperties, Channel, Connection, ConnectionProperties, Consumer, Error, Event, Queue,
    Result, runtime,
};

/// Longer than anything here takes; who waits for that has failed.
const PATIENCE: Duration = Duration::from_secs(30);

async fn look_at(channel: &Channel, queue: &ShortString) -> Queue {
    let options = QueueDeclareOptions {
        passive: true,
        ..QueueDeclareOptions::default()
    };
    let found = channel.queue_declare(queue.clone(), options, FieldTable::default());
    found.await.expect("the queue is there")
}

async fn consume(channel: &Channel, queue: &ShortString) -> Consumer {
    let options = BasicConsumeOptions::default();
    let consumer = channel.basic_consume(queue.clone(), "".into(), options, FieldTable::default());
    consumer.await.expect("consuming")
}

async fn next(consumer: &mut Consumer) -> Delivery {
    let next = tokio::time::timeout(PATIENCE, consumer.next()).await;
    next.expect("a message came in time")
        .expect("the consumer goes on")
        .expect("no error")
}

fn text(delivery: &Delivery) -> &str {
    std::str::from_utf8(&delivery.data).expect("text")
}

fn recovering(name: &str) -> ConnectionProperties {
    ConnectionProperties::default()
        .with_connection_name(name.into())
        .enable_auto_recover()
        .configure_backoff(|backoff| backoff.with_min_delay(Duration::from_millis(20)))
}

async fn publish(channel: &Channel, queue: &ShortString, body: &str) -> Result<()> {
    let options = BasicPublishOptions::default();
    let properties = BasicProperties::default().with_delivery_mode(2);
    let body = body.as_bytes();
    let sent = channel.basic_publish("".into(), queue.clone(), options, body, properties);
    let confirmed = tokio::time::timeout(PATIENCE, async { sent.await?.await }).await;
    let confirmed = confirmed.expect("an answer in time")?;
    assert!(confirmed.is_ack(), "{confirmed:?}");
    Ok(())
}

async fn connected(events: &mut (impl Stream<Item = Event> + Unpin)) {
    let connected = events.find(|event| matches!(event, Event::Connected));
    let connected = tokio::time::timeout(PATIENCE, connected).await;
    connected.expect("connected in time").expect("events");
}

async fn recover(channel: &Channel, error: Error) {
    let recovered = tokio::time::timeout(PATIENCE, channel.wait_for_recovery(error)).await;
    recovered.expect("in time").expect("recovered");
}

/// Publishes until a queue takes the message, which comes back as long as none is bound again.
async fn publish_until_taken(channel: &Channel, key: &str, body: &str) {
    let options = BasicPublishOptions {
        mandatory: true,
        ..BasicPublishOptions::default()
    };
    let taken = async {
        loop {
            let (exchange, properties) = ("amq.topic".into(), BasicProperties::default());
            let body = body.as_bytes();
            let sent = channel.basic_publish(exchange, key.into(), options, body, properties);
            let confirmed = sent.await.expect("sent").await.expect("an answer");
            if confirmed.take_message().is_none() {
                return;
            }
        }
    };
    let taken = tokio::time::timeout(PATIENCE, taken).await;
    taken.expect("a queue is bound again in time");
}

#[tokio::test]
async fn a_connection_that_the_broker_closes_comes_back_with_all_that_it_had() {
    let (name, key) = ("lapin-closed", "lapin.closed");
    let uri = brokers::uris().swap_remove(0);
    let other = Connection::connect(&uri, ConnectionProperties::default());
    let other = other.await.expect("connected");
    let publisher = other.create_channel().await.expect("a channel");
    let confirms = publisher.confirm_select(ConfirmSelectOptions::default());
    confirms.await.expect("confirms");

    let connection = Connection::connect(&uri, recovering(name));
    let connection = connection.await.expect("connected");
    let mut events = pin!(connection.events_listener());
    assert!(matches!(events.next().await, Some(Event::Connected)));
    let channel = connection.create_channel().await.expect("a channel");
    let qos = channel.basic_qos(1, BasicQosOptions::default());
    qos.await.expect("a prefetch");
    // It is gone with the connection, and its binding and consumer with it.
    let (queue, none) = (ShortString::from(name), FieldTable::default);
    let declared = channel.queue_declare(queue.clone(), QueueDeclareOptions::exclusive(), none());
    declared.await.expect("a queue");
    let options = QueueBindOptions::default();
    let exchange = "amq.topic".into();
    let bound = channel.queue_bind(queue.clone(), exchange, "lapin.*".into(), options, none());
    bound.await.expect("bound");
    let mut consumer = consume(&channel, &queue).await;
    publish_until_taken(&publisher, key, "before").await;
    let before = next(&mut consumer).await;
    assert_eq!(text(&before), "before");

    let closed = tokio::task::spawn_blocking(move || brokers::close_connections(name));
    closed.await.expect("closed");
    connected(&mut events).await;
    assert!(before.acker.poisoned());
    for body in ["first", "second"] {
        publish_until_taken(&publisher, key, body).await;
    }
    let first = next(&mut consumer).await;
    assert_eq!(text(&first), "first");
    // The prefetch holds as before.
    assert_eq!(look_at(&channel, &queue).await.message_count(), 1);
    first.ack(BasicAckOptions::default()).await.expect("sent");
    assert_eq!(text(&next(&mut consumer).await), "second");
}

/// Connects to the brokers in turn. Also says which it is connected to.
async fn connect_to_any(name: &str) -> (Connection, Arc<AtomicUsize>) {
    let uris: Vec<AMQPUri> = (brokers::uris().iter())
        .map(|uri| uri.parse().expect("a URI"))
        .collect();
    let first = uris[0].clone();
    let (next, current) = (AtomicUsize::new(1), Arc::new(AtomicUsize::new(0)));
    let dialled = Arc::clone(&current);
    let runtime = runtime::default_runtime().expect("tokio");
    let dial = async move |_, runtime| {
        let index = next.fetch_add(1, Ordering::SeqCst) % uris.len();
        let config = OwnedTLSConfig::default();
        let stream = uris[index].connect_with_config_async(config.as_ref(), &runtime);
        let stream = stream.await?;
        dialled.store(index, Ordering::SeqCst);
        Ok(stream)
    };
    let connection = Connection::connector(first, runtime, dial, recovering(name)).await;
    (connection.expect("connected"), current)
}

/// Takes messages until it has `count` different ones, across whatever happens to the connection.
async fn collect(channel: Channel, mut consumer: Consumer, count: usize) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    while found.len() < count {
        match consumer.next().await.expect("the consumer goes on") {
            Ok(delivery) => {
                found.insert(text(&delivery).to_owned());
                // Of a connection that is gone: the message comes again.
                drop(delivery.ack(BasicAckOptions::default()).await);
            }
            Err(error) => recover(&channel, error).await,
        }
    }
    found
}

#[tokio::test]
async fn nothing_confirmed_is_lost_when_the_broker_of_a_connection_is_killed() {
    const MESSAGES: usize = 600;
    let (connection, current) = connect_to_any("lapin-killed").await;
    let mut events = pin!(connection.events_listener());
    connected(&mut events).await;
    let sender = connection.create_channel().await.expect("a channel");
    let confirms = sender.confirm_select(ConfirmSelectOptions::default());
    confirms.await.expect("confirms");
    let queue = ShortString::from("lapin-killed");
    let mut arguments = FieldTable::default();
    let kind = AMQPValue::LongString("quorum".into());
    arguments.insert("x-queue-type".into(), kind);
    let options = QueueDeclareOptions::durable();
    let declared = sender.queue_declare(queue.clone(), options, arguments);
    declared.await.expect("a queue");
    let receiver = connection.create_channel().await.expect("a channel");
    let mut consumer = consume(&receiver, &queue).await;
    for body in (0..MESSAGES / 2).map(|number| number.to_string()) {
        publish(&sender, &queue, &body).await.expect("confirmed");
        // Not acknowledged: it has to come again.
        assert_eq!(text(&next(&mut consumer).await), body);
    }

    // Nothing is sent meanwhile: with a frame that it could not write, lapin 4.13 waits on the dead socket for ever.
    let first = current.load(Ordering::SeqCst);
    brokers::kill(first);
    connected(&mut events).await;
    let received = tokio::spawn(collect(receiver, consumer, MESSAGES));
    for body in (MESSAGES / 2..MESSAGES).map(|number| number.to_string()) {
        // The channel comes back after its connection.
        while let Err(error) = publish(&sender, &queue, &body).await {
            recover(&sender, error).await;
        }
    }
    assert_ne!(current.load(Ordering::SeqCst), first, "it never moved");
    let received = tokio::time::timeout(PATIENCE, received).await;
    let received = received.expect("in time").expect("a list");
    let sent: BTreeSet<String> = (0..MESSAGES).map(|number| number.to_string()).collect();
    assert_eq!(received, sent);
}
