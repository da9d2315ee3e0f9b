use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::*;

fn from<T: DeserializeOwned>(value: Value) -> T {
    serde_json::from_value(value).unwrap()
}

/// `a1` is a node in the zone `a`.
fn place(node: &str) -> Place {
    Place {
        node: node.to_owned(),
        zone: Some(node[..1].to_owned()),
    }
}

/// One broker for each word of `nodes`. The voters are the first three.
fn layout(nodes: &str, shard: &[i32], partition: &[i32]) -> Layout {
    let places = (0..).zip(nodes.split(' ').map(place)).collect();
    let voters: Vec<i32> = (0..3).take(nodes.split(' ').count()).collect();
    let shard = json!({ "id": 0, "members": shard, "preferred": 0, "queues": 1 });
    let topic = json!({
        "name": "orders", "id": "1", "internal": false, "configs": {}, "min_insync_replicas": 1,
        "partitions": [{ "partition": 0, "replicas": partition, "isr": partition, "leader": 0, "leader_epoch": 0 }],
    });
    Layout::new(places, &voters, &[from(shard)], &[from(topic)])
}

fn risks(layout: &Layout, others: &[&str]) -> Vec<String> {
    let domains = layout.domains(others.iter().copied().map(place));
    layout
        .risks(domains)
        .iter()
        .map(ToString::to_string)
        .collect()
}

type Change = fn(&mut World);

const ALL: &[i32] = &[0, 1, 2];

#[test]
fn a_majority_on_one_node_or_in_one_zone_is_named() {
    assert_eq!(
        risks(&layout("a1 b1 a1", ALL, ALL), &["c1"]),
        [
            "node a1 has the brokers 0, 2, and with them a majority of the metadata voters, of 1 shard, of 1 partition such as orders-0"
        ]
    );
    assert_eq!(
        risks(&layout("a1 b1 c1 a2", &[0, 1, 3], ALL), &[]),
        ["zone a has the brokers 0, 3, and with them a majority of 1 shard"]
    );
    assert_eq!(risks(&layout("a1 b1 c1 a1", ALL, &[0, 3]), &[]).len(), 1);
}

#[test]
fn a_layout_that_cannot_be_better_is_no_risk() {
    for (nodes, members, others) in [
        ("a1", &[0][..], &["b1", "c1"][..]),
        ("a1 b1 c1", ALL, &[]),
        ("a1 a1 a1", ALL, &[]),
        ("a1 a2 a3", ALL, &["a4"]),
        ("a1 a2 b1", ALL, &["b2"]),
    ] {
        assert_eq!(
            risks(&layout(nodes, members, members), others),
            [""; 0],
            "{nodes}"
        );
    }
}

#[test]
fn a_move_must_shrink_a_majority_and_even_out_the_pods() {
    let improves = |nodes, broker, to| {
        let layout = layout(nodes, ALL, ALL);
        layout.is_improved(layout.domains([place(to)].into_iter()), broker, place(to))
    };
    assert!(improves("a1 b1 a1", 2, "c1"));
    assert!(improves("a1 a1 a1", 2, "a2"));
    assert!(improves("a1 a2 b1", 1, "c1"));
    assert!(!improves("a1 b1 a1", 1, "c1"));
    assert!(!improves("a1 a2 b1 c1", 1, "c2"));
}

fn world(change: impl Fn(&mut World)) -> World {
    let candidate = |broker: i32| Candidate {
        broker,
        pod_uid: format!("pod-{broker}"),
        is_alive: true,
        nodes: vec!["c1".to_owned()],
        volume: replaced(None),
    };
    let mut world = World {
        candidates: vec![candidate(0), candidate(2)],
        record: None,
        is_untouched: false,
        shared_pairs: 2,
        forbidden: None,
        rebuild_waits: None,
        is_settled: true,
    };
    change(&mut world);
    world
}

fn replaced(obstacle: Option<&str>) -> Volume {
    Volume::Replaced {
        claim_uid: "claim".to_owned(),
        obstacle: obstacle.map(str::to_owned),
    }
}

fn recorded(change: impl Fn(&mut World)) -> Option<Relocation> {
    match plan::next(&world(change)) {
        Next::Record(record) => Some(record),
        _ => None,
    }
}

#[test]
fn a_volume_that_follows_goes_first_and_needs_no_rebuild_policy() {
    let first = recorded(|_| {}).unwrap();
    assert_eq!(
        (first.broker, first.claim_uid.as_deref()),
        (2, Some("claim"))
    );
    let follows = recorded(|w| {
        w.candidates[0].volume = Volume::Follows;
        w.rebuild_waits = Some("never".to_owned());
    });
    assert_eq!(follows.map(|r| (r.broker, r.claim_uid)), Some((0, None)));
    let other = recorded(|w| w.candidates[1].volume = replaced(Some("a queue")));
    assert_eq!(other.unwrap().broker, 0);
}

