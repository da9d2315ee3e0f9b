use super::*;
use crds::argument::Argument;
use crds::duration::{Duration, Limit};
use crds::topic::Retention;
use serde_json::json;

const THREE: Facts = Facts { brokers: 3 };

fn spec(partitions: Option<i32>, rf: Option<i32>, min: Option<i32>) -> TopicSpec {
    serde_json::from_value(serde_json::json!({
        "clusterRef": { "name": "main" }, "partitions": partitions, "replicationFactor": rf, "minInSync": min,
    }))
    .unwrap()
}

fn topic(partitions: usize, rf: usize, configs: &[(&str, &str)]) -> admin::Topic {
    admin::Topic {
        placement: Some(admin::TopicPlacement {
            replication_factor: rf,
            ..Default::default()
        }),
        name: "t".into(),
        id: "id".into(),
        internal: false,
        provisional: false,
        stream: None,
        partitions: (0..partitions)
            .map(|n| admin::Partition {
                partition: i32::try_from(n).unwrap(),
                replicas: (0..i32::try_from(rf).unwrap()).collect(),
                isr: (0..i32::try_from(rf).unwrap()).collect(),
                leader: Some(0),
                leader_epoch: 0,
            })
            .collect(),
        configs: configs
            .iter()
            .map(|(k, v)| ((*k).to_owned(), (*v).to_owned()))
            .collect(),
        min_insync_replicas: 1,
        retention_ms: None,
        mirrored_by: None,
        tiered_bytes: None,
    }
}

fn altered(spec: &TopicSpec, topic: &admin::Topic) -> Alteration {
    alteration(spec, topic, &THREE, &[])
}

fn refused(plan: &Alteration) -> Vec<(&'static str, &'static str)> {
    plan.refusals.iter().map(|r| (r.field, r.reason)).collect()
}

fn with(spec: &TopicSpec, fields: &serde_json::Value) -> TopicSpec {
    let mut all = serde_json::json!(spec);
    all.as_object_mut()
        .unwrap()
        .extend(fields.as_object().unwrap().clone());
    serde_json::from_value(all).unwrap()
}

#[test]
fn an_absent_topic_is_created_with_what_the_spec_states_and_no_more() {
    let mut s = spec(Some(12), Some(3), Some(2));
    s.retention = Some(Retention {
        time: Some(Limit::For(Duration::from_millis(1000))),
        bytes: None,
    });
    assert_eq!(
        plan(&s, None, &THREE, &[]).unwrap(),
        Plan::Create(admin::TopicSpec {
            partitions: Some(12),
            replication_factor: Some(3),
            configs: [("min.insync.replicas", "2"), ("retention.ms", "1000")]
                .map(|(k, v)| (k.to_owned(), Some(v.to_owned())))
                .into(),
        })
    );
    assert_eq!(
        plan(&spec(None, None, None), None, &THREE, &[]).unwrap(),
        Plan::Create(admin::TopicSpec::default())
    );
}

#[test]
fn a_topic_as_asked_for_is_left_alone_whatever_else_is_set_on_it() {
    let there = topic(
        12,
        3,
        &[("min.insync.replicas", "2"), ("leader.throttled", "x")],
    );
    let s = spec(Some(12), Some(3), Some(2));
    assert_eq!(altered(&s, &there), Alteration::default());
    assert_eq!(
        altered(&spec(None, None, None), &there),
        Alteration::default()
    );
}

#[test]
fn typed_fields_become_configs_and_the_order_of_a_list_is_no_difference() {
    let fields = json!({
        "cleanup": "CompactDelete", "retention": { "bytes": "Unlimited" },
        "compaction": { "minLag": "1s", "maxLag": "2s", "deleteRetention": "3s", "minDirtyPercent": 10 },
        "placement": { "requiredZones": ["b", "a"], "avoidedZones": ["c"], "leaderZones": ["a"] },
    });
    let s = with(&spec(None, None, None), &fields);
    let configs = [
        ("cleanup.policy", "delete, compact"),
        ("retention.bytes", "-1"),
        ("min.compaction.lag.ms", "1000"),
        ("max.compaction.lag.ms", "2000"),
        ("delete.retention.ms", "3000"),
        ("min.cleanable.dirty.ratio", "0.1"),
        ("millrace.placement.required.zones", "a,b"),
        ("millrace.placement.avoided.zones", "c"),
        ("millrace.placement.leader.zones", "a"),
    ];
    assert_eq!(altered(&s, &topic(1, 3, &configs)), Alteration::default());
    let units = altered(&s, &topic(1, 3, &[])).configs;
    let sizes: Vec<usize> = units.values().map(Vec::len).collect();
    assert_eq!(sizes, [6, 3]);
}

#[test]
fn partitions_grow_and_never_shrink() {
    let there = topic(6, 3, &[]);
    assert_eq!(
        altered(&spec(Some(12), None, None), &there).grows,
        Some((6, 12))
    );
    let shrunk = altered(&spec(Some(3), None, None), &there);
    assert_eq!(refused(&shrunk), [("partitions", "PartitionsShrink")]);
}

#[test]
fn a_new_topic_with_more_replicas_than_brokers_is_not_created() {
    let refusal = plan(&spec(None, Some(4), None), None, &THREE, &[]).unwrap_err();
    assert_eq!(refusal.reason, "TooFewBrokers");
}

