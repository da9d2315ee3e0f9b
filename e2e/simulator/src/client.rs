//! Small clients of the wire protocols. They run as tasks of the simulation, and judge nothing but the framing.

pub(crate) mod admin;
pub(crate) mod amqp;
pub(crate) mod kafka;
pub(crate) mod mqtt;

use std::net::Ipv4Addr;

use simulated_os::{random, time};

/// The host of all clients.
pub(crate) const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 1, 0, 1);

/// The pause before a client tries again.
pub(crate) async fn back_off() {
    time::sleep(random::millis(20..=500)).await;
}
