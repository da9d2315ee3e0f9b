use api::admin::Holdings;
use crds::broker_cluster::RebuildStatus;

use super::*;

type Change = fn(&mut [Broker]);

/// Three brokers. The local volume of broker 0 has been lost for long enough, and is replaceable.
fn cluster(change: Change) -> Vec<Broker> {
    let broker = |id: i32| Broker {
        id,
        pod_uid: Some(format!("pod-{id}")),
        ready: id != 0,
        claim: Some(Claim {
            uid: format!("claim-{id}"),
            deleted: false,
        }),
        lost: (id == 0).then_some(Lost {
            volume: true,
            wait: None,
        }),
        unfenced: id != 0,
        holdings: Some(Holdings::default()),
    };
    let mut brokers: Vec<Broker> = (0..3).map(broker).collect();
    change(&mut brokers);
    brokers
}

fn record(claim: Option<&str>) -> RebuildStatus {
    RebuildStatus {
        broker: 0,
        pod_uid: "pod-0".to_owned(),
        claim_uid: claim.map(str::to_owned),
    }
}

fn only_copy(brokers: &mut [Broker]) {
    brokers[0].holdings = Some(Holdings {
        irreplaceable: 2,
        irreplaceable_names: vec!["partition orders-3".to_owned()],
        ..Holdings::default()
    });
}

fn claim_deleted(brokers: &mut [Broker]) {
    brokers[0].claim.as_mut().unwrap().deleted = true;
}

fn returned(brokers: &mut [Broker]) {
    (brokers[0].lost, brokers[0].ready, brokers[0].unfenced) = (None, true, true);
}

fn delete_pod(force: bool) -> Next {
    Next::DeletePod { broker: 0, force }
}

#[test]
fn a_lost_volume_is_recorded_then_its_claim_and_its_pod_are_deleted() {
    let current = record(Some("claim-0"));
    let step = |change: Change| plan::next(&cluster(change), Some(&current));
    assert_eq!(
        plan::next(&cluster(|_| {}), None),
        Next::Record(current.clone())
    );
    assert_eq!(step(|_| {}), Next::DeleteClaim(0));
    assert_eq!(step(claim_deleted), delete_pod(true));
    let starting =
        step(|b| (b[0].pod_uid, b[0].claim, b[0].lost) = (Some("new".into()), None, None));
    assert_eq!(starting, Next::Wait([].into()));
    let back = step(|b| {
        returned(b);
        (b[0].pod_uid, b[0].claim) = (Some("new".into()), None);
    });
    assert_eq!(back, Next::Finish);
}

#[test]
fn nothing_is_recorded_or_deleted_while_one_condition_is_missing() {
    let cases: [(Change, &str); 5] = [
        (only_copy, "only copy of partition orders-3 and 1 more"),
        (|b| b[0].holdings = None, "cannot confirm"),
        (|b| b[0].unfenced = true, "still hear from it"),
        (|b| b[1].ready = false, "broker 1 is not ready"),
        (
            |b| b[0].lost.as_mut().unwrap().wait = Some("later".into()),
            "later",
        ),
    ];
    for (change, words) in cases {
        let Next::Wait(reasons) = plan::next(&cluster(change), None) else {
            panic!("no wait for: {words}");
        };
        assert!(reasons[&0].contains(words), "{reasons:?}");
        let recorded = plan::next(&cluster(change), Some(&record(Some("claim-0"))));
        assert_eq!(recorded, Next::Finish, "{words}");
    }
}

#[test]
fn a_volume_that_can_follow_its_pod_is_kept_with_its_only_copies() {
    let brokers = cluster(|b| {
        only_copy(b);
        b[0].lost.as_mut().unwrap().volume = false;
    });
    assert_eq!(plan::next(&brokers, None), Next::Record(record(None)));
    assert_eq!(plan::next(&brokers, Some(&record(None))), delete_pod(true));
}

#[test]
fn a_node_that_returns_keeps_its_claim_unless_that_is_deleted_already() {
    let current = record(Some("claim-0"));
    let step = |change: Change| plan::next(&cluster(change), Some(&current));
    assert_eq!(step(returned), Next::Finish);
    let too_late = step(|b| {
        returned(b);
        claim_deleted(b);
    });
    assert_eq!(too_late, delete_pod(false));
    let needed_again = step(|b| {
        returned(b);
        claim_deleted(b);
        only_copy(b);
    });
    assert!(matches!(needed_again, Next::Wait(why) if why[&0].contains("only copy")));
}
