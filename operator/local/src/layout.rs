//! What each broker of local mode is told: ports, zone, directory, configuration text. Pure.

use std::path::{Path, PathBuf};

use api::listener::Plugin;
use crds::broker_cluster::BrokerClusterSpec;
use operator::cluster::proxy;

use super::plugins::Chosen;
use super::reach::Reach;
use super::security::{Plain, Settings};

#[cfg(test)]
mod tests;

/// Most brokers one local cluster may have: ports of neighbouring listeners must not meet.
pub const BROKERS_MAX: u16 = 100;

/// From a broker's Kafka port to the one for client certificates. Kubernetes has 9094, which is broker 2 here.
const KAFKA_MTLS_DISTANCE: u16 = 2 * BROKERS_MAX;

const USERS_FILE: &str = "millrace.amqp.users.file";

/// A users file with the password `guest`. A guest of such a file may come from any address.
pub(super) const GUEST: &str = "guest:AAAAAPEoQ8a3jY6DABRiJzkoKooQbXiBp2iGLke7d+FVKzJx\n";

/// The pretend failure domains; broker i lives in zone i modulo 3.
const ZONES: [&str; 3] = ["zone-a", "zone-b", "zone-c"];

/// Where one cluster is and how it is cut.
#[derive(Clone, Debug)]
pub struct Layout {
    pub cluster_id: String,
    pub brokers: u16,
    /// Brokers that may vote in the metadata quorum: the first so many.
    pub voters: u16,
    pub data: PathBuf,
    /// The usual ports. See [`Self::main_ports`].
    pub ports: Ports,
    /// The listeners for MQTT and STOMP.
    pub plugins: Chosen,
    pub reach: Reach,
    /// Of the whole machine, for bodies of queues; each broker gets its part.
    pub queue_memory_bytes: usize,
    /// `None` is plain text on every listener.
    pub security: Option<Settings>,
}

/// Ports of broker 0; broker i has each plus i.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ports {
    pub kafka: u16,
    pub amqp: u16,
    pub admin: u16,
    pub peer: u16,
    pub management: u16,
    /// `None` where another program has one of these ports.
    pub registry: Option<u16>,
}

/// Name and purpose of the listeners that every broker has.
const LISTENERS: [(&str, &str); 5] = [
    ("KAFKA", "Kafka"),
    ("AMQP", "AMQP"),
    ("ADMIN", "admin"),
    ("PEER", "peer"),
    ("MANAGEMENT", "management"),
];

/// A listener that each broker has.
pub(super) struct Listener {
    /// In the brokers' configuration.
    pub(super) name: &'static str,
    pub(super) purpose: &'static str,
    /// Of broker 0.
    pub(super) port: u16,
}

impl Listener {
    pub(super) fn new((name, purpose): (&'static str, &'static str), port: u16) -> Self {
        Self {
            name,
            purpose,
            port,
        }
    }

    pub(super) fn is_for_clients(&self) -> bool {
        !matches!(self.name, "ADMIN" | "PEER")
    }
}

impl Ports {
    pub const DEFAULT: Self = Self {
        kafka: api::port::KAFKA,
        amqp: api::port::AMQP,
        admin: api::port::ADMIN,
        peer: api::port::PEER,
        management: api::port::MANAGEMENT,
        registry: Some(api::port::REGISTRY),
    };

    /// The default ports moved by `offset`; `None` when the last broker's would pass 65535.
    #[must_use]
    pub fn moved(offset: u16, brokers: u16) -> Option<Self> {
        let last = brokers.saturating_sub(1);
        let at = |base: u16| {
            let first = base.checked_add(offset)?;
            first.checked_add(last)?;
            Some(first)
        };
        Some(Self {
            kafka: at(Self::DEFAULT.kafka)?,
            amqp: at(Self::DEFAULT.amqp)?,
            admin: at(Self::DEFAULT.admin)?,
            peer: at(Self::DEFAULT.peer)?,
            management: at(Self::DEFAULT.management)?,
            registry: Some(at(api::port::REGISTRY)?),
        })
    }

    /// The ports of broker `i`, for Kafka, AMQP, the admin API, peers and the management API.
    #[must_use]
    pub fn of(&self, i: u16) -> [u16; 5] {
        let first = [
            self.kafka,
            self.amqp,
            self.admin,
            self.peer,
            self.management,
        ];
        first.map(|port| port + i)
    }
}

/// Voters of a quorum over so many brokers: the largest of 1, 3 and 5 that fits.
#[must_use]
pub fn voters(brokers: u16) -> u16 {
    match brokers {
        0..=2 => 1,
        3..=4 => 3,
        _ => 5,
    }
}

