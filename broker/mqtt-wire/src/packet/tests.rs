use super::*;
use crate::Version::{V5, V31, V311};
use crate::vectors::{self, framed, hex};
use crate::{FILTERS_MAX, Forwarded, Qos, RetainHandling, Subscription, is_publish};

fn accepted(version: Version, mut input: BytesMut) -> Packet {
    let packet = decode(&mut input, version, usize::MAX).unwrap().unwrap();
    assert!(input.is_empty());
    packet
}

fn published(version: Version, input: BytesMut) -> Publish {
    assert!(is_publish(&input[..1]));
    match accepted(version, input) {
        Packet::Publish(publish) => publish,
        other => panic!("{other:?}"),
    }
}

#[test]
fn reads_publish_as_paho_writes_it() {
    let older = Publish {
        dup: true,
        qos: Qos::ExactlyOnce,
        retain: true,
        topic: "a/é".into(),
        packet_id: 258,
        payload: "hi".into(),
        ..Publish::default()
    };
    assert_eq!(published(V311, hex(vectors::PUBLISH_311)), older);
    let publish = published(V5, hex(vectors::PUBLISH_5));
    assert_eq!(
        Forwarded::parse(&publish.forwarded),
        Ok(vectors::forwarded())
    );
    let forwarded = publish.forwarded.clone();
    assert_eq!(
        publish,
        Publish {
            alias: Some(2),
            expiry_s: Some(9),
            forwarded,
            ..older
        }
    );
    assert!(!is_publish(&[]) && !is_publish(&[0x40]));
}

#[test]
fn adjacent_forwarded_properties_are_not_copied() {
    let input = framed("30 000174 0e 230001 0101 03000161 2600000000 ffff");
    let memory = input.as_ptr_range();
    let publish = published(V5, input);
    assert_eq!(publish.forwarded, hex("0101 03000161 2600000000"));
    for part in [
        publish.topic.as_bytes(),
        &publish.forwarded,
        &publish.payload,
    ] {
        assert!(memory.contains(&part.as_ptr()));
    }
}

#[test]
fn reads_subscriptions_as_paho_writes_them() {
    let plain = |filter: &'static str, qos| Subscription {
        filter: filter.into(),
        qos,
        ..Subscription::default()
    };
    let subscriptions = vec![
        plain("a/+", Qos::AtLeastOnce),
        plain("#/x", Qos::ExactlyOnce),
    ];
    let mut expected = Subscribe {
        packet_id: 1,
        subscription_id: None,
        subscriptions,
    };
    assert_eq!(
        accepted(V311, hex(vectors::SUBSCRIBE_311)),
        Packet::Subscribe(expected.clone())
    );
    expected.subscription_id = Some(300);
    expected.subscriptions[0].no_local = true;
    expected.subscriptions[0].retain_as_published = true;
    expected.subscriptions[0].retain_handling = RetainHandling::Never;
    assert_eq!(
        accepted(V5, hex(vectors::SUBSCRIBE_5)),
        Packet::Subscribe(expected)
    );
    let expected = Packet::Unsubscribe(Unsubscribe {
        packet_id: 2,
        filters: vec!["a/+".into(), "b".into()],
    });
    assert_eq!(accepted(V311, hex(vectors::UNSUBSCRIBE_311)), expected);
    assert_eq!(accepted(V5, hex(vectors::UNSUBSCRIBE_5)), expected);
}

