//! A stream with publishers of both protocols, and consumers that begin at any offset.

mod consumer;
mod history;

use std::cell::RefCell;
use std::rc::Rc;

use amqp_wire::method::{exchange, queue};
use futures::future::{join, join_all, join4};
use serde_json::json;
use simulated_os::{random, time, trace};

use self::history::{FILTER_HEADER, History};
use super::{Workload, eviction, queues};
use crate::check;
use crate::client::amqp::{self, Connection, Error};
use crate::client::back_off;
use crate::client::kafka::fetch::Isolation::Committed;
use crate::client::kafka::rotation::{Rotation, TURNS};
use crate::client::kafka::writer::Writer;
use crate::client::kafka::{Client, Partition, topic};
use crate::world::{Phase, World};

pub(super) const WORKLOAD: Workload = Workload {
    name: "streams",
    settings: &[],
    bounds: queues::BOUNDS,
    expects: &[
        "streams: confirmed",
        "streams: produced",
        "streams: read from First",
        "streams: read from Next",
        "streams: read from Offset",
        "streams: read with a filter",
        "streams: deleted by retention",
        eviction::COUNT,
    ],
    excuses: &[],
    run: |world| Box::pin(run(world)),
};

/// Of the stream, its topic and its exchange.
const NAME: &str = "stream";
const RETENTION_BYTES: u64 = 10_000;

async fn run(world: Rc<World>) {
    amqp::create_user(&world.cluster).await;
    let has_retention = random::one_in(3);
    let partitions = declare(&world, has_retention).await;
    let history = &RefCell::new(History::new(partitions.len(), has_retention));
    let publishers = (0..random::within(1..=2)).map(|_| keep_publishing(&world, history));
    let consumers = (0..random::within(1..=3)).map(|_| consumer::run(&world, history));
    let producer = produce(&world, history, random::pick(&partitions));
    let evictions = eviction::run(&world, &partitions);
    let story = async {
        join4(
            join_all(publishers),
            join_all(consumers),
            producer,
            evictions,
        )
        .await;
        world.await_phase(Phase::Reading).await;
        learn_logs(&world, history, &partitions).await;
    };
    join(story, consumer::follow(&world, history)).await;
    let rotation = Rotation::of(&world.cluster, NAME).await;
    for turn in 0..TURNS {
        rotation.turn(turn).await;
        learn_logs(&world, history, &partitions).await;
        consumer::read_all(&world, history).await;
    }
    history.borrow().judge();
}

async fn learn_logs(world: &World, history: &RefCell<History>, partitions: &[Partition]) {
    for partition in partitions {
        let mut reader = Client::new(&world.cluster, "reader");
        let (offsets, records) = reader.read_all(partition, Committed).await;
        let index = partition.index as usize;
        history.borrow_mut().learn_log(index, offsets, records);
    }
    history.borrow_mut().ends_known_at = Some(time::now());
}

/// The stream has a topic of its own, or shows an existing one.
async fn declare(world: &World, has_retention: bool) -> Vec<Partition> {
    let mut arguments = json!({"x-queue-type": "stream"});
    let partitions = if random::one_in(2) {
        arguments["x-max-length-bytes"] = json!(has_retention.then_some(RETENTION_BYTES));
        let topic = NAME.into();
        vec![Partition { topic, index: 0 }]
    } else {
        let bytes = RETENTION_BYTES.to_string();
        let configs = [("retention.bytes", bytes.as_str()), ("segment.ms", "1000")];
        let configs = &configs[..if has_retention { 2 } else { 0 }];
        arguments["x-topic"] = json!(NAME);
        topic::create(world, NAME, random::within(1..=3) as i32, configs).await
    };
    amqp::queue::declare(&world.cluster, NAME, &arguments).await;
    partitions
}

async fn keep_publishing(world: &World, history: &RefCell<History>) {
    let pause_ms_max = *random::pick(&[700, 2_000]);
    while world.is_loading() {
        if let Err(error) = publish(world, history, pause_ms_max).await {
            trace::note(NAME, format_args!("a publisher ends with {error}"));
            back_off().await;
        }
    }
}

async fn publish(
    world: &World,
    history: &RefCell<History>,
    pause_ms_max: u64,
) -> Result<(), Error> {
    let mut connection = Connection::open(&world.cluster).await;
    bind(&mut connection).await?;
    connection.begin_publishing(NAME).await?;
    let (publisher, mut sent) = (history.borrow_mut().new_publisher(), Vec::new());
    while world.is_loading() && !random::one_in(30) {
        let first = sent.len();
        for _ in 0..*random::pick(&[1, 1, 2, 6]) {
            let (number, body, colour) = history.borrow_mut().draft(publisher);
            let headers = amqp::queue::table(&json!({FILTER_HEADER: colour}));
            let key = *random::pick(&["", "a", "b", "c", "d"]);
            connection.publish(NAME, key, headers, &body);
            sent.push(number);
        }
        let broker = connection.broker;
        trace::note(
            NAME,
            format_args!("{:?} go to broker {broker}", &sent[first..]),
        );
        let answered = |tag: u64, is_ack| {
            let (number, answer) = (
                sent[tag as usize - 1],
                if is_ack { "confirmed" } else { "refused" },
            );
            trace::note(NAME, format_args!("{number} is {answer}"));
            check::count(format!("streams: {answer}"));
            if is_ack {
                history.borrow_mut().confirm(number);
            }
        };
        let tags = first as u64 + 1..=sent.len() as u64;
        connection.await_confirms(tags, answered).await?;
        time::sleep(random::millis(0..=pause_ms_max)).await;
    }
    connection.close().await
}

/// An exchange lets the routing key choose the partition.
async fn bind(connection: &mut Connection) -> Result<(), Error> {
    let declare = exchange::Declare {
        exchange: NAME.into(),
        kind: "fanout".into(),
        durable: true,
        ..Default::default()
    };
    connection.call(declare).await?;
    let bind = queue::Bind {
        queue: NAME.into(),
        exchange: NAME.into(),
        ..Default::default()
    };
    connection.call(bind).await.map(drop)
}

async fn produce(world: &World, history: &RefCell<History>, partition: &Partition) {
    let mut writer = Writer::new(&world.cluster, partition).await;
    let publisher = history.borrow_mut().new_publisher();
    while world.is_loading() {
        let (number, body, colour) = history.borrow_mut().draft(publisher);
        let header = colour.map(|colour| (FILTER_HEADER.as_bytes(), Some(colour.as_bytes())));
        let offset = writer.write(b"kafka", &body, header.as_slice()).await;
        trace::note(
            NAME,
            format_args!("{number} is produced at {partition}:{offset}"),
        );
        check::count("streams: produced");
        history.borrow_mut().confirm(number);
        history
            .borrow_mut()
            .learn(partition.index as usize, offset, &body);
        time::sleep(random::millis(0..=5_000)).await;
    }
}
