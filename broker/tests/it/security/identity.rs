//! One user store and one decision for both protocols; certificates, tokens, and the audit log.

use amqp_wire::method::{basic, confirm};
use amqp_wire::{Properties, Table, Value as Field};
use api::admin::ErrorCode;
use broker_runtime::clock::wall_ms;

use super::*;
use crate::kafka::batch;
use crate::kafka::fetch::{fetch, only};

fn on_topic(name: &str, kind: &str, argument: &str) -> queue::Declare {
    let arguments = [("x-queue-type", kind), (argument, "t")]
        .map(|(key, value)| (key.into(), Field::from(value.to_owned())));
    queue::Declare {
        arguments: Table(arguments.to_vec()),
        ..classic(name)
    }
}

async fn consumes(secured: &Secured, queue: &str) -> bool {
    let mut client = secured.amqp(0, "ann").await;
    client
        .ask(basic::Qos {
            prefetch_count: 1,
            ..Default::default()
        })
        .await;
    client
        .ask(basic::Consume {
            queue: queue.into(),
            ..Default::default()
        })
        .await
        .name()
        == "basic.consume-ok"
}

async fn publishes(secured: &Secured, queue: &str) -> bool {
    let mut client = secured.amqp(0, "ann").await;
    client.ask(confirm::Select::default()).await;
    let publish = basic::Publish {
        routing_key: queue.into(),
        ..Default::default()
    };
    client.publish(publish, &Properties::default(), b"m").await;
    client.hear().await.name() == "basic.ack"
}