#[test]
fn reads_the_small_packets_in_each_form() {
    let ack = |code| Ack {
        packet_id: 7,
        reason: Reason(code),
    };
    let disconnect = |code, session_expiry_s, text| {
        Packet::Disconnect(Disconnect {
            reason: Reason(code),
            session_expiry_s,
            text,
        })
    };
    let auth = Auth {
        reason: Reason::RE_AUTHENTICATE,
        method: Some("M".into()),
        data: Some("d".into()),
    };
    let aliased = Publish {
        alias: Some(1),
        ..Publish::default()
    };
    for (version, bytes, expected) in [
        (V311, "4002 0007", Packet::PubAck(ack(0))),
        (V311, "408200 0007", Packet::PubAck(ack(0))),
        (V5, "4002 0007", Packet::PubAck(ack(0))),
        (V5, "5003 0007 97", Packet::PubRec(ack(0x97))),
        (V5, "6204 0007 92 00", Packet::PubRel(ack(0x92))),
        (V31, "6a02 0007", Packet::PubRel(ack(0))),
        (V5, "7008 0007 00 04 1f000161", Packet::PubComp(ack(0))),
        (V311, "c000", Packet::PingReq),
        (V311, "e000", disconnect(0, None, None)),
        (V5, "e001 04", disconnect(4, None, None)),
        (
            V5,
            vectors::DISCONNECT_5,
            disconnect(4, Some(7), Some("why".into())),
        ),
        (V5, "f000", Packet::Auth(Auth::default())),
        (V5, "f00a 19 08 1500014d 16000164", Packet::Auth(auth)),
        (V5, "3006 0000 03 230001", Packet::Publish(aliased)),
    ] {
        assert_eq!(accepted(version, hex(bytes)), expected, "{bytes}");
    }
}

#[test]
fn refuses_each_violation() {
    let (malformed, error) = (Reason::MALFORMED_PACKET, Reason::PROTOCOL_ERROR);
    for (version, bytes, reason, words) in [
        (V311, "00", malformed, "reserved"),
        (V311, "f0", malformed, "reserved"),
        (V5, "10", error, "one CONNECT"),
        (V5, "20 0000", error, "only a server"),
        (V5, "90 0001", error, "only a server"),
        (V5, "b0 0001", error, "only a server"),
        (V5, "d0", error, "only a server"),
        (V311, "42 0001", malformed, "flags"),
        (V311, "60 0001", malformed, "flags"),
        (V311, "8a 0001 000161 00", malformed, "flags"),
        (V5, "a0 0001 00 000161", malformed, "flags"),
        (V5, "e1", malformed, "flags"),
        (V311, "c0 00", malformed, "after its last"),
        (V311, "e0 00", malformed, "after its last"),
        (V311, "40 0001 00", malformed, "after its last"),
        (V5, "40 0001 00 00 00", malformed, "after its last"),
        (V311, "40 0000", error, "identifier"),
        (V5, "40 0001 92", error, "reason code"),
        (V5, "62 0001 10", error, "reason code"),
        (V5, "40 0001 00 02 0101", malformed, "in an acknowledgement"),
        (V311, "36 000161 0001", malformed, "QoS"),
        (V311, "38 000161", malformed, "DUP"),
        (V311, "32 000161 0000", error, "identifier"),
        (V311, "30 0000", error, "topic name"),
        (V5, "30 0000 00", error, "topic name"),
        (V311, "30 00012b", Reason::TOPIC_NAME_INVALID, "contain"),
        (
            V5,
            "30 000123 03 230001",
            Reason::TOPIC_NAME_INVALID,
            "contain",
        ),
        (V311, "30 000100", malformed, "U+0000"),
        (V311, "30 0003 eda080", malformed, "UTF-8"),
        (V311, "30 0002 c080", malformed, "UTF-8"),
        (V311, "30 ffff 61", malformed, "past the end"),
        (V5, "30 000161 ffffff7f", malformed, "past the end"),
        (V5, "30 000161 02 0200 000000", malformed, "past the end"),
        (V5, "30 000161 8000", malformed, "shortest"),
        (
            V5,
            "30 000161 03 230000",
            Reason::TOPIC_ALIAS_INVALID,
            "alias",
        ),
        (V5, "30 000161 02 0b01", error, "subscription identifier"),
        (V5, "30 000161 02 0102", error, "0 or 1"),
        (V5, "30 000161 04 0100 0100", error, "twice"),
        (V5, "30 000161 04 08000123", error, "response topic"),
        (V5, "30 000161 05 1800000001", malformed, "in PUBLISH"),
        (V5, "30 000161 02 2401", malformed, "not a property"),
        (V5, "30 000161 01 ff", malformed, "not a property"),
        (V5, "30 000161 06 26 0000 000100", malformed, "U+0000"),
        (V311, "82 0001", error, "at least one"),
        (V311, "82 0000 000161 00", error, "identifier"),
        (V311, "82 0001 000161 03", error, "QoS"),
        (V311, "82 0001 000161 04", malformed, "reserved bits"),
        (V311, "82 0001 000161", malformed, "past the end"),
        (V5, "82 0001 00 000161 40", malformed, "reserved bits"),
        (V5, "82 0001 00 000161 30", error, "retain handling"),
        (
            V5,
            "82 0001 00 000a 2473686172652f672f61 04",
            error,
            "No Local",
        ),
        (V5, "82 0001 02 0b00 000161 00", error, "must not be 0"),
        (V5, "82 0001 04 0b01 0b02 000161 00", error, "twice"),
        (V5, "82 0001 02 0101 000161 00", malformed, "in SUBSCRIBE"),
        (V5, "a2 0001 00", error, "at least one"),
        (V5, "a2 0000 00 000161", error, "identifier"),
        (V5, "a2 0001 02 0b01 000161", malformed, "in UNSUBSCRIBE"),
        (V5, "e0 01", error, "reason code"),
        (V5, "e0 00 02 0101", malformed, "in DISCONNECT"),
        (V5, "f0 80", error, "reason code"),
        (V5, "f0 18 00", error, "method"),
        (V5, "f0 18 02 0101", malformed, "in AUTH"),
    ] {
        let violation = decode(&mut framed(bytes), version, 1000).unwrap_err();
        assert_eq!(violation.reason, reason, "{bytes}");
        assert!(violation.text.contains(words), "{bytes}: {violation}");
    }
}

