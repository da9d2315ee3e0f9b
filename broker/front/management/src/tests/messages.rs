use amqp_wire::method::basic;
use broker_runtime::clock::wall_ms;
use reqwest::Method;
use serde_json::{Value, json};

use super::Fixture;

fn message(payload: &str, encoding: &str) -> Value {
    let properties =
        json!({ "delivery_mode": 2, "headers": { "h": "v" }, "message_id": "m", "priority": 1 });
    json!({ "properties": properties, "routing_key": "q", "payload": payload, "payload_encoding": encoding })
}

#[tokio::test]
async fn a_message_comes_back_as_it_was_published() {
    let fixture = Fixture::new().await;
    fixture.check("PUT /queues/%2F/q", json!({}), "201").await;
    let publish = "/exchanges/%2F/amq.default/publish";
    for (payload, encoding) in [("hello", "string"), ("//79", "base64")] {
        let message = message(payload, encoding);
        let published = fixture.ask(Method::POST, publish, message).await;
        assert_eq!(published, (200, json!({ "routed": true })));
    }
    let all = json!({ "count": 5, "ackmode": "ack_requeue_true", "encoding": "auto" });
    let (_, got) = fixture
        .ask(Method::POST, "/queues/%2F/q/get", all.clone())
        .await;
    let first = json!({
        "payload_bytes": 5, "redelivered": false, "exchange": "", "routing_key": "q", "message_count": 1,
        "properties": message("", "")["properties"], "payload": "hello", "payload_encoding": "string",
    });
    assert_eq!(got[0], first);
    let second = (&got[1]["payload"], &got[1]["payload_encoding"]);
    assert_eq!(second, (&json!("//79"), &json!("base64")));
    let taken = json!({ "count": "1", "ackmode": "ack_requeue_false", "encoding": "base64", "truncate": 3 });
    let (_, got) = fixture.ask(Method::POST, "/queues/%2F/q/get", taken).await;
    assert_eq!(
        (&got[0]["payload"], &got[0]["redelivered"]),
        (&json!("aGVs"), &json!(true))
    );
    let (_, left) = fixture.ask(Method::POST, "/queues/%2F/q/get", all).await;
    assert_eq!(left.as_array().map(Vec::len), Some(1));
    fixture
        .check("DELETE /queues/%2F/q/contents", Value::Null, "204")
        .await;
    assert_eq!(fixture.get("/queues/%2F/q").await["messages"], 0);
}

#[tokio::test]
async fn what_cannot_be_published_is_told_in_rabbitmqs_words() {
    let fixture = Fixture::new().await;
    let publish = "POST /exchanges/%2F/amq.default/publish";
    let unrouted = fixture.ask(
        Method::POST,
        "/exchanges/%2F/amq.default/publish",
        message("x", "string"),
    );
    assert_eq!(unrouted.await, (200, json!({ "routed": false })));
    fixture
        .check(
            publish,
            message("!!", "base64"),
            r#"400 ["not_base64","!!"]"#,
        )
        .await;
    fixture
        .check(
            publish,
            message("x", "zip"),
            r#"400 ["unsupported_encoding","zip"]"#,
        )
        .await;
    let missing = "400 [{key_missing,properties},{key_missing,payload_encoding}]";
    fixture
        .check(
            publish,
            json!({ "routing_key": "q", "payload": "x" }),
            missing,
        )
        .await;
    let mut claimed = message("x", "string");
    claimed["properties"] = json!({ "user_id": "x" });
    let refused = "400 406 PRECONDITION_FAILED - user_id property set to 'x' but authenticated user was 'guest'";
    fixture.check(publish, claimed, refused).await;
    let nowhere = "400 404 NOT_FOUND - no exchange 'nope' in vhost '/'";
    fixture
        .check(
            "POST /exchanges/%2F/nope/publish",
            message("x", "string"),
            nowhere,
        )
        .await;
    let get = json!({ "count": 1, "ackmode": "ack_requeue_true", "encoding": "auto" });
    let missing = "404 NOT_FOUND - no queue 'nope' in vhost '/'";
    fixture
        .check("POST /queues/%2F/nope/get", get, missing)
        .await;
}

#[tokio::test]
async fn a_queue_tells_how_old_its_oldest_messages_are() {
    let fixture = Fixture::new().await;
    fixture.check("PUT /queues/%2F/q", json!({}), "201").await;
    let ages = async || {
        let shown = fixture.get("/queues/%2F/q").await;
        let listed = fixture.get("/queues").await;
        let queues = listed.as_array().unwrap();
        let listed = queues.iter().find(|queue| queue["name"] == "q").unwrap();
        let ages = |of: &Value| {
            [
                "head_message_timestamp",
                "oldest_ready_seconds",
                "oldest_unacknowledged_seconds",
            ]
            .map(|name| of.get(name).unwrap().as_f64())
        };
        assert_eq!(
            ages(listed).map(|age| age.is_some()),
            ages(&shown).map(|age| age.is_some())
        );
        ages(&shown)
    };
    // A new queue has figures once its host has answered for it.
    fixture.get("/queues/%2F/q").await;
    assert_eq!(ages().await, [None; 3]);
    let before = wall_ms() as f64 / 1_000.0;
    let publish = "/exchanges/%2F/amq.default/publish";
    for payload in ["first", "second"] {
        let message = message(payload, "string");
        fixture.ask(Method::POST, publish, message).await;
    }
    let [head, ready, unacked] = ages().await;
    assert!(head.unwrap() >= before.floor() && ready.unwrap() < 60.0);
    assert_eq!(unacked, None);
    let mut client = fixture.amqp.client().await;
    let get = basic::Get {
        queue: "q".into(),
        ..basic::Get::default()
    };
    client.ask(get).await;
    let [_, ready, unacked] = ages().await;
    assert!(unacked.unwrap() >= ready.unwrap(), "{unacked:?} {ready:?}");
}
