use api::config::{Scope, catalogue};
use serde_json::{Value, json};

use super::*;
use crate::cluster::check_access;
use crate::cluster::validated::tests::{validated, with_storage};

fn everything() -> Value {
    json!({
        "security": {
            "keepPlainListeners": true, "clientCertificates": {}, "delegationTokens": true, "superUsers": ["a", "b"],
            "oauth": { "jwksUrl": "https://id/keys", "issuer": "https://id", "audience": "m", "usernameClaim": "n", "caSecretName": "c",
                "scopePrefix": "", "scopeClaims": ["roles"], "groupsClaim": "g", "groupsClaimRequired": false, "groups": [{ "name": "ops", "scopes": ["tag:editor"] }],
                "console": { "clientId": "c", "clientSecretName": "s", "scopes": ["groups"], "url": "https://m/console/" } },
        },
        "listeners": { "management": { "port": 15672 }, "external": [
            { "name": "one", "type": "LoadBalancer", "routing": "Sni", "brokerHost": "b{id}.example.com",
              "kafka": { "port": 9095 }, "amqp": { "port": 5673 } },
            { "name": "old", "type": "NodePort", "access": "InsecurePlaintext", "kafka": { "port": 9096 } },
        ] },
    })
}

#[test]
fn brokers_read_every_key_that_the_operator_writes() {
    for (key, value) in of(&with_storage(everything()).spec) {
        let checked = catalogue(Scope::Broker).check_given(&key, &value);
        assert_eq!(checked, Ok(None), "{key}={value}");
    }
}

#[test]
fn an_empty_block_leaves_no_listener_without_tls_and_a_login() {
    let file = validated(json!({ "security": {} })).properties;
    for (key, value) in [
        (
            "listeners",
            "ADMIN://:9644,PEER://:7644,KAFKA_TLS://:9093,AMQPS://:5671",
        ),
        (
            PROTOCOL_MAP,
            "KAFKA_TLS:SASL_SSL,AMQPS:SSL,ADMIN:SSL,PEER:SSL",
        ),
        ("sasl.enabled.mechanisms", "SCRAM-SHA-512,SCRAM-SHA-256"),
        (ADMIN_PLAINTEXT, "probes"),
        (AUDIT_LOG, "stdout"),
    ] {
        assert_eq!(file[key], value);
    }
    assert!(file.contains_key("authorizer.class.name") && !file.contains_key(EXEMPT));
}

#[test]
fn plain_listeners_are_exempt_from_acls_only_while_they_are_kept() {
    let mut closed = everything();
    closed["security"]["keepPlainListeners"] = json!(false);
    assert!(!validated(closed).properties.contains_key(EXEMPT));
    let file = validated(everything()).properties;
    assert_eq!(file[EXEMPT], "KAFKA,AMQP,MANAGEMENT,EXTERNAL_OLD");
    assert_eq!(file[SNI], "EXTERNAL_ONE");
    assert_eq!(
        file[KINDS],
        "MANAGEMENT_TLS:MANAGEMENT,EXTERNAL_ONE_AMQP:AMQP"
    );
    assert_eq!(file["super.users"], "User:a;User:b");
    assert_eq!(file["listener.name.kafka_mtls.ssl.client.auth"], "required");
}

#[test]
fn a_security_key_in_the_config_is_obeyed_or_refused() {
    let secured = json!({ "superUsers": ["a"] });
    for (security, key, value, is_obeyed) in [
        (&secured, AUDIT_LOG, "/var/lib/millrace/audit", true),
        (&secured, "ssl.enabled.protocols", "TLSv1.3", true),
        (&secured, "allow.everyone.if.no.acl.found", "false", true),
        (&secured, ADMIN_PLAINTEXT, "all", false),
        (&secured, "millrace.amqp.guest.loopback", "true", false),
        (
            &secured,
            "listener.name.kafka_tls.ssl.enabled.protocols",
            "TLSv1.3",
            true,
        ),
        (
            &secured,
            "listener.name.peer.ssl.enabled.protocols",
            "TLSv1.2",
            false,
        ),
        (
            &Value::Null,
            "listener.name.gone.ssl.client.auth",
            "none",
            false,
        ),
        (&secured, EXEMPT, "KAFKA_TLS", false),
        (&secured, "millrace.oauthbearer.group.scopes", "a", false),
        (
            &secured,
            "listener.name.amqps.millrace.oauthbearer.groups.claim",
            "g",
            false,
        ),
        (&secured, "authorizer.class.name", "", false),
        (&secured, "super.users", "User:b", false),
        (&secured, "sasl.enabled.mechanisms", "PLAIN", false),
        (&secured, "ssl.keystore.location", "/a.pem", false),
        (&secured, PROTOCOL_MAP, "KAFKA:PLAINTEXT", false),
        (&Value::Null, PROTOCOL_MAP, "KAFKA:PLAINTEXT", true),
        (&Value::Null, PROTOCOL_MAP, "KAFKA:SSL", false),
        (&Value::Null, ADMIN_PLAINTEXT, "all", false),
        (&Value::Null, PEER_TLS_REQUIRED, "false", false),
        (
            &Value::Null,
            "allow.everyone.if.no.acl.found",
            "false",
            false,
        ),
    ] {
        let spec = json!({ "security": security, "config": { key: value } });
        let checked = check(&with_storage(spec.clone()).spec);
        assert_eq!(checked.is_ok(), is_obeyed, "{spec}: {checked:?}");
        if is_obeyed {
            assert_eq!(validated(spec).properties[key], value);
        }
    }
}

