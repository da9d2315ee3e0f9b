use amqp_wire::Table;
use mqtt_wire::Forwarded;

use super::*;

fn encoded(forwarded: &Forwarded<'_>) -> Bytes {
    let mut out = BytesMut::new();
    forwarded.write(&mut out);
    out.freeze()
}

#[test]
fn a_plain_message_needs_no_original() {
    let of = |qos| {
        Message {
            qos,
            ..Message::default()
        }
        .original()
        .is_some()
    };
    assert_eq!(
        [Qos::AtMostOnce, Qos::AtLeastOnce, Qos::ExactlyOnce].map(of),
        [false, false, true]
    );
}

#[test]
fn the_metadata_comes_back_and_a_cut_one_is_refused() {
    let message = Message {
        qos: Qos::ExactlyOnce,
        retain: true,
        sender: Some(7),
        expires_at_ms: Some(9),
        forwarded: encoded(&Forwarded {
            user: vec![("b", "1"), ("a", "2"), ("b", "3")],
            ..Forwarded::default()
        }),
        ..Message::default()
    };
    let metadata = message.original().unwrap().metadata;
    assert_eq!(Message::of_metadata(&metadata), Some(message));
    for len in [0, 5, 12, metadata.len() - 1] {
        assert_eq!(Message::of_metadata(&metadata.slice(..len)), None, "{len}");
    }
}

#[test]
fn the_expiry_counts_down_in_whole_seconds() {
    let message = Message {
        expires_at_ms: Message::expiry(Some(10), || 1_000),
        ..Message::default()
    };
    assert_eq!(
        [1_000, 1_001, 2_000, 99_000].map(|now| message.expiry_s(now).unwrap()),
        [10, 10, 9, 0]
    );
}

#[test]
fn properties_become_sorted_headers_without_routing_keys() {
    let forwarded = Forwarded {
        response_topic: Some("re/1.5"),
        correlation_data: Some(&[0xff]),
        user: vec![("b", "1"), ("CC", "secret"), ("a", "2"), ("b", "3")],
        ..Forwarded::default()
    };
    let message = Message {
        forwarded: encoded(&forwarded),
        expires_at_ms: Some(i64::MAX),
        ..Message::default()
    };
    let properties = conversion::properties(&message, || 0);
    let header =
        |name: &str, value: &'static [u8]| (name.into(), Value::LongStr(Bytes::from_static(value)));
    let expected = vec![
        header("a", b"2"),
        header("b", b"1"),
        header("x-correlation-id", &[0xff]),
        header("x-reply-to-topic", b"re.1/5"),
    ];
    assert_eq!(properties.headers, Some(Table(expected)));
    assert_eq!(properties.expiration.as_deref(), Some("315360000000"));
}

#[test]
fn headers_become_text_or_are_left_out() {
    let headers = vec![
        ("number".into(), Value::I32(-3)),
        ("float".into(), Value::F64(1.5)),
        ("list".into(), Value::Array(Vec::new())),
        ("nul".into(), Value::LongStr(Bytes::from_static(b"a\0"))),
        (
            "x-reply-to-topic".into(),
            Value::LongStr(Bytes::from_static(b"re.#")),
        ),
    ];
    let encoded = conversion::forwarded(&Properties {
        headers: Some(Table(headers)),
        ..Properties::default()
    });
    let forwarded = Forwarded::parse(&encoded).unwrap();
    assert_eq!(
        forwarded.user,
        [("number", "-3"), ("float", "1.50000000000000000000e+00")]
    );
    assert_eq!(forwarded.response_topic, None);
}