#[tokio::test(flavor = "multi_thread")]
async fn a_topic_gets_one_decision_whichever_protocol_asks() {
    let secured = Secured::start(1, &[]).await;
    secured.topic("t", 0).await;
    let mut root = secured.amqp(0, "root").await;
    for declare in [
        on_topic("stream", "stream", "x-topic"),
        on_topic("fed", "quorum", "x-source-topic"),
    ] {
        assert_eq!(root.ask(declare).await.name(), "queue.declare-ok");
    }
    assert_eq!(
        secured
            .kafka(0, "root")
            .await
            .produce("t", batch(&["a"]))
            .await
            .error_code,
        0
    );
    for operations in [&[][..], &["read"], &["write"], &["read", "write"]] {
        secured
            .user(
                "ann",
                json!({"permissions": everything(), "acls": acls("t", operations)}),
            )
            .await;
        let mut kafka = secured.kafka(0, "ann").await;
        let reads = [
            only(kafka.call(12, &fetch(0, 0)).await).error_code == 0,
            consumes(&secured, "stream").await,
            consumes(&secured, "fed").await,
        ];
        assert_eq!(reads, [operations.contains(&"read"); 3], "{operations:?}");
        let writes = [
            kafka.produce("t", batch(&["b"])).await.error_code == 0,
            publishes(&secured, "stream").await,
        ];
        assert_eq!(writes, [operations.contains(&"write"); 2], "{operations:?}");
        let declared = secured
            .amqp(0, "ann")
            .await
            .ask(on_topic("own", "quorum", "x-source-topic"))
            .await;
        assert_eq!(
            close_code(&declared).is_none(),
            operations.contains(&"read"),
            "{operations:?}"
        );
        root.ask(queue::Delete {
            queue: "own".into(),
            ..Default::default()
        })
        .await;
    }
    let new_topic = queue::Declare {
        arguments: Table(vec![("x-queue-type".into(), "stream".to_owned().into())]),
        ..classic("new")
    };
    assert_eq!(
        close_code(&secured.amqp(0, "ann").await.ask(new_topic).await),
        Some(403)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn both_passwords_work_in_a_rotation_and_open_connections_stay() {
    let secured = Secured::start(1, &[]).await;
    secured.topic("t", 0).await;
    let mut open = secured.kafka(0, "root").await;
    let rotate = async |password: &str, overlap_ms: u64| {
        let spec = json!({"password": password, "overlap_ms": overlap_ms, "grants": {"permissions": everything()}});
        secured
            .operator()
            .put_user("root", &serde_json::from_value(spec).unwrap())
            .await
            .unwrap();
    };
    rotate("second", 3_600_000).await;
    for password in [PASSWORD, "second"] {
        assert!(secured.kafka_with(0, "root", password).await.is_some());
        secured.amqp_with(0, "root", password).await;
    }
    rotate("third", 0).await;
    for password in [PASSWORD, "second"] {
        assert!(secured.kafka_with(0, "root", password).await.is_none());
    }
    assert_eq!(open.produce("t", batch(&["a"])).await.error_code, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_is_its_user_and_only_the_clusters_uri_makes_an_operator() {
    let secured = Secured::start(1, &[]).await;
    let mut known = secured
        .amqp_from(HERE, 0, Some(&secured.ca.issue("root", None)))
        .await;
    known.start("EXTERNAL", "", true).await;
    known.enter("/").await;
    assert_eq!(known.hear().await.name(), "connection.open-ok");
    let mut unknown = secured
        .amqp_from(HERE, 0, Some(&secured.ca.issue("eve", None)))
        .await;
    unknown.start("EXTERNAL", "", true).await;
    assert_eq!(closed_with(&mut unknown).await, 403);

    for (name, uri, code) in [
        ("root", None, ErrorCode::Forbidden),
        (
            "operator",
            Some(Role::Operator.uri("other")),
            ErrorCode::Unauthenticated,
        ),
    ] {
        let refused = secured
            .admin_with(secured.ca.issue(name, uri.as_deref()))
            .cluster()
            .await;
        assert_eq!(refused.unwrap_err().code(), Some(code));
    }
    let state = secured.operator().security().await.unwrap();
    assert!(
        state.requires_peer_tls && state.certificates.len() == 6,
        "{state:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_health_check_of_certificates_knows_when_they_expire() {
    let secured = Secured::start(1, &[]).await;
    secured.user("probe", json!({"tags": ["management"]})).await;
    let http = api::http::builder(&secured.tls(None))
        .unwrap()
        .no_proxy()
        .build()
        .unwrap();
    for (within, status) in [("1/days", 200), ("9000/years", 503), ("1/ages", 400)] {
        let url = format!(
            "https://{}/api/health/checks/certificate-expiration/{within}",
            secured.address(0, Listener::Management)
        );
        assert_eq!(
            http.get(url)
                .basic_auth("probe", Some(PASSWORD))
                .send()
                .await
                .unwrap()
                .status(),
            status
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_ends_with_its_token_unless_the_client_updates_it() {
    let secured = Secured::start(1, &[]).await;
    let token = |user: &str, seconds: i64| {
        secured.issuer.sign(
            &json!({"sub": user, "iss": "idp", "aud": "it", "exp": wall_ms() / 1_000 + seconds}),
        )
    };
    let update = |token: String| connection::UpdateSecret {
        new_secret: token.into(),
        reason: "renewal".into(),
    };

    let mut posing = secured.amqp_with(0, "", &token("root", 600)).await;
    posing.say(0, update(token("ann", 600))).await;
    assert_eq!(closed_with(&mut posing).await, 530);

    let mut renewed = secured.amqp_with(0, "", &token("root", 600)).await;
    renewed.say(0, update(token("root", 2))).await;
    assert_eq!(renewed.hear().await.name(), "connection.update-secret-ok");
    assert_eq!(closed_with(&mut renewed).await, 320);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_audit_log_has_logins_denials_and_changes_and_no_secret() {
    let secured = Secured::start(1, &[]).await;
    secured
        .user("ann", json!({"permissions": everything()}))
        .await;
    // The same again changes nothing, and gets no line.
    secured
        .user("ann", json!({"permissions": everything()}))
        .await;
    assert!(
        secured
            .kafka_with(0, "eve\n{\"audit\":\"forged\"}", "guessed")
            .await
            .is_none()
    );
    let mut ann = secured.kafka(0, "ann").await;
    for _ in 0..3 {
        assert_eq!(ann.produce("t", batch(&["a"])).await.error_code, 29);
    }
    secured.amqp(0, "ann").await.ask(classic("last")).await;

    let mut polls = tokio::time::interval(std::time::Duration::from_millis(10));
    let written = async {
        loop {
            polls.tick().await;
            let text = std::fs::read_to_string(secured.dir.path().join("audit.log")).unwrap();
            if text.contains("'last'") && text.ends_with('\n') {
                return text;
            }
        }
    };
    let text = timeout(LONG, written).await.unwrap();
    assert!(
        !text.contains(PASSWORD) && !text.contains("guessed"),
        "{text}"
    );
    let events = text.lines().map(|line| {
        let event: Value = serde_json::from_str(line).unwrap();
        let fields = ["audit", "listener", "user", "operation", "resource"]
            .into_iter()
            .filter_map(|field| event[field].as_str());
        fields.collect::<Vec<_>>().join(" ")
    });
    assert_eq!(
        events.collect::<Vec<_>>(),
        [
            "change ADMIN millrace:operator PUT /v1/users/root",
            "change ADMIN millrace:operator PUT /v1/users/ann",
            "login_failed KAFKA eve\n{\"audit\":\"forged\"}",
            "login KAFKA ann",
            "denied KAFKA ann Write Topic:t",
            "login AMQP ann",
            "change AMQP ann queue.declare 'last' in vhost '/'",
        ]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_handshake_is_audited_on_every_listener() {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    let secured = Secured::start(1, &[]).await;
    let expired = secured.ca.issue_expired();
    let kinds = [
        Listener::Kafka,
        Listener::Amqp,
        Listener::Admin,
        Listener::Management,
        Listener::Registry,
    ];
    for kind in kinds {
        let address = secured.address(0, kind);
        // A probe only opens the port.
        drop(tokio::net::TcpStream::connect(address).await.unwrap());
        if kind == Listener::Kafka {
            // A SASL_SSL listener asks for no certificate. This client does not use TLS.
            let mut plain = tokio::net::TcpStream::connect(address).await.unwrap();
            let api_versions = [0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0, 0];
            plain.write_all(&api_versions).await.unwrap();
        } else if let Ok(mut stream) = secured.connect(HERE, address, Some(&expired)).await {
            assert!(stream.reader.read_u8().await.is_err(), "{kind:?}");
        }
    }
    let mut polls = tokio::time::interval(std::time::Duration::from_millis(10));
    let refused = async {
        loop {
            polls.tick().await;
            let text = std::fs::read_to_string(secured.dir.path().join("audit.log")).unwrap();
            let lines = text.lines().filter(|line| line.contains("login_failed"));
            let lines: Vec<Value> = lines.flat_map(serde_json::from_str).collect();
            if lines.len() >= kinds.len() {
                return lines;
            }
        }
    };
    let mut listeners = Vec::new();
    for line in timeout(LONG, refused).await.unwrap() {
        let is_kafka = line["listener"] == "KAFKA";
        let advice = if is_kafka { "switch TLS on" } else { "renew" };
        assert!(line["reason"].to_string().contains(advice), "{line}");
        listeners.push(line["listener"].as_str().unwrap().to_owned());
    }
    listeners.sort();
    assert_eq!(
        listeners,
        ["ADMIN", "AMQP", "KAFKA", "MANAGEMENT", "REGISTRY"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn one_key_admits_a_large_token_and_a_larger_one_is_audited() {
    let secured = Secured::start_with(1, &[], "millrace.login.bytes.max=20000").await;
    let claims = json!({"sub": "root", "iss": "idp", "aud": "it", "exp": wall_ms() / 1_000 + 600, "groups": "g".repeat(13_000)});
    secured
        .amqp_with(0, "", &secured.issuer.sign(&claims))
        .await;

    // The broker may close the connection while the client still writes.
    let _asking = secured.kafka_asking(0, "root", &"p".repeat(20_000)).await;
    let mut polls = tokio::time::interval(std::time::Duration::from_millis(10));
    let audit = || std::fs::read_to_string(secured.dir.path().join("audit.log")).unwrap();
    let audited = async {
        while !audit().contains("raise millrace.login.bytes.max") {
            polls.tick().await;
        }
    };
    timeout(LONG, audited).await.unwrap();
}
