use kafka_wire::ApiKey;
use tokio::io::duplex;

use super::*;
use crate::forward::rewrite::tests::{naming, request};

fn framed(frames: &[Bytes]) -> Vec<u8> {
    let with_length = |frame: &Bytes| [&(frame.len() as u32).to_be_bytes()[..], frame].concat();
    frames.iter().flat_map(with_length).collect()
}

#[tokio::test]
async fn pipelined_responses_are_matched_with_their_requests() {
    let token = Bytes::from_static(b"\0alice\0secret");
    let requests = framed(&[
        token,
        request(ApiKey::Produce, 11, 0),
        request(ApiKey::Metadata, 12, 0),
        request(ApiKey::Heartbeat, 4, 0),
        request(ApiKey::Fetch, 17, 0),
    ]);
    let responses = |address| {
        framed(&[
            Bytes::new(),
            naming(ApiKey::Metadata, 12, address).unwrap(),
            Bytes::from_static(b"unread"),
            naming(ApiKey::Fetch, 17, address).unwrap(),
        ])
    };
    // Buffers of three bytes cut every length and frame.
    let ((mut client, near), (far, mut broker)) = (duplex(3), duplex(3));
    let serve = async {
        let mut received = vec![0; requests.len()];
        broker.read_exact(&mut received).await.unwrap();
        assert_eq!(received, requests);
        broker.write_all(&responses(("pod", 9093))).await.unwrap();
        drop(broker);
    };
    let ask = async {
        client.write_all(&requests).await.unwrap();
        let mut received = Vec::new();
        client.read_to_end(&mut received).await.unwrap();
        received
    };
    let (relayed, (), received) = tokio::join!(relay(near, far, |_| Ok(19094)), serve, ask);
    relayed.unwrap();
    assert!(received == responses(("127.0.0.1", 19094)));
}

#[tokio::test]
async fn requests_without_responses_do_not_fill_the_queue() {
    let requests = framed(&vec![request(ApiKey::Produce, 11, 0); IN_FLIGHT_MAX + 1]);
    let ((mut client, near), (far, mut broker)) = (duplex(1 << 20), duplex(1 << 20));
    client.write_all(&requests).await.unwrap();
    drop(client);
    let serve = async move {
        let mut received = Vec::new();
        broker.read_to_end(&mut received).await.unwrap();
        received
    };
    let (relayed, received) = tokio::join!(relay(near, far, |_| Ok(1)), serve);
    relayed.unwrap();
    assert!(received == requests);
}

#[tokio::test]
async fn another_protocol_is_refused_by_its_length() {
    let ((mut client, near), (far, _broker)) = (duplex(64), duplex(64));
    client.write_all(b"GET / HTTP/1.1\r\n").await.unwrap();
    let error = relay(near, far, |_| Ok(1)).await.unwrap_err();
    assert!(error.to_string().contains("speaks Kafka"), "{error}");
}

#[tokio::test]
async fn a_request_has_at_most_100_mib() {
    let mut sizes = Vec::new();
    for size in [100 << 20, (100 << 20) + 1_u32] {
        let length = size.to_be_bytes();
        let mut client = AsyncReadExt::chain(&length[..], tokio::io::repeat(0));
        let frame = read_frame(&mut client, FRAME_BYTES_MAX).await;
        sizes.push(frame.ok().flatten().map(|frame| frame.len()));
    }
    assert_eq!(sizes, [Some(100 << 20), None]);
}
