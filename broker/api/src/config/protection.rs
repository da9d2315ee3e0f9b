//! Broker keys that ask for encryption, authentication or authorization.
//!
//! Such a key is obeyed or refused: ignoring it would serve every client in plain text. A key that only tunes a
//! protection, or that has Kafka's default value, asks for nothing.

/// Kafka's security protocols other than `PLAINTEXT`.
const SECURE_PROTOCOLS: [&str; 3] = ["SSL", "SASL_SSL", "SASL_PLAINTEXT"];

const TLS: &str = "TLS";
const SASL: &str = "SASL authentication";
const TLS_OR_SASL: &str = "TLS or SASL on a listener";

/// The key without Kafka's prefix `listener.name.NAME.` or `listener.name.NAME.MECHANISM.`. `None` if the prefix comes
/// before a key that a listener cannot override.
pub fn unprefixed(key: &str) -> Option<&str> {
    let Some(rest) = key.strip_prefix("listener.name.") else {
        return Some(key);
    };
    let own = [
        ".millrace.ssl.key.location",
        ".connections.max.reauth.ms",
        ".principal.builder.class",
    ]
    .iter();
    let own = own
        .filter(|suffix| rest.ends_with(**suffix))
        .map(|suffix| rest.len() - suffix.len());
    let families = [".sasl.", ".ssl.", ".millrace.oauthbearer."]
        .iter()
        .filter_map(|family| rest.rfind(family));
    rest.get(own.min().or_else(|| families.max())? + 1..)
}

/// The protection that `key=value` asks for and that no broker provides, if any.
pub(super) fn unsupported(key: &str, value: &str) -> Option<&'static str> {
    let class = value.trim().rsplit('.').next().unwrap_or_default();
    let unless = |known: &[&str], protection| {
        (!class.is_empty() && !known.contains(&class)).then_some(protection)
    };
    match unprefixed(key)? {
        "authorizer.class.name" => unless(
            &["StandardAuthorizer", "AclAuthorizer"],
            "an authorizer plug-in",
        ),
        "principal.builder.class" => unless(
            &["DefaultKafkaPrincipalBuilder"],
            "a principal builder plug-in",
        ),
        "sasl.server.callback.handler.class" => {
            unless(&["OAuthBearerValidatorCallbackHandler"], "a SASL plug-in")
        }
        "sasl.oauthbearer.jwt.validator.class" => unless(
            &["DefaultJwtValidator", "BrokerJwtValidator"],
            "a token validator plug-in",
        ),
        "sasl.kerberos.service.name" => unless(&[], "Kerberos"),
        "ssl.engine.factory.class" => unless(&[], "a TLS plug-in"),
        "create.topic.policy.class.name" | "alter.config.policy.class.name" => {
            unless(&[], "a policy plug-in")
        }
        _ if is_rabbitmq_tls(key) => unless(&[], "TLS by RabbitMQ's keys"),
        _ => None,
    }
}

/// The protection that `key=value` asks for, if any.
pub fn asked_for(key: &str, value: &str) -> Option<&'static str> {
    let value = value.trim();
    if value.is_empty() {
        return None;
    }
    let is = |word: &str| value.eq_ignore_ascii_case(word);
    let mut items = value.split(',').map(str::trim);
    match unprefixed(key)? {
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
        | "millrace.ssl.key.location"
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
        catalogue(Scope::Broker)
            .check_protection(key, value)
            .is_err()
    }

    #[test]
    fn a_file_may_ask_for_any_protection_but_a_plug_in() {
        for (key, value, is_refused) in [
            ("listener.name.ssl.ssl.keystore.location", "/tls.pem", false),
            (
                "listener.name.ssl.millrace.ssl.key.location",
                "/tls.key",
                false,
            ),
            (
                "listener.name.a.millrace.oauthbearer.groups.claim",
                "groups",
                false,
            ),
            (
                "authorizer.class.name",
                "kafka.security.authorizer.AclAuthorizer",
                false,
            ),
            ("authorizer.class.name", "com.example.Authorizer", true),
            (
                "listener.name.a.plain.sasl.server.callback.handler.class",
                "Ldap",
                true,
            ),
            ("listener.name.a.principal.builder.class", "Builder", true),
            ("sasl.kerberos.service.name", "kafka", true),
            ("ssl_options.verify", "verify_peer", true),
        ] {
            match catalogue(Scope::Broker).check_given(key, value) {
                Err(Refused::Unprotected { .. }) => assert!(is_refused, "{key}"),
                other => assert_eq!((other, is_refused), (Ok(None), false), "{key}"),
            }
        }
    }

    #[test]
    fn a_request_for_protection_is_refused_while_a_broker_runs() {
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
        // Its default is `false`, and only an authorizer reads it.
        let keys = catalogue(Scope::Broker).iter();
        for key in keys.filter(|key| key.name != "allow.everyone.if.no.acl.found") {
            let asked = super::asked_for(key.name, key.default.unwrap_or_default());
            assert_eq!(asked, None, "{}", key.name);
        }
    }

    #[test]
    fn the_refusal_does_not_repeat_a_secret() {
        let refused =
            catalogue(Scope::Broker).check_protection("sasl.jaas.config", "password=hunter2");
        let message = refused.err().map(|e| e.to_string()).unwrap_or_default();
        assert!(message.starts_with("sasl.jaas.config asks for SASL"));
        assert!(!message.contains("hunter2"), "{message}");
    }
}
