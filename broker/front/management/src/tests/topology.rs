//! Queues, exchanges and bindings: statuses and texts are those of RabbitMQ.

use serde_json::{Value, json};

use super::Fixture;

#[tokio::test]
async fn queues_are_declared_compared_and_deleted() {
    let fixture = Fixture::new().await;
    let limited = json!({ "durable": true, "arguments": { "x-max-length": 10 } });
    let q = "PUT /queues/%2F/q";
    fixture.check(q, limited.clone(), "201").await;
    fixture.check(q, limited, "204").await;
    let inequivalent = "400 inequivalent arg 'durable' for queue 'q' in vhost '/': received 'false' but current is 'true'";
    fixture
        .check(q, json!({ "durable": false }), inequivalent)
        .await;
    fixture.check(q, json!([]), "400 not_json").await;
    let as_text = json!({ "durable": "true", "auto_delete": "false", "arguments": { "x-queue-type": "quorum" } });
    fixture
        .check("PUT /queues/%2F/quorum", as_text, "201")
        .await;
    fixture
        .check("PUT /queues/nope/q", json!({}), "404 Not Found")
        .await;
    let reserved = "401 ACCESS_REFUSED - queue name 'amq.x' contains reserved prefix 'amq.*'";
    fixture
        .check("PUT /queues/%2F/amq.x", json!({}), reserved)
        .await;

    let shown = fixture.get("/queues/%2F/q").await;
    assert_eq!(shown["arguments"], json!({ "x-max-length": 10 }));
    assert_eq!(
        (&shown["messages"], &shown["type"]),
        (&json!(0), &json!("classic"))
    );
    let quorum = fixture.get("/queues/%2F/quorum").await;
    assert_eq!(
        quorum["members"],
        json!(["millrace-0@localhost"]),
        "{quorum}"
    );

    fixture
        .check("DELETE /queues/%2F/q", Value::Null, "204")
        .await;
    fixture
        .check("DELETE /queues/%2F/q", Value::Null, "404 Not Found")
        .await;
    fixture
        .check("GET /queues/%2F/q", Value::Null, "404 Not Found")
        .await;
}

