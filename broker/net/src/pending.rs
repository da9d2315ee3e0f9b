//! Connections that have not logged in yet.
//!
//! Their number is bounded. A new connection is never refused for that: it evicts another one, so that clients that
//! stall in their handshakes cannot keep others out. The evicted connection belongs to the address that has the most
//! pending logins, and is the one there that has been silent for longest.

use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use tokio_util::task::task_tracker::TaskTrackerToken;

use super::{Bounds, Connections};

/// An honest host opens this many connections at once. A lower limit for its address refuses connections instead.
const PER_ADDRESS_MIN: usize = 32;

static EVICTED: AtomicU64 = AtomicU64::new(0);

/// The pending logins of one front. Cheap to clone.
#[derive(Clone, Debug)]
pub struct PendingLogins(Arc<Mutex<Waiting>>);

#[derive(Debug)]
struct Waiting {
    max: usize,
    connections: Connections,
    total: usize,
    /// Counts arrivals and steps, and so orders connections by their last sign of life.
    clock: u64,
    by_address: HashMap<IpAddr, BTreeMap<u64, CancellationToken>>,
    /// Evicted connections whose tasks have not noticed yet, by the key of their place.
    closing: HashMap<u64, TaskTrackerToken>,
}

/// One connection's place. Dropping it frees the place.
#[derive(Debug)]
pub struct PendingLogin {
    all: PendingLogins,
    address: IpAddr,
    /// The key of the place; `None` after [`Self::finish`].
    since: Mutex<Option<u64>>,
    evicted: CancellationToken,
}

impl PendingLogins {
    pub fn new(max: usize) -> Self {
        Self::within(
            max,
            &Connections::new(Bounds {
                total_max: usize::MAX,
                per_address_max: usize::MAX,
                ..Bounds::default()
            }),
        )
    }

    /// For a front with these connections. Pending logins get at most half of its limits, so that they cannot use them up.
    pub fn within(max: usize, connections: &Connections) -> Self {
        Self(Arc::new(Mutex::new(Waiting {
            max,
            connections: connections.clone(),
            total: 0,
            clock: 0,
            by_address: HashMap::new(),
            closing: HashMap::new(),
        })))
    }

    /// The connections that all fronts of this process have evicted.
    pub fn evicted() -> u64 {
        EVICTED.load(Ordering::Relaxed)
    }

    pub fn enter(&self, address: IpAddr) -> PendingLogin {
        let mut waiting = self.0.lock();
        let own = waiting.by_address.get(&address).map_or(0, BTreeMap::len);
        let bounds = waiting.connections.bounds();
        if own >= (bounds.of(address) / 2).max(PER_ADDRESS_MIN) {
            waiting.evict(|candidate| candidate == address);
        } else if waiting.total >= waiting.max.min(bounds.total_max / 2).max(1) {
            waiting.evict(|_| true);
        }
        let evicted = CancellationToken::new();
        PendingLogin {
            all: self.clone(),
            address,
            since: Mutex::new(Some(waiting.insert(address, evicted.clone()))),
            evicted,
        }
    }
}

impl Waiting {
    fn insert(&mut self, address: IpAddr, evicted: CancellationToken) -> u64 {
        self.clock += 1;
        self.total += 1;
        let places = self.by_address.entry(address).or_default();
        places.insert(self.clock, evicted);
        self.clock
    }

    fn remove(&mut self, address: IpAddr, since: u64) -> Option<CancellationToken> {
        let places = self.by_address.get_mut(&address)?;
        let removed = places.remove(&since)?;
        if places.is_empty() {
            self.by_address.remove(&address);
        }
        self.total -= 1;
        Some(removed)
    }

