//! The schema registry on several brokers.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::future::join_all;
use serde_json::{Value, json};
use tokio::sync::watch;

use crate::cluster::{Cluster, LONG};

#[derive(Clone)]
struct Client {
    http: reqwest::Client,
    address: String,
}

impl Client {
    fn of(cluster: &Cluster, broker: usize) -> Self {
        Self {
            http: api::http::builder(&Default::default())
                .unwrap()
                .no_proxy()
                .build()
                .unwrap(),
            address: cluster.registry(broker),
        }
    }

    /// The body, as a string where it is not JSON. `None` if the broker does not answer.
    async fn try_ask(&self, request: &str, body: Option<&Value>) -> Option<Value> {
        let (method, path) = request.split_once(' ').unwrap();
        let mut request = self.http.request(
            method.parse().unwrap(),
            format!("http://{}{path}", self.address),
        );
        if let Some(body) = body {
            request = request.json(body);
        }
        let response = request.send().await.ok()?;
        let (status, text) = (response.status(), response.text().await.ok()?);
        let body: Value = serde_json::from_str(&text).unwrap_or_else(|_| text.into());
        let code = body["error_code"].as_u64().unwrap_or(200).to_string();
        assert!(code.starts_with(status.as_str()), "{status}: {body}");
        Some(body)
    }

    async fn ask(&self, request: &str, body: Option<&Value>) -> Value {
        self.try_ask(request, body).await.unwrap()
    }
}

/// An object needs only the expected members, and a string that ends in `...` only that beginning.
fn is_like(found: &Value, expected: &Value) -> bool {
    match (found, expected) {
        (Value::Object(_), Value::Object(members)) => members
            .iter()
            .all(|(key, value)| is_like(&found[key], value)),
        (Value::Array(found), Value::Array(items)) => {
            found.len() == items.len() && found.iter().zip(items).all(|(a, b)| is_like(a, b))
        }
        (Value::String(found), Value::String(text)) => text
            .strip_suffix("...")
            .map_or(found == text, |start| found.starts_with(start)),
        _ => found == expected,
    }
}

fn record(name: &str) -> Value {
    json!({"schema": json!({"type": "record", "name": name, "fields": []}).to_string()})
}

