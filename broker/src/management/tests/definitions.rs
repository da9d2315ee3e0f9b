use reqwest::Method;
use serde_json::{Value, json};

use super::Fixture;

const OF_RABBITMQ: &str = include_str!("../testdata/rabbitmq-3.10.json");

#[tokio::test]
async fn the_definitions_of_a_rabbitmq_are_taken_over_and_come_out_again() {
    let fixture = Fixture::new().await;
    let given: Value = serde_json::from_str(OF_RABBITMQ).unwrap();
    for _ in 0..2 {
        let imported = fixture
            .ask(Method::POST, "/definitions", given.clone())
            .await;
        assert_eq!(imported, (204, Value::Null));
    }
    let found = fixture.get("/definitions").await;
    for kind in [
        "queues",
        "exchanges",
        "bindings",
        "policies",
        "topic_permissions",
    ] {
        let sorted = |value: &Value| {
            let items = value[kind].as_array().unwrap().iter();
            let mut items: Vec<String> = items.map(ToString::to_string).collect();
            items.sort();
            items
        };
        assert_eq!(sorted(&found), sorted(&given), "{kind}");
    }
    for kind in ["users", "permissions", "parameters", "global_parameters"] {
        for item in given[kind].as_array().unwrap() {
            assert!(
                found[kind].as_array().unwrap().contains(item),
                "{item} in {found}"
            );
        }
    }
    let bound = fixture.get("/operator-policies/shop/bound").await;
    assert_eq!(bound["definition"], json!({ "max-length": 100_000 }));
    let login = fixture.ask_as("orders:secret", Method::GET, "/whoami", Value::Null);
    assert_eq!(login.await.0, 200);
}

#[tokio::test]
async fn what_is_not_known_here_is_left_out_and_told() {
    let fixture = Fixture::new().await;
    let given = json!({
        "exchanges": [
            { "name": "odd", "vhost": "/", "type": "x-odd", "durable": true, "auto_delete": false, "arguments": {} },
            { "name": "x", "vhost": "/", "type": "fanout", "durable": true, "auto_delete": false, "arguments": {} },
        ],
        "queues": [{ "name": "q", "vhost": "nope", "durable": true, "auto_delete": false, "arguments": {} }],
        "parameters": [{ "name": "s", "vhost": "/", "component": "shovel", "value": { "src-queue": "q" } }],
        "odd": [{}],
    });
    let (status, told) = fixture.ask(Method::POST, "/definitions", given).await;
    let moves_nothing = "a shovel would move nothing here; run a shovel on a RabbitMQ, with this cluster at its other end";
    let skipped = json!([
        { "kind": "parameters", "name": "s", "vhost": "/", "reason": moves_nothing },
        { "kind": "exchanges", "name": "odd", "vhost": "/", "reason": "unknown exchange type 'x-odd'" },
        { "kind": "queues", "name": "q", "vhost": "nope", "reason": ["no_such_vhost", "nope"] },
    ]);
    assert_eq!((status, &told["skipped"]), (200, &skipped));
    assert_eq!(fixture.get("/exchanges/%2F/x").await["type"], "fanout");
    fixture
        .check(
            "POST /definitions",
            json!({ "queues": 3 }),
            "400 queues is not a list",
        )
        .await;
}

#[tokio::test]
async fn a_queue_that_is_older_than_the_default_type_stays_classic() {
    let fixture = Fixture::new().await;
    let put = async |path: &str, body: Value| {
        let (status, said) = fixture.ask(Method::PUT, path, body).await;
        assert!(matches!(status, 201 | 204), "{path}: {status} {said}");
    };
    put("/queues/%2F/old", json!({ "durable": true })).await;
    let misspelt = json!({ "default_queue_type": "qourum" });
    assert_eq!(
        fixture.ask(Method::PUT, "/vhosts/%2F", misspelt).await.0,
        400
    );
    put("/vhosts/%2F", json!({ "default_queue_type": "quorum" })).await;
    for (path, kind) in [
        ("/queues/%2F/old", "classic"),
        ("/queues/%2F/new", "quorum"),
    ] {
        put(path, json!({ "durable": true })).await;
        assert_eq!(fixture.get(path).await["type"], kind);
    }
    let exported = fixture.get("/definitions").await;
    let queues = exported["queues"].as_array().unwrap().iter();
    let types: Vec<_> = queues.map(|of| &of["arguments"]["x-queue-type"]).collect();
    assert_eq!(types, ["quorum", "classic"]);
}
