//! A consumer's broker stays away while the consumer holds a message. Another consumer must get it before that broker returns.

use std::time::Duration;

use amqp_wire::Table;
use bytes::Bytes;
use futures::future::join;
use serde_json::json;
use simulated_os::{random, time, trace};

use crate::check::{self, ensure};
use crate::client::amqp::{self, Connection, Error, Event};
use crate::client::back_off;
use crate::cluster::{Broker, Cluster};
use crate::world::World;

const QUEUE: &str = "taken-over";
/// A shard gives the consumers of a silent broker up after 10 s.
const PATIENCE: Duration = Duration::from_secs(20);
/// A slower confirm may hide an election, which begins that wait again.
const CONFIRM_WAIT: Duration = Duration::from_secs(1);
/// Other faults may keep the queue unavailable for as long as this broker is away.
const ABSENCE_MAX: Duration = Duration::from_secs(50);

pub(super) async fn run(world: &World) {
    if random::one_in(4) {
        return;
    }
    let cluster = &world.cluster;
    let arguments = json!({"x-queue-type": "quorum", "x-delivery-limit": -1});
    amqp::queue::declare(cluster, QUEUE, &arguments).await;
    time::sleep(random::millis(0..=world.scenario.load_ms / 2)).await;
    let mut holder = Connection::open(cluster).await;
    let (Ok(Some(held)), Some(_prolonged)) = (hold(&mut holder).await, world.prolong_load()) else {
        return;
    };
    let absent = &cluster.brokers[holder.broker as usize];
    let name = &absent.host.name;
    trace::note("fault", format_args!("{name} is killed with a consumer"));
    let _down = absent.keep_down();
    absent.kill();
    let takeover = time::timeout(ABSENCE_MAX, await_delivery(cluster, &held));
    let others = Vec::from_iter(cluster.brokers.iter().filter(|other| other.id != absent.id));
    join(
        takeover,
        isolate_for_a_while(cluster, others[random::index(others.len())]),
    )
    .await;
    trace::note("fault", format_args!("{name} returns"));
}

/// Returns the body of an unacknowledged message.
async fn hold(connection: &mut Connection) -> Result<Option<Bytes>, Error> {
    connection.begin_publishing(QUEUE).await?;
    publish(connection, 1, b"held").await?;
    Ok(get(connection).await?.map(|delivery| delivery.body))
}

/// The shard may have no majority when it should give the consumer up.
async fn isolate_for_a_while(cluster: &Cluster, broker: &Broker) {
    time::sleep(random::millis(2_000..=9_000)).await;
    trace::note("fault", format_args!("{} is cut off", broker.host.name));
    let _isolation = cluster.isolate(broker);
    time::sleep(random::millis(3_000..=12_000)).await;
    trace::note("fault", format_args!("{} returns", broker.host.name));
}

async fn await_delivery(cluster: &Cluster, held: &Bytes) {
    while poll(cluster, held).await.is_err() {
        back_off().await;
    }
    check::count("queues: message of an absent broker's consumer");
}

/// Each confirm shows that the queue commits.
async fn poll(cluster: &Cluster, held: &Bytes) -> Result<(), Error> {
    let mut connection = Connection::open(cluster).await;
    connection.timeout = CONFIRM_WAIT;
    connection.begin_publishing(QUEUE).await?;
    let began = time::now();
    for tag in 1.. {
        publish(&mut connection, tag, b"probe").await?;
        while let Some(delivery) = get(&mut connection).await? {
            if delivery.body == held {
                return Ok(());
            }
            connection.ack(delivery.tag);
        }
        // The election after a kill can be faster than `CONFIRM_WAIT`.
        let ends = (cluster.brokers.iter()).filter_map(|broker| broker.ended_at.get());
        ensure!(
            time::now() < ends.fold(began, Duration::max) + PATIENCE,
            "a queue takes its messages back from a dead broker's consumers",
            "{QUEUE} has confirmed {tag} publishes on broker {}",
            connection.broker
        );
        time::sleep(random::millis(500..=1_000)).await;
    }
    Ok(())
}

async fn publish(connection: &mut Connection, tag: u64, body: &[u8]) -> Result<(), Error> {
    connection.publish("", QUEUE, Table::default(), body);
    let mut is_confirmed = false;
    let answered = |_, is_ack| is_confirmed = is_ack;
    connection.await_confirms(tag..=tag, answered).await?;
    is_confirmed.then_some(()).ok_or(Error::TimedOut)
}

async fn get(connection: &mut Connection) -> Result<Option<amqp::Delivery>, Error> {
    connection.get(QUEUE).await?;
    Ok(match connection.next_event(time::now()).await? {
        Some(Event::Delivered(delivery)) => Some(delivery),
        _ => None,
    })
}
