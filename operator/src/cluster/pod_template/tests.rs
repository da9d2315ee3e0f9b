use k8s_openapi::api::core::v1::PodSpec;
use serde_json::{Value, json};

use super::*;
use crate::cluster::build::statefulset;
use crate::cluster::deployed::Deployed;
use crate::cluster::validated::{tests::cluster, validate};

fn spec(pod: &Value) -> Value {
    json!({
        "storage": { "size": "1Gi" }, "security": {}, "amqp": { "usersSecret": { "name": "users" } },
        "template": { "pod": pod },
    })
}

fn built(pod: &Value) -> (Deployed, PodSpec) {
    let validated = validate(&cluster(spec(pod)), "millrace:1", None).unwrap();
    let set = statefulset::build(&validated).unwrap();
    (Deployed::of(&set), set.spec.unwrap().template.spec.unwrap())
}

fn refusal(pod: &Value) -> String {
    check(&cluster(spec(pod)).spec).unwrap_err().message
}

#[test]
fn a_sidecar_gets_only_what_its_entry_states() {
    let mounts = json!([{ "name": "shared", "mountPath": "/shared" }]);
    let (deployed, pod) = built(&json!({
        "env": [{ "name": "RUST_LOG", "value": "debug" }],
        "volumes": [{ "name": "shared", "emptyDir": {} }], "volumeMounts": mounts,
        "sidecars": [{ "name": "shipper", "image": "shipper:1", "volumeMounts": mounts }],
    }));
    let [broker] = pod.containers.as_slice() else {
        panic!("the broker must stay the only container that kubectl picks");
    };
    assert!(broker.env.iter().flatten().any(|v| v.name == "RUST_LOG"));
    let mut of_broker = broker.volume_mounts.iter().flatten();
    assert!(of_broker.any(|mount| mount.mount_path == "/shared"));
    let sidecar = &pod.init_containers.as_ref().unwrap()[1];
    assert_eq!(sidecar.restart_policy.as_deref(), Some("Always"));
    assert_eq!(sidecar.env, None);
    assert_eq!(json!(sidecar.volume_mounts), mounts);
    assert_eq!(sidecar.security_context, broker.security_context);
    assert_ne!(deployed.target, built(&json!({})).0.target);
}

#[test]
fn a_constraint_replaces_the_one_of_its_key_and_the_racks_stay_first() {
    let hard =
        |key| json!({ "topologyKey": key, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule" });
    let (plain, own) = built(&json!({}));
    let zone = plain.zone_label.as_deref().unwrap();
    let given = json!({ "topologySpreadConstraints": [hard("row"), hard(zone)] });
    let (deployed, pod) = built(&given);
    assert_eq!(deployed.zone_label, plain.zone_label);
    let all = pod.topology_spread_constraints.unwrap();
    let rules: Vec<(&str, &str)> = (all.iter())
        .map(|c| (c.topology_key.as_str(), c.when_unsatisfiable.as_str()))
        .collect();
    let nodes = ("kubernetes.io/hostname", "ScheduleAnyway");
    assert_eq!(
        rules,
        [(zone, "DoNotSchedule"), nodes, ("row", "DoNotSchedule")]
    );
    let own = own.topology_spread_constraints.unwrap();
    assert!(
        all.iter()
            .all(|c| c.label_selector == own[0].label_selector)
    );
}

#[test]
fn no_addition_replaces_a_part_of_the_operators_pod() {
    let (_, pod) = built(&json!({}));
    let volumes = json!([{ "name": "mine", "emptyDir": {} }]);
    for container in pod
        .containers
        .iter()
        .chain(pod.init_containers.iter().flatten())
    {
        let given = json!({ "sidecars": [{ "name": container.name, "image": "i" }] });
        assert!(refusal(&given).contains("already has such a container"));
        for variable in container.env.iter().flatten() {
            let given = json!({ "env": [{ "name": variable.name }] });
            assert!(refusal(&given).contains("belongs to the operator"));
        }
        for mount in container.volume_mounts.iter().flatten() {
            let given = json!({ "volumes": [{ "name": mount.name, "emptyDir": {} }] });
            assert!(refusal(&given).contains("already has a volume"));
            let of_sidecar = json!([{ "name": mount.name, "mountPath": "/stolen" }]);
            let given =
                json!({ "sidecars": [{ "name": "s", "image": "i", "volumeMounts": of_sidecar }] });
            assert!(refusal(&given).contains("volumes has no entry"));
            let path = Path::new(&mount.mount_path);
            for path in [path, &path.join("below"), path.parent().unwrap()] {
                let given = json!({ "volumes": volumes, "volumeMounts": [{ "name": "mine", "mountPath": path }] });
                assert!(refusal(&given).contains("overlaps"));
            }
        }
        for port in container.ports.iter().flatten() {
            let by_name = json!({ "name": port.name, "containerPort": 1 });
            for port in [by_name, json!({ "containerPort": port.container_port })] {
                let given = json!({ "sidecars": [{ "name": "s", "image": "i", "ports": [port] }] });
                assert!(refusal(&given).contains("the broker has the port"));
            }
        }
    }
}

#[test]
fn an_entry_that_would_have_no_effect_is_refused() {
    let volumes = json!([{ "name": "v", "emptyDir": {} }]);
    let resources = json!({ "limits": { "memory": "2GB" } });
    for (given, expected) in [
        (
            json!({ "env": [{ "name": "KAFKA_SSL_CLIENT_AUTH", "value": "required" }] }),
            "state its key in spec.config",
        ),
        (json!({ "volumes": [{ "name": "v" }] }), "exactly one of"),
        (
            json!({ "volumes": volumes, "volumeMounts": [{ "name": "v", "mountPath": "/a/../etc/tls" }] }),
            "without '..'",
        ),
        (
            json!({ "sidecars": [{ "name": "s", "image": "i", "resources": resources }] }),
            "sidecars: \"s\": limits.memory: '2GB' is not a quantity",
        ),
    ] {
        let message = refusal(&given);
        assert!(message.contains(expected), "{message}");
    }
}
