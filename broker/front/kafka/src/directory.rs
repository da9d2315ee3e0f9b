//! What clients are told of brokers and topics, looked up in the metadata image.

use broker_auth::Listener;
use broker_config::listener::Protocol;
use kafka_wire::Str;
use machine::metadata::image::{Broker, Image, Listener as Kind, Partition, Topic};
use machine::metadata::security;
use model::{BrokerId, TopicId};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Where a broker is found by the clients of one listener.
#[derive(Clone, Copy)]
pub(super) struct Endpoint<'a> {
    pub(super) host: &'a str,
    pub(super) port: u16,
}

/// A broker's address for the clients of `listener`. A broker that lists no listeners has the one of its registration.
pub(super) fn endpoint<'a>(
    image: &'a Image,
    broker: &'a Broker,
    listener: &Listener,
) -> Option<Endpoint<'a>> {
    if let Some(listed) = image.security.listeners.get(&broker.id) {
        let found = listed.iter().find(|own| own.listener == listener.name)?;
        return Some(Endpoint {
            host: &found.host,
            port: found.port,
        });
    }
    // Below that level no broker can list its listeners. From it on, one that lists none speaks plain text.
    let fits = listener.is_first
        && (listener.protocol == Protocol::Plaintext || image.level < security::LEVEL);
    let found = broker
        .endpoints
        .iter()
        .find(|endpoint| fits && endpoint.listener == Kind::Kafka)?;
    Some(Endpoint {
        host: &found.host,
        port: found.port,
    })
}

/// Brokers that clients may connect to.
pub(super) fn reachable<'a>(
    image: &'a Image,
    listener: &'a Listener,
) -> impl Iterator<Item = (&'a Broker, Endpoint<'a>)> {
    image
        .brokers
        .values()
        .filter(|broker| !broker.fenced)
        .filter_map(|broker| Some((&**broker, endpoint(image, broker, listener)?)))
}

/// Brokers that a client is told of: those that it can reach, or all while half of them or more are away. Clients
/// forget whom they are not told of, and one that knows a single broker is lost when that one hangs, however many
/// have come back since (librdkafka asks nobody else for five minutes). Kafka names dead brokers for 9 s.
pub(super) fn told<'a>(
    image: &'a Image,
    listener: &'a Listener,
) -> impl Iterator<Item = (&'a Broker, Endpoint<'a>)> {
    let most_are_away = reachable(image, listener).count() * 2 <= image.brokers.len();
    image
        .brokers
        .values()
        .filter(move |broker| most_are_away || !broker.fenced)
        .filter_map(|broker| Some((&**broker, endpoint(image, broker, listener)?)))
}

/// Of these ids, which may be -1 or come twice, the brokers that clients can reach.
pub(super) fn reachable_of<'a>(
    image: &'a Image,
    listener: &'a Listener,
    ids: impl Iterator<Item = i32>,
) -> impl Iterator<Item = (&'a Broker, Endpoint<'a>)> {
    let ids: BTreeSet<i32> = ids.collect();
    reachable(image, listener).filter(move |(broker, _)| ids.contains(&broker.id.0))
}

pub(super) fn is_reachable(image: &Image, id: BrokerId) -> bool {
    image.brokers.get(&id).is_some_and(|broker| !broker.fenced)
}

pub(super) fn topic_named<'a>(image: &'a Image, name: &str) -> Option<&'a Arc<Topic>> {
    image.topics.get(image.topic_names.get(name)?)
}

/// A topic as a request names it: by id when it has one (from some version on), else by name.
pub(super) fn topic<'a>(image: &'a Image, name: &str, id: uuid::Uuid) -> Option<&'a Arc<Topic>> {
    if id.is_nil() {
        topic_named(image, name)
    } else {
        image.topics.get(&TopicId(id))
    }
}

pub(super) fn partition(topic: &Topic, index: i32) -> Option<&Arc<Partition>> {
    topic.partitions.get(usize::try_from(index).ok()?)
}

pub(super) fn rack(broker: &Broker) -> Option<Str> {
    broker.rack.as_deref().map(Str::from)
}

/// `BrokerId`s as the wire has them.
pub(super) fn ids(brokers: &[BrokerId]) -> Vec<i32> {
    brokers.iter().map(|id| id.0).collect()
}

/// Replicas on brokers that are not reachable.
pub(super) fn offline(image: &Image, partition: &Partition) -> Vec<i32> {
    partition
        .replicas
        .iter()
        .filter(|id| !is_reachable(image, **id))
        .map(|id| id.0)
        .collect()
}
