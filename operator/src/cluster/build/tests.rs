use super::*;
use crate::cluster::validated::{
    tests::{cluster, made},
    validate,
};
use k8s_openapi::api::apps::v1::{StatefulSet, StatefulSetStatus};
use k8s_openapi::api::core::v1::{ConfigMap, Pod};
use serde_json::json;

fn built(spec: serde_json::Value) -> StatefulSet {
    let validated = validate(&cluster(spec), "millrace:1", None).unwrap();
    statefulset::build(&validated).unwrap()
}

fn plain() -> serde_json::Value {
    json!({ "replicas": 3, "storage": { "size": "1Gi" } })
}

#[test]
fn pods_meet_the_restricted_pod_security_standard() {
    let set = built(plain());
    let pod = set.spec.unwrap().template.spec.unwrap();
    let context = pod.security_context.unwrap();
    assert_eq!(context.run_as_non_root, Some(true));
    assert_eq!(context.seccomp_profile.unwrap().type_, "RuntimeDefault");
    assert_eq!(pod.automount_service_account_token, Some(false));
    for container in pod
        .containers
        .iter()
        .chain(pod.init_containers.iter().flatten())
    {
        let context = container.security_context.clone().unwrap();
        assert_eq!(
            context.allow_privilege_escalation,
            Some(false),
            "{}",
            container.name
        );
        assert_eq!(
            context.read_only_root_filesystem,
            Some(true),
            "{}",
            container.name
        );
        assert_eq!(
            context.capabilities.unwrap().drop.unwrap(),
            ["ALL"],
            "{}",
            container.name
        );
    }
}

#[test]
fn a_template_is_in_use_once_kubernetes_has_observed_it() {
    let of = |generation: i64, observed: Option<i64>| {
        let mut set = StatefulSet::default();
        set.metadata.generation = Some(generation);
        set.status = observed.map(|observed| StatefulSetStatus {
            observed_generation: Some(observed),
            ..StatefulSetStatus::default()
        });
        statefulset::is_in_use(&set)
    };
    assert!(!of(1, None), "just made");
    assert!(!of(2, Some(1)), "just changed");
    assert!(of(2, Some(2)));
}

#[test]
fn the_same_cluster_has_the_same_target_whatever_its_size() {
    let of = |replicas: i32| {
        let spec = json!({ "replicas": replicas, "storage": { "size": "1Gi" } });
        let v = validate(&cluster(spec), "millrace:1", Some(made())).unwrap();
        statefulset::build(&v).unwrap()
    };
    let three = of(3);
    let target = statefulset::target_of(&three);
    assert!(target.is_some_and(|t| t.len() == 16));
    assert_eq!(target, statefulset::target_of(&of(3)));
    // Three voters and replicas of three either way: a broker that joins restarts nobody.
    let five = of(5);
    assert_eq!(five.spec.as_ref().and_then(|s| s.replicas), Some(5));
    assert_eq!(target, statefulset::target_of(&five));
    let listed = "3@main-3.main-brokers.shop.svc:7644,4@main-4.main-brokers.shop.svc:7644";
    assert!(serde_json::to_string(&five).unwrap().contains(listed));
}

#[test]
fn a_config_an_image_or_a_resource_is_another_target() {
    let base = statefulset::target_of(&built(plain())).map(str::to_owned);
    for change in [
        json!({ "storage": { "size": "1Gi" }, "config": { "log.segment.bytes": 1048576 } }),
        json!({ "storage": { "size": "1Gi" }, "image": "millrace:2" }),
        json!({ "storage": { "size": "1Gi" }, "resources": { "limits": { "memory": "1Gi" } } }),
    ] {
        let set = built(change.clone());
        assert_ne!(
            statefulset::target_of(&set).map(str::to_owned),
            base,
            "{change}"
        );
    }
}

/// A pod as the StatefulSet makes it.
fn pod_of(spec: serde_json::Value) -> Pod {
    Pod {
        spec: built(spec).spec.unwrap().template.spec,
        ..Pod::default()
    }
}

