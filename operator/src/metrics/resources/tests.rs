use super::*;
use crate::parsed::Parsed;
use crate::parsed::tests::resource;
use kube::runtime::watcher::Event;
use prometheus_client::registry::Registry;
use serde_json::{Value, json};

fn parsed<K: Kind>(name: &str, spec: &Value, ready_at_generation: i64) -> Parsed<K> {
    let status = json!({ "conditions": [{
        "type": "Ready", "status": "True", "reason": "Declared", "message": "",
        "observedGeneration": ready_at_generation, "lastTransitionTime": "2026-01-01T00:00:00Z",
    }]});
    serde_json::from_str(&resource(name, spec, &status)).unwrap()
}

#[test]
fn series_follow_their_resources_and_end_with_them() {
    let (clusters, mut cluster_writer, _) = Watched::new();
    let (groups, mut group_writer, _) = Watched::new();
    let mut registry = Registry::default();
    registry.register_collector(Box::new(Resources {
        clusters,
        topics: Watched::new().0,
        queues: Watched::new().0,
        exchanges: Watched::new().0,
        users: Watched::new().0,
        schemas: Watched::new().0,
        contracts: Watched::new().0,
        backups: Watched::new().0,
        restores: Watched::new().0,
        links: Watched::new().0,
        groups,
    }));
    let series = || -> Vec<String> {
        let mut text = String::new();
        prometheus_client::encoding::text::encode(&mut text, &registry).unwrap();
        let lines = text.lines().filter(|line| !line.starts_with('#'));
        lines
            .map(|l| l.replace(r#"namespace="shop","#, ""))
            .collect()
    };
    let group = |topics: &[&str], slo: Value| {
        let spec = json!({ "clusterRef": { "name": "main" }, "topics": topics, "slo": slo });
        Event::Apply(parsed("g", &spec, 1))
    };

    let cluster = parsed("main", &json!({ "storage": { "size": "1Gi" } }), 0);
    cluster_writer.apply_watcher_event(&Event::Apply(cluster.clone()));
    let both = json!({ "maxLagTime": "1500ms", "maxLagRecords": 10 });
    group_writer.apply_watcher_event(&group(&["a", "b"], both));
    assert_eq!(
        series(),
        [
            r#"millrace_resource_ready{kind="BrokerCluster",name="main"} 0"#,
            r#"millrace_resource_ready{kind="ConsumerGroup",name="g"} 1"#,
            r#"millrace_cluster_brokers_wanted{cluster="main"} 3"#,
            r#"millrace_cluster_brokers_ready{cluster="main"} 0"#,
            r#"millrace_cluster_roll_brokers_left{cluster="main"} 0"#,
            r#"millrace_cluster_roll_waiting_seconds{cluster="main"} 0"#,
            r#"millrace_cluster_roll_healthy{cluster="main"} 0"#,
            r#"millrace_cluster_certificate_problem{cluster="main"} 0"#,
            r#"millrace_cluster_majority_colocated{cluster="main"} 0"#,
            r#"millrace_cluster_stopped{cluster="main"} 0"#,
            r#"millrace_group_slo_lag_seconds{cluster="main",group="g",topic="a"} 1.5"#,
            r#"millrace_group_slo_lag_seconds{cluster="main",group="g",topic="b"} 1.5"#,
            r#"millrace_group_slo_lag_records{cluster="main",group="g",topic="a"} 10"#,
            r#"millrace_group_slo_lag_records{cluster="main",group="g",topic="b"} 10"#,
            r#"millrace_group_slo_stalled_seconds{cluster="main",group="g",topic="a"} 600.0"#,
            r#"millrace_group_slo_stalled_seconds{cluster="main",group="g",topic="b"} 600.0"#,
        ]
    );

    cluster_writer.apply_watcher_event(&Event::Delete(cluster));
    group_writer.apply_watcher_event(&group(&["b"], json!({ "maxLagRecords": 10 })));
    assert_eq!(
        series(),
        [
            r#"millrace_resource_ready{kind="ConsumerGroup",name="g"} 1"#,
            r#"millrace_group_slo_lag_records{cluster="main",group="g",topic="b"} 10"#,
            r#"millrace_group_slo_stalled_seconds{cluster="main",group="g",topic="b"} 600.0"#,
        ]
    );

    // Deleted while the watch was down: the next list lacks it.
    group_writer.apply_watcher_event(&Event::Init);
    group_writer.apply_watcher_event(&Event::InitDone);
    assert_eq!(series(), [""; 0]);
}

#[test]
fn an_objective_from_another_namespace_counts_where_the_cluster_allows_it() {
    for (allowed, counts) in [("team", true), ("other", false)] {
        let (clusters, mut cluster_writer, _) = Watched::new();
        let (groups, mut group_writer, _) = Watched::new();
        let spec = json!({ "storage": { "size": "1Gi" }, "allowedNamespaces": [allowed] });
        cluster_writer.apply_watcher_event(&Event::Apply(parsed("main", &spec, 1)));
        let spec = json!({
            "clusterRef": { "name": "main", "namespace": "shop" },
            "topics": ["a"], "slo": { "maxLagRecords": 10 },
        });
        let mut group = parsed("g", &spec, 1);
        group.meta_mut().namespace = Some("team".to_owned());
        group_writer.apply_watcher_event(&Event::Apply(group));
        let mut registry = Registry::default();
        registry.register_collector(Box::new(Resources {
            clusters,
            topics: Watched::new().0,
            queues: Watched::new().0,
            exchanges: Watched::new().0,
            users: Watched::new().0,
            schemas: Watched::new().0,
            contracts: Watched::new().0,
            backups: Watched::new().0,
            restores: Watched::new().0,
            links: Watched::new().0,
            groups,
        }));
        let mut text = String::new();
        prometheus_client::encoding::text::encode(&mut text, &registry).unwrap();
        let series = r#"millrace_group_slo_lag_records{namespace="shop",cluster="main""#;
        assert_eq!(text.contains(series), counts, "{text}");
    }
}

#[test]
fn only_abnormal_conditions_that_are_true_have_an_age() {
    let condition = |kind: &str, status: &str| {
        json!({
            "type": kind, "status": status, "reason": "Why", "message": "",
            "lastTransitionTime": "1970-01-01T00:01:00Z",
        })
    };
    let status = json!({ "conditions": [
        condition("Available", "True"),
        condition("Degraded", "False"),
        condition("Progressing", "Unknown"),
        condition("Paused", "True"),
    ]});
    let spec = json!({ "clusterRef": { "name": "main" } });
    let topic = serde_json::from_str(&resource("t", &spec, &status)).unwrap();
    let (topics, mut writer, _) = Watched::<crds::topic::Topic>::new();
    writer.apply_watcher_event(&Event::Apply(topic));
    let mut conditions = Conditions::default();
    conditions.add(&topics, 100);
    let labels = [
        ("kind", "Topic"),
        ("namespace", "shop"),
        ("name", "t"),
        ("condition", "Paused"),
        ("reason", "Why"),
    ];
    let labels = labels.map(|(name, value)| (name, value.to_owned()));
    assert_eq!(conditions.seconds, Series::from([(labels.to_vec(), 40)]));
}
