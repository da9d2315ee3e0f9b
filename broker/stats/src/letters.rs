//! Finds the queues that hold dead letters, by the routes of the other queues. Pure.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use machine::metadata::image::{Destination, ExchangeKind, Queue, Vhost};
use machine::policy::{Matcher, PARKED_FROM};
use machine::value::{Table, Value};

/// The queues that dead letters can reach. The value is false for a queue that dead-letters in its turn, such as one in a
/// retry loop.
pub fn dead_letter_queues(vhost: &Vhost) -> BTreeMap<&str, bool> {
    let policies = Matcher::new(vhost);
    let (mut pending, mut passing, mut found) = (Vec::new(), HashSet::new(), BTreeSet::new());
    for queue in vhost.queues.values() {
        if let Some(route) = dead_letter_route(&policies, queue) {
            pending.push(route);
            passing.insert(&*queue.name);
        }
        found.extend(
            queue
                .arguments
                .contains_key(PARKED_FROM)
                .then_some(&*queue.name),
        );
    }
    let mut seen = HashSet::new();
    while let Some((exchange, key)) = pending.pop() {
        if exchange.is_empty() {
            found.extend(
                key.and_then(|key| vhost.queues.get(&*key))
                    .map(|queue| &*queue.name),
            );
            continue;
        }
        let key = key.filter(|_| {
            vhost
                .exchanges
                .get(&*exchange)
                .is_some_and(|known| known.kind == ExchangeKind::Direct)
        });
        let Some(bindings) = vhost
            .bindings
            .get(&*exchange)
            .filter(|_| seen.insert((exchange.clone(), key.clone())))
        else {
            continue;
        };
        let candidates = key
            .as_deref()
            .map_or_else(|| Some(bindings.all()), |key| bindings.by_key().get(key));
        for binding in candidates.into_iter().flatten() {
            match &binding.destination {
                Destination::Queue(name) => found.extend([&**name]),
                Destination::Exchange(name) => pending.push((name.to_string(), key.clone())),
            }
        }
    }
    found
        .into_iter()
        .map(|name| (name, !passing.contains(name)))
        .collect()
}

/// The exchange and the routing key.
pub fn dead_letter_route(policies: &Matcher, queue: &Queue) -> Option<(String, Option<String>)> {
    let arguments = policies.queue_arguments(queue);
    Some((
        text(&arguments, "x-dead-letter-exchange")?,
        text(&arguments, "x-dead-letter-routing-key"),
    ))
}

/// The value of an argument, if it is a string.
pub fn text(arguments: &Table, name: &str) -> Option<String> {
    match arguments.get(name)? {
        Value::String(text) => Some(text.clone()),
        _ => None,
    }
}
