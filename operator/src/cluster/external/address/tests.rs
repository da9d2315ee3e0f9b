use serde_json::{Value, json};

use super::*;
use crate::cluster::build;
use crate::cluster::validated::tests::validated;

/// Two brokers. The API server gives the Services node ports from 30000, and `balanced` of them an address.
fn resolve(
    mut listener: Value,
    balanced: usize,
    placed: &[i32],
    before: &[ListenerStatus],
) -> Vec<ListenerStatus> {
    listener["name"] = json!("out");
    listener["kafka"] = json!({ "port": 9095, "servicePort": 443 });
    let spec = json!({ "replicas": 2, "security": {}, "listeners": { "external": [listener] } });
    let cluster = validated(spec);
    let mut services = build::external::services(&cluster);
    for (n, service) in (0..).zip(&mut services) {
        let ports = service.spec.as_mut().unwrap().ports.as_mut().unwrap();
        ports[0].node_port.get_or_insert(30_000 + n);
    }
    for (n, service) in services.iter_mut().take(balanced).enumerate() {
        let status = json!({ "loadBalancer": { "ingress": [{ "ip": format!("2001:db8::{n}") }] } });
        service.status = serde_json::from_value(status).unwrap();
    }
    let node = |id: &i32| {
        let node = json!({ "metadata": { "name": format!("n{id}") }, "status": { "addresses": [
            { "type": "InternalIP", "address": "10.0.0.1" }, { "type": "ExternalIP", "address": format!("192.0.2.{id}") },
        ] } });
        (*id, serde_json::from_value(node).unwrap())
    };
    let seen = Seen {
        cluster: &cluster,
        services: &services,
        nodes: &placed.iter().map(node).collect(),
        before,
    };
    seen.listeners()
        .into_iter()
        .filter(|l| l.external)
        .collect()
}

#[test]
fn each_kind_of_listener_gives_each_broker_its_address() {
    for (listener, bootstrap, brokers) in [
        (
            json!({ "type": "NodePort" }),
            "192.0.2.0:30000,192.0.2.1:30000",
            ["192.0.2.0:30001", "192.0.2.1:30002"],
        ),
        (
            json!({ "type": "NodePort", "host": "a.com", "brokerHost": "{node}.a.com", "firstBrokerNodePort": 31000 }),
            "a.com:30000",
            ["n0.a.com:31000", "n1.a.com:31001"],
        ),
        (
            json!({ "type": "LoadBalancer" }),
            "[2001:db8::0]:443",
            ["[2001:db8::1]:443", "[2001:db8::2]:443"],
        ),
        (
            json!({ "type": "LoadBalancer", "routing": "Sni", "host": "a.com", "brokerHost": "b{id+1}.a.com" }),
            "a.com:443",
            ["b1.a.com:443", "b2.a.com:443"],
        ),
        (
            json!({ "type": "ClusterIP", "brokerPort": "{id+9100}" }),
            "main-out-bootstrap.shop.svc:443",
            ["main-out-0.shop.svc:9100", "main-out-1.shop.svc:9101"],
        ),
    ] {
        let found = resolve(listener, 3, &[0, 1], &[]);
        assert_eq!(found[0].address.as_deref(), Some(bootstrap));
        let [first, second] = brokers;
        let expected = format!("0/EXTERNAL_OUT://{first},1/EXTERNAL_OUT://{second}");
        assert_eq!(advertised(&found), Some(expected));
        assert_eq!(missing(&found, 2), [""; 0]);
    }
}

#[test]
fn a_pending_load_balancer_is_named_and_left_out_of_the_certificate() {
    let found = resolve(json!({ "type": "LoadBalancer" }), 2, &[0, 1], &[]);
    assert_eq!(
        missing(&found, 2),
        ["listener out has no address of broker 1"]
    );
    assert_eq!(hosts(&found[0]), ["2001:db8::0", "2001:db8::1"]);
}

#[test]
fn a_broker_keeps_its_address_while_its_pod_has_no_node() {
    let listener = json!({ "type": "NodePort" });
    let before = resolve(listener.clone(), 0, &[0, 1], &[]);
    assert_eq!(resolve(listener, 0, &[0], &before), before);
}
