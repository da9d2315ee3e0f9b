//! The keys for the scopes and groups of tokens, and for the console's login by OpenID Connect.

use std::path::PathBuf;

use broker_config::Problem;
use machine::metadata::image::Listener as Kind;
use reqwest::Url;

use super::ListenerSettings;
use super::keys::{Keys, items, refused};
use crate::grants::{GrantSettings, is_scope};
use crate::oidc;

const SCOPE_PREFIX: &str = "millrace.oauthbearer.scope.prefix";
const SCOPE_CLAIMS: &str = "millrace.oauthbearer.scope.claims";
const GROUPS_CLAIM: &str = "millrace.oauthbearer.groups.claim";
const GROUP_SCOPES: &str = "millrace.oauthbearer.group.scopes";
const CLIENT_ID: &str = "millrace.console.oidc.client.id";
const SECRET_FILE: &str = "millrace.console.oidc.client.secret.file";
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

pub(super) fn grants(keys: &Keys<'_>) -> Result<GrantSettings, Problem> {
    needs(keys, SCOPE_CLAIMS, SCOPE_PREFIX)?;
    needs(keys, GROUP_SCOPES, GROUPS_CLAIM)?;
    let prefix = keys.get(SCOPE_PREFIX);
    Ok(GrantSettings {
        // RabbitMQ writes the empty prefix in the same way.
        scope_prefix: prefix.map(|prefix| if prefix == "''" { "" } else { prefix }.to_owned()),
        scope_claims: items(keys.get(SCOPE_CLAIMS)).map(str::to_owned).collect(),
        groups_claim: keys.get(GROUPS_CLAIM).map(str::to_owned),
        group_scopes: group_scopes(keys.get(GROUP_SCOPES).unwrap_or_default())
            .map_err(|reason| refused(GROUP_SCOPES, reason))?,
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
            if !is_scope(scope) {
                return Err(format!(
                    "{scope:?} is no scope; write it like tag:monitoring or read:VHOST/NAME, with %2F for the virtual host /"
                ));
            }
            pairs.push((group.trim().to_owned(), scope.to_owned()));
        }
    }
    Ok(pairs)
}

pub(super) fn check_used(keys: &Keys<'_>, listeners: &[ListenerSettings]) -> Result<(), Problem> {
    let takes_tokens = listeners.iter().any(|listener| listener.oauth.is_some());
    let mut all = [
        SCOPE_PREFIX,
        SCOPE_CLAIMS,
        GROUPS_CLAIM,
        GROUP_SCOPES,
        CLIENT_ID,
    ]
    .into_iter();
    match all.find(|key| !takes_tokens && keys.get(key).is_some()) {
        Some(key) => Err(refused(
            key,
            "no listener takes tokens; set sasl.oauthbearer.jwks.endpoint.url",
        )),
        None => Ok(()),
    }
}

impl ConsoleClient {
    pub(super) fn read(
        keys: &Keys<'_>,
        listeners: &[ListenerSettings],
    ) -> Result<Option<Self>, Problem> {
        needs(keys, SECRET_FILE, CLIENT_ID)?;
        needs(keys, CONSOLE_URL, CLIENT_ID)?;
        let Some(id) = keys.get(CLIENT_ID) else {
            return Ok(None);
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
        let Some(issuer) = issuer.filter(|issuer| oidc::protected_url(issuer).is_ok()) else {
            return Err(refused(
                CLIENT_ID,
                "set sasl.oauthbearer.expected.issuer to the provider's https address",
            ));
        };
        let is_address = |url: Url| {
            matches!(url.scheme(), "http" | "https")
                && url.query().is_none()
                && url.fragment().is_none()
        };
        let url = keys.get(CONSOLE_URL);
        if url.is_some_and(|url| !Url::parse(url).is_ok_and(is_address)) {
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
            scopes: items(keys.get("millrace.console.oidc.scopes"))
                .map(str::to_owned)
                .collect(),
            url: url.map(|url| format!("{}/", url.trim_end_matches('/'))),
        }))
    }
}

fn needs(keys: &Keys<'_>, key: &str, other: &str) -> Result<(), Problem> {
    if keys.get(key).is_some() && keys.get(other).is_none() {
        return Err(refused(key, format!("it has no effect alone; set {other}")));
    }
    Ok(())
}
