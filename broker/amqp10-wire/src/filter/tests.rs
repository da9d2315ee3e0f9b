use bytes::BytesMut;

use super::*;
use crate::message::APPLICATION_PROPERTIES;
use crate::{Writer, value};

/// A message without a body, for the tests of all filters.
pub(crate) fn metadata() -> BytesMut {
    let mut out = BytesMut::new();
    let properties = Properties {
        message_id: Value::U64(7),
        subject: Some("orders.eu"),
        content_type: Some("text/plain"),
        creation_time: Some(1_000),
        ..Properties::default()
    };
    properties.write(&mut out);
    Writer::new(&mut out)
        .descriptor(APPLICATION_PROPERTIES)
        .map(|to| {
            to.string("region")
                .string("émea")
                .string("price")
                .value(Value::F64(9.5));
            to.string("count")
                .value(Value::I8(3))
                .string("rush")
                .bool(true);
            to.string("and").string("&x").string("nothing").null();
            to.string("a b]").value(Value::Binary(&[0xab]));
        });
    out
}

fn filter(name: &str, fields: &[(&str, Value<'_>)]) -> BytesMut {
    let mut out = BytesMut::from(&[0][..]);
    Writer::new(&mut out).symbol(name).map(|to| {
        for (name, value) in fields {
            to.symbol(name).value(*value);
        }
    });
    out
}

fn admits(name: &str, fields: &[(&str, Value<'_>)]) -> Result<bool, Ignored> {
    let (filter, metadata) = (filter(name, fields), metadata());
    let mut expressions = Expressions::default();
    expressions.add(value::read_checked(&mut &filter[..]).unwrap())?;
    let sections = &Sections::parse_metadata(&metadata).unwrap();
    Ok(expressions.admits(Subject {
        sections,
        priority: None,
        now_ms: 0,
    }))
}

#[test]
fn all_fields_of_a_properties_filter_must_match() {
    let admits = |fields: &[_]| admits("amqp:properties-filter", fields);
    let subject = |text| ("subject", Value::String(text));
    for (text, is) in [
        ("orders.eu", true),
        ("orders", false),
        ("&p:orders", true),
        ("&p:eu", false),
        ("&s:.eu", true),
    ] {
        assert_eq!(admits(&[subject(text)]), Ok(is), "{text}");
    }
    assert_eq!(
        admits(&[subject("&p:"), ("message-id", Value::U64(7))]),
        Ok(true)
    );
    assert_eq!(
        admits(&[subject("&p:"), ("to", Value::String("&p:"))]),
        Ok(false)
    );
    for wrong in [
        &[subject("&x:")][..],
        &[("sender", Value::Null)],
        &[],
        &[subject("a"); FIELDS_MAX + 1],
    ] {
        assert_eq!(admits(wrong), Err(Ignored::Fields));
    }
}

#[test]
fn application_properties_match_by_value_and_not_by_width() {
    for (name, value, is) in [
        ("count", Value::U64(3), true),
        ("count", Value::F32(3.0), true),
        ("count", Value::String("3"), false),
        ("rush", Value::Bool(true), true),
        ("and", Value::String("&&x"), true),
        ("price", Value::Null, true),
        ("missing", Value::Null, false),
    ] {
        assert_eq!(
            admits("amqp:application-properties-filter", &[(name, value)]),
            Ok(is),
            "{name} {value:?}"
        );
    }
}

#[test]
fn sql_does_not_combine_with_property_filters() {
    let properties = filter("amqp:properties-filter", &[("to", Value::String("a"))]);
    let sql = b"\x00\x80\0\0\0\0\0\0\x01\x20\xa1\x04TRUE";
    for (first, second) in [
        (&properties[..], &sql[..]),
        (sql, &properties),
        (&properties, &properties),
    ] {
        let mut expressions = Expressions::default();
        assert_eq!(
            expressions.add(value::read(&mut { first }).unwrap()),
            Ok(())
        );
        assert_eq!(
            expressions.add(value::read(&mut { second }).unwrap()),
            Err(Ignored::Repeated)
        );
    }
}
