use serde_json::{Value, json};

use super::*;

fn restore(mut spec: Value) -> Restore {
    spec["clusterRef"] = json!({ "name": "main", "namespace": "home" });
    Restore::new("r", serde_json::from_value(spec).unwrap())
}

fn of_topic(new_name: &str) -> Restore {
    restore(json!({ "topic": { "name": "orders", "as": new_name }, "backup": "nightly" }))
}

fn job(id: &str, restore: &Restore, state: &str, started_ms: i64) -> RestoreJob {
    let point = json!({
        "timeline": "t", "number": 1, "time_ms": 1_500, "cluster_id": "c", "behind": { "count": 0, "first": [] },
    });
    serde_json::from_value(json!({
        "id": id, "spec": request(&restore.spec), "state": state, "point": point,
        "bytes_done": 10, "bytes_total": 30, "messages": 7, "started_ms": started_ms,
    }))
    .unwrap()
}

#[test]
fn a_queue_has_its_virtual_host_and_a_time_keeps_its_milliseconds() {
    let spec = json!({ "queue": { "name": "a", "as": "b" }, "time": "1970-01-01T00:00:01.25Z" });
    let asked = request(&restore(spec).spec);
    assert_eq!(
        (asked.kind, asked.vhost.as_deref(), asked.time_ms),
        (RestoreKind::Queue, Some("/"), Some(1_250))
    );
    assert_eq!(request(&of_topic("b").spec).vhost, None);
}

#[test]
fn another_namespace_reads_only_what_it_owned() {
    let owner = |namespace: &str| Owner {
        installation: "i".to_owned(),
        namespace: namespace.to_owned(),
        name: "orders".to_owned(),
        uid: "u".to_owned(),
        created: true,
    };
    let check = |owner: Option<Owner>| check_owner(&of_topic("b"), "shop", owner.as_ref());
    assert_eq!(check(Some(owner("shop"))), Ok(()));
    assert_eq!(check(Some(owner("home"))).unwrap_err().reason, "NotOwner");
    assert!(check(None).unwrap_err().message.ends_with("or in home"));
}

#[test]
fn only_a_completed_job_of_the_same_request_is_a_predecessor() {
    let (same, other) = (of_topic("b"), of_topic("c"));
    let jobs = vec![
        job("first", &same, "done", 1),
        job("second", &same, "done", 2),
        job("failed", &same, "failed", 3),
        job("other", &other, "done", 4),
    ];
    let found = predecessor(jobs, &request(&same.spec));
    assert_eq!(found.unwrap().id, "second");
}

#[test]
fn a_running_job_changes_the_status_only_by_whole_percent() {
    let (running, summary) = report(&job("r", &of_topic("b"), "running", 1));
    assert_eq!((running.percent, running.messages), (Some(33), None));
    assert!(matches!(summary, Summary::Reconciling { .. }));
    let (done, _) = report(&job("r", &of_topic("b"), "done", 1));
    assert_eq!((done.percent, done.messages), (Some(100), Some(7)));
    let (_, failed) = report(&job("r", &of_topic("b"), "failed", 1));
    assert!(matches!(failed, Summary::Stalled { .. }));
}

#[test]
fn a_tenant_restores_no_stream_that_showed_a_topic() {
    let mut plan = job("r", &of_topic("b"), "planned", 1);
    plan.left_out.push("x-max-age".to_owned());
    assert_eq!(check_shown_topic(&plan), Ok(()));
    plan.left_out.push("x-topic".to_owned());
    assert_eq!(check_shown_topic(&plan).unwrap_err().field, "queue");
}

#[test]
fn only_its_own_running_jobs_hold_a_namespace_back() {
    let mut running = job("r", &of_topic("b"), "running", 1);
    running.owner = Some(Owner {
        installation: "i".to_owned(),
        namespace: "shop".to_owned(),
        name: "orders".to_owned(),
        uid: "u".to_owned(),
        created: true,
    });
    let mut jobs = vec![running; RUNNING_MAX];
    assert!(!has_room(&jobs, "shop") && has_room(&jobs, "other"));
    jobs[0].state = RestoreState::Done;
    assert!(has_room(&jobs, "shop"));
}
