//! The reconcile's requests, to one mock that stands for the API server and the brokers.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::extract::State;
use axum::http::{Method, StatusCode, Uri};
use axum::{Json, Router};
use k8s_openapi::jiff::Timestamp;
use serde_json::{Value, json};

use super::testing::user;
use super::*;
use crate::pki::Authority;

const OWN: &str = "shop/secrets/app-credentials";

#[derive(Default)]
struct World {
    level: i16,
    user: Option<Value>,
    /// By `NAMESPACE/secrets/NAME`.
    secrets: BTreeMap<String, Value>,
    refuses_secrets: bool,
    /// One line for each request that changes something.
    writes: Vec<String>,
}

type Shared = Arc<Mutex<World>>;

async fn answer(
    State(world): State<Shared>,
    method: Method,
    uri: Uri,
    body: String,
) -> (StatusCode, Json<Value>) {
    let world = &mut *world.lock().unwrap();
    let body: Value = serde_json::from_str(&body).unwrap_or_default();
    let status = |code: u16, reason: &str| {
        let status = json!({ "kind": "Status", "status": "Failure", "code": code, "reason": reason, "message": reason });
        (StatusCode::from_u16(code).unwrap(), Json(status))
    };
    let found = match (
        method.as_str(),
        uri.path().strip_prefix("/api/v1/namespaces/"),
    ) {
        ("GET", Some(path)) => match world.secrets.get(path) {
            Some(secret) => secret.clone(),
            None => return status(404, "NotFound"),
        },
        (_, Some(_)) if world.refuses_secrets => return status(403, "Forbidden"),
        (_, Some(_)) if uri.query().is_some_and(|query| query.contains("dryRun")) => body,
        (_, Some(path)) => {
            assert!(OWN.starts_with(path), "{path}");
            world.writes.push("Secret".to_owned());
            world.secrets.insert(OWN.to_owned(), body.clone());
            body
        }
        ("GET", None) if uri.path().contains("features") => {
            json!({ "level": world.level, "supported": 9 })
        }
        ("GET", None) => match &world.user {
            Some(user) => user.clone(),
            None => {
                return (
                    StatusCode::NOT_FOUND,
                    Json(json!({ "code": "not_found", "message": "" })),
                );
            }
        },
        (_, None) => {
            let (password, tags) = (&body["password"], &body["grants"]["tags"]);
            world.writes.push(format!("user {password} {tags}"));
            let user = json!({ "name": "app", "has_password": password.is_string(), "grants": body["grants"] });
            world.user = Some(user.clone());
            json!({ "outcome": "altered", "object": user })
        }
    };
    (StatusCode::OK, Json(found))
}

struct Mock {
    world: Shared,
    client: kube::Client,
    brokers: Admin,
    cluster: Value,
}

impl Mock {
    /// A cluster in the namespace `kafka` that trusts `shop`.
    async fn start() -> Self {
        let world = Shared::default();
        world.lock().unwrap().level = LEVEL;
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        let router = Router::new().fallback(answer).with_state(world.clone());
        tokio::spawn(async { axum::serve(listener, router).await });
        let spec = json!({ "storage": { "size": "1Gi" }, "trustedNamespaces": ["shop"] });
        Self {
            world,
            client: kube::Config::new(address.parse().unwrap())
                .try_into()
                .unwrap(),
            brokers: Admin::new([address]).unwrap(),
            cluster: json!({ "metadata": { "name": "main", "namespace": "kafka" }, "spec": spec }),
        }
    }

    fn put_secret(&self, namespace: &str, name: &str, entries: &[(&str, &str)]) {
        let data = entries
            .iter()
            .map(|(key, value)| (*key, k8s_openapi::ByteString(value.as_bytes().to_vec())));
        let secret = json!({ "metadata": { "name": name }, "data": BTreeMap::from_iter(data) });
        let path = format!("{namespace}/secrets/{name}");
        self.world.lock().unwrap().secrets.insert(path, secret);
    }

