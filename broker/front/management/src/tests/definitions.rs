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
        "odd": [{}],
    });
    let (status, told) = fixture.ask(Method::POST, "/definitions", given).await;
    let skipped = json!([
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

#[tokio::test]
async fn a_policy_loses_only_the_keys_that_cannot_be_used() {
    let fixture = Fixture::new().await;
    let policy = |name, pattern, priority, definition: Value| json!({ "vhost": "/", "name": name, "pattern": pattern, "priority": priority, "definition": definition });
    let mirrored = json!({
        "ha-mode": "nodes", "ha-params": ["rabbit@a"], "ha-sync-batch-size": 5, "ha-promote-on-failure": "always",
        "ha-promote-on-shutdown": "always", "max-length": 7,
    });
    let mixed = json!({ "dedup-cache": "all", "expires": 0, "message-ttl": 9 });
    let bound = json!({ "pattern": "^m", "definition": { "ha-mode": "all", "max-length": 3 } });
    let given = json!({
        "policies": [
            policy("mirrored", "", 0, mirrored.clone()),
            policy("mixed", "^m", 1, mixed),
            policy("federated", "^f", 1, json!({ "federation-upstream": "eu", "federation-upstream-set": "all" })),
        ],
        "parameters": [{ "vhost": "/", "component": "operator_policy", "name": "bound", "value": bound }],
        "queues": (["f", "m", "q"].map(|name| json!({ "vhost": "/", "name": name, "durable": true }))),
    });
    let (_, told) = fixture.ask(Method::POST, "/definitions", given).await;
    let skipped = told["skipped"].as_array().unwrap().iter();
    let lost: Vec<_> = skipped.map(|of| json!([of["name"], of["key"]])).collect();
    let expected = json!([
        ["bound", "ha-mode"],
        ["mixed", "dedup-cache"],
        ["mixed", "expires"],
        ["federated", "federation-upstream-set"],
    ]);
    assert_eq!((json!(lost), &told["imported"]), (expected, &json!(7)));
    for (queue, expected) in [
        ("f", json!({ "federation-upstream": "eu" })),
        ("m", json!({ "message-ttl": 9, "max-length": 3 })),
        ("q", mirrored),
    ] {
        let queue = fixture.get(&format!("/queues/%2F/{queue}")).await;
        assert_eq!(queue["effective_policy_definition"], expected, "{queue}");
    }
    let exported = fixture.get("/definitions").await;
    fixture.check("POST /definitions", exported, "204").await;
}

#[tokio::test]
async fn a_user_logs_in_or_the_import_says_why_not() {
    let fixture = Fixture::new().await;
    let user = |name, algorithm: Option<&str>| json!({ "name": name, "password_hash": "AQIDBAA9mbR4hJU+NcLEn/+xnLw=", "hashing_algorithm": algorithm, "tags": "management" });
    let users = [
        user("old", None),
        user("unknown", Some("rabbit_password_hashing_bcrypt")),
        user("mislabelled", Some("rabbit_password_hashing_sha256")),
    ];
    let given = json!({ "users": users });
    let (_, told) = fixture.ask(Method::POST, "/definitions", given).await;
    let skipped = told["skipped"].as_array().unwrap().iter();
    let names: Vec<_> = skipped.map(|of| &of["name"]).collect();
    assert_eq!(names, ["unknown", "mislabelled"]);
    for (login, status) in [("old:example", 200), ("unknown:example", 401)] {
        let login = fixture.ask_as(login, Method::GET, "/whoami", Value::Null);
        assert_eq!(login.await.0, status);
    }
}

#[tokio::test]
async fn permissions_may_look_around() {
    let fixture = Fixture::new().await;
    let given = json!({
        "users": [{ "name": "a-b", "password": "p", "tags": "management" }],
        "permissions": [{ "user": "a-b", "vhost": "/", "configure": "^(?!admin)", "write": ".*", "read": "" }],
        "topic_permissions": [{ "user": "a-b", "vhost": "/", "exchange": "amq.topic", "write": "^(?!{username})", "read": "" }],
    });
    fixture.check("POST /definitions", given, "204").await;
    for (path, status) in [("/queues/%2F/orders", 201), ("/queues/%2F/admin", 401)] {
        let put = fixture.ask_as("a-b:p", Method::PUT, path, json!({}));
        assert_eq!(put.await.0, status, "{path}");
    }
    for (key, allowed) in [("c", true), ("a-b", false)] {
        let message = json!({ "routing_key": key, "properties": {}, "payload": "", "payload_encoding": "string" });
        let path = "/exchanges/%2F/amq.topic/publish";
        let (status, said) = fixture.ask_as("a-b:p", Method::POST, path, message).await;
        assert_eq!(status == 200, allowed, "{key}: {said}");
    }
}

#[tokio::test]
async fn numbers_of_a_policy_may_be_written_as_templates_write_them() {
    let fixture = Fixture::new().await;
    let definition = json!({ "max-length": "1000", "message-ttl": 6e4, "expires": 1.5, "dead-letter-exchange": "7" });
    let policy = json!({ "vhost": "/", "name": "p", "pattern": "", "priority": 1.0, "definition": definition });
    let given = json!({ "policies": [policy] });
    let (_, told) = fixture.ask(Method::POST, "/definitions", given).await;
    assert_eq!(told["skipped"][0]["key"], "expires");
    assert_eq!(
        fixture.get("/policies/%2F/p").await["definition"],
        json!({ "max-length": 1000, "message-ttl": 60000, "dead-letter-exchange": "7" })
    );
}
