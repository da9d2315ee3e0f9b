//! The listeners for which RabbitMQ has plugins, with their names and default ports.

/// The protocol and transport of a listener, named after RabbitMQ's plugin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Plugin {
    Mqtt,
    WebMqtt,
    Stomp,
    WebStomp,
}

impl Plugin {
    pub const ALL: [Self; 4] = [Self::Mqtt, Self::WebMqtt, Self::Stomp, Self::WebStomp];

    /// Reads a kind of `millrace.listener.kinds`.
    #[must_use]
    pub fn of_kind(kind: &str) -> Option<Self> {
        let mut all = Self::ALL.into_iter();
        all.find(|plugin| plugin.kind().eq_ignore_ascii_case(kind))
    }

    /// The plugin that a listener's name implies, and whether the name implies TLS.
    #[must_use]
    pub fn of_listener(name: &str) -> Option<(Self, bool)> {
        let all = Self::ALL.into_iter();
        all.flat_map(|plugin| [(plugin, false), (plugin, true)])
            .find(|(plugin, has_tls)| plugin.listener(*has_tls).eq_ignore_ascii_case(name))
    }

    /// Its kind in `millrace.listener.kinds`.
    #[must_use]
    pub const fn kind(self) -> &'static str {
        self.listener(false)
    }

    /// Its usual name in `listeners`.
    #[must_use]
    pub const fn listener(self, has_tls: bool) -> &'static str {
        match (self, has_tls) {
            (Self::Mqtt, false) => "MQTT",
            (Self::Mqtt, true) => "MQTTS",
            (Self::WebMqtt, false) => "MQTT_WS",
            (Self::WebMqtt, true) => "MQTT_WSS",
            (Self::Stomp, false) => "STOMP",
            (Self::Stomp, true) => "STOMPS",
            (Self::WebStomp, false) => "STOMP_WS",
            (Self::WebStomp, true) => "STOMP_WSS",
        }
    }

    /// RabbitMQ's default.
    #[must_use]
    pub const fn port(self, has_tls: bool) -> u16 {
        match (self, has_tls) {
            (Self::Mqtt, false) => 1883,
            (Self::Mqtt, true) => 8883,
            (Self::WebMqtt, false) => 15675,
            (Self::WebMqtt, true) => 15676,
            (Self::Stomp, false) => 61613,
            (Self::Stomp, true) => 61614,
            (Self::WebStomp, false) => 15674,
            (Self::WebStomp, true) => 15673,
        }
    }

    /// The `protocol` of its listener in RabbitMQ's management API.
    #[must_use]
    pub const fn rabbitmq_protocol(self, has_tls: bool) -> &'static str {
        match (self, has_tls) {
            (Self::Mqtt, false) => "mqtt",
            (Self::Mqtt, true) => "mqtt/ssl",
            (Self::WebMqtt, false) => "http/web-mqtt",
            (Self::WebMqtt, true) => "https/web-mqtt",
            (Self::Stomp, false) => "stomp",
            (Self::Stomp, true) => "stomp/ssl",
            (Self::WebStomp, false) => "http/web-stomp",
            (Self::WebStomp, true) => "https/web-stomp",
        }
    }

    #[must_use]
    pub const fn is_websocket(self) -> bool {
        matches!(self, Self::WebMqtt | Self::WebStomp)
    }
}
