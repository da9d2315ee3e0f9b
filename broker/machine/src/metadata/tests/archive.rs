use model::archive::{LogKey, ManifestRef, NamedPoint, ObjectName, PointRef, Window};
use model::{Epoch, TopicPartition};

use super::*;
use crate::metadata::archive::{BACKUPS_MAX, HEALING_LEVEL, Publication, Request};

pub(super) const TIMELINE: Uuid = Uuid::from_u128(7);
pub(super) const TOPIC: TopicId = TopicId(Uuid::from_u128(1));
pub(super) const LOG: LogKey = LogKey::Partition(TopicPartition {
    topic: TOPIC,
    partition: 0,
});

fn begin(store: &str, fresh: Uuid) -> Command {
    Command::Archive(Request::Begin {
        writer: fresh,
        store: store.to_owned(),
        fresh,
    })
}

pub(super) fn backed_up() -> Cluster {
    let mut cluster = Cluster::with_racks(&["a"]);
    cluster.apply(Command::CreateTopic {
        name: "t".to_owned(),
        id: TOPIC,
        assignment: Assignment::Manual(vec![vec![BrokerId(0)]]),
        configs: Vec::new(),
    });
    cluster.done(begin("s3://a", TIMELINE));
    cluster
}

pub(super) fn publication() -> Publication {
    let object = ObjectName {
        timeline: TIMELINE,
        deadline_ms: 100,
        id: Uuid::from_u128(9),
    };
    Publication {
        log: LOG,
        by: BrokerId(0),
        leader_epoch: Some(Epoch(0)),
        before: None,
        manifest: ManifestRef {
            object,
            start: 0,
            end: 5,
            epoch: 0,
            bytes: 1,
            inherited: 0,
            waits_from: None,
        },
        deadline_ms: 100,
    }
}

pub(super) fn is_taken(cluster: &mut Cluster, publication: Publication) -> bool {
    let publications = vec![publication];
    cluster.done(Command::Archive(Request::Publish { publications }));
    cluster.image.archive.manifests.get(&LOG) == Some(&publication.manifest)
}

#[test]
fn only_the_leader_publishes_a_manifest_in_time_and_on_top_of_the_current_one() {
    let mut cluster = backed_up();
    let faults: [fn(&mut Publication); 5] = [
        |one| one.by = BrokerId(1),
        |one| one.leader_epoch = Some(Epoch(1)),
        |one| one.before = Some(one.manifest.object),
        |one| one.deadline_ms = 0,
        |one| one.manifest.object.timeline = Uuid::nil(),
    ];
    for (number, fault) in faults.into_iter().enumerate() {
        let mut faulty = publication();
        fault(&mut faulty);
        assert!(!is_taken(&mut cluster, faulty), "fault {number}");
    }
    assert!(is_taken(&mut cluster, publication()));
}

#[test]
fn another_store_or_a_forced_recovery_begins_a_timeline_without_manifests() {
    let timeline = |cluster: &Cluster| cluster.image.archive.timeline.as_ref().map(|of| of.id);
    let mut cluster = backed_up();
    assert!(is_taken(&mut cluster, publication()));
    cluster.done(begin("s3://a", Uuid::from_u128(8)));
    assert_eq!(timeline(&cluster), Some(TIMELINE));
    assert_eq!(cluster.image.archive.manifests.len(), 1);

    cluster.done(begin("s3://b", Uuid::from_u128(9)));
    assert_eq!(timeline(&cluster), Some(Uuid::from_u128(9)));
    assert!(cluster.image.archive.manifests.is_empty());

    cluster.image.recoveries += 1;
    cluster.done(begin("s3://b", Uuid::from_u128(10)));
    assert_eq!(timeline(&cluster), Some(Uuid::from_u128(10)));
}

fn name(name: &str) -> Command {
    let (name, keep_ms) = (name.to_owned(), None);
    Command::Archive(Request::Name { name, keep_ms })
}

#[test]
fn a_name_that_is_used_again_does_not_get_the_point_of_its_first_use() {
    let mut cluster = backed_up();
    cluster.done(name("nightly"));
    let first = cluster.image.index;
    let forget = Request::Forget {
        name: "nightly".to_owned(),
    };
    cluster.done(Command::Archive(forget));
    cluster.done(name("nightly"));
    let second = cluster.image.index;

    for (number, asked) in [(1, first), (2, second)] {
        let point = PointRef { number, time_ms: 0 };
        let named = vec![NamedPoint {
            name: "nightly".to_owned(),
            asked,
            point,
            keep_until_ms: None,
        }];
        cluster.done(Command::Archive(Request::Record {
            timeline: TIMELINE,
            point,
            window: Window {
                named,
                ..Window::default()
            },
        }));
        let backup = cluster.image.archive.backups.get("nightly");
        let expected = (asked == second).then_some((TIMELINE, point));
        assert_eq!(backup.map(|backup| backup.taken), Some(expected));
    }
}

#[test]
fn a_mark_of_damage_outlasts_the_timeline_but_not_the_expiry() {
    let mut cluster = backed_up();
    cluster.image.level = HEALING_LEVEL;
    let point = |number| PointRef { number, time_ms: 0 };
    let [kept, expiring] = ["kept", "expiring"].map(|text| {
        cluster.done(name(text));
        NamedPoint {
            name: text.to_owned(),
            asked: cluster.image.index,
            point: point(1),
            keep_until_ms: None,
        }
    });
    let record = |number, named| Request::Record {
        timeline: TIMELINE,
        point: point(number),
        window: Window {
            named,
            ..Window::default()
        },
    };
    let mark = |named: &NamedPoint, is_damaged: bool| Request::MarkDamage {
        name: named.name.clone(),
        asked: named.asked,
        object: is_damaged.then(String::new),
    };
    for (request, expected) in [
        (record(1, vec![kept.clone(), expiring.clone()]), ""),
        (mark(&kept, true), "kept"),
        (mark(&expiring, true), "expiring kept"),
        (record(2, vec![kept.clone()]), "kept"),
        (mark(&expiring, true), "kept"),
        (Request::Abandon { timeline: TIMELINE }, "kept"),
        (mark(&kept, false), ""),
    ] {
        cluster.done(Command::Archive(request));
        let marked = Vec::from_iter(cluster.image.archive.damaged.keys().cloned());
        assert_eq!(marked.join(" "), expected);
    }
}

#[test]
fn names_are_plain_and_bounded() {
    let mut cluster = backed_up();
    for bad in ["", "a b", "a\n", &"a".repeat(254)] {
        cluster.refused(name(bad));
    }
    for number in 0..BACKUPS_MAX {
        cluster.done(name(&format!("b{number}")));
    }
    cluster.refused(name("one-more"));
    cluster.done(name("b0"));
}
