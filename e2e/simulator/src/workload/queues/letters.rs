//! Reads the dead letters of a queue.

use std::time::Duration;

use amqp_wire::Table;
use simulated_os::{random, time};

use super::Queue;
use super::history::Letter;
use crate::check;
use crate::client::amqp::{Connection, Delivery, Error, Event};

/// The reading ends after such a silence.
const SILENCE: Duration = Duration::from_millis(700);

pub(super) async fn follow(queue: &Queue) {
    while queue.shape.has_letter_queue && queue.world.is_loading() {
        time::sleep(random::millis(0..=15_000)).await;
        read(queue).await;
    }
}

/// Without a dead-letter exchange, the broker makes `NAME.parked` for the messages that pass the delivery limit.
pub(super) async fn read(queue: &Queue) {
    let shape = &queue.shape;
    let name = (shape.letter_queue()).unwrap_or_else(|| format!("{}.parked", shape.name));
    let read = async {
        let mut connection = Connection::open(&queue.world.cluster).await;
        connection.consume(&name, 50, Table::default()).await?;
        while let Some(Event::Delivered(letter)) =
            connection.next_event(time::now() + SILENCE).await?
        {
            record(queue, &letter);
            connection.ack(letter.tag);
        }
        connection.close().await
    };
    match read.await {
        Ok(()) | Err(Error::Closed(404, _)) => {}
        Err(error) => queue.note(format_args!("the reader of {name} ends with {error}")),
    }
}

fn record(queue: &Queue, letter: &Delivery) {
    // A fed queue counts an oversized record as skipped.
    if letter.number("x-omitted-bytes").is_some() {
        return;
    }
    let mut history = queue.history.borrow_mut();
    if let Some(number) = history.number_of(&letter.body) {
        let reason = letter
            .text("x-first-death-reason")
            .unwrap_or_default()
            .to_owned();
        queue.note(format_args!("{number} is a dead letter, {reason}"));
        check::count(format!("queues: dead letter, {reason}"));
        let seen_at = time::now();
        history.messages[number]
            .letters
            .push(Letter { reason, seen_at });
    }
}
