use api::admin::{ErrorBody, ErrorCode};
use k8s_openapi::jiff::Timestamp;
use serde_json::json;

use super::RecoveryPhase::{Planned, Refused, Started, Waiting};
use super::*;

fn request(name: &str, dry_run: bool) -> Recovery {
    Recovery {
        name: name.to_owned(),
        cluster_id: "id".to_owned(),
        dry_run,
    }
}

/// The status after `request` of generation 1 has reached `phase`, at second 100.
fn after(
    before: Option<RecoveryStatus>,
    request: &Recovery,
    phase: RecoveryPhase,
) -> RecoveryStatus {
    let now = Time(Timestamp::from_second(100).unwrap());
    record(before, request, (phase, String::new()), Some(1), now)
}

#[test]
fn a_started_or_refused_name_is_never_tried_again() {
    let (a, b) = (request("a", false), request("b", false));
    assert!(is_due(&a, None, Some(1)));
    for phase in [Started, Refused] {
        let status = after(None, &a, phase);
        assert!(!is_due(&a, Some(&status), Some(2)));
        assert!(is_due(&b, Some(&status), Some(2)));
        let reverted = after(Some(status), &b, phase);
        assert!(!is_due(&a, Some(&reverted), Some(3)));
    }
    assert!(is_due(&a, Some(&after(None, &a, Waiting)), Some(1)));
}

#[test]
fn a_dry_run_is_asked_once_for_each_edit_and_leaves_the_name_free() {
    for phase in [Planned, Refused] {
        let status = after(None, &request("a", true), phase);
        assert!(!is_due(&request("a", true), Some(&status), Some(1)));
        assert!(is_due(&request("a", false), Some(&status), Some(2)));
    }
}

#[test]
fn only_a_decision_of_the_brokers_or_a_whole_cluster_ends_the_wait() {
    let phase = |status| {
        let body = ErrorBody {
            code: ErrorCode::Unknown,
            message: String::new(),
            field: None,
        };
        outcome_of(Err(client::Error::Refused { status, body }))
            .unwrap()
            .0
    };
    assert_eq!(
        [400, 404, 409, 401, 503].map(phase),
        [Refused, Refused, Refused, Waiting, Waiting]
    );
    assert_eq!(outcome_of(Err(client::Error::NoAddress)), None);
    let settled = |is_whole| settle((Waiting, String::new()), is_whole).0;
    assert_eq!([false, true].map(settled), [Waiting, Refused]);
}

#[test]
fn a_crashed_pod_is_deleted_once_and_only_after_the_start() {
    let is_deleted = |phase, made: i64, state: serde_json::Value, now| {
        let container = json!({
            "name": "broker", "image": "", "imageID": "", "ready": false, "restartCount": 3,
            "state": state, "lastState": { "terminated": { "exitCode": 1 } },
        });
        let made = Time(Timestamp::from_second(made).unwrap());
        let pod = json!({ "metadata": { "creationTimestamp": made }, "status": { "containerStatuses": [container] } });
        let status = after(None, &request("a", false), phase);
        is_backing_off(&serde_json::from_value(pod).unwrap(), &status, now)
    };
    let waiting = || json!({ "waiting": { "reason": "CrashLoopBackOff" } });
    assert!(is_deleted(Started, 50, waiting(), 101));
    assert!(!is_deleted(Planned, 50, waiting(), 101));
    assert!(!is_deleted(Started, 100, waiting(), 101));
    assert!(!is_deleted(Started, 50, json!({ "running": {} }), 101));
    assert!(!is_deleted(Started, 50, waiting(), 1000));
}

#[test]
fn a_broker_that_is_cut_off_cannot_force_a_recovery() {
    let report = |state, kept: &[i32]| {
        Ok(RecoveryReport {
            state,
            kept: kept.to_vec(),
            ..RecoveryReport::default()
        })
    };
    let plan = |kept: &[i32]| report(RecoveryState::Planned, kept);
    let earlier = || report(RecoveryState::StartedEarlier, &[0]);
    let refusal = |status| {
        let body = ErrorBody {
            code: ErrorCode::Unknown,
            message: String::new(),
            field: None,
        };
        Err(client::Error::Refused { status, body })
    };
    for (answers, is_dry_run, expected) in [
        (
            vec![plan(&[0]), refusal(409), refusal(409)],
            false,
            Err(Refused),
        ),
        (vec![plan(&[0]), plan(&[1])], false, Err(Waiting)),
        (vec![refusal(503), plan(&[1]), plan(&[1])], false, Ok(1)),
        (vec![Err(client::Error::NoAddress)], false, Err(Waiting)),
        (vec![plan(&[0]), earlier()], false, Err(Started)),
        (vec![earlier()], true, Err(Refused)),
    ] {
        let agreed = agreed_plan(answers, is_dry_run);
        assert_eq!(
            agreed.map(|plan| plan.0).map_err(|outcome| outcome.0),
            expected
        );
    }
}

#[test]
fn a_plan_that_fences_a_ready_pod_waits() {
    let plan = RecoveryReport {
        kept: vec![0],
        fenced: vec![1, 2],
        ..RecoveryReport::default()
    };
    assert_eq!(ready_but_fenced(&plan, |id| id == 0), None);
    let (phase, message) = ready_but_fenced(&plan, |id| id != 1).unwrap();
    assert_eq!(phase, Waiting);
    assert!(message.contains("brokers [2]"), "{message}");
}

#[test]
fn a_removed_request_no_longer_waits() {
    for (phase, expected) in [(Waiting, Refused), (Started, Started)] {
        let mut status = after(None, &request("a", false), phase);
        let now = status.time.clone();
        withdraw(&mut status, now);
        assert_eq!(status.phase, expected);
    }
}
