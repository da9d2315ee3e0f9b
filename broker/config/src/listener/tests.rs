use super::*;
use crate::Config;

/// Lines of `more` are separated by `|`.
fn parse(listeners: &str, more: &str) -> Result<Config, String> {
    let text = format!(
        "node.id=1\ncluster.id=c\nlog.dirs=/d\ncontroller.quorum.voters=1@a:1\nlisteners={listeners},PEER://:1\n{}",
        more.replace('|', "\n")
    );
    Config::parse(&text, &[]).map_err(|invalid| invalid.to_string())
}

fn meaning(name: &str, more: &str) -> (Listener, Option<Plugin>, Protocol) {
    let config = parse(&format!("{name}://:2"), more).unwrap();
    let first = &config.listeners[0];
    (first.listener, first.plugin(), first.protocol)
}

#[test]
fn a_name_alone_gives_the_protocol_and_tls() {
    for (name, plugin, protocol) in [
        ("MQTT", Plugin::Mqtt, Protocol::Plaintext),
        ("mqtts", Plugin::Mqtt, Protocol::Ssl),
        ("MQTT_WS", Plugin::WebMqtt, Protocol::Plaintext),
        ("MQTT_WSS", Plugin::WebMqtt, Protocol::Ssl),
        ("STOMP", Plugin::Stomp, Protocol::Plaintext),
        ("STOMPS", Plugin::Stomp, Protocol::Ssl),
        ("STOMP_WS", Plugin::WebStomp, Protocol::Plaintext),
        ("STOMP_WSS", Plugin::WebStomp, Protocol::Ssl),
    ] {
        assert_eq!(meaning(name, ""), (Listener::Amqp, Some(plugin), protocol));
    }
}

#[test]
fn a_released_listener_with_such_a_name_keeps_its_meaning() {
    assert_eq!(
        meaning("MQTT", "listener.security.protocol.map=MQTT:SSL"),
        (Listener::Kafka, None, Protocol::Ssl)
    );
    assert_eq!(
        meaning("STOMPS", "millrace.listener.kinds=STOMPS:AMQP"),
        (Listener::Amqp, None, Protocol::Plaintext)
    );
}

#[test]
fn a_kind_gives_any_name_the_protocol() {
    let more = "millrace.listener.kinds=MQTT:MQTT,WEB:stomp_ws,MQTTS:MQTT|listener.security.protocol.map=MQTT:SSL";
    for (name, plugin, protocol) in [
        ("MQTT", Plugin::Mqtt, Protocol::Ssl),
        ("WEB", Plugin::WebStomp, Protocol::Plaintext),
        ("MQTTS", Plugin::Mqtt, Protocol::Ssl),
    ] {
        let expected = (Listener::Amqp, Some(plugin), protocol);
        assert_eq!(meaning(name, more), expected);
    }
}

#[test]
fn mqtt_and_stomp_are_not_the_amqp_listener() {
    let config = parse("MQTT://:2,STOMP://:3", "").unwrap();
    assert_eq!(config.listener(Listener::Amqp), None);

    let more = "millrace.listener.kinds=APPS:AMQP|advertised.listeners=AMQP://out:9";
    let config = parse("MQTT://:2,APPS://:3", more).unwrap();
    assert_eq!(config.listener(Listener::Amqp).unwrap().name, "APPS");
    let ports = Vec::from_iter(config.advertised.iter().map(|e| e.port));
    assert_eq!(ports, [2, 9, 1]);
}

#[test]
fn values_of_mqtt_stomp_and_websocket_keys_are_checked() {
    let origins = "millrace.websocket.allowed.origins";
    for (line, expected) in [
        ("millrace.mqtt.prefetch=0".to_owned(), "at least 1"),
        (
            "millrace.mqtt.session.expiry.max.s=4294967296".into(),
            "no more than 4294967295",
        ),
        ("millrace.mqtt.exchange=".into(), "non-empty"),
        (
            format!("millrace.stomp.vhost={}", "v".repeat(256)),
            "at most 255 bytes",
        ),
        (
            "millrace.stomp.websocket.frames=json".into(),
            "text, binary",
        ),
        (
            "millrace.mqtt.anonymous=true".into(),
            "set millrace.amqp.anonymous.login.user",
        ),
        (format!("{origins}=https://a.example/"), "is no origin"),
        (format!("{origins}=https://*.example"), "is no origin"),
        (format!("{origins}=a.example"), "is no origin"),
    ] {
        let refusal = parse("MQTT://:2", &line).unwrap_err();
        assert!(refusal.contains(expected), "{line}: {refusal}");
    }
    let valid = format!(
        "{origins}=https://a.example, http://[::1]:8080|millrace.stomp.anonymous=true|millrace.amqp.anonymous.login.user=visitor"
    );
    parse("MQTT://:2", &valid).unwrap();
}
