mod original;
mod standby;

use model::archive::{ManifestRef, ObjectName, PointRef};

use super::*;
use crate::metadata::archive;
use crate::metadata::image::{ConfigResource, Queue, QueueKind};
use crate::metadata::owner::{Kind, Owned, Owner};
use crate::metadata::policy::{ApplyTo, Author, Policy};
use crate::metadata::restore::cluster::{self, Attempt, Phase, Request};
use crate::metadata::restore::job::{Job, Order, State, Step};
use crate::metadata::restore::tiers::{Obstacle, Stored};
use crate::metadata::restore::{Source, keep_places, plan, transplant};
use crate::policy::Matcher;
use crate::value::{Table, Value};

const ATTEMPT: Uuid = Uuid::from_u128(5);
const NEW_TOPIC: TopicId = TopicId(Uuid::from_u128(99));

fn source() -> Source {
    Source {
        timeline: Uuid::from_u128(7),
        point: PointRef {
            number: 1,
            time_ms: 0,
        },
        cluster_id: "parent".to_owned(),
        behind: 0,
        first_behind: Vec::new(),
    }
}

fn at_newest_level(mut cluster: Cluster) -> Cluster {
    cluster.done(Command::FinalizeLevel {
        level: Levels::BUILD.max,
        registrations: cluster.image.registrations(),
    });
    cluster
}

fn declare(name: &str, quorum: bool, durable: bool, arguments: Table) -> Command {
    Command::DeclareQueue {
        vhost: "/".to_owned(),
        name: name.to_owned(),
        quorum,
        home: BrokerId(2),
        durable,
        auto_delete: false,
        exclusive: None,
        arguments,
    }
}

fn set(resource: ConfigResource, key: &str, value: &str) -> Command {
    let changes = vec![(key.to_owned(), Some(value.to_owned()))];
    Command::AlterConfigs { resource, changes }
}

fn owned(kind: Kind, name: &str) -> Owned {
    Owned {
        kind,
        vhost: if kind == Kind::Queue { "/" } else { "" }.to_owned(),
        name: name.to_owned(),
    }
}

fn parent() -> Cluster {
    let mut parent = at_newest_level(Cluster::with_racks(&["a", "b", "c"]));
    parent.create("orders", spread(6, 3));
    let ttl = Table::from([("x-message-ttl".to_owned(), Value::Int(5))]);
    parent.apply(declare("classic", false, true, Table::new()));
    parent.apply(declare("transient", false, false, Table::new()));
    parent.apply(declare("quorum", true, true, ttl));
    parent.done(set(
        ConfigResource::Topic("orders".into()),
        "retention.ms",
        "5",
    ));
    parent
}

/// Registered brokers 10.. that are not let in.
fn blank(racks: &[&str]) -> Cluster {
    let mut cluster = Cluster::with_racks(&[]);
    for (id, rack) in (10..).zip(racks) {
        cluster.register(id, rack, 100);
    }
    at_newest_level(cluster)
}

fn begin(cluster: &Cluster, parts: usize) -> Command {
    let attempt = Attempt {
        id: ATTEMPT,
        keys: String::new(),
        store: "s3://a".to_owned(),
        source: source(),
        brokers: cluster.image.brokers.keys().copied().collect(),
        parts,
        bytes: 0,
        phase: Phase::Copying,
    };
    Request::Begin(Box::new(attempt)).into()
}

fn stage(cluster: &mut Cluster, parent: &Image) {
    let brokers: Vec<_> = cluster.image.brokers.keys().copied().collect();
    let parts = cluster::parts(&transplant(parent, &cluster.image, &brokers));
    cluster.done(begin(cluster, parts.len()));
    for (number, text) in parts.into_iter().enumerate() {
        assert!(cluster.image.staged_attempt().is_none());
        let attempt = ATTEMPT;
        let part = Request::Stage {
            attempt,
            number,
            text,
        };
        cluster.done(part.into());
    }
}

fn open(cluster: &Cluster) -> Command {
    let (attempt, lives) = (ATTEMPT, cluster.image.registrations());
    Request::Open { attempt, lives }.into()
}

fn restored(parent: &Image, racks: &[&str]) -> Cluster {
    let mut cluster = blank(racks);
    stage(&mut cluster, parent);
    cluster.done(open(&cluster));
    cluster
}

fn queue<'a>(cluster: &'a Cluster, name: &str) -> Option<&'a Queue> {
    cluster.image.vhosts["/"].queues.get(name).map(|of| &**of)
}

