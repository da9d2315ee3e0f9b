use super::*;
use crate::layout::{Ports, voters};
use crate::reach::Reach;
use crate::report::Report;
use crate::security::Settings;

const TAKEN: u16 = 2885;

fn layout(brokers: u16, offset: u16, wanted: &Wanted, security: Option<Settings>) -> Layout {
    let mut layout = Layout {
        cluster_id: "c".to_owned(),
        brokers,
        voters: voters(brokers),
        data: "/data".into(),
        ports: Ports::moved(offset, brokers).unwrap(),
        plugins: Chosen::new(),
        reach: Reach::default(),
        queue_memory_bytes: 1,
        security,
    };
    layout.plugins = choose(&layout, wanted, offset, |port| port != TAKEN);
    layout
}

fn outcome(brokers: u16, offset: u16, wanted: &Wanted) -> String {
    let chosen = layout(brokers, offset, wanted, None).plugins.into_iter();
    let each = chosen.map(|(_, port)| port.map_or_else(|reason| reason, |port| port.to_string()));
    Vec::from_iter(each).join(", ")
}

fn value(layout: &Layout, key: &str) -> String {
    let text = layout.properties(1, None);
    let mut lines = text.lines().rev();
    let value = lines.find_map(|line| line.strip_prefix(key)?.strip_prefix('='));
    value.unwrap_or_default().to_owned()
}

#[test]
fn a_listener_that_cannot_have_its_ports_is_left_out_with_the_reason() {
    for (brokers, offset, expected) in [
        (3, 0, "1883, 15875, 61613, 15865"),
        (3, 1000, "port 2885 is in use, 16875, 62613, 16865"),
        (3, 3921, "5804, 19796, port 65536 is above 65535, 19786"),
        (11, 0, "1883, 15875, 61613, another listener has port 15875"),
    ] {
        assert_eq!(outcome(brokers, offset, &Wanted::default()), expected);
    }
}

#[test]
fn a_given_port_is_not_moved_and_never_that_of_a_needed_listener() {
    let wanted = Wanted {
        is_without_mqtt: true,
        is_without_stomp: true,
        ports: ["mqtt-ws=19091", "STOMP=2000"]
            .map(|text| parse_port(text).unwrap())
            .into(),
    };
    assert_eq!(
        outcome(3, 10_000, &wanted),
        "another listener has port 19092, 2000"
    );
    for text in ["kafka=9092", "mqtt", "mqtt=0", "mqtt=65536"] {
        assert!(parse_port(text).is_err(), "{text}");
    }
}

#[test]
fn a_secured_cluster_serves_them_with_tls_on_the_same_ports() {
    let secured = layout(2, 0, &Wanted::default(), Some(Settings::new(None)));
    assert!(value(&secured, "listeners").contains(",MQTT://localhost:1884,"));
    assert!(value(&secured, "listener.security.protocol.map").contains("STOMP_WS:SSL"));
    assert_eq!(
        value(&secured, "millrace.listener.kinds"),
        "MQTT:MQTT,MQTT_WS:MQTT_WS,STOMP:STOMP,STOMP_WS:STOMP_WS"
    );
    assert_eq!(
        value(&secured, "listener.name.mqtt.ssl.client.auth"),
        "requested"
    );
    assert_eq!(value(&secured, "millrace.mqtt.certificate.login"), "true");
}

#[test]
fn only_a_kept_plain_listener_has_the_usual_port_and_no_acls() {
    for (plain, ports, is_exempt) in [
        (Plain::Kept, [1984, 1884], true),
        (Plain::Closed, [1884, 1984], false),
    ] {
        let security = Settings {
            plain,
            plain_plugins: vec![Plugin::Mqtt],
            ..Settings::new(None)
        };
        let secured = layout(2, 0, &Wanted::default(), Some(security));
        let listeners = value(&secured, "listeners");
        for (name, port) in ["MQTT", "MQTT_PLAIN"].into_iter().zip(ports) {
            assert!(
                listeners.contains(&format!(",{name}://localhost:{port}")),
                "{listeners}"
            );
        }
        assert_eq!(listeners.contains("STOMP_PLAIN"), is_exempt);
        assert!(value(&secured, "millrace.listener.kinds").contains("MQTT_PLAIN:MQTT"));
        let exempt = value(&secured, "millrace.authorizer.exempt.listeners");
        assert_eq!(exempt.contains("MQTT_PLAIN"), is_exempt);
    }
}

#[test]
fn the_report_has_each_address_or_the_reason_and_the_fix() {
    let mut out = Vec::new();
    Report::new(&mut out).endpoints(&layout(2, 10_000, &Wanted::default(), None), None);
    let text = String::from_utf8(out).unwrap();
    for line in [
        "MQTT:            mqtt://localhost:11883,mqtt://localhost:11884",
        "Web STOMP:       ws://localhost:25865/ws,ws://localhost:25866/ws",
        "STOMP:           not served, because port 71613 is above 65535; choose another with --port stomp=PORT",
    ] {
        assert!(text.lines().any(|own| own == line), "{line} in\n{text}");
    }
}
