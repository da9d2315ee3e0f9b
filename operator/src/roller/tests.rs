use super::*;
use api::admin::PartitionName;

const NEW: &str = "new";
const MIN_READY_MS: u64 = 30_000;

fn pod(broker: i32, target: &str) -> Pod {
    Pod {
        name: format!("main-{broker}"),
        uid: format!("uid-{broker}"),
        resource_version: "7".into(),
        broker,
        target: target.into(),
        ready: true,
        ready_since_ms: None,
        terminating: false,
        started: true,
        broken: false,
        trouble: None,
    }
}

fn brokers() -> Brokers {
    Brokers {
        controller: Some(2),
        unfenced: vec![0, 1, 2],
        permit: None,
        verdict: Some(Verdict {
            may_stop: true,
            ..Verdict::default()
        }),
        movable_leaders: None,
    }
}

fn permit(broker: i32, holder: &str, expires_at_ms: i64) -> Permit {
    Permit {
        token: "t".into(),
        broker,
        holder: holder.into(),
        expires_at_ms,
    }
}

fn intent(pod: &Pod) -> Restart {
    Restart {
        pod: pod.name.clone(),
        uid: pod.uid.clone(),
        permit: None,
    }
}

fn step(pods: &[Pod], current: Option<&Restart>, brokers: Option<&Brokers>) -> Next {
    next(
        &World {
            replicas: 3,
            target: NEW,
            pods,
            current,
            brokers,
            paused: false,
            approved: None,
            holder: "me",
            min_ready_ms: MIN_READY_MS,
        },
        0,
    )
}

fn waits_for(step: Next, words: &str) {
    let Next::Wait { why } = step else {
        panic!("does not wait: {step:?}")
    };
    assert!(why.contains(words), "{why:?}");
}

fn is_blocked_by(step: Next, words: &str) {
    let Next::Blocked { why } = step else {
        panic!("is not blocked: {step:?}")
    };
    assert!(why.iter().any(|w| w.contains(words)), "{why:?}");
}

#[test]
fn nothing_to_do_when_every_pod_runs_the_target() {
    let pods = [pod(0, NEW), pod(1, NEW), pod(2, NEW)];
    assert_eq!(step(&pods, None, Some(&brokers())), Next::Idle);
}

#[test]
fn the_highest_ordinal_goes_first_and_the_controller_last() {
    let pods = [pod(0, "old"), pod(1, "old"), pod(2, "old")];
    assert_eq!(
        step(&pods, None, Some(&brokers())),
        Next::Record(intent(&pods[1]))
    );
    let pods = [pod(0, NEW), pod(1, NEW), pod(2, "old")];
    assert_eq!(
        step(&pods, None, Some(&brokers())),
        Next::Record(intent(&pods[2]))
    );
}

#[test]
fn no_restart_begins_while_another_broker_is_missing_or_not_ready() {
    let mut pods = vec![pod(0, "old"), pod(1, "old"), pod(2, "old")];
    pods[0].ready = false;
    // The one that is not ready may go itself: it takes nothing away.
    assert_eq!(
        step(&pods, None, Some(&brokers())),
        Next::Record(intent(&pods[0]))
    );
    let mut pods = vec![pod(0, NEW), pod(1, "old"), pod(2, "old")];
    pods[0].ready = false;
    is_blocked_by(step(&pods, None, Some(&brokers())), "main-0 is not ready");
    is_blocked_by(
        step(&pods[1..], None, Some(&brokers())),
        "broker 0 has no pod",
    );
}

#[test]
fn a_paused_update_restarts_nothing() {
    let pods = [pod(0, "old"), pod(1, NEW), pod(2, NEW)];
    let world = World {
        replicas: 3,
        target: NEW,
        pods: &pods,
        current: None,
        brokers: None,
        paused: true,
        approved: None,
        holder: "me",
        min_ready_ms: MIN_READY_MS,
    };
    assert_eq!(next(&world, 0), Next::Paused { outdated: 1 });
}

