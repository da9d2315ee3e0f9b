//! All brokers listen on 127.0.0.1. A stale DNS answer names 127.0.0.2, where nothing listens.

use std::collections::BTreeMap;

use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};
use uuid::Uuid;

use super::*;
use crate::{Config, Identity};

const A: BrokerId = BrokerId(0);
const B: BrokerId = BrokerId(1);
const C: BrokerId = BrokerId(2);

/// What DNS does is in the name.
fn resolver() -> Resolver {
    Arc::new(|Address { host, port }| {
        async move {
            match host.as_str() {
                "slow" => sleep(Config::default().suspect_after * 2).await,
                "stale" => return Ok(vec![SocketAddr::from(([127, 0, 0, 2], port))]),
                "unknown" => return Err(io::ErrorKind::NotFound.into()),
                "silent" => std::future::pending().await,
                _ => {}
            }
            Ok(vec![SocketAddr::from(([127, 0, 0, 1], port))])
        }
        .boxed()
    })
}

struct Broker {
    mesh: Mesh,
    port: u16,
}

impl Broker {
    async fn start(broker: BrokerId) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("bind");
        let port = listener.local_addr().expect("bound").port();
        let identity = Identity {
            broker,
            cluster_id: "c".to_owned(),
            incarnation: Uuid::nil(),
        };
        let mesh = Mesh::new(identity, Config::default(), resolver());
        mesh.accept(vec![listener]);
        Self { mesh, port }
    }

    fn knows(&self, peers: &[(&Self, &str)]) {
        let peers = peers.iter().map(|(peer, host)| {
            let (host, port) = ((*host).to_owned(), peer.port);
            (peer.mesh.this_broker(), Address { host, port })
        });
        self.mesh.set_peers(peers.collect::<BTreeMap<_, _>>());
    }

    async fn reaches(&self, peer: BrokerId) {
        let mut alive = self.mesh.alive();
        let reached = alive.wait_for(|alive| alive.is_alive(peer));
        let reached = timeout(Duration::from_secs(20), reached).await;
        drop(reached.expect("the peer is reached"));
    }
}

#[tokio::test]
async fn a_lookup_may_take_longer_than_a_connect() {
    let (a, b) = (Broker::start(A).await, Broker::start(B).await);
    a.knows(&[(&b, "slow")]);
    a.reaches(B).await;
}

#[tokio::test]
async fn a_peer_is_reached_where_it_connects_from_whatever_dns_says() {
    for dns in ["stale", "unknown", "silent"] {
        let (a, b) = (Broker::start(A).await, Broker::start(B).await);
        a.knows(&[(&b, dns)]);
        b.knows(&[(&a, "right")]);
        a.reaches(B).await;
    }
}

#[tokio::test]
async fn two_peers_that_have_both_moved_find_each_other_through_a_third() {
    let (a, b) = (Broker::start(A).await, Broker::start(B).await);
    let c = Broker::start(C).await;
    a.knows(&[(&b, "stale"), (&c, "stale")]);
    b.knows(&[(&a, "right"), (&c, "stale")]);
    c.knows(&[(&a, "right"), (&b, "stale")]);
    b.reaches(C).await;
    c.reaches(B).await;
}

#[tokio::test]
async fn an_address_that_accepts_and_never_greets_does_not_hide_the_peer() {
    let (a, b) = (Broker::start(A).await, Broker::start(B).await);
    let silent = TcpListener::bind(("127.0.0.2", b.port)).await;
    let silent = silent.expect("bind");
    a.knows(&[(&b, "stale")]);
    let _accepted = silent.accept().await.expect("the stale address is tried");
    b.knows(&[(&a, "right")]);
    a.reaches(B).await;
}

#[tokio::test]
async fn the_system_resolves_localhost() {
    let (host, port) = ("localhost".to_owned(), 7644);
    let found = system_resolver()(Address { host, port }).await;
    let found = found.expect("resolved");
    assert!(found.contains(&SocketAddr::from(([127, 0, 0, 1], port))));
}
