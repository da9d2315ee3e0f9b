use super::*;
use crate::Version::{V5, V31, V311};
use crate::vectors::{self, framed, hex};
use crate::{PublishHead, Qos};

fn written(write: impl FnOnce(&mut BytesMut) -> bool) -> BytesMut {
    let mut out = BytesMut::new();
    let wrote = write(&mut out);
    assert_eq!(wrote, !out.is_empty());
    out
}

fn limited(packet_bytes_max: usize) -> Encoder {
    Encoder {
        packet_bytes_max,
        ..Encoder::new(V5)
    }
}

#[test]
fn conn_ack_has_the_properties_that_paho_writes() {
    let ack = ConnAck {
        session_present: true,
        session_expiry_s: Some(7),
        receive_max: Some(20),
        qos_max: Qos::AtLeastOnce,
        retain_available: false,
        packet_bytes_max: Some(1000),
        assigned_client_id: Some("id"),
        topic_aliases_max: 16,
        wildcards_available: false,
        subscription_ids_available: false,
        shared_available: false,
        keep_alive_s: Some(30),
        response_information: Some("r"),
        server_reference: Some("s"),
        auth_method: Some("M"),
        auth_data: Some(b"d"),
        ..ConnAck::default()
    };
    let bytes = |version| written(|out| Encoder::new(version).conn_ack(&ack, out));
    assert_eq!(
        bytes(V5),
        framed(&format!("20 01 00 {}", vectors::CONNACK_PROPERTIES))
    );
    assert_eq!(bytes(V311), hex("2002 01 00"));
    assert_eq!(bytes(V31), hex("2002 00 00"));
}

#[test]
fn a_refusal_has_the_return_code_of_its_version() {
    for (reason, expected) in [
        (Reason::UNSUPPORTED_PROTOCOL_VERSION, "2002 00 01"),
        (Reason::CLIENT_IDENTIFIER_NOT_VALID, "2002 00 02"),
        (Reason::SERVER_BUSY, "2002 00 03"),
        (Reason::BAD_USER_NAME_OR_PASSWORD, "2002 00 04"),
        (Reason::NOT_AUTHORIZED, "2002 00 05"),
        (Reason::MALFORMED_PACKET, ""),
    ] {
        let ack = ConnAck {
            session_present: true,
            ..ConnAck::refusal(reason, "no")
        };
        assert_eq!(
            written(|out| Encoder::new(V311).conn_ack(&ack, out)),
            hex(expected)
        );
    }
}

#[test]
fn a_small_maximum_drops_the_optional_parts_and_then_the_packet() {
    let ack = ConnAck {
        user: &[("a", "b")],
        ..ConnAck::refusal(Reason::BANNED, "no")
    };
    let bytes = |max| written(|out| limited(max).conn_ack(&ack, out));
    assert_eq!(bytes(17), framed("20 00 8a 0c 26000161000162 1f00026e6f"));
    assert_eq!(bytes(16), framed("20 00 8a 07 26000161000162"));
    assert_eq!(bytes(5), framed("20 00 8a 00"));
    assert_eq!(bytes(4), hex(""));
    let bytes = |max| {
        written(|out| limited(max).ack(AckKind::PubAck, 7, Reason::NOT_AUTHORIZED, "no", out))
    };
    assert_eq!(bytes(11), framed("40 0007 87 05 1f00026e6f"));
    assert_eq!(bytes(10), framed("40 0007 87 00"));
    assert_eq!(bytes(5), framed("40 0007 87"));
}

#[test]
fn acknowledgements_never_turn_a_refusal_into_an_acceptance() {
    for (version, kind, code, expected) in [
        (V5, AckKind::PubAck, 0, "4002 0007"),
        (V5, AckKind::PubRec, 0x97, "5003 0007 97"),
        (V5, AckKind::PubRel, 0, "6202 0007"),
        (V311, AckKind::PubAck, 0x10, "4002 0007"),
        (V311, AckKind::PubComp, 0x92, "7002 0007"),
        (V311, AckKind::PubAck, 0x80, ""),
        (V31, AckKind::PubRec, 0x97, ""),
    ] {
        assert_eq!(
            written(|out| Encoder::new(version).ack(kind, 7, Reason(code), "", out)),
            hex(expected)
        );
    }
}

