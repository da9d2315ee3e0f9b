//! Writes and deletes retained messages, and compares what new subscriptions get with those writes.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join;
use mqtt_wire::{Publish, Qos};
use simulated_os::{random, time, trace};

use super::{connect, message, number};
use crate::check::{self, ensure};
use crate::client::back_off;
use crate::client::kafka::Client;
use crate::client::kafka::fetch::Isolation::Uncommitted;
use crate::client::kafka::rotation::{Rotation, TURNS};
use crate::client::mqtt::{Closed, Device, Event, Login};
use crate::cluster::Broker;
use crate::workload::register::Register;
use crate::world::{Phase, World};

const STORE_TOPIC: &str = "__millrace_mqtt_retained";
const TOPICS_MAX: usize = 25;
const MARKER_WAIT: Duration = Duration::from_secs(5);

type Registers = RefCell<BTreeMap<String, Register>>;

pub(super) async fn run(world: &World) {
    let registers = Registers::default();
    let looks = async {
        while world.is_loading() {
            let _ = look(world.cluster.any_broker(), &registers).await;
            time::sleep(random::millis(0..=4_000)).await;
        }
    };
    let (has_written, ()) = join(write(world, &registers), looks).await;
    world.await_phase(Phase::Reading).await;
    for broker in &world.cluster.brokers {
        while look(broker, &registers).await.is_err() {
            back_off().await;
        }
    }
    if has_written {
        read_each_replica(world, &registers).await;
    }
}

/// It repeats no message. Returns whether any was acknowledged.
async fn write(world: &World, registers: &Registers) -> bool {
    let (mut device, mut has_written) = (Device::new(Login::draw("retainer", false)), false);
    connect(world, &mut device).await;
    for next in (0..).take_while(|_| world.is_loading()) {
        let (topic, value) = draw_write(registers.borrow().len(), next);
        let write = registers
            .borrow_mut()
            .entry(topic.clone())
            .or_default()
            .begin(value);
        let qos = *random::pick(&[Qos::AtLeastOnce, Qos::ExactlyOnce]);
        let mut message = message(&topic, qos, value);
        message.retain = true;
        device.publish(message).await;
        let event = device.next(Duration::MAX).await;
        if let Ok(Some(Event::Acknowledged(_))) = event {
            trace::note("mqtt", format_args!("{topic} retains {value:?}"));
            check::count(match value {
                Some(_) => "mqtt: retained message",
                None => "mqtt: deleted retained message",
            });
            registers
                .borrow_mut()
                .entry(topic)
                .or_default()
                .confirm(write);
            has_written = true;
        }
        let pause = time::now() + random::millis(100..=1_500);
        if event.is_err() || device.next(pause).await.is_err() || device.unfinished() > 0 {
            connect(world, &mut device).await;
        }
    }
    has_written
}

/// Most topics are left alone after their deletion, so that no later write hides a tombstone that a replica has missed.
fn draw_write(topics: usize, value: i64) -> (String, Option<i64>) {
    let (at, value) = match random::below(4) {
        draw if topics < 4 || (draw == 0 && topics < TOPICS_MAX) => (topics, Some(value)),
        0 | 1 => (random::index(2), Some(value)),
        _ => (random::index(topics), None),
    };
    (format!("retained/{at}"), value)
}

/// A live message comes after all retained ones, so it marks their end.
async fn look(broker: &Broker, registers: &Registers) -> Result<(), Closed> {
    let mut device = Device::new(Login::draw("looker", false));
    device.connect(broker).await?;
    let (began, qos) = (
        time::now(),
        *random::pick(&[Qos::AtMostOnce, Qos::AtLeastOnce]),
    );
    let mut messages = device.subscribe("retained/+", qos).await?;
    let marker = message("retained/end", qos, Some(random::below(1 << 40) as i64));
    device.publish(marker.clone()).await;
    let deadline = time::now() + MARKER_WAIT;
    while messages
        .last()
        .is_none_or(|last| last.payload != marker.payload)
    {
        if let Event::Message(message) = device.next(deadline).await?.ok_or(Closed)? {
            messages.push(message);
        }
    }
    let pair = |message: &Publish| (message.topic.to_string(), number(&message.payload));
    let values = messages
        .iter()
        .filter(|message| message.retain)
        .map(pair)
        .collect();
    compare(registers, began, &values, &broker.host.name);
    device.disconnect().await;
    Ok(())
}

/// A broker reads this topic at its start, from whichever replica leads then.
async fn read_each_replica(world: &World, registers: &Registers) {
    let rotation = Rotation::of(&world.cluster, STORE_TOPIC).await;
    for turn in 0..TURNS {
        rotation.turn(turn).await;
        let (began, mut values) = (time::now(), BTreeMap::new());
        for partition in rotation.partitions() {
            let mut client = Client::new(&world.cluster, "reader");
            for record in client.read_all(partition, Uncommitted).await.1 {
                let key = record.key.unwrap_or_default();
                let topic = key.rsplit(|byte| *byte == 0).next().unwrap_or_default();
                let value = record.value.and_then(|value| number(&value));
                values.insert(String::from_utf8_lossy(topic).into_owned(), value);
            }
        }
        compare(registers, began, &values, &format!("replica {turn}"));
    }
}

fn compare(
    registers: &Registers,
    began: Duration,
    values: &BTreeMap<String, Option<i64>>,
    source: &str,
) {
    for (topic, register) in registers.borrow_mut().iter_mut() {
        let value = values.get(topic).copied().flatten();
        ensure!(
            register.admits(began, value),
            "a topic has its last retained message, and no deleted one",
            "{source} has {value:?} for {topic} after {began:.3?}, in place of {register}"
        );
    }
}
