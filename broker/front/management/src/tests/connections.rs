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

#[tokio::test]
async fn every_protocol_is_shown_and_counted() {
    let fixture = Fixture::new().await;
    let _client = fixture.amqp.client().await;
    let front = &fixture.amqp.front;
    let mut device = front.tracking.list().await.remove(0);
    device.protocol = Some("MQTT 5-0".to_owned());
    let mut tracked = front.tracking.enter(device);
    tracked.controls.close();
    front.metrics.mqtt_connections.inc();

    assert_eq!(
        fixture.get("/connections?columns=protocol").await,
        json!([{ "protocol": "AMQP 0-9-1" }, { "protocol": "MQTT 5-0" }])
    );
    let overview = fixture.get("/overview").await;
    assert_eq!(overview["object_totals"]["connections"], 2);
}

#[tokio::test]
async fn a_plugins_listener_is_listed_and_passes_the_health_checks() {
    let fixture = Fixture::new().await;
    let overview = fixture.get("/overview").await;
    let last = overview["listeners"].as_array().unwrap().last().unwrap();
    assert_eq!(
        (&last["protocol"], &last["port"]),
        (&json!("https/web-mqtt"), &json!(15676))
    );
    let plugins = &fixture.get("/nodes").await[0]["enabled_plugins"];
    assert!(
        plugins
            .as_array()
            .unwrap()
            .contains(&json!("rabbitmq_web_mqtt")),
        "{plugins}"
    );
    for (check, expected) in [
        ("port-listener/15676", "200"),
        ("protocol-listener/https%2Fweb-mqtt", "200"),
        ("protocol-listener/management,Web_MQTT+tls", "200"),
        ("protocol-listener/web-mqtt", "503 No active listener"),
        ("protocol-listener/http,mqtts", "503 No active listener"),
    ] {
        let request = format!("GET /health/checks/{check}");
        fixture.check(&request, Value::Null, expected).await;
    }
}
