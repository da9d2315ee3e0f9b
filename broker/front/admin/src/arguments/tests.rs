use amqp_wire::table::DEPTH_MAX;
use machine::value::Value;
use serde_json::json;

use super::*;

#[test]
fn what_json_can_say_comes_back_the_same() {
    let arguments: Arguments = serde_json::from_value(json!({
        "x-max-length": 10, "x-overflow": "reject-publish", "x-single-active-consumer": true,
        "ratio": 0.5, "nested": {"list": [1, "a", null]},
    }))
    .unwrap();
    let table = from_json(&arguments).unwrap();
    assert_eq!(table["x-max-length"], Value::Int(10));
    assert_eq!(to_json(&table), arguments);
}

#[test]
fn number_too_large_for_amqp_is_told_by_name() {
    let arguments = Arguments::from([("big".to_owned(), json!(u64::MAX))]);
    assert_eq!(from_json(&arguments), Err("big".to_owned()));
}

#[test]
fn what_nests_deeper_than_in_amqp_is_told_by_name() {
    let nested = |levels| (1..levels).fold(json!([]), |inner, _| json!([inner]));
    let arguments = |levels| Arguments::from([("deep".to_owned(), nested(levels))]);
    let deepest = from_json(&arguments(DEPTH_MAX - 1)).unwrap();
    let wire = broker_queue_store::values::to_wire(&deepest);
    let properties = amqp_wire::Properties {
        headers: Some(wire),
        ..amqp_wire::Properties::default()
    };
    assert!(amqp_wire::Properties::parse(properties.to_bytes()).is_ok());
    assert_eq!(from_json(&arguments(DEPTH_MAX)), Err("deep".to_owned()));
}
