//! The brokers' keys for TLS, logins and ACLs, and the keys that `spec.config` may not have beside them. Pure.

use api::config::protection;
use api::oauth::{check_scope, is_console_url, is_jwks_url, is_sign_on_key, protected_url};
use crds::broker_cluster::{
    Access, BrokerClusterSpec, Mechanism, OAuth, Protocol, Routing, Security,
};

use super::certificates::file;
use super::listeners::{self, Listener};
use super::live_config::Properties;
use super::plugins::{self, MQTT_CERTIFICATE_LOGIN, STOMP_CERTIFICATE_LOGIN};
use crate::plan::Refusal;

#[cfg(test)]
mod tests;

pub(super) const PROTOCOL_MAP: &str = "listener.security.protocol.map";
pub(super) const ADMIN_PLAINTEXT: &str = "millrace.admin.plaintext";
pub(super) const PEER_TLS_REQUIRED: &str = "millrace.peer.tls.required";
pub(super) const ADVERTISED_ADDRESSES: &str = "millrace.advertised.addresses";
const AUDIT_LOG: &str = "millrace.audit.log";
const MAPPING_RULES: &str = "ssl.principal.mapping.rules";
const EXEMPT: &str = "millrace.authorizer.exempt.listeners";
const KINDS: &str = "millrace.listener.kinds";
const SNI: &str = "millrace.sni.listeners";
const ANONYMOUS_USER: &str = "millrace.amqp.anonymous.login.user";
const TOKEN_FILE: &str = "millrace.delegation.token.secret.file";

/// PEER and ADMIN have their own TLS settings, so that a setting for clients cannot cut the brokers off.
pub const INTERNAL_SUITES: &str = "TLS_AES_128_GCM_SHA256,TLS_AES_256_GCM_SHA384";

/// The operator's value for these is a default, which `spec.config` replaces.
pub const DEFAULTS: [&str; 4] = [
    AUDIT_LOG,
    MAPPING_RULES,
    MQTT_CERTIFICATE_LOGIN,
    STOMP_CERTIFICATE_LOGIN,
];
/// Only the operator sets these, also when it leaves them out.
const RESERVED: [&str; 8] = [
    ADMIN_PLAINTEXT,
    ADVERTISED_ADDRESSES,
    EXEMPT,
    KINDS,
    PEER_TLS_REQUIRED,
    SNI,
    TOKEN_FILE,
    "delegation.token.secret.key",
];
/// Takes the first common name. A comma after a backslash is part of a value, and starts no attribute.
/// The range `Z-^` holds the backslash, which a properties file cannot have without a warning.
pub const COMMON_NAME: &str =
    "RULE:^(?:.*?(?:[^Z-^]|Z),)??CN=((?:[^,Z-^]|Z)+)(?:,.*)?$/$1/,DEFAULT";

/// Whether the spec has only what release 0.1.0 can serve. The configuration file of such a cluster has none of
/// these keys, since that release refuses some of them.
pub(super) fn is_basic(spec: &BrokerClusterSpec) -> bool {
    spec.security.is_none() && spec.listeners.external.is_empty()
}