    fn evict(&mut self, may_lose: impl Fn(IpAddr) -> bool) {
        let oldest = self
            .by_address
            .iter()
            .filter(|(address, _)| may_lose(**address))
            .filter_map(|(address, places)| {
                let (since, _) = places.first_key_value()?;
                Some((std::cmp::Reverse(places.len()), *since, *address))
            });
        if let Some((_, since, address)) = oldest.min()
            && let Some(evicted) = self.remove(address, since)
        {
            self.closing.insert(since, self.connections.may_free_room());
            EVICTED.fetch_add(1, Ordering::Relaxed);
            evicted.cancel();
        }
    }
}

impl PendingLogin {
    /// The client has completed a step of its handshake.
    pub fn progress(&self) {
        let mut since = self.since.lock();
        let mut waiting = self.all.0.lock();
        if let Some(evicted) = since.and_then(|since| waiting.remove(self.address, since)) {
            *since = Some(waiting.insert(self.address, evicted));
        }
    }

    /// The client has logged in, and cannot be evicted from now on.
    pub fn finish(&self) {
        if let Some(since) = self.since.lock().take() {
            let mut waiting = self.all.0.lock();
            waiting.remove(self.address, since);
            waiting.closing.remove(&since);
        }
    }

    /// Runs `work`. `None` if the connection was evicted first.
    pub async fn unless_evicted<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let done = self.evicted.run_until_cancelled(work).await;
        if done.is_none() {
            // A request of this connection may keep the place alive for longer.
            self.finish();
        }
        done
    }
}

impl Drop for PendingLogin {
    fn drop(&mut self) {
        self.finish();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(last: u8) -> IpAddr {
        [10, 0, 0, last].into()
    }

    fn evicted<const N: usize>(logins: [&PendingLogin; N]) -> [bool; N] {
        logins.map(|login| login.evicted.is_cancelled())
    }

    #[test]
    fn the_address_with_the_most_pending_logins_loses_one() {
        let all = PendingLogins::new(3);
        let honest = all.enter(address(1));
        let flood = [2, 2, 2].map(|last| all.enter(address(last)));
        assert_eq!(
            evicted([&honest, &flood[0], &flood[1]]),
            [false, true, false]
        );
    }

    #[test]
    fn a_client_that_makes_progress_outlasts_a_silent_one() {
        let all = PendingLogins::new(2);
        let (active, silent) = (all.enter(address(1)), all.enter(address(1)));
        active.progress();
        let _next = all.enter(address(1));
        assert_eq!(evicted([&active, &silent]), [false, true]);
    }

    #[test]
    fn the_limit_of_one_address_does_not_shrink_the_pool_of_all() {
        let all = PendingLogins::within(
            512,
            &Connections::new(Bounds {
                total_max: 10_000,
                per_address_max: 100,
                ..Bounds::default()
            }),
        );
        let others: Vec<_> = (2..200).map(|last| all.enter(address(last))).collect();
        let own: Vec<_> = (0..51).map(|_| all.enter(address(1))).collect();
        assert_eq!(
            evicted([&others[0], &own[0], &own[1]]),
            [false, true, false]
        );
    }

    #[test]
    fn the_pool_follows_a_changed_connection_limit() {
        let bounds = |total_max| Bounds {
            total_max,
            per_address_max: 100,
            ..Bounds::default()
        };
        let connections = Connections::new(bounds(100));
        let all = PendingLogins::within(512, &connections);
        let [first, second] = [1, 1].map(|last| all.enter(address(last)));
        connections.bound(bounds(4));
        let third = all.enter(address(1));
        assert_eq!(evicted([&first, &second, &third]), [true, false, false]);
        connections.bound(bounds(100));
        let fourth = all.enter(address(1));
        assert_eq!(evicted([&second, &third, &fourth]), [false; 3]);
    }

    #[test]
    fn a_finished_login_frees_its_place() {
        let all = PendingLogins::new(1);
        let first = all.enter(address(1));
        first.finish();
        first.progress();
        drop(all.enter(address(1)));
        assert_eq!(evicted([&first]), [false]);
        assert!(all.0.lock().by_address.is_empty());
    }
}
