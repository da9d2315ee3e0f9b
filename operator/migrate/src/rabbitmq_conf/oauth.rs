//! The keys of RabbitMQ's OAuth 2 plugin, and those of the management UI's login. Each is obeyed, ignored by name, or refused.

use super::{Keys, Meaning, below};

const BACKENDS: [&str; 2] = ["oauth2", "rabbit_auth_backend_oauth2"];
const NAME_CLAIMS: &str = "auth_oauth2.preferred_username_claims.";
pub(crate) const ISSUER: &str = "auth_oauth2.issuer";
pub(crate) const VERIFY_AUDIENCE: &str = "auth_oauth2.verify_aud";
pub(crate) const CA_FILE: &str = "auth_oauth2.https.cacertfile";
pub(crate) const CLIENT_SECRET: &str = "management.oauth_client_secret";
pub(crate) const ONLY_TOKENS: &str = "the passwords of stored users cannot be turned off; add the backend internal, or remove those users";
pub(crate) const NO_DEFAULT_USER: &str =
    "auth_backends lists only oauth2, so there is no default user";
pub(crate) const SHARED_NAMES: &str = "a token also has the rights of a stored user with its name; choose a claim that people cannot edit";

/// The identity provider. Each field is as the file has it.
pub(crate) struct Provider<'a> {
    pub(crate) jwks_url: &'a str,
    pub(crate) issuer: Option<&'a str>,
    /// `None` if the audience is not verified.
    pub(crate) audience: Option<&'a str>,
    pub(crate) scope_prefix: String,
    pub(crate) scope_claims: Vec<&'a str>,
    pub(crate) username_claim: Option<&'a str>,
    pub(crate) ca_file: Option<&'a str>,
    pub(crate) console: Option<Console<'a>>,
}

pub(crate) struct Console<'a> {
    pub(crate) client_id: &'a str,
    pub(crate) has_secret: bool,
    /// Without `openid`.
    pub(crate) scopes: Vec<&'a str>,
}

pub(super) fn is_backend(name: &str) -> bool {
    BACKENDS.contains(&name)
}

fn is_enabled(keys: &Keys) -> bool {
    below(keys, "auth_backends.").any(|(_, name)| is_backend(name))
}

/// Whether no password logs in.
pub(crate) fn is_only_backend(keys: &Keys) -> bool {
    is_enabled(keys) && below(keys, "auth_backends.").all(|(_, name)| is_backend(name))
}

/// `None` for a key of another subject. A key that [`provider`] reads is [`Meaning::Provider`].
pub(super) fn meaning(keys: &Keys, key: &str, value: &str) -> Option<Meaning> {
    use Meaning::{Ignored, Provider, Refused};
    if let Some(position) = key.strip_prefix("auth_backends.") {
        return is_backend(value).then(|| match position.contains('.') {
            true => {
                Refused("one backend checks both a login and its rights; remove .authn and .authz")
            }
            false => Provider,
        });
    }
    let rest =
        (key.strip_prefix("auth_oauth2.")).or_else(|| key.strip_prefix("management.oauth_"))?;
    if !is_enabled(keys) {
        return Some(Ignored(
            "auth_backends does not list oauth2, so it has no effect",
        ));
    }
    let option = rest.strip_prefix("https.").unwrap_or(rest);
    Some(
        match (option.split('.').next().unwrap_or_default(), value) {
            ("verify_aud" | "enabled", "true" | "false")
            | ("peer_verification" | "verify", "verify_peer")
            | ("hostname_verification", "wildcard")
            | ("crl_check" | "fail_if_no_peer_cert", "false")
            | (
                "additional_scopes_key" | "cacertfile" | "client_id" | "client_secret" | "issuer",
                _,
            )
            | ("jwks_uri" | "jwks_url" | "resource_server_id" | "scope_prefix" | "scopes", _) => {
                Provider
            }
            ("preferred_username_claims", _) if first_name_claim(keys) == Some(value) => Provider,
            ("preferred_username_claims", _) => {
                Ignored("only the first claim names a user, and a token without it is refused")
            }
            ("peer_verification" | "verify" | "hostname_verification" | "depth", _) => {
                Ignored("the provider's certificate and host name are always verified")
            }
            (
                "authorization_endpoint"
                | "end_session_endpoint"
                | "token_endpoint"
                | "provider_url"
                | "metadata_url",
                _,
            ) => Ignored("the console finds the provider's addresses at auth_oauth2.issuer"),
            ("disable_basic_auth", _) => Ignored("the console always has its form for passwords"),
            ("algorithms", _) => {
                Refused("the provider's keys decide the algorithms; remove the key")
            }
            ("signing_keys" | "default_key", _) => Refused(
                "keys come only from a key set; set auth_oauth2.jwks_uri, and remove the key",
            ),
            ("scope_aliases", _) => {
                Refused("aliases are not provided; give the scopes to groups, and remove the key")
            }
            _ => Refused(
                "one provider and one resource server are provided, without this setting; remove the key",
            ),
        },
    )
}

/// `Ok(None)` if tokens do not log in.
///
/// # Errors
/// A key that is missing, and why it is needed.
pub(crate) fn provider(keys: &Keys) -> Result<Option<Provider<'_>>, (&'static str, &'static str)> {
    if !is_enabled(keys) {
        return Ok(None);
    }
    let get = |key: &str| keys.get(key).map(String::as_str);
    let needed = |key, why| get(key).ok_or((key, why));
    let words = |key| get(key).unwrap_or_default().split_whitespace();
    let id = needed(
        "auth_oauth2.resource_server_id",
        "it is missing; set it to the audience of the tokens",
    )?;
    let jwks_url = needed(
        "auth_oauth2.jwks_uri",
        "it is missing, and is not discovered; copy jwks_uri from the issuer's /.well-known/openid-configuration",
    );
    let has_console = get("management.oauth_enabled") == Some("true");
    let client_id = get("management.oauth_client_id").filter(|_| has_console);
    Ok(Some(Provider {
        jwks_url: jwks_url.or_else(|missing| get("auth_oauth2.jwks_url").ok_or(missing))?,
        issuer: get(ISSUER),
        audience: (get(VERIFY_AUDIENCE) != Some("false")).then_some(id),
        scope_prefix: get("auth_oauth2.scope_prefix")
            .map_or_else(|| format!("{id}."), str::to_owned),
        scope_claims: words("auth_oauth2.additional_scopes_key").collect(),
        username_claim: first_name_claim(keys),
        ca_file: get(CA_FILE),
        console: client_id.map(|client_id| Console {
            client_id,
            has_secret: keys.contains_key(CLIENT_SECRET),
            scopes: Vec::from_iter(
                words("management.oauth_scopes").filter(|scope| *scope != "openid"),
            ),
        }),
    }))
}

fn first_name_claim(keys: &Keys) -> Option<&str> {
    below(keys, NAME_CLAIMS).next().map(|(_, claim)| claim)
}
