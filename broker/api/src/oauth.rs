//! The syntax of the settings for tokens. The operator checks a manifest with the functions by which a broker reads its keys.

mod scope;

use std::net::IpAddr;

use reqwest::Url;

pub use scope::{Action, Scope};

/// Begins a scope that gives a tag.
pub const TAG: &str = "tag:";

/// # Errors
/// A group cannot be given this scope. The text has the cause and the fix.
pub fn check_scope(text: &str) -> Result<(), String> {
    let is_tag = text.strip_prefix(TAG).is_some_and(|tag| !tag.is_empty());
    if is_tag || Scope::parse(text, |_| Some("claim")).is_some() {
        return Ok(());
    }
    Err(format!(
        "{text:?} is no scope; write it like tag:monitoring or read:VHOST/NAME, close each {{CLAIM}}, and percent-encode UTF-8, with %2F for the virtual host /"
    ))
}

/// An address of an identity provider. Codes and tokens leave this machine only over TLS.
pub fn protected_url(address: &str) -> Option<Url> {
    Url::parse(address).ok().filter(|url| {
        let host = url.host_str().unwrap_or_default();
        let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
        let is_loopback = host == "localhost" || ip.is_ok_and(|ip| ip.is_loopback());
        url.scheme() == "https" || (url.scheme() == "http" && is_loopback)
    })
}

pub fn is_jwks_url(address: &str) -> bool {
    Url::parse(address).is_ok_and(|url| matches!(url.scheme(), "https" | "http" | "file"))
}

pub fn is_console_url(address: &str) -> bool {
    Url::parse(address).is_ok_and(|url| {
        matches!(url.scheme(), "http" | "https")
            && url.query().is_none()
            && url.fragment().is_none()
    })
}

/// Whether a broker key is one for scopes, groups or the console's login. It may have a listener's prefix, or be misspelt.
pub fn is_sign_on_key(key: &str) -> bool {
    let has_family = |family: &str| match key.strip_prefix("listener.name.") {
        Some(rest) => rest.contains(family),
        None => key.starts_with(family),
    };
    has_family("millrace.console.oidc.")
        || (has_family("millrace.oauthbearer.") && !has_family("millrace.oauthbearer.jwks."))
}
