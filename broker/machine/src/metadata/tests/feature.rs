//! The level of the log, as brokers of this build and of a later one would meet it.

use super::*;
use crate::metadata::feature::Level;
use crate::metadata::image::ConfigResource;
use crate::value::Value;

const BOTH: Levels = Levels { min: 1, max: 2 };
const OLD: Levels = Levels { min: 1, max: 1 };

fn register(cluster: &mut Cluster, id: i32, levels: Levels) -> Reply {
    cluster.apply(Command::RegisterBroker {
        id: BrokerId(id),
        incarnation: Uuid::from_u128(7),
        rack: None,
        endpoints: Vec::new(),
        previous_epoch: None,
        last_life: None,
        levels,
    })
}

fn raise(cluster: &Cluster) -> Command {
    Command::FinalizeLevel {
        level: 2,
        registrations: cluster.image.registrations(),
    }
}

#[test]
fn a_broker_whose_build_does_not_know_the_level_is_not_let_in() {
    let mut cluster = Cluster::with_racks(&[]);
    register(&mut cluster, 0, BOTH);
    let raised = raise(&cluster);
    cluster.done(raised);
    assert_eq!(cluster.image.level, Level(2));
    let Reply::Refused(refusal) = register(&mut cluster, 1, OLD) else {
        panic!("let in");
    };
    assert_eq!(
        refusal.to_string(),
        "broker 1 carries out the levels 1 to 1 of millrace.version, and the cluster is at 2; start it with a build that knows that level"
    );
    assert!(!cluster.image.brokers.contains_key(&BrokerId(1)));
    assert!(matches!(
        register(&mut cluster, 1, BOTH),
        Reply::Registered { .. }
    ));
}

#[test]
fn the_level_is_not_raised_when_a_broker_has_registered_meanwhile() {
    let mut cluster = Cluster::with_racks(&[]);
    register(&mut cluster, 0, BOTH);
    let asked = raise(&cluster);
    register(&mut cluster, 1, OLD);
    assert_eq!(cluster.refused(asked), Refusal::StaleBrokerEpoch);
    assert_eq!(cluster.image.level, Level(1));
}

#[test]
fn a_command_above_the_level_is_refused_before_it_is_logged() {
    let mut image = Image::genesis();
    let command = Command::ReviseConfigs {
        resource: ConfigResource::BrokerDefault,
        before: Vec::new(),
        changes: Vec::new(),
    };
    let refusal = image.admits(&command).unwrap_err();
    assert_eq!(
        refusal.to_string(),
        "the command needs level 2 of millrace.version, and the cluster is at 1; when every broker has the new build, raise it with kafka-features upgrade --feature millrace.version=2"
    );
    image.level = Level(2);
    assert_eq!(image.admits(&command), Ok(()));
}

#[test]
fn exchanges_of_newer_types_wait_for_their_level() {
    use crate::metadata::image::ExchangeKind as Kind;
    let declare = |kind| Command::DeclareExchange {
        vhost: "/".to_owned(),
        name: "x".to_owned(),
        kind,
        durable: true,
        auto_delete: false,
        internal: false,
        arguments: crate::value::Table::new(),
    };
    let mut image = Image::genesis();
    image.level = Level(2);
    let newer = [
        Kind::ConsistentHash,
        Kind::ModulusHash,
        Kind::Random,
        Kind::LocalRandom,
    ];
    for kind in newer {
        let too_low = Refusal::LevelTooLow {
            needed: 3,
            finalized: 2,
        };
        assert_eq!(image.admits(&declare(kind)), Err(too_low));
    }
    for kind in [Kind::Direct, Kind::Fanout, Kind::Topic, Kind::Headers] {
        assert_eq!(image.admits(&declare(kind)), Ok(()));
    }
    image.level = Level(3);
    assert_eq!(image.admits(&declare(Kind::Random)), Ok(()));
}

#[test]
fn a_new_cluster_begins_at_the_newest_level_and_one_with_a_past_stays_where_it_is() {
    let mut cluster = Cluster::with_racks(&[]);
    assert!(!cluster.image.begins_at(2), "nobody is there");
    register(&mut cluster, 0, BOTH);
    register(&mut cluster, 1, BOTH);
    assert!(cluster.image.begins_at(2));
    let mut restarted = Cluster {
        image: cluster.image.clone(),
        now_ms: 0,
    };
    register(&mut restarted, 0, BOTH);
    assert!(!restarted.image.begins_at(2), "perhaps of an older build");
    let raised = raise(&cluster);
    cluster.done(raised);
    assert!(!cluster.image.begins_at(2), "done");
    let mut mixed = Cluster::with_racks(&[]);
    register(&mut mixed, 0, BOTH);
    register(&mut mixed, 1, OLD);
    assert!(!mixed.image.begins_at(2));
}

#[test]
fn an_image_and_a_registration_of_a_build_without_levels_are_at_the_first() {
    let image = serde_json::to_value(Image::genesis()).unwrap();
    assert_eq!(image.get("level"), None);
    let image: Image = serde_json::from_value(image).unwrap();
    assert_eq!(image.level, Level(1));
    let command = r#"{"RegisterBroker":{"id":1,"incarnation":"00000000-0000-0000-0000-000000000007","rack":null,"endpoints":[]}}"#;
    let Command::RegisterBroker { levels, .. } = serde_json::from_str(command).unwrap() else {
        panic!("another command");
    };
    assert_eq!(levels, OLD);
}

#[test]
fn a_queue_filters_its_topic_from_level_7_on() {
    let mut cluster = Cluster::with_racks(&["a"]);
    let arguments = [("x-source-topic", "orders"), ("x-source-key", "eu.#")];
    let declare = Command::DeclareQueue {
        vhost: "/".to_owned(),
        name: "work".to_owned(),
        quorum: true,
        home: BrokerId(0),
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: arguments
            .map(|(name, text)| (name.to_owned(), Value::String(text.to_owned())))
            .into(),
    };
    cluster.image.level = Level(6);
    assert!(cluster.image.admits(&declare).is_err());
    cluster.image.level = Level(7);
    assert!(cluster.image.admits(&declare).is_ok());
}
