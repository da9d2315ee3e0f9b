//! RabbitMQ's conversions between AMQP 1.0 and the stored form, which is that of AMQP 0-9-1.
//!
//! A publish is converted once, and keeps its skeleton as the original. A consumer of AMQP 1.0 gets the bare message from that
//! original. A message without an original, or with one that does not parse, is converted from its stored properties.

mod annotations;
mod inbound;
mod of_mqtt;
mod outbound;
mod values;

pub(crate) use inbound::properties;
pub(crate) use outbound::{Occasion, with_sections, write, write_with};
pub(crate) use values::{field, table, write_table};

/// The `type` of a message whose payload is an encoded body.
const ENCODED_BODY: &str = "amqp-1.0";
const URN: &str = "urn:uuid:";

#[cfg(test)]
mod tests;