#[test]
fn a_pod_keeps_the_configuration_that_it_was_made_with_until_it_is_made_anew() {
    let spec = |bytes: i64| json!({ "storage": { "size": "1Gi" }, "config": { "log.segment.bytes": bytes } });
    let config =
        |bytes| config_map::build(&validate(&cluster(spec(bytes)), "millrace:1", None).unwrap());
    let (old, between, new) = (config(1 << 20), config(2 << 20), config(3 << 20));
    assert_eq!(old.immutable, Some(true));
    assert_eq!(config(1 << 20).metadata.name, old.metadata.name);
    let mut foreign = old.clone();
    foreign.metadata.name = Some("somebody-elses".to_owned());
    foreign.metadata.owner_references = None;
    let there = [old.clone(), between.clone(), new.clone(), foreign];
    let now = validate(&cluster(spec(3 << 20)), "millrace:1", None).unwrap();
    let current = config_map::name(&now);

    let rolling = [pod_of(spec(1 << 20)), pod_of(spec(3 << 20))];
    assert_eq!(
        config_map::unused(&now.uid, Some(&current), &there, &rolling),
        [&between]
    );
    let rolled = [pod_of(spec(3 << 20)), pod_of(spec(3 << 20))];
    assert_eq!(
        config_map::unused(&now.uid, Some(&current), &there, &rolled),
        [&old, &between]
    );
    // What the template names stays also before any pod does.
    assert_eq!(
        config_map::unused(&now.uid, Some(&current), &[new], &[]),
        Vec::<&ConfigMap>::new()
    );
}

#[test]
fn pods_go_to_the_nodes_that_are_asked_for_and_are_still_spread_over_them() {
    let plain = built(plain());
    let placed = json!({
        "storage": { "size": "1Gi" },
        "nodeSelector": { "pool": "brokers" },
        "tolerations": [{ "key": "dedicated", "operator": "Equal", "value": "brokers", "effect": "NoSchedule" }],
    });
    let placed = built(placed);
    assert_ne!(
        statefulset::target_of(&placed),
        statefulset::target_of(&plain)
    );
    let pod = |set: StatefulSet| set.spec.unwrap().template.spec.unwrap();
    let (plain, placed) = (pod(plain), pod(placed));
    assert_eq!(placed.node_selector.unwrap()["pool"], "brokers");
    let tolerations = placed.tolerations.unwrap();
    assert_eq!(tolerations[0].effect.as_deref(), Some("NoSchedule"));
    assert_eq!(
        placed.topology_spread_constraints,
        plain.topology_spread_constraints
    );
    // As before the fields were there: an operator that knows them restarts nobody by itself.
    assert_eq!((plain.node_selector, plain.tolerations), (None, None));
}

#[test]
fn services_have_an_address_of_every_family_that_the_cluster_has() {
    let v = validate(&cluster(plain()), "millrace:1", None).unwrap();
    for service in [service::clients(&v), service::brokers(&v)] {
        let policy = service.spec.unwrap().ip_family_policy;
        assert_eq!(policy.as_deref(), Some("PreferDualStack"));
    }
}

#[test]
fn the_management_api_is_served_where_it_is_asked_for() {
    let port_names = |spec: serde_json::Value| {
        let cluster = validate(&cluster(spec), "millrace:1", None).unwrap();
        let ports = service::clients(&cluster).spec.unwrap().ports.unwrap();
        let names: Vec<_> = ports.into_iter().filter_map(|port| port.name).collect();
        (names, cluster.properties["listeners"].clone())
    };
    let (names, listeners) = port_names(plain());
    assert!(!listeners.contains("MANAGEMENT"), "{listeners}");
    assert_eq!(names, ["kafka", "amqp"]);
    let (names, listeners) = port_names(json!({
        "storage": { "size": "1Gi" }, "listeners": { "management": { "port": 15672 } },
    }));
    assert!(listeners.ends_with(",MANAGEMENT://:15672"), "{listeners}");
    assert_eq!(names, ["kafka", "amqp", "management"]);
}

#[test]
fn every_object_is_owned_by_the_cluster_and_selects_its_pods() {
    let v = validate(&cluster(plain()), "millrace:1", None).unwrap();
    let objects = [
        serde_json::to_value(config_map::build(&v)).unwrap(),
        serde_json::to_value(pdb::build(&v)).unwrap(),
        serde_json::to_value(service::clients(&v)).unwrap(),
        serde_json::to_value(service::brokers(&v)).unwrap(),
        serde_json::to_value(service_account::build(&v)).unwrap(),
        serde_json::to_value(statefulset::build(&v).unwrap()).unwrap(),
    ];
    for object in objects {
        assert_eq!(
            object["metadata"]["ownerReferences"][0]["uid"], "u-1",
            "{object}"
        );
        assert_eq!(
            object["metadata"]["labels"][CLUSTER_LABEL], "main",
            "{object}"
        );
    }
    let set = serde_json::to_value(statefulset::build(&v).unwrap()).unwrap();
    let labels = &set["spec"]["template"]["metadata"]["labels"];
    for (key, value) in set["spec"]["selector"]["matchLabels"].as_object().unwrap() {
        assert_eq!(&labels[key], value, "{key}");
    }
    assert_eq!(set["spec"]["updateStrategy"]["type"], "OnDelete");
    assert_eq!(set["spec"]["podManagementPolicy"], "Parallel");
}

