//! A persistent session that subscribes once. Each later connection relies on the session.

use std::time::Duration;

use futures::future::{join_all, select};
use mqtt_wire::Publish;
use simulated_os::{random, time, trace};

use super::connect;
use super::flow::Flow;
use crate::check::{self, ensure};
use crate::client::back_off;
use crate::client::mqtt::{Device, Event, Login};
use crate::world::{Phase, World};

/// For the last message, in a cluster that has healed.
const PATIENCE: Duration = Duration::from_secs(90);

/// Runs `source` once the subscriptions exist, and then judges the flow.
pub(super) async fn beside(world: &World, flow: &Flow, source: impl Future<Output = ()>) {
    let seats = 0..if flow.is_shared { 2 } else { 1 };
    let devices = join_all(seats.map(|seat| subscribe(world, flow, seat))).await;
    let receivers = join_all(
        devices
            .into_iter()
            .map(|device| receive(world, flow, device)),
    );
    let story = async {
        source.await;
        world.await_phase(Phase::Reading).await;
        let deadline = time::now() + PATIENCE;
        while flow.missing().is_some() && time::now() < deadline {
            back_off().await;
        }
        flow.judge();
    };
    select(Box::pin(story), receivers).await;
}

async fn subscribe(world: &World, flow: &Flow, seat: u64) -> Device {
    let mut device = Device::new(Login::draw(
        &format!("{}-subscriber-{seat}", flow.topic),
        true,
    ));
    let mut filter = flow.topic.clone();
    if flow.is_shared {
        check::count("mqtt: shared subscription");
        filter.insert_str(0, "$share/members/");
    }
    loop {
        connect(world, &mut device).await;
        if device.subscribe(&filter, flow.qos).await.is_ok() {
            trace::note("mqtt", format_args!("{:?} has {filter}", device.login));
            return device;
        }
        back_off().await;
    }
}

/// It never ends.
async fn receive(world: &World, flow: &Flow, mut device: Device) {
    loop {
        let mut left = random::within(1..=30);
        while let Ok(event) = device.next(Duration::MAX).await {
            if let Some(Event::Message(message)) = event {
                deliver(flow, &device, &message);
                left = left.saturating_sub(1);
            }
            if left == 0 && world.is_loading() {
                break;
            }
        }
        if random::one_in(4) {
            device.disconnect().await;
            time::sleep(random::millis(0..=5_000)).await;
        } else if left > 0 {
            back_off().await;
        }
        let (broker, is_present) = connect(world, &mut device).await;
        check::count("mqtt: resumed session");
        ensure!(
            is_present,
            "a persistent session survives",
            "{} has none for {}",
            broker.host.name,
            device.login.id
        );
    }
}

fn deliver(flow: &Flow, device: &Device, message: &Publish) {
    let (name, id) = (&device.login.id, message.packet_id);
    trace::note(
        "mqtt",
        format_args!("{name} gets {:?} with the id {id}", message.payload),
    );
    flow.deliver(message);
}