/// All keys but [`PEER_TLS_REQUIRED`], without those that `spec.config` replaces.
pub(super) fn of(spec: &BrokerClusterSpec) -> Properties {
    let listeners = listeners::of(spec);
    let mut keys = Keys::default();
    let protocols = listeners.iter();
    let protocols = protocols.map(|l| format!("{}:{}", l.name, l.security_protocol()));
    let internal = ["ADMIN:SSL", "PEER:SSL"].map(str::to_owned);
    keys.list(PROTOCOL_MAP, protocols.chain(internal));
    keys.list(KINDS, listeners.iter().filter_map(kind));
    for (name, client_auth) in [("PEER", "required"), ("ADMIN", "requested")] {
        keys.keystore(name, &file::keystore(file::INTERNAL));
        keys.truststore(name, file::CA, client_auth);
        keys.of_listener(name, "ssl.enabled.protocols", "TLSv1.3");
        keys.of_listener(name, "ssl.cipher.suites", INTERNAL_SUITES);
        keys.of_listener(name, MAPPING_RULES, "DEFAULT");
    }
    let plaintext = if needs_admin_login(spec) {
        "probes"
    } else {
        "all"
    };
    keys.set(ADMIN_PLAINTEXT, plaintext);
    if let Some(security) = &spec.security {
        keys.client_tls(security, &listeners);
        let (jwks_ca, token_key) = (file::path(file::JWKS_CA), file::path(file::TOKEN_KEY));
        keys.0
            .extend(logins_and_acls(security, &jwks_ca, &token_key));
        keys.0
            .extend(token_claims(security, &file::path(file::CLIENT_SECRET)));
        let kept = (listeners.iter()).filter(|l| !l.has_tls() && security.keeps_plain_listeners());
        keys.list(EXEMPT, kept.map(|listener| listener.name.clone()));
        keys.set(AUDIT_LOG, "stdout");
    }
    let external = spec.listeners.external.iter();
    let routed = external.filter(|l| l.routing == Routing::Sni && l.kafka.is_some());
    let routed = routed.map(|l| listeners::external_name(&l.name, Protocol::Kafka));
    keys.list(SNI, routed);
    let is_replaced = |key: &str| DEFAULTS.contains(&key) && spec.config.contains_key(key);
    keys.0.retain(|key, _| !is_replaced(key));
    keys.0
}

/// The keys that do not depend on listeners. Local mode shares them. The last two arguments are paths.
pub fn logins_and_acls(security: &Security, jwks_ca: &str, token_key: &str) -> Properties {
    let mut keys = Keys::default();
    keys.logins(security, jwks_ca, token_key);
    keys.acls(security);
    keys.0
}

/// The keys for scopes, groups and the console's login. `client_secret` is a path.
pub fn token_claims(security: &Security, client_secret: &str) -> Properties {
    let mut keys = Keys::default();
    if let Some(oauth) = &security.oauth {
        keys.grants(oauth);
        keys.console_client(oauth, client_secret);
    }
    keys.0
}

pub fn needs_admin_login(spec: &BrokerClusterSpec) -> bool {
    let security = spec.security.as_ref();
    security.is_some_and(|security| !security.keeps_plain_listeners())
}

/// # Errors
/// `spec.config` has a key that the operator would override, or that asks for a protection past `spec.security`.
pub(super) fn check(spec: &BrokerClusterSpec) -> Result<(), Refusal> {
    let (own, listeners) = (of(spec), listeners::of(spec));
    for (key, value) in &spec.config {
        let value = value.to_string();
        let asked = protection::asked_for(key, &value);
        let tunes_acls = key == "allow.everyone.if.no.acl.found" && spec.security.is_some();
        // Release 0.1.0 ignored a map without TLS, so it is only warned about.
        let is_tolerated = key == PROTOCOL_MAP && is_basic(spec) && asked.is_none();
        let admits_guest = matches!(
            key.as_str(),
            "millrace.amqp.guest.loopback" | "millrace.amqp.guest.remote"
        ) && value.trim().eq_ignore_ascii_case("true");
        let lacks_user = matches!(
            key.as_str(),
            "millrace.mqtt.anonymous" | "millrace.stomp.anonymous"
        ) && value.trim().eq_ignore_ascii_case("true")
            && !spec.config.contains_key(ANONYMOUS_USER);
        let message = match (own.get(key), asked) {
            _ if lacks_user => format!("{key} needs a user for such clients: set {ANONYMOUS_USER}"),
            _ if admits_guest && spec.security.is_some() => {
                format!("{key} lets guest log in past spec.security: remove it")
            }
            (None, None) if names_no_listener(key, &listeners) => {
                format!("{key} names no listener of this cluster: remove it")
            }
            _ if tunes_acls || is_tolerated => continue,
            (Some(own), _) if *own == value && !is_basic(spec) => continue,
            (None, Some(protection)) => {
                format!("{key} asks for {protection}: remove it, and use spec.security")
            }
            (None, None) if is_sign_on_key(key) => {
                format!(
                    "{key} is a setting of single sign-on: remove it, and use spec.security.oauth"
                )
            }
            (None, None) if !RESERVED.contains(&key.as_str()) => continue,
            _ => {
                format!("the operator sets {key} from spec.security and spec.listeners: remove it")
            }
        };
        return Err(Refusal {
            field: "config",
            reason: "InvalidConfig",
            message,
        });
    }
    if let Some(message) = unusable_oauth(spec) {
        return Err(Refusal {
            field: "security",
            reason: "InvalidSecurity",
            message,
        });
    }
    let has_no_scram = |s: &Security| s.mechanisms.iter().all(|m| *m == Mechanism::Plain);
    if (spec.security.iter()).any(|s| s.delegation_tokens && has_no_scram(s)) {
        return Err(Refusal {
            field: "security",
            reason: "InvalidSecurity",
            message: "delegation tokens log in by SCRAM: add it to mechanisms".to_owned(),
        });
    }
    Ok(())
}

