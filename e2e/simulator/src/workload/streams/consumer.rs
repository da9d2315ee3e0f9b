//! Consumers of a stream.

use std::cell::RefCell;
use std::time::Duration;

use amqp_wire::{Table, Value};
use futures::future::select;
use simulated_os::{random, time, trace};

use super::NAME;
use super::history::{COLOURS, History, Reading, Start};
use crate::check;
use crate::client::amqp::{Connection, Delivery, Error, Event};
use crate::client::back_off;
use crate::world::World;

/// For the last reading, in a cluster without faults.
const READ_MAX: Duration = Duration::from_secs(60);
const LOOK_INTERVAL: Duration = Duration::from_millis(500);

pub(super) async fn run(world: &World, history: &RefCell<History>) {
    while world.is_loading() {
        let start = draw_start(&history.borrow());
        let filter = COLOURS.get(random::index(6)).copied();
        let stays = random::millis(1_000..=30_000);
        let is_done = |_: &History, _: &Reading| !world.is_loading();
        if read(world, history, (start, filter), stays, is_done)
            .await
            .is_err()
        {
            back_off().await;
        }
    }
}

/// Stays through the faults for as long as its connection lasts, and must reach the ends after them.
pub(super) async fn follow(world: &World, history: &RefCell<History>) {
    let is_done = |history: &History, reading: &Reading| {
        history.ends_known_at.is_some() && has_reached_ends(history, reading)
    };
    let reading = async {
        let stays = Duration::from_hours(1);
        while !matches!(
            read(world, history, (Start::First, None), stays, is_done).await,
            Ok(true)
        ) {
            time::sleep(random::millis(0..=3_000)).await;
        }
    };
    let watch = async {
        let deadline = || history.borrow().ends_known_at.map(|at| at + READ_MAX);
        while deadline().is_none_or(|deadline| time::now() < deadline) {
            time::sleep(LOOK_INTERVAL).await;
        }
        check::fail("a consumer reaches the end of its stream", NAME);
    };
    select(Box::pin(reading), Box::pin(watch)).await;
}

/// Reads up to the ends that the Kafka client has found.
pub(super) async fn read_all(world: &World, history: &RefCell<History>) {
    loop {
        match read(
            world,
            history,
            (Start::First, None),
            READ_MAX,
            has_reached_ends,
        )
        .await
        {
            Ok(true) => return,
            Ok(false) => return check::fail("a consumer reaches the end of its stream", NAME),
            Err(_) => back_off().await,
        }
    }
}

fn has_reached_ends(history: &History, reading: &Reading) -> bool {
    let mut partitions = history.logs.iter().zip(&reading.offsets);
    partitions
        .all(|(log, got)| log.offsets.is_empty() || got.last() >= Some(&(log.offsets.end - 1)))
}

fn draw_start(history: &History) -> Start {
    let end = random::pick(&history.logs).known_end();
    match random::below(10) {
        0 => Start::First,
        1 => Start::Last,
        2 => Start::Time(time::wall_ms() as u64 / 1_000 - random::below(10)),
        3..6 => Start::Next,
        _ => Start::Offset((end - *random::pick(&[0, 0, 1, 20])).max(0)),
    }
}

/// Returns whether it `is_done` before the end of its stay.
async fn read(
    world: &World,
    history: &RefCell<History>,
    (start, filter): (Start, Option<&'static str>),
    stays: Duration,
    is_done: impl Fn(&History, &Reading) -> bool,
) -> Result<bool, Error> {
    let mut connection = Connection::open(&world.cluster).await;
    let (asked_at, prefetch) = (time::now(), *random::pick(&[1, 10, 200]));
    connection
        .consume(NAME, prefetch, arguments(start, filter))
        .await?;
    let (consumer, broker) = (history.borrow().readings.len(), connection.broker);
    let reading = Reading {
        start,
        filter,
        began: asked_at..time::now(),
        offsets: vec![Vec::new(); history.borrow().logs.len()],
    };
    history.borrow_mut().readings.push(reading);
    trace::note(
        NAME,
        format_args!(
            "consumer {consumer} begins on broker {broker} at {start:?}, with the filter {filter:?}"
        ),
    );
    let end = time::now() + stays;
    while !is_done(&history.borrow(), &history.borrow().readings[consumer]) {
        let event = connection.next_event(end.min(time::now() + LOOK_INTERVAL));
        let delivery = match event.await? {
            Some(Event::Delivered(delivery)) => delivery,
            None if time::now() < end => continue,
            _ => return Ok(false),
        };
        record(&mut history.borrow_mut(), consumer, &delivery);
        connection.ack(delivery.tag);
    }
    Ok(true)
}

fn arguments(start: Start, filter: Option<&'static str>) -> Table {
    let offset = match start {
        Start::First => "first".into(),
        Start::Next => "next".into(),
        Start::Last => "last".into(),
        Start::Offset(offset) => Value::I64(offset),
        Start::Time(seconds) => Value::Timestamp(seconds),
    };
    let mut arguments = Table(vec![("x-stream-offset".into(), offset)]);
    if let Some(colour) = filter {
        arguments.set("x-stream-filter", colour.into());
    }
    arguments
}

fn record(history: &mut History, consumer: usize, delivery: &Delivery) {
    let partition = delivery.number("x-stream-partition").unwrap_or(0) as usize;
    let Some(offset) = delivery.number("x-stream-offset") else {
        return check::fail(
            "an answer is well formed",
            "a message lacks x-stream-offset",
        );
    };
    history.learn(partition, offset, &delivery.body);
    let reading = &mut history.readings[consumer];
    if reading.offsets[partition].is_empty() {
        trace::note(
            NAME,
            format_args!("consumer {consumer} first gets {partition}:{offset}"),
        );
    }
    reading.offsets[partition].push(offset);
    check::count(match (reading.filter, reading.start) {
        (Some(_), _) => "streams: read with a filter",
        (_, Start::First) => "streams: read from First",
        (_, Start::Next) => "streams: read from Next",
        (_, Start::Offset(_)) => "streams: read from Offset",
        (_, Start::Last | Start::Time(_)) => "streams: read from another start",
    });
}
