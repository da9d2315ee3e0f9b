//! The name by which RabbitMQ's clients and tools know a broker.

use machine::metadata::image::{Image, Listener};
use model::BrokerId;

/// `millrace-ID@HOST`, where the host is the one that AMQP clients are told.
pub fn name(image: &Image, id: BrokerId) -> String {
    let broker = image.brokers.get(&id);
    let endpoints = broker.map(|broker| broker.endpoints.as_slice());
    let mut endpoints = endpoints.unwrap_or_default().iter();
    let amqp = endpoints.find(|endpoint| endpoint.listener == Listener::Amqp);
    let host = amqp.map_or("localhost", |endpoint| &endpoint.host);
    format!("millrace-{}@{host}", id.0)
}
