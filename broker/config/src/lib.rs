//! What one broker is told at start: a `key=value` file with Kafka's property names, read once,
//! checked once, then shared frozen.
//!
//! Owns the few keys that shape the process (identity, listeners, quorum, directories). Every key
//! is kept in [`Config::settings`] too, where the config catalogue looks up the rest.
#![deny(unsafe_code)]

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use api::config::tiering::SYSTEM_ENABLE;
use api::config::{Scope, Unknown, catalogue, protection};
use machine::metadata::image::Listener;
use model::BrokerId;

pub mod available;
pub mod dynamic;
pub mod effective;
pub mod file;
mod invalid;
pub mod listener;
mod properties;
pub mod tiering;

pub use invalid::{Invalid, Problem};
use listener::NamedEndpoint;
pub use properties::Settings;

/// Several times the size of the catalogue. Each unknown key costs a search for a similar one.
const KEYS_MAX: usize = 2_000;

/// A broker's static configuration. Immutable after start; dynamic values live in the metadata image.
#[derive(Clone, Debug)]
pub struct Config {
    /// `node.id`.
    pub node_id: BrokerId,
    /// `cluster.id`: brokers of another cluster are refused.
    pub cluster_id: String,
    /// `broker.rack`: the failure domain of this broker.
    pub rack: Option<String>,
    /// `listeners`: where to listen. Port 0 lets the system choose.
    pub listeners: Vec<NamedEndpoint>,
    /// `advertised.listeners`: what clients and brokers are told; port 0 stands for the bound one.
    pub advertised: Vec<NamedEndpoint>,
    /// `log.dirs`, one directory.
    pub log_dir: PathBuf,
    /// `controller.quorum.voters`: who carries the metadata group, with the address of their PEER listener.
    pub voters: Vec<Voter>,
    /// `millrace.cluster.brokers`: every broker with the address of its PEER listener; empty when not given.
    pub brokers: Vec<Voter>,
    /// Every key as it was given, the above included, and the defaults that were scaled down to fit this broker.
    pub settings: BTreeMap<String, String>,
    /// Keys among them that nothing reads.
    pub unknown: Vec<Unknown>,
}

/// Reads the keys of components that this crate does not know. It may add problems, or stop at one.
pub type Extend<T> = fn(Config, &mut Vec<Problem>) -> Result<T, Problem>;

/// One member of the metadata quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voter {
    pub id: BrokerId,
    pub host: String,
    pub port: u16,
}

impl Config {
    /// Reads the text of a properties file, lays `overrides` (`key=value` each) over it, and checks the result.
    ///
    /// A text that is a valid configuration as plain `key=value` lines is read that way, with its backslashes kept:
    /// the operator and local mode write values unescaped, and so did every file of version 0.1.0. Any other text is
    /// read as Java reads properties.
    pub fn parse(text: &str, overrides: &[String]) -> Result<Self, Invalid> {
        Self::parse_with(text, overrides, |config, _| Ok(config))
    }

    /// As [`Config::parse`]. The problems that `extend` finds are reported together with all others.
    pub fn parse_with<T>(
        text: &str,
        overrides: &[String],
        extend: Extend<T>,
    ) -> Result<T, Invalid> {
        let complete = |(mut settings, mut problems): file::Parsed| {
            for line in overrides {
                let (mut overridden, unreadable) = file::parse_plain(line);
                settings.append(&mut overridden);
                problems.extend(unreadable);
            }
            Self::from_settings(settings, problems, extend)
        };
        let (java, plain) = (file::parse_java(text), file::parse_plain(text));
        // The plain reading would take `sasl.jaas.config: Module user=x` for an unknown key, and cut a continued line.
        let mut asking = java
            .0
            .iter()
            .filter(|(key, value)| protection::asked_for(key, value).is_some());
        let has_escaped_principal = java.0.contains_key("authorizer.class.name")
            && plain
                .0
                .get("super.users")
                .is_some_and(|users| users.contains("\\:"));
        if has_escaped_principal
            || asking.any(|(key, _)| plain.0.get(key).is_none_or(|value| value.ends_with('\\')))
        {
            return complete(java);
        }
        complete(plain).or_else(|_| complete(java))
    }

    /// Logs one warning for each key that does not do what its author may expect.
    pub fn log_warnings(&self) {
        self.unknown.iter().for_each(warn_of_ignored);
        Settings(&self.settings).warn_of_misleading_names(&self.listeners);
        for (key, value) in &self.settings {
            // Inline PEM may have `\n`.
            let is_expected = protection::unprefixed(key)
                .is_some_and(|key| key.starts_with("ssl.") && key.contains("store."));
            if value.contains('\\')
                && !is_expected
                && !self.unknown.iter().any(|unknown| unknown.key == *key)
            {
                tracing::warn!(
                    key,
                    "configuration value has a backslash, which is kept as text"
                );
            }
        }
    }

