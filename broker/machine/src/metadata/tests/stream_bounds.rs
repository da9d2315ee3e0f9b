//! Policies as configs of the topics of streams.

use super::super::command::StreamTopic;
use super::super::feature::Level;
use super::super::image::ConfigResource;
use super::super::policy::{ApplyTo, Author, Policy};
use super::*;
use crate::policy;
use crate::value::{Table, Value};

/// What the streams here are declared with.
const OWN: &str = "retention.bytes=500 retention.ms=-1";

fn cluster(level: i16) -> Cluster {
    let mut cluster = Cluster::with_racks(&["a"]);
    cluster.image.level = Level(level);
    cluster
}

fn declare(cluster: &mut Cluster, name: &str, shared: bool) {
    let configs = [("retention.ms", "-1"), ("retention.bytes", "500")];
    let configs = configs.map(|(key, value)| (key.to_owned(), value.to_owned()));
    let reply = cluster.apply(Command::DeclareStream {
        vhost: "/".to_owned(),
        name: name.to_owned(),
        arguments: [("x-max-length-bytes".to_owned(), Value::Int(500))].into(),
        topic: StreamTopic {
            name: name.to_owned(),
            shared,
            id: TopicId(Uuid::from_u128(cluster.image.index.into())),
            replication_factor: 1,
            configs: configs.to_vec(),
        },
    });
    assert_eq!(reply, Reply::Declared { created: true });
}

fn definition(settings: &[(&str, Value)]) -> Table {
    let settings = settings.iter().cloned();
    settings
        .map(|(name, value)| (name.to_owned(), value))
        .collect()
}

/// For the names that begin with `s`.
fn set(author: Author, settings: &[(&str, Value)]) -> Command {
    Command::SetPolicy {
        vhost: "/".to_owned(),
        author,
        policy: Policy {
            name: "p".into(),
            pattern: "^s".into(),
            apply_to: ApplyTo::Queues,
            priority: 0,
            definition: definition(settings),
        },
    }
}

fn clear(author: Author) -> Command {
    Command::ClearPolicy {
        vhost: "/".to_owned(),
        author,
        name: "p".to_owned(),
    }
}

fn age(age: &str) -> (&'static str, Value) {
    ("max-age", Value::String(age.to_owned()))
}

fn bytes(bytes: i64) -> (&'static str, Value) {
    ("max-length-bytes", Value::Int(bytes))
}

#[track_caller]
fn check(cluster: &Cluster, topic: &str, expected: &str) {
    let configs = cluster
        .image
        .configs_of(&ConfigResource::Topic(topic.into()));
    let configs: Vec<_> = configs.iter().map(|(k, v)| format!("{k}={v}")).collect();
    assert_eq!(configs.join(" "), expected);
}

#[test]
fn a_policy_takes_the_place_of_a_streams_arguments_until_it_is_removed() {
    let mut cluster = cluster(7);
    declare(&mut cluster, "s-before", false);
    declare(&mut cluster, "other", false);
    let segment = ("stream-max-segment-size-bytes", Value::Int(1));
    cluster.done(set(Author::User, &[age("1h"), bytes(900), segment]));
    declare(&mut cluster, "s-after", false);
    let bounded = "retention.bytes=900 retention.ms=3600000 segment.bytes=1048576";
    check(&cluster, "s-before", bounded);
    check(&cluster, "s-after", bounded);
    check(&cluster, "other", OWN);
    cluster.done(clear(Author::User));
    check(&cluster, "s-before", OWN);
    check(&cluster, "s-after", OWN);
}

#[test]
fn of_a_users_and_an_operators_bound_the_stricter_holds() {
    let mut cluster = cluster(7);
    declare(&mut cluster, "s", false);
    for (command, expected) in [
        (set(Author::Operator, &[bytes(300)]), 300),
        (set(Author::User, &[bytes(900)]), 300),
        (set(Author::User, &[bytes(200)]), 200),
        (clear(Author::User), 300),
        (clear(Author::Operator), 500),
    ] {
        cluster.done(command);
        let expected = format!("retention.bytes={expected} retention.ms=-1");
        check(&cluster, "s", &expected);
    }
}

#[test]
fn no_policy_holds_for_a_topic_that_a_stream_only_shows() {
    let mut cluster = cluster(7);
    cluster.create("s-found", spread(1, 1));
    declare(&mut cluster, "s-found", true);
    cluster.done(set(Author::User, &[age("1s")]));
    declare(&mut cluster, "s-made", true);
    check(&cluster, "s-found", "");
    check(&cluster, "s-made", OWN);
}

#[test]
fn a_policy_leaves_the_configs_that_it_does_not_change() {
    let mut cluster = cluster(7);
    declare(&mut cluster, "s", false);
    cluster.done(Command::AlterConfigs {
        resource: ConfigResource::Topic("s".into()),
        changes: vec![("retention.ms".to_owned(), Some("77".to_owned()))],
    });
    cluster.done(set(Author::User, &[bytes(900)]));
    check(&cluster, "s", "retention.bytes=900 retention.ms=77");
}

#[test]
fn policies_that_are_there_hold_for_streams_once_the_level_is_7() {
    let mut cluster = cluster(6);
    declare(&mut cluster, "s-before", false);
    cluster.done(set(Author::User, &[age("1s")]));
    declare(&mut cluster, "s-after", false);
    let bounded = "retention.bytes=500 retention.ms=1000";
    for (level, expected) in [(6, OWN), (7, bounded)] {
        cluster.done(Command::FinalizeLevel {
            level,
            registrations: cluster.image.registrations(),
        });
        check(&cluster, "s-before", expected);
        check(&cluster, "s-after", expected);
    }
}

#[test]
fn a_policy_with_an_age_that_is_none_is_refused() {
    let check = |text| policy::check(Author::User, &definition(&[age(text)]));
    assert!(check("7D").is_ok());
    assert!(check("1w").is_err());
}
