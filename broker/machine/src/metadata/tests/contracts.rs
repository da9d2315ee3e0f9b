use super::*;
use crate::metadata::contract::{Consumer, Contract, Group};
use crate::metadata::feature::Level;

fn set(consumers: Vec<Consumer>) -> Command {
    let contract = Contract {
        name: "orders".to_owned(),
        vhost: "/".to_owned(),
        topics: vec!["orders".to_owned()],
        consumers,
        ..Contract::default()
    };
    Command::SetContract {
        name: contract.name.clone(),
        contract: Some(Box::new(contract)),
    }
}

fn consumer(name: &str) -> Consumer {
    Consumer {
        name: name.to_owned(),
        result_version: 1,
        accepts: vec![1],
        keep_ms: 1_000,
        receipts_max: 1,
        ..Consumer::default()
    }
}

#[test]
fn a_refused_contract_leaves_no_queue_or_topic_behind() {
    let mut cluster = Cluster::with_racks(&["a"]);
    let before = cluster.image.clone();
    let group = Group {
        id: "g".to_owned(),
        from: "absent".to_owned(),
        inbox: "inbox".to_owned(),
    };
    let refusal = cluster.refused(set(vec![
        consumer("first"),
        Consumer {
            group: Some(group),
            ..consumer("second")
        },
    ]));
    assert_eq!(refusal, Refusal::UnknownTopic);
    assert_eq!(
        cluster.image,
        Image {
            index: before.index + 1,
            ..before
        }
    );
}

#[test]
fn contracts_survive_a_snapshot_of_the_image() {
    let mut cluster = Cluster::with_racks(&["a"]);
    cluster.apply(set(vec![Consumer {
        queue: Some("q".to_owned()),
        ..consumer("first")
    }]));
    let read: Image =
        serde_json::from_str(&serde_json::to_string(&cluster.image).unwrap()).unwrap();
    assert_eq!(
        (&read.contracts, &read.vhosts),
        (&cluster.image.contracts, &cluster.image.vhosts)
    );
    assert_eq!(read.vhosts["/"].contracts.consumers["q"].1, "first@1");
}

#[test]
fn checks_and_contracts_are_refused_while_an_older_broker_could_ignore_them() {
    let image = Image {
        level: Level(8),
        ..Image::genesis()
    };
    let config = |key: &str| Command::AlterConfigs {
        resource: crate::metadata::image::ConfigResource::Topic("t".into()),
        changes: vec![(key.to_owned(), Some("x".to_owned()))],
    };
    let keys = [
        "millrace.schema.check",
        "confluent.value.schema.validation",
        "millrace.key.version.header",
    ];
    for command in keys.map(config).into_iter().chain([set(Vec::new())]) {
        assert_eq!(
            image.admits(&command),
            Err(Refusal::LevelTooLow {
                needed: 9,
                finalized: 8
            })
        );
    }
}