/// The brokers would not start with these fields.
fn unusable_oauth(spec: &BrokerClusterSpec) -> Option<String> {
    let oauth = spec.security.as_ref()?.oauth.as_ref()?;
    let console_url = oauth.console.as_ref().and_then(|own| own.url.as_deref());
    let message = if !is_jwks_url(&oauth.jwks_url) {
        "oauth.jwksUrl is no address: write it like https://id.example.com/keys"
    } else if !oauth.groups.is_empty() && oauth.groups_claim.is_none() {
        "oauth.groups needs the claim that lists a user's groups: set oauth.groupsClaim"
    } else if oauth.groups_claim_required.is_some() && oauth.groups_claim.is_none() {
        "oauth.groupsClaimRequired has no effect alone: set oauth.groupsClaim"
    } else if !oauth.scope_claims.is_empty() && oauth.scope_prefix.is_none() {
        "oauth.scopeClaims has no effect alone: set oauth.scopePrefix"
    } else if oauth.console.is_some() && protected_url(&oauth.issuer).is_none() {
        "oauth.console logs in at oauth.issuer: make that the provider's https address"
    } else if console_url.is_some_and(|url| !is_console_url(url)) {
        "oauth.console.url is no address: write it like https://example.com/console/"
    } else {
        return oauth.groups.iter().find_map(|group| {
            let fault = group.scopes.iter().find_map(|own| check_scope(own).err())?;
            Some(format!(
                "in the group {:?} of oauth.groups, {fault}",
                group.name
            ))
        });
    };
    Some(message.to_owned())
}

/// A broker with TLS does not start with a TLS or SASL key for a listener that it lacks.
fn names_no_listener(key: &str, listeners: &[Listener]) -> bool {
    let Some((name, rest)) = (key.strip_prefix("listener.name.")).and_then(|k| k.split_once('.'))
    else {
        return false;
    };
    let ports = listeners::ports(listeners);
    rest.split('.').any(|part| matches!(part, "ssl" | "sasl"))
        && ports.iter().all(|port| !port.0.eq_ignore_ascii_case(name))
}

/// The entry of a listener whose name does not tell its kind.
fn kind(listener: &Listener) -> Option<String> {
    let name = &listener.name;
    match listener.protocol {
        Protocol::Amqp if !matches!(name.as_str(), "AMQP" | "AMQPS") => {
            Some(format!("{name}:AMQP"))
        }
        Protocol::Registry if name != "REGISTRY" => Some(format!("{name}:REGISTRY")),
        Protocol::Management if name != "MANAGEMENT" => Some(format!("{name}:MANAGEMENT")),
        // In the protocol map, the name MQTT alone is that of a Kafka listener.
        other => plugins::of(other).map(|plugin| format!("{name}:{}", plugin.kind())),
    }
}

#[derive(Default)]
struct Keys(Properties);

impl Keys {
    fn set(&mut self, key: &str, value: &str) {
        self.0.insert(key.to_owned(), value.to_owned());
    }

    /// Leaves the key out if there is no item.
    fn list(&mut self, key: &str, items: impl Iterator<Item = String>) {
        let items: Vec<String> = items.collect();
        if !items.is_empty() {
            self.set(key, &items.join(","));
        }
    }

    fn of_listener(&mut self, listener: &str, key: &str, value: &str) {
        let listener = listener.to_lowercase();
        self.set(&format!("listener.name.{listener}.{key}"), value);
    }

    fn keystore(&mut self, listener: &str, name: &str) {
        self.of_listener(listener, "ssl.keystore.type", "PEM");
        self.of_listener(listener, "ssl.keystore.location", &file::path(name));
    }

