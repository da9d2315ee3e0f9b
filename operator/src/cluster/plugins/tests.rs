use serde_json::{Value, json};

use crate::cluster::build::{external, network_policy, service};
use crate::cluster::client_access;
use crate::cluster::validated::check_access;
use crate::cluster::validated::tests::{validated, with_storage};

fn all() -> Value {
    json!({
        "mqtt": { "port": 1883 }, "webMqtt": { "port": 15675 },
        "stomp": { "port": 61613 }, "webStomp": { "port": 15674 },
    })
}

#[test]
fn a_spec_that_names_none_has_no_trace_of_them() {
    for spec in [
        json!({}),
        json!({ "security": { "clientCertificates": {} } }),
    ] {
        let (stored, cluster) = (with_storage(spec.clone()), validated(spec));
        let text = format!(
            "{}{}{:?}",
            json!(stored.spec),
            cluster.properties_text(),
            cluster.internal_tls
        );
        let text = text.to_lowercase();
        assert!(!text.contains("mqtt") && !text.contains("stomp"), "{text}");
    }
}

#[test]
fn named_listeners_reach_the_brokers_the_service_and_the_network_policy() {
    let spec = json!({ "listeners": all(), "networkPolicy": {} });
    let cluster = validated(spec.clone());
    assert_eq!(
        cluster.properties["listeners"],
        "KAFKA://:9092,AMQP://:5672,ADMIN://:9644,PEER://:7644,MQTT://:1883,MQTT_WS://:15675,STOMP://:61613,STOMP_WS://:15674"
    );
    // The protocol map names them too, which alone would make them Kafka listeners.
    assert_eq!(
        cluster.internal_tls["millrace.listener.kinds"],
        "MQTT:MQTT,MQTT_WS:MQTT_WS,STOMP:STOMP,STOMP_WS:STOMP_WS"
    );
    let ports = service::clients(&cluster).spec.unwrap().ports.unwrap();
    let names = Vec::from_iter(ports.into_iter().filter_map(|port| port.name));
    assert_eq!(
        names,
        ["kafka", "amqp", "mqtt", "web-mqtt", "stomp", "web-stomp"]
    );
    let policy = json!(network_policy::build(&with_storage(spec), &cluster, None));
    let admitted = policy["spec"]["ingress"][2]["ports"].as_array().unwrap();
    for name in names {
        assert!(admitted.iter().any(|port| port["port"] == name), "{name}");
    }
}

#[test]
fn security_replaces_them_with_listeners_that_have_tls() {
    let security = json!({ "clientCertificates": {}, "ports": { "stomp": 6000 } });
    let config = json!({ "millrace.stomp.certificate.login": false });
    let spec = json!({ "listeners": all(), "security": security, "config": config });
    let keys = validated(spec.clone()).properties;
    let ports = ",MQTTS://:8883,MQTT_WSS://:15676,STOMPS://:6000,STOMP_WSS://:15673";
    assert!(keys["listeners"].ends_with(ports), "{keys:?}");
    assert!(!keys["listeners"].contains("MQTT:"), "{keys:?}");
    assert!(keys["listener.security.protocol.map"].contains("MQTT_WSS:SSL"));
    assert!(keys["millrace.listener.kinds"].contains("MQTT_WSS:MQTT_WS"));
    assert_eq!(keys["listener.name.mqtts.ssl.client.auth"], "requested");
    assert_eq!(keys["millrace.mqtt.certificate.login"], "true");
    assert_eq!(keys["millrace.stomp.certificate.login"], "false");
    let uris = client_access::of(&with_storage(spec)).plugin_uris;
    assert_eq!(uris["mqtt-uri"], "mqtts://main.shop.svc:8883");
    assert_eq!(uris["web-stomp-uri"], "wss://main.shop.svc:15673/ws");
}

#[test]
fn an_external_listener_may_serve_only_them() {
    let devices = json!({
        "name": "twelveletter", "type": "LoadBalancer", "access": "ClientCertificate",
        "mqtt": { "port": 9883, "servicePort": 8883 }, "webMqtt": { "port": 9884 },
    });
    let security = json!({ "clientCertificates": {} });
    let cluster =
        validated(json!({ "security": security, "listeners": { "external": [devices] } }));
    let key = "listener.name.external_twelveletter_mqtt.ssl.client.auth";
    assert_eq!(cluster.properties[key], "required");
    assert_eq!(
        cluster.properties["millrace.listener.kinds"],
        "EXTERNAL_TWELVELETTER_MQTT:MQTT,EXTERNAL_TWELVELETTER_MQTT_WS:MQTT_WS"
    );
    let services = json!(external::services(&cluster));
    assert_eq!(services.as_array().unwrap().len(), 1);
    assert_eq!(
        services[0]["spec"]["ports"],
        json!([
            { "name": "m-twelveletter", "port": 8883, "targetPort": "m-twelveletter" },
            { "name": "wm-twelveletter", "port": 9884, "targetPort": "wm-twelveletter" },
        ])
    );
}

#[test]
fn what_would_stop_the_brokers_is_refused() {
    let anonymous = json!({ "millrace.mqtt.anonymous": true });
    let clash = json!({ "ports": { "mqtt": 5671 } });
    for (spec, expected) in [
        (
            json!({ "listeners": all(), "security": clash }),
            "AMQPS and MQTTS both have port 5671",
        ),
        (
            json!({ "config": anonymous }),
            "set millrace.amqp.anonymous.login.user",
        ),
    ] {
        let refusal = check_access(&with_storage(spec).spec).unwrap_err();
        assert!(refusal.message.contains(expected), "{}", refusal.message);
    }
}
