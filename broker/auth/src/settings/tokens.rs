//! The keys for the scopes and groups of tokens, and for the console's login by OpenID Connect.

use std::path::PathBuf;

use api::oauth;
use broker_config::Problem;
use machine::metadata::image::Listener as Kind;

use super::ListenerSettings;
use super::keys::{Keys, Scoped, items, refused};
use crate::grants::GrantSettings;

const SCOPE_PREFIX: &str = "millrace.oauthbearer.scope.prefix";
const SCOPE_CLAIMS: &str = "millrace.oauthbearer.scope.claims";
const GROUPS_CLAIM: &str = "millrace.oauthbearer.groups.claim";
const GROUPS_REQUIRED: &str = "millrace.oauthbearer.groups.claim.required";
const GROUP_SCOPES: &str = "millrace.oauthbearer.group.scopes";
const CLIENT_ID: &str = "millrace.console.oidc.client.id";
const SECRET_FILE: &str = "millrace.console.oidc.client.secret.file";
const CONSOLE_SCOPES: &str = "millrace.console.oidc.scopes";
const CONSOLE_URL: &str = "millrace.console.oidc.url";

/// The console as a client of the identity provider.
#[derive(Clone, Debug)]
pub(crate) struct ConsoleClient {
    pub(crate) issuer: String,
    pub(crate) truststore: Option<PathBuf>,
    pub(crate) id: String,
    pub(crate) secret_file: Option<PathBuf>,
    pub(crate) scopes: Vec<String>,
    /// Ends with a slash.
    pub(crate) url: Option<String>,
}

pub(super) fn grants(own: Scoped<'_>) -> Result<GrantSettings, Problem> {
    for (key, other) in [
        (SCOPE_CLAIMS, SCOPE_PREFIX),
        (GROUP_SCOPES, GROUPS_CLAIM),
        (GROUPS_REQUIRED, GROUPS_CLAIM),
    ] {
        if own.get(key).is_some() && own.get(other).is_none() {
            return Err(own.refused(key, alone(other)));
        }
    }
    let prefix = own.get(SCOPE_PREFIX);
    Ok(GrantSettings {
        // RabbitMQ writes the empty prefix in the same way.
        scope_prefix: prefix.map(|prefix| if prefix == "''" { "" } else { prefix }.to_owned()),
        scope_claims: items(own.get(SCOPE_CLAIMS)).map(str::to_owned).collect(),
        groups_claim: own.get(GROUPS_CLAIM).map(str::to_owned),
        is_groups_claim_optional: own
            .get(GROUPS_REQUIRED)
            .is_some_and(|value| value.eq_ignore_ascii_case("false")),
        group_scopes: group_scopes(own.get(GROUP_SCOPES).unwrap_or_default())
            .map_err(|reason| own.refused(GROUP_SCOPES, reason))?,
    })
}

/// A group's name may have `=`, as those of LDAP do.
fn group_scopes(text: &str) -> Result<Vec<(String, String)>, String> {
    let mut pairs = Vec::new();
    for entry in text.split(';').filter(|entry| !entry.trim().is_empty()) {
        let (group, scopes) = entry
            .rsplit_once('=')
            .filter(|(group, _)| !group.trim().is_empty())
            .ok_or_else(|| format!("{entry:?} names no group; write GROUP=SCOPE SCOPE, and semicolons between groups"))?;
        for scope in scopes.split_ascii_whitespace() {
            oauth::check_scope(scope)?;
            pairs.push((group.trim().to_owned(), scope.to_owned()));
        }
    }
    Ok(pairs)
}

/// Call it after the listeners are read, and before [`ConsoleClient::read`].
pub(super) fn check_used(keys: &Keys<'_>, listeners: &[ListenerSettings]) -> Result<(), Problem> {
    let takes_tokens = listeners.iter().any(|listener| listener.oauth.is_some());
    for (key, value) in &keys.config.settings {
        if !oauth::is_sign_on_key(key) || value.trim().is_empty() || keys.was_read(key) {
            continue;
        }
        if !takes_tokens {
            let reason = "no listener takes tokens; set sasl.oauthbearer.jwks.endpoint.url";
            return Err(refused(key, reason));
        }
        if key.starts_with("listener.name.") {
            let reason = "no listener that takes tokens reads it; put such a listener's name, in lower case, before a key millrace.oauthbearer.*, or remove the prefix";
            return Err(refused(key, reason));
        }
    }
    Ok(())
}

impl ConsoleClient {
    pub(super) fn read(
        keys: &Keys<'_>,
        listeners: &[ListenerSettings],
    ) -> Result<Option<Self>, Problem> {
        let Some(id) = keys.get(CLIENT_ID) else {
            let mut others = [SECRET_FILE, CONSOLE_SCOPES, CONSOLE_URL].into_iter();
            let set = others.find(|key| keys.get(key).is_some());
            return set.map_or(Ok(None), |key| Err(refused(key, alone(CLIENT_ID))));
        };
        let mut consoles = listeners
            .iter()
            .filter(|listener| listener.endpoint.listener == Kind::Management)
            .peekable();
        if consoles.peek().is_none() {
            return Ok(None);
        }
        let Some(oauth) = consoles.find_map(|listener| listener.oauth.as_ref()) else {
            return Err(refused(
                CLIENT_ID,
                "no management listener takes tokens; set sasl.oauthbearer.jwks.endpoint.url for it",
            ));
        };
        let issuer = oauth.expected.issuer.as_deref();
        let Some(issuer) = issuer.filter(|issuer| oauth::protected_url(issuer).is_some()) else {
            return Err(refused(
                CLIENT_ID,
                "set sasl.oauthbearer.expected.issuer to the provider's https address",
            ));
        };
        let url = keys.get(CONSOLE_URL);
        if url.is_some_and(|url| !oauth::is_console_url(url)) {
            return Err(refused(
                CONSOLE_URL,
                "write an address like https://example.com/console/",
            ));
        }
        Ok(Some(Self {
            issuer: issuer.to_owned(),
            truststore: oauth.truststore.clone(),
            id: id.to_owned(),
            secret_file: keys.get(SECRET_FILE).map(PathBuf::from),
            scopes: items(keys.get(CONSOLE_SCOPES)).map(str::to_owned).collect(),
            url: url.map(|url| format!("{}/", url.trim_end_matches('/'))),
        }))
    }
}

fn alone(needed: &str) -> String {
    format!("it has no effect alone; set {needed}")
}
