//! Overrides of a live queue's arguments.

use super::super::feature::Level;
use super::super::policy::{ApplyTo, Author, Policy};
use super::*;
use crate::policy::Matcher;
use crate::value::{Table, Value};

const LENGTH: &str = "x-max-length";
const TTL: &str = "x-message-ttl";

/// `None` is the override that switches an argument off.
fn table(entries: &[(&str, Option<i64>)]) -> Table {
    let value = |number: Option<i64>| number.map_or(Value::Void, Value::Int);
    let entries = entries.iter();
    entries.map(|(k, v)| ((*k).to_owned(), value(*v))).collect()
}

fn declaration(arguments: &[(&str, Option<i64>)]) -> Command {
    Command::DeclareQueue {
        vhost: "/".to_owned(),
        name: "q".to_owned(),
        quorum: false,
        home: BrokerId(0),
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: table(arguments),
    }
}

fn overriding(overrides: &[(&str, Option<i64>)]) -> Command {
    Command::OverrideQueue {
        vhost: "/".to_owned(),
        name: "q".to_owned(),
        id: 0,
        overrides: table(overrides),
    }
}

fn cluster() -> Cluster {
    let mut cluster = Cluster::with_racks(&["a"]);
    cluster.apply(declaration(&[(LENGTH, Some(10)), (TTL, Some(5))]));
    cluster
}

fn effective(cluster: &Cluster) -> Table {
    let vhost = &cluster.image.vhosts["/"];
    Matcher::new(vhost).queue_arguments(&vhost.queues["q"])
}

#[test]
fn overrides_take_the_place_of_arguments_and_of_earlier_overrides() {
    let mut cluster = cluster();
    cluster.done(overriding(&[(LENGTH, Some(99)), (TTL, None)]));
    assert_eq!(effective(&cluster), table(&[(LENGTH, Some(99))]));
    cluster.done(overriding(&[(TTL, Some(7))]));
    let expected = table(&[(LENGTH, Some(10)), (TTL, Some(7))]);
    assert_eq!(effective(&cluster), expected);
    cluster.done(overriding(&[]));
    assert_eq!(cluster.image.vhosts, self::cluster().image.vhosts);
}

#[test]
fn a_policy_bounds_an_override_as_it_bounds_an_argument() {
    let mut cluster = cluster();
    cluster.done(Command::SetPolicy {
        vhost: "/".to_owned(),
        author: Author::Operator,
        policy: Policy {
            name: "p".into(),
            pattern: "".into(),
            apply_to: ApplyTo::Queues,
            priority: 0,
            definition: table(&[("max-length", Some(50))]),
        },
    });
    for (given, expected) in [(Some(20), 20), (Some(99), 50), (None, 50)] {
        cluster.done(overriding(&[(LENGTH, given)]));
        assert_eq!(effective(&cluster)[LENGTH], Value::Int(expected));
    }
}

#[test]
fn a_redeclare_is_compared_in_all_but_the_overridden_arguments() {
    let mut cluster = cluster();
    cluster.done(overriding(&[(LENGTH, Some(99))]));
    for length in [&[(LENGTH, Some(10))][..], &[(LENGTH, Some(99))], &[]] {
        let again = declaration(&[length, &[(TTL, Some(5))]].concat());
        assert_eq!(cluster.apply(again), Reply::Declared { created: false });
    }
    let other = cluster.refused(declaration(&[(LENGTH, Some(10)), (TTL, Some(6))]));
    assert!(matches!(other, Refusal::Inequivalent(_)));
    assert_eq!(effective(&cluster)[LENGTH], Value::Int(99));
}

#[test]
fn overrides_need_level_9_and_die_with_their_queue() {
    let mut cluster = cluster();
    let command = overriding(&[(LENGTH, Some(99))]);
    cluster.image.level = Level(8);
    assert!(cluster.image.admits(&command).is_err());
    cluster.done(command.clone());
    let (vhost, name) = ("/".to_owned(), "q".to_owned());
    cluster.done(Command::DeleteQueue { vhost, name });
    cluster.apply(declaration(&[]));
    assert_eq!(cluster.refused(command), Refusal::NotFound("q".into()));
    assert_eq!(effective(&cluster), Table::new());
}
