use amqp_wire::Properties;
use amqp_wire::method::{Method as AmqpMethod, basic, confirm, connection};
use serde_json::json;

use super::{Fixture, Method};

#[tokio::test]
async fn a_threshold_blocks_publishers_until_it_is_moved_back() {
    let fixture = Fixture::new().await;
    let cases = [
        (
            "memory",
            json!({ "of_memory": 0.0009 }),
            json!({ "of_memory": 0.4 }),
        ),
        ("disk", json!({ "bytes": i64::MAX }), json!({ "bytes": 1 })),
    ];
    for (resource, raising, clearing) in cases {
        let request = format!("PUT /alarms/{resource}");
        let mut client = fixture.amqp.client().await;
        client.ask(confirm::Select::default()).await;
        fixture.check(&request, raising, "204").await;
        let reason = loop {
            client
                .publish(basic::Publish::default(), &Properties::default(), b"")
                .await;
            if let AmqpMethod::Connection(connection::Method::Blocked(blocked)) =
                client.hear().await
            {
                break blocked.reason;
            }
        };
        assert_eq!(reason.as_str(), format!("low on {resource}"));
        fixture.check(&request, clearing, "204").await;
        while client.hear().await != (connection::Unblocked {}).into() {}
    }
}

#[tokio::test]
async fn only_administrators_set_thresholds_and_only_such_as_make_sense() {
    let fixture = Fixture::new().await;
    let path = "/alarms/memory";
    for wrong in [
        json!({}),
        json!({ "bytes": -1 }),
        json!({ "of_memory": 1.5 }),
    ] {
        assert_eq!(fixture.ask(Method::PUT, path, wrong).await.0, 400);
    }
    let user = json!({ "password": "p", "tags": "monitoring" });
    fixture.check("PUT /users/m", user, "201").await;
    let asked = fixture.ask_as("m:p", Method::PUT, path, json!({ "bytes": 0 }));
    assert_eq!(asked.await.1["reason"], "Not administrator user");
}
