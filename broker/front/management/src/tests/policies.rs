use serde_json::{Value, json};

use super::Fixture;

#[tokio::test]
async fn a_policy_is_set_shown_on_its_queues_and_cleared() {
    let fixture = Fixture::new().await;
    let limit = json!({ "pattern": "^q", "definition": { "max-length": 5 }, "priority": 1, "apply-to": "queues" });
    fixture
        .check("PUT /policies/%2F/p", limit.clone(), "201")
        .await;
    fixture.check("PUT /policies/%2F/p", limit, "204").await;
    let shown = json!({
        "vhost": "/", "name": "p", "pattern": "^q", "apply-to": "queues", "definition": { "max-length": 5 }, "priority": 1,
    });
    assert_eq!(fixture.get("/policies").await, json!([shown]));
    assert_eq!(fixture.get("/operator-policies/%2F").await, json!([]));
    fixture.check("PUT /queues/%2F/q1", json!({}), "201").await;
    let queue = fixture.get("/queues/%2F/q1").await;
    assert_eq!(
        queue["effective_policy_definition"],
        json!({ "max-length": 5 })
    );
    assert_eq!(
        (&queue["policy"], &queue["operator_policy"]),
        (&json!("p"), &Value::Null)
    );
    fixture
        .check("DELETE /policies/%2F/p", Value::Null, "204")
        .await;
    fixture
        .check("DELETE /policies/%2F/p", Value::Null, "404 Not Found")
        .await;
}

#[tokio::test]
async fn the_effective_definition_has_the_stricter_of_both_policies() {
    let fixture = Fixture::new().await;
    let user = json!({ "max-length": 5, "message-ttl": 9000, "dead-letter-exchange": "x" });
    let operator = json!({ "max-length": 7, "message-ttl": 1000, "expires": 60000 });
    for (put, definition) in [
        ("PUT /policies/%2F/p", user),
        ("PUT /operator-policies/%2F/o", operator),
    ] {
        let policy = json!({ "pattern": "^q", "definition": definition, "apply-to": "queues" });
        fixture.check(put, policy, "201").await;
    }
    fixture.check("PUT /queues/%2F/q", json!({}), "201").await;
    assert_eq!(
        fixture.get("/queues/%2F/q").await["effective_policy_definition"],
        json!({ "max-length": 5, "message-ttl": 1000, "expires": 60000, "dead-letter-exchange": "x" })
    );
}

#[tokio::test]
async fn a_policy_that_cannot_hold_is_refused() {
    let fixture = Fixture::new().await;
    let p = "PUT /policies/%2F/p";
    fixture
        .check(
            p,
            json!({ "pattern": "a" }),
            "400 [{key_missing,definition}]",
        )
        .await;
    for (body, expected) in [
        (
            json!({ "pattern": "a", "definition": {} }),
            "no policy provided",
        ),
        (
            json!({ "pattern": "a", "definition": { "max-length": 1 }, "apply-to": "x" }),
            "apply-to 'x' unrecognised; should be one of all, queues, classic_queues, quorum_queues, streams, exchanges",
        ),
        (
            json!({ "pattern": "a", "definition": { "max-length": 1 }, "priority": "a" }),
            "priority should be a number, actually was \"a\"",
        ),
    ] {
        let expected = format!("400 Validation failed\n\n{expected}\n");
        fixture.check(p, body, &expected).await;
    }
    let foreign = json!({ "pattern": "a", "definition": { "dead-letter-exchange": "x" } });
    let expected = "400 Validation failed\n\n'dead-letter-exchange' is not a setting that an operator policy can have\n";
    fixture
        .check("PUT /operator-policies/%2F/o", foreign, expected)
        .await;
}

/// The requests with which an endpoint of NServiceBus starts.
#[tokio::test]
async fn a_framework_finds_streams_and_lifts_the_delivery_limit() {
    let fixture = Fixture::new().await;
    let flags = fixture.get("/feature-flags").await;
    let is_on = |flag: &Value| flag["name"] == "stream_queue" && flag["state"] == "enabled";
    assert!(flags.as_array().unwrap().iter().any(is_on));
    let quorum = json!({ "durable": true, "arguments": { "x-queue-type": "quorum" } });
    fixture.check("PUT /queues/%2F/q", quorum, "201").await;
    assert_eq!(fixture.get("/queues/%2F/q").await["delivery_limit"], 20);
    let lifted = json!({ "pattern": "q", "definition": { "delivery-limit": -1 }, "apply-to": "quorum_queues" });
    fixture.check("PUT /policies/%2F/p", lifted, "201").await;
    let queue = fixture.get("/queues/%2F/q").await;
    assert_eq!(queue["delivery_limit"], "unlimited");
}
