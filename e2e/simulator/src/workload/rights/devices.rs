//! MQTT subscribers of a user who loses the permission. Each message carries the time at which it was sent.

use std::time::Duration;

use futures::future::select;
use mqtt_wire::{Publish, Qos};
use simulated_os::{random, time};

use super::{TOPIC, User};
use crate::check;
use crate::client::back_off;
use crate::client::mqtt::{Closed, Device, Event, Login};
use crate::cluster::Broker;
use crate::world::World;

/// A subscriber listens for this long after its user's turn, because its broker may still wait for a coordinator.
const LINGER: Duration = Duration::from_secs(10);

/// It never ends.
pub(super) async fn publish(world: &World) {
    let mut device = Device::new(Login::draw("announcer", false));
    loop {
        if device.connect(world.cluster.any_broker()).await.is_ok() {
            while (device.next(time::now() + random::millis(0..=400)).await).is_ok() {
                let message = Publish {
                    topic: TOPIC.to_owned().into(),
                    payload: time::now().as_nanos().to_string().into(),
                    ..Default::default()
                };
                device.publish(message).await;
            }
        }
        back_off().await;
    }
}

pub(super) async fn subscribe(user: &User, broker: &Broker) {
    let mut login = Login::draw(&format!("{}-at-{}", user.name, broker.id), true);
    (login.user, login.keep_alive_s) = (user.name.clone(), 10);
    let mut device = Device::new(login);
    let work = async {
        while user.revoked_at.get().is_none() {
            if device.connect(broker).await.is_ok() {
                listen(user, broker, &mut device).await.ok();
            }
            back_off().await;
        }
    };
    let end = async {
        while !user.is_done.get() {
            back_off().await;
        }
        time::sleep(LINGER).await;
    };
    select(Box::pin(work), Box::pin(end)).await;
}

/// Each new subscription makes the connection wait for the coordinator of its session.
async fn listen(user: &User, broker: &Broker, device: &mut Device) -> Result<(), Closed> {
    let qos = *random::pick(&[Qos::AtMostOnce, Qos::AtMostOnce, Qos::AtLeastOnce]);
    let mut filter = TOPIC.to_owned();
    for number in 0.. {
        device.begin_subscription(&filter, qos).await?;
        let deadline = time::now() + random::millis(0..=1_000);
        while let Some(event) = device.next(deadline).await? {
            if let Event::Message(message) = event {
                judge(user, broker, &message);
            }
        }
        filter = format!("other/{}", number % 8);
    }
    Ok(())
}

fn judge(user: &User, broker: &Broker, message: &Publish) {
    let text = String::from_utf8_lossy(&message.payload);
    let sent_at = Duration::from_nanos(text.parse().expect("the payload is a time"));
    check::count("rights: delivered");
    let passed = format_args!("a message that broker {} delivered", broker.id);
    user.judge(sent_at, passed);
}
