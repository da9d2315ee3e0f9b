use imbl::OrdMap;
use model::{Epoch, Offset, TopicPartition};

use super::*;
use crate::metadata::changes::Changes;
use crate::metadata::link::{
    self, Cause, Definition, EpochNote, Kind, Link, Mirror, Move, NewMirror, Phase, Request,
    SourceEpoch, Stop,
};
use crate::metadata::{failure, recovery, restore};

mod phases;
mod producers;

fn definition(kind: Kind, spec: &str) -> Definition {
    Definition {
        kind,
        spec: spec.into(),
        credentials: None,
        forwards_writes: false,
    }
}

fn put(name: &str, kind: Kind, spec: &str) -> Command {
    Command::Link(Request::Put {
        name: name.into(),
        definition: definition(kind, spec),
        random: 7,
    })
}

fn delete() -> Command {
    Command::Link(Request::Delete { name: "old".into() })
}

fn stopped(cause: Cause) -> Phase {
    let message = "why".into();
    Phase::Stopped(Stop { cause, message })
}

fn promoted(partitions: usize, has_failed_over: bool) -> Phase {
    Phase::Promoted {
        ends: vec![Offset(5); partitions].into(),
        at_ms: 1,
        has_failed_over,
    }
}

const PROMOTING: Phase = Phase::Promoting { until_ms: 9 };

impl Cluster {
    /// With the Kafka link `old`, pinned to the cluster `source`.
    fn linked() -> Self {
        let mut cluster = Self::with_racks(&["a", "b", "c"]);
        cluster.image.level = link::LEVEL;
        cluster.apply(put("old", Kind::Kafka, "{}"));
        cluster.done(cluster.pin("source"));
        cluster
    }

    fn link(&self) -> &Link {
        &self.image.links.by_name["old"]
    }

    fn pin(&self, source_id: &str) -> Command {
        let (link, source_id) = (self.link().id, source_id.into());
        Command::Link(Request::PinSource { link, source_id })
    }

    fn new_mirror(&self, name: &str) -> Command {
        Command::Link(Request::CreateMirror(Box::new(NewMirror {
            link: self.link().id,
            name: name.to_owned(),
            id: TopicId(Uuid::from_u128(u128::from(self.image.index))),
            source_topic: Some(Uuid::from_u128(1)),
            assignment: spread(2, 3),
            configs: Vec::new(),
        })))
    }

    /// It has two partitions.
    fn add_mirror(&mut self, name: &str) -> TopicId {
        self.apply(self.new_mirror(name));
        self.image.topic_names[name]
    }

    fn mirror(&self, topic: TopicId) -> &Mirror {
        &self.image.links.mirrors[&topic]
    }

    fn step(&self, topic: TopicId, to: Phase) -> Move {
        Move {
            topic,
            phase_epoch: self.mirror(topic).phase_epoch,
            to,
        }
    }

    fn enter(&mut self, topic: TopicId, to: Phase) {
        self.done(Command::Link(Request::Move(vec![self.step(topic, to)])));
    }

    fn promote(&mut self, topic: TopicId) {
        self.enter(topic, PROMOTING);
        let partitions = self.image.topics[&topic].partitions.len();
        self.enter(topic, promoted(partitions, false));
    }

    /// Asserts that the command is refused and changes nothing.
    fn refused_whole(&mut self, command: Command) -> String {
        let mut before = self.image.clone();
        let refusal = self.refused(command);
        before.index = self.image.index;
        assert_eq!(self.image, before);
        refusal.to_string()
    }
}

#[test]
fn links_need_their_level_and_leave_no_field_in_an_image_without_them() {
    let cluster = Cluster::with_racks(&["a"]);
    let refusal = cluster.image.admits(&put("old", Kind::Kafka, ""));
    assert!(matches!(
        refusal,
        Err(Refusal::LevelTooLow { needed: 10, .. })
    ));
    assert!(
        !serde_json::to_string(&cluster.image)
            .unwrap()
            .contains("links")
    );
}

#[test]
fn a_change_keeps_the_state_and_the_kind_of_a_link() {
    let mut cluster = Cluster::linked();
    let link = cluster.link().id;
    cluster.add_mirror("orders");
    let (name, groups) = ("old".into(), vec!["billing".into()]);
    let is_paused = true;
    cluster.done(Command::Link(Request::SetPaused { name, is_paused }));
    cluster.done(Command::Link(Request::ReleaseGroups { link, groups }));
    for copied_up_to_ms in [9, 3] {
        cluster.done(Command::Link(Request::NoteProgress {
            link,
            copied_up_to_ms,
        }));
    }
    let expected = Link {
        definition: definition(Kind::Kafka, "other"),
        copied_up_to_ms: Some(9),
        ..cluster.link().clone()
    };
    let reply = cluster.apply(put("old", Kind::Kafka, "other"));
    assert_eq!(reply, Reply::Declared { created: false });
    assert_eq!(*cluster.link(), expected);
    assert!(expected.is_paused && expected.released_groups.contains("billing"));
    cluster.refused_whole(put("old", Kind::Rabbit, "other"));
    assert!(
        cluster
            .refused_whole(cluster.pin("another"))
            .contains("'source'")
    );
}

