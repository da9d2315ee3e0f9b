use super::*;
use crate::Forwarded;
use crate::vectors::{CONNECT_5, CONNECT_31, CONNECT_311, framed, hex};

const V31: &str = "0006 4d5149736470 03";
const V311: &str = "0004 4d515454 04";
const V5: &str = "0004 4d515454 05";

fn accepted(mut input: BytesMut) -> Connect {
    let connect = decode_connect(&mut input, 1000).unwrap().unwrap();
    assert!(input.is_empty());
    connect
}

#[test]
fn reads_each_version_as_paho_writes_it() {
    for (vector, version) in [
        (CONNECT_31, Version::V31),
        (CONNECT_311, Version::V311),
        (CONNECT_5, Version::V5),
    ] {
        let connect = accepted(hex(vector));
        assert_eq!((connect.version, connect.is_bridge), (version, false));
        assert_eq!((connect.clean_start, connect.keep_alive_s), (true, 60));
        assert_eq!(connect.client_id.as_str(), "id");
        assert_eq!(connect.user_name, Some("u".into()));
        assert_eq!(connect.password, Some("secret".into()));
        assert!(!format!("{connect:?}").contains("secret"));
        assert_eq!(
            connect.encoder() == Encoder::new(version),
            version != Version::V5
        );
        let will = connect.will.unwrap();
        assert_eq!((will.qos, will.retain), (Qos::AtLeastOnce, true));
        assert_eq!((will.topic, will.payload), ("w/t".into(), "bye".into()));
    }
}

#[test]
fn reads_every_property() {
    let connect = accepted(hex(CONNECT_5));
    assert_eq!(connect.session_expiry_s, Some(70_000));
    assert_eq!(
        (connect.receive_max, connect.topic_aliases_max),
        (Some(20), 3)
    );
    assert_eq!(connect.encoder().packet_bytes_max, 1000);
    assert!(connect.wants_response_information && !connect.encoder().wants_problem_information);
    assert_eq!(
        (connect.auth_method, connect.auth_data),
        (Some("M".into()), Some("d".into()))
    );
    assert_eq!(
        Forwarded::parse(&connect.user_properties).unwrap().user,
        [("a", "b")]
    );
    let will = connect.will.unwrap();
    assert_eq!((will.delay_s, will.expiry_s), (5, Some(9)));
    assert_eq!(
        Forwarded::parse(&will.forwarded),
        Ok(crate::vectors::forwarded())
    );
}

#[test]
fn accepts_what_only_some_versions_allow() {
    let bridge = accepted(framed("10 0004 4d515454 84 02 0000 0000"));
    assert_eq!((bridge.version, bridge.is_bridge), (Version::V311, true));
    let bridge = accepted(framed("10 0006 4d5149736470 83 02 0000 0000"));
    assert_eq!((bridge.version, bridge.is_bridge), (Version::V31, true));
    let loose = accepted(framed(&format!("12 {V31} e9 0000 000161")));
    assert_eq!(
        (loose.will, loose.user_name, loose.password),
        (None, None, None)
    );
    let nameless = accepted(framed(&format!("10 {V5} 40 0000 00 0000 000170")));
    assert!(nameless.client_id.is_empty() && !nameless.clean_start);
    assert_eq!(
        (nameless.user_name, nameless.password),
        (None, Some("p".into()))
    );
}