/// Each request goes to the next broker, so every answered change must be known to all of them.
#[tokio::test(flavor = "multi_thread")]
async fn the_api_answers_as_its_table_says_also_after_a_restart() {
    let mut cluster = Cluster::start(3).await;
    let mut wrong = Vec::new();
    let lines = include_str!("registry.txt")
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'));
    for (nth, line) in lines.enumerate() {
        let (request, expected) = line.split_once(" => ").unwrap();
        let (request, body) = request
            .split_once(" {")
            .map_or((request, None), |(request, body)| {
                (request, Some(format!("{{{body}")))
            });
        let mut body: Option<Value> = body.map(|body| serde_json::from_str(&body).expect(line));
        // The table has schemas as JSON, for the reader's sake.
        if let Some(schema) = body
            .as_mut()
            .and_then(|body| body.get_mut("schema"))
            .filter(|schema| schema.is_object())
        {
            *schema = schema.to_string().into();
        }
        let found = Client::of(&cluster, nth % 3)
            .ask(request, body.as_ref())
            .await;
        if !is_like(&found, &serde_json::from_str(expected).expect(line)) {
            wrong.push(format!("{line}\n    found {found}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));

    let everything = "GET /schemas?subjectPrefix=:*:&deleted=true";
    let before = Client::of(&cluster, 0).ask(everything, None).await;
    for broker in 0..3 {
        cluster.stop_broker(broker).await;
        cluster.start_broker(broker).await;
        cluster.all_in().await;
        assert_eq!(
            Client::of(&cluster, broker).ask(everything, None).await,
            before
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_register_while_the_controller_is_killed_and_no_id_is_given_twice() {
    let mut cluster = Cluster::start_with_process(3, 0).await;
    cluster.controller_is(0).await;
    let brokers: Vec<Client> = (0..3).map(|broker| Client::of(&cluster, broker)).collect();
    brokers[1]
        .ask("PUT /config", Some(&json!({"compatibility": "NONE"})))
        .await;
    let (count, is_over) = (watch::Sender::new(0), AtomicBool::new(false));
    let register = async |client: usize| {
        let mut given = Vec::new();
        for attempt in 0.. {
            if is_over.load(Ordering::Relaxed) {
                break;
            }
            let name = format!("c{client}_{}", given.len());
            let request = format!("POST /subjects/s{}/versions", client % 4);
            let answer = brokers[(client + attempt) % 3]
                .try_ask(&request, Some(&record(&name)))
                .await
                .unwrap_or_default();
            let Some(id) = answer["id"].as_i64() else {
                assert!(
                    answer.is_null() || answer["error_code"] == 50002,
                    "{answer}"
                );
                continue;
            };
            for other in &brokers[1..] {
                let found = other.ask(&format!("GET /schemas/ids/{id}"), None).await;
                let is_right = found["schema"]
                    .as_str()
                    .is_some_and(|text| text.contains(&format!("\"{name}\"")));
                assert!(
                    is_right || found["error_code"] == 50002,
                    "{id} of {name}: {found}"
                );
            }
            given.push((id, (client % 4, answer["version"].as_i64().unwrap())));
            count.send_modify(|count| *count += 1);
        }
        given
    };
    let killing = async {
        let mut count = count.subscribe();
        count.wait_for(|count| *count >= 100).await.unwrap();
        cluster.kill_broker(0);
        count.wait_for(|count| *count >= 300).await.unwrap();
        is_over.store(true, Ordering::Relaxed);
    };
    let both = async { tokio::join!(join_all((0..32).map(register)), killing) };
    let given = tokio::time::timeout(3 * LONG, both)
        .await
        .unwrap()
        .0
        .concat();
    let by_id: BTreeMap<_, _> = given.iter().copied().collect();
    let by_place: BTreeMap<_, _> = given.iter().map(|(id, place)| (*place, *id)).collect();
    assert_eq!((by_id.len(), by_place.len()), (given.len(), given.len()));
}

#[tokio::test(flavor = "multi_thread")]
async fn two_versions_that_do_not_fit_each_other_are_never_both_accepted() {
    let cluster = Cluster::start(3).await;
    let brokers: Vec<Client> = (0..3).map(|broker| Client::of(&cluster, broker)).collect();
    for round in 0..20 {
        let request = format!("POST /subjects/s{round}/versions");
        let offer = async |(broker, name): (&Client, &str)| {
            broker.ask(&request, Some(&record(name))).await["error_code"].as_u64()
        };
        let mut codes = join_all(brokers.iter().zip(["A", "B", "C"]).map(offer)).await;
        codes.sort();
        assert_eq!(codes, [None, Some(409), Some(409)]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broker_without_a_quorum_serves_what_it_knows_and_calls_no_id_unknown() {
    let mut cluster = Cluster::start_with(3, &[1, 2], &[]).await;
    let client = Client::of(&cluster, 0);
    assert_eq!(
        client
            .ask("POST /subjects/a/versions", Some(&record("A")))
            .await["id"],
        1
    );
    cluster.kill_broker(1);
    cluster.kill_broker(2);
    assert_eq!(
        client.ask("GET /schemas/ids/2", None).await["error_code"],
        50002
    );
    for (request, body) in [
        ("GET /schemas/ids/1", None),
        ("GET /subjects/a/versions/1", None),
        ("POST /subjects/a/versions", Some(record("A"))),
    ] {
        assert_eq!(
            client.ask(request, body.as_ref()).await["id"],
            1,
            "{request}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn input_past_a_limit_is_refused() {
    let limits = [
        "millrace.registry.schema.bytes.max=100",
        "millrace.registry.bytes.max=150",
        "millrace.registry.versions.max=3",
    ];
    let cluster = Cluster::start_with(1, &[], &limits).await;
    let client = Client::of(&cluster, 0);
    for (subject, name, expected) in [
        ("a", "A".repeat(100), "millrace.registry.schema.bytes.max"),
        ("a", "A".repeat(50), ""),
        ("b", "B".repeat(50), "millrace.registry.bytes.max"),
        ("b", "A".repeat(50), ""),
        ("c", "C".to_owned(), ""),
        ("d", "C".to_owned(), "millrace.registry.versions.max"),
    ] {
        let answer = client
            .ask(
                &format!("POST /subjects/{subject}/versions"),
                Some(&record(&name)),
            )
            .await;
        let message = answer["message"].as_str().unwrap_or_default();
        assert!(
            message.ends_with(expected) && message.is_empty() == expected.is_empty(),
            "{answer}"
        );
    }
    let from_a_page = client
        .http
        .post(format!("http://{}/subjects/a", client.address))
        .header("content-type", "text/plain");
    assert_eq!(
        from_a_page
            .body(record("A").to_string())
            .send()
            .await
            .unwrap()
            .status(),
        415
    );
}
