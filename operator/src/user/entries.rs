//! The keys of a user's Secret, which are also the files of its directory in local mode. Pure.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use api::secret::Secret;
use crds::broker_cluster::Protocol;
use crds::user::{BindingType, User};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::{Deserialize, Serialize};

use super::credentials::{Credentials, History, Password, parse_password};
use crate::pki::Identity;

#[cfg(test)]
mod tests;

/// The keys that the command line reads.
pub mod key {
    pub const USERNAME: &str = "username";
    pub const PASSWORD: &str = "password";
    pub const CA: &str = "ca.crt";
    pub const ADMIN_CA: &str = crate::cluster::client_access::ADMIN_CA_KEY;
    pub const CERTIFICATE: &str = "tls.crt";
    pub const PRIVATE_KEY: &str = "tls.key";
    pub const ADMIN_URI: &str = "admin-uri";
    pub const MANAGEMENT_URI: &str = "management-uri";
    pub const REGISTRY_URI: &str = "registry-uri";
}

const URI_ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');

/// Values are credentials, so this is never logged.
pub type Entries = BTreeMap<String, String>;

/// How clients reach a cluster. The serialized fields are those that change with a roll of the brokers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Endpoints {
    pub kafka: String,
    /// The SASL mechanism at `kafka`. `None` for a cluster whose clients use no TLS.
    pub mechanism: Option<String>,
    /// The Kafka listener that takes a client certificate in place of SASL.
    pub kafka_by_certificate: Option<String>,
    pub amqp_host: String,
    pub amqp_port: i32,
    pub admin_uri: String,
    pub management_uri: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub registry_uri: Option<String>,
    /// Of the listeners for MQTT and STOMP, by key.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub plugin_uris: BTreeMap<String, String>,
    /// Name, protocol and address of each external listener.
    #[serde(skip)]
    pub external: Vec<(String, Protocol, String)>,
    /// PEM. `None` if the public CAs verify the brokers, or without TLS.
    #[serde(skip)]
    pub ca: Option<String>,
    /// PEM, if the admin API has other CAs than the other listeners.
    #[serde(skip)]
    pub admin_ca: Option<String>,
}

pub fn of(user: &User, credentials: &Credentials, endpoints: &Endpoints) -> Entries {
    let (name, password) = (user.broker_name(), credentials.password_text());
    let mut entries = Entries::new();
    let mut put = |key: &str, value: &str| entries.insert(key.to_owned(), value.to_owned());
    match user.spec.secret.as_ref().map(|secret| secret.binding_type) {
        Some(BindingType::Rabbitmq) => put("type", "rabbitmq"),
        Some(BindingType::Kafka) | None => put("type", "kafka"),
    };
    put("provider", "millrace");
    put(key::USERNAME, name);
    put("host", &endpoints.amqp_host);
    put("port", &endpoints.amqp_port.to_string());
    put("virtual-host", vhost(user));
    put("uri", &amqp_uri(user, credentials, endpoints));
    put(key::ADMIN_URI, &endpoints.admin_uri);
    let identity = credentials.identity.as_ref();
    let by_certificate = endpoints.kafka_by_certificate.as_deref();
    for (key, value) in [
        (key::PASSWORD, password.map(Secret::expose)),
        (key::CA, endpoints.ca.as_deref()),
        (key::ADMIN_CA, endpoints.admin_ca.as_deref()),
        (key::CERTIFICATE, identity.map(|i| &*i.certificate)),
        (key::PRIVATE_KEY, identity.map(|i| i.key.expose())),
        (key::MANAGEMENT_URI, endpoints.management_uri.as_deref()),
        (key::REGISTRY_URI, endpoints.registry_uri.as_deref()),
        ("certificate-bootstrap-servers", by_certificate),
    ] {
        if let Some(value) = value {
            put(key, value);
        }
    }
    for (key, uri) in &endpoints.plugin_uris {
        put(key, uri);
    }
    for (listener, protocol, address) in &endpoints.external {
        let key = match protocol {
            Protocol::Kafka => "bootstrap-servers",
            Protocol::Amqp => "amqp-address",
            Protocol::Mqtt => "mqtt-address",
            Protocol::WebMqtt => "web-mqtt-address",
            Protocol::Stomp => "stomp-address",
            Protocol::WebStomp => "web-stomp-address",
            Protocol::Management | Protocol::Registry => continue,
        };
        put(&format!("{key}.{listener}"), address);
    }

    let with_certificate = identity.zip(by_certificate);
    let with_certificate = with_certificate.map(|(identity, at)| mutual_tls(identity, at));
    if let Some(settings) = &with_certificate {
        put("certificate.properties", &properties(settings, endpoints));
    }
    let settings = match with_certificate {
        Some(settings) if password.is_none() => settings,
        _ => sasl(name, password, endpoints),
    };
    put("client.properties", &properties(&settings, endpoints));
    for (key, value) in settings.iter().filter(|(key, _)| !key.starts_with("ssl.")) {
        put(&key.replace("bootstrap.", "bootstrap-"), value);
    }
    entries
}

