use amqp_wire::method::{Method as AmqpMethod, basic, connection, queue};
use serde_json::{Value, json};

use super::Fixture;

#[tokio::test]
async fn a_connection_is_shown_with_its_channels_and_consumers_and_closed_by_its_name() {
    let fixture = Fixture::new().await;
    let mut client = fixture.amqp.client().await;
    let declare = queue::Declare {
        queue: "q".into(),
        ..queue::Declare::default()
    };
    client.ask(declare).await;
    let qos = basic::Qos {
        prefetch_count: 3,
        ..basic::Qos::default()
    };
    client.ask(qos).await;
    let consume = basic::Consume {
        queue: "q".into(),
        consumer_tag: "tag".into(),
        ..basic::Consume::default()
    };
    client.ask(consume).await;

    let connections = fixture.get("/connections").await;
    let shown = &connections[0];
    assert_eq!(
        (&shown["channels"], &shown["user"]),
        (&json!(1), &json!("guest")),
        "{shown}"
    );
    assert!(shown["recv_oct"].as_u64() > Some(0), "{shown}");
    let consumer = &fixture.get("/consumers/%2F").await[0];
    assert_eq!(
        (&consumer["consumer_tag"], &consumer["prefetch_count"]),
        (&json!("tag"), &json!(3))
    );
    assert_eq!(
        fixture.get("/queues/%2F/q").await["consumer_details"][0],
        *consumer
    );
    let channels = fixture.get("/channels").await;
    assert_eq!(channels[0]["consumer_count"], 1);
    assert_eq!(fixture.get("/vhosts/%2F/channels").await, channels);
    fixture.check("PUT /vhosts/other", json!({}), "201").await;
    assert_eq!(fixture.get("/vhosts/other/channels").await, json!([]));

    let name = shown["name"]
        .as_str()
        .unwrap()
        .replace(' ', "%20")
        .replace('>', "%3E");
    let path = format!("DELETE /connections/{name}");
    fixture.check(&path, Value::Null, "204").await;
    let AmqpMethod::Connection(connection::Method::Close(close)) = client.hear().await else {
        panic!("not closed");
    };
    let told = (close.reply_code, close.reply_text.as_str());
    assert_eq!(
        told,
        (320, "CONNECTION_FORCED - Closed via management plugin")
    );
    fixture
        .check("DELETE /connections/nobody", Value::Null, "404 Not Found")
        .await;
}
