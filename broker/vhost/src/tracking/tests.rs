use std::net::SocketAddr;

use machine::value::Value;

use super::*;

#[tokio::test]
async fn one_connection_that_cannot_be_read_hides_no_others() {
    let tracking = Tracking::start(Mesh::alone(BrokerId(0)));
    let address = SocketAddr::from(([127, 0, 0, 1], 5672));
    // JSON has no word for the second.
    let opened = [1.0, f64::NAN, 3.0].map(|version| {
        let mut tracked = tracking.enter(Connection {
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
            client_properties: [("version".to_owned(), Value::Float(version))].into(),
            channel_max: 0,
            frame_max: 0,
            heartbeat_s: 0,
            connected_at_ms: 0,
            activity: None,
        });
        // Nobody says what it is at.
        tracked.controls.close();
        tracked
    });
    let listed = tracking.list().await.into_iter();
    let numbers: Vec<u64> = listed.map(|connection| connection.number).collect();
    assert_eq!(numbers, [1, 3]);
    drop(opened);
}
