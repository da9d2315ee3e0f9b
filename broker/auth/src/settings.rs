//! The security keys of a broker's configuration, checked together. A key that asks for a protection is obeyed or refused.

mod jaas;
mod keys;
mod listener;
#[cfg(test)]
mod tests;
mod tokens;

use std::path::PathBuf;
use std::time::Duration;

use api::config::protection;
use api::secret::Secret;
use broker_config::listener::{Protocol, check_advertised_addresses};
use broker_config::{Config, Problem};
use machine::metadata::image::Listener as Kind;

use keys::{Keys, refused};
pub(crate) use listener::{ListenerSettings, OAuth};
pub(crate) use tokens::ConsoleClient;

#[derive(Clone, Debug)]
pub struct Settings {
    pub(crate) listeners: Vec<ListenerSettings>,
    /// `None` without an authorizer.
    pub(crate) acls: Option<AclSettings>,
    pub(crate) token_secret: Option<TokenSecret>,
    pub(crate) audit_log: Option<String>,
    pub(crate) console_client: Option<ConsoleClient>,
    pub admin_plaintext: AdminPlaintext,
    pub requires_peer_tls: bool,
    pub limits: Limits,
}

#[derive(Clone, Debug)]
pub(crate) struct AclSettings {
    pub(crate) super_users: Vec<String>,
    pub(crate) is_allowed_without_acl: bool,
}

#[derive(Clone, Debug)]
pub(crate) enum TokenSecret {
    Inline(Secret),
    File(PathBuf),
}

/// `millrace.admin.plaintext`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AdminPlaintext {
    Refuse,
    Probes,
    All,
}

#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Bytes of a Kafka request before the login.
    pub login_bytes_max: usize,
    /// The same for an AMQP frame. `None` leaves RabbitMQ's limit.
    pub amqp_login_bytes_max: Option<u32>,
    pub login_timeout: Duration,
    pub pending_logins_max: usize,
    pub failure_delay: Duration,
    pub token_expiry_ms: i64,
    pub token_lifetime_max_ms: i64,
}

impl Settings {
    /// The result is usable only if `problems` stays empty.
    pub fn read(config: &Config, problems: &mut Vec<Problem>) -> Self {
        let keys = Keys::new(config);
        let acls = acls(&keys, problems);
        let mut listeners = Vec::new();
        for endpoint in &config.listeners {
            let is_first = config.listener(endpoint.listener) == Some(endpoint);
            match ListenerSettings::read(&keys, endpoint, is_first, acls.is_some()) {
                Ok(listener) => listeners.push(listener),
                Err(problem) => problems.push(problem),
            }
        }
        // After another problem, a key may be unread only because its listener was given up.
        let mut console_client = None;
        if problems.is_empty() {
            problems.extend(tokens::check_used(&keys, &listeners).err());
            match ConsoleClient::read(&keys, &listeners) {
                Ok(client) => console_client = client,
                Err(problem) => problems.push(problem),
            }
            check_between_brokers(config, &keys, problems);
            check_names(config, problems);
            check_all_obeyed(config, &keys, problems);
        }
        let token_file = keys
            .get("millrace.delegation.token.secret.file")
            .map(|path| TokenSecret::File(path.into()));
        let token_key = keys
            .get("delegation.token.secret.key")
            .map(|key| TokenSecret::Inline(Secret::new(key)));
        Self {
            listeners,
            acls,
            console_client,
            token_secret: token_file.or(token_key),
            audit_log: keys.get("millrace.audit.log").map(str::to_owned),
            admin_plaintext: match keys.get("millrace.admin.plaintext") {
                Some("all") => AdminPlaintext::All,
                Some("probes") => AdminPlaintext::Probes,
                _ => AdminPlaintext::Refuse,
            },
            requires_peer_tls: keys
                .get("millrace.peer.tls.required")
                .is_none_or(|value| !value.eq_ignore_ascii_case("false")),
            limits: Limits::read(config),
        }
    }
}

impl Limits {
    fn read(config: &Config) -> Self {
        let by_kafka = config.setting_or("sasl.server.max.receive.size", usize::MAX);
        Self {
            login_bytes_max: config
                .setting_or("millrace.login.bytes.max", 16 << 10)
                .min(by_kafka),
            amqp_login_bytes_max: Some(config.setting_or("millrace.login.bytes.max", 0))
                .filter(|bytes| *bytes > 8 << 10),
            login_timeout: config.millis_or("millrace.login.timeout.ms", Duration::from_secs(10)),
            pending_logins_max: config.setting_or("millrace.login.pending.max", 512),
            failure_delay: config.millis_or(
                "connection.failed.authentication.delay.ms",
                Duration::from_millis(100),
            ),
            token_expiry_ms: config.setting_or("delegation.token.expiry.time.ms", 86_400_000),
            token_lifetime_max_ms: config
                .setting_or("delegation.token.max.lifetime.ms", 604_800_000),
        }
    }
}

