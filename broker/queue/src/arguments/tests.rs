#![allow(clippy::unwrap_used)]

use super::*;

/// Declares a queue `q` with one argument beside its type, and compares what is wrong with it.
#[track_caller]
fn check(quorum: bool, argument: &str, value: Value, expected: &str) {
    let arguments = [(argument.to_owned(), value)].into_iter().collect();
    let said = check_queue("/", "q", quorum, &arguments);
    let said = said.map_or_else(|error| error.to_string(), |()| "fine".to_owned());
    assert_eq!(said, expected);
}

fn text(text: &str) -> Value {
    Value::String(text.to_owned())
}

#[test]
fn numbers_are_refused_with_what_is_wrong_with_them() {
    let cases = [
        ("x-expires", 0, "{value_zero,0}"),
        ("x-expires", -1, "{value_negative,-1}"),
        (
            "x-message-ttl",
            TTL_MS_MAX + 1,
            "{value_too_large,315360000001}",
        ),
        ("x-max-priority", 256, "{max_value_exceeded,256}"),
        ("x-max-length", -1, "{value_negative,-1}"),
        ("x-queue-version", 3, "\"unsupported queue version '3'\""),
        ("x-queue-version", -1, "{value_negative,-1}"),
    ];
    for (argument, number, why) in cases {
        let expected = format!("invalid arg '{argument}' for queue 'q' in vhost '/': {why}");
        check(false, argument, Value::Int(number), &expected);
    }
    for (argument, number) in [
        ("x-message-ttl", TTL_MS_MAX),
        ("x-max-priority", 0),
        ("x-max-length", 0),
        ("x-queue-version", 2),
    ] {
        check(false, argument, Value::Int(number), "fine");
    }
}

#[test]
fn other_types_are_refused_by_their_name() {
    check(
        false,
        "x-message-ttl",
        text("soon"),
        "invalid arg 'x-message-ttl' for queue 'q' in vhost '/': \"expected integer, got longstr\"",
    );
    check(
        false,
        "x-single-active-consumer",
        Value::Int(1),
        "invalid arg 'x-single-active-consumer' for queue 'q' in vhost '/': {unacceptable_type,signedint}",
    );
    check(
        false,
        "x-dead-letter-exchange",
        Value::Int(1),
        "invalid type 'signedint' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'",
    );
}

#[test]
fn an_argument_of_another_queue_type_is_refused() {
    check(
        false,
        "x-delivery-limit",
        Value::Int(1),
        "invalid arg 'x-delivery-limit' for queue 'q' in vhost '/' of queue type rabbit_classic_queue",
    );
    check(
        true,
        "x-max-priority",
        Value::Int(1),
        "invalid arg 'x-max-priority' for queue 'q' in vhost '/' of queue type rabbit_quorum_queue",
    );
    check(true, "x-delivery-limit", Value::Int(1), "fine");
    check(false, "x-of-somebody-else", Value::Void, "fine");
}