#[test]
fn a_restart_goes_by_permit_then_drain_then_delete() {
    let pods = [pod(0, "old"), pod(1, "old"), pod(2, "old")];
    let current = intent(&pods[1]);
    let mut b = brokers();
    assert_eq!(
        step(&pods, Some(&current), Some(&b)),
        Next::Acquire { broker: 1 }
    );
    b.permit = Some(permit(1, "me", 600_000));
    assert_eq!(
        step(&pods, Some(&current), Some(&b)),
        Next::Drain { broker: 1 }
    );
    b.movable_leaders = Some(3);
    assert_eq!(
        step(&pods, Some(&current), Some(&b)),
        Next::Drain { broker: 1 }
    );
    b.movable_leaders = Some(0);
    assert_eq!(
        step(&pods, Some(&current), Some(&b)),
        Next::Delete {
            pod: "main-1".into(),
            uid: "uid-1".into(),
            resource_version: "7".into()
        }
    );
}

#[test]
fn a_verdict_that_turned_after_the_drain_stops_the_delete_and_names_the_partitions() {
    let pods = [pod(0, "old"), pod(1, "old"), pod(2, "old")];
    let current = intent(&pods[1]);
    let mut b = brokers();
    b.permit = Some(permit(1, "me", 600_000));
    b.movable_leaders = Some(0);
    b.verdict = Some(Verdict {
        broker: 1,
        may_stop: false,
        would_block_writes: vec![PartitionName {
            topic: "orders".into(),
            partition: 4,
        }],
        ..Verdict::default()
    });
    is_blocked_by(
        step(&pods, Some(&current), Some(&b)),
        "orders-4 would be below min.insync.replicas without broker 1",
    );
}

#[test]
fn somebody_elses_permit_is_waited_for_and_an_old_one_of_ours_renewed() {
    let pods = [pod(0, "old"), pod(1, "old"), pod(2, "old")];
    let current = intent(&pods[1]);
    let mut b = brokers();
    b.permit = Some(permit(0, "a person", 600_000));
    is_blocked_by(
        step(&pods, Some(&current), Some(&b)),
        "a person holds the restart permit",
    );
    b.permit = Some(permit(1, "me", 1_000));
    b.movable_leaders = Some(0);
    assert_eq!(
        step(&pods, Some(&current), Some(&b)),
        Next::Acquire { broker: 1 }
    );
}

#[test]
fn a_pod_is_never_deleted_twice() {
    let mut pods = vec![pod(0, "old"), pod(1, "old"), pod(2, "old")];
    let current = intent(&pods[1]);
    pods[1].terminating = true;
    waits_for(
        step(&pods, Some(&current), Some(&brokers())),
        "main-1 is stopping",
    );
    let gone = [pods[0].clone(), pods[2].clone()];
    waits_for(
        step(&gone, Some(&current), Some(&brokers())),
        "main-1 is being made anew",
    );
    pods[1] = Pod {
        uid: "another".into(),
        ready: false,
        ..pod(1, NEW)
    };
    waits_for(
        step(&pods, Some(&current), Some(&brokers())),
        "main-1 is starting",
    );
    pods[1].ready = true;
    let mut b = brokers();
    b.unfenced = vec![0, 2];
    waits_for(
        step(&pods, Some(&current), Some(&b)),
        "broker 1 is catching up",
    );
    b.unfenced = vec![0, 1, 2];
    assert_eq!(
        step(&pods, Some(&current), Some(&b)),
        Next::Finish { permit: None }
    );
}

#[test]
fn the_permit_is_given_back_even_if_its_token_was_never_recorded() {
    let mut pods = vec![pod(0, "old"), pod(1, "old"), pod(2, "old")];
    let current = intent(&pods[1]);
    pods[1] = Pod {
        uid: "another".into(),
        ..pod(1, NEW)
    };
    let mut b = brokers();
    b.permit = Some(permit(1, "me", 600_000));
    assert_eq!(
        step(&pods, Some(&current), Some(&b)),
        Next::Finish {
            permit: Some("t".into())
        }
    );
}

#[test]
fn a_change_taken_back_before_the_delete_ends_the_restart() {
    let pods = [pod(0, NEW), pod(1, NEW), pod(2, NEW)];
    let current = intent(&pods[1]);
    assert_eq!(
        step(&pods, Some(&current), Some(&brokers())),
        Next::Finish { permit: None }
    );
}

