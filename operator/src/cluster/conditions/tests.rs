use serde_json::{Value, json};

use super::*;

/// Three ready brokers that have served before, as the status, `/v1/cluster` and `/v1/health` show them.
fn healthy() -> Value {
    let pod = |id| json!({ "id": id, "pod": format!("main-{id}"), "ready": true });
    let broker = |id| json!({ "id": id, "epoch": 1, "incarnation": "", "endpoints": [], "fenced": false, "draining": false, "leaders": 1, "replicas": 3 });
    let served = json!({ "type": DEGRADED, "status": "False", "reason": "Healthy", "message": "", "lastTransitionTime": "2030-01-01T00:00:00Z" });
    json!({
        "replicas": 3,
        "status": { "readyReplicas": 3, "brokers": [pod(0), pod(1), pod(2)], "conditions": [served] },
        "seen": {
            "cluster_id": "", "index": 1, "answered_by": 0, "controller": 0, "voters": [0, 1, 2],
            "brokers": [broker(0), broker(1), broker(2)],
            "partitions": { "total": 3, "offline": 0, "under_replicated": 0, "under_min_isr": 0 },
        },
        "health": admin::Health::default(),
    })
}

/// `Available` and `Degraded`, each as `STATUS reason: message`.
fn judged(change: impl Fn(&mut Value)) -> [String; 2] {
    let mut world = healthy();
    change(&mut world);
    let status = serde_json::from_value(world["status"].take()).unwrap();
    let seen: Option<admin::Cluster> = serde_json::from_value(world["seen"].take()).unwrap();
    let health: Option<admin::Health> = serde_json::from_value(world["health"].take()).unwrap();
    let observed = Observed {
        status: &status,
        replicas: serde_json::from_value(world["replicas"].take()).unwrap(),
        seen: seen.as_ref(),
        health: health.as_ref(),
        moving: false,
    };
    [available(&observed), degraded(&observed)].map(|f| {
        let status = f
            .holds
            .map_or_else(|| "unknown".to_owned(), |b| b.to_string());
        format!("{status} {}: {}", f.reason, f.message)
    })
}

fn one_down(world: &mut Value) {
    world["status"]["readyReplicas"] = json!(2);
    world["status"]["brokers"][2]["ready"] = json!(false);
    world["health"]["under_replicated"] = orders();
}

fn all_down(world: &mut Value) {
    world["status"]["readyReplicas"] = json!(0);
    world["status"]["brokers"] = json!([]);
    (world["seen"], world["health"]) = (Value::Null, Value::Null);
}

fn restarting(world: &mut Value, pod: &str) {
    world["status"]["roll"] = json!({ "target": "t", "phase": "Rolling", "done": 0, "total": 3, "current": { "pod": pod, "uid": "u" } });
}

fn orders() -> Value {
    json!({ "count": 2, "first": [{ "topic": "orders", "partition": 3 }] })
}

#[test]
fn faults_are_named_with_the_gravest_as_the_reason() {
    assert_eq!(judged(|_| {})[1], "false Healthy: every replica is in sync");
    let [available, degraded] = judged(|world| {
        one_down(world);
        world["health"]["offline"] = orders();
        world["health"]["queues_unavailable"] =
            json!({ "count": 1, "first": [{ "vhost": "/", "name": "mail" }] });
    });
    assert_eq!(available, "true Serving: 2 brokers serve");
    assert_eq!(
        degraded,
        "true PartitionsOffline: offline partitions: orders-3 and 1 more; queues without a quorum or a broker: \
         mail in vhost /; broker 2 is not ready; under-replicated partitions: orders-3 and 1 more"
    );
}

#[test]
fn a_full_disk_degrades_a_cluster_whose_replicas_are_in_sync() {
    let [_, degraded] =
        judged(|world| world["health"]["disks_full"] = json!({ "count": 2, "first": [0, 2] }));
    assert_eq!(
        degraded,
        "true DiskFull: brokers that refuse writes for lack of disk space: 0, 2"
    );
}

#[test]
fn a_roll_excuses_only_its_own_broker_and_no_outage() {
    let during = |pod: &str, offline: bool| {
        let [_, degraded] = judged(|world| {
            one_down(world);
            restarting(world, pod);
            if offline {
                world["health"]["offline"] = orders();
            }
        });
        degraded.split(':').next().unwrap().to_owned()
    };
    assert_eq!(during("main-2", false), "false Rolling");
    assert_eq!(during("main-1", false), "true BrokersDown");
    assert_eq!(during("main-2", true), "true PartitionsOffline");
}

#[test]
fn a_cluster_without_brokers_is_degraded_only_if_it_has_served() {
    let [available, degraded] = judged(all_down);
    assert!(available.starts_with("false NoBrokerReady"), "{available}");
    assert!(degraded.starts_with("true BrokersDown"), "{degraded}");
    let [_, new] = judged(|world| {
        all_down(world);
        world["status"]["conditions"] = json!([]);
    });
    assert!(new.starts_with("false Starting"), "{new}");
    let [_, growing] = judged(|world| world["replicas"] = json!(6));
    assert!(growing.starts_with("false Healthy"), "{growing}");
}

#[test]
fn brokers_that_give_no_names_give_counts_and_silent_ones_are_unknown() {
    let [_, old] = judged(|world| {
        world["health"] = Value::Null;
        world["seen"]["partitions"]["offline"] = json!(2);
    });
    assert_eq!(old, "true PartitionsOffline: offline partitions: 2");
    let silent = judged(|world| (world["seen"], world["health"]) = (Value::Null, Value::Null));
    assert!(
        silent.iter().all(|c| c.starts_with("unknown")),
        "{silent:?}"
    );
}

#[test]
fn a_stall_names_every_refused_field_and_other_work_still_progresses() {
    let stalled = |reason: &str| Summary::Stalled {
        reason: reason.to_owned(),
        message: reason.to_lowercase(),
    };
    let ready = Some(Summary::Ready {
        reason: "BrokersReady",
        message: String::new(),
    });
    let work = |required| {
        [Work {
            reason: "Moving",
            message: String::new(),
            required,
        }]
    };
    let both = summary(
        vec![stalled("A"), stalled("B")],
        ready.clone(),
        &work(true),
        false,
    );
    assert!(
        matches!(&both, Summary::Stalled { reason, message } if reason == "A" && message == "a; b")
    );
    assert_eq!(progressing(&both, &work(true), false).holds, Some(true));
    assert_eq!(progressing(&both, &[], false).holds, Some(false));
    let with = |required| summary(Vec::new(), ready.clone(), &work(required), false);
    assert!(matches!(
        with(true),
        Summary::Reconciling {
            reason: "Moving",
            ..
        }
    ));
    assert!(matches!(with(false), Summary::Ready { .. }));
}

#[test]
fn a_broker_that_is_down_is_no_progress() {
    let waiting = Summary::Reconciling {
        reason: "BrokersNotReady",
        message: String::new(),
    };
    assert_eq!(progressing(&waiting, &[], false).holds, Some(true));
    assert_eq!(progressing(&waiting, &[], true).holds, Some(false));
}

#[test]
fn brokers_on_the_volumes_of_another_cluster_do_not_start_for_the_first_time() {
    let [_, degraded] = judged(|world| {
        all_down(world);
        let problem =
            "it ended with code 1: the data directory belongs to cluster.id old, not new; give";
        world["status"]["brokers"] =
            json!([{ "id": 0, "pod": "main-0", "ready": false, "problem": problem }]);
        world["status"]["conditions"] = json!([]);
    });
    assert!(degraded.starts_with("true BrokersDown"), "{degraded}");
}
