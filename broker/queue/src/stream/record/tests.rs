use std::sync::Arc;

use amqp_wire::{Properties, Table, Value};
use bytes::Bytes;
use model::Offset;
use model::batch::{Batch, Builder, Record};

use super::*;
use crate::message::Original;
use crate::{Death, Deaths, Reason};

const PLACE: Place = Place {
    offset: Offset(7),
    partition: None,
};

fn published(headers: Table) -> Message {
    let properties = Properties {
        content_type: Some("text/plain".into()),
        headers: Some(headers),
        delivery_mode: Some(1),
        expiration: Some("60000".into()),
        message_id: Some("m1".into()),
        ..Properties::default()
    };
    Message {
        exchange: "orders".into(),
        routing_key: "eu.new".into(),
        properties: properties.to_bytes(),
        body: Bytes::from_static(b"body"),
        expiration: Some(60_000),
        ..Message::default()
    }
}

fn stored(message: &Message) -> Record {
    let mut builder = Builder::new(Offset(0));
    push(&mut builder, 1_000, message);
    let batch = Batch::parse(&builder.build().unwrap()).unwrap();
    batch.records().next().unwrap().unwrap()
}

fn properties(message: &Message) -> Properties {
    Properties::parse(message.properties.clone()).unwrap()
}

fn header<'a>(record: &'a Record, name: &str) -> Option<&'a str> {
    let header = record.headers.iter().find(|(key, _)| key == name)?;
    Some(std::str::from_utf8(header.1.as_ref()?).unwrap())
}

#[test]
fn a_kafka_consumer_reads_the_headers_of_a_message_as_text() {
    let nested = Table(vec![("a".into(), Value::I8(1))]);
    let message = published(Table(vec![
        ("text".into(), "grün".into()),
        ("number".into(), Value::I16(-5)),
        ("flag".into(), Value::Bool(true)),
        ("nothing".into(), Value::Void),
        ("nested".into(), Value::Table(nested)),
        (ENVELOPE.into(), "not ours".into()),
    ]));
    let record = stored(&message);
    assert_eq!(record.key.as_deref(), Some(&b"eu.new"[..]));
    assert_eq!(record.value.as_deref(), Some(&b"body"[..]));
    assert_eq!(record.timestamp, 1_000);
    let read = ["text", "number", "flag", "nothing", "nested"].map(|name| header(&record, name));
    let expected = [
        Some("grün"),
        Some("-5"),
        Some("true"),
        None,
        Some("{\"a\":1}"),
    ];
    assert_eq!(read, expected);
    let envelopes = record.headers.iter().filter(|(key, _)| key == ENVELOPE);
    assert_eq!(envelopes.count(), 1);
}

#[test]
fn an_amqp_consumer_gets_what_was_published_and_where_it_lies() {
    let message = published(Table(vec![("n".into(), Value::U16(5))]));
    let got = super::message(stored(&message), PLACE);
    let mut expected = properties(&message);
    let headers = expected.headers.as_mut().unwrap();
    headers.set("x-stream-offset", Value::I64(7));
    assert_eq!(properties(&got), expected);
    assert_eq!((&*got.exchange, &*got.routing_key), ("orders", "eu.new"));
    assert_eq!(got.body, message.body);
}

#[test]
fn a_dead_letter_keeps_its_history() {
    let death = Death {
        queue: "work".into(),
        reason: Reason::Rejected,
        count: 2,
        time_ms: 5_000,
        exchange: "".into(),
        routing_keys: vec!["work".into()],
        original_expiration: None,
    };
    let deaths = Deaths {
        entries: vec![death],
        first: ("work".into(), Some(Reason::Rejected), "".into()),
    };
    let message = Message {
        deaths: Some(Arc::new(deaths)),
        ..published(Table::default())
    };
    let record = stored(&message);
    assert_eq!(header(&record, "x-first-death-queue"), Some("work"));
    assert_eq!(super::message(record, PLACE).deaths, message.deaths);
}