#[test]
fn a_changed_spec_keeps_the_source_also_without_mirrors() {
    let mut cluster = Cluster::linked();
    cluster.apply(put("old", Kind::Kafka, "changed"));
    cluster.refused_whole(cluster.pin("another"));
    cluster.done(delete());
    cluster.apply(put("old", Kind::Kafka, "changed"));
    cluster.done(cluster.pin("another"));
}

#[test]
fn a_reread_stays_until_it_has_no_group() {
    let mut cluster = Cluster::linked();
    let note = |groups: Vec<String>| {
        let reread = link::Reread {
            link: "old".into(),
            discarded: Default::default(),
            starts: vec![3],
            groups,
        };
        let (topic, reread) = ("orders".into(), reread.into());
        Command::Link(Request::NoteReread { topic, reread })
    };
    cluster.done(note(vec!["billing".to_owned()]));
    cluster.done(delete());
    assert_eq!(cluster.image.links.rereads.len(), 1);
    cluster.done(note(Vec::new()));
    assert!(cluster.image.links.rereads.is_empty());
}

#[test]
fn the_registry_gets_its_mode_back_after_an_import() {
    use crate::metadata::registry::{self, Mode};
    for mode in [Mode::ReadWrite, Mode::ReadOnly, Mode::Import] {
        let mut cluster = Cluster::linked();
        cluster.apply(Command::Registry(registry::Request::SetMode {
            scope: String::new(),
            mode: Some(mode),
            is_forced: true,
        }));
        for _ in 0..2 {
            cluster.done(Command::Link(Request::BeginImport));
            assert_eq!(cluster.image.registry.mode(""), Mode::Import);
        }
        for _ in 0..2 {
            cluster.done(Command::Link(Request::EndImport));
            assert_eq!(cluster.image.registry.mode(""), mode);
            assert_eq!(cluster.image.links.import, None);
        }
    }
}

#[test]
fn names_specs_and_the_number_of_links_are_bounded() {
    let mut cluster = Cluster::linked();
    for name in ["", "..", "a b", "a\"b", "a".repeat(254).as_str()] {
        cluster.refused_whole(put(name, Kind::Kafka, ""));
    }
    cluster.refused_whole(put("big", Kind::Kafka, &" ".repeat(65 << 10)));
    cluster.apply(put("new", Kind::Kafka, ""));
    let link = cluster.image.links.by_name["new"].id;
    let source_id = "x".repeat(2_000).into();
    cluster.refused_whole(Command::Link(Request::PinSource { link, source_id }));
    for number in 2..100 {
        cluster.apply(put(&format!("l{number}"), Kind::Rabbit, ""));
    }
    assert!(
        cluster
            .refused_whole(put("last", Kind::Rabbit, ""))
            .contains("100 links")
    );
    let reply = cluster.apply(put("old", Kind::Kafka, "other"));
    assert_eq!(reply, Reply::Declared { created: false });
}

#[test]
fn a_deleted_link_leaves_its_mirrors_and_its_late_requests_are_refused() {
    let mut cluster = Cluster::linked();
    let orders = cluster.add_mirror("orders");
    cluster.enter(orders, PROMOTING);
    let late = [cluster.new_mirror("late"), cluster.pin("source")];
    cluster.done(delete());
    assert_eq!(cluster.mirror(orders).phase, Phase::Following);
    let promotion = Request::Move(vec![cluster.step(orders, PROMOTING)]);
    assert!(
        cluster
            .refused_whole(Command::Link(promotion))
            .contains("no link")
    );
    cluster.refused_whole(delete());
    cluster.refused_whole(put("old", Kind::Rabbit, ""));

    cluster.apply(put("old", Kind::Kafka, "{}"));
    for command in late {
        cluster.refused_whole(command);
    }
    assert_eq!(cluster.mirror(orders).source_id.as_deref(), Some("source"));
}