#[test]
fn a_cluster_is_restored_onto_any_number_of_brokers() {
    let parent = parent();
    let orders = parent.image.topic_names["orders"];
    for racks in [&["x"][..], &["x", "y"], &["x", "x", "y", "y", "z", "z"]] {
        let cluster = restored(&parent.image, racks);
        let image = &cluster.image;
        let factor = racks.len().min(3);
        let mut leaders = std::collections::BTreeSet::new();
        for partition in &image.topics[&orders].partitions {
            let zones = partition.replicas.iter().map(|id| image.zone(*id));
            assert_eq!(std::collections::BTreeSet::from_iter(zones).len(), factor);
            assert_eq!(partition.isr, partition.replicas);
            assert!(partition.leader.is_some_and(|id| image.is_active(id)));
            assert!(partition.leader_epoch.0 >= 10_000);
            leaders.insert(partition.leader);
        }
        assert_eq!(leaders.len(), racks.len());
        assert!(image.shards.keys().eq(parent.image.shards.keys()));
        for shard in image.shards.values() {
            assert_eq!(shard.voting(image).count(), factor);
        }
        assert_eq!(queue(&cluster, "quorum"), queue(&parent, "quorum"));
        assert_eq!(queue(&cluster, "transient"), None);
        let home = BrokerId(10);
        let classic = queue(&cluster, "classic").map(|classic| classic.kind);
        assert_eq!(classic, Some(QueueKind::Classic { home }));
        assert!(image.next_producer_id > parent.image.next_producer_id + 1_000_000);
        assert!(image.next_queue_id > parent.image.next_queue_id + 100_000);
    }
}

#[test]
fn nothing_that_names_the_parent_is_restored() {
    let mut parent = parent();
    let addresses = "millrace.advertised.addresses";
    parent.done(set(
        ConfigResource::BrokerDefault,
        addresses,
        "0=production",
    ));
    parent.done(set(ConfigResource::BrokerDefault, "log.roll.ms", "7"));
    parent.done(set(ConfigResource::Broker(BrokerId(0)), "log.roll.ms", "8"));
    parent.image.cordoned.insert(BrokerId(10));
    parent.image.security.created_at.insert("app".into(), 900);
    parent.image.index = 1_000;
    let owner = Owner {
        installation: "east".to_owned(),
        namespace: "shop".to_owned(),
        name: "orders".to_owned(),
        uid: "1".to_owned(),
        created: true,
    };
    let object = owned(Kind::Topic, "orders");
    parent.image.owners.insert(object.clone(), owner.into());

    let image = restored(&parent.image, &["x"]).image;
    let kept = [("log.roll.ms".to_owned(), "7".to_owned())];
    assert_eq!(image.configs_of(&ConfigResource::BrokerDefault), kept);
    assert_eq!(image.configs_of(&ConfigResource::Broker(BrokerId(0))), []);
    assert!(image.cordoned.is_empty() && image.security.created_at.is_empty());
    assert!(image.index < 1_000 && image.revision() > 1_000);
    let owner = &image.owners[&object];
    let owner = (&*owner.installation, &*owner.namespace, &*owner.uid);
    assert_eq!(owner, ("unknown", "shop", "restored-1"));
}

#[test]
fn an_image_of_many_parts_survives_a_snapshot_before_it_opens() {
    let mut parent = parent();
    let long = "ü".repeat(cluster::PART_BYTES);
    parent.done(set(ConfigResource::Group("g".into()), "note", &long));
    let mut cluster = blank(&["x"]);
    stage(&mut cluster, &parent.image);
    assert!(cluster.image.staged_attempt().unwrap().parts > 2);
    let snapshot = serde_json::to_string(&cluster.image).unwrap();
    cluster.image = serde_json::from_str(&snapshot).unwrap();
    cluster.done(open(&cluster));
    assert_eq!(cluster.image.configs, parent.image.configs);
}

#[test]
fn no_broker_is_let_in_before_all_present_lives_have_their_replicas() {
    let mut cluster = blank(&["x", "y"]);
    stage(&mut cluster, &parent().image);
    let (id, epoch) = (BrokerId(10), cluster.epoch(10));
    cluster.refused(Command::UnfenceBroker { id, epoch });
    cluster.refused(Request::Finish.into());
    let stale = open(&cluster);
    cluster.register(11, "y", 101);
    assert_eq!(cluster.refused(stale), Refusal::StaleBrokerEpoch);
    assert!(cluster.image.topics.is_empty() && !cluster.image.is_restore_held());

    cluster.done(open(&cluster));
    assert!(cluster.image.is_restore_held() && cluster.image.is_active(id));
    cluster.done(Request::Finish.into());
    assert!(!cluster.image.is_restore_held());
}