/// The credentials that [`of`] has written. A value that cannot be used counts as absent.
pub fn credentials(value: impl Fn(&str) -> Option<Vec<u8>>, history: Option<&str>) -> Credentials {
    let text = |key| String::from_utf8(value(key)?).ok();
    let history: Option<History> = history.and_then(|json| serde_json::from_str(json).ok());
    let password = value(key::PASSWORD).and_then(|bytes| parse_password(&bytes).ok());
    let identity = text(key::CERTIFICATE).zip(text(key::PRIVATE_KEY));
    Credentials {
        password: password.map(|text| Password {
            text,
            history: history.unwrap_or_default(),
        }),
        identity: identity.map(|(certificate, key)| Identity {
            certificate,
            key: Secret::new(key),
        }),
    }
}

fn vhost(user: &User) -> &str {
    user.spec.permissions.first().map_or("/", |p| &p.vhost)
}

fn amqp_uri(user: &User, credentials: &Credentials, endpoints: &Endpoints) -> String {
    let escaped = |text| utf8_percent_encode(text, URI_ESCAPED);
    let scheme = endpoints.mechanism.as_ref().map_or("amqp", |_| "amqps");
    let login = credentials.password_text().map(|password| {
        let (name, password) = (escaped(user.broker_name()), escaped(password.expose()));
        format!("{name}:{password}@")
    });
    let (login, vhost) = (login.unwrap_or_default(), escaped(vhost(user)));
    let (host, port) = (&endpoints.amqp_host, endpoints.amqp_port);
    format!("{scheme}://{login}{host}:{port}/{vhost}")
}

/// Settings of Kafka's Java client.
type Settings = Vec<(&'static str, String)>;

fn sasl(name: &str, password: Option<&Secret>, endpoints: &Endpoints) -> Settings {
    let protocol = endpoints
        .mechanism
        .as_ref()
        .map_or("PLAINTEXT", |_| "SASL_SSL");
    let mut settings = vec![
        ("bootstrap.servers", endpoints.kafka.clone()),
        ("security.protocol", protocol.to_owned()),
    ];
    if let Some((mechanism, password)) = endpoints.mechanism.as_deref().zip(password) {
        let module = match mechanism {
            "PLAIN" => "plain.PlainLoginModule",
            _ => "scram.ScramLoginModule",
        };
        let quoted = |text: &str| text.replace('\\', "\\\\").replace('"', "\\\"");
        let jaas = format!(
            "org.apache.kafka.common.security.{module} required username=\"{}\" password=\"{}\";",
            quoted(name),
            quoted(password.expose())
        );
        settings.push(("sasl.mechanism", mechanism.to_owned()));
        settings.push(("sasl.jaas.config", jaas));
    }
    settings
}

fn mutual_tls(identity: &Identity, bootstrap: &str) -> Settings {
    vec![
        ("bootstrap.servers", bootstrap.to_owned()),
        ("security.protocol", "SSL".to_owned()),
        ("ssl.keystore.type", "PEM".to_owned()),
        (
            "ssl.keystore.certificate.chain",
            identity.certificate.clone(),
        ),
        ("ssl.keystore.key", identity.key.expose().to_owned()),
    ]
}

/// Certificates are inline, so that the file works wherever it is mounted. Java reads it as Latin-1.
fn properties(settings: &Settings, endpoints: &Endpoints) -> String {
    let trust = (endpoints.ca.iter()).flat_map(|ca| {
        [
            ("ssl.truststore.type", "PEM"),
            ("ssl.truststore.certificates", ca),
        ]
    });
    let mut text = String::new();
    for (key, value) in settings
        .iter()
        .map(|(key, value)| (*key, &**value))
        .chain(trust)
    {
        text.push_str(key);
        text.push('=');
        for unit in value.encode_utf16() {
            match u8::try_from(unit) {
                Ok(b'\\') => text.push_str("\\\\"),
                Ok(b'\n') => text.push_str("\\n"),
                Ok(byte @ b' '..=b'~') => text.push(char::from(byte)),
                _ => write!(text, "\\u{unit:04x}").unwrap_or_default(),
            }
        }
        text.push('\n');
    }
    text
}
