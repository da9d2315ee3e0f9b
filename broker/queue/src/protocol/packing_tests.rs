//! Publishes inside encoded requests.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use broker_queue_store::testing::{message, with_everything};
use bytes::{Bytes, BytesMut};
use machine::metadata::feature::Level;

use super::request::{Repeats, put_requests, requests};
use super::{Op, Request};
use crate::codec;
use crate::message::Message;
use crate::pack::BYTES_MAX;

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
    put_requests(&mut out, requests, Repeats::Copied);
    out.freeze()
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

#[test]
fn a_large_message_for_many_queues_is_encoded_once_from_level_11_on() {
    const BYTES: usize = 100_000;
    let large = |byte| Message {
        body: vec![byte; BYTES].into(),
        ..Message::default()
    };
    let to_all = |(number, message): (u64, Message)| {
        (1..=3).map(move |queue| publish(queue, number, &message))
    };
    let sent: Vec<Request> = (1..)
        .zip([large(1), message("small"), large(2)])
        .flat_map(to_all)
        .collect();
    for (level, copies) in [(10, 6), (11, 2)] {
        let mut out = BytesMut::new();
        put_requests(&mut out, &sent, Repeats::at(Level(level)));
        assert_eq!(out.len() / BYTES, copies);
        assert!(requests(&mut out.freeze()).unwrap() == sent);
    }
}

#[test]
fn a_repeat_that_follows_no_publish_is_malformed() {
    assert!(requests(&mut Bytes::from_static(&[1, 7, 16, 1])).is_err());
    assert!(requests(&mut Bytes::from_static(&[2, 7, 4, 1, 7, 16, 1])).is_err());
}