#[test]
fn users_of_a_secret_are_a_file_that_only_brokers_read_and_another_secret_is_another_target() {
    let with = |secret: &str| {
        built(json!({
            "storage": { "size": "1Gi" }, "amqp": { "usersSecret": { "name": secret, "key": "users" } },
        }))
    };
    let set = serde_json::to_value(with("a")).unwrap();
    let pod = &set["spec"]["template"]["spec"];
    assert!(
        pod["volumes"].to_string().contains(r#""secretName":"a""#),
        "{pod}"
    );
    assert!(
        pod["containers"][0]["volumeMounts"]
            .to_string()
            .contains("/etc/users"),
        "{pod}"
    );
    assert!(
        !pod["initContainers"].to_string().contains("/etc/users"),
        "{pod}"
    );
    assert_ne!(
        statefulset::target_of(&with("a")),
        statefulset::target_of(&with("b"))
    );
}

#[test]
fn every_container_has_the_resources_that_were_asked_for_since_a_quota_asks_each() {
    let spec = json!({ "storage": { "size": "1Gi" }, "resources": { "requests": { "cpu": "1" } } });
    let set = serde_json::to_value(built(spec)).unwrap();
    let pod = &set["spec"]["template"]["spec"];
    for containers in ["initContainers", "containers"] {
        assert_eq!(pod[containers][0]["resources"]["requests"]["cpu"], "1");
    }
}

#[test]
fn volumes_carry_what_a_later_cluster_over_them_has_to_know() {
    let set = serde_json::to_value(built(plain())).unwrap();
    for object in [&set, &set["spec"]["volumeClaimTemplates"][0]] {
        let annotations = &object["metadata"]["annotations"];
        assert_eq!(annotations[CLUSTER_ID], "u-1", "{object}");
        assert_eq!(annotations[VOTERS], "3", "{object}");
    }
}

#[test]
fn the_statefulset_tells_all_that_pods_need_while_the_spec_is_refused() {
    let deployed = crate::cluster::deployed::Deployed::of(&built(json!({
        "storage": { "size": "1Gi" }, "rack": { "key": "example.com/row" },
        "listeners": { "kafka": { "port": 19092 } }, "amqp": { "usersSecret": { "name": "people" } },
    })));
    assert_eq!(deployed.zone_label.as_deref(), Some("example.com/row"));
    assert_eq!(deployed.users_secret.as_deref(), Some("people"));
    assert_eq!(deployed.image.as_deref(), Some("millrace:1"));
    assert_eq!(
        (deployed.kafka_port, deployed.amqp_port),
        (Some(19092), Some(5672))
    );
}

fn with_pod(pod: &serde_json::Value) -> serde_json::Value {
    let spec = json!({ "storage": { "size": "1Gi" }, "template": { "pod": pod } });
    serde_json::to_value(built(spec).spec.unwrap().template).unwrap()
}

#[test]
fn an_unchanged_manifest_keeps_the_target_that_the_release_gave_it() {
    assert_eq!(
        statefulset::target_of(&built(plain())),
        Some("d26fb9df63b9be1d")
    );
}

#[test]
fn the_template_reaches_the_pods_and_each_service() {
    let affinity = json!({ "podAntiAffinity": { "requiredDuringSchedulingIgnoredDuringExecution": [{ "topologyKey": "rack" }] } });
    let pod = with_pod(&json!({
        "labels": { "team": "shop", CLUSTER_LABEL: "other" }, "annotations": { "owner": "ann" },
        "affinity": affinity, "priorityClassName": "high", "terminationGracePeriodSeconds": 300,
    }));
    assert_eq!(pod["metadata"]["labels"]["team"], "shop");
    assert_eq!(pod["metadata"]["labels"][CLUSTER_LABEL], "main");
    assert_eq!(pod["metadata"]["annotations"]["owner"], "ann");
    assert_eq!(pod["spec"]["affinity"], affinity);
    assert_eq!(pod["spec"]["priorityClassName"], "high");
    let hook = &pod["spec"]["containers"][0]["lifecycle"]["preStop"]["httpGet"];
    assert_eq!(hook["path"], "/v1/pre-stop?wait_ms=260000");

    let template = json!({ "service": { "annotations": { "a": "1" } }, "brokersService": { "labels": { "b": "2" } } });
    let spec = json!({ "storage": { "size": "1Gi" }, "template": template });
    let v = validate(&cluster(spec), "millrace:1", None).unwrap();
    let (clients, brokers) = (service::clients(&v).metadata, service::brokers(&v).metadata);
    assert_eq!(clients.annotations.unwrap()["a"], "1");
    assert_eq!(brokers.labels.unwrap()["b"], "2");
    assert_eq!(brokers.annotations, None);
}

#[test]
fn the_volume_stays_writable_for_whichever_user_runs_the_broker() {
    for (pod, expected) in [
        (json!({}), json!([10001, 10001, "OnRootMismatch"])),
        (
            json!({ "userIds": "Platform" }),
            json!([null, null, "OnRootMismatch"]),
        ),
        (
            json!({ "securityContext": { "runAsUser": 7 } }),
            json!([7, 7, "OnRootMismatch"]),
        ),
        (
            json!({ "securityContext": { "runAsUser": 7, "fsGroup": 8 } }),
            json!([7, 8, "Always"]),
        ),
        (
            json!({ "containerSecurityContext": { "runAsUser": 7 } }),
            json!([10001, 7, "OnRootMismatch"]),
        ),
    ] {
        let context = &with_pod(&pod)["spec"]["securityContext"];
        let found = ["runAsUser", "fsGroup", "fsGroupChangePolicy"].map(|key| &context[key]);
        assert_eq!(json!(found), expected, "{pod}");
        assert_eq!(context["runAsNonRoot"], true);
    }
}

#[test]
fn a_pod_needs_no_restart_only_if_dynamic_configs_are_all_that_changed() {
    let of = |mut spec: serde_json::Value| {
        spec["storage"] = json!({ "size": "1Gi" });
        validate(&cluster(spec), "millrace:1", None).unwrap()
    };
    let running = of(json!({}));
    let set = statefulset::build(&running).unwrap();
    let target = statefulset::target_of(&set).unwrap();
    let live = json!({ "log.retention.ms": 5 });
    for (spec, expected) in [
        (json!({ "config": live }), true),
        (json!({ "defaults": { "minInSync": 1 } }), true),
        (json!({ "config": live, "image": "millrace:2" }), false),
        (
            json!({ "config": live, "update": { "restart": "now" } }),
            false,
        ),
        (
            json!({ "config": { "log.retention.ms": 5, "num.io.threads": 2 } }),
            false,
        ),
    ] {
        let (wanted, file) = (of(spec.clone()), running.properties.clone());
        let found = crate::cluster::deploy::is_equivalent(&wanted, target, file).unwrap();
        assert_eq!(found, expected, "{spec}");
    }
}

#[test]
fn a_pod_whose_admin_api_needs_a_login_stops_with_its_own_certificate() {
    let hook = |security| {
        let set = built(json!({ "storage": { "size": "1Gi" }, "security": security }));
        let pod = serde_json::to_value(set.spec.unwrap().template.spec).unwrap();
        pod["containers"][0]["lifecycle"]["preStop"].clone()
    };
    let command = json!(["/millrace", "pre-stop", "--wait-ms", "80000"]);
    assert_eq!(hook(json!({})), json!({ "exec": { "command": command } }));
    assert!(hook(json!({ "keepPlainListeners": true }))["httpGet"].is_object());
}

#[test]
fn the_network_policy_opens_only_external_ports_to_everybody() {
    let rules = |listeners| {
        let object = cluster(json!({
            "storage": { "size": "1Gi" }, "security": {}, "networkPolicy": {},
            "allowedNamespaces": ["web"], "listeners": { "external": listeners },
        }));
        let v = validate(&object, "millrace:1", None).unwrap();
        let policy = network_policy::build(&object, &v, Some("operators")).unwrap();
        policy.spec.unwrap().ingress.unwrap()
    };
    let inside = rules(json!([]));
    assert!(
        inside
            .iter()
            .all(|rule| rule.from.iter().flatten().count() > 0)
    );
    let [peers, admin, clients] = [0, 1, 2].map(|n| json!(inside[n]).to_string());
    assert!(peers.contains(r#""port":"peer""#) && !peers.contains("namespaceSelector"));
    assert!(admin.contains(r#""values":["operators"]"#), "{admin}");
    assert!(clients.contains(r#""values":["web","shop"]"#), "{clients}");
    assert!(clients.contains(r#""port":"kafka-tls""#), "{clients}");
    let all = rules(json!([{ "name": "out", "type": "NodePort", "kafka": { "port": 9095 } }]));
    let open = json!([{ "ports": [{ "port": "k-out", "protocol": "TCP" }] }]);
    assert_eq!((&all[..3], json!(all[3..])), (&inside[..], open));
}
