//! The mesh with TLS, and on its way there.

use broker_net::testing::{Authority, settings};
use broker_net::tls::{ClientAuth, Settings, Tls};
use tokio::net::TcpStream;

use super::*;
use crate::Security;

const BROKER: &str = "urn:millrace:c:broker";

async fn secured(ca: &Authority, broker: BrokerId, is_required: bool) -> (Mesh, Address) {
    let dir = tempfile::tempdir().expect("dir");
    std::fs::write(
        dir.path().join("keystore.pem"),
        ca.issue("broker", Some(BROKER)),
    )
    .expect("written");
    std::fs::write(dir.path().join("truststore.pem"), ca.pem()).expect("written");
    let settings = Settings {
        required_uri: Some(BROKER.into()),
        ..settings(dir.path(), ClientAuth::Required)
    };
    let security = Security::new(
        Some(Tls::load("PEER", settings).expect("usable")),
        is_required,
    );
    mesh_with(
        broker,
        "c",
        Config {
            security,
            ..Config::default()
        },
    )
    .await
}

async fn join((a, at_a): &(Mesh, Address), (b, at_b): &(Mesh, Address)) {
    a.set_peers(BTreeMap::from([(B, at_b.clone())]));
    b.set_peers(BTreeMap::from([(A, at_a.clone())]));
    await_alive(a, B, true).await;
    await_alive(b, A, true).await;
}

#[tokio::test]
async fn brokers_with_certificates_use_tls_before_it_is_required() {
    let ca = Authority::new("ca");
    let (a, b) = (secured(&ca, A, false).await, secured(&ca, B, true).await);
    join(&a, &b).await;
    assert_eq!(a.0.plain_peers(), []);
    b.0.serve(Service::Queue, Arc::new(Echo(mpsc::unbounded_channel().0)));
    let large = Bytes::from(vec![7; 8 << 20]);
    assert!(a.0.call(B, Service::Queue, large.clone()).await == Ok(large));
}

#[tokio::test]
async fn a_broker_without_tls_is_a_peer_until_tls_is_required() {
    let (a, b) = (
        secured(&Authority::new("ca"), A, false).await,
        mesh(B, "c").await,
    );
    join(&a, &b).await;
    assert_eq!(a.0.plain_peers(), [B]);
    a.0.security().require_tls();
    await_alive(&a.0, B, false).await;
    await_alive(&b.0, A, false).await;
}

#[tokio::test]
async fn a_connection_that_a_broken_hello_made_plain_is_replaced() {
    let ca = Authority::new("ca");
    let (a, b) = (secured(&ca, A, false).await, secured(&ca, B, false).await);
    let proxy = TcpListener::bind("127.0.0.1:0").await.expect("bind");
    let (host, port) = (b.1.host.clone(), proxy.local_addr().expect("bound").port());
    let (has_ended, mut ended) = mpsc::unbounded_channel();
    let port_of_b = b.1.port;
    tokio::spawn(async move {
        drop(proxy.accept().await);
        while let Ok((mut from_a, _)) = proxy.accept().await {
            let has_ended = has_ended.clone();
            tokio::spawn(async move {
                let mut first = [0];
                from_a.peek(&mut first).await?;
                let mut to_b = TcpStream::connect(("127.0.0.1", port_of_b)).await?;
                drop(tokio::io::copy_bidirectional(&mut from_a, &mut to_b).await);
                has_ended.send(first[0]).ok();
                std::io::Result::Ok(())
            });
        }
    });
    a.0.set_peers(BTreeMap::from([(B, Address { host, port })]));
    const TLS_HANDSHAKE: u8 = 22;
    let plain_ends = async { while ended.recv().await == Some(TLS_HANDSHAKE) {} };
    let waited = timeout(Duration::from_secs(60), plain_ends).await;
    waited.expect("the plain connection ends");
    await_alive(&a.0, B, true).await;
    assert_eq!(a.0.plain_peers(), []);
}

#[tokio::test]
async fn a_clients_certificate_from_the_same_ca_gets_no_greeting() {
    let ca = Authority::new("ca");
    let (_mesh, address) = secured(&ca, B, true).await;
    let ours = Greeting {
        version: frame::VERSION,
        from: A,
        to: B,
        incarnation: Uuid::nil(),
        cluster_id: "c".into(),
    };
    for (uri, is_greeted) in [
        (Some(BROKER), true),
        (Some("urn:millrace:c:operator"), false),
        (None, false),
    ] {
        let socket = TcpStream::connect(("127.0.0.1", address.port))
            .await
            .expect("listens");
        let identity = ca.issue("broker", uri);
        let mut stream = ca
            .connect(socket, "localhost", Some(&identity))
            .await
            .expect("handshake");
        assert_eq!(
            crate::connection::greet(&mut stream, &ours).await.is_ok(),
            is_greeted,
            "{uri:?}"
        );
    }
}
