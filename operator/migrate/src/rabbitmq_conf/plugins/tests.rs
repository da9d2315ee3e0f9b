use super::*;
use crate::rabbitmq_conf::parse;

/// The meaning of the first line. Lines are separated by `|`.
fn first(lines: &str, has_guest: bool) -> String {
    let keys = parse(&lines.replace('|', "\n")).unwrap();
    let key = lines.split('=').next().unwrap();
    match meaning((&keys, &Plugin::ALL.into()), has_guest, key, &keys[key]) {
        Meaning::Setting(ours, value) => {
            format!("{}={value}", ours.trim_start_matches("millrace."))
        }
        other => format!("{other:?}").split('(').next().unwrap().to_owned(),
    }
}

#[test]
fn a_key_is_obeyed_named_or_refused() {
    for (lines, expected) in [
        ("mqtt.vhost=iot", "mqtt.vhost=iot"),
        (
            "deprecated_features.permit.amqp_address_v1=true",
            "amqp.address.v1=true",
        ),
        (
            "mqtt.max_session_expiry_interval_seconds=infinity",
            "mqtt.session.expiry.max.s=4294967295",
        ),
        ("mqtt.subscription_ttl=1500", "mqtt.session.expiry.max.s=2"),
        ("mqtt.allow_anonymous=false", "mqtt.anonymous=false"),
        ("mqtt.allow_anonymous=no", "Refused"),
        ("mqtt.allow_anonymus=false", "Refused"),
        ("mqtt.listener.tcp=none", "Refused"),
        ("mqtt.listeners.tcp=1883", "Refused"),
        ("mqtt.listeners.ssl.default=8883", "Deployment"),
        ("mqtt.ssl_cert_client_id_from=distinguished_name", "Refused"),
        ("mqtt.num_acceptors.ssl=20", "Ignored"),
        ("stomp.proxy_protocol=true", "Refused"),
        ("stomp.proxy_protocol=false", "Ignored"),
        ("stomp.hide_server_info=true", "Refused"),
        ("web_stomp.ws_frame=binary", "stomp.websocket.frames=binary"),
        ("web_mqtt.allow_origins=none", "Ignored"),
        (
            "web_mqtt.allow_origins.1=https://b|web_mqtt.allow_origins.2=https://a",
            "websocket.allowed.origins=https://a,https://b",
        ),
        (
            "web_mqtt.allow_origins.1=https://a|web_stomp.allow_origins.1=https://b",
            "Refused",
        ),
    ] {
        assert_eq!(first(lines, true), expected, "{lines}");
    }
}

#[test]
fn anonymous_clients_get_no_user_that_they_did_not_have() {
    for (lines, has_guest, expected) in [
        ("mqtt.allow_anonymous=true", true, "mqtt.anonymous=true"),
        ("mqtt.allow_anonymous=true", false, "Ignored"),
        (
            "mqtt.allow_anonymous=true|anonymous_login_user=none",
            true,
            "Ignored",
        ),
        (
            "mqtt.allow_anonymous=true|mqtt.default_user=device",
            true,
            "Ignored",
        ),
        (
            "stomp.default_user=web|anonymous_login_user=admin",
            true,
            "Ignored",
        ),
        (
            "stomp.default_user=web|anonymous_login_user=web",
            false,
            "stomp.anonymous=true",
        ),
    ] {
        assert_eq!(first(lines, has_guest), expected, "{lines}");
    }
}

#[test]
fn a_key_of_a_plugin_that_is_off_asks_for_nothing() {
    let found = meaning(
        (&Keys::new(), &Enabled::new()),
        true,
        "mqtt.proxy_protocol",
        "true",
    );
    assert!(matches!(found, Meaning::Ignored(_)), "{found:?}");
}