#[test]
fn a_listener_that_cannot_work_is_refused_with_its_cause() {
    for (change, words) in [
        (
            json!({ "kafka": { "port": 9093 } }),
            "KAFKA_TLS and EXTERNAL_OUT both have port 9093",
        ),
        (
            json!({ "amqp": { "port": 7644 } }),
            "PEER and EXTERNAL_OUT_AMQP",
        ),
        (
            json!({ "access": "ClientCertificate" }),
            "needs spec.security.clientCertificates",
        ),
        (
            json!({ "brokerPort": "{id+65534}" }),
            "gives broker 2 no valid port",
        ),
        (
            json!({ "brokerPort": "{ordinal}" }),
            "gives broker 0 no valid port",
        ),
        (
            json!({ "brokerHost": "b{id}..com" }),
            "gives broker 0 no valid host",
        ),
        (
            json!({ "brokerHost": "a.com", "brokerPort": 443 }),
            "two brokers get one address",
        ),
        (
            json!({ "routing": "Sni", "brokerHost": "10.0.0.{id}" }),
            "needs a DNS name",
        ),
        (
            json!({ "routing": "Sni", "brokerHost": "{node}" }),
            "two brokers get one address",
        ),
        (
            json!({ "loadBalancerSourceRanges": ["192.0.2.0/24"] }),
            "need type LoadBalancer",
        ),
        (
            json!({ "type": "ClusterIP", "firstBrokerNodePort": 30000 }),
            "need type NodePort",
        ),
    ] {
        let mut listener = json!({ "name": "out", "type": "NodePort", "kafka": { "port": 9095 } });
        let fields = listener.as_object_mut().unwrap();
        fields.extend(change.as_object().unwrap().clone());
        let spec = json!({ "security": {}, "listeners": { "external": [listener] } });
        let refusal = check_access(&with_storage(spec).spec).unwrap_err();
        assert!(refusal.message.contains(words), "{change}: {refusal}");
    }
    let mut unprotected = everything();
    assert_eq!(
        check_access(&with_storage(unprotected.clone()).spec),
        Ok(())
    );
    unprotected["security"] = Value::Null;
    let refusal = check_access(&with_storage(unprotected).spec).unwrap_err();
    assert!(refusal.message.starts_with("one needs spec.security"));
}

#[test]
fn the_groups_claim_is_optional_only_on_request() {
    let (key, mut spec) = ("millrace.oauthbearer.groups.claim.required", everything());
    assert_eq!(validated(spec.clone()).properties[key], "false");
    spec["security"]["oauth"]["groupsClaimRequired"] = Value::Null;
    assert!(!validated(spec).properties.contains_key(key));
}

#[test]
fn oauth_fields_with_which_no_broker_starts_are_refused() {
    let group = |scope: &str| json!({ "groups": [{ "name": "ops", "scopes": ["tag:a", scope] }] });
    for (change, words) in [
        (group("read:%2F/{sub}.*"), None),
        (group("read:*/{sub"), Some("\"read:*/{sub\" is no scope")),
        (group("read:*/%FF"), Some("in the group \"ops\"")),
        (
            json!({ "groups": [], "groupsClaim": null }),
            Some("groupsClaimRequired"),
        ),
        (
            json!({ "jwksUrl": "https://id:port" }),
            Some("oauth.jwksUrl"),
        ),
        (json!({ "issuer": "http://[::1]:8080" }), None),
        (
            json!({ "issuer": "http://localhost:1@id" }),
            Some("oauth.issuer"),
        ),
        (
            json!({ "console": { "clientId": "c", "url": "https://[" } }),
            Some("oauth.console.url"),
        ),
    ] {
        let mut spec = everything();
        let fields = spec["security"]["oauth"].as_object_mut().unwrap();
        fields.extend(change.as_object().unwrap().clone());
        match (check(&with_storage(spec).spec), words) {
            (Ok(()), None) => {}
            (Err(refusal), Some(words)) if refusal.message.contains(words) => {}
            (checked, _) => panic!("{change}: {checked:?}"),
        }
    }
}
