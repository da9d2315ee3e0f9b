#![allow(clippy::unwrap_used)]

use super::*;
use crate::message::Original;
use crate::testing::{message, with_everything};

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
fn a_stamp_is_read_in_place_and_must_be_whole() {
    let stamped = |message: Message| Message {
        stamp: Some(Arc::from(&b"stamp"[..])),
        ..message
    };
    let plain = Packed::from(&stamped(message("a")));
    assert!(matches!(plain.stamp(), Some(Cow::Borrowed(_))));
    for packed in [plain, Packed::from(&stamped(with_everything()))] {
        assert_eq!(packed.stamp().as_deref(), Some(&b"stamp"[..]));
        let (whole, end) = (
            Bytes::copy_from_slice(packed.encoded()),
            packed.split().0.len(),
        );
        assert_eq!(codec::message::envelope_len(&whole).ok(), Some(end));
        assert!(codec::message::envelope_len(&whole.slice(..end - 1)).is_err());
    }
}

#[test]
fn every_combination_of_optional_parts_is_read_back_and_must_be_whole() {
    let all = with_everything();
    for parts in 0..128 {
        let has = |bit: u8| parts & (1 << bit) != 0;
        let message = Message {
            persistent: has(0),
            deaths: all.deaths.clone().filter(|_| has(1)),
            delay_ms: all.delay_ms.filter(|_| has(2)),
            blind_copies: all.blind_copies.clone().filter(|_| has(3)),
            stamp: has(4).then(|| Arc::from(&b"stamp"[..])),
            original: has(5).then(|| Original {
                protocol: Original::MQTT,
                metadata: Bytes::from_static(b"metadata"),
            }),
            annotations: has(6)
                .then(|| Arc::new([("x-a".to_owned(), Bytes::from_static(b"a"))].into())),
            ..all.clone()
        };
        let packed = Packed::from(&message);
        assert_eq!(packed.unpack(), message);
        assert_eq!(packed.stamp().as_deref(), message.stamp.as_deref());
        assert_eq!(
            packed.original(Original::MQTT),
            has(5).then_some(&b"metadata"[..])
        );
        assert_eq!(packed.original(Original::AMQP_1_0), None);
        assert_eq!(packed.annotations(), message.annotations);
        let (whole, end) = (
            Bytes::copy_from_slice(packed.encoded()),
            packed.split().0.len(),
        );
        assert_eq!(codec::message::envelope_len(&whole).ok(), Some(end));
        for cut in 0..end {
            assert!(codec::message::envelope_len(&whole.slice(..cut)).is_err());
        }
    }
}
