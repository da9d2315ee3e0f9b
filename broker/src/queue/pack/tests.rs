#![allow(clippy::unwrap_used)]

use bytes::{Bytes, BytesMut};

use super::*;
use crate::queue::message::{Death, Deaths, Reason};
use crate::queue::protocol::request::{put_requests, requests};
use crate::queue::protocol::{Op, Request};
use crate::queue::testing::message;

fn with_everything() -> Message {
    let death = Death {
        queue: "work".into(),
        reason: Reason::Expired,
        count: 2,
        time_ms: 7,
        exchange: "in".into(),
        routing_keys: vec!["clé".into()],
        original_expiration: Some(5),
    };
    Message {
        exchange: "événements".into(),
        routing_key: "clé".into(),
        expiration: Some(300),
        priority: Some(4),
        delay_ms: Some(9),
        blind_copies: Some(["hidden".into()].into()),
        deaths: Some(Arc::new(Deaths {
            entries: vec![death],
            first: ("work".into(), Some(Reason::Expired), "in".into()),
        })),
        ..message("body")
    }
}

fn publish(queue: u64, first: u64, message: &Message) -> Request {
    let messages = message.into();
    let op = Op::Publish {
        first,
        messages,
        copies: None,
    };
    Request { queue, op }
}

fn encoded(requests: &[Request]) -> Bytes {
    let mut out = BytesMut::new();
    put_requests(&mut out, requests);
    out.freeze()
}

#[test]
fn each_message_comes_out_as_it_went_in() {
    let messages = [message("a"), with_everything(), Message::default()];
    let mut packer = Packer::default();
    for message in &messages {
        packer.push(message);
    }
    let pack = packer.seal().unwrap();
    assert_eq!(pack.len(), messages.len());
    for (packed, message) in pack.iter().zip(&messages) {
        assert_eq!(packed.unpack(), *message);
        let (head, body) = packed.open();
        assert_eq!(
            (head.exchange(), head.routing_key(), head.properties, body),
            (
                &*message.exchange,
                &*message.routing_key,
                &*message.properties,
                &*message.body
            )
        );
    }
    assert!(packer.seal().is_none());
}

#[test]
fn publishes_are_packed_while_they_follow_each_other_to_one_queue_and_are_the_same_bytes_again() {
    let small = message("small");
    let large = message(&"x".repeat(BYTES_MAX));
    let mut sent: Vec<Request> = (1..=70).map(|first| publish(1, first, &small)).collect();
    sent.extend([
        publish(2, 71, &with_everything()),
        publish(2, 73, &small),
        publish(2, 74, &large),
        publish(2, 75, &small),
    ]);
    let op = Op::Cancel { consumer: 1 };
    sent.extend([Request { queue: 2, op }, publish(2, 76, &small)]);
    let mut bytes = encoded(&sent);
    let whole = bytes.clone();
    let read = requests(&mut bytes).unwrap();
    let packs = read.iter().filter_map(|request| match &request.op {
        Op::Publish {
            first, messages, ..
        } => Some(messages.numbers(*first)),
        _ => None,
    });
    let expected = [1..65, 65..71, 71..72, 73..74, 74..75, 75..76, 76..77];
    assert_eq!(packs.collect::<Vec<_>>(), expected);
    assert_eq!(encoded(&read), whole);
    drop(bytes);
    assert!(
        whole.is_unique(),
        "a pack keeps the command that it came in"
    );
}

#[test]
fn whatever_is_taken_of_damaged_bytes_can_be_read() {
    let whole = encoded(&[
        publish(1, 1, &message("a")),
        publish(1, 2, &with_everything()),
    ]);
    for at in 0..whole.len() {
        for byte in [0, 1, 0x0f, 0x7f, 0x80, 0xff] {
            let mut damaged = whole.to_vec();
            damaged[at] = byte;
            for request in requests(&mut damaged.into()).unwrap_or_default() {
                let Op::Publish { messages, .. } = request.op else {
                    continue;
                };
                for encoded in messages.encoded() {
                    let mut encoded = Bytes::copy_from_slice(encoded);
                    assert!(codec::message::message(&mut encoded).is_ok(), "{at}");
                }
            }
        }
    }
}