impl Layout {
    #[must_use]
    pub fn zone(i: u16) -> &'static str {
        ZONES
            .get(usize::from(i) % ZONES.len())
            .copied()
            .unwrap_or_default()
    }

    #[must_use]
    pub fn broker_dir(&self, i: u16) -> PathBuf {
        self.data.join(format!("broker-{i}"))
    }

    #[must_use]
    pub fn config_file(&self, i: u16) -> PathBuf {
        self.data.join(format!("broker-{i}.properties"))
    }

    #[must_use]
    pub fn log_file(&self, i: u16) -> PathBuf {
        self.data.join(format!("broker-{i}.log"))
    }

    #[must_use]
    pub fn audit_file(&self, i: u16) -> PathBuf {
        self.data.join(format!("broker-{i}.audit.log"))
    }

    #[must_use]
    pub fn tls_dir(&self) -> PathBuf {
        self.data.join("tls")
    }

    pub(super) fn guest_file(&self) -> PathBuf {
        self.data.join("guest.users")
    }

    /// The files of the User with this `metadata.name`.
    #[must_use]
    pub fn user_dir(&self, name: &str) -> PathBuf {
        self.data.join("users").join(name)
    }

    /// Of the admin API and the management API.
    #[must_use]
    pub fn http_scheme(&self) -> &'static str {
        self.security.as_ref().map_or("http", |_| "https")
    }

    /// The port of broker `i` for Kafka clients with a certificate, if the cluster takes them.
    #[must_use]
    pub fn kafka_mtls_port(&self, i: u16) -> Option<u16> {
        let is_served = self.security.as_ref()?.takes_certificates();
        is_served.then_some(self.ports.kafka + KAFKA_MTLS_DISTANCE + i)
    }

    /// Those ports of all brokers, as a list of bootstrap servers.
    #[must_use]
    pub fn kafka_mtls_addresses(&self) -> Option<String> {
        let address = |i| {
            Some(format!(
                "{}:{}",
                self.reach.host(),
                self.kafka_mtls_port(i)?
            ))
        };
        let all: Option<Vec<String>> = (0..self.brokers).map(address).collect();
        Some(all?.join(","))
    }

    /// The addresses of the schema registry on all brokers, if it is served.
    #[must_use]
    pub fn registry_urls(&self) -> Vec<String> {
        let ports = self
            .main_ports()
            .registry
            .into_iter()
            .flat_map(|first| (0..self.brokers).map(move |i| first + i));
        ports
            .map(|port| format!("{}://{}:{port}", self.http_scheme(), self.reach.host()))
            .collect()
    }

    /// Addresses of the listener with this name, on all brokers.
    #[must_use]
    pub fn addresses(&self, name: &str) -> Vec<String> {
        let listeners = self.listeners();
        let named = listeners.iter().find(|listener| listener.name == name);
        named.map_or_else(Vec::new, |listener| self.addresses_of(listener))
    }

    pub(super) fn addresses_of(&self, listener: &Listener) -> Vec<String> {
        let host = self.reach.host();
        let address = |i| format!("{}:{}", host_of(listener, &host), listener.port + i);
        (0..self.brokers).map(address).collect()
    }

    /// The ports with TLS in a secured cluster. Plain listeners that are kept stay on the usual ports, so these move.
    pub(super) fn main_ports(&self) -> Ports {
        let (usual, plain) = (self.ports, self.plain());
        if plain != Plain::Kept {
            return usual;
        }
        Ports {
            kafka: usual.kafka + plain.distance(),
            amqp: usual.amqp + plain.distance(),
            management: usual.management + plain.distance(),
            registry: usual.registry.map(|port| port + plain.distance()),
            ..usual
        }
    }

    pub(super) fn listeners(&self) -> Vec<Listener> {
        let ports = self.main_ports();
        let optional = [
            (("REGISTRY", "schema registry"), ports.registry),
            (
                ("KAFKA_MTLS", "Kafka with mutual TLS"),
                self.kafka_mtls_port(0),
            ),
        ];
        (LISTENERS.into_iter().zip(ports.of(0).map(Some)))
            .chain(optional)
            .filter_map(|(names, port)| Some(Listener::new(names, port?)))
            .chain(self.plugin_listeners())
            .chain(self.plain_listeners())
            .collect()
    }

    /// The listeners without TLS of a secured cluster.
    pub(super) fn plain_listeners(&self) -> Vec<Listener> {
        let (ports, amqp) = (self.ports, ("AMQP_PLAIN", "AMQP"));
        let all = match self.plain() {
            Plain::Closed => Vec::new(),
            Plain::Amqp => vec![(amqp, Some(ports.amqp + Plain::Amqp.distance()))],
            Plain::Kept => vec![
                (("KAFKA_PLAIN", "Kafka"), Some(ports.kafka)),
                (amqp, Some(ports.amqp)),
                (("MANAGEMENT_PLAIN", "management"), Some(ports.management)),
                (("REGISTRY_PLAIN", "schema registry"), ports.registry),
            ],
        };
        (all.into_iter())
            .filter_map(|(names, port)| Some(Listener::new(names, port?)))
            .chain(self.plain_plugin_listeners())
            .collect()
    }

    pub(super) fn plain(&self) -> Plain {
        self.security.as_ref().map_or(Plain::Closed, |s| s.plain)
    }

    /// A client of a published port does not come from loopback, so `guest` needs [`Self::guest_file`].
    pub(super) fn admits_remote_guest(&self, spec: Option<&BrokerClusterSpec>) -> bool {
        self.reach.is_exposed()
            && self.security.is_none()
            && has_guest(spec)
            && spec.is_none_or(|spec| !spec.config.contains_key(USERS_FILE))
    }

    /// Lines that replace the manifest's, which has the listeners' names on Kubernetes. A listener that is not served here is left out.
    fn proxy_keys(&self, spec: &BrokerClusterSpec) -> String {
        let (given, listeners) = (proxy::listener_names(spec), self.listeners());
        if given.is_empty() {
            return String::new();
        }
        let here = |name: &String| match name.as_str() {
            "AMQPS" => "AMQP".to_owned(),
            "KAFKA" | "AMQP" | "MANAGEMENT" | "REGISTRY" if self.plain() == Plain::Kept => {
                format!("{name}_PLAIN")
            }
            other => match Plugin::of_listener(other) {
                Some((_, false)) if self.plain() == Plain::Kept => format!("{name}_PLAIN"),
                Some((plugin, _)) => plugin.kind().to_owned(),
                None => other.trim_end_matches("_TLS").to_owned(),
            },
        };
        let mut names = Vec::from_iter(given.iter().map(here));
        names.retain(|name| listeners.iter().any(|own| own.name == name.as_str()));
        if names.is_empty() {
            return format!("{}=\n{}=\n", proxy::LISTENERS, proxy::SOURCES);
        }
        format!("{}={}\n", proxy::LISTENERS, names.join(","))
    }

    /// The properties file of broker `i`.
    #[must_use]
    pub fn properties(&self, i: u16, spec: Option<&BrokerClusterSpec>) -> String {
        let defaults = spec.and_then(|s| s.defaults.clone()).unwrap_or_default();
        let replication = defaults
            .replication_factor
            .unwrap_or_else(|| i32::from(self.brokers.min(3)));
        let min_insync = defaults
            .min_in_sync
            .unwrap_or_else(|| (replication - 1).max(1));
        let all: Vec<String> = (0..self.brokers)
            .map(|id| format!("{id}@127.0.0.1:{}", self.ports.peer + id))
            .collect();
        let [bound, advertised] = [self.reach.bound_host(), self.reach.host()].map(|host| {
            let entry = |l: &Listener| format!("{}://{}:{}", l.name, host_of(l, &host), l.port + i);
            Vec::from_iter(self.listeners().iter().map(entry)).join(",")
        });
        let mut text = format!(
            "# Written by millrace local at each start; changes here are lost.\n\
             node.id={i}\n\
             cluster.id={cluster}\n\
             broker.rack={zone}\n\
             listeners={bound}\n\
             log.dirs={dir}\n\
             controller.quorum.voters={quorum}\n\
             millrace.cluster.brokers={all}\n\
             default.replication.factor={replication}\n\
             offsets.topic.replication.factor={offsets}\n\
             min.insync.replicas={min_insync}\n\
             auto.create.topics.enable=true\n\
             millrace.amqp.guest.loopback={guest}\n\
             millrace.queue.memory.bytes={memory}\n",
            cluster = self.cluster_id,
            guest = self.security.is_none(),
            zone = Self::zone(i),
            dir = path_text(&self.broker_dir(i)),
            quorum = all[..usize::from(self.voters)].join(","),
            all = all.join(","),
            offsets = self.brokers.min(3),
            memory = self.queue_memory_bytes / usize::from(self.brokers.max(1)),
        );
        if advertised != bound {
            text += &format!("advertised.listeners={advertised}\n");
        }
        if self.admits_remote_guest(spec) {
            text += &format!("{USERS_FILE}={}\n", path_text(&self.guest_file()));
        }
        if let Some(partitions) = defaults.partitions {
            text += &format!("num.partitions={partitions}\n");
        }
        let config = spec.map(|s| s.config.clone()).unwrap_or_default();
        for (key, value) in &config {
            text += &format!("{key}={value}\n");
        }
        if let Some((key, value)) = spec.and_then(operator::cluster::link_config::property) {
            text += &format!("{key}={value}\n");
        }
        text += &spec.map(|spec| self.proxy_keys(spec)).unwrap_or_default();
        // The last of two equal keys wins, so no manifest weakens `--tls`.
        if let Some(security) = &self.security {
            text += &security.properties(self, i, &config);
        }
        text
    }
}

/// Whether `spec.config` leaves the login `guest` on.
pub(super) fn has_guest(spec: Option<&BrokerClusterSpec>) -> bool {
    let guest = spec.and_then(|spec| spec.config.get("millrace.amqp.guest.loopback"));
    guest.is_none_or(|on| on.to_string().eq_ignore_ascii_case("true"))
}

/// Peers speak IPv4. Clients find `localhost` on both families.
fn host_of<'a>(listener: &Listener, for_clients: &'a str) -> &'a str {
    match listener.name {
        "PEER" => "127.0.0.1",
        "ADMIN" => "localhost",
        _ => for_clients,
    }
}

fn path_text(path: &Path) -> String {
    path.display().to_string()
}
