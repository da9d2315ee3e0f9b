//! Listeners: their names, what they serve, and their security protocols.

use api::listener::Plugin;
use machine::metadata::image::Listener;

use super::Problem;
use super::properties::{Settings, host_and_port, invalid};

#[cfg(test)]
mod tests;

const PROTOCOL_MAP: &str = "listener.security.protocol.map";
const KINDS: &str = "millrace.listener.kinds";

/// One entry of `listeners` or `advertised.listeners`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedEndpoint {
    /// In upper case.
    pub name: String,
    /// Decides the rules of security. MQTT and STOMP have those of [`Listener::Amqp`].
    pub listener: Listener,
    pub queue_protocol: QueueProtocol,
    pub is_websocket: bool,
    pub protocol: Protocol,
    pub host: String,
    pub port: u16,
}

/// The protocol of a listener of the kind [`Listener::Amqp`]. Listeners of the other kinds have the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum QueueProtocol {
    /// 0-9-1 and 1.0.
    #[default]
    Amqp,
    Mqtt,
    Stomp,
}

impl NamedEndpoint {
    /// Whether it is a listener of that kind, and none for MQTT or STOMP.
    pub fn is(&self, kind: Listener) -> bool {
        self.listener == kind && self.queue_protocol == QueueProtocol::Amqp
    }

    /// `None` unless it serves MQTT or STOMP.
    pub fn plugin(&self) -> Option<Plugin> {
        match (self.queue_protocol, self.is_websocket) {
            (QueueProtocol::Amqp, _) => None,
            (QueueProtocol::Mqtt, false) => Some(Plugin::Mqtt),
            (QueueProtocol::Mqtt, true) => Some(Plugin::WebMqtt),
            (QueueProtocol::Stomp, false) => Some(Plugin::Stomp),
            (QueueProtocol::Stomp, true) => Some(Plugin::WebStomp),
        }
    }
}

/// Kafka's security protocols.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    Plaintext,
    Ssl,
    SaslPlaintext,
    SaslSsl,
}

impl Protocol {
    pub fn named(name: &str) -> Option<Self> {
        Some(match name.trim().to_ascii_uppercase().as_str() {
            "PLAINTEXT" => Self::Plaintext,
            "SSL" => Self::Ssl,
            "SASL_PLAINTEXT" => Self::SaslPlaintext,
            "SASL_SSL" => Self::SaslSsl,
            _ => return None,
        })
    }

    pub fn has_tls(self) -> bool {
        matches!(self, Self::Ssl | Self::SaslSsl)
    }

    pub fn has_sasl(self) -> bool {
        matches!(self, Self::SaslPlaintext | Self::SaslSsl)
    }
}

/// Reads one entry of `millrace.advertised.addresses`, `ID/NAME://host:port`.
pub fn advertised_address(item: &str) -> Option<(i32, String, String, u16)> {
    let (id, rest) = item.trim().split_once('/')?;
    let (name, address) = rest.split_once("://")?;
    let (host, port) =
        host_and_port(address).filter(|(host, port)| !host.is_empty() && *port > 0)?;
    Some((id.parse().ok()?, name.to_ascii_uppercase(), host, port))
}

/// # Errors
/// The reason why `value` is no value of `millrace.advertised.addresses`.
pub fn check_advertised_addresses(value: &str) -> Result<(), String> {
    let mut items = value.split(',').filter(|item| !item.trim().is_empty());
    match items.find(|item| advertised_address(item).is_none()) {
        Some(item) => Err(format!("'{item}' is not ID/NAME://host:port")),
        None => Ok(()),
    }
}

/// Checks a dynamic value of a key that concerns listeners. Other keys pass.
///
/// # Errors
/// The reason why this broker could not obey it.
pub fn check_dynamic(config: &super::Config, key: &str, value: &str) -> Result<(), String> {
    let has_peer_tls = config
        .listener(Listener::Peer)
        .is_some_and(|peer| peer.protocol.has_tls());
    match key {
        "millrace.advertised.addresses" => check_advertised_addresses(value),
        "millrace.peer.tls.required"
            if !has_peer_tls && value.trim().eq_ignore_ascii_case("true") =>
        {
            Err(format!(
                "{key} needs TLS on the PEER listener of every broker; restart them with it first"
            ))
        }
        _ => Ok(()),
    }
}

