//! Exchange of type `x-modulus-hash`: the routing key's hash says the how manieth binding it is
//! (RabbitMQ: `rabbit_exchange_type_modulus_hash`).
//!
//! A key stays with its queue as long as the bindings stay; one more or less moves most keys. A queue that
//! is bound twice gets twice as many.

use super::hash;
use crate::metadata::bindings::List;
use crate::metadata::image::Destination;

pub(super) fn choose<'a>(bindings: &'a List, keys: &[&str]) -> Option<&'a Destination> {
    let keys = keys.iter().map(|key| hash::text(key));
    let place = hash::place(keys.fold(0, hash::join), bindings.len())?;
    // By name, so that bindings which are made anew in another order leave every key where it was.
    let mut destinations: Vec<&Destination> = bindings.iter().map(|b| &b.destination).collect();
    let (_, chosen, _) = destinations.select_nth_unstable(place);
    Some(*chosen)
}