#[test]
fn a_record_claims_no_longer_history_than_a_message_has() {
    let death = |number| Death {
        queue: format!("q{number}").into(),
        reason: Reason::Expired,
        count: 1,
        time_ms: 1,
        exchange: "".into(),
        routing_keys: vec!["key".into(); 10_000],
        original_expiration: None,
    };
    let deaths = Deaths {
        entries: (0..200).map(death).collect(),
        first: ("q199".into(), Some(Reason::Expired), "".into()),
    };
    let forged = Message {
        deaths: Some(Arc::new(deaths)),
        ..published(Table::default())
    };
    let deaths = message(stored(&forged), PLACE).deaths.unwrap();
    assert_eq!(
        (deaths.entries.len(), &*deaths.entries[99].queue),
        (100, "q99")
    );
    let keys = deaths.entries.iter().map(|death| death.routing_keys.len());
    assert!(keys.sum::<usize>() < 500);
}

#[test]
fn a_record_of_a_kafka_client_is_a_message() {
    let record = Record {
        timestamp: 5_999,
        key: Some(Bytes::from_static(b"k1")),
        value: None,
        headers: vec![
            ("a".into(), Some(Bytes::from_static(b"\xff\x00"))),
            ("b".into(), None),
        ],
        ..Record::default()
    };
    let place = Place {
        partition: Some(2),
        ..PLACE
    };
    let message = message(record, place);
    assert_eq!((&*message.exchange, &*message.routing_key), ("", "k1"));
    assert!(message.body.is_empty() && message.persistent);
    let properties = properties(&message);
    assert_eq!(properties.timestamp, Some(5));
    let expected = Table(vec![
        ("a".into(), Value::LongStr(Bytes::from_static(b"\xff\x00"))),
        ("b".into(), Value::Void),
        ("x-stream-offset".into(), Value::I64(7)),
        ("x-stream-partition".into(), Value::I32(2)),
    ]);
    assert_eq!(properties.headers, Some(expected));
}

#[test]
fn a_key_that_is_no_routing_key_comes_in_a_header_and_headers_fit_a_frame() {
    let key = Bytes::from_static(b"\xff\xfe");
    let large = Bytes::from(vec![b'x'; HEADERS_BYTES_MAX]);
    let record = Record {
        key: Some(key.clone()),
        headers: vec![("a".into(), None), ("large".into(), Some(large))],
        ..Record::default()
    };
    let message = message(record, PLACE);
    assert_eq!(&*message.routing_key, "");
    let headers = properties(&message).headers.unwrap();
    assert_eq!(headers.get("large"), None);
    assert_eq!(headers.get("a"), Some(&Value::Void));
    assert_eq!(headers.get("x-record-key"), Some(&Value::Binary(key)));
}

#[test]
fn a_message_that_is_published_for_later_waits_in_the_log() {
    let message = Message {
        delay_ms: Some(500),
        ..published(Table::default())
    };
    let record = stored(&message);
    assert_eq!(header(&record, DELIVER_AT), Some("1500"));
    assert_eq!(super::message(record, PLACE).delay_ms, None);
}

#[test]
fn the_original_stays_until_a_kafka_application_edits_the_headers() {
    let headers = vec![
        ("a".into(), Value::I16(1)),
        ("b".into(), "2".into()),
        ("c".into(), Value::Void),
    ];
    let sent = Message {
        original: Some(Original {
            protocol: Original::AMQP_1_0,
            metadata: Bytes::from_static(b"sections"),
        }),
        annotations: Some(Arc::new([("x-a".to_owned(), Bytes::new())].into())),
        deaths: broker_queue_store::testing::with_everything().deaths,
        delay_ms: Some(1),
        ..published(Table(headers))
    };
    let mut retained = Builder::new(Offset(0));
    push_retained(&mut retained, 1_000, &sent);
    let retained = Batch::parse(&retained.build().unwrap()).unwrap();
    for record in [stored(&sent), retained.records().next().unwrap().unwrap()] {
        let read = message(record, PLACE);
        assert_eq!(
            (&read.original, &read.annotations),
            (&sent.original, &sent.annotations)
        );
    }
    let edits: [fn(&mut Record); 3] = [
        |record| record.headers[0].1 = Some("changed".into()),
        |record| drop(record.headers.remove(0)),
        |record| record.headers.push(("new".into(), None)),
    ];
    for edit in edits {
        let mut record = stored(&sent);
        edit(&mut record);
        assert!(!message(record, PLACE).has_protocol_metadata());
    }
}
