use super::*;
use crate::vectors::{self, hex};

#[test]
fn what_is_written_is_read() {
    let mut out = BytesMut::new();
    vectors::forwarded().write(&mut out);
    assert!(Forwarded::is_valid(&out));
    assert_eq!(Forwarded::parse(&out), Ok(vectors::forwarded()));
}

#[test]
fn what_mqtt_cannot_carry_is_left_out() {
    let long = "x".repeat(65_536);
    let forwarded = Forwarded {
        is_utf8: false,
        content_type: Some("a\0"),
        response_topic: Some("a/#"),
        correlation_data: Some(long.as_bytes()),
        user: vec![("a", &long), ("\0", "b"), ("a", "b")],
    };
    let mut out = BytesMut::new();
    forwarded.write(&mut out);
    assert_eq!(out, hex("26 000161 000162"));
}

#[test]
fn other_repeated_and_cut_properties_are_invalid() {
    for list in ["0200000001", "230001", "0101 0101", "03 0002 61"].map(hex) {
        assert!(!Forwarded::is_valid(&list) && Forwarded::parse(&list).is_err());
    }
}
