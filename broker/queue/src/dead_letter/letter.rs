//! The dead letter itself: the message as it was, addressed anew, with one more death in its history.

use std::sync::Arc;

use machine::value::{Table, Value};

use super::Dead;
use crate::message::{DEATHS_MAX, Death, Deaths, Message, Reason};

/// As `dead` goes to `exchange`.
pub(super) fn letter(dead: &Dead, exchange: &Arc<str>, routing_key: &Arc<str>) -> Message {
    let (queue, message, reason) = (&dead.queue, &dead.message, dead.reason);
    let mut deaths = message
        .deaths
        .as_deref()
        .cloned()
        .unwrap_or_else(|| Deaths {
            entries: Vec::new(),
            first: (queue.name.clone(), Some(reason), message.exchange.clone()),
        });
    let same = |death: &Death| death.queue == queue.name && death.reason == reason;
    let death = match deaths.entries.iter().position(same) {
        Some(at) => {
            let mut death = deaths.entries.remove(at);
            death.count += 1;
            death.exchange = message.exchange.clone();
            death
        }
        None => {
            let mut routing_keys = vec![message.routing_key.clone()];
            routing_keys.extend(copies(&message.headers()).map(Arc::from));
            Death {
                queue: queue.name.clone(),
                reason,
                count: 1,
                // The clock of its queue may be ahead.
                time_ms: dead.at_ms.min(broker_runtime::clock::wall_ms()),
                exchange: message.exchange.clone(),
                routing_keys,
                original_expiration: message.expiration,
            }
        }
    };
    // One that grew by itself would have room for four.
    let mut entries = Vec::with_capacity(deaths.entries.len() + 1);
    entries.push(death);
    entries.append(&mut deaths.entries);
    deaths.entries = entries;
    deaths.shorten();
    Message {
        exchange: exchange.clone(),
        routing_key: routing_key.clone(),
        expiration: None,
        delay_ms: None,
        stamp: None,
        blind_copies: match dead.routing_key {
            Some(_) => None,
            None => message.blind_copies.clone(),
        },
        deaths: Some(Arc::new(deaths)),
        ..Message::clone(message)
    }
}

/// Routing keys in the CC header.
pub(crate) fn copies(headers: &Table) -> impl Iterator<Item = String> {
    let copies = match headers.get("CC") {
        Some(Value::Array(keys)) => keys.clone(),
        _ => Vec::new(),
    };
    copies.into_iter().filter_map(|key| match key {
        Value::String(key) => Some(key),
        _ => None,
    })
}

/// Whether the letter was in `target` before and nobody has rejected it since. The newest death is the
/// one that sends it there. One that has died in so many queues that it has forgotten the first of them counts as
/// going round: it would do so for ever if it did.
pub(super) fn cycles(letter: &Message, target: &str) -> bool {
    let Some(deaths) = &letter.deaths else {
        return false;
    };
    let newest_first = deaths.entries.iter();
    let mut since_rejected = newest_first.take_while(|death| death.reason != Reason::Rejected);
    since_rejected.clone().count() >= DEATHS_MAX
        || since_rejected.any(|death| &*death.queue == target)
}
