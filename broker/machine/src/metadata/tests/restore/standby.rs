use model::archive::LogKey;

use super::*;
use crate::metadata::restore::handover::{self, Request as Handing};
use crate::metadata::restore::places::{self, Places};
use crate::metadata::restore::standby::{self, Following, Primary, Request as Order, Start};

const STEP: Uuid = Uuid::from_u128(11);

fn ids(cluster: &Cluster) -> Vec<BrokerId> {
    cluster.image.brokers.keys().copied().collect()
}

fn following(cluster: &Cluster) -> Box<Following> {
    let primary = Primary {
        lineage: Uuid::nil(),
        store: "s3://a".to_owned(),
        named: None,
        timeline: source().timeline,
        origin: None,
    };
    let (keys, ring) = (String::new(), places::ring(&cluster.image, &ids(cluster)));
    Box::new(Following {
        primary,
        keys,
        ring,
    })
}

fn step(cluster: &Cluster, absent: &[i32]) -> standby::Step {
    standby::Step {
        id: STEP,
        source: source(),
        ring: following(cluster).ring,
        absent: absent.iter().copied().map(BrokerId).collect(),
        is_final: false,
    }
}

fn standby_at(is_final: bool) -> Cluster {
    let mut cluster = blank(&["a", "b", "c"]);
    cluster.done(Order::Follow(following(&cluster)).into());
    cluster.done(Order::Aim(Box::new(step(&cluster, &[]))).into());
    cluster.done(
        Order::Commit {
            step: STEP,
            is_final,
        }
        .into(),
    );
    cluster
}

fn is_refused(cluster: &mut Cluster, command: impl Into<Command>) -> bool {
    matches!(cluster.apply(command.into()), Reply::Refused(_))
}

fn seal(cluster: &Cluster) -> Order {
    let (step, brokers) = (STEP, ids(cluster));
    Order::Seal { step, brokers }
}

fn stage_sealed(cluster: &mut Cluster) {
    stage_sealed_of(cluster, Phase::Finished);
}

/// `primary` is the phase of the primary's own restore.
fn stage_sealed_of(cluster: &mut Cluster, primary: Phase) {
    cluster.done(seal(cluster).into());
    let mut image = transplant(&parent().image, &cluster.image, &ids(cluster));
    let mut attempt = Attempt {
        id: ATTEMPT,
        keys: String::new(),
        store: String::new(),
        source: source(),
        brokers: ids(cluster),
        parts: 0,
        bytes: 0,
        phase: primary,
    };
    image.restore.cluster = Some(attempt.clone().into());
    let parts = cluster::parts(&image);
    (attempt.parts, attempt.phase) = (parts.len(), Phase::Copying);
    cluster.done(Order::Begin(Box::new(attempt)).into());
    for (number, text) in parts.into_iter().enumerate() {
        let attempt = ATTEMPT;
        cluster.done(
            Request::Stage {
                attempt,
                number,
                text,
            }
            .into(),
        );
    }
}

fn since(cluster: &Cluster) -> u64 {
    cluster.image.restore.handover.unwrap().since
}

fn hand_over(cluster: &mut Cluster) {
    cluster.done(Handing::Begin.into());
    cluster.done(
        Handing::Close {
            since: since(cluster),
        }
        .into(),
    );
    let (since, point) = (since(cluster), source().point);
    cluster.done(Handing::Record { since, point }.into());
}

#[test]
fn a_standby_starts_only_by_an_order_and_is_promoted_only_at_a_final_point() {
    let mut cluster = standby_at(false);
    let sealing = seal(&cluster);
    assert!(is_refused(&mut cluster, sealing));
    assert!(is_refused(&mut cluster, Order::Order(Start::Promote)));
    assert!(is_refused(
        &mut cluster,
        declare("q", false, true, Table::new())
    ));
    cluster.done(Order::Order(Start::FailOver).into());
    assert!(is_refused(&mut cluster, Order::Withdraw));
    stage_sealed(&mut cluster);
    cluster.done(open(&cluster));
    assert!(!cluster.image.is_restore_held() && cluster.image.restore.standby.is_none());
    assert!(!cluster.image.restore.taken_over.unwrap().is_lossless);

    let mut cluster = standby_at(true);
    cluster.done(Order::Order(Start::Promote).into());
    stage_sealed(&mut cluster);
    cluster.done(open(&cluster));
    assert!(!cluster.image.is_restore_held() && !cluster.image.is_restoring());
    assert!(cluster.image.restore.taken_over.unwrap().is_lossless);
}

