//! Finds the IP addresses of a peer that is configured by host name.
//!
//! DNS may be slow, and its cache may name a pod's former address for half a minute. So a lookup runs beside the attempts
//! to connect and never delays them, and DNS is one source of four:
//!
//! - the address from which the peer last connected to this broker,
//! - the address at which another broker is connected to the peer ([`Service::Locate`]),
//! - the address of the last connection,
//! - the latest answer of DNS.
//!
//! A wrong address is harmless: the greeting names the broker and the cluster that answer there.
//!
//! ```text
//! request: broker i32    reply: the IP address as text, or nothing
//! ```

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::{Buf, Bytes};
use futures::FutureExt;
use futures::future::BoxFuture;
use model::BrokerId;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::{Address, Handler, Inner, Mesh, Service};

#[cfg(test)]
mod tests;

/// A lookup that takes longer is logged.
const SLOW_LOOKUP: Duration = Duration::from_secs(1);
/// How long the other brokers have to say where a peer is.
const ASK_TIMEOUT: Duration = Duration::from_millis(500);

/// Looks a host name up.
pub(super) type Resolver = Arc<dyn Fn(Address) -> Lookup + Send + Sync>;
type Lookup = BoxFuture<'static, io::Result<Vec<SocketAddr>>>;

/// The address from which each peer last connected.
pub(super) type Sources = Mutex<HashMap<BrokerId, IpAddr>>;

/// The system's resolver, which has its own timeouts.
pub(super) fn system_resolver() -> Resolver {
    Arc::new(|Address { host, port }| {
        async move { Ok(tokio::net::lookup_host((host, port)).await?.collect()) }.boxed()
    })
}

/// The known addresses of one peer, and the searches for newer ones.
pub(super) struct Locator {
    peer: BrokerId,
    address: Address,
    mesh: Weak<Inner>,
    resolved: Vec<SocketAddr>,
    reported: Vec<SocketAddr>,
    connected: Option<SocketAddr>,
    /// Accepted the last connection, but did not greet as the peer.
    failed: Option<SocketAddr>,
    /// These outlive an attempt to connect. One of each runs at a time.
    lookup: Option<(Instant, Lookup)>,
    asking: Option<BoxFuture<'static, Vec<IpAddr>>>,
    has_warned: bool,
}

impl Locator {
    pub(super) fn new(peer: BrokerId, address: Address, mesh: Weak<Inner>) -> Self {
        Self {
            peer,
            address,
            mesh,
            resolved: Vec::new(),
            reported: Vec::new(),
            connected: None,
            failed: None,
            lookup: None,
            asking: None,
            has_warned: false,
        }
    }

    pub(super) fn address(&self) -> &Address {
        &self.address
    }

    /// Forgets everything if the peer is configured with another address.
    pub(super) fn follow(&mut self, address: &Address) {
        if self.address != *address {
            *self = Self::new(self.peer, address.clone(), self.mesh.clone());
        }
    }

    /// The addresses for the next attempt. Starts a search for newer ones, which [`Self::search`] drives.
    pub(super) fn candidates(&mut self) -> Vec<SocketAddr> {
        let port = self.address.port;
        if let Ok(ip) = self.address.host.parse() {
            return vec![SocketAddr::new(ip, port)];
        }
        let Some(mesh) = self.mesh.upgrade() else {
            return Vec::new();
        };
        self.lookup
            .get_or_insert_with(|| (Instant::now(), (mesh.resolver)(self.address.clone())));
        self.asking
            .get_or_insert_with(|| ask(self.mesh.clone(), self.peer).boxed());
        let source = mesh.sources.lock().get(&self.peer).copied();
        let source = source.map(|ip| SocketAddr::new(ip, port));
        let known = self.reported.iter().chain(&self.resolved);
        let mut candidates = Vec::new();
        for candidate in source.iter().chain(known).chain(&self.connected) {
            if !candidates.contains(candidate) {
                candidates.push(*candidate);
            }
        }
        // An address that accepts and stays silent must not take every attempt.
        if let Some(failed) = self.failed.take().filter(|_| candidates.len() > 1) {
            candidates.retain(|candidate| *candidate != failed);
        }
        candidates
    }

