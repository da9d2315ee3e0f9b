use std::sync::Arc;

use amqp_wire::{Properties as Stored, Table, Value as Field};
use amqp10_wire::message::{
    ANNOTATIONS, APPLICATION_PROPERTIES, DATA, Header, Properties, Sections, VALUE,
};
use amqp10_wire::{Condition, Value, Writer};
use broker_queue::message::Original;
use broker_queue::{Death, Deaths, Message, Packed, Reason};
use bytes::{Bytes, BytesMut};

use super::*;

const UUID: [u8; 16] = [0xab; 16];
const UUID_URN: &str = "urn:uuid:abababab-abab-abab-abab-abababababab";

/// The annotations, the properties and the application properties, before a body of one data section.
fn encoded(
    annotations: &[(&str, Value<'_>)],
    properties: Properties<'_>,
    application: &[(&str, Value<'_>)],
) -> Bytes {
    let mut out = BytesMut::new();
    Writer::new(&mut out).descriptor(ANNOTATIONS).map(|to| {
        for (name, value) in annotations {
            to.symbol(name).value(*value);
        }
    });
    properties.write(&mut out);
    let mut to = Writer::new(&mut out);
    to.descriptor(APPLICATION_PROPERTIES).map(|to| {
        for (name, value) in application {
            to.string(name).value(*value);
        }
    });
    to.descriptor(DATA).value(Value::Binary(b"body"));
    out.freeze()
}

fn published(whole: &Bytes) -> Message {
    let sections = Sections::parse(whole).unwrap();
    let (metadata, body) = sections.split(whole);
    Message {
        original: Some(Original {
            protocol: Original::AMQP_1_0,
            metadata,
        }),
        body,
        ..foreign(&properties(&sections).unwrap())
    }
}

fn foreign(stored: &Stored) -> Message {
    Message {
        exchange: "x".into(),
        routing_key: "key".into(),
        properties: stored.to_bytes(),
        body: Bytes::from_static(b"body"),
        ..Message::default()
    }
}

fn delivered(message: &Message, occasion: Occasion) -> BytesMut {
    let mut out = BytesMut::new();
    write(&Packed::from(message), occasion, "amq.topic", &mut out);
    out
}

fn headers<const N: usize>(entries: [(&str, Field); N]) -> Option<Table> {
    Some(Table(
        entries.map(|(name, field)| (name.into(), field)).into(),
    ))
}

#[test]
fn a_publish_gets_the_properties_of_rabbitmqs_table() {
    let given = Properties {
        message_id: Value::Uuid(UUID),
        correlation_id: Value::Binary(b"\xff"),
        user_id: Some(b"guest"),
        reply_to: Some("/queues/a%20b"),
        content_type: Some("text/plain"),
        creation_time: Some(5_999),
        group_id: Some("app"),
        subject: Some("has no counterpart"),
        ..Properties::default()
    };
    let annotations = [
        ("x-kept", Value::U64(1)),
        ("x-basic-type", Value::String("kind")),
        ("x-exchange", Value::String("forged")),
        ("other", Value::Null),
    ];
    let long = "n".repeat(256);
    let application = [
        ("at", Value::Timestamp(2_000)),
        ("x-kept", Value::Null),
        ("nan", Value::F64(f64::NAN)),
        ("CC", Value::Null),
        (&long, Value::Null),
    ];
    let mut whole = BytesMut::new();
    Header {
        durable: true,
        priority: Some(3),
        ttl_ms: Some(100),
        ..Header::default()
    }
    .write(&mut whole);
    whole.extend_from_slice(&encoded(&annotations, given, &application));
    let expected = Stored {
        content_type: Some("text/plain".into()),
        headers: headers([
            ("at", Field::Timestamp(2)),
            (
                "x-correlation-id",
                Field::Binary(Bytes::from_static(b"\xff")),
            ),
            ("x-kept", Field::I64(1)),
        ]),
        delivery_mode: Some(2),
        priority: Some(3),
        reply_to: Some("a b".into()),
        expiration: Some("100".into()),
        message_id: Some(UUID_URN.into()),
        timestamp: Some(5),
        kind: Some("kind".into()),
        user_id: Some("guest".into()),
        app_id: Some("app".into()),
        ..Stored::default()
    };
    assert_eq!(properties(&Sections::parse(&whole).unwrap()), Ok(expected));
}

#[test]
fn copies_are_a_list_of_keys() {
    let whole = encoded(
        &[("x-cc", Value::String("key"))],
        Properties::default(),
        &[],
    );
    let refused = properties(&Sections::parse(&whole).unwrap()).unwrap_err();
    assert_eq!(refused.condition, Condition::InvalidField);
}

#[test]
fn an_encoded_body_survives_a_trip_through_amqp_0_9_1() {
    let mut whole = BytesMut::new();
    Writer::new(&mut whole).descriptor(VALUE).string("text");
    let republished = Message {
        original: None,
        ..published(&whole.freeze())
    };
    let out = delivered(&republished, Occasion::default());
    assert_eq!(
        amqp10_wire::message::request(&out).map(|(_, body)| body),
        Ok(Value::String("text"))
    );

    let mislabelled = Message {
        body: Bytes::from_static(b"no sections"),
        ..republished
    };
    assert!(
        Sections::parse(&delivered(&mislabelled, Occasion::default()))
            .unwrap()
            .has_data()
    );
}

#[test]
fn the_broker_replaces_its_own_annotations_and_keeps_the_others() {
    let annotations = [
        ("x-exchange", Value::Null),
        ("x-delivery-count", Value::Null),
        ("x-mine", Value::U8(1)),
    ];
    let death = Death {
        queue: "q".into(),
        reason: Reason::Expired,
        count: 2,
        time_ms: 7,
        exchange: "before".into(),
        routing_keys: vec!["k".into()],
        original_expiration: Some(100),
    };
    let message = Message {
        deaths: Some(Arc::new(Deaths {
            first: ("q".into(), Some(death.reason), "before".into()),
            entries: vec![death],
        })),
        ..published(&encoded(&annotations, Properties::default(), &[]))
    };
    let out = delivered(
        &message,
        Occasion {
            delivery_count: 3,
            ..Occasion::default()
        },
    );
    let sections = Sections::parse(&out).unwrap();
    let mut names: Vec<_> = sections
        .annotations
        .pairs()
        .filter_map(|(name, _)| name.as_text())
        .collect();
    names.sort_unstable();
    assert!(names.windows(2).all(|pair| pair[0] != pair[1]), "{names:?}");
    for (name, value) in [
        ("x-exchange", Value::String("x")),
        ("x-delivery-count", Value::I64(3)),
        ("x-mine", Value::U8(1)),
        ("x-last-death-reason", Value::String("expired")),
    ] {
        assert_eq!(sections.annotations.get(name), Some(value));
    }
    assert_eq!(
        sections
            .header
            .map(|header| (header.first_acquirer, header.delivery_count)),
        Some((false, 3))
    );

    // A client may publish what it has received.
    let again = properties(&sections).unwrap().headers.unwrap();
    let Some(Field::Array(deaths)) = again.get("x-death") else {
        panic!("no x-death in {again:?}")
    };
    assert!(
        matches!(&deaths[..], [Field::Table(death)] if death.get("count") == Some(&Field::I64(2)))
    );
}

#[test]
fn a_message_of_amqp_0_9_1_gets_the_sections_of_rabbitmqs_table() {
    let stored = Stored {
        headers: headers([
            ("text", "one".into()),
            ("text", "two".into()),
            ("bytes", "a\0".into()),
            ("table", Field::Table(Table::default())),
            ("x-when", Field::Timestamp(u64::MAX)),
        ]),
        message_id: Some(UUID_URN.into()),
        correlation_id: Some("urn:uuid:none".into()),
        reply_to: Some("a/b".into()),
        kind: Some("kind".into()),
        ..Stored::default()
    };
    let out = delivered(&foreign(&stored), Occasion::default());
    let sections = Sections::parse(&out).unwrap();
    let expected = Properties {
        message_id: Value::Uuid(UUID),
        correlation_id: Value::String("urn:uuid:none"),
        reply_to: Some("/queues/a%2Fb"),
        ..Properties::default()
    };
    assert_eq!(sections.properties, expected);
    let application = [
        (Value::String("text"), Value::String("one")),
        (Value::String("bytes"), Value::Binary(b"a\0")),
    ];
    assert!(sections.application_properties.pairs().eq(application));
    assert_eq!(
        sections.annotations.get("x-when"),
        Some(Value::Timestamp(i64::MAX))
    );
    assert_eq!(
        sections.annotations.get("x-basic-type"),
        Some(Value::String("kind"))
    );
}

#[test]
fn a_message_of_mqtt_has_its_response_topic_and_binary_correlation_data() {
    let (mut forwarded, mut metadata) = (BytesMut::new(), BytesMut::new());
    let properties = mqtt_wire::Forwarded {
        response_topic: Some("a/b"),
        correlation_data: Some(b"id"),
        ..Default::default()
    };
    properties.write(&mut forwarded);
    mqtt_wire::Metadata {
        forwarded: &forwarded,
        ..Default::default()
    }
    .write(&mut metadata);
    let stored = Stored {
        headers: headers([("x-reply-to-topic", "a.b".into())]),
        ..Stored::default()
    };
    let original = Some(Original {
        protocol: Original::MQTT,
        metadata: metadata.freeze(),
    });
    let out = delivered(
        &Message {
            original,
            ..foreign(&stored)
        },
        Occasion::default(),
    );
    let sections = Sections::parse(&out).unwrap();
    assert_eq!(
        sections.properties.reply_to,
        Some("/exchanges/amq.topic/a.b")
    );
    assert_eq!(sections.properties.correlation_id, Value::Binary(b"id"));
    assert_eq!(sections.annotations.get("x-reply-to-topic"), None);
}

#[test]
fn the_deepest_header_is_delivered_as_a_valid_message() {
    let deep =
        (1..amqp_wire::table::DEPTH_MAX).fold(Field::Void, |inner, _| Field::Array(vec![inner]));
    let stored = Stored {
        headers: headers([("x-deep", deep)]),
        ..Stored::default()
    };
    let out = delivered(&foreign(&stored), Occasion::default());
    assert!(
        Sections::parse(&out)
            .unwrap()
            .annotations
            .get("x-deep")
            .is_some()
    );
}

#[test]
fn a_damaged_original_never_fails_a_delivery() {
    let given = Properties {
        message_id: Value::String("id"),
        ..Properties::default()
    };
    let message = published(&encoded(
        &[("x-a", Value::Bool(true))],
        given,
        &[("n", Value::U8(1))],
    ));
    let skeleton = message.original.clone().unwrap().metadata;
    for (at, byte) in
        (0..skeleton.len()).flat_map(|at| [0x00, 0x45, 0x77, 0xd0, 0xff].map(|byte| (at, byte)))
    {
        let mut changed = skeleton.to_vec();
        changed[at] = byte;
        for metadata in [changed.into(), skeleton.slice(..at)] {
            let original = Some(Original {
                protocol: Original::AMQP_1_0,
                metadata,
            });
            let out = Bytes::from(delivered(
                &Message {
                    original,
                    ..message.clone()
                },
                Occasion::default(),
            ));
            assert_eq!(
                Sections::parse(&out).unwrap().split(&out).1,
                "body",
                "{at} {byte}"
            );
        }
    }
    let original = Some(Original {
        protocol: Original::AMQP_1_0,
        metadata: Bytes::from_static(b"junk"),
    });
    let out = delivered(
        &Message {
            original,
            ..message
        },
        Occasion::default(),
    );
    assert_eq!(Sections::parse(&out).unwrap().properties, given);
}
