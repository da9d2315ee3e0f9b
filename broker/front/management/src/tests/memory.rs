use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::timeout;

use super::{Fixture, Method};

#[tokio::test]
async fn messages_are_a_part_of_the_memory_and_the_parts_make_the_whole() {
    const BODY_BYTES: usize = 100_000;
    let fixture = Fixture::new().await;
    fixture.check("PUT /queues/%2F/q", json!({}), "201").await;
    let message = json!({
        "properties": {},
        "routing_key": "q",
        "payload": "x".repeat(BODY_BYTES),
        "payload_encoding": "string",
    });
    let sent = fixture.ask(Method::POST, "/exchanges/%2F/amq.default/publish", message);
    assert_eq!(sent.await.1["routed"], true);
    // A queue counts what it holds once in a turn.
    let counted = timeout(Duration::from_secs(10), async {
        loop {
            let answer = fixture.get("/nodes/millrace-0@localhost/memory").await;
            if answer["memory"]["binary"].as_u64().unwrap() >= BODY_BYTES as u64 {
                break answer;
            }
        }
    });
    let answer = counted.await.expect("the message is counted");
    let memory = answer["memory"].as_object().unwrap();
    let parts: u64 = memory.values().filter_map(Value::as_u64).sum();
    assert_eq!(memory["total"]["rss"], parts);
    let unknown = "GET /nodes/nobody@localhost/memory";
    fixture.check(unknown, Value::Null, "404 Not Found").await;
}
