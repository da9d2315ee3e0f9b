//! Warns of entries of `millrace.advertised.addresses` that no broker obeys. The brokers take them, because a broker may join later.

use api::client::Admin;
use api::listener::Plugin;

use crate::output::note;

pub(super) const KEY: &str = "millrace.advertised.addresses";

/// The usual names of the listeners that do not serve Kafka.
const OTHER_LISTENERS: [&str; 7] = [
    "ADMIN",
    "AMQP",
    "AMQPS",
    "CONTROLLER",
    "MANAGEMENT",
    "PEER",
    "REGISTRY",
];

/// Says nothing about a broker that gives no answer.
pub(super) async fn warn_of_unused(admin: &Admin, value: &str) {
    let Ok(cluster) = admin.cluster().await else {
        return;
    };
    for (id, name) in value.split(',').filter_map(broker_and_listener) {
        let cause = if cluster.brokers.iter().all(|broker| broker.id != id) {
            let ids = Vec::from_iter(cluster.brokers.iter().map(|broker| broker.id.to_string()));
            format!("there is no broker {id}; choose from {}", ids.join(", "))
        } else if let Some(known) = kafka_listeners(admin, id).await
            && !known.iter().any(|own| own.eq_ignore_ascii_case(name))
        {
            let known = known.join(", ");
            format!("broker {id} has no such Kafka listener; choose from {known}")
        } else {
            continue;
        };
        note(&format!(
            "warning: the address of {id}/{name} has no effect, because {cause}"
        ));
    }
}

fn broker_and_listener(entry: &str) -> Option<(i32, &str)> {
    let (id, name) = entry.trim().split_once("://")?.0.split_once('/')?;
    Some((id.parse().ok()?, name))
}

async fn kafka_listeners(admin: &Admin, id: i32) -> Option<Vec<String>> {
    let mut advertised = admin.listeners().await.ok()?;
    advertised.retain(|own| own.broker == id);
    if !advertised.is_empty() {
        return Some(advertised.into_iter().map(|own| own.listener).collect());
    }
    // The metadata does not name a broker's only Kafka listener if that is plain.
    let configs = admin.broker_configs(Some(id)).await.ok()?;
    let bound = configs.into_iter().find(|one| one.key == "listeners")?;
    let bound = bound.value?.to_ascii_uppercase();
    let names = bound
        .split(',')
        .filter_map(|one| Some(one.split_once("://")?.0.trim()))
        .filter(|name| !OTHER_LISTENERS.contains(name) && Plugin::of_listener(name).is_none());
    Some(names.map(str::to_owned).collect())
}
