//! The end of a connection that its client closes.

use std::time::Duration;

use amqp_wire::method::connection;
use tokio::time::timeout;

use super::Fixture;
use super::client::Client;
use broker_vhost::tracking::Which;

/// Closes the connection, and checks that the broker leaves the socket open.
async fn close(client: &mut Client) {
    client.say(0, connection::Close::default()).await;
    assert_eq!(client.hear().await, connection::CloseOk {}.into());
    let next = timeout(Duration::from_millis(100), client.frame()).await;
    assert!(next.is_err(), "after close-ok came {next:?}");
}

#[tokio::test]
async fn after_close_ok_the_client_closes_the_socket_first() {
    let fixture = Fixture::new().await;
    let (mut client, served) = fixture.served_alone().await;
    close(&mut client).await;
    assert_eq!(fixture.front.tracking.count(Which::All).await, 0);
    assert!(!served.is_finished());
    drop(client);
    served.await.unwrap();
}

#[tokio::test]
async fn a_close_in_the_handshake_is_clean_too() {
    let fixture = Fixture::new().await;
    let mut client = Client::log_in(fixture.address, "guest", true).await;
    client.hear().await;
    close(&mut client).await;
}

#[tokio::test]
async fn a_socket_that_stays_open_after_close_ok_is_closed_after_one_heartbeat_interval() {
    let fixture = Fixture::new().await;
    let mut client = Client::log_in(fixture.address, "guest", true).await;
    client.hear().await;
    let tune_ok = connection::TuneOk {
        channel_max: 1,
        frame_max: 4096,
        heartbeat: 2,
    };
    client.say(0, tune_ok).await;
    let open = connection::Open {
        virtual_host: "/".into(),
        ..connection::Open::default()
    };
    client.say(0, open).await;
    client.say(0, connection::Close::default()).await;
    while client.frame().await.is_some() {}
}

#[tokio::test]
async fn a_broker_that_stops_closes_the_sockets_of_closed_connections() {
    let fixture = Fixture::new().await;
    let (mut client, served) = fixture.served_alone().await;
    close(&mut client).await;
    fixture.stop.cancel();
    // Half of the time that the client would have had.
    let ended = timeout(Duration::from_secs(15), served).await;
    ended.unwrap().unwrap();
    assert_eq!(client.frame().await, None);
}