    fn truststore(&mut self, listener: &str, name: &str, client_auth: &str) {
        self.of_listener(listener, "ssl.truststore.type", "PEM");
        self.of_listener(listener, "ssl.truststore.location", &file::path(name));
        self.of_listener(listener, "ssl.client.auth", client_auth);
    }

    fn client_tls(&mut self, security: &Security, listeners: &[Listener]) {
        let takes_certificates = security.client_certificates.is_some();
        for listener in listeners.iter().filter(|listener| listener.has_tls()) {
            let certificate = file::certificate_name(listener.external.as_deref());
            self.keystore(&listener.name, &file::keystore(&certificate));
            if listener.access == Access::ClientCertificate {
                self.truststore(&listener.name, file::CLIENTS_CA, "required");
            } else if takes_certificates && listener.protocol != Protocol::Kafka {
                self.truststore(&listener.name, file::CLIENTS_CA, "requested");
            }
            if let Some(plugin) = plugins::of(listener.protocol).filter(|_| takes_certificates) {
                self.set(plugins::certificate_login(plugin), "true");
            }
        }
        if takes_certificates {
            self.set(MAPPING_RULES, COMMON_NAME);
            self.of_listener("ADMIN", MAPPING_RULES, COMMON_NAME);
        }
    }

    fn logins(&mut self, security: &Security, jwks_ca: &str, token_key: &str) {
        let passwords = security.mechanisms.iter().map(|m| m.name());
        let tokens = security.oauth.as_ref().map(|_| "OAUTHBEARER");
        let mechanisms = passwords.chain(tokens).map(str::to_owned);
        self.list("sasl.enabled.mechanisms", mechanisms);
        if let Some(oauth) = &security.oauth {
            self.set("sasl.oauthbearer.jwks.endpoint.url", &oauth.jwks_url);
            self.set("sasl.oauthbearer.expected.issuer", &oauth.issuer);
            self.set("sasl.oauthbearer.expected.audience", &oauth.audience);
            if let Some(claim) = &oauth.username_claim {
                self.set("sasl.oauthbearer.sub.claim.name", claim);
            }
            if oauth.ca_secret_name.is_some() {
                self.set("millrace.oauthbearer.jwks.truststore.location", jwks_ca);
            }
        }
        if security.delegation_tokens {
            self.set(TOKEN_FILE, token_key);
        }
    }

    fn grants(&mut self, oauth: &OAuth) {
        if let Some(prefix) = &oauth.scope_prefix {
            let prefix = if prefix.is_empty() { "''" } else { prefix };
            self.set("millrace.oauthbearer.scope.prefix", prefix);
        }
        self.list(
            "millrace.oauthbearer.scope.claims",
            oauth.scope_claims.iter().cloned(),
        );
        self.list(
            "millrace.oauthbearer.groups.claim",
            oauth.groups_claim.iter().cloned(),
        );
        self.list(
            "millrace.oauthbearer.groups.claim.required",
            oauth.groups_claim_required.iter().map(bool::to_string),
        );
        let groups = oauth.groups.iter();
        let groups: Vec<String> = groups
            .map(|group| format!("{}={}", group.name, group.scopes.join(" ")))
            .collect();
        if !groups.is_empty() {
            self.set("millrace.oauthbearer.group.scopes", &groups.join(";"));
        }
    }

    fn console_client(&mut self, oauth: &OAuth, client_secret: &str) {
        let Some(console) = &oauth.console else {
            return;
        };
        self.set("millrace.console.oidc.client.id", &console.client_id);
        self.list(
            "millrace.console.oidc.scopes",
            console.scopes.iter().cloned(),
        );
        self.list("millrace.console.oidc.url", console.url.iter().cloned());
        if console.client_secret_name.is_some() {
            self.set("millrace.console.oidc.client.secret.file", client_secret);
        }
    }

    fn acls(&mut self, security: &Security) {
        let class = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
        self.set("authorizer.class.name", class);
        if !security.super_users.is_empty() {
            let names = security.super_users.iter();
            let principals: Vec<String> = names.map(|name| format!("User:{name}")).collect();
            self.set("super.users", &principals.join(";"));
        }
    }
}