    fn published(&self, key: &str) -> String {
        let secret = serde_json::from_value(self.world.lock().unwrap().secrets[OWN].clone());
        String::from_utf8(secret::value(&secret.unwrap(), key).unwrap()).unwrap()
    }

    /// The reason of `Ready`, and the writes.
    async fn reconcile(&self, user: &User) -> (String, Vec<String>) {
        let around = Surroundings {
            client: &self.client,
            cluster: &Parsed::Valid(serde_json::from_value(self.cluster.clone()).unwrap()),
            brokers: &self.brokers,
            manages: true,
        };
        let mut seen = user.look(&self.brokers).await.unwrap();
        let reason = match user.prepare(&mut seen, around).await.unwrap() {
            Some(summary) => summary.findings().remove(0).reason,
            None => match user
                .apply(&self.brokers, &mut seen, &Facts { brokers: 3 })
                .await
            {
                Ok(_) => user
                    .report(&seen, true)
                    .ready
                    .unwrap_or_else(|cause| cause)
                    .reason
                    .to_owned(),
                Err(error) => error.summary().findings().remove(0).reason,
            },
        };
        (
            reason,
            std::mem::take(&mut self.world.lock().unwrap().writes),
        )
    }

    async fn expect(&self, user: &User, reason: &str, writes: &[&str]) {
        let (actual_reason, actual_writes) = self.reconcile(user).await;
        assert_eq!(actual_reason, reason);
        assert_eq!(actual_writes, writes);
    }
}

fn given(tags: &[&str]) -> User {
    user(json!({ "password": { "secretKeyRef": { "name": "given" } }, "tags": tags }))
}

