//! The API over real HTTP, on a front with real queues and metadata in memory.

mod alarms;
mod attempts;
mod connections;
mod definitions;
mod memory;
mod messages;
mod metrics;
mod policies;
mod protection;
mod topology;
mod users;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use broker_amqp::testing::Fixture as Amqp;
use broker_net::Room;
use broker_peer::Mesh;
use model::BrokerId;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use super::{Api, Config, Parts, Survey, body, serve};

struct Fixture {
    amqp: Amqp,
    base: String,
    http: reqwest::Client,
    /// What requests may bring at once.
    bodies: Arc<Room>,
    stop: CancellationToken,
}

impl Fixture {
    async fn new() -> Self {
        let amqp = Amqp::new().await;
        amqp.register(BrokerId(0)).await;
        let parts = Parts {
            mesh: Mesh::alone(BrokerId(0)),
            queues: amqp.front.queues.clone(),
            figures: amqp.figures.clone(),
            connections: amqp.front.metrics.clone(),
            dir: PathBuf::from("/"),
            began: Instant::now(),
        };
        let (plugin, address) = (api::listener::Plugin::WebMqtt, ([127, 0, 0, 1], 15676));
        let listeners = vec![(plugin, true, address.into()).into()];
        let survey = Survey::with_listeners(parts, listeners);
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let base = format!("http://{}/api", listener.local_addr().unwrap());
        let stop = CancellationToken::new();
        let api = Api::new(amqp.front.clone(), survey);
        let bodies = api.bodies.clone();
        tokio::spawn(serve(
            vec![(
                listener,
                broker_auth::Listener::plain(machine::metadata::image::Listener::Management),
            )],
            api,
            Config::default(),
            stop.clone(),
        ));
        let http = api::http::builder(&Default::default())
            .unwrap()
            .no_proxy()
            .build()
            .unwrap();
        Self {
            amqp,
            base,
            http,
            bodies,
            stop,
        }
    }

    /// Asks as `user:password`; status and body, which is `null` when there is none.
    async fn ask_as(&self, login: &str, method: Method, path: &str, body: Value) -> (u16, Value) {
        let (user, password) = login.split_once(':').unwrap();
        let request = self.http.request(method, format!("{}{path}", self.base));
        let request = request.basic_auth(user, Some(password));
        let request = match body {
            Value::Null => request,
            body => request.json(&body),
        };
        let response = request.send().await.unwrap();
        let status = response.status().as_u16();
        let text = response.text().await.unwrap();
        (status, serde_json::from_str(&text).unwrap_or_default())
    }

    async fn ask(&self, method: Method, path: &str, body: Value) -> (u16, Value) {
        self.ask_as("guest:guest", method, path, body).await
    }

    async fn get(&self, path: &str) -> Value {
        let (status, body) = self.ask(Method::GET, path, Value::Null).await;
        assert_eq!(status, 200, "{path}: {body}");
        body
    }

    /// `METHOD /path`, a body, and what comes back: the status, and the reason if there is one.
    async fn check(&self, request: &str, body: Value, expected: &str) {
        let (method, path) = request.split_once(' ').unwrap();
        let method = method.parse().unwrap();
        let (status, answer) = self.ask(method, path, body).await;
        let reason = match answer.get("reason") {
            Some(Value::String(text)) => format!(" {text}"),
            Some(reason) => format!(" {reason}"),
            None => String::new(),
        };
        assert_eq!(format!("{status}{reason}"), expected, "{request}");
    }
}

impl Drop for Fixture {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

#[tokio::test]
async fn a_wrong_login_is_refused_and_a_right_one_is_told_who_it_is() {
    let fixture = Fixture::new().await;
    let refused = fixture.ask_as("guest:wrong", Method::GET, "/whoami", Value::Null);
    let expected = json!({ "error": "not_authorized", "reason": "Login failed" });
    assert_eq!(refused.await, (401, expected));
    let known = json!({ "name": "guest", "tags": ["administrator"], "is_internal_user": true });
    assert_eq!(fixture.get("/whoami").await, known);
}

#[tokio::test]
async fn paths_may_end_in_a_slash() {
    let fixture = Fixture::new().await;
    assert_eq!(fixture.get("/connections/?page=1").await["item_count"], 0);
    fixture
        .check("GET /nonsense", Value::Null, "404 Not Found")
        .await;
    fixture.check("POST /queues", Value::Null, "405").await;
}

#[tokio::test]
async fn bodies_are_bounded_one_by_one_and_together() {
    let fixture = Fixture::new().await;
    let large = json!({ "arguments": { "x": "x".repeat(body::BYTES_MAX) } });
    let refused = fixture.ask(Method::PUT, "/queues/%2F/q", large).await;
    assert_eq!(refused.0, 413, "{}", refused.1);
    // Little to read, and much once it is read.
    let zeros = json!({ "properties": vec![0; body::BYTES_MAX] });
    let publish = "/exchanges/%2F/amq.default/publish";
    let refused = fixture.ask(Method::POST, publish, zeros).await;
    assert_eq!(refused.0, 413, "{}", refused.1);
    // One is let in where there is no room, and this takes its place.
    let (mut all, mut one_more) = (fixture.bodies.claim(), fixture.bodies.claim());
    all.set(body::ROOM_BYTES);
    one_more.admit().await;
    let put = fixture.ask(Method::PUT, "/queues/%2F/q", json!({}));
    tokio::pin!(put);
    let early = timeout(Duration::from_millis(50), &mut put).await;
    assert!(early.is_err(), "{early:?}");
    drop(all);
    assert_eq!(put.await.0, 201);
}

#[tokio::test]
async fn checks_tell_what_listens_and_that_all_is_well() {
    let fixture = Fixture::new().await;
    for check in ["alarms", "local-alarms", "node-is-quorum-critical"] {
        let answer = fixture.get(&format!("/health/checks/{check}")).await;
        assert_eq!(answer["status"], "ok", "{check}");
    }
    let alive = fixture.get("/aliveness-test/%2F").await;
    assert_eq!(alive["status"], "ok");
    let absent = "503 No active listener";
    let path = "GET /health/checks/protocol-listener/mqtt";
    fixture.check(path, Value::Null, absent).await;
    let overview = fixture.get("/overview").await;
    assert_eq!(overview["object_totals"]["queues"], 1, "{overview}");
    assert_eq!(fixture.get("/nodes").await[0]["running"], true);
}
