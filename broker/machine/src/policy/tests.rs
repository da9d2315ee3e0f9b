//! Which policy holds, and what comes of it.

use std::sync::Arc;

use super::*;
use crate::metadata::policy::Author;
use crate::value::Value;

fn policy(name: &str, pattern: &str, priority: i64, definition: &[(&str, Value)]) -> Policy {
    let definition = definition.iter();
    let definition = definition.map(|(name, value)| ((*name).to_owned(), value.clone()));
    Policy {
        name: name.into(),
        pattern: pattern.into(),
        apply_to: ApplyTo::All,
        priority,
        definition: definition.collect(),
    }
}

fn matcher(users: Vec<Policy>, operators: Vec<Policy>) -> Matcher {
    let by_name = |policies: Vec<Policy>| {
        let policies = policies.into_iter();
        policies
            .map(|policy| (Arc::clone(&policy.name), Arc::new(policy)))
            .collect()
    };
    Matcher::new(&Vhost {
        policies: by_name(users),
        operator_policies: by_name(operators),
        ..Vhost::default()
    })
}

fn queue(name: &str, quorum: bool, arguments: &[(&str, Value)]) -> Queue {
    let arguments = arguments.iter();
    let arguments = arguments.map(|(name, value)| ((*name).to_owned(), value.clone()));
    Queue {
        vhost: "/".into(),
        name: name.into(),
        id: 1,
        kind: if quorum {
            QueueKind::Quorum {
                shard: model::ShardId(0),
            }
        } else {
            QueueKind::Classic {
                home: model::BrokerId(0),
            }
        },
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: Arc::new(arguments.collect()),
        overrides: None,
        moving_to: None,
        converting_to: None,
        move_attempt: 0,
    }
}

fn text(text: &str) -> Value {
    Value::String(text.to_owned())
}

#[test]
fn the_highest_priority_that_matches_holds_alone() {
    let policies = vec![
        policy(
            "low",
            "^orders",
            0,
            &[("max-length", Value::Int(1)), ("expires", Value::Int(9))],
        ),
        policy("high", "ord", 5, &[("max-length", Value::Int(2))]),
        policy("other", "^payments$", 9, &[("max-length", Value::Int(3))]),
    ];
    let matcher = matcher(policies, vec![]);
    let arguments = matcher.queue_arguments(&queue("orders.new", false, &[]));
    assert_eq!(
        arguments,
        [("x-max-length".to_owned(), Value::Int(2))].into()
    );
}

#[test]
fn bounds_meet_at_the_stricter_one_and_all_else_is_the_declarations() {
    let user = policy(
        "user",
        "",
        0,
        &[
            ("message-ttl", Value::Int(50)),
            ("max-length", Value::Int(500)),
            ("dead-letter-exchange", text("policy")),
            ("overflow", text("reject-publish")),
        ],
    );
    let operator = policy(
        "operator",
        "",
        0,
        &[
            ("max-length", Value::Int(70)),
            ("overflow", text("drop-head")),
        ],
    );
    let own = [
        ("x-message-ttl", Value::Int(80)),
        ("x-max-length", Value::Int(100)),
        ("x-dead-letter-exchange", text("own")),
    ];
    let arguments = matcher(vec![user], vec![operator]).queue_arguments(&queue("q", false, &own));
    assert_eq!(arguments["x-message-ttl"], Value::Int(50));
    assert_eq!(arguments["x-max-length"], Value::Int(70));
    assert_eq!(arguments["x-dead-letter-exchange"], text("own"));
    assert_eq!(arguments["x-overflow"], text("drop-head"));
}

#[test]
fn a_delivery_limit_gives_way_to_none() {
    let limit = |own: i64, policy_: i64| {
        let policy = policy("p", "", 0, &[("delivery-limit", Value::Int(policy_))]);
        let own = [("x-delivery-limit", Value::Int(own))];
        let arguments = matcher(vec![policy], vec![]).queue_arguments(&queue("q", true, &own));
        arguments["x-delivery-limit"].clone()
    };
    assert_eq!(limit(5, 9), Value::Int(5));
    assert_eq!(limit(-1, 9), Value::Int(9));
    assert_eq!(limit(5, -1), Value::Int(5));
}

#[test]
fn what_a_type_does_not_know_means_nothing_to_it() {
    let all = policy(
        "all",
        "",
        0,
        &[
            ("delivery-limit", Value::Int(3)),
            ("alternate-exchange", text("unrouted")),
            ("ha-mode", text("all")),
        ],
    );
    let matcher = matcher(vec![all], vec![]);
    assert_eq!(
        matcher.queue_arguments(&queue("q", false, &[])),
        Table::new()
    );
    let exchange = Exchange {
        name: "e".into(),
        kind: crate::metadata::image::ExchangeKind::Fanout,
        durable: true,
        auto_delete: false,
        internal: false,
        arguments: Table::new(),
    };
    let expected = [("alternate-exchange".to_owned(), text("unrouted"))];
    assert_eq!(matcher.exchange_arguments(&exchange), expected.into());
}

#[test]
fn a_queue_of_parked_messages_heeds_operators_only() {
    let limit = |name, length| policy(name, "", 0, &[("max-length", Value::Int(length))]);
    let expiring = policy("user", "", 0, &[("message-ttl", Value::Int(10))]);
    let matcher = matcher(vec![expiring], vec![limit("operator", 5)]);
    let parked = queue("work.parked", false, &[(PARKED_FROM, text("work"))]);
    let arguments = matcher.queue_arguments(&parked);
    assert_eq!(arguments.get("x-message-ttl"), None);
    assert_eq!(arguments["x-max-length"], Value::Int(5));
}

#[test]
fn definitions_are_checked_as_rabbitmq_checks_them() {
    let check = |author, name: &str, value| {
        let refused = check(author, &[(name.to_owned(), value)].into()).err();
        refused.map(|refused| refused.to_string())
    };
    assert_eq!(check(Author::User, "max-length", Value::Int(0)), None);
    assert_eq!(
        check(Author::User, "max-lenght", Value::Int(0)).unwrap(),
        "Validation failed\n\n[<<\"max-lenght\">>] are not recognised policy settings\n"
    );
    assert!(check(Author::User, "expires", Value::Int(0)).is_some());
    assert!(check(Author::User, "overflow", text("drop-tail")).is_some());
    assert!(check(Author::Operator, "dead-letter-exchange", text("x")).is_some());
    assert!(Pattern::new("(").is_err());
    // A pattern that would take gigabytes when it is compiled.
    assert!(Pattern::new("(((a{1000}){1000}){1000})").is_err());
}

#[test]
fn a_policy_whose_match_reaches_the_bound_gives_way_to_the_next() {
    let limit = [("max-length", Value::Int(1))];
    let costly = policy("costly", "^(a|aa)+(?=b)|a$", 1, &limit);
    let matcher = matcher(vec![costly, policy("next", "^(?!b)", 0, &limit)], vec![]);
    let held = |name: &str| matcher.held_by(name, Subject::ClassicQueue).user.unwrap();
    assert_eq!(&*held("aaa").name, "costly");
    assert_eq!(&*held(&"a".repeat(255)).name, "next");
}
