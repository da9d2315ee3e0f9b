//! MQTT devices that move between the brokers: persistent sessions, shared subscriptions, retained messages and wills.

mod flow;
mod publisher;
mod retained;
mod subscriber;
mod wills;

use std::rc::Rc;

use futures::future::{join_all, join3};
use mqtt_wire::{Publish, Qos};
use simulated_os::{random, trace};

use self::flow::Flow;
use super::Workload;
use crate::client::back_off;
use crate::client::mqtt::{Device, create_user};
use crate::cluster::Broker;
use crate::world::World;

pub(super) const WORKLOAD: Workload = Workload {
    name: "mqtt",
    settings: &[],
    bounds: &[
        ("millrace.mqtt.prefetch", &["1", "3"]),
        // The topics of MQTT lose a tombstone only if all of these are small.
        ("log.cleaner.backoff.ms", &["200"]),
        ("log.cleaner.delete.retention.ms", &["1000"]),
        ("log.cleaner.min.cleanable.ratio", &["0.01"]),
        ("log.roll.ms", &["1000"]),
    ],
    expects: &[
        "mqtt: delivery with QoS 1",
        "mqtt: delivery with QoS 2",
        "mqtt: shared subscription",
        "mqtt: repeated publish",
        "mqtt: resumed session",
        "mqtt: retained message",
        "mqtt: deleted retained message",
        "mqtt: will",
    ],
    excuses: &[flow::REPEATED_PUBLISH],
    run: |world| Box::pin(run(world)),
};

async fn run(world: Rc<World>) {
    create_user(&world.cluster).await;
    let flows = (0..random::within(1..=2)).map(|number| run_flow(&world, number));
    join3(join_all(flows), wills::run(&world), retained::run(&world)).await;
}

async fn run_flow(world: &World, number: u64) {
    let qos = *random::pick(&[Qos::AtLeastOnce, Qos::ExactlyOnce, Qos::ExactlyOnce]);
    let flow = Flow::new(format!("flow-{number}"), qos, random::one_in(4));
    subscriber::beside(world, &flow, publisher::run(world, &flow)).await;
}

/// Tries any broker until one accepts. Also returns whether it had the session.
async fn connect<'a>(world: &'a World, device: &mut Device) -> (&'a Broker, bool) {
    loop {
        let broker = world.cluster.any_broker();
        if let Ok(is_present) = device.connect(broker).await {
            let (id, name) = (&device.login.id, &broker.host.name);
            trace::note("mqtt", format_args!("{id} is connected to {name}"));
            return (broker, is_present);
        }
        back_off().await;
    }
}

fn message(topic: &str, qos: Qos, number: Option<i64>) -> Publish {
    Publish {
        topic: topic.to_owned().into(),
        qos,
        payload: number
            .map(|number| format!("#{number}"))
            .unwrap_or_default()
            .into(),
        ..Default::default()
    }
}

/// The bytes end with the payload of [`message`].
fn number(bytes: &[u8]) -> Option<i64> {
    let digits = bytes.rsplit(|byte| *byte == b'#').next()?;
    str::from_utf8(digits).ok()?.parse().ok()
}