#[test]
fn a_refused_factor_holds_back_only_the_fields_that_need_it() {
    let fields =
        json!({ "retention": { "time": "1s" }, "placement": { "requiredZones": ["a", "b"] } });
    let plan = altered(
        &with(&spec(Some(2), Some(4), Some(2)), &fields),
        &topic(1, 1, &[]),
    );
    assert_eq!(
        plan.changes(),
        ["retention.ms: default -> 1000", "partitions: 1 -> 2"]
    );
    assert_eq!(
        refused(&plan),
        [
            ("replicationFactor", "TooFewBrokers"),
            ("minInSync", "TooFewReplicas"),
            ("placement", "TooFewReplicas")
        ]
    );
}

#[test]
fn min_in_sync_rises_only_when_the_new_replicas_are_in_sync() {
    let s = spec(None, Some(3), Some(2));
    let first = altered(&s, &topic(2, 1, &[]));
    assert_eq!(first.factor, Some((1, 3)));
    assert!(first.configs.is_empty() && first.deferred.is_some());

    let mut copying = topic(2, 3, &[]);
    copying.placement.as_mut().unwrap().factor_pending = 1;
    copying.partitions[1].isr.truncate(1);
    let second = altered(&s, &copying);
    assert!(second.factor.is_none() && second.configs.is_empty() && second.deferred.is_some());

    let last = altered(&s, &topic(2, 3, &[]));
    assert!(last.configs.contains_key(MIN_IN_SYNC) && last.deferred.is_none());
}

#[test]
fn min_in_sync_falls_at_once_even_while_replicas_are_down() {
    let mut there = topic(1, 3, &[(MIN_IN_SYNC, "3")]);
    there.min_insync_replicas = 3;
    there.partitions[0].isr.truncate(1);
    let plan = altered(&spec(None, Some(2), Some(2)), &there);
    assert_eq!((plan.factor, plan.deferred), (Some((3, 2)), None));
    assert!(plan.configs.contains_key(MIN_IN_SYNC));
}

#[test]
fn brokers_of_level_8_take_neither_a_factor_nor_a_zone_rule() {
    let old = admin::Topic {
        placement: None,
        ..topic(1, 2, &[])
    };
    let fields = json!({ "placement": { "leaderZones": ["a"] } });
    let plan = altered(&with(&spec(None, Some(3), None), &fields), &old);
    assert!(plan.changes().is_empty());
    assert_eq!(
        refused(&plan),
        [
            ("replicationFactor", "NeedsFeatureLevel"),
            ("placement", "NeedsFeatureLevel")
        ]
    );
}

#[test]
fn configs_that_drifted_are_set_again_and_those_taken_out_are_reset() {
    let mut s = spec(None, None, Some(2));
    s.config
        .insert("max.message.bytes".into(), Argument::Number(1000));
    let configs = [
        ("max.message.bytes", "5"),
        (MIN_IN_SYNC, "2"),
        ("retention.ms", "7"),
    ];
    let before = ["retention.ms".to_owned(), "retention.bytes".to_owned()];
    assert_eq!(
        alteration(&s, &topic(1, 3, &configs), &THREE, &before).changes(),
        ["retention.ms: 7 -> default", "max.message.bytes: 5 -> 1000"]
    );
}

#[test]
fn a_topic_that_a_stream_has_made_is_planned_like_an_absent_one() {
    let made = admin::Topic {
        provisional: true,
        ..topic(1, 3, &[("retention.ms", "-1")])
    };
    for s in [spec(None, None, None), spec(Some(6), Some(2), None)] {
        let absent = plan(&s, None, &THREE, &[]).unwrap();
        assert_eq!(plan(&s, Some(&made), &THREE, &[]).unwrap(), absent);
    }
}

#[test]
fn tiering_changes_with_the_retention_and_is_refused_where_brokers_ignore_it() {
    let fields = json!({"retention": {"time": "1h"}, "tiering": {"localTime": "1s"}});
    let spec = with(&spec(None, None, None), &fields);
    let plan = altered(&spec, &topic(1, 1, &[]));
    assert_eq!((plan.configs.len(), plan.changes().len()), (1, 3));

    let mut stored = topic(1, 1, &[(ENABLE, "true")]);
    assert_eq!(
        refused(&altered(&spec, &stored)),
        [("tiering", "NotTiered")]
    );
    stored.tiered_bytes = Some(0);
    assert!(altered(&spec, &stored).refusals.is_empty());
}

#[test]
fn a_mirror_gets_what_its_link_sets_only_after_the_promotion() {
    let mut spec = spec(Some(4), None, Some(2));
    spec.retention = serde_json::from_value(json!({ "time": "1s" })).unwrap();
    let mut mirror = topic(2, 3, &[("retention.ms", "5")]);
    mirror.mirrored_by = Some("old".to_owned());
    let plan = altered(&spec, &mirror);
    assert_eq!(plan.changes(), ["min.insync.replicas: default -> 2"]);
    assert_eq!(
        plan.after_promotion,
        ["partitions: 2 -> 4", "retention.ms: 5 -> 1000"]
    );
    mirror.mirrored_by = None;
    let plan = altered(&spec, &mirror);
    assert_eq!((plan.changes().len(), plan.after_promotion.len()), (3, 0));
}