#[test]
fn writes_the_other_packets_in_each_version() {
    let reasons = [
        Reason::granted(Qos::ExactlyOnce),
        Reason::TOPIC_FILTER_INVALID,
    ];
    let all = |encoder: Encoder| {
        let mut out = BytesMut::new();
        encoder.sub_ack(7, &reasons, "x", &mut out);
        encoder.unsub_ack(7, &[Reason::NO_SUBSCRIPTION_EXISTED], "", &mut out);
        encoder.ping_resp(&mut out);
        encoder.auth(Reason::CONTINUE_AUTHENTICATION, "M", Some(b"d"), &mut out);
        encoder.disconnect(Reason::SESSION_TAKEN_OVER, "x", &mut out);
        out
    };
    assert_eq!(
        all(Encoder::new(V311)),
        hex("9004 0007 0280  b002 0007  d000")
    );
    let rest = "b004 0007 00 11  d000  f00a 18 08 1500014d 16000164  e006 8e 04 1f000178";
    assert_eq!(
        all(Encoder::new(V5)),
        hex(&format!("9009 0007 04 1f000178 028f {rest}"))
    );
    let terse = Encoder {
        wants_problem_information: false,
        ..Encoder::new(V5)
    };
    assert_eq!(all(terse), hex(&format!("9005 0007 00 028f {rest}")));
}

#[test]
fn a_reason_string_is_short_and_printable() {
    assert_eq!(printable("a\0\n\u{85}\u{ffff}é"), "a????é");
    assert_eq!(
        printable(&"€".repeat(1000)),
        "€".repeat(REASON_STRING_BYTES_MAX / 3)
    );
}

#[test]
fn publish_is_what_paho_writes() {
    let whole = |head: PublishHead<'_>, version| {
        let mut out = BytesMut::new();
        head.write(version, 2, &mut out);
        out.put_slice(b"hi");
        assert_eq!(head.packet_len(version, 2), out.len());
        out
    };
    let head = PublishHead {
        qos: Qos::AtLeastOnce,
        topic: "t",
        packet_id: 7,
        alias: Some(2),
        expiry_s: Some(9),
        subscription_ids: &[1, 268_435_455],
        forwarded: &hex("26000161000162"),
        ..PublishHead::default()
    };
    assert_eq!(whole(head, V5), hex(vectors::DELIVERY_5));
    let again = PublishHead {
        dup: true,
        qos: Qos::ExactlyOnce,
        retain: true,
        topic: "a/é",
        packet_id: 258,
        ..head
    };
    assert_eq!(whole(again, V311), hex(vectors::PUBLISH_311));
    let once = PublishHead {
        dup: true,
        qos: Qos::AtMostOnce,
        ..head
    };
    assert_eq!(whole(once, V311), hex("3005 000174 6869"));
}

#[test]
fn the_length_of_publish_is_right_at_each_step_of_the_remaining_length() {
    let head = PublishHead {
        topic: "t",
        ..PublishHead::default()
    };
    for (body_len, encoded) in [
        (127, "7f"),
        (128, "8001"),
        (16_383, "ff7f"),
        (16_384, "808001"),
        (2_097_151, "ffff7f"),
        (2_097_152, "80808001"),
        (268_435_455, "ffffff7f"),
    ] {
        let mut out = BytesMut::new();
        head.write(V311, body_len - 3, &mut out);
        assert_eq!(out, hex(&format!("30 {encoded} 000174")));
        assert_eq!(
            head.packet_len(V311, body_len - 3),
            out.len() + body_len - 3
        );
    }
    assert_eq!(head.packet_len(V311, 268_435_453), PACKET_BYTES_MAX + 1);
    let long = PublishHead {
        topic: &"t".repeat(65_536),
        ..head
    };
    assert!(long.packet_len(V5, 0) > PACKET_BYTES_MAX);
}
