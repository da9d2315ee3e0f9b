#![allow(clippy::unwrap_used)]

use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;

use super::*;
use crate::testing::{Authority, settings};

const BROKER: &str = "urn:millrace:test:broker";

struct Fixture {
    ca: Authority,
    dir: TempDir,
}

impl Fixture {
    fn new() -> Self {
        let fixture = Self {
            ca: Authority::new("ca"),
            dir: tempfile::tempdir().unwrap(),
        };
        fixture.write("truststore.pem", &fixture.ca.pem());
        fixture.write("keystore.pem", &fixture.ca.issue("first", Some(BROKER)));
        fixture
    }

    fn write(&self, file: &str, text: &str) {
        std::fs::write(self.dir.path().join(file), text).unwrap();
    }

    fn settings(&self, client_auth: ClientAuth) -> Settings {
        settings(self.dir.path(), client_auth)
    }

    async fn shake(
        &self,
        tls: &Tls,
        identity: Option<&str>,
    ) -> (io::Result<Stream>, io::Result<Stream>) {
        let (client, server) = sockets().await;
        tokio::join!(
            self.ca.connect(client, "localhost", identity),
            tls.accept(server, &[])
        )
    }

    async fn served_subject(&self, tls: &Tls) -> String {
        self.shake(tls, None)
            .await
            .0
            .unwrap()
            .certificate()
            .unwrap()
            .subject
    }
}

async fn sockets() -> (TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let client = TcpStream::connect(listener.local_addr().unwrap()).await;
    (client.unwrap(), listener.accept().await.unwrap().0)
}

#[tokio::test]
async fn a_reload_serves_the_new_certificate_and_keeps_open_connections() {
    let fixture = Fixture::new();
    let tls = Tls::load("SSL", fixture.settings(ClientAuth::None)).unwrap();
    let (client, server) = fixture.shake(&tls, None).await;
    let (mut client, mut server) = (client.unwrap(), server.unwrap());

    fixture.write("keystore.pem", &fixture.ca.issue("second", None));
    tls.reload();
    assert_eq!(fixture.served_subject(&tls).await, "CN=second");
    client.writer.write_all(b"x").await.unwrap();
    assert_eq!(server.reader.read_u8().await.unwrap(), b'x');
}

#[tokio::test]
async fn bad_material_is_reported_and_the_last_good_certificate_stays() {
    let fixture = Fixture::new();
    let tls = Tls::load("SSL", fixture.settings(ClientAuth::None)).unwrap();
    let (one, other) = (
        fixture.ca.issue("one", None),
        fixture.ca.issue("other", None),
    );
    let (key, certificate) = one.split_at(one.find("-----BEGIN CERT").unwrap());
    let encrypted = key.replace("PRIVATE KEY", "ENCRYPTED PRIVATE KEY") + certificate;
    for (text, expected) in [
        ("garbage".to_owned(), "has no valid PEM certificate"),
        (certificate.to_owned(), "has no PEM private key"),
        (encrypted, "is encrypted"),
        (format!("{key}{other}"), "does not fit the certificate"),
        (
            fixture.ca.issue_expired(),
            "expired on Jan  1 00:00:00 2020",
        ),
    ] {
        fixture.write("keystore.pem", &text);
        tls.reload();
        let problem = tls.status().problem.unwrap();
        assert!(problem.contains(expected), "{problem}");
        assert!(problem.ends_with("the last good certificate stays in use"));
        assert_eq!(fixture.served_subject(&tls).await, "CN=first");
    }
    fixture.write("keystore.pem", &one);
    tls.reload();
    assert_eq!(tls.status().problem, None);
}

#[test]
fn cipher_suites_that_do_not_fit_the_key_are_refused() {
    let fixture = Fixture::new();
    let cipher_suites = vec!["TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384".to_owned()];
    let refused = Tls::load(
        "SSL",
        Settings {
            cipher_suites,
            ..fixture.settings(ClientAuth::None)
        },
    );
    assert!(
        refused
            .unwrap_err()
            .to_string()
            .contains("fits the ECDSA key")
    );
}

#[test]
fn inline_pem_may_have_lost_its_line_breaks() {
    let fixture = Fixture::new();
    for separator in [" ", "", "\\n", "\r\n"] {
        let text = fixture.ca.issue("inline", None).replace('\n', separator);
        let source = Source::Inline {
            key: "ssl.keystore.key".into(),
            text,
        };
        let settings = Settings {
            chain: source.clone(),
            key: source,
            ..fixture.settings(ClientAuth::None)
        };
        assert_eq!(
            Tls::load("SSL", settings)
                .unwrap()
                .status()
                .certificate
                .subject,
            "CN=inline"
        );
    }
}

#[tokio::test]
async fn only_a_certificate_with_the_uri_and_a_trusted_issuer_is_accepted() {
    let fixture = Fixture::new();
    let settings = Settings {
        required_uri: Some(BROKER.into()),
        ..fixture.settings(ClientAuth::Required)
    };
    let tls = Tls::load("PEER", settings).unwrap();
    for (identity, is_accepted) in [
        (Some(fixture.ca.issue("broker", Some(BROKER))), true),
        (Some(fixture.ca.issue("client", None)), false),
        (
            Some(
                fixture
                    .ca
                    .issue("broker", Some("urn:millrace:other:broker")),
            ),
            false,
        ),
        (
            Some(Authority::new("ca").issue("broker", Some(BROKER))),
            false,
        ),
        (None, false),
    ] {
        let (_, server) = fixture.shake(&tls, identity.as_deref()).await;
        assert_eq!(server.is_ok(), is_accepted);
    }

    fixture.write("keystore.pem", &fixture.ca.issue("client", None));
    let impostor = Tls::load("SSL", fixture.settings(ClientAuth::None)).unwrap();
    let (client, server) = sockets().await;
    let (dialled, _) = tokio::join!(tls.connect(client), impostor.accept(server, &[]));
    assert!(dialled.err().unwrap().to_string().contains("lacks the URI"));
}

#[tokio::test]
async fn a_handshake_goes_on_after_its_hello_was_read() {
    let fixture = Fixture::new();
    let tls = Tls::load("SSL", fixture.settings(ClientAuth::None)).unwrap();
    let (client, mut server) = sockets().await;
    let serving = async {
        let hello = Hello::read(&mut server).await.unwrap();
        tls.accept(server, &hello.bytes).await.unwrap();
        hello.server_name
    };
    let (client, name) = tokio::join!(
        fixture.ca.connect(client, "B1.broker.localhost", None),
        serving
    );
    client.unwrap();
    assert_eq!(name.as_deref(), Some("b1.broker.localhost"));
}

#[tokio::test]
async fn writes_that_never_wait_arrive_whole_through_a_full_socket() {
    let fixture = Fixture::new();
    let tls = Tls::load("SSL", fixture.settings(ClientAuth::None)).unwrap();
    let (client, server) = fixture.shake(&tls, None).await;
    let (mut client, server) = (client.unwrap(), server.unwrap());
    let sent: Vec<u8> = (0..251).cycle().take(16 << 20).collect();
    let sending = async {
        let mut rest = &sent[..];
        while !rest.is_empty() || server.writer.has_unsent() {
            server.writer.writable().await.unwrap();
            rest = &rest[server.writer.try_write(rest).unwrap_or(0)..];
        }
        drop(server);
    };
    let mut received = Vec::new();
    let ((), read) = tokio::join!(sending, client.reader.read_to_end(&mut received));
    read.unwrap();
    assert!(received == sent);
}
