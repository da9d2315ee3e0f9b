//! The properties with which a message is delivered: the publisher's, and the headers that the broker adds.

use amqp_wire::{Properties, Value};
use broker_queue::{Delivery, Head};
use broker_queue_store::values;
use bytes::Bytes;

/// The properties of a delivery, with the headers that the broker adds.
pub fn properties(delivery: &Delivery) -> Properties {
    with_added_headers(delivery).unwrap_or_default()
}

/// The encoded properties of a delivery. `None` if they are the publisher's, unchanged.
#[inline]
pub fn changed_properties(delivery: &Delivery, head: &Head<'_>) -> Option<Bytes> {
    if !head.has_died() && delivery.delivery_count == 0 && delivery.acquired_count == 0 {
        return None;
    }
    with_added_headers(delivery).map(|properties| properties.to_bytes())
}

/// Adds the death history and the delivery counts. `None` if the stored properties do not parse.
fn with_added_headers(delivery: &Delivery) -> Option<Properties> {
    let message = delivery.message.unpack();
    let counts = [
        ("x-delivery-count", delivery.delivery_count),
        ("x-acquired-count", delivery.acquired_count),
    ];
    // The properties were checked when the message was published.
    let mut properties = Properties::parse(message.properties.clone()).ok()?;
    if let Some(deaths) = &message.deaths {
        let headers = properties.headers.get_or_insert_default();
        for (name, value) in deaths.headers() {
            headers.set(&name, values::value_to_wire(&value));
        }
        properties.expiration = None;
    }
    for (name, count) in counts {
        if count > 0 {
            let headers = properties.headers.get_or_insert_default();
            headers.set(name, Value::I64(count.into()));
        }
    }
    Some(properties)
}