#[tokio::test]
async fn the_brokers_have_a_password_before_the_secret_shows_it() {
    let (mock, app) = (Mock::start().await, given(&[]));
    mock.put_secret("kafka", "given", &[("password", "of another namespace")]);
    mock.expect(&app, "SecretNotFound", &[]).await;
    mock.put_secret("shop", "given", &[("password", "one\n")]);
    mock.expect(&app, "Declared", &[r#"user "one" []"#, "Secret"])
        .await;
    mock.expect(&app, "Declared", &[r#"user "one" []"#]).await;

    mock.put_secret("shop", "given", &[("password", "two")]);
    mock.world.lock().unwrap().refuses_secrets = true;
    mock.expect(&app, "ApiServerRefused", &[]).await;
    mock.world.lock().unwrap().refuses_secrets = false;
    let rotation = [r#"user "one" []"#, r#"user "two" []"#, "Secret"];
    mock.expect(&app, "Declared", &rotation).await;
    assert_eq!(mock.published("password"), "two");
}

#[tokio::test]
async fn a_right_is_revoked_while_the_source_of_the_password_is_missing() {
    let mock = Mock::start().await;
    mock.put_secret("shop", "given", &[("password", "one")]);
    mock.reconcile(&given(&["administrator"])).await;
    mock.put_secret("shop", "given", &[]);
    mock.expect(&given(&[]), "SecretNotFound", &[r#"user "one" []"#])
        .await;
}

#[tokio::test]
async fn a_rotation_leaves_reported_drift_in_place() {
    let (mock, mut app) = (Mock::start().await, given(&[]));
    mock.put_secret("shop", "given", &[("password", "one")]);
    mock.reconcile(&given(&["monitoring"])).await;
    mock.put_secret("shop", "given", &[("password", "two")]);
    app.spec.drift_policy = Some(DriftPolicy::Report);
    let (_, writes) = mock.reconcile(&app).await;
    assert_eq!(writes[1..], [r#"user "two" ["monitoring"]"#, "Secret"]);
}

#[tokio::test]
async fn nothing_is_written_for_a_user_that_cannot_be_made() {
    let (mut mock, app) = (Mock::start().await, user(json!({})));
    let certified = user(json!({ "authentication": "Certificate" }));
    mock.expect(&certified, "CertificatesNotAccepted", &[])
        .await;
    mock.cluster["spec"]["security"] = json!({});
    mock.expect(&app, "CaNotReady", &[]).await;
    mock.put_secret("shop", "app-credentials", &[("password", "theirs")]);
    mock.expect(&app, "SecretTaken", &[]).await;
    mock.cluster["spec"]["trustedNamespaces"] = json!([]);
    mock.expect(&app, "NamespaceNotTrusted", &[]).await;
    mock.world.lock().unwrap().level = LEVEL - 1;
    mock.expect(&app, "NeedsFeatureLevel", &[]).await;
}

#[tokio::test]
async fn a_certificate_follows_the_ca_and_no_key_of_the_cluster_is_copied() {
    let (mut mock, app) = (
        Mock::start().await,
        user(json!({ "authentication": "Certificate" })),
    );
    mock.cluster["spec"]["security"] = json!({ "clientCertificates": {} });
    for _ in 0..2 {
        let now = Timestamp::now().as_second();
        let authority = Authority::generate("ca", now, Duration::from_secs(1 << 30)).unwrap();
        let ca = authority.identity();
        let pair = [("tls.crt", &*ca.certificate), ("tls.key", ca.key.expose())];
        mock.put_secret("kafka", "main-brokers-ca", &pair);
        mock.put_secret(
            "kafka",
            "main-ca-bundle",
            &[("ca.crt", ca.keystore().expose())],
        );
        mock.expect(&app, "Declared", &["user null []", "Secret"])
            .await;
        mock.expect(&app, "Declared", &["user null []"]).await;
        let issued = crate::pki::Certificate::parse(&mock.published("tls.crt")).unwrap();
        assert!(issued.is_issued_by(authority.certificate()));
        assert_eq!(mock.published("ca.crt"), ca.certificate);
    }
}

#[tokio::test]
async fn addresses_change_only_when_the_pods_serve_them() {
    let (mut mock, app) = (Mock::start().await, user(json!({})));
    mock.reconcile(&app).await;
    mock.cluster["spec"]["security"] = json!({});
    mock.put_secret("kafka", "main-ca-bundle", &[]);
    assert_eq!(mock.reconcile(&app).await.0, "ListenersChanging");
    assert_eq!(mock.published("bootstrap-servers"), "main.kafka.svc:9092");

    let ready = json!({ "type": "Ready", "status": "True", "reason": "R", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z" });
    mock.cluster["status"] = json!({ "conditions": [ready] });
    assert_eq!(mock.reconcile(&app).await.0, "Declared");
    assert_eq!(mock.published("bootstrap-servers"), "main.kafka.svc:9093");
}

#[tokio::test]
async fn a_stalled_user_still_gets_a_new_ca() {
    let mut mock = Mock::start().await;
    mock.cluster["spec"]["security"] = json!({});
    let pem = |body: &str| format!("-----BEGIN CERTIFICATE-----{body}-----END CERTIFICATE-----\n");
    mock.put_secret("kafka", "main-ca-bundle", &[("ca.crt", &pem("A"))]);
    mock.put_secret("shop", "given", &[("password", "one")]);
    mock.reconcile(&given(&[])).await;

    mock.put_secret("shop", "given", &[]);
    mock.put_secret("kafka", "main-ca-bundle", &[("ca.crt", &pem("B"))]);
    mock.reconcile(&given(&[])).await;
    assert_eq!(mock.published("ca.crt"), pem("B"));

    mock.cluster["spec"]["trustedNamespaces"] = json!([]);
    mock.put_secret("kafka", "main-ca-bundle", &[("ca.crt", &pem("C"))]);
    assert_eq!(
        mock.reconcile(&given(&["administrator"])).await.1,
        ["Secret"]
    );
    assert_eq!(mock.published("ca.crt"), pem("C"));
    assert_eq!(mock.published("password"), "one");
}
