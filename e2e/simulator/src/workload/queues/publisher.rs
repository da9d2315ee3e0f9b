//! A publisher with confirms.

use amqp_wire::Table;
use simulated_os::{random, time};

use super::Queue;
use super::shape::KEY_HEADER;
use crate::check;
use crate::client::amqp::{Connection, Error};
use crate::client::back_off;

/// `choose` gives the number of the next message.
pub(crate) async fn run(queue: &Queue, choose: fn(&Queue) -> usize) {
    let pause_ms_max = *random::pick(&[700, 1_500, 4_000]);
    while queue.world.is_loading() {
        let connection = Connection::open(&queue.world.cluster).await;
        let broker = connection.broker;
        if let Err(error) = publish(queue, connection, choose, pause_ms_max).await {
            queue.note(format_args!(
                "a publisher on broker {broker} ends with {error}"
            ));
            back_off().await;
        }
    }
}

async fn publish(
    queue: &Queue,
    mut connection: Connection,
    choose: fn(&Queue) -> usize,
    pause_ms_max: u64,
) -> Result<(), Error> {
    connection.begin_publishing(&queue.shape.name).await?;
    queue.history.borrow_mut().publishers += 1;
    let (publisher, broker) = (queue.history.borrow().publishers, connection.broker);
    let mut sent = Vec::new();
    while queue.world.is_loading() && !random::one_in(30) {
        let first = sent.len();
        for _ in 0..*random::pick(&[1, 1, 2, 3, 8]) {
            sent.push(choose(queue));
            send(queue, &connection, publisher, sent[sent.len() - 1]);
        }
        queue.note(format_args!("{:?} go to broker {broker}", &sent[first..]));
        let answered = |tag: u64, is_ack| record_answer(queue, sent[tag as usize - 1], is_ack);
        let tags = first as u64 + 1..=sent.len() as u64;
        connection.await_confirms(tags, answered).await?;
        time::sleep(random::millis(0..=pause_ms_max)).await;
    }
    connection.close().await
}

fn send(queue: &Queue, connection: &Connection, publisher: u64, number: usize) {
    let message = &mut queue.history.borrow_mut().messages[number];
    message.publisher = publisher;
    let mut headers = Table::default();
    // A publish without headers has a faster path in the broker.
    if queue.shape.is_ordered_by_key {
        headers.set(KEY_HEADER, message.key.to_string().into());
    }
    connection.publish("", &queue.shape.name, headers, &message.body);
}

fn record_answer(queue: &Queue, number: usize, is_ack: bool) {
    let message = &mut queue.history.borrow_mut().messages[number];
    let answer = if is_ack { "confirmed" } else { "refused" };
    queue.note(format_args!("{number} is {answer}"));
    check::count(format!("queues: {answer}"));
    message.confirmed_at = message.confirmed_at.or(is_ack.then(time::now));
    message.is_refused |= !is_ack;
}
