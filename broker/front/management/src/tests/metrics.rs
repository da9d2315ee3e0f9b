use reqwest::Method;
use serde_json::json;

use super::Fixture;

/// What Prometheus would read, without a login.
async fn scrape(fixture: &Fixture, path: &str) -> String {
    let root = fixture.base.trim_end_matches("/api");
    let response = fixture.http.get(format!("{root}{path}")).send().await;
    let response = response.unwrap();
    let content = response.headers()["content-type"].to_str().unwrap();
    assert!(content.starts_with("text/plain"), "{content}");
    response.text().await.unwrap()
}

#[tokio::test]
async fn dashboards_find_rabbitmqs_names_summed_and_by_queue() {
    let fixture = Fixture::new().await;
    for queue in ["q1", "q\\\"2"] {
        let path = format!("/queues/%2F/{}", queue.replace('\\', "%5C"));
        let made = fixture.ask(Method::PUT, &path, json!({}));
        assert_eq!(made.await.0, 201);
        let message = json!({
            "properties": {},
            "routing_key": queue,
            "payload": "three",
            "payload_encoding": "string",
        });
        let sent = fixture.ask(Method::POST, "/exchanges/%2F/amq.default/publish", message);
        assert_eq!(sent.await.1["routed"], true);
    }
    let summed = scrape(&fixture, "/metrics").await;
    let one_by_one = scrape(&fixture, "/metrics/per-object").await;
    let detailed = "/metrics/detailed?family=queue_coarse_metrics&vhost=/";
    let detailed = scrape(&fixture, detailed).await;
    for (text, line) in [
        (&summed, "rabbitmq_queue_messages_ready 2"),
        (
            &summed,
            "rabbitmq_global_messages_received_total{protocol=\"amqp091\"} 2",
        ),
        (&summed, "# TYPE rabbitmq_queues gauge"),
        (&summed, "rabbitmq_queues 2"),
        (
            &one_by_one,
            r#"rabbitmq_queue_messages{vhost="/",queue="q\\\"2"} 1"#,
        ),
        (
            &detailed,
            r#"rabbitmq_detailed_queue_messages_ready{vhost="/",queue="q1"} 1"#,
        ),
    ] {
        assert!(text.lines().any(|of| of == line), "no {line} in {text}");
    }
    assert!(!detailed.contains("queue_consumers"), "{detailed}");
    let head = r#"rabbitmq_queue_head_message_timestamp{vhost="/",queue="q1"} "#;
    assert!(one_by_one.contains(head) && !summed.contains("head_message"));
    for text in [&summed, &detailed] {
        let mut identities = text
            .lines()
            .filter(|of| of.starts_with("rabbitmq_identity"));
        let labels = ["rabbitmq_node=", "rabbitmq_cluster="];
        let found = identities.next().unwrap();
        assert!(labels.iter().all(|of| found.contains(of)), "{found}");
    }
}

#[tokio::test]
async fn the_shards_that_are_carried_have_rafts_names() {
    let fixture = Fixture::new().await;
    let quorum = json!({ "durable": true, "arguments": { "x-queue-type": "quorum" } });
    fixture.check("PUT /queues/%2F/q", quorum, "201").await;
    // Once it answers, its shard is carried.
    let front = &fixture.amqp.front;
    let queue = front.metadata.image().vhosts["/"].queues["q"].clone();
    front.queues.stats(&queue).await.unwrap();
    let shard = front.queues.progress()[0].shard.0;
    // A group in memory is in its first term for good, and has no log.
    let detailed = "/metrics/detailed?family=ra_metrics";
    for (path, name, value) in [
        ("/metrics/per-object", "raft_term_total", 1),
        ("/metrics/per-object", "raft_commit_index", 0),
        (detailed, "detailed_raft_term", 1),
    ] {
        let line = format!("rabbitmq_{name}{{shard=\"{shard}\"}} {value}");
        let text = scrape(&fixture, path).await;
        assert!(text.lines().any(|of| of == line), "no {line} in {text}");
    }
    let summed = scrape(&fixture, "/metrics").await;
    assert!(
        summed.contains("\nrabbitmq_raft_log_commit_index 0\n"),
        "{summed}"
    );
}