#[test]
fn judges_a_length_from_the_fixed_header_alone() {
    let outcome = |bytes| decode(&mut hex(bytes), V5, 100).map_err(|violation| violation.reason);
    assert_eq!(outcome("30 62"), Ok(None));
    assert_eq!(outcome("30 63"), Err(Reason::PACKET_TOO_LARGE));
    assert_eq!(outcome("30 ffffff"), Ok(None));
    assert_eq!(outcome("30 ffffff7f"), Err(Reason::PACKET_TOO_LARGE));
    assert_eq!(outcome("30 ffffffff"), Err(Reason::MALFORMED_PACKET));
    assert_eq!(outcome("30 8500"), Err(Reason::MALFORMED_PACKET));
}

#[test]
fn bounds_the_filters_of_one_packet() {
    let packet = |count| framed(&format!("a2 0001 {}", "0000".repeat(count)));
    accepted(V311, packet(FILTERS_MAX));
    let refused = decode(&mut packet(FILTERS_MAX + 1), V311, usize::MAX);
    assert_eq!(refused.unwrap_err().reason, Reason::QUOTA_EXCEEDED);
}

#[test]
fn waits_for_the_whole_packet_and_leaves_the_next() {
    for whole in [
        vectors::PUBLISH_5,
        vectors::SUBSCRIBE_5,
        vectors::UNSUBSCRIBE_5,
        vectors::DISCONNECT_5,
        "40020007",
    ]
    .map(hex)
    {
        for len in 0..whole.len() {
            let mut input = BytesMut::from(&whole[..len]);
            assert_eq!(decode(&mut input, V5, 1000), Ok(None));
            assert_eq!(input.len(), len);
        }
        let mut input = BytesMut::from(&whole.repeat(2)[..]);
        assert_eq!(
            decode(&mut input, V5, 1000),
            Ok(Some(accepted(V5, whole.clone())))
        );
        assert_eq!(input, whole);
    }
}
