#![allow(clippy::unwrap_used)]

use std::time::Duration;

use machine::metadata::command::Command;
use machine::value::Value;
use tokio::time::timeout;

use crate::testing::{Broker, message};

#[tokio::test(flavor = "multi_thread")]
async fn a_setting_that_does_not_fit_a_queue_leaves_it_the_others() {
    let broker = Broker::new();
    let text = |text: &str| Value::String(text.to_owned());
    let odd = [
        ("overflow", text("reject-publish-dlx")),
        ("dead-letter-routing-key", text("letters")),
        ("delayed-retry-min", Value::Int(0)),
    ];
    for setting in odd {
        broker.set_policy("", std::slice::from_ref(&setting)).await;
        for quorum in [false, true] {
            let name = format!("{} {quorum}", setting.0);
            let limit = [("x-max-length", Value::Int(1))];
            let queue = if quorum {
                broker.declare_quorum(&name, &limit).await
            } else {
                broker.declare(&name, true, &limit).await
            };
            let mut client = broker.client();
            for body in ["1", "2"] {
                client.put(&queue, message(body)).await;
            }
            let stats = client.session.stats(&queue).await.unwrap();
            assert_eq!(stats.ready, 1, "{name}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_override_raises_the_limit_of_a_live_queue() {
    let broker = Broker::new();
    let full = [
        ("x-max-length", Value::Int(1)),
        ("x-overflow", Value::String("reject-publish".to_owned())),
    ];
    let classic = broker.declare("classic", true, &full).await;
    for queue in [classic, broker.declare_quorum("quorum", &full).await] {
        let mut client = broker.client();
        while client.put(&queue, message("m")).await {}
        let command = Command::OverrideQueue {
            vhost: "/".to_owned(),
            name: queue.name.to_string(),
            id: queue.id,
            overrides: [("x-max-length".to_owned(), Value::Int(9))].into(),
        };
        broker.metadata.submit(command).await.unwrap();
        // A shard learns of it by a command of its own.
        let taken = async { while !client.put(&queue, message("m")).await {} };
        timeout(Duration::from_secs(30), taken).await.unwrap();
        while client.put(&queue, message("m")).await {}
        let ready = client.session.stats(&queue).await.unwrap().ready;
        assert!((9..=10).contains(&ready), "{}: {ready}", queue.name);
    }
}
