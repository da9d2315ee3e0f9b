//! Broker keys that ask for encryption, authentication or authorization, which no listener provides.
//!
//! Such a key is refused: ignoring it would serve every client in plain text. A key that only tunes a protection,
//! or that has Kafka's default value, asks for nothing.

/// Kafka's security protocols other than `PLAINTEXT`.
const SECURE_PROTOCOLS: [&str; 3] = ["SSL", "SASL_SSL", "SASL_PLAINTEXT"];

const TLS: &str = "TLS";
const SASL: &str = "SASL authentication";
const TLS_OR_SASL: &str = "TLS or SASL on a listener";

/// The protection that `key=value` asks for, if any.
pub(super) fn asked_for(key: &str, value: &str) -> Option<&'static str> {
    let value = value.trim();
    if value.is_empty() {
        return None;
    }
    let is = |word: &str| value.eq_ignore_ascii_case(word);
    let mut items = value.split(',').map(str::trim);
    // Kafka overrides a key for one listener as `listener.name.NAME.KEY` or `listener.name.NAME.MECHANISM.KEY`.
    let plain_key = match key.strip_prefix("listener.name.") {
        Some(rest) => ["sasl.", "ssl."]
            .iter()
            .filter_map(|family| rest.get(rest.rfind(&format!(".{family}"))? + 1..))
            .min_by_key(|suffix| suffix.len())?,
        None => key,
    };
    match plain_key {
        "listener.security.protocol.map" => items.any(secures_listener).then_some(TLS_OR_SASL),
        "listeners" | "advertised.listeners" => items
            .any(|item| {
                item.split_once("://")
                    .is_some_and(|(name, _)| is_secure(name))
            })
            .then_some(TLS_OR_SASL),
        "security.protocol"
        | "security.inter.broker.protocol"
        | "inter.broker.listener.name"
        | "controller.listener.names" => items.any(is_secure).then_some(TLS_OR_SASL),
        "sasl.enabled.mechanisms"
        | "sasl.mechanism.inter.broker.protocol"
        | "sasl.mechanism.controller.protocol" => (!is("GSSAPI")).then_some(SASL),
        "sasl.jaas.config"
        | "sasl.kerberos.service.name"
        | "sasl.oauthbearer.jwks.endpoint.url"
        | "sasl.server.callback.handler.class" => Some(SASL),
        "ssl.client.auth" => (!is("none")).then_some("TLS client authentication"),
        "ssl.keystore.location"
        | "ssl.keystore.key"
        | "ssl.keystore.certificate.chain"
        | "ssl.truststore.location"
        | "ssl.truststore.certificates"
        | "ssl.engine.factory.class" => Some(TLS),
        "authorizer.class.name" => Some("an authorizer"),
        "allow.everyone.if.no.acl.found" => (!is("true")).then_some("ACLs"),
        "create.topic.policy.class.name" | "alter.config.policy.class.name" => {
            Some("a policy plug-in")
        }
        _ => is_rabbitmq_tls(key).then_some(TLS),
    }
}

fn is_secure(protocol: &str) -> bool {
    let protocol = protocol.trim();
    SECURE_PROTOCOLS
        .iter()
        .any(|secure| secure.eq_ignore_ascii_case(protocol))
}

/// Kafka's default map lists each protocol under its own name, as `SSL:SSL`. Such an entry secures nothing unless a
/// listener has that name, and then `listeners` is refused.
fn secures_listener(entry: &str) -> bool {
    let (name, protocol) = entry.rsplit_once(':').unwrap_or(("", entry));
    let (name, protocol) = (name.trim(), protocol.trim());
    let is_default = is_secure(name) && name.eq_ignore_ascii_case(protocol);
    // A misspelt protocol, such as `TLS`, is no request for plain text.
    !(is_default || protocol.is_empty() || protocol.eq_ignore_ascii_case("PLAINTEXT"))
}

/// Keys of `rabbitmq.conf` that turn TLS on.
fn is_rabbitmq_tls(key: &str) -> bool {
    ["listeners.ssl.", "ssl_options.", "management.ssl."]
        .iter()
        .any(|prefix| key.starts_with(prefix))
}

#[cfg(test)]
mod tests {
    use crate::config::{Refused, Scope, catalogue};

    fn is_refused(line: &str) -> bool {
        let (key, value) = line.split_once('=').unwrap_or_default();
        match catalogue(Scope::Broker).check_given(key, value) {
            Err(Refused::Unprotected { name, .. }) => name == key,
            Err(other) => panic!("{line}: {other}"),
            Ok(_) => false,
        }
    }

    #[test]
    fn a_request_for_protection_is_refused() {
        for line in [
            "listener.security.protocol.map=KAFKA:SASL_SSL",
            "listener.security.protocol.map=PEER:PLAINTEXT, amqp : ssl",
            "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
            "listener.security.protocol.map=KAFKA:TLS",
            "listeners=PEER://:7644, SASL_SSL://:9093",
            "advertised.listeners=ssl://broker:9093",
            "security.inter.broker.protocol=SSL",
            "sasl.enabled.mechanisms=SCRAM-SHA-512",
            "listener.name.kafka.scram-sha-512.sasl.jaas.config=Module required;",
            "listener.name.sasl_ssl.ssl.client.auth=required",
            "listener.name.ssl.plain.sasl.jaas.config=Module required;",
            "ssl.client.auth=requested",
            "ssl.keystore.location=/etc/keystore.jks",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found=false",
            "create.topic.policy.class.name=com.example.Policy",
            "listeners.ssl.default=5671",
        ] {
            assert!(is_refused(line), "{line}");
        }
    }

    #[test]
    fn plain_text_and_kafkas_defaults_ask_for_nothing() {
        for line in [
            "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL",
            "listener.security.protocol.map=KAFKA:PLAINTEXT,",
            "listeners=KAFKA://ssl:9092",
            "listener.name.kafka.ssl.client.auth=none",
            "listener.name.kafka.max.connections=10",
            "authorizer.class.name=",
            "allow.everyone.if.no.acl.found=true",
        ] {
            assert!(!is_refused(line), "{line}");
        }
        for key in catalogue(Scope::Broker).iter() {
            let asked = super::asked_for(key.name, key.default.unwrap_or_default());
            assert_eq!(asked, None, "{}", key.name);
        }
    }

    #[test]
    fn the_refusal_does_not_repeat_a_secret() {
        let refused = catalogue(Scope::Broker).check_given("sasl.jaas.config", "password=hunter2");
        let message = refused.err().map(|e| e.to_string()).unwrap_or_default();
        assert!(message.starts_with("sasl.jaas.config asks for SASL"));
        assert!(!message.contains("hunter2"), "{message}");
    }
}
