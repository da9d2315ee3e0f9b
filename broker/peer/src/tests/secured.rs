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
