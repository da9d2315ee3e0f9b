//! Exchange of type `x-random`: one binding, whichever (RabbitMQ: `rabbit_exchange_type_random`).
//!
//! A queue that is bound twice gets twice as much.

use super::hash;
use crate::metadata::bindings::Bindings;
use crate::metadata::image::Destination;

pub(super) fn choose(bindings: &Bindings, random: u64) -> Option<&Destination> {
    let bindings = bindings.by_position();
    let binding = bindings.get(hash::place(random, bindings.len())?)?;
    Some(&binding.destination)
}
