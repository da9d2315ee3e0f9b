use api::config::topic::Settings;
use machine::metadata::command::{Assignment, Reply};
use machine::metadata::feature::{Level, Levels};
use model::{Offset, TopicId, TopicPartition};

use super::*;

struct Cluster {
    image: Image,
    file: BTreeMap<String, String>,
}

/// `key=value` sets a key, and a key alone removes it.
fn changes(text: &str) -> Vec<Change> {
    let change = |word: &str| match word.split_once('=') {
        Some((key, value)) => (key.to_owned(), Some(value.to_owned())),
        None => (word.to_owned(), None),
    };
    text.split_whitespace().map(change).collect()
}

fn alter(text: &str) -> Command {
    Command::AlterConfigs {
        resource: ConfigResource::Topic("t".into()),
        changes: changes(text),
    }
}

impl Cluster {
    /// The topic `t` has `configs`, which nothing has checked.
    fn new(url: &str, configs: &str) -> Self {
        let mut file = BTreeMap::from([("millrace.object.store.url".to_owned(), url.to_owned())]);
        report_store(&mut file);
        let mut image = Image::genesis();
        image.level = archive::LEVEL;
        let id = BrokerId(0);
        let register = Command::RegisterBroker {
            id,
            incarnation: Default::default(),
            rack: None,
            endpoints: Vec::new(),
            previous_epoch: None,
            last_life: None,
            levels: Levels::BUILD,
        };
        let Reply::Registered { epoch } = image.apply(register, 0, 1) else {
            panic!("the broker is not registered");
        };
        image.apply(Command::UnfenceBroker { id, epoch }, 0, 2);
        let create = Command::CreateTopic {
            name: "t".to_owned(),
            id: TopicId(Default::default()),
            assignment: Assignment::Manual(vec![vec![id]]),
            configs: Vec::new(),
        };
        image.apply(create, 0, 3);
        assert_eq!(image.apply(alter(configs), 0, 4), Reply::Done);
        Self { image, file }
    }

    /// Empty if the command passes.
    fn refusal(&self, command: &Command) -> String {
        let (this, file) = (BrokerId(0), &self.file);
        let checked = Rules { this, file }.check(&self.image, command);
        checked.err().map(|why| why.to_string()).unwrap_or_default()
    }

    fn settings(&self) -> Settings {
        let resource = ConfigResource::Topic("t".into());
        layered(
            BrokerId(0),
            &self.file,
            &self.image,
            &resource,
            Settings::resolve,
        )
    }
}

const STORE: &str = "file:///store";
const ON: &str = "remote.storage.enable=true";

#[test]
fn each_rule_refuses_a_change_that_breaks_it() {
    for (url, before, change, expected) in [
        (STORE, "", ON, ""),
        (STORE, "cleanup.policy=compact", ON, "cleanup.policy=delete"),
        (
            STORE,
            ON,
            "cleanup.policy=delete,compact",
            "cleanup.policy=delete",
        ),
        (STORE, ON, "cleanup.policy=", ""),
        (
            STORE,
            ON,
            "retention.ms=5 local.retention.ms=6",
            "must not be more than retention.ms",
        ),
        (STORE, ON, "retention.ms=5 local.retention.ms=5", ""),
        (STORE, ON, "local.retention.ms=-1", "must not be -1"),
        (
            STORE,
            ON,
            "retention.bytes=5 local.retention.bytes=6",
            "more than retention.bytes",
        ),
        (STORE, ON, "local.retention.bytes=6", ""),
        (STORE, ON, "remote.log.copy.disable=true", ""),
        (
            STORE,
            ON,
            "remote.log.copy.disable=true local.retention.ms=5",
            "identical value",
        ),
        (STORE, ON, "remote.storage.enable=false", DELETE_ON_DISABLE),
        (STORE, ON, "remote.storage.enable", DELETE_ON_DISABLE),
        (
            STORE,
            ON,
            "remote.storage.enable remote.log.delete.on.disable=true",
            "",
        ),
        // An older release has accepted these.
        ("", "", "retention.ms=5 local.retention.ms=6", ""),
        ("", "", ON, ""),
        ("", "cleanup.policy=compact", ON, ""),
        ("", ON, "retention.ms=5 local.retention.ms=6", ""),
        ("", ON, "remote.storage.enable", ""),
    ] {
        let refusal = Cluster::new(url, before).refusal(&alter(change));
        assert!(
            refusal.contains(expected) && refusal.is_empty() == expected.is_empty(),
            "{before}, then {change}: {refusal}"
        );
    }
}

#[test]
fn a_lower_level_and_an_internal_topic_are_refused() {
    let mut cluster = Cluster::new(STORE, "");
    let internal = Command::AlterConfigs {
        resource: ConfigResource::Topic("__consumer_offsets".into()),
        changes: changes(ON),
    };
    assert!(
        cluster
            .refusal(&internal)
            .contains("belongs to the cluster")
    );
    cluster.image.level = Level(9);
    assert!(cluster.refusal(&alter(ON)).contains("feature level 10"));
}

#[test]
fn a_default_does_not_compact_a_tiered_topic() {
    let mut cluster = Cluster::new(STORE, ON);
    let (topic, partition) = (TopicId(Default::default()), 0);
    let tiers = &mut cluster.image.archive.tiers;
    tiers.insert(TopicPartition { topic, partition }, Offset(0));
    let default = Command::AlterConfigs {
        resource: ConfigResource::BrokerDefault,
        changes: changes("log.cleanup.policy=compact"),
    };
    assert!(cluster.refusal(&default).contains("tiered topic t"));

    cluster
        .file
        .insert(DEFAULT_POLICY.to_owned(), "compact".to_owned());
    assert!(!cluster.settings().compact);
    cluster.file.remove(SYSTEM_ENABLE);
    assert!(cluster.settings().compact);
}

#[test]
fn the_local_retention_is_the_total_one_unless_it_is_set() {
    let local = |configs| {
        let settings = Cluster::new(STORE, configs).settings();
        (settings.local_retention_ms, settings.local_retention_bytes)
    };
    assert_eq!(local("retention.ms=9"), (Some(9), None));
    assert_eq!(
        local("local.retention.ms=-1 local.retention.bytes=0"),
        (None, Some(0))
    );
}
