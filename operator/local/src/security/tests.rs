use serde_json::json;

use super::*;
use crate::layout::Ports;
use crate::reach::Reach;

fn properties(settings: Settings) -> String {
    let layout = Layout {
        cluster_id: "c".to_owned(),
        brokers: 2,
        voters: 1,
        data: "/data".into(),
        ports: Ports::DEFAULT,
        plugins: Vec::new(),
        reach: Reach::default(),
        queue_memory_bytes: 1,
        security: Some(settings),
    };
    let config = json!({ "millrace.audit.log": "stdout", "authorizer.class.name": "", "millrace.amqp.guest.loopback": true });
    let spec = json!({ "storage": { "size": "1Gi" }, "config": config });
    layout.properties(1, Some(&serde_json::from_value(spec).unwrap()))
}

fn value<'a>(text: &'a str, key: &str) -> Option<&'a str> {
    let mut lines = text.lines().rev();
    lines.find_map(|line| line.strip_prefix(key)?.strip_prefix('='))
}

#[test]
fn the_flag_alone_secures_every_listener_and_ends_guest() {
    let text = properties(Settings::new(None));
    let protocols = value(&text, "listener.security.protocol.map").unwrap();
    let listeners: Vec<&str> = value(&text, "listeners").unwrap().split(',').collect();
    assert!(listeners.contains(&"KAFKA_MTLS://localhost:9293"));
    for listener in listeners {
        let name = listener.split(':').next().unwrap();
        let mut entries = protocols.split(',');
        let is_secured = entries.any(|e| e.starts_with(&format!("{name}:")) && e.ends_with("SSL"));
        assert!(is_secured, "{name}");
    }
    assert_eq!(value(&text, "millrace.amqp.guest.loopback"), Some("false"));
    assert_eq!(value(&text, "super.users"), Some("User:admin"));
    assert_eq!(value(&text, "millrace.audit.log"), Some("stdout"));
    assert_ne!(value(&text, "authorizer.class.name"), Some(""));
}

#[test]
fn a_security_block_decides_the_logins() {
    let spec = json!({
        "mechanisms": ["SCRAM-SHA-256"], "superUsers": ["root"],
        "oauth": { "jwksUrl": "https://idp/keys", "issuer": "idp", "audience": "a", "usernameClaim": "azp" },
    });
    let text = properties(Settings {
        generates_administrator: false,
        ..Settings::new(Some(&serde_json::from_value(spec).unwrap()))
    });
    for (key, expected) in [
        ("sasl.enabled.mechanisms", Some("SCRAM-SHA-256,OAUTHBEARER")),
        (
            "sasl.oauthbearer.jwks.endpoint.url",
            Some("https://idp/keys"),
        ),
        ("sasl.oauthbearer.sub.claim.name", Some("azp")),
        ("super.users", Some("User:root")),
        ("millrace.delegation.token.secret.file", None),
    ] {
        assert_eq!(value(&text, key), expected, "{key}");
    }
    assert!(!text.contains("KAFKA_MTLS"), "{text}");
}

#[test]
fn only_kept_listeners_are_exempt_from_acls_and_open_the_admin_api() {
    let kept = "KAFKA_PLAIN,AMQP_PLAIN,MANAGEMENT_PLAIN,REGISTRY_PLAIN";
    for (plain, exempt, admin, ports) in [
        (Plain::Amqp, None, "probes", [5673, 5773]),
        (Plain::Kept, Some(kept), "all", [5773, 5673]),
    ] {
        let text = properties(Settings {
            plain,
            ..Settings::new(None)
        });
        assert_eq!(value(&text, "millrace.authorizer.exempt.listeners"), exempt);
        assert_eq!(value(&text, "millrace.admin.plaintext"), Some(admin));
        for (name, port) in ["AMQP", "AMQP_PLAIN"].into_iter().zip(ports) {
            assert!(
                text.contains(&format!("{name}://localhost:{port}")),
                "{text}"
            );
        }
    }
}
