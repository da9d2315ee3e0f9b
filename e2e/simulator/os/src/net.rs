//! TCP between simulated hosts, and its faults.

mod listener;
mod stream;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::rc::{Rc, Weak};
use std::time::Duration;

pub use listener::Listener;
pub use stream::Stream;

use crate::time::sleep;
use crate::{Changes, random};

/// The sender and the receiver.
pub type Route = (Ipv4Addr, Ipv4Addr);

const FIRST_FREE_PORT: u16 = 32_768;

#[derive(Default)]
struct Network {
    listeners: BTreeMap<SocketAddrV4, Weak<listener::Backlog>>,
    ends: Vec<Weak<stream::End>>,
    ports_used: u16,
    /// Each fault of a route, by its number. `None` lets nothing pass.
    faults: BTreeMap<u64, (Route, Option<Duration>)>,
    faults_made: u64,
    without_power: BTreeSet<Ipv4Addr>,
}

thread_local! {
    static NETWORK: RefCell<Network> = RefCell::default();
    static REPAIRS: Rc<Changes> = Rc::default();
}

/// A fault of one route. Dropping it ends the fault.
#[must_use]
pub struct Fault(u64);

/// Nothing passes. TCP keeps the data, and sends it again afterwards.
pub fn cut(route: Route) -> Fault {
    add_fault(route, None)
}

/// Each segment takes up to `delay` longer.
pub fn slow(route: Route, delay: Duration) -> Fault {
    add_fault(route, Some(delay))
}

fn add_fault(route: Route, delay: Option<Duration>) -> Fault {
    NETWORK.with_borrow_mut(|network| {
        network.faults_made += 1;
        network.faults.insert(network.faults_made, (route, delay));
        Fault(network.faults_made)
    })
}

impl Drop for Fault {
    fn drop(&mut self) {
        if (NETWORK.try_with(|network| network.borrow_mut().faults.remove(&self.0))).is_ok() {
            REPAIRS.try_with(|repairs| repairs.notify()).ok();
        }
    }
}

/// Resets each connection of the host with a chance of one in `one_in`.
pub fn reset(host: Ipv4Addr, one_in: u64) {
    for end in ends_at(host).filter(|_| random::one_in(one_in)) {
        end.reset_both();
    }
}

/// Holds up what some connections send to the host, each with a chance of one in `one_in`. New connections overtake them.
pub fn stall(host: Ipv4Addr, one_in: u64, duration: Duration) {
    for end in ends_at(host).filter(|_| random::one_in(one_in)) {
        end.stall_arrivals(duration);
    }
}

/// Without power, a host forgets its connections and tells no peer.
pub(crate) fn set_power(host: Ipv4Addr, has_power: bool) {
    if has_power {
        NETWORK.with_borrow_mut(|network| network.without_power.remove(&host));
        REPAIRS.with(|repairs| repairs.notify());
    } else {
        NETWORK.with_borrow_mut(|network| network.without_power.insert(host));
        ends_at(host).for_each(|end| end.vanish());
    }
}

pub async fn connect(from: Ipv4Addr, to: SocketAddrV4) -> io::Result<Stream> {
    let to = match to.ip().is_loopback() {
        true => SocketAddrV4::new(from, to.port()),
        false => to,
    };
    travel((from, *to.ip())).await;
    let backlog = NETWORK.with_borrow(|network| network.listeners.get(&to)?.upgrade());
    let stream = backlog.map(|backlog| {
        let (ours, theirs) = Stream::pair(SocketAddrV4::new(from, free_port()), to);
        backlog.push(theirs);
        ours
    });
    travel((*to.ip(), from)).await;
    stream.ok_or_else(|| io::Error::from_raw_os_error(libc::ECONNREFUSED))
}

/// Waits as long as a segment needs on this route.
async fn travel(route: Route) {
    let slowest = NETWORK.with_borrow(|network| {
        let faults = network
            .faults
            .values()
            .filter(|(faulty, _)| *faulty == route);
        faults.filter_map(|(_, delay)| *delay).max()
    });
    let extra_us = slowest.map_or(0, |delay| delay.as_micros() as u64);
    sleep(random::micros(50..=500 + extra_us)).await;
    while !is_open(route) {
        REPAIRS.with(Rc::clone).until(|| is_open(route)).await;
        // The next retransmission.
        sleep(random::millis(0..=400)).await;
    }
}

fn is_open(route @ (from, to): Route) -> bool {
    NETWORK.with_borrow(|network| {
        let is_off = |host| network.without_power.contains(&host);
        let is_cut = network.faults.values().any(|fault| *fault == (route, None));
        !is_off(from) && !is_off(to) && !is_cut
    })
}

fn free_port() -> u16 {
    NETWORK.with_borrow_mut(|network| {
        network.ports_used = (network.ports_used + 1) % FIRST_FREE_PORT;
        FIRST_FREE_PORT + network.ports_used
    })
}

fn ends_at(host: Ipv4Addr) -> impl Iterator<Item = Rc<stream::End>> {
    let ends: Vec<_> = NETWORK.with_borrow_mut(|network| {
        network.ends.retain(|end| end.strong_count() > 0);
        network.ends.iter().filter_map(Weak::upgrade).collect()
    });
    ends.into_iter().filter(move |end| end.is_remote_from(host))
}
