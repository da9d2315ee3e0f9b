//! Connections with a will that end without a DISCONNECT, and a session that must get each of those wills.

use mqtt_wire::Qos;
use simulated_os::{random, time, trace};

use super::flow::Flow;
use super::subscriber;
use crate::check;
use crate::client::back_off;
use crate::client::mqtt::{Device, Login, Will};
use crate::world::World;

pub(super) async fn run(world: &World) {
    let flow = Flow::new("wills".to_owned(), Qos::AtLeastOnce, false);
    let mortals = async {
        while world.is_loading() {
            live(world, &flow).await;
            back_off().await;
        }
    };
    subscriber::beside(world, &flow, mortals).await;
}

async fn live(world: &World, flow: &Flow) {
    let (number, delay_s) = (flow.add(), *random::pick(&[0, 0, 0, 2]));
    // A return within the delay would cancel the will.
    let mut login = match delay_s {
        0 => Login::draw(
            random::pick::<&str>(&["mortal", "other-mortal"]),
            random::one_in(3),
        ),
        _ => Login::draw(&format!("mortal-{number}"), true),
    };
    login.will = Some(Will {
        topic: flow.topic.clone(),
        payload: format!("#{number}"),
        delay_s,
    });
    let (mut device, broker) = (Device::new(login), world.cluster.any_broker());
    if device.connect(broker).await.is_err() {
        return;
    }
    let name = &broker.host.name;
    trace::note("mqtt", format_args!("{name} accepts {:?}", device.login));
    let _ = device.next(time::now() + random::millis(0..=5_000)).await;
    trace::note(
        "mqtt",
        format_args!("the owner of the will {number} vanishes"),
    );
    check::count("mqtt: will");
    flow.message(number).promised = Some(time::now());
}
