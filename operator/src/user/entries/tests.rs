use serde_json::json;

use super::*;
use crate::user::testing::user;

fn secured() -> Endpoints {
    Endpoints {
        kafka: "main:9093".into(),
        mechanism: Some("SCRAM-SHA-512".into()),
        kafka_by_certificate: Some("main:9094".into()),
        amqp_host: "main".into(),
        amqp_port: 5671,
        admin_uri: "https://main:9644".into(),
        management_uri: None,
        registry_uri: None,
        plugin_uris: BTreeMap::new(),
        external: vec![("lb".into(), Protocol::Kafka, "example.com:9095".into())],
        ca: Some("CA\n".into()),
        admin_ca: None,
    }
}

fn held(password: Option<&str>, has_certificate: bool) -> Credentials {
    Credentials {
        password: password.map(|text| Password {
            text: Secret::new(text),
            history: History::default(),
        }),
        identity: has_certificate.then(|| Identity {
            certificate: "CERT".into(),
            key: Secret::new("KEY"),
        }),
    }
}

#[test]
fn a_password_is_escaped_for_each_format() {
    let user = user(json!({ "permissions": [{ "vhost": "a/b" }] }));
    let entries = of(&user, &held(Some(r#"p"\@é"#), false), &secured());
    assert_eq!(
        entries["uri"],
        "amqps://app:p%22%5C%40%C3%A9@main:5671/a%2Fb"
    );
    assert!(entries["sasl.jaas.config"].ends_with(r#"username="app" password="p\"\\@é";"#));
    assert_eq!(entries["bootstrap-servers"], "main:9093");
    assert_eq!(entries["bootstrap-servers.lb"], "example.com:9095");
    assert_eq!(
        entries["client.properties"],
        r#"bootstrap.servers=main:9093
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="app" password="p\\"\\\\@\u00e9";
ssl.truststore.type=PEM
ssl.truststore.certificates=CA\n
"#
    );
}

#[test]
fn the_kafka_settings_follow_the_credentials_and_the_cluster() {
    let plain = Endpoints {
        kafka: "main:9092".into(),
        ..Endpoints::default()
    };
    for (held, endpoints, bootstrap, protocol, has_login) in [
        (
            held(Some("p"), true),
            secured(),
            "main:9093",
            "SASL_SSL",
            true,
        ),
        (held(None, true), secured(), "main:9094", "SSL", false),
        (held(None, false), secured(), "main:9093", "SASL_SSL", false),
        (
            held(Some("p"), false),
            plain,
            "main:9092",
            "PLAINTEXT",
            false,
        ),
    ] {
        let entries = of(&user(json!({})), &held, &endpoints);
        assert_eq!(entries["bootstrap-servers"], bootstrap);
        assert_eq!(entries["security.protocol"], protocol);
        assert_eq!(entries.contains_key("sasl.jaas.config"), has_login);
        let with_key = entries.get("certificate.properties");
        let has_key = with_key.is_some_and(|text| text.contains("ssl.keystore.key=KEY\n"));
        assert_eq!(has_key, held.identity.is_some());
        let value = |key: &str| entries.get(key).cloned().map(String::into_bytes);
        assert_eq!(credentials(value, None), held);
    }
}

#[test]
fn mqtt_and_stomp_have_keys_only_where_they_are_served() {
    let endpoints = Endpoints {
        plugin_uris: [("mqtt-uri".into(), "mqtts://main:8883".into())].into(),
        external: vec![("lb".into(), Protocol::WebStomp, "example.com:443".into())],
        ..secured()
    };
    let entries = of(&user(json!({})), &held(Some("p"), false), &endpoints);
    assert_eq!(entries["mqtt-uri"], "mqtts://main:8883");
    assert_eq!(entries["web-stomp-address.lb"], "example.com:443");
    assert!(!entries.contains_key("stomp-uri"));
    // The annotation of an unchanged Secret stays as it is.
    assert_eq!(json!(secured()).get("pluginUris"), None);
}