#[test]
fn each_hindrance_prevents_a_move_and_cancels_one_whose_broker_still_runs() {
    let cases: [(Change, &str); 6] = [
        (|w| w.forbidden = Some("paused"), "paused"),
        (|w| w.rebuild_waits = Some("never".to_owned()), "never"),
        (
            |w| w.candidates[0].volume = replaced(Some("a queue")),
            "a queue",
        ),
        (
            |w| w.candidates[0].volume = Volume::Static,
            "no provisioner",
        ),
        (|w| w.candidates[0].is_alive = false, "down"),
        (|w| w.candidates.clear(), "no free node"),
    ];
    for (change, words) in cases {
        let step = |record: Option<Relocation>, is_untouched| {
            plan::next(&world(|w| {
                w.candidates.remove(0);
                (w.record, w.is_untouched) = (record.clone(), is_untouched);
                change(w);
            }))
        };
        assert!(
            matches!(step(None, false), Next::Wait(why) if why.contains(words)),
            "{words}"
        );
        assert!(
            matches!(step(recorded(|_| {}), true), Next::Cancel(_)),
            "{words}"
        );
        assert!(
            matches!(step(recorded(|_| {}), false), Next::Wait(_)),
            "{words}"
        );
    }
    assert_eq!(recorded(|w| w.is_settled = false), None);
}

#[test]
fn a_failed_move_is_repeated_only_for_another_node_and_not_for_ever() {
    let after = |failures, node: &str| {
        recorded(|w| {
            w.candidates[1].nodes = vec![node.to_owned()];
            w.record = Some(Relocation {
                phase: RelocationPhase::Failed,
                failures,
                ..recorded(|_| {}).unwrap()
            });
        })
    };
    assert_eq!(after(1, "c1"), None);
    assert_eq!(after(2, "c2").unwrap().failures, 2);
    assert_eq!(after(3, "c2"), None);
}

#[test]
fn a_new_volume_needs_a_copy_of_everything_that_keeps_serving() {
    let (holdings, mut verdict) = (Holdings::default(), Verdict::default());
    assert_eq!(plan::obstacle(Some(&holdings), Some(&verdict)), None);
    assert!(plan::obstacle(None, Some(&verdict)).is_some());
    let classic = Holdings {
        queues: 1,
        irreplaceable: 1,
        irreplaceable_names: vec!["queue mail in vhost /".to_owned()],
        ..Holdings::default()
    };
    let why = plan::obstacle(Some(&classic), Some(&verdict));
    assert_eq!(
        why.unwrap(),
        "it has the only copy of queue mail in vhost /"
    );
    verdict.tolerated = from(json!([{ "topic": "pair", "partition": 0 }]));
    assert!(plan::obstacle(Some(&holdings), Some(&verdict)).is_some());
}

fn node(spec: Value) -> Node {
    from(json!({
        "metadata": { "name": "a1", "labels": { "zone": "a" } }, "spec": spec,
        "status": { "conditions": [{ "type": "Ready", "status": "True" }] },
    }))
}

fn in_zone(zone: &str) -> Value {
    json!({ "nodeSelectorTerms": [{ "matchExpressions": [{ "key": "zone", "operator": "In", "values": [zone] }] }] })
}

#[test]
fn a_cordoned_node_counts_and_is_not_free_and_a_reserved_one_does_not_count() {
    let spec = |mut spec: Value| {
        spec["storage"] = json!({ "size": "1Gi" });
        from(spec)
    };
    let tainted = |key: &str| node(json!({ "taints": [{ "key": key, "effect": "NoSchedule" }] }));
    let cordoned = tainted("node.kubernetes.io/unschedulable");
    assert!(nodes::is_eligible(&cordoned, &spec(json!({}))) && !nodes::is_open(&cordoned));
    assert!(!nodes::is_eligible(&tainted("gpu"), &spec(json!({}))));
    let tolerant = spec(json!({ "tolerations": [{ "key": "gpu", "operator": "Exists" }] }));
    assert!(nodes::is_eligible(&tainted("gpu"), &tolerant) && nodes::is_open(&tainted("gpu")));
    let affinity = json!({ "nodeAffinity": { "requiredDuringSchedulingIgnoredDuringExecution": in_zone("b") } });
    let elsewhere = spec(json!({ "template": { "pod": { "affinity": affinity } } }));
    assert!(!nodes::is_eligible(&node(json!({})), &elsewhere));
}

#[test]
fn a_volume_follows_its_pod_within_its_affinity_and_a_host_path_never() {
    let follows = |spec: Value| nodes::can_mount(&node(json!({})), &from(json!({ "spec": spec })));
    assert!(follows(json!({})));
    assert!(follows(
        json!({ "nodeAffinity": { "required": in_zone("a") } })
    ));
    assert!(!follows(
        json!({ "nodeAffinity": { "required": in_zone("b") } })
    ));
    assert!(!follows(json!({ "hostPath": { "path": "/data" } })));
}
