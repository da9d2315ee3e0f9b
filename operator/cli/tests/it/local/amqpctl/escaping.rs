//! Text that a client chose reaches neither a terminal nor a log as control characters.

use reqwest::Method;
use serde_json::{Value, json};

use super::{Broker, answer, one_sentence, refused};

/// Clears the screen in both forms of the escape sequence, and begins a line of its own.
const TEXT: &str = "a\x1b[2J\u{9b}2J\r\nforged\tb";
const ESCAPED: &str = r"a\u001b[2J\u009b2J\r\nforged\tb";

#[track_caller]
fn is_escaped(printed: &str) {
    assert!(printed.contains(ESCAPED), "{printed:?}");
    assert!(!printed.contains(['\x1b', '\u{9b}', '\r']), "{printed:?}");
}

async fn send(broker: &Broker, method: Method, path: &str, body: Value) {
    let (status, said) = answer(broker.request(method, path).json(&body)).await;
    assert!(status < 300, "{path}: {status} {said}");
}

#[tokio::test]
async fn tables_show_control_characters_as_text() {
    let broker = Broker::start();
    let arguments =
        json!({ "x-queue-type": "quorum", "x-group-key": "customer", "x-max-parked": 10 });
    let queue = json!({ "durable": true, "arguments": arguments });
    send(&broker, Method::PUT, "/queues/%2F/orders", queue).await;
    let message = json!({
        "routing_key": "orders", "properties": { "headers": { "customer": TEXT } },
        "payload": TEXT, "payload_encoding": "string",
    });
    let publish = "/exchanges/%2F/amq.default/publish";
    send(&broker, Method::POST, publish, message).await;
    let browsed = broker.printed(&["queue", "browse", "orders"]);
    let reject = json!({ "count": 1, "ackmode": "reject_requeue_false", "encoding": "auto" });
    send(&broker, Method::POST, "/queues/%2F/orders/get", reject).await;
    // No answer confirms a reject.
    let parked = (0..1_000)
        .map(|_| broker.printed(&["queue", "parked", "orders"]))
        .find(|table| table.lines().count() > 1);
    is_escaped(&browsed);
    is_escaped(&parked.unwrap());
    let json = broker.printed(&["queue", "parked", "orders", "-o", "json"]);
    is_escaped(&json);
    let json: Value = serde_json::from_str(&json).unwrap();
    assert_eq!(json["longest"][0]["key"], TEXT);
}

#[test]
fn amqpctl_and_error_sentences_show_control_characters_as_text() {
    let broker = Broker::start();
    let added = broker.printed(&["amqpctl", "add_user", TEXT, "secret"]);
    is_escaped(&broker.printed(&["amqpctl", "list_users"]));
    is_escaped(&added);
    is_escaped(&broker.printed(&["amqpctl", "list_users", "--formatter", "json"]));
    let csv = broker.printed(&["amqpctl", "list_users", "--formatter", "csv"]);
    assert!(
        csv.contains("\"a\\u001b[2J\\u009b2J\\r\nforged\tb\""),
        "{csv:?}"
    );
    let text = refused(&mut broker.verb(&["amqpctl", "add_user", TEXT, "secret"]));
    one_sentence(&text);
    is_escaped(&text);
}

#[tokio::test]
async fn a_refused_login_is_one_line_of_the_log() {
    let broker = Broker::start();
    let login = broker.request_as(TEXT, "wrong", Method::GET, "/whoami");
    assert_eq!(answer(login).await.0, 401);
    is_escaped(&broker.log());
}