#[test]
fn refuses_each_violation_and_still_tells_the_version() {
    let (malformed, error) = (Reason::MALFORMED_PACKET, Reason::PROTOCOL_ERROR);
    for (protocol, rest, reason, words) in [
        (V311, "03 0000 0000", malformed, "reserved flag"),
        (V311, "0a 0000 0000", malformed, "without a will"),
        (V5, "22 0000 00 0000", malformed, "without a will"),
        (V31, "1e 0000 0000 000174 0000", malformed, "will QoS"),
        (
            V311,
            "06 0000 0000 000123 0000",
            Reason::TOPIC_NAME_INVALID,
            "contain",
        ),
        (
            V311,
            "06 0000 0000 0000 0000",
            Reason::TOPIC_NAME_INVALID,
            "empty",
        ),
        (V311, "06 0000 0000", malformed, "past the end"),
        (V311, "82 0000 0000", malformed, "past the end"),
        (V311, "02 0000 0000 000175", malformed, "after its last"),
        (V311, "02 0000 000100", malformed, "U+0000"),
        (V311, "82 0000 0000 0001ff", malformed, "UTF-8"),
        (
            V311,
            "00 0000 0000",
            Reason::CLIENT_IDENTIFIER_NOT_VALID,
            "clean",
        ),
        (
            V311,
            "42 0000 0000 0000",
            Reason::BAD_USER_NAME_OR_PASSWORD,
            "name",
        ),
        (V5, "02 0000 03 210000 0000", error, "receive maximum"),
        (V5, "02 0000 05 2700000000 0000", error, "packet size"),
        (V5, "02 0000 02 1702 0000", error, "0 or 1"),
        (V5, "02 0000 02 1902 0000", error, "0 or 1"),
        (V5, "02 0000 04 1701 1701 0000", error, "twice"),
        (V5, "02 0000 03 160000 0000", error, "method"),
        (V5, "02 0000 02 0101 0000", malformed, "in CONNECT"),
        (
            V5,
            "06 0000 00 0000 03 230001 000174 0000",
            malformed,
            "in a will",
        ),
        (
            V5,
            "06 0000 00 0000 04 0800012b 000174 0000",
            error,
            "response topic",
        ),
    ] {
        let mut input = framed(&format!("10 {protocol} {rest}"));
        let violation = decode_connect(&mut input, 1000).unwrap_err();
        assert_eq!(violation.reason, reason, "{rest}");
        assert!(violation.text.contains(words), "{rest}: {violation}");
        assert_eq!(
            announced_version(&input).map(Version::level),
            hex(protocol).last().copied()
        );
    }
    let flagged = decode_connect(&mut framed(&format!("11 {V311} 02 0000 0000")), 1000);
    assert_eq!(flagged.unwrap_err().reason, malformed);
}

#[test]
fn refuses_other_protocols_without_a_version() {
    for (mut input, reason) in [
        (
            framed("10 0004 4d515454 06"),
            Reason::UNSUPPORTED_PROTOCOL_VERSION,
        ),
        (
            framed("10 0004 4d515454 03"),
            Reason::UNSUPPORTED_PROTOCOL_VERSION,
        ),
        (
            framed("10 0006 4d5149736470 04"),
            Reason::UNSUPPORTED_PROTOCOL_VERSION,
        ),
        (framed("10 0004 4d515455 04"), Reason::MALFORMED_PACKET),
        (BytesMut::from("G"), Reason::PROTOCOL_ERROR),
        (hex("10 ff7f"), Reason::PACKET_TOO_LARGE),
    ] {
        assert_eq!(decode_connect(&mut input, 1000).unwrap_err().reason, reason);
        assert_eq!(announced_version(&input), None);
    }
}

#[test]
fn waits_for_the_whole_packet_and_leaves_the_next() {
    for whole in [CONNECT_31, CONNECT_311, CONNECT_5].map(hex) {
        for len in 0..whole.len() {
            let mut input = BytesMut::from(&whole[..len]);
            assert_eq!(decode_connect(&mut input, 1000), Ok(None));
            assert_eq!(input.len(), len);
            if len >= 2 && whole != hex(CONNECT_31) {
                input[1] = len as u8 - 2;
                assert_eq!(
                    decode_connect(&mut input, 1000).unwrap_err().reason,
                    Reason::MALFORMED_PACKET
                );
            }
        }
        let mut input = whole.clone();
        input.extend_from_slice(&[0xc0, 0]);
        assert!(decode_connect(&mut input, whole.len()).unwrap().is_some());
        assert_eq!(input, hex("c000"));
    }
}
