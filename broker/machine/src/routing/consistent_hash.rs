//! Exchange of type `x-consistent-hash`: every key has its queue, and keeps it while others come and go
//! (RabbitMQ: `rabbit_exchange_type_consistent_hash`).
//!
//! A binding's key is its weight: the share of keys that its destination gets. Instead of laying points on a
//! ring, each destination draws a number from its name and the message's hash, and the lowest for its
//! weight wins (weighted rendezvous hashing). That is a ring with endlessly many points: the shares are
//! exact, a destination that comes takes keys only for itself, one that goes leaves its own to the others
//! by their weights, and there is no ring to keep. It depends on names and weights alone, so all brokers
//! agree, and a restart changes nothing; in RabbitMQ either may move keys.

mod subject;

use std::collections::BTreeSet;
use std::num::IntErrorKind;

pub(crate) use self::subject::Subject;
use super::hash;
use crate::metadata::bindings::List;
use crate::metadata::image::Destination;

const WEIGHT_MAX: u64 = 10_000;

/// `message` is the hash of what the exchange looks at.
pub(super) fn choose(bindings: &List, message: u64) -> Option<&Destination> {
    let mut seen = BTreeSet::new();
    let mut best: Option<(u64, u64, &Destination)> = None;
    for binding in bindings {
        let destination = &binding.destination;
        // Of several bindings to one destination the first counts, as in RabbitMQ.
        if !seen.insert(destination) {
            continue;
        }
        let Ok(weight) = weight(&binding.routing_key) else {
            continue;
        };
        let drawn = exponential(hash::join(name(destination), message));
        // drawn / weight, compared without a remainder: both are below 2^47 and 2^14.
        let better = best
            .is_none_or(|(least, of, holder)| (drawn * of, destination) < (least * weight, holder));
        if better {
            best = Some((drawn, weight, destination));
        }
    }
    best.map(|(_, _, destination)| destination)
}

/// The weight that a binding's key says.
///
/// # Errors
/// Why it is none, in RabbitMQ's words.
pub(crate) fn weight(binding_key: &str) -> Result<u64, String> {
    let too_small = || Err("The binding key must be greater than 0".to_owned());
    let too_large = || Err(format!("The binding key must not exceed {WEIGHT_MAX}"));
    match binding_key.parse::<i64>() {
        Ok(weight) => match u64::try_from(weight) {
            Err(_) | Ok(0) => too_small(),
            Ok(weight) if weight > WEIGHT_MAX => too_large(),
            Ok(weight) => Ok(weight),
        },
        Err(error) => match error.kind() {
            IntErrorKind::PosOverflow => too_large(),
            IntErrorKind::NegOverflow => too_small(),
            IntErrorKind::Empty => Err("The binding key must be an integer: <<>>".to_owned()),
            _ => Err(format!(
                "The binding key must be an integer: <<\"{binding_key}\">>"
            )),
        },
    }
}

fn name(destination: &Destination) -> u64 {
    match destination {
        Destination::Queue(name) => hash::text(name),
        // A queue may have the same name.
        Destination::Exchange(name) => !hash::text(name),
    }
}

const FRACTION_BITS: u32 = 40;

/// A hash as a number of exponential distribution: minus the binary logarithm of its part of all hashes, in
/// fixed point. Of such numbers, each divided by a weight, the lowest is as often one's as its weight says.
/// Whole numbers only, since the last bit of a floating-point logarithm depends on the machine.
fn exponential(hash: u64) -> u64 {
    let hash = hash.max(1);
    let zeros = hash.leading_zeros();
    let mut mantissa = hash << zeros;
    let mut fraction = 0_u64;
    for _ in 0..FRACTION_BITS {
        // The square of a number from 1 to 2 gives away the next bit of its logarithm.
        let square = (u128::from(mantissa) * u128::from(mantissa)) >> 63;
        let carry = u32::from(square >> 64 != 0);
        fraction = fraction << 1 | u64::from(carry);
        mantissa = u64::try_from(square >> carry).unwrap_or(u64::MAX);
    }
    (u64::from(zeros + 1) << FRACTION_BITS) - fraction
}
