//! Elections after restarts, at level 10.

use model::{BrokerId, TopicId, TopicPartition};
use uuid::Uuid;

use super::super::command::{Command, Reply};
use super::super::feature::Levels;
use super::super::image::ConfigResource;
use super::super::longest::{LogEnd, choose};
use super::super::partition::SINGLE_WITHDRAWAL_LEVEL;
use super::super::recovery::{IsrChange, LEVEL, Request};
use super::super::restarted::{Kept, LastLife};
use super::{Cluster, brokers, manual};

struct Scene {
    cluster: Cluster,
    topic: TopicId,
}

/// A broker, its log's end, and its leader epochs with their first offsets.
type Log<'a> = (i32, i64, &'a [(i32, i64)]);

const ONE: &[(i32, i64)] = &[(0, 0)];

impl Scene {
    fn new(min: usize) -> Self {
        let mut cluster = Cluster::with_racks(&["a", "b", "c"]);
        cluster.image.level = LEVEL;
        cluster.done(Command::AdoptInSyncDefault { min });
        let topic = cluster.create("t", manual(&[&[0, 1, 2]]));
        Self { cluster, topic }
    }

    fn after_outage(min: usize, returned: &[(i32, Kept)]) -> Self {
        let mut scene = Self::new(min);
        scene.fence(&[0, 1, 2]);
        for (id, kept) in returned {
            scene.restart(*id, *kept);
        }
        scene
    }

    fn flush_each_record(&mut self) {
        self.cluster.done(Command::AlterConfigs {
            resource: ConfigResource::Topic("t".into()),
            changes: vec![("flush.messages".to_owned(), Some("1".to_owned()))],
        });
    }

    fn fence(&mut self, ids: &[i32]) {
        let lives = ids
            .iter()
            .map(|id| (BrokerId(*id), self.cluster.epoch(*id)))
            .collect();
        self.cluster
            .done(Command::Recovery(Request::Fence { lives }));
    }

    fn restart(&mut self, id: i32, kept: Kept) {
        let epoch = self.cluster.epoch(id);
        let reply = self.cluster.apply(Command::RegisterBroker {
            id: BrokerId(id),
            incarnation: Uuid::from_u128(id.unsigned_abs().into()),
            rack: None,
            endpoints: Vec::new(),
            previous_epoch: None,
            last_life: Some(LastLife { epoch, kept }),
            levels: Levels::BUILD,
        });
        assert!(matches!(reply, Reply::Registered { .. }));
        self.cluster.unfence(id);
    }

    /// The elected leader, and whether the election was clean.
    fn elect(&mut self, logs: &[Log<'_>], is_forced: bool) -> Option<(i32, bool)> {
        assert_eq!(self.cluster.partition(self.topic, 0).leader, None);
        let log = |(id, end, epochs): &Log<'_>| {
            let log = LogEnd {
                end: *end,
                epochs: epochs.to_vec(),
            };
            (BrokerId(*id), log)
        };
        let place = TopicPartition {
            topic: self.topic,
            partition: 0,
        };
        let choice = choose(
            &self.cluster.image,
            place,
            &logs.iter().map(log).collect(),
            is_forced,
        )?;
        self.cluster.done(Command::Recovery(Request::Elect {
            choices: vec![choice],
        }));
        let partition = self.cluster.partition(self.topic, 0);
        assert_eq!(
            (partition.leader, &partition.isr),
            (Some(choice.leader), &vec![choice.leader])
        );
        Some((choice.leader.0, choice.is_clean))
    }
}

#[test]
fn any_two_killed_brokers_serve_without_the_third() {
    for min in [1, 2] {
        for (a, b) in [(0, 1), (0, 2), (2, 1)] {
            let mut scene = Scene::after_outage(min, &[(a, Kept::All), (b, Kept::All)]);
            assert_eq!(
                scene.elect(&[(a, 30, ONE), (b, 31, ONE)], false),
                Some((b, true))
            );
        }
    }
}

#[test]
fn election_does_without_a_damaged_log_only_if_a_readable_one_has_kept_as_much() {
    use Kept::{All, Synced, Unknown};
    let logs = [
        (0, LogEnd::DAMAGED.end, &[][..]),
        (1, 20, ONE),
        (2, 30, ONE),
    ];
    for (kept, elected) in [
        ([Synced, Synced, Synced], Some((2, false))),
        ([Synced, Synced, Unknown], Some((2, false))),
        ([Synced, Unknown, Unknown], None),
        ([All, Synced, Synced], None),
    ] {
        let returned: Vec<_> = (0..).zip(kept).collect();
        let mut scene = Scene::after_outage(2, &returned);
        assert_eq!(scene.elect(&logs[..2], false), None, "{kept:?}");
        assert_eq!(scene.elect(&logs[..1], true), None, "{kept:?}");
        assert_eq!(scene.elect(&logs, false), elected, "{kept:?}");
    }
}

#[test]
fn after_a_power_loss_only_synced_acknowledgements_do_without_the_third() {
    let two = [(0, 30, ONE), (1, 20, ONE)];
    let mut scene = Scene::after_outage(2, &[(0, Kept::Synced), (1, Kept::Synced)]);
    assert_eq!(scene.elect(&two, false), None);
    scene.flush_each_record();
    assert_eq!(scene.elect(&two, false), None);
    scene.restart(2, Kept::Synced);
    assert_eq!(
        scene.elect(&[two[0], two[1], (2, 40, ONE)], false),
        Some((2, false))
    );

    let mut scene = Scene::new(2);
    scene.flush_each_record();
    scene.fence(&[0, 1, 2]);
    scene.restart(0, Kept::Synced);
    scene.restart(1, Kept::Synced);
    assert_eq!(scene.elect(&two, false), Some((0, true)));
}

