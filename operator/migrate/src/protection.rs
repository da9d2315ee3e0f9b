//! Guesses whether an unknown setting asks for protection. Such a setting is refused, and any other is only named.

const WORDS: [&str; 14] = [
    "acl",
    "auth",
    "cert",
    "credential",
    "encrypt",
    "jaas",
    "kerberos",
    "ldap",
    "loopback",
    "pass",
    "sasl",
    "security",
    "ssl",
    "tls",
];

pub(crate) const UNKNOWN: &str = "it seems to ask for protection, and has no counterpart here; correct its spelling, or remove it";

pub(crate) fn looks_like_security_setting(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let mut parts = name.split(|c: char| !c.is_ascii_alphanumeric());
    parts.any(|part| {
        let part = part
            .strip_prefix('o')
            .filter(|rest| rest.starts_with("auth"))
            .unwrap_or(part);
        WORDS.iter().any(|word| part.starts_with(word))
            || part.ends_with("store") && part != "store"
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_word_counts_only_at_the_start_of_a_part() {
        for name in [
            "KAFKA_AUTHORISER_CLASS",
            "management.oauth_enabled",
            "KAFKA_KEYSTORE",
            "RABBITMQ_PASSWORD",
        ] {
            assert!(super::looks_like_security_setting(name), "{name}");
        }
        for name in [
            "KAFKA_ORACLE_URL",
            "bypass_cache",
            "message_store_shutdown_timeout",
        ] {
            assert!(!super::looks_like_security_setting(name), "{name}");
        }
    }
}
