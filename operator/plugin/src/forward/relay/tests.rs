use std::future::{pending, ready};

use tokio::io::{AsyncReadExt, duplex};

use super::*;

#[tokio::test]
async fn the_last_words_of_a_closed_broker_reach_a_client_that_still_writes() {
    let ((mut client, near), (far, mut broker)) = (duplex(2), duplex(64));
    broker.write_all(b"access refused").await.unwrap();
    drop(broker);
    client.write_all(b"hi").await.unwrap();
    let mut received = String::new();
    let (relayed, read) = tokio::join!(unchanged(near, far), client.read_to_string(&mut received));
    relayed.and(read).unwrap();
    assert_eq!(received, "access refused");
}

#[tokio::test(start_paused = true)]
async fn a_silent_broker_does_not_keep_a_closed_connection() {
    both_ways(ready(Ok(())), pending()).await.unwrap();
}

#[tokio::test]
async fn a_tls_alert_is_an_error_and_a_disconnect_is_none() {
    use io::ErrorKind::{ConnectionReset, InvalidData, UnexpectedEof};
    for (kind, is_error) in [
        (InvalidData, true),
        (ConnectionReset, false),
        (UnexpectedEof, false),
    ] {
        let ended = both_ways(pending(), ready(Err(kind.into()))).await;
        assert_eq!(ended.is_err(), is_error, "{kind}");
    }
}
