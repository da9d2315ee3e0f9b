use model::archive::{LogKey, ManifestRef};
use model::{Epoch, Offset, TopicPartition};

use super::archive::{LOG, TIMELINE, TOPIC, backed_up, is_taken, publication};
use super::*;
use crate::metadata::archive::{Publication, Request};
use crate::metadata::feature::Level;
use crate::metadata::image::ConfigResource;
use crate::metadata::tier::{Change, Step, TieredProducers};

const AT: TopicPartition = TopicPartition {
    topic: TOPIC,
    partition: 0,
};

fn change(step: Step) -> Change {
    Change {
        partition: AT,
        by: BrokerId(0),
        leader_epoch: Epoch(0),
        step,
    }
}

fn command(change: Change) -> Command {
    let changes = vec![change];
    Command::Archive(Request::Tier { changes })
}

fn begin(start: i64) -> Step {
    Step::Begin {
        start: Offset(start),
        matching: Some(publication().manifest.object),
    }
}

fn trim(start: i64) -> Step {
    let start = Offset(start);
    Step::Trim { start }
}

/// The start and the end of the tier.
fn range(cluster: &Cluster) -> Option<(i64, i64)> {
    let tier = cluster.image.archive.tier(AT)?;
    Some((tier.start.0, tier.end().0))
}

fn take(cluster: &mut Cluster, step: Step) -> Option<(i64, i64)> {
    cluster.done(command(change(step)));
    range(cluster)
}

/// The store has the offsets 0 to 4.
fn tiered() -> Cluster {
    let mut cluster = backed_up();
    assert!(is_taken(&mut cluster, publication()));
    assert_eq!(take(&mut cluster, begin(0)), Some((0, 5)));
    cluster
}

fn publishes(cluster: &mut Cluster, (start, end, epoch): (i64, i64, i64)) -> bool {
    let first = publication();
    let mut object = first.manifest.object;
    object.id = Uuid::from_u128(100 + u128::from(cluster.image.index));
    let next = Publication {
        before: cluster
            .image
            .archive
            .manifests
            .get(&LOG)
            .map(|of| of.object),
        manifest: ManifestRef {
            object,
            start,
            end,
            epoch,
            ..first.manifest
        },
        ..first
    };
    is_taken(cluster, next)
}

fn alter(key: &str, value: &str) -> Command {
    Command::AlterConfigs {
        resource: ConfigResource::Topic("t".into()),
        changes: vec![(key.to_owned(), Some(value.to_owned()))],
    }
}

#[test]
fn only_the_leader_changes_a_tier_and_only_at_level_10() {
    let mut cluster = tiered();
    for step in [trim(3), Step::End] {
        let (by, leader_epoch) = (BrokerId(1), Epoch(1));
        cluster.done(command(Change { by, ..change(step) }));
        cluster.done(command(Change {
            leader_epoch,
            ..change(step)
        }));
    }
    assert_eq!(range(&cluster), Some((0, 5)));
    cluster.image.level = Level(9);
    assert!(cluster.image.admits(&command(change(Step::End))).is_err());
    assert_eq!(take(&mut cluster, Step::End), None);
    assert!(cluster.image.archive.manifests.is_empty());
    assert_eq!(take(&mut cluster, trim(3)), None);
}

#[test]
fn the_start_never_goes_back_and_a_trim_of_everything_forgets_the_manifest() {
    let mut cluster = tiered();
    assert_eq!(take(&mut cluster, trim(3)), Some((3, 5)));
    assert_eq!(take(&mut cluster, trim(1)), Some((3, 5)));
    assert_eq!(take(&mut cluster, begin(0)), Some((3, 5)));
    assert_eq!(take(&mut cluster, trim(7)), Some((7, 7)));
    assert!(cluster.image.archive.manifests.is_empty());
}

#[test]
fn a_manifest_keeps_every_record_from_the_start_on() {
    let mut cluster = tiered();
    take(&mut cluster, trim(2));
    for losing in [(0, 4, 0), (0, 5, 1), (3, 9, 0)] {
        assert!(!publishes(&mut cluster, losing), "{losing:?}");
    }
    assert!(publishes(&mut cluster, (2, 5, 0)));
    assert!(publishes(&mut cluster, (2, 9, 1)));
    take(&mut cluster, trim(10));
    assert!(!publishes(&mut cluster, (11, 20, 1)));
    assert!(publishes(&mut cluster, (10, 20, 1)));
}

#[test]
fn a_tier_begins_without_a_manifest_that_is_another_or_starts_later() {
    let mut cluster = backed_up();
    assert!(publishes(&mut cluster, (0, 5, 0)));
    assert_eq!(take(&mut cluster, begin(0)), Some((0, 0)));

    let (mut cluster, mut later) = (backed_up(), publication());
    later.manifest.start = 2;
    assert!(is_taken(&mut cluster, later));
    assert_eq!(take(&mut cluster, begin(1)), Some((1, 1)));
}

#[test]
fn tiered_records_outlast_a_withdrawal_a_timeline_and_a_snapshot() {
    let mut cluster = tiered();
    let manifests = vec![(LogKey::Partition(AT), publication().manifest.object)];
    cluster.done(Command::Archive(Request::Withdraw { manifests }));
    cluster.done(Command::Archive(Request::Abandon { timeline: TIMELINE }));
    let snapshot = serde_json::to_vec(&cluster.image).unwrap();
    cluster.image = serde_json::from_slice(&snapshot).unwrap();
    assert_eq!(range(&cluster), Some((0, 5)));
}

#[test]
fn a_deleted_topic_leaves_no_tier_and_no_manifest() {
    let mut cluster = tiered();
    cluster.done(Command::DeleteTopic { id: TOPIC });
    let archive = &cluster.image.archive;
    assert!(archive.tiers.is_empty() && archive.manifests.is_empty());
}

#[test]
fn of_compaction_and_tiering_the_first_one_holds() {
    let mut cluster = tiered();
    cluster.done(alter("remote.storage.enable", "true"));
    let refused = cluster.apply(alter("cleanup.policy", "delete, compact"));
    assert!(matches!(refused, Reply::Refused(Refusal::InvalidConfig(_))));

    let mut cluster = backed_up();
    cluster.done(alter("cleanup.policy", "compact"));
    assert_eq!(take(&mut cluster, begin(0)), None);
}

#[test]
fn the_bound_of_tiered_producers_needs_level_11_and_ends_with_the_tier() {
    let bound = |ids_below| TieredProducers {
        end: Offset(5),
        ids_below,
    };
    let mut cluster = tiered();
    cluster.image.level = Level(10);
    let is_admitted = |step| cluster.image.admits(&command(change(step))).is_ok();
    assert!(is_admitted(trim(1)) && !is_admitted(Step::Producers(bound(7))));

    (cluster.image.level, cluster.image.next_producer_id) = (Level(11), 1000);
    // The last id is of a mirror's source, or made up.
    for (ids_below, new_from) in [(7, 7), (3, 7), (1001, 7)] {
        take(&mut cluster, Step::Producers(bound(ids_below)));
        let archive = &cluster.image.archive;
        assert_eq!(archive.tiered_producers[&AT], bound(ids_below));
        assert_eq!(archive.new_producers_from, Some(new_from));
    }
    take(&mut cluster, Step::End);
    assert!(cluster.image.archive.tiered_producers.is_empty());
}