    /// Ends when DNS or another broker has named a new address. Safe to drop half-way.
    pub(super) async fn search(&mut self) {
        loop {
            let (lookup, asking) = (self.lookup.as_mut(), self.asking.as_mut());
            let is_new = tokio::select! {
                Some((began, found)) = async {
                    let (began, lookup) = lookup?;
                    Some((*began, lookup.await))
                } => self.looked_up(began.elapsed(), found),
                Some(ips) = async { Some(asking?.await) } => self.asked(&ips),
                else => std::future::pending().await,
            };
            if is_new {
                return;
            }
        }
    }

    fn looked_up(&mut self, took: Duration, found: io::Result<Vec<SocketAddr>>) -> bool {
        self.lookup = None;
        let (peer, host) = (self.peer, &self.address.host);
        let is_bad = found.is_err() || took >= SLOW_LOOKUP;
        let warns = !std::mem::replace(&mut self.has_warned, is_bad) && is_bad;
        match found {
            Ok(found) => {
                if warns {
                    let took_ms = took.as_millis();
                    tracing::warn!(%peer, %host, took_ms, "slow DNS lookup of a peer");
                }
                replace(&mut self.resolved, found)
            }
            Err(error) => {
                if warns {
                    tracing::warn!(%peer, %host, %error, "DNS lookup of a peer failed; retrying");
                }
                false
            }
        }
    }

    fn asked(&mut self, ips: &[IpAddr]) -> bool {
        self.asking = None;
        let reported = ips.iter().map(|ip| SocketAddr::new(*ip, self.address.port));
        replace(&mut self.reported, reported.collect())
    }

    /// The peer has greeted at this address.
    pub(super) fn succeeded(&mut self, at: SocketAddr) {
        self.connected = Some(at);
        // The answers of the pending searches would be stale by the time that the connection ends.
        (self.lookup, self.asking) = (None, None);
    }

    /// Something other than the peer has accepted the connection.
    pub(super) fn failed(&mut self, at: SocketAddr) {
        self.failed = Some(at);
        if let Some(mesh) = self.mesh.upgrade() {
            let mut sources = mesh.sources.lock();
            sources.retain(|peer, ip| (*peer, *ip) != (self.peer, at.ip()));
        }
    }
}

/// Whether `new` has an address that `known` had not.
fn replace(known: &mut Vec<SocketAddr>, new: Vec<SocketAddr>) -> bool {
    let is_new = new.iter().any(|address| !known.contains(address));
    *known = new;
    is_new
}

/// Where the other brokers are connected to `peer`. Builds without the service refuse, which counts as no answer.
async fn ask(mesh: Weak<Inner>, peer: BrokerId) -> Vec<IpAddr> {
    let Some(mesh) = mesh.upgrade().map(Mesh) else {
        return Vec::new();
    };
    let request = Bytes::copy_from_slice(&peer.0.to_be_bytes());
    let replies = mesh.call_all(Service::Locate, request, ASK_TIMEOUT).await;
    let ip = |reply: &[u8]| std::str::from_utf8(reply).ok()?.parse::<IpAddr>().ok();
    replies.iter().filter_map(|(_, reply)| ip(reply)).collect()
}

/// Serves [`Service::Locate`].
pub(super) struct Server(pub(super) Weak<Inner>);

impl Server {
    fn locate(&self, mut request: Bytes) -> Option<IpAddr> {
        let peer = BrokerId(request.try_get_i32().ok()?);
        Mesh(self.0.upgrade()?).link(peer).ok()?.remote_ip()
    }
}

impl Handler for Server {
    fn call(&self, _from: BrokerId, request: Bytes) -> BoxFuture<'static, Bytes> {
        let reply = self.locate(request).map(|ip| Bytes::from(ip.to_string()));
        std::future::ready(reply.unwrap_or_default()).boxed()
    }
}
