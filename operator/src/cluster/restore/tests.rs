use serde_json::{Value, json};

use super::*;
use crate::cluster::build::{config_map, statefulset};
use crate::cluster::pods;
use crate::cluster::validated::tests::validated;

fn seen(phase: admin::RestorePhase, problem: Option<&str>) -> ClusterRestore {
    ClusterRestore {
        id: Some("r1".to_owned()),
        warning: None,
        needs_edit: false,
        phase,
        message: String::new(),
        problem: problem.map(str::to_owned),
        store: None,
        point: None,
        bytes_done: 10,
        bytes_total: 30,
        lag_seconds: None,
    }
}

#[test]
fn the_conditions_tell_the_progress_the_problem_and_the_hold() {
    let told = |phase, problem: Option<&str>| {
        let findings = findings(&status(&seen(phase, problem)).unwrap(), problem);
        let line =
            |of: &Finding| format!("{}={:?} {}: {}", of.kind, of.holds, of.reason, of.message);
        findings.iter().map(line).collect::<Vec<_>>()
    };
    assert_eq!(
        told(admin::RestorePhase::Copying, Some("no keys")),
        ["Restored=Some(false) RestoreBlocked: restoring the cluster: 33%; no keys"]
    );
    let held = &told(admin::RestorePhase::Held, None)[1];
    assert!(held.starts_with("RestoreHeld=Some(true)") && held.contains("finishRestore to r1"));
    assert_eq!(
        told(admin::RestorePhase::Finished, None),
        [
            "Restored=Some(true) Restored: the cluster started empty, and recovers from its store if it loses its data"
        ]
    );
}

/// What the roller does with a running pod of `before`, which is not ready, after an edit to `after`.
fn fate(before: &Value, after: &Value, restore: ClusterRestore) -> &'static str {
    let [before, after] = [before, after].map(|spec| validated(spec.clone()));
    let template = statefulset::build(&before).unwrap().spec.unwrap().template;
    let mut real = Pod {
        metadata: template.metadata.unwrap(),
        spec: template.spec,
        status: None,
    };
    real.metadata.name = Some("main-0".to_owned());
    real.metadata.uid = Some("p".to_owned());
    real.metadata.resource_version = Some("1".to_owned());
    let deployed = Deployed::of(&statefulset::build(&after).unwrap());
    let view = View {
        config_maps: vec![config_map::build(&before), config_map::build(&after)],
        restore: Some(restore),
        ..View::default()
    };
    let mut pod = pods::for_roller(&real, &deployed).unwrap();
    pod.started = true;
    adjust(&mut pod, &real, &view, &deployed);
    match (pod.target == deployed.target, pod.is_idle()) {
        (true, _) => "stays",
        (false, true) => "restarts at once",
        (false, false) => "needs a permit",
    }
}

#[test]
fn a_restoring_broker_restarts_only_for_a_correction() {
    use admin::RestorePhase::{Copying, Following, Held};
    let spec =
        |url: &str, image: &str| json!({ "image": image, "restore": { "from": { "url": url } } });
    let before = spec("s3://a", "old");
    for (url, image, phase, problem, expected) in [
        ("s3://a", "old", Copying, Some("no keys"), "stays"),
        ("s3://a", "new", Copying, None, "stays"),
        (
            "s3://a",
            "new",
            Copying,
            Some("no keys"),
            "restarts at once",
        ),
        ("s3://b", "old", Copying, None, "restarts at once"),
        ("s3://a", "old", Following, None, "stays"),
        ("s3://a", "new", Following, None, "restarts at once"),
        ("s3://b", "old", Held, None, "needs a permit"),
    ] {
        let found = fate(&before, &spec(url, image), seen(phase, problem));
        assert_eq!(found, expected, "{url} {image} {phase:?} {problem:?}");
    }
}

#[test]
fn a_restoring_broker_gets_another_own_store_before_it_writes_to_the_old_one() {
    let spec = |url: &str| json!({ "objectStore": { "url": url }, "restore": { "from": { "url": "s3://old" } } });
    let copying = seen(admin::RestorePhase::Copying, None);
    let found = fate(&spec("s3://a"), &spec("s3://b"), copying);
    assert_eq!(found, "restarts at once");
}

#[test]
fn an_image_that_would_start_empty_fails_in_the_init_container_and_is_named() {
    let arguments = |spec: Value| {
        let set = statefulset::build(&validated(spec)).unwrap();
        let pod = set.spec.unwrap().template.spec.unwrap();
        pod.init_containers.unwrap().remove(0).args.unwrap()
    };
    let restoring = arguments(json!({ "restore": { "from": { "url": "s3://a" } } }));
    assert_eq!(restoring.last().unwrap(), "--will-restore");
    assert_eq!(arguments(json!({})).len(), restoring.len() - 1);

    let cause = |state: Value, before: i32| {
        let init = json!({
            "name": "await-rack", "image": "old", "imageID": "", "ready": false, "restartCount": 1,
            "state": state, "lastState": { "terminated": { "exitCode": before } },
        });
        let pod = json!({ "status": { "initContainerStatuses": [init] } });
        unsupported(&View {
            pods: vec![serde_json::from_value(pod).unwrap()],
            ..View::default()
        })
    };
    let waiting = json!({ "waiting": { "reason": "CrashLoopBackOff" } });
    assert!(
        cause(waiting.clone(), 2)
            .unwrap()
            .message
            .contains("image old")
    );
    assert_eq!(cause(waiting, 137), None);
    assert_eq!(cause(json!({ "terminated": { "exitCode": 0 } }), 2), None);
}

#[test]
fn the_lag_of_a_standby_is_rounded_up_and_rewritten_rarely() {
    let at = |before, lag, second| {
        let mut seen = seen(admin::RestorePhase::Following, None);
        seen.lag_seconds = Some(lag);
        let now = Timestamp::from_second(second).unwrap();
        steadied(before, status(&seen).unwrap(), now)
    };
    let first = at(None, 1.2, 100);
    assert_eq!(first.lag_seconds, Some(2));
    assert_eq!(at(Some(first.clone()), 9.0, 119), first);
    assert_eq!(at(Some(first), 9.0, 120).lag_seconds, Some(9));
}
