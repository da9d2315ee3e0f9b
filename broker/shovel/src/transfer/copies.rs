//! Messages that the destination has confirmed, and that the source will deliver again because it got no acknowledgement.

use std::collections::BTreeMap;

use amqp_wire::Properties;
use sha2::{Digest as _, Sha256};

use crate::client::{Delivery, Message};

/// Headers that a queue changes with each delivery.
const COUNTERS: [&str; 2] = ["x-delivery-count", "x-acquired-count"];

/// The largest prefetch.
const COPIES_MAX: usize = 1 << 16;

/// Counts copies by their content. Two messages with equal content can stand in for each other.
#[derive(Default)]
pub(super) struct Copies(BTreeMap<[u8; 32], u32>);

impl Copies {
    pub(super) fn add(&mut self, message: &Message) {
        if self.0.len() < COPIES_MAX {
            *self.0.entry(digest(message)).or_default() += 1;
        }
    }

    /// Whether the destination has this message already. A queue delivers returned messages first, so the first new
    /// message shows that no other copy will come.
    pub(super) fn take(&mut self, delivery: &Delivery) -> bool {
        if self.0.is_empty() {
            return false;
        }
        if !delivery.is_redelivered {
            self.0.clear();
            return false;
        }
        let digest = digest(&delivery.message);
        let count = self.0.remove(&digest);
        if let Some(count @ 2..) = count {
            self.0.insert(digest, count - 1);
        }
        count.is_some()
    }
}

fn digest(message: &Message) -> [u8; 32] {
    let properties = match Properties::parse(message.properties.clone()) {
        Ok(mut properties) => {
            let mut headers = properties.headers.take().unwrap_or_default();
            headers.0.retain(|(name, _)| !COUNTERS.contains(&&**name));
            headers.0.sort_by(|a, b| a.0.cmp(&b.0));
            properties.headers = Some(headers);
            properties.to_bytes()
        }
        Err(_) => message.properties.clone(),
    };
    let (exchange, key) = (message.exchange.as_bytes(), message.routing_key.as_bytes());
    let mut hasher = Sha256::new();
    for part in [exchange, key, &properties[..], &message.body[..]] {
        hasher.update((part.len() as u64).to_be_bytes());
        hasher.update(part);
    }
    hasher.finalize().into()
}