#[tokio::test]
async fn arguments_nest_no_deeper_than_in_amqp() {
    let fixture = Fixture::new().await;
    let nested = |levels| (1..levels).fold(json!({}), |inner, _| json!({ "a": inner }));
    for (levels, expected) in [(110, "201"), (111, r#"400 ["not_a_table","arguments"]"#)] {
        let queue = json!({ "arguments": nested(levels) });
        fixture.check("PUT /queues/%2F/q", queue, expected).await;
    }
}

#[tokio::test]
async fn the_list_of_a_virtual_host_is_its_part_of_the_whole() {
    let fixture = Fixture::new().await;
    for vhost in ["one", "two"] {
        for (path, body) in [
            ("/vhosts/V", json!({})),
            ("/queues/V/q", json!({})),
            ("/exchanges/V/x", json!({})),
            (
                "/policies/V/p",
                json!({ "pattern": "", "definition": { "max-length": 1 } }),
            ),
            (
                "/permissions/V/guest",
                json!({ "configure": ".*", "write": ".*", "read": ".*" }),
            ),
            (
                "/topic-permissions/V/guest",
                json!({ "exchange": "x", "write": "", "read": "" }),
            ),
            ("/parameters/c/V/n", json!({ "value": 1 })),
        ] {
            let put = format!("PUT {}", path.replace('V', vhost));
            fixture.check(&put, body, "201").await;
        }
        let limit = format!("PUT /vhost-limits/{vhost}/max-queues");
        fixture.check(&limit, json!({ "value": 9 }), "204").await;
    }
    for (whole, part) in [
        ("/queues", "/queues/V"),
        ("/exchanges", "/exchanges/V"),
        ("/bindings", "/bindings/V"),
        ("/policies", "/policies/V"),
        ("/permissions", "/vhosts/V/permissions"),
        ("/topic-permissions", "/vhosts/V/topic-permissions"),
        ("/parameters/c", "/parameters/c/V"),
        ("/vhost-limits", "/vhost-limits/V"),
    ] {
        let mut all = fixture.get(whole).await;
        let all = all.as_array_mut().unwrap();
        let total = all.len();
        all.retain(|item| item["vhost"] == "one");
        assert!(!all.is_empty() && all.len() < total, "{whole}");
        let own = fixture.get(&part.replace('V', "one")).await;
        assert_eq!(own.as_array(), Some(&*all), "{whole}");
        let absent = format!("GET {}", part.replace('V', "absent"));
        fixture.check(&absent, Value::Null, "404 Not Found").await;
    }
}

#[tokio::test]
async fn a_scaler_reads_messages_and_rates_from_a_page() {
    let fixture = Fixture::new().await;
    for queue in ["orders", "other"] {
        fixture
            .check(&format!("PUT /queues/%2F/{queue}"), json!({}), "201")
            .await;
    }
    let message = json!({ "properties": {}, "routing_key": "orders", "payload": "x", "payload_encoding": "string" });
    for _ in 0..10 {
        let publish = "POST /exchanges/%2F/amq.default/publish";
        fixture.check(publish, message.clone(), "200").await;
    }
    let page = "/queues/%2F?page=1&use_regex=true&pagination=false&name=%5Eord&page_size=100";
    let page = fixture.get(page).await;
    assert_eq!(
        (&page["page_count"], &page["item_count"]),
        (&json!(1), &json!(1))
    );
    let orders = &page["items"][0];
    assert_eq!(
        (&orders["messages"], &orders["messages_unacknowledged"]),
        (&json!(10), &json!(0))
    );
    let rate = orders["message_stats"]["publish_details"]["rate"].as_f64();
    assert!(rate.is_some_and(|rate| rate > 1.0), "{orders}");
}

#[tokio::test]
async fn messages_that_wait_for_their_time_are_counted() {
    let fixture = Fixture::new().await;
    let delayed =
        json!({ "type": "x-delayed-message", "arguments": { "x-delayed-type": "fanout" } });
    fixture
        .check("PUT /exchanges/%2F/later", delayed, "201")
        .await;
    fixture.check("PUT /queues/%2F/q", json!({}), "201").await;
    let bind = "POST /bindings/%2F/e/later/q/q";
    fixture.check(bind, json!({}), "201").await;
    let message = json!({
        "properties": { "headers": { "x-delay": 3_600_000 } },
        "routing_key": "", "payload": "x", "payload_encoding": "string",
    });
    let publish = "POST /exchanges/%2F/later/publish";
    fixture.check(publish, message, "200").await;
    let queue = fixture.get("/queues/%2F/q").await;
    let counts = ["messages", "messages_ready", "messages_delayed"];
    assert_eq!(
        counts.map(|count| queue[count].as_u64()),
        [1, 0, 1].map(Some)
    );
}

#[tokio::test]
async fn bindings_have_a_place_and_can_be_taken_away_by_it() {
    let fixture = Fixture::new().await;
    let topic = json!({ "type": "topic", "durable": true });
    fixture.check("PUT /exchanges/%2F/x", topic, "201").await;
    fixture.check("PUT /queues/%2F/q", json!({}), "201").await;
    let between = "/bindings/%2F/e/x/q/q";
    let bind = format!("POST {between}");
    fixture
        .check(&bind, json!({ "routing_key": "a.*" }), "201")
        .await;
    fixture
        .check(
            &bind,
            json!({ "routing_key": "a.*", "arguments": { "n": 1 } }),
            "201",
        )
        .await;
    fixture.check(&bind, json!({}), "201").await;
    let missing = "404 no queue 'nope' in vhost '/'";
    fixture
        .check("POST /bindings/%2F/e/x/q/nope", json!({}), missing)
        .await;

    let bindings = fixture.get(between).await;
    let bindings = bindings.as_array().unwrap();
    assert_eq!(bindings.len(), 3);
    let plain = json!({
        "source": "x", "vhost": "/", "destination": "q", "destination_type": "queue",
        "routing_key": "a.*", "arguments": {}, "properties_key": "a.%2A",
    });
    assert_eq!(bindings[0], plain);
    assert_eq!(fixture.get(&format!("{between}/a.%252A")).await, plain);
    for binding in bindings {
        let key = binding["properties_key"]
            .as_str()
            .unwrap()
            .replace('%', "%25");
        let unbind = format!("DELETE {between}/{key}");
        fixture.check(&unbind, Value::Null, "204").await;
        fixture.check(&unbind, Value::Null, "404 Not Found").await;
    }
    let implicit = fixture.get("/queues/%2F/q/bindings").await;
    assert_eq!(
        (&implicit[0]["source"], &implicit[1]),
        (&json!(""), &Value::Null)
    );
    fixture
        .check("DELETE /exchanges/%2F/x", Value::Null, "204")
        .await;
    let system =
        "401 ACCESS_REFUSED - deletion of system exchange 'amq.direct' in vhost '/' not allowed";
    fixture
        .check("DELETE /exchanges/%2F/amq.direct", Value::Null, system)
        .await;
}

#[tokio::test]
async fn a_queue_is_listed_with_its_depth_as_soon_as_it_is_declared() {
    let fixture = Fixture::new().await;
    for number in 0..20 {
        let request = format!("PUT /queues/%2F/q{number:02}");
        fixture.check(&request, json!({}), "201").await;
        assert_eq!(fixture.get("/queues").await[number]["messages"], 0);
    }
}
