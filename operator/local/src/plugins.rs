//! Which listeners for MQTT and STOMP a local cluster has, and on which ports. Pure.
//!
//! A cluster starts without any of them, so one that cannot have its ports is left out and named.

use api::listener::Plugin;

use super::layout::{BROKERS_MAX, Layout, Listener};
use super::security::Plain;

#[cfg(test)]
mod tests;

/// What the command line says of these listeners.
#[derive(Clone, Debug, Default)]
pub struct Wanted {
    pub is_without_mqtt: bool,
    pub is_without_stomp: bool,
    /// Of broker 0. The offset does not move them, and they hold also for a protocol that is turned off.
    pub ports: Vec<(Plugin, u16)>,
}

/// For each listener the usual port of broker 0, or the reason why it is left out.
pub type Chosen = Vec<(Plugin, Result<u16, String>)>;

/// Reads `NAME=PORT`.
///
/// # Errors
/// The valid form.
pub fn parse_port(text: &str) -> Result<(Plugin, u16), &'static str> {
    let read = text.split_once('=').and_then(|(name, port)| {
        let port = port.parse().ok().filter(|port| *port > 0)?;
        Some((Plugin::of_kind(&name.replace('-', "_"))?, port))
    });
    read.ok_or("write NAME=PORT with mqtt, mqtt_ws, stomp or stomp_ws, and a port from 1 to 65535")
}

/// `layout` has none of these listeners yet.
pub(super) fn choose(
    layout: &Layout,
    wanted: &Wanted,
    offset: u16,
    is_free: impl Fn(u16) -> bool,
) -> Chosen {
    let of_brokers = |first: u32| first..first + u32::from(layout.brokers);
    let others = layout.listeners();
    let mut used = Vec::from_iter(others.iter().flat_map(|l| of_brokers(l.port.into())));
    let mut chosen = Chosen::new();
    for plugin in Plugin::ALL {
        let first = match wanted.ports.iter().rfind(|(named, _)| *named == plugin) {
            Some((_, port)) => u32::from(*port),
            None if wanted.is_without(plugin) => continue,
            None => u32::from(default_port(plugin)) + u32::from(offset),
        };
        let mut ports = Vec::from_iter(of_brokers(first));
        if has_plain(layout, plugin) {
            ports.extend(of_brokers(first + u32::from(BROKERS_MAX)));
        }
        let obstacle = ports.iter().find_map(|port| match u16::try_from(*port) {
            Err(_) => Some(format!("port {port} is above 65535")),
            Ok(_) if used.contains(port) => Some(format!("another listener has port {port}")),
            Ok(port) => (!is_free(port)).then(|| format!("port {port} is in use")),
        });
        if obstacle.is_none() {
            used.append(&mut ports);
        }
        let first = u16::try_from(first).unwrap_or_default();
        chosen.push((plugin, obstacle.map_or(Ok(first), Err)));
    }
    chosen
}

/// All of them on their default ports.
pub(super) fn defaults() -> Chosen {
    Vec::from(Plugin::ALL.map(|plugin| (plugin, Ok(default_port(plugin)))))
}

impl Wanted {
    fn is_without(&self, plugin: Plugin) -> bool {
        match plugin {
            Plugin::Mqtt | Plugin::WebMqtt => self.is_without_mqtt,
            Plugin::Stomp | Plugin::WebStomp => self.is_without_stomp,
        }
    }
}

/// RabbitMQ's ports for WebSockets are management ports of further brokers here.
fn default_port(plugin: Plugin) -> u16 {
    match plugin {
        Plugin::Mqtt | Plugin::Stomp => plugin.port(false),
        Plugin::WebMqtt => 15875,
        Plugin::WebStomp => 15865,
    }
}

pub(super) fn purpose(plugin: Plugin) -> &'static str {
    match plugin {
        Plugin::Mqtt => "MQTT",
        Plugin::WebMqtt => "Web MQTT",
        Plugin::Stomp => "STOMP",
        Plugin::WebStomp => "Web STOMP",
    }
}

fn plain_name(plugin: Plugin) -> &'static str {
    match plugin {
        Plugin::Mqtt => "MQTT_PLAIN",
        Plugin::WebMqtt => "MQTT_WS_PLAIN",
        Plugin::Stomp => "STOMP_PLAIN",
        Plugin::WebStomp => "STOMP_WS_PLAIN",
    }
}

/// Whether a secured cluster serves it also without TLS.
fn has_plain(layout: &Layout, plugin: Plugin) -> bool {
    let mut security = layout.security.iter();
    security.any(|own| own.plain == Plain::Kept || own.plain_plugins.contains(&plugin))
}

impl Layout {
    /// The listeners that are served, each with the port of broker 0. They have TLS in a secured cluster.
    pub(super) fn plugin_ports(&self) -> impl Iterator<Item = (Plugin, u16)> {
        let distance = if self.plain() == Plain::Kept {
            BROKERS_MAX
        } else {
            0
        };
        (self.plugins.iter())
            .filter_map(move |(plugin, port)| Some((*plugin, port.as_ref().ok()? + distance)))
    }

    pub(super) fn plugin_listeners(&self) -> impl Iterator<Item = Listener> {
        (self.plugin_ports())
            .map(|(plugin, port)| Listener::new((plugin.kind(), purpose(plugin)), port))
    }

    /// Those without TLS of a secured cluster. Kept listeners stay on the usual ports.
    pub(super) fn plain_plugin_listeners(&self) -> impl Iterator<Item = Listener> {
        let served = self.plugin_ports();
        let plain = served.filter(|(plugin, _)| has_plain(self, *plugin));
        plain.map(|(plugin, port)| {
            let port = match self.plain() {
                Plain::Kept => port - BROKERS_MAX,
                Plain::Closed | Plain::Amqp => port + BROKERS_MAX,
            };
            Listener::new((plain_name(plugin), purpose(plugin)), port)
        })
    }
}