fn acls(keys: &Keys<'_>, problems: &mut Vec<Problem>) -> Option<AclSettings> {
    keys.get("authorizer.class.name")?;
    let listed = keys
        .get("super.users")
        .unwrap_or_default()
        .split(';')
        .map(str::trim);
    let super_users: Vec<String> = listed
        .filter(|user| !user.is_empty())
        .map(str::to_owned)
        .collect();
    if let Some(user) = super_users.iter().find(|user| !user.contains(':')) {
        problems.push(refused(
            "super.users",
            format!("write User:{user}, and semicolons between principals"),
        ));
    }
    let is_allowed_without_acl = keys.is_true("allow.everyone.if.no.acl.found");
    Some(AclSettings {
        super_users,
        is_allowed_without_acl,
    })
}

/// Kafka's brokers reach each other on a client listener. Here they use the peer listener, so that one must have TLS.
fn check_between_brokers(config: &Config, keys: &Keys<'_>, problems: &mut Vec<Problem>) {
    let has_tls = config
        .listener(Kind::Peer)
        .is_some_and(|peer| peer.protocol.has_tls());
    let protocol_of = |name: &str| broker_config::Settings(&config.settings).protocol_of(name);
    for key in [
        "inter.broker.listener.name",
        "sasl.mechanism.controller.protocol",
        "sasl.mechanism.inter.broker.protocol",
        "security.inter.broker.protocol",
    ] {
        let asks = |value: &str| {
            protection::asked_for(key, value).is_some() || protocol_of(value) != Protocol::Plaintext
        };
        if keys.get(key).is_some_and(asks) && !has_tls {
            let reason = "brokers reach each other on the PEER listener; map it to SSL in listener.security.protocol.map";
            problems.push(refused(key, reason));
        }
    }
    let requires = config.is_set("millrace.peer.tls.required");
    if requires && !has_tls {
        let reason =
            "the PEER listener has no TLS; map it to SSL in listener.security.protocol.map";
        problems.push(refused("millrace.peer.tls.required", reason));
    }
}

/// A misspelt name would leave the listener that was meant unprotected, or unreachable.
fn check_names(config: &Config, problems: &mut Vec<Problem>) {
    let is_listener = |name: &str| {
        config
            .listeners
            .iter()
            .any(|e| e.name.eq_ignore_ascii_case(name.trim()))
    };
    for key in [
        "listener.security.protocol.map",
        "millrace.authorizer.exempt.listeners",
        "millrace.proxy.listeners",
        "millrace.sni.listeners",
    ] {
        for item in config
            .setting(key)
            .unwrap_or_default()
            .split(',')
            .filter(|item| !item.trim().is_empty())
        {
            let name = item.split(':').next().unwrap_or_default().trim();
            let matters =
                key.starts_with("millrace.") || protection::asked_for(key, item).is_some();
            if matters && !is_listener(name) {
                problems.push(refused(
                    key,
                    format!("no listener is named {name}; add it to listeners, or remove it here"),
                ));
            }
        }
    }
    // A broker without a secured client listener ignores such keys, as release 0.1.0 does.
    let is_secured = config.listeners.iter().any(|e| {
        e.listener != Kind::Peer && e.listener != Kind::Admin && e.protocol != Protocol::Plaintext
    });
    for key in config
        .settings
        .keys()
        .filter(|key| is_secured && protection::unprefixed(key).is_some())
        // `tokens::check_used` checks the prefixes of these.
        .filter(|key| !api::oauth::is_sign_on_key(key))
    {
        if let Some((name, _)) = key
            .strip_prefix("listener.name.")
            .and_then(|rest| rest.split_once('.'))
            && !config
                .listeners
                .iter()
                .any(|e| e.name.to_ascii_lowercase() == name)
        {
            problems.push(refused(
                key,
                format!("no listener is named {name}; write a listener's name in lower case"),
            ));
        }
    }
    let key = "millrace.advertised.addresses";
    if let Err(reason) = check_advertised_addresses(config.setting(key).unwrap_or_default()) {
        problems.push(refused(key, reason));
    }
}

fn check_all_obeyed(config: &Config, keys: &Keys<'_>, problems: &mut Vec<Problem>) {
    let shape = [
        "advertised.listeners",
        "controller.listener.names",
        "listener.security.protocol.map",
        "listeners",
    ];
    for (key, value) in &config.settings {
        let Some(protection) = protection::asked_for(key, value) else {
            continue;
        };
        if keys.was_read(key) || shape.contains(&key.as_str()) {
            continue;
        }
        let reason = if key == "allow.everyone.if.no.acl.found" {
            "no authorizer is set; set authorizer.class.name, or remove the key".to_owned()
        } else {
            format!(
                "it asks for {protection}, and no listener uses it; map a listener to SSL or SASL_SSL, give the key that listener's prefix, or remove it"
            )
        };
        problems.push(refused(key, reason));
    }
}