    /// `problems` are those found so far; the error has them and all others.
    pub fn from_settings<T>(
        mut settings: BTreeMap<String, String>,
        mut problems: Vec<Problem>,
        extend: Extend<T>,
    ) -> Result<T, Invalid> {
        if settings.len() > KEYS_MAX {
            return Err(Problem::TooManyKeys(settings.len()).into());
        }
        properties::resolve_aliases(&mut settings);
        match extend(Self::build(&settings, &mut problems), &mut problems) {
            Ok(config) if problems.is_empty() => return Ok(config),
            Ok(_) => {}
            Err(problem) => problems.push(problem),
        }
        Err(Invalid::of(problems))
    }

    /// Goes on with a placeholder after a problem, so the result is usable only if `problems` stays empty.
    fn build(settings: &BTreeMap<String, String>, problems: &mut Vec<Problem>) -> Self {
        let mut unknown = check_keys(settings, problems);
        let given = Settings(settings);
        let node_id = noting(problems, given.node_id()).unwrap_or(BrokerId(0));
        let listeners = noting(problems, given.listeners()).unwrap_or_default();
        let advertised = if listeners.is_empty() {
            Vec::new()
        } else {
            noting(problems, given.advertised(&listeners)).unwrap_or_default()
        };
        for key in ["millrace.mqtt.anonymous", "millrace.stomp.anonymous"] {
            noting(problems, given.check_anonymous(key));
        }
        let voters = given.voters(&sole_voter(node_id, &advertised));
        let mut settings = settings.clone();
        tiering::report_store(&mut settings);
        // Settings that are read a second time already have the key that reports the store.
        unknown.retain(|one| one.key != SYSTEM_ENABLE || !settings.contains_key(SYSTEM_ENABLE));
        Self {
            node_id,
            cluster_id: noting(problems, given.cluster_id()).unwrap_or_default(),
            rack: given.optional("broker.rack").map(str::to_owned),
            advertised,
            listeners,
            log_dir: noting(problems, given.log_dir()).unwrap_or_default(),
            voters: noting(problems, voters).unwrap_or_default(),
            brokers: noting(problems, given.brokers()).unwrap_or_default(),
            settings,
            unknown,
        }
    }

    /// The first listener of that kind. It is never one for MQTT or STOMP.
    pub fn listener(&self, listener: Listener) -> Option<&NamedEndpoint> {
        self.listeners.iter().find(|e| e.is(listener))
    }

    /// The value of a key as given, if it was.
    pub fn setting(&self, key: &str) -> Option<&str> {
        self.settings.get(key).map(String::as_str)
    }

    /// Whether a key of type boolean is given and true.
    pub fn is_set(&self, key: &str) -> bool {
        self.setting(key)
            .is_some_and(|text| text.trim().eq_ignore_ascii_case("true"))
    }

    /// As [`Self::is_set`], for a key that is true by default.
    pub fn is_set_or_absent(&self, key: &str) -> bool {
        self.setting(key).is_none() || self.is_set(key)
    }

    /// A whole number given for `key`, else `default`. Text that is no number was refused at start.
    pub fn setting_or<T: std::str::FromStr>(&self, key: &str, default: T) -> T {
        self.setting(key)
            .and_then(|text| text.trim().parse().ok())
            .unwrap_or(default)
    }

    /// A duration given in milliseconds for `key`, else `default`.
    pub fn millis_or(&self, key: &str, default: Duration) -> Duration {
        self.setting(key)
            .and_then(|text| text.trim().parse().ok())
            .map_or(default, Duration::from_millis)
    }
}

/// Logs the warning for a key without effect.
pub fn warn_of_ignored(unknown: &Unknown) {
    let key = invalid::excerpt(&unknown.key);
    if catalogue(Scope::Broker).get(&unknown.key).is_some() {
        tracing::warn!(key, "Kafka configuration key has no effect here");
    } else {
        let meant = unknown.nearest.unwrap_or("no key of that kind");
        tracing::warn!(key, meant, "unknown configuration key is ignored");
    }
}

/// Checks every key against the catalogue and returns those without effect.
fn check_keys(settings: &BTreeMap<String, String>, problems: &mut Vec<Problem>) -> Vec<Unknown> {
    let catalogue = catalogue(Scope::Broker);
    let checked = settings
        .iter()
        .map(|(key, value)| catalogue.check_given(key, value).map_err(Problem::from));
    checked
        .filter_map(|checked| noting(problems, checked).flatten())
        .collect()
}

fn noting<T>(problems: &mut Vec<Problem>, read: Result<T, Problem>) -> Option<T> {
    read.map_err(|problem| problems.push(problem)).ok()
}

/// `controller.quorum.voters` of a cluster of this broker alone, as an example.
fn sole_voter(id: BrokerId, advertised: &[NamedEndpoint]) -> String {
    let peer = advertised.iter().find(|e| e.listener == Listener::Peer);
    let host = peer
        .map(|e| e.host.as_str())
        .filter(|host| !host.is_empty());
    let port = peer.map_or(api::port::PEER, |e| e.port);
    format!("{id}@{}:{port}", host.unwrap_or("localhost"))
}