#[test]
fn a_copy_is_not_trusted_even_where_acknowledgements_are_synced() {
    let mut scene = Scene::new(2);
    scene.flush_each_record();
    scene.fence(&[0, 1, 2]);
    scene.restart(0, Kept::Unknown);
    scene.restart(0, Kept::All);
    assert_eq!(scene.elect(&[(0, 30, ONE)], false), None);
}

#[test]
fn a_replica_outside_the_isr_wins_only_by_continuing_the_best_log() {
    for (epochs, leader) in [(&[(0, 0), (3, 30)][..], 2), (&[(0, 0), (3, 29)], 0)] {
        let mut scene = Scene::new(1);
        scene.fence(&[2]);
        scene.fence(&[0, 1]);
        scene.restart(0, Kept::All);
        scene.restart(2, Kept::All);
        assert_eq!(
            scene.elect(&[(0, 30, ONE), (2, 50, epochs)], false),
            Some((leader, true))
        );
    }
}

#[test]
fn an_unclean_election_takes_the_longest_log() {
    let mut scene = Scene::new(1);
    scene.fence(&[0, 1]);
    scene.fence(&[2]);
    scene.restart(0, Kept::All);
    scene.restart(1, Kept::All);
    let logs = [(0, 90, ONE), (1, 40, &[(0, 0), (1, 30)])];
    assert_eq!(scene.elect(&logs, false), None);
    assert_eq!(scene.elect(&logs, true), Some((1, false)));
}

#[test]
fn a_restarted_replica_is_forgotten_once_the_watermark_may_move() {
    let mut scene = Scene::after_outage(1, &[(0, Kept::All), (1, Kept::Synced)]);
    scene.elect(&[(0, 30, ONE), (1, 30, ONE)], false);
    assert_eq!(scene.cluster.partition(scene.topic, 0).reserves(), []);

    let mut scene = Scene::after_outage(2, &[(0, Kept::All), (1, Kept::Synced)]);
    scene.elect(&[(0, 30, ONE), (1, 30, ONE)], false);
    assert_eq!(
        scene.cluster.partition(scene.topic, 0).reserves(),
        brokers(&[1, 2])
    );
}

#[test]
fn a_forced_recovery_waits_for_the_surviving_replicas_and_takes_effect_once() {
    let mut scene = Scene::new(1);
    scene.fence(&[0, 1]);
    let resume = Command::Recovery(Request::Resume {
        number: 1,
        lost: vec![(BrokerId(2), Uuid::from_u128(2))],
        is_cut: true,
    });
    let origin = scene.cluster.image.origin;
    scene.cluster.done(resume.clone());
    assert_ne!(
        scene.cluster.image.origin, origin,
        "brokers keep the logs of forgotten topics"
    );
    assert!(scene.cluster.image.skipped_queues[0].contains(&0));
    let epoch = scene.cluster.partition(scene.topic, 0).leader_epoch;
    assert!(epoch.0 > 10_000);
    scene.cluster.done(resume);
    assert_eq!(scene.cluster.partition(scene.topic, 0).leader_epoch, epoch);
    scene.restart(0, Kept::All);
    assert_eq!(scene.elect(&[(0, 10, ONE)], false), None);
    scene.restart(1, Kept::All);
    assert_eq!(
        scene.elect(&[(0, 10, ONE), (1, 20, ONE)], false),
        Some((1, false))
    );
    assert!(!scene.cluster.partition(scene.topic, 0).accepts_loss);
}

#[test]
fn isr_changes_in_one_command_have_the_effect_of_one_command_for_each() {
    let (mut together, mut apart) = (Scene::new(2), Scene::new(2));
    let topic = together.topic;
    let leader_epoch = together.cluster.partition(topic, 0).leader_epoch;
    let change = |leader, partition_epoch, isr: &[i32]| IsrChange {
        topic,
        partition: 0,
        leader: BrokerId(leader),
        leader_epoch,
        partition_epoch,
        isr: brokers(isr),
    };
    // Only the third and the last are valid.
    let changes = vec![
        change(1, 0, &[1]),
        change(0, 0, &[0, 7]),
        change(0, 0, &[0]),
        change(0, 0, &[0, 1]),
        change(0, 1, &[0, 2]),
    ];
    for change in changes.clone() {
        apart.cluster.apply(Command::AlterPartition {
            topic,
            partition: change.partition,
            leader: change.leader,
            leader_epoch,
            partition_epoch: change.partition_epoch,
            isr: change.isr,
        });
    }
    let all = Request::AlterPartitions { changes };
    together.cluster.done(Command::Recovery(all));
    let agreed = together.cluster.partition(topic, 0);
    assert_eq!(agreed.isr, brokers(&[0, 2]));
    assert_eq!(agreed, apart.cluster.partition(topic, 0));
}

#[test]
fn orderly_restart_of_all_changes_a_record_once_for_each_drain_and_registration() {
    for (level, expected) in [(LEVEL, 8), (SINGLE_WITHDRAWAL_LEVEL, 6)] {
        let mut scene = Scene::new(2);
        scene.cluster.image.level = level;
        (0..3).for_each(|id| scene.cluster.drain(id));
        scene.fence(&[0, 1, 2]);
        (0..3).for_each(|id| scene.restart(id, Kept::All));
        let partition = scene.cluster.partition(scene.topic, 0);
        assert_eq!(partition.partition_epoch, expected);
        let logs = [(0, 10, ONE), (1, 10, ONE), (2, 10, ONE)];
        assert_eq!(scene.elect(&logs, false), Some((1, true)));
    }
}