#[test]
fn a_template_that_cannot_start_stops_the_roll_at_one_broker_and_its_revert_heals_it() {
    // One pod took the bad template; the others still run the old one.
    let mut pods = vec![
        pod(0, "old"),
        Pod {
            ready: false,
            broken: true,
            ..pod(1, NEW)
        },
        pod(2, "old"),
    ];
    let before = Restart {
        pod: "main-1".into(),
        uid: "before".into(),
        permit: Some("t".into()),
    };
    is_blocked_by(step(&pods, Some(&before), Some(&brokers())), "cannot start");
    // Reverted: the target is the old template again and the broken pod is the outdated one.
    for p in &mut pods {
        p.target = if p.broker == 1 {
            "bad".into()
        } else {
            NEW.into()
        };
    }
    assert_eq!(
        step(&pods, Some(&before), Some(&brokers())),
        Next::Finish {
            permit: Some("t".into())
        }
    );
    assert_eq!(step(&pods, None, None), Next::Record(intent(&pods[1])));
    let current = intent(&pods[1]);
    assert!(matches!(
        step(&pods, Some(&current), None),
        Next::Delete { .. }
    ));
}

#[test]
fn nothing_is_deleted_while_no_broker_answers() {
    let pods = [pod(0, "old"), pod(1, "old"), pod(2, "old")];
    is_blocked_by(
        step(&pods, Some(&intent(&pods[1])), None),
        "no broker answers",
    );
}

#[test]
fn a_permit_left_from_a_restart_that_was_called_off_is_given_back() {
    let pods = [pod(0, "old"), pod(1, "old"), pod(2, NEW)];
    let left = Brokers {
        permit: Some(permit(2, "me", i64::MAX)),
        ..brokers()
    };
    assert_eq!(
        step(&pods, Some(&intent(&pods[1])), Some(&left)),
        Next::Finish {
            permit: Some("t".into())
        }
    );
    let others = Brokers {
        permit: Some(permit(2, "somebody", i64::MAX)),
        ..brokers()
    };
    is_blocked_by(
        step(&pods, Some(&intent(&pods[1])), Some(&others)),
        "somebody",
    );
}

#[test]
fn a_pod_that_does_not_start_is_waited_for_with_the_reason() {
    let old = pod(2, "old");
    let new = Pod {
        uid: "another".into(),
        ready: false,
        trouble: Some("its volumes are not mounted yet".into()),
        ..pod(2, NEW)
    };
    let pods = [pod(0, "old"), pod(1, "old"), new];
    waits_for(
        step(&pods, Some(&intent(&old)), Some(&brokers())),
        "main-2 is starting: its volumes are not mounted yet",
    );
}

#[test]
fn pods_that_have_never_started_are_replaced_although_no_broker_answers() {
    let waiting = |broker| Pod {
        ready: false,
        started: false,
        ..pod(broker, "old")
    };
    let pods = [waiting(0), waiting(1), waiting(2)];
    let Next::Record(current) = step(&pods, None, None) else {
        panic!("does not begin")
    };
    assert_eq!(current.pod, "main-2");
    assert!(matches!(
        step(&pods, Some(&current), None),
        Next::Delete { pod, .. } if pod == "main-2"
    ));
    // Alone it has no majority to become ready with: the next one does not wait for that.
    let mut anew = waiting(2);
    anew.uid = "another".into();
    anew.target = NEW.into();
    let pods = [waiting(0), waiting(1), anew];
    assert_eq!(
        step(&pods, Some(&current), None),
        Next::Finish { permit: None }
    );
    let Next::Record(following) = step(&pods, None, None) else {
        panic!("does not go on")
    };
    assert_eq!(following.pod, "main-1");
}

fn world<'a>(pods: &'a [Pod], brokers: &'a Brokers) -> World<'a> {
    World {
        replicas: 3,
        target: NEW,
        pods,
        current: None,
        brokers: Some(brokers),
        paused: false,
        approved: None,
        holder: "me",
        min_ready_ms: MIN_READY_MS,
    }
}

#[test]
fn a_supervised_roll_restarts_the_approved_pod_and_repairs_a_broken_one_unasked() {
    let (mut pods, brokers) = ([0, 1, 2].map(|id| pod(id, "old")), brokers());
    let given = |pods: &[Pod], approved| {
        let mut world = world(pods, &brokers);
        world.approved = Some(approved);
        next(&world, 0)
    };
    let asked = Next::Unapproved {
        approval: "main-1/uid-1".into(),
    };
    assert_eq!(given(&pods, ""), asked);
    assert_eq!(given(&pods, "main-1/earlier"), asked);
    assert_eq!(given(&pods, "main-2/uid-2"), Next::Record(intent(&pods[2])));
    pods[0].broken = true;
    assert_eq!(given(&pods, ""), Next::Record(intent(&pods[0])));
}