#[test]
fn a_restore_overwrites_no_cluster_that_was_used_or_restored() {
    let mut serving = blank(&["x"]);
    serving.unfence(10);
    let mut used = blank(&["x"]);
    used.apply(Command::CreateVhost {
        name: "shop".to_owned(),
    });
    let mut empty_again = restored(&Image::genesis(), &["x"]);
    empty_again.fence(10);
    for mut cluster in [serving, used, empty_again] {
        cluster.refused(begin(&cluster, 1));
    }
}

fn job(live: &Cluster, kind: Kind, name: &str, new_name: &str) -> Result<Box<Job>, Refusal> {
    let order = Order {
        object: owned(kind, name),
        new_name: new_name.to_owned(),
        time_ms: None,
        backup: None,
        timeline: None,
    };
    let plan = plan::plan(&parent().image, &live.image, &order, (NEW_TOPIC, new_name))?;
    Ok(Box::new(Job {
        order,
        source: source(),
        owner: None,
        bytes: 0,
        left_out: plan.left_out,
        state: plan.state,
        started_ms: 0,
        ended_ms: None,
        original: plan.original,
        guard: None,
    }))
}

fn start(live: &mut Cluster, id: &str, kind: Kind, name: &str, new_name: &str) -> Reply {
    let job = job(live, kind, name, new_name).unwrap();
    live.apply(Step::Start(job).of(id))
}

fn create(lives: Vec<(BrokerId, i64)>, stored: Vec<Stored>) -> Command {
    Step::Create { lives, stored }.of("j")
}

fn fill(live: &mut Cluster) {
    let step = Step::Fill {
        before: live.image.restore.jobs["j"].filling(),
        by: BrokerId(0),
        broker_epoch: 0,
    };
    live.done(step.of("j"));
}

#[test]
fn a_topic_appears_when_its_replicas_are_laid_out_and_keeps_its_old_records() {
    let mut live = parent();
    for _ in 0..2 {
        assert_eq!(
            start(&mut live, "j", Kind::Topic, "orders", "old"),
            Reply::Done
        );
    }
    for (id, new_name) in [("j", "other"), ("k", "old"), ("k", "orders"), ("a/b", "x")] {
        let reply = start(&mut live, id, Kind::Topic, "orders", new_name);
        assert!(matches!(reply, Reply::Refused(_)), "{id} {new_name}");
    }
    let mut lives = live.image.registrations();
    lives[1].1 += 1;
    live.refused(create(lives, Vec::new()));
    assert!(!live.image.topic_names.contains_key("old"));

    let lives = live.image.registrations();
    live.done(create(lives, Vec::new()));
    assert_eq!(live.partition(NEW_TOPIC, 5).leader_epoch.0, 1);
    let configs = &live.image.configs[&ConfigResource::Topic("old".into())];
    assert_eq!(&*configs["retention.ms"], "-1");
    assert_eq!(live.image.restore.jobs["j"].left_out, ["retention.ms"]);
}

#[test]
fn a_topic_that_a_client_has_made_meanwhile_fails_the_job_and_stays() {
    let mut live = parent();
    start(&mut live, "j", Kind::Topic, "orders", "old");
    let theirs = live.create("old", spread(1, 1));
    let lives = live.image.registrations();
    live.done(create(lives, Vec::new()));
    assert!(matches!(
        live.image.restore.jobs["j"].state,
        State::Failed(_)
    ));
    assert_eq!(live.image.topic_names["old"], theirs);
}

#[test]
fn an_interrupted_filling_begins_again_with_another_queue() {
    let mut live = parent();
    start(&mut live, "j", Kind::Queue, "quorum", "old");
    fill(&mut live);
    let first = live.image.restore.jobs["j"].filling().unwrap();
    fill(&mut live);
    let second = live.image.restore.jobs["j"].filling().unwrap();
    let filled = |filling| {
        Step::Filled {
            filling,
            messages: 3,
        }
        .of("j")
    };
    live.refused(filled(first));
    assert!(live.image.restore.is_filling(second.queue_id));
    assert!(!live.image.restore.is_filling(first.queue_id));

    live.done(filled(second));
    live.done(Step::Cancel.of("j"));
    assert_eq!(queue(&live, "old").unwrap().id, second.queue_id);
    assert!(!live.image.restore.is_filling(second.queue_id));
}

#[test]
fn a_queue_that_was_being_filled_at_the_point_is_not_restored() {
    for name in ["classic", "quorum"] {
        let mut live = parent();
        start(&mut live, "j", Kind::Queue, name, "half");
        fill(&mut live);
        let cluster = restored(&live.image, &["x"]);
        assert!(queue(&cluster, name).is_some() && queue(&cluster, "half").is_none());

        let order = Order {
            object: owned(Kind::Queue, "half"),
            ..job(&live, Kind::Queue, name, "again").unwrap().order
        };
        let planned = plan::plan(&live.image, &live.image, &order, (NEW_TOPIC, "again"));
        assert!(planned.unwrap_err().to_string().contains("still filling"));
    }
}

