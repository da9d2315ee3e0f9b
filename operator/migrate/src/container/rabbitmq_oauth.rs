//! The broker's keys for tokens, from those of RabbitMQ's OAuth 2 plugin.

use super::Reading;
use crate::rabbitmq_conf::{Keys, oauth};

const JWKS_URL: &str = "sasl.oauthbearer.jwks.endpoint.url";
const NAME_CLAIM: &str = "sasl.oauthbearer.sub.claim.name";
/// Of Kafka and of RabbitMQ.
const NAME_CLAIM_DEFAULT: &str = "sub";
const SECRET_FILE: &str = "millrace.console.oidc.client.secret.file";

/// Returns whether tokens log in.
pub(super) fn read(reading: &mut Reading<'_>, keys: &Keys) -> bool {
    let provider = match oauth::provider(keys) {
        Ok(Some(provider)) => provider,
        Ok(None) => return false,
        Err((key, why)) => {
            reading.refuse(key, why);
            return true;
        }
    };
    let console = provider.console.as_ref();
    if console.is_some_and(|console| console.has_secret) && reading.get(SECRET_FILE).is_none() {
        let why = "the secret is read from a file; name one in KAFKA_MILLRACE_CONSOLE_OIDC_CLIENT_SECRET_FILE";
        reading.refuse(oauth::CLIENT_SECRET, why);
    }
    if provider.username_claim.is_some() {
        reading.note(oauth::SHARED_NAMES);
    }
    if kafka_has_default_claim(reading) {
        reading.set_default(NAME_CLAIM, NAME_CLAIM_DEFAULT);
    }
    let prefix = Some(provider.scope_prefix.as_str()).filter(|prefix| !prefix.is_empty());
    let (claims, scopes) = (
        provider.scope_claims.join(","),
        console.map(|c| c.scopes.join(",")),
    );
    for (key, value) in [
        (JWKS_URL, Some(provider.jwks_url)),
        ("sasl.oauthbearer.expected.issuer", provider.issuer),
        (
            "sasl.oauthbearer.allow.unverified.issuer",
            provider.issuer.is_none().then_some("true"),
        ),
        ("sasl.oauthbearer.expected.audience", provider.audience),
        (
            "sasl.oauthbearer.allow.unverified.audience",
            provider.audience.is_none().then_some("true"),
        ),
        (
            NAME_CLAIM,
            provider.username_claim.or(Some(NAME_CLAIM_DEFAULT)),
        ),
        (
            "millrace.oauthbearer.jwks.truststore.location",
            provider.ca_file,
        ),
        ("millrace.oauthbearer.scope.prefix", prefix.or(Some("''"))),
        ("millrace.oauthbearer.scope.claims", Some(claims.as_str())),
        (
            "millrace.console.oidc.client.id",
            console.map(|c| c.client_id),
        ),
        ("millrace.console.oidc.scopes", scopes.as_deref()),
    ] {
        match (value.filter(|value| !value.is_empty()), reading.get(key)) {
            (Some(value), None) => reading.set_default(key, value),
            (Some(value), Some(other)) if value != other => {
                let why = format!(
                    "both protocols share one provider, and {key} has another value; make them equal"
                );
                reading.refuse("auth_oauth2", &why);
            }
            _ => {}
        }
    }
    true
}

/// Whether Kafka's settings take tokens, on all listeners or on one, and name no claim for the user.
fn kafka_has_default_claim(reading: &Reading<'_>) -> bool {
    let keys = reading.container.settings.keys();
    let mut prefixes = keys.filter_map(|key| key.strip_suffix(JWKS_URL));
    prefixes.any(|prefix| reading.get(&format!("{prefix}{NAME_CLAIM}")).is_none())
}
