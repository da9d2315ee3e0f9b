#![allow(clippy::unwrap_used)]

use serde_json::json;

use super::*;
use crate::metadata::command::{Command, Refusal};
use crate::metadata::feature::Level;
use crate::metadata::image::{Destination, Image};

/// One value of each scalar type, in an array.
fn scalars() -> Value {
    Value::Array(vec![
        Value::Void,
        Value::Bool(true),
        Value::Int(-1),
        Value::Float(0.5),
        Value::Decimal {
            scale: 2,
            unscaled: 314,
        },
        Value::String("text".to_owned()),
        Value::Bytes(vec![255]),
        Value::Timestamp(7),
    ])
}

/// Tables and arrays in turn, with siblings at each level.
fn nested(depth: usize) -> Value {
    (1..depth).fold(scalars(), |inner, level| {
        if level % 2 == 0 {
            Value::Array(vec![Value::Int(1), inner, Value::Array(Vec::new())])
        } else {
            let entries = [("a", inner), ("b", Value::Table(Table::new()))];
            Value::Table(entries.map(|(name, value)| (name.to_owned(), value)).into())
        }
    })
}

#[test]
fn a_value_of_any_depth_is_read_back() {
    for depth in 1..=DEPTH_MAX {
        let value = nested(depth);
        let text = serde_json::to_string(&value).unwrap();
        assert_eq!(text.starts_with(r#"{"Flat":"#), depth > NESTED_MAX);
        assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), value);
    }
}

#[test]
fn a_shallow_value_has_the_form_that_older_builds_read() {
    let scalars = json!([
        "Void", {"Bool": true}, {"Int": -1}, {"Float": 0.5}, {"Decimal": {"scale": 2, "unscaled": 314}},
        {"String": "text"}, {"Bytes": [255]}, {"Timestamp": 7},
    ]);
    let expected = json!({"Table": {"a": {"Array": scalars}, "b": {"Table": {}}}});
    assert_eq!(json!(nested(2)), expected);
}

#[test]
fn a_damaged_flat_value_is_refused() {
    let void = json!({"Scalar": "Void"});
    for damaged in [
        json!({"Flat": []}),
        json!({"Flat": [void, void]}),
        json!({"Flat": [void, {"Array": 2}]}),
        json!({"Flat": [{"Table": ["a"]}]}),
        json!(nested(DEPTH_MAX + 1)),
    ] {
        assert!(serde_json::from_value::<Value>(damaged).is_err());
    }
}

#[test]
fn the_flat_form_is_logged_only_from_level_9_on() {
    let admits = |level, depth| {
        let image = Image {
            level: Level(level),
            ..Image::genesis()
        };
        image.admits(&Command::Bind {
            vhost: "/".to_owned(),
            source: "amq.headers".to_owned(),
            destination: Destination::Queue("q".into()),
            routing_key: String::new(),
            arguments: Table::from([("deep".to_owned(), nested(depth))]),
        })
    };
    assert_eq!(admits(8, NESTED_MAX), Ok(()));
    let too_low = Refusal::LevelTooLow {
        needed: 9,
        finalized: 8,
    };
    assert_eq!(admits(8, NESTED_MAX + 1), Err(too_low));
    assert_eq!(admits(9, NESTED_MAX + 1), Ok(()));
}