#[test]
fn the_standby_of_a_held_primary_starts_held() {
    let mut cluster = standby_at(true);
    cluster.done(Order::Order(Start::Promote).into());
    stage_sealed_of(&mut cluster, Phase::Held);
    cluster.done(open(&cluster));
    assert!(cluster.image.is_restore_held() && !cluster.image.is_restoring());
}

#[test]
fn a_new_step_ends_an_attempt_to_start() {
    let mut cluster = standby_at(false);
    cluster.done(Order::Order(Start::FailOver).into());
    stage_sealed(&mut cluster);
    cluster.done(Order::Aim(Box::new(step(&cluster, &[12]))).into());
    let opening = open(&cluster);
    assert!(is_refused(&mut cluster, opening));
    assert!(cluster.image.is_restoring());
}

#[test]
fn a_cluster_with_data_becomes_a_standby_only_after_its_final_point_or_when_told() {
    let fail_back = |cluster: &Cluster, discards| Order::FailBack {
        following: following(cluster),
        discards,
    };
    let mut cluster = parent();
    for refused in [
        Order::Follow(following(&cluster)),
        fail_back(&cluster, false),
    ] {
        assert!(is_refused(&mut cluster, refused));
    }
    hand_over(&mut cluster);
    cluster.done(fail_back(&cluster, false).into());
    assert!(cluster.image.is_blank() && cluster.image.is_restoring());
    assert!(cluster.image.brokers.values().all(|broker| broker.fenced));

    let mut told = parent();
    told.done(fail_back(&told, true).into());
    assert!(told.image.topics.is_empty());
}

#[test]
fn a_cancelled_handover_keeps_clients_out_if_a_point_may_be_final() {
    let mut cluster = parent();
    cluster.done(Handing::Begin.into());
    let outdated = Handing::Close {
        since: since(&cluster),
    };
    cluster.done(Handing::Cancel.into());
    assert!(!cluster.image.is_handing_over());
    cluster.done(Handing::Begin.into());
    assert!(is_refused(&mut cluster, outdated));

    hand_over(&mut cluster);
    let json = serde_json::to_string(&cluster.image).unwrap();
    assert!(
        serde_json::from_str::<Image>(&json)
            .unwrap()
            .is_handing_over()
    );
    let restored = restored(&cluster.image, &["a"]);
    assert!(!restored.image.is_handing_over());
    cluster.done(Handing::Cancel.into());
    let phase = cluster.image.restore.handover.map(|of| of.phase);
    assert_eq!(phase, Some(handover::Phase::Reopening));
    cluster.done(
        Handing::Reopen {
            since: since(&cluster),
        }
        .into(),
    );
    assert!(!cluster.image.is_handing_over());
}

#[test]
fn a_log_keeps_its_place_and_always_has_a_member() {
    let (mut parent, own) = (parent(), blank(&["a", "a", "b"]));
    assert_eq!(following(&own).ring, [10, 12, 11].map(BrokerId));
    let before = places::places(&parent.image, &step(&own, &[]));
    parent.create("later", spread(3, 1));
    let after = places::places(&parent.image, &step(&own, &[]));
    assert!(before.iter().all(|(log, at)| after.get(log) == Some(at)));

    let without = places::places(&parent.image, &step(&own, &[12]));
    let is_alone = |places: &Places| places.values().any(|at| *at == [BrokerId(12)]);
    assert!(is_alone(&after) && !is_alone(&without));
    let mut image = transplant(&parent.image, &own.image, &[10, 11].map(BrokerId));
    assert!(places::settle(&mut image.clone(), &after).is_err());
    places::settle(&mut image, &without).unwrap();
    let orders = &image.topics[&image.topic_names["orders"]];
    for (partition, placed) in (0..).zip(&orders.partitions) {
        let topic = orders.id;
        let log = LogKey::Partition(model::TopicPartition { topic, partition });
        assert_eq!(placed.replicas.len(), without[&log].len());
        assert_eq!(
            (placed.isr.len(), &placed.emptied[..]),
            (2, &[BrokerId(12)][..])
        );
    }
}