#[test]
fn a_mirror_takes_no_name_that_is_in_use_and_ends_with_its_topic() {
    let mut cluster = Cluster::linked();
    cluster.create("own", spread(1, 1));
    for name in ["own", "__consumer_offsets", "a b"] {
        cluster.refused_whole(cluster.new_mirror(name));
    }
    let create = cluster.new_mirror("orders");
    let first = cluster.apply(create.clone());
    let id = cluster.image.topic_names["orders"];
    cluster.enter(id, Phase::FailingOver);
    assert_eq!(cluster.apply(create), first);
    assert_eq!(cluster.mirror(id).phase, Phase::FailingOver);

    let before = cluster.image.clone();
    cluster.done(Command::DeleteTopic { id });
    let changes = Changes::between(&before, &cluster.image);
    let gone = changes.mirrors().map(|(id, of)| (id, of.after.is_none()));
    assert_eq!(gone.collect::<Vec<_>>(), [(id, true)]);
    assert_eq!(changes.links().count(), 0);
}

#[test]
fn only_its_link_adds_partitions_to_a_mirror_until_the_promotion() {
    let mut cluster = Cluster::linked();
    let topic = cluster.add_mirror("orders");
    let grow = |partitions| Command::Link(Request::GrowMirror { topic, partitions });
    let by_client = Command::CreatePartitions {
        topic,
        count: 4,
        assignments: Vec::new(),
    };
    assert!(
        cluster
            .refused_whole(by_client.clone())
            .contains("link 'old'")
    );
    cluster.done(grow(3));
    cluster.done(grow(3));
    cluster.refused_whole(grow(2));
    cluster.promote(topic);
    cluster.refused_whole(grow(4));
    cluster.done(by_client);
}

#[test]
fn failed_records_never_go_to_a_mirror() {
    let policy = |group: &str| Command::SetFailurePolicy {
        group: group.to_owned(),
        policy: Some(Box::new(failure::Policy {
            is_share: false,
            sources: vec!["orders".to_owned()],
            prefix: group.to_owned(),
            tiers_ms: vec![1_000],
            retired_tiers_ms: Vec::new(),
            attempts_max: 2,
            dead_letter_topic: format!("dead.{group}"),
            dead_letter_retention_ms: None,
            is_ordered: false,
            park: None,
            held_max: 10,
        })),
    };
    let mut cluster = Cluster::linked();
    cluster.add_mirror("orders");
    cluster.done(policy("billing"));
    for name in ["dead.billing", "billing.retry.1s", "billing.failed"] {
        assert!(
            cluster
                .refused_whole(cluster.new_mirror(name))
                .contains("'billing'")
        );
    }
    cluster.add_mirror("billing.other");

    let letters = cluster.add_mirror("dead.audit");
    assert!(cluster.refused_whole(policy("audit")).contains("mirror"));
    cluster.promote(letters);
    cluster.done(policy("audit"));
}

#[test]
fn only_a_rabbit_link_is_pinned_again_and_it_forgets_its_progress() {
    let mut cluster = Cluster::linked();
    cluster.apply(put("blue", Kind::Rabbit, ""));
    let (kafka, link) = (cluster.link().id, cluster.image.links.by_name["blue"].id);
    let repin = |link, source_id: &str| {
        let source_id = source_id.into();
        Command::Link(Request::RepinSource { link, source_id })
    };
    cluster.refused_whole(repin(kafka, "another"));
    cluster.done(repin(link, "first"));
    cluster.done(Command::Link(Request::NoteProgress {
        link,
        copied_up_to_ms: 9,
    }));
    cluster.refused_whole(repin(link, &"x".repeat(2_000)));
    cluster.done(repin(link, "second"));
    let blue = &cluster.image.links.by_name["blue"];
    assert_eq!(blue.source_id.as_deref(), Some("second"));
    assert_eq!(blue.copied_up_to_ms, None);
}

#[test]
fn the_promotion_of_a_virtual_host_is_final() {
    let mut cluster = Cluster::linked();
    cluster.apply(put("blue", Kind::Rabbit, ""));
    let (kafka, rabbit) = (cluster.link().id, cluster.image.links.by_name["blue"].id);
    let enter = |link, vhosts: &[&str], to: Phase| {
        let vhosts = vhosts.iter().map(|of| ((*of).into(), to.clone())).collect();
        Command::Link(Request::MoveVhosts { link, vhosts })
    };
    cluster.refused_whole(enter(kafka, &["/"], PROMOTING));
    cluster.done(enter(rabbit, &["a", "b", "c"], PROMOTING));
    cluster.done(enter(rabbit, &["b"], promoted(0, false)));
    cluster.refused_whole(enter(rabbit, &["a", "b"], Phase::Following));
    cluster.done(enter(rabbit, &["b", "c"], promoted(0, true)));
    cluster.done(enter(rabbit, &["a"], Phase::Following));
    let vhosts = cluster.image.links.by_name["blue"].vhosts.values();
    assert!(vhosts.eq(&[promoted(0, false), promoted(0, true)]));
}