#[test]
fn a_cancelled_job_deletes_its_own_queue_and_no_other() {
    for is_replaced in [false, true] {
        let mut live = parent();
        start(&mut live, "j", Kind::Queue, "classic", "old");
        fill(&mut live);
        if is_replaced {
            let (vhost, name) = ("/".to_owned(), "old".to_owned());
            live.done(Command::DeleteQueue { vhost, name });
            live.apply(declare("old", false, true, Table::new()));
        }
        live.done(Step::Cancel.of("j"));
        assert_eq!(queue(&live, "old").is_some(), is_replaced);
    }
}

#[test]
fn no_argument_and_no_policy_drops_the_messages_of_a_restored_queue() {
    let limit = |author| Command::SetPolicy {
        vhost: "/".to_owned(),
        author,
        policy: Policy {
            name: "short".into(),
            pattern: "^old".into(),
            apply_to: ApplyTo::Queues,
            priority: 0,
            definition: Table::from([("max-length".to_owned(), Value::Int(1))]),
        },
    };
    let mut live = parent();
    live.apply(limit(Author::User));
    start(&mut live, "j", Kind::Queue, "quorum", "old");
    fill(&mut live);
    let arguments =
        Matcher::new(&live.image.vhosts["/"]).queue_arguments(queue(&live, "old").unwrap());
    assert!(arguments.keys().eq(["x-restored-from"]), "{arguments:?}");

    live.apply(limit(Author::Operator));
    assert!(job(&live, Kind::Queue, "quorum", "older").is_err());
    assert!(job(&live, Kind::Queue, "quorum", "before").is_ok());
    assert!(job(&live, Kind::Queue, "transient", "before").is_err());
}

#[test]
fn an_absent_broker_keeps_a_place_only_where_a_partition_would_lack_a_replica() {
    let parent = parent().image;
    let (own, absent) = (blank(&["x", "y", "z", "z"]).image, BrokerId(13));
    for (present, has_place) in [(&[10, 11][..], true), (&[10, 11, 12], false)] {
        let present: Vec<_> = present.iter().copied().map(BrokerId).collect();
        let mut image = transplant(&parent, &own, &present);
        keep_places(&mut image, &parent, &[absent]);
        for partition in &image.topics[&parent.topic_names["orders"]].partitions {
            assert_eq!(partition.replicas.len(), 3);
            assert_eq!(partition.replicas.contains(&absent), has_place);
            assert!(!partition.isr.contains(&absent));
        }
    }
}

#[test]
fn a_tiered_topic_is_created_only_with_slabs_of_its_own_timeline_that_are_in_time() {
    let (mut live, timeline) = (parent(), Uuid::from_u128(8));
    let begin_timeline = |fresh| {
        Command::Archive(archive::Request::Begin {
            writer: Uuid::nil(),
            store: "s3://a".to_owned(),
            fresh,
        })
    };
    live.done(begin_timeline(timeline));
    start(&mut live, "j", Kind::Topic, "orders", "old");
    let partition = model::TopicPartition {
        topic: NEW_TOPIC,
        partition: 0,
    };
    let lives = live.image.registrations();
    let with = |timeline, deadline_ms| {
        let manifest = ManifestRef {
            object: ObjectName {
                timeline,
                deadline_ms,
                id: Uuid::nil(),
            },
            start: 0,
            end: 9,
            epoch: 0,
            bytes: 1,
            inherited: 0,
            waits_from: None,
        };
        let stored = Stored {
            partition,
            start: model::Offset(3),
            manifest,
        };
        create(lives.clone(), vec![stored])
    };
    let refusal = |obstacle: Obstacle| Refusal::InUse(obstacle.to_string());
    let late = live.refused(with(timeline, i64::MIN));
    assert_eq!(late, refusal(Obstacle::Late));
    let next = Uuid::from_u128(9);
    let collide = Command::Archive(archive::Request::Collide { timeline });
    let abandon = Command::Archive(archive::Request::Abandon { timeline });
    for (event, obstacle) in [
        (collide, Obstacle::Collided),
        (abandon, Obstacle::NoTimeline),
        (begin_timeline(next), Obstacle::OtherTimeline),
    ] {
        live.done(event);
        assert_eq!(live.refused(with(timeline, i64::MAX)), refusal(obstacle));
        assert!(live.image.restore.jobs["j"].is_running());
        assert!(!live.image.topic_names.contains_key("old"));
    }
    live.done(with(next, i64::MAX));
    let tier = live.image.archive.tier(partition).unwrap();
    assert_eq!((tier.start.0, tier.end().0), (3, 9));
}
