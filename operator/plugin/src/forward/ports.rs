//! The local ports. All are on the loopback address.

use std::fmt;
use std::io;
use std::net::Ipv4Addr;

use anyhow::{Context as _, Result};
use api::listener::Plugin;
use operator::cluster::plugins;
use tokio::net::TcpListener;

#[cfg(test)]
mod tests;

pub(super) const HOST: Ipv4Addr = Ipv4Addr::LOCALHOST;
/// The Kafka port of broker 0. Broker N has this port plus N.
const FIRST_BROKER: u16 = 19092;
/// Bounds the ports that a response can open. A cluster has at most 100 brokers.
const BROKER_ID_MAX: u16 = 999;
/// The largest offset that leaves every port valid.
pub const OFFSET_MAX: u16 = u16::MAX - FIRST_BROKER - BROKER_ID_MAX;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Service {
    Kafka,
    Amqp,
    Plugin(Plugin),
    Management,
    Registry,
    Admin,
}

impl fmt::Display for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Kafka => "Kafka",
            Self::Amqp => "AMQP",
            Self::Plugin(plugin) => plugins::name(*plugin),
            Self::Management => "management",
            Self::Registry => "registry",
            Self::Admin => "admin",
        })
    }
}

/// Opens the port that leads to any broker.
pub(super) fn open_service(service: Service, offset: u16) -> Result<TcpListener> {
    let default = match service {
        Service::Kafka => api::port::KAFKA,
        Service::Amqp => api::port::AMQP,
        Service::Plugin(plugin) => plugin.port(false),
        Service::Management => api::port::MANAGEMENT,
        Service::Registry => api::port::REGISTRY,
        Service::Admin => api::port::ADMIN,
    };
    let port = default.checked_add(offset);
    let port = port.context("--port-offset is too large")?;
    open(port).with_context(|| {
        format!(
            "cannot listen on {HOST}:{port} for {service}; choose other ports with --port-offset"
        )
    })
}

/// Opens a broker's Kafka port. A fixed number lets running clients outlive a restart of this program. Any free
/// port replaces one that is taken, because clients learn it from responses.
pub(super) fn open_broker(broker: i32, offset: u16) -> io::Result<TcpListener> {
    let id = u16::try_from(broker).ok().filter(|id| *id <= BROKER_ID_MAX);
    let port = id.and_then(|id| (FIRST_BROKER + id).checked_add(offset));
    let port = port.ok_or_else(|| io::Error::other("the broker id is out of range"))?;
    open(port).or_else(|_| open(0))
}

pub(super) fn open(port: u16) -> io::Result<TcpListener> {
    let listener = std::net::TcpListener::bind((HOST, port))?;
    listener.set_nonblocking(true)?;
    TcpListener::from_std(listener)
}
