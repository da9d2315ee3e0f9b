use std::net::SocketAddr;

use machine::value::Value;

use super::*;

fn connection(property: &str, value: Value) -> Connection {
    let address = SocketAddr::from(([127, 0, 0, 1], 5672));
    Connection {
        broker: BrokerId(0),
        number: 0,
        name: String::new(),
        peer: address,
        local: address,
        vhost: "/".to_owned(),
        user: "guest".to_owned(),
        mechanism: "PLAIN".to_owned(),
        protocol: None,
        has_tls: false,
        client_properties: [(property.to_owned(), value)].into(),
        channel_max: 0,
        frame_max: 0,
        heartbeat_s: 0,
        connected_at_ms: 0,
        activity: None,
    }
}

#[tokio::test]
async fn one_connection_that_cannot_be_read_hides_no_others() {
    let tracking = Tracking::start(Mesh::alone(BrokerId(0)));
    // JSON has no word for the second.
    let opened = [1.0, f64::NAN, 3.0].map(|version| {
        let mut tracked = tracking.enter(connection("version", Value::Float(version)));
        // Nobody says what it is at.
        tracked.controls.close();
        tracked
    });
    let listed = tracking.list().await.into_iter();
    let numbers: Vec<u64> = listed.map(|connection| connection.number).collect();
    assert_eq!(numbers, [1, 3]);
    drop(opened);
}

#[tokio::test]
async fn a_connection_is_found_by_the_name_from_its_client_and_listed_with_it() {
    let tracking = Tracking::start(Mesh::alone(BrokerId(0)));
    let _opened = ["connection_name", "product"].map(|property| {
        let mut tracked = tracking.enter(connection(property, Value::String("shop".to_owned())));
        tracked.controls.close();
        tracked
    });
    assert_eq!(tracking.count(Which::Named("shop".to_owned())).await, 1);
    assert_eq!(tracking.count(Which::Named("other".to_owned())).await, 0);
    let listed = tracking.list().await;
    let names = listed
        .iter()
        .map(|listed| listed.client_given_name().map(String::as_str));
    assert_eq!(names.collect::<Vec<_>>(), [Some("shop"), None]);
}