#[test]
fn a_pause_calls_off_a_restart_only_before_its_permit() {
    let (pods, mut brokers) = ([0, 1, 2].map(|id| pod(id, "old")), brokers());
    let current = intent(&pods[1]);
    let paused = |brokers: &Brokers| {
        let mut world = world(&pods, brokers);
        (world.paused, world.current) = (true, Some(&current));
        next(&world, 0)
    };
    assert_eq!(paused(&brokers), Next::Finish { permit: None });
    brokers.permit = Some(permit(1, "me", i64::MAX));
    assert_eq!(paused(&brokers), Next::Drain { broker: 1 });
}

#[test]
fn an_expired_permit_of_another_holder_does_not_block() {
    let (pods, mut brokers) = ([0, 1, 2].map(|id| pod(id, "old")), brokers());
    brokers.permit = Some(permit(0, "the hook", 0));
    let next = step(&pods, Some(&intent(&pods[1])), Some(&brokers));
    assert_eq!(next, Next::Acquire { broker: 1 });
}

#[test]
fn the_restart_of_a_broker_that_was_scaled_away_ends() {
    let pods = [0, 1, 2].map(|id| pod(id, NEW));
    let next = step(&pods, Some(&intent(&pod(3, "old"))), Some(&brokers()));
    assert_eq!(next, Next::Finish { permit: None });
}

fn ready_since(since_ms: i64, pod: Pod) -> Pod {
    Pod {
        ready_since_ms: Some(since_ms),
        ..pod
    }
}

#[test]
fn a_restart_begins_only_when_the_other_pods_have_been_ready_for_min_ready() {
    let pods = [pod(0, "old"), ready_since(0, pod(1, NEW)), pod(2, "old")];
    let (brokers, begins) = (brokers(), Next::Record(intent(&pods[0])));
    let mut world = world(&pods, &brokers);
    waits_for(next(&world, 0), "main-1 has been ready for less");
    waits_for(next(&world, 29_999), "update.minReady");
    assert_eq!(next(&world, 30_000), begins);
    world.min_ready_ms = 0;
    assert_eq!(next(&world, 0), begins);
}

#[test]
fn min_ready_ignores_the_next_pod_a_broken_pod_and_a_finished_roll() {
    let recent = |id, target| ready_since(0, pod(id, target));
    let pods = [recent(0, "old"), pod(1, NEW), pod(2, NEW)];
    assert_eq!(step(&pods, None, None), Next::Record(intent(&pods[0])));
    let mut pods = [pod(0, "old"), recent(1, NEW), recent(2, NEW)];
    pods[0].broken = true;
    assert_eq!(step(&pods, None, None), Next::Record(intent(&pods[0])));
    let pods = [0, 1, 2].map(|id| recent(id, NEW));
    assert_eq!(step(&pods, None, None), Next::Idle);
}

#[test]
fn a_recorded_restart_waits_for_a_pod_that_was_replaced_meanwhile() {
    let pods = [pod(0, "old"), ready_since(0, pod(1, NEW)), pod(2, "old")];
    let (brokers, current) = (brokers(), intent(&pods[0]));
    let mut world = world(&pods, &brokers);
    world.current = Some(&current);
    waits_for(next(&world, 0), "main-1 has been ready for less");
    assert_eq!(next(&world, 30_000), Next::Acquire { broker: 0 });
}

#[test]
fn a_recorded_restart_gives_way_to_an_outdated_pod_that_is_not_ready() {
    let mut pods = [0, 1, 2].map(|id| pod(id, "old"));
    pods[1].ready = false;
    let (brokers, current) = (brokers(), intent(&pods[2]));
    let mut world = world(&pods, &brokers);
    world.current = Some(&current);
    assert_eq!(next(&world, 0), Next::Finish { permit: None });
    world.current = None;
    assert_eq!(next(&world, 0), Next::Record(intent(&pods[1])));
}

#[test]
fn a_node_clock_that_is_far_ahead_does_not_hold_the_roll() {
    let ahead_by = |ms| [pod(0, "old"), ready_since(ms, pod(1, NEW)), pod(2, NEW)];
    waits_for(step(&ahead_by(2_000), None, None), "update.minReady");
    let pods = ahead_by(3_600_000);
    assert_eq!(step(&pods, None, None), Next::Record(intent(&pods[0])));
}