impl Settings<'_> {
    pub(super) fn listeners(&self) -> Result<Vec<NamedEndpoint>, Problem> {
        let example =
            "KAFKA://0.0.0.0:9092,AMQP://0.0.0.0:5672,ADMIN://0.0.0.0:9644,PEER://0.0.0.0:7644";
        let value = self.required("listeners", example)?;
        self.check_map(
            PROTOCOL_MAP,
            "NAME:PROTOCOL with PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
            |text| text.is_empty() || Protocol::named(text).is_some(),
        )?;
        self.check_map(
            KINDS,
            "NAME:KIND with KAFKA, AMQP, MQTT, MQTT_WS, STOMP, STOMP_WS, MANAGEMENT, REGISTRY or ADMIN",
            |text| kind_named(text).is_some() || Plugin::of_kind(text).is_some(),
        )?;
        let listeners = self.endpoints("listeners", value)?;
        if !listeners.iter().any(|e| e.listener == Listener::Peer) {
            let reason = "it has no PEER listener (Kafka's CONTROLLER); add PEER://host:7644";
            return Err(invalid("listeners", value, reason.into()));
        }
        Ok(listeners)
    }

    /// One for each of `listeners`, in their order. A listener that is not advertised is advertised as it is bound.
    pub(super) fn advertised(
        &self,
        listeners: &[NamedEndpoint],
    ) -> Result<Vec<NamedEndpoint>, Problem> {
        let key = "advertised.listeners";
        let Some(value) = self.optional(key) else {
            return Ok(listeners.to_vec());
        };
        let mut advertised = listeners.to_vec();
        for given in self.endpoints(key, value)? {
            // `PLAINTEXT` may advertise `KAFKA`, and `CONTROLLER` may advertise `PEER`.
            let alike: Vec<usize> = (0..listeners.len())
                .filter(|at| listeners[*at].listener == given.listener)
                .filter(|at| listeners[*at].plugin() == given.plugin())
                .collect();
            let named = listeners.iter().position(|bound| bound.name == given.name);
            let at = match (named, &alike[..]) {
                (Some(at), _) => at,
                (None, [at])
                    if given.protocol == Protocol::Plaintext
                        || given.protocol == listeners[*at].protocol =>
                {
                    *at
                }
                (None, []) if given.protocol == Protocol::Plaintext => {
                    advertised.push(given);
                    continue;
                }
                (None, _) => {
                    let reason = format!("{} is not among the listeners; add it there", given.name);
                    return Err(invalid(key, value, reason));
                }
            };
            (advertised[at].host, advertised[at].port) = (given.host, given.port);
        }
        Ok(advertised)
    }

    fn endpoints(&self, key: &str, value: &str) -> Result<Vec<NamedEndpoint>, Problem> {
        let mut endpoints: Vec<NamedEndpoint> = Vec::new();
        for item in value.split(',') {
            let Some(endpoint) = self.endpoint(item.trim()) else {
                return Err(invalid(
                    key,
                    value,
                    format!(
                        "'{item}' is not NAME://host:port with NAME one of KAFKA (or PLAINTEXT), SSL, SASL_SSL, AMQP, AMQPS, ADMIN, PEER (or CONTROLLER), MANAGEMENT, REGISTRY, MQTT, MQTTS, MQTT_WS, MQTT_WSS, STOMP, STOMPS, STOMP_WS, STOMP_WSS, or a name of {PROTOCOL_MAP}"
                    ),
                ));
            };
            let is_peer = endpoint.listener == Listener::Peer;
            if endpoints
                .iter()
                .any(|e| e.name == endpoint.name || (is_peer && e.listener == Listener::Peer))
            {
                let reason = format!(
                    "'{item}' names a listener twice; give each its own name, and have one PEER listener"
                );
                return Err(invalid(key, value, reason));
            }
            endpoints.push(endpoint);
        }
        Ok(endpoints)
    }

    fn endpoint(&self, text: &str) -> Option<NamedEndpoint> {
        let (name, address) = text.split_once("://")?;
        let (host, port) = host_and_port(address)?;
        let name = name.to_ascii_uppercase();
        let plugin = self.plugin_of(&name);
        Some(NamedEndpoint {
            listener: plugin.map_or_else(|| self.kind_of(&name), |_| Some(Listener::Amqp))?,
            queue_protocol: match plugin {
                None => QueueProtocol::Amqp,
                Some(Plugin::Mqtt | Plugin::WebMqtt) => QueueProtocol::Mqtt,
                Some(Plugin::Stomp | Plugin::WebStomp) => QueueProtocol::Stomp,
            },
            is_websocket: plugin.is_some_and(Plugin::is_websocket),
            protocol: self.protocol_of(&name),
            name,
            host,
            port,
        })
    }

    /// The security protocol of the listener with that name, which need not be one of `listeners`.
    pub fn protocol_of(&self, name: &str) -> Protocol {
        let mapped = self.mapped(PROTOCOL_MAP, name).and_then(Protocol::named);
        let is_plugin_with_tls = self.plugin_of(name).is_some()
            && Plugin::of_listener(name).is_some_and(|(_, has_tls)| has_tls);
        let by_name = if name == "AMQPS" || is_plugin_with_tls {
            Some(Protocol::Ssl)
        } else {
            Protocol::named(name)
        };
        mapped.or(by_name).unwrap_or(Protocol::Plaintext)
    }

    /// The name alone counts only if it has no other meaning: released configurations may call any listener MQTT.
    fn plugin_of(&self, name: &str) -> Option<Plugin> {
        match self.mapped(KINDS, name).and_then(Plugin::of_kind) {
            Some(plugin) => kind_named(name).is_none().then_some(plugin),
            None if self.kind_of(name).is_some() => None,
            None => Plugin::of_listener(name).map(|(plugin, _)| plugin),
        }
    }

    /// Warns of each listener that is named after MQTT or STOMP and serves Kafka only because of the protocol map.
    pub(super) fn warn_of_misleading_names(&self, listeners: &[NamedEndpoint]) {
        for NamedEndpoint { name, .. } in listeners.iter().filter(|e| e.is(Listener::Kafka)) {
            if let Some((plugin, _)) = Plugin::of_listener(name)
                && self.mapped(KINDS, name).is_none()
            {
                let kind = plugin.kind();
                tracing::warn!(
                    "the listener {name} serves Kafka clients, because {PROTOCOL_MAP} names it; add {name}:{kind} or {name}:KAFKA to {KINDS}"
                );
            }
        }
    }

    /// Anonymous clients of MQTT and STOMP need the user that they log in as.
    pub(super) fn check_anonymous(&self, key: &str) -> Result<(), Problem> {
        let user = "millrace.amqp.anonymous.login.user";
        match self.optional(key) {
            Some(value)
                if value.trim().eq_ignore_ascii_case("true") && self.optional(user).is_none() =>
            {
                let reason = format!("anonymous clients have no user to log in as; set {user}");
                Err(invalid(key, value, reason))
            }
            _ => Ok(()),
        }
    }

    /// Millrace's names come first. Kafka's controller listener is the peer listener.
    fn kind_of(&self, name: &str) -> Option<Listener> {
        if let Some(kind) =
            kind_named(name).or_else(|| self.mapped(KINDS, name).and_then(kind_named))
        {
            return Some(kind);
        }
        match name {
            "" => None,
            "PEER" | "CONTROLLER" => Some(Listener::Peer),
            "AMQPS" => Some(Listener::Amqp),
            _ if self.mapped("controller.listener.names", name).is_some() => Some(Listener::Peer),
            _ if Protocol::named(name).is_some() || self.mapped(PROTOCOL_MAP, name).is_some() => {
                Some(Listener::Kafka)
            }
            _ => None,
        }
    }

    fn pairs(&self, key: &str) -> impl Iterator<Item = (&str, &str)> {
        let items = self.optional(key).unwrap_or_default().split(',');
        let items = items.filter(|item| !item.trim().is_empty());
        items
            .map(|item| item.split_once(':').unwrap_or((item, "")))
            .map(|(name, value)| (name.trim(), value.trim()))
    }

    fn mapped(&self, key: &str, name: &str) -> Option<&str> {
        Some(
            self.pairs(key)
                .find(|(listed, _)| listed.eq_ignore_ascii_case(name))?
                .1,
        )
    }

    /// A name that is listed twice is refused: the entry that loses might be the one that asks for TLS.
    fn check_map(
        &self,
        key: &str,
        form: &str,
        is_valid: impl Fn(&str) -> bool,
    ) -> Result<(), Problem> {
        for (name, value) in self.pairs(key) {
            let reason = if !is_valid(value) {
                format!("'{name}:{value}' is not {form}")
            } else if self
                .mapped(key, name)
                .is_some_and(|first| !first.eq_ignore_ascii_case(value))
            {
                format!("{name} is listed twice; keep one entry")
            } else {
                continue;
            };
            return Err(invalid(key, self.optional(key).unwrap_or_default(), reason));
        }
        Ok(())
    }
}

fn kind_named(name: &str) -> Option<Listener> {
    Some(match name.to_ascii_uppercase().as_str() {
        "KAFKA" => Listener::Kafka,
        "AMQP" => Listener::Amqp,
        "ADMIN" => Listener::Admin,
        "MANAGEMENT" => Listener::Management,
        "REGISTRY" => Listener::Registry,
        _ => return None,
    })
}
