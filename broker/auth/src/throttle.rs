//! How long the answer to a failed login waits. The delay grows with the recent failures of the client's address.
//!
//! A right login never waits, so a client behind the same NAT as a guesser is not locked out.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::time::Duration;

use tokio::time::Instant;

/// Failures that get the base delay. Each further one doubles it.
const FREE_FAILURES: u32 = 10;
const DELAY_MAX: Duration = Duration::from_secs(5);
/// One failure is forgotten in this time.
const FORGET_INTERVAL: Duration = Duration::from_secs(5);
const FAILURES_MAX: u32 = 24;
const ADDRESSES_MAX: usize = 10_000;

/// By address: when all its failures will be forgotten.
#[derive(Debug, Default)]
pub(crate) struct Throttle(HashMap<IpAddr, Instant>);

impl Throttle {
    /// Counts a failure, and gives its delay.
    pub(crate) fn fail(&mut self, address: IpAddr, base: Duration, now: Instant) -> Duration {
        let failures = (self.failures(address, now) + 1).min(FAILURES_MAX);
        let network = network(address);
        if self.0.len() >= ADDRESSES_MAX && !self.0.contains_key(&network) {
            // The worst half stays.
            let mut ends: Vec<Instant> = self.0.values().copied().collect();
            let (_, median, _) = ends.select_nth_unstable(ADDRESSES_MAX / 2);
            self.0.retain(|_, end| *end > *median);
        }
        let end = self.0.entry(network).or_insert(now);
        *end = (now.max(*end) + FORGET_INTERVAL).min(now + FORGET_INTERVAL * FAILURES_MAX);
        let doubled = base.saturating_mul(1 << failures.saturating_sub(FREE_FAILURES));
        doubled.min(DELAY_MAX).max(base)
    }

    pub(crate) fn is_slowed(&self, address: IpAddr, now: Instant) -> bool {
        self.failures(address, now) > FREE_FAILURES
    }

    fn failures(&self, address: IpAddr, now: Instant) -> u32 {
        let left = self
            .0
            .get(&network(address))
            .map(|end| end.saturating_duration_since(now));
        let failures = left
            .unwrap_or_default()
            .as_millis()
            .div_ceil(FORGET_INTERVAL.as_millis());
        u32::try_from(failures).unwrap_or(FAILURES_MAX)
    }
}

/// One IPv6 host may have a whole /64.
fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
        address => address,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BASE: Duration = Duration::from_millis(100);

    #[test]
    fn the_delay_of_one_address_grows_to_its_bound_and_falls_again() {
        let (mut throttle, now) = (Throttle::default(), Instant::now());
        let (guesser, other) = ([10, 0, 0, 1].into(), [10, 0, 0, 2].into());
        let delays: Vec<u128> = (0..100)
            .map(|_| throttle.fail(guesser, BASE, now).as_millis())
            .collect();
        assert_eq!(
            delays[9..17],
            [100, 200, 400, 800, 1_600, 3_200, 5_000, 5_000]
        );
        assert_eq!(throttle.fail(other, BASE, now), BASE);
        assert_eq!(
            throttle.fail(guesser, BASE, now + Duration::from_secs(120)),
            BASE
        );
    }

    #[test]
    fn many_addresses_take_bounded_memory_and_do_not_clear_a_guesser() {
        let (mut throttle, now) = (Throttle::default(), Instant::now());
        let guesser = [10, 0, 0, 1].into();
        for _ in 0..20 {
            throttle.fail(guesser, BASE, now);
        }
        for n in 0..50_000_u32 {
            throttle.fail(n.to_be_bytes().into(), BASE, now);
        }
        assert!(throttle.0.len() <= ADDRESSES_MAX && throttle.is_slowed(guesser, now));
    }
}
