//! The listeners for MQTT and STOMP in a spec. Pure.

use api::listener::Plugin;
use crds::broker_cluster::{BrokerClusterSpec, Protocol};

#[cfg(test)]
mod tests;

/// Its name among the ports of pods and Services, and in the keys of a user's Secret.
#[must_use]
pub fn name(plugin: Plugin) -> &'static str {
    match plugin {
        Plugin::Mqtt => "mqtt",
        Plugin::WebMqtt => "web-mqtt",
        Plugin::Stomp => "stomp",
        Plugin::WebStomp => "web-stomp",
    }
}

pub(crate) fn protocol(plugin: Plugin) -> Protocol {
    match plugin {
        Plugin::Mqtt => Protocol::Mqtt,
        Plugin::WebMqtt => Protocol::WebMqtt,
        Plugin::Stomp => Protocol::Stomp,
        Plugin::WebStomp => Protocol::WebStomp,
    }
}

pub fn of(served: Protocol) -> Option<Plugin> {
    let mut all = Plugin::ALL.into_iter();
    all.find(|plugin| protocol(*plugin) == served)
}

/// The port for clients inside the Kubernetes cluster: the one with TLS as soon as the spec has `security`.
#[must_use]
pub fn port(spec: &BrokerClusterSpec, plugin: Plugin) -> Option<i32> {
    let plain = plain_port(spec, plugin)?;
    let Some(security) = &spec.security else {
        return Some(plain);
    };
    let given = match plugin {
        Plugin::Mqtt => security.ports.mqtt,
        Plugin::WebMqtt => security.ports.web_mqtt,
        Plugin::Stomp => security.ports.stomp,
        Plugin::WebStomp => security.ports.web_stomp,
    };
    Some(given.unwrap_or_else(|| plugin.port(true).into()))
}

pub(super) fn plain_port(spec: &BrokerClusterSpec, plugin: Plugin) -> Option<i32> {
    let listener = match plugin {
        Plugin::Mqtt => spec.listeners.mqtt,
        Plugin::WebMqtt => spec.listeners.web_mqtt,
        Plugin::Stomp => spec.listeners.stomp,
        Plugin::WebStomp => spec.listeners.web_stomp,
    };
    listener.map(|listener| listener.port)
}

/// The key in a user's Secret, and the address as client libraries take it.
pub fn uri_entry(plugin: Plugin, has_tls: bool, address: &str) -> (String, String) {
    let uri = match (plugin, has_tls) {
        (Plugin::Mqtt, false) => format!("mqtt://{address}"),
        (Plugin::Mqtt, true) => format!("mqtts://{address}"),
        (Plugin::Stomp, false) => format!("stomp://{address}"),
        (Plugin::Stomp, true) => format!("stomp+ssl://{address}"),
        (Plugin::WebMqtt | Plugin::WebStomp, false) => format!("ws://{address}/ws"),
        (Plugin::WebMqtt | Plugin::WebStomp, true) => format!("wss://{address}/ws"),
    };
    (format!("{}-uri", name(plugin)), uri)
}

pub(super) const MQTT_CERTIFICATE_LOGIN: &str = "millrace.mqtt.certificate.login";
pub(super) const STOMP_CERTIFICATE_LOGIN: &str = "millrace.stomp.certificate.login";

/// The brokers' key that lets a client of this listener log in by its certificate.
pub fn certificate_login(plugin: Plugin) -> &'static str {
    match plugin {
        Plugin::Mqtt | Plugin::WebMqtt => MQTT_CERTIFICATE_LOGIN,
        Plugin::Stomp | Plugin::WebStomp => STOMP_CERTIFICATE_LOGIN,
    }
}
