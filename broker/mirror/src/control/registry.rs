//! Reads the source's schema registry. It uses only routes that Confluent's, Redpanda's and Millrace's all have.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::admin::{LinkCredentials, LinkFinding};
use api::secret::Secret;
use broker_contract::registration::{Given, SUBJECT_BYTES_MAX, is_blank};
use broker_link::Reason;
use broker_link::finding::{blocker, listed, warning};
use broker_outbound::{ClientTls, HttpRequest, Outbound, Url};
use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::{self, StreamExt as _};
use machine::metadata::registry::{Config, Place, name};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

const ASKED_AT_ONCE: usize = 8;
const RESPONSE_BYTES_MAX: usize = 8 << 20;
/// Versions of all subjects together.
const VERSIONS_MAX: usize = 1_000_000;

pub(super) struct Registry {
    outbound: Outbound,
    url: String,
    basic: Option<(String, Secret)>,
    tls: Option<ClientTls>,
}

#[derive(Debug, Default)]
pub(super) struct Listing {
    /// By qualified name.
    pub(super) subjects: BTreeMap<Arc<str>, Subject>,
    /// Of the whole registry.
    pub(super) config: Option<Config>,
    pub(super) findings: Vec<LinkFinding>,
}

#[derive(Debug, Default)]
pub(super) struct Subject {
    /// The soft-deleted versions included.
    pub(super) all: BTreeSet<i32>,
    pub(super) live: BTreeSet<i32>,
    pub(super) config: Option<Config>,
}

/// A config, and its keys that Millrace lacks.
type Configured = (Option<Config>, Vec<String>);

/// A subject's name, the subject, and the keys of its config that Millrace lacks.
type Described = (String, Subject, Vec<String>);

impl Listing {
    pub(super) fn places(&self) -> impl Iterator<Item = Place> {
        let subjects = self.subjects.iter();
        subjects.flat_map(|(name, of)| of.all.iter().map(move |number| (name.clone(), *number)))
    }
}

/// The error does not quote the URL, which may contain a password.
pub(super) fn check_url(text: &str) -> Result<(), String> {
    let is_plain = |url: &Url| {
        matches!(url.scheme(), "http" | "https")
            && url.username().is_empty()
            && [url.password(), url.query(), url.fragment()] == [None; 3]
    };
    let url = Url::parse(text).ok().filter(is_plain);
    url.map(drop).ok_or_else(|| {
        "kafka.registry must be an http:// or https:// URL without a user and without a query; put the login into the Secret as registry.username and registry.password".to_owned()
    })
}

/// The registry's own API could not name any other subject.
fn is_valid(subject: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    subject.len() <= SUBJECT_BYTES_MAX
        && !subject.contains(char::is_control)
        && !name::without_context(subject).is_empty()
        && name::context(subject).chars().all(is_plain)
}

fn segment(subject: &str) -> String {
    utf8_percent_encode(subject, NON_ALPHANUMERIC).to_string()
}

fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, String> {
    serde_json::from_slice(body)
        .map_err(|_| "the address does not answer as a schema registry does".to_owned())
}

fn config_of(fields: Map<String, Value>) -> Configured {
    let (mut config, mut unknown) = (Config::default(), Vec::new());
    for (key, value) in fields.into_iter().filter(|(_, value)| !is_blank(value)) {
        let is_read = match key.as_str() {
            "compatibilityLevel" => serde_json::from_value(value)
                .map(|of| config.compatibility = of)
                .is_ok(),
            "compatibilityPolicy" => serde_json::from_value(value)
                .map(|of| config.policy = of)
                .is_ok(),
            "normalize" => serde_json::from_value(value)
                .map(|of| config.normalize = of)
                .is_ok(),
            _ => value == Value::Bool(false),
        };
        unknown.extend((!is_read).then_some(key));
    }
    (Some(config).filter(|of| *of != Config::default()), unknown)
}

fn unknown_keys(scope: &str, keys: Vec<String>) -> Option<LinkFinding> {
    (!keys.is_empty()).then(|| {
        let message = format!(
            "The registry here lacks these settings, so they are not copied: {}.",
            listed(keys)
        );
        warning(Reason::SchemaConfigLeftOut, scope, message)
    })
}

impl Registry {
    pub(super) fn new(
        outbound: &Outbound,
        url: &str,
        credentials: &LinkCredentials,
    ) -> Result<Self, String> {
        let text = |key: &str| credentials.get(key).map(Secret::expose);
        let tls = || ClientTls::new(text("ca.crt"), text("tls.crt").zip(text("tls.key")));
        let is_secured = Url::parse(url).is_ok_and(|url| url.scheme() == "https");
        let user = text("registry.username").map(str::to_owned);
        Ok(Self {
            outbound: outbound.clone(),
            url: url.trim_end_matches('/').to_owned(),
            basic: user.zip(credentials.get("registry.password").cloned()),
            tls: is_secured
                .then(tls)
                .transpose()
                .map_err(|error| error.to_string())?,
        })
    }

    /// `None` for the status 404.
    async fn get(&self, path: String) -> Result<Option<Bytes>, String> {
        let request = HttpRequest {
            url: format!("{}{path}", self.url),
            basic: self.basic.clone(),
            tls: self.tls.clone(),
            bytes_max: RESPONSE_BYTES_MAX,
            ..HttpRequest::default()
        };
        let response = self
            .outbound
            .http(request)
            .await
            .map_err(|error| error.to_string())?;
        match response.status {
            200 => Ok(Some(response.body)),
            404 => Ok(None),
            401 | 403 => Err("the source's registry denies the request; check registry.username and registry.password in the Secret".to_owned()),
            status => Err(format!("the source's registry answers with the status {status}")),
        }
    }

    /// The default for the status 404.
    async fn read<T: DeserializeOwned + Default>(&self, path: String) -> Result<T, String> {
        self.get(path)
            .await?
            .map_or_else(|| Ok(T::default()), |body| parse(&body))
    }

    pub(super) async fn list(&self) -> Result<Listing, String> {
        let names = self.get("/subjects?deleted=true".to_owned()).await?;
        let names: Vec<String> = parse(&names.unwrap_or_default())?;
        let (names, invalid): (Vec<_>, Vec<_>) = names.into_iter().partition(|name| is_valid(name));
        let (config, unknown) = config_of(self.read("/config".to_owned()).await?);
        let mut listing = Listing {
            config,
            ..Listing::default()
        };
        listing.findings.extend(unknown_keys("", unknown));
        listing.findings.extend((!invalid.is_empty()).then(|| {
            blocker(
                Reason::SchemasNotCopied,
                "",
                format!(
                    "The names of these subjects are not valid here: {}.",
                    listed(invalid)
                ),
            )
        }));
        let mut answers = stream::iter(names)
            .map(|name| self.subject(name))
            .buffer_unordered(ASKED_AT_ONCE);
        let mut versions = 0;
        while let Some(answer) = answers.next().await {
            let (name, subject, unknown) = answer?;
            versions += subject.all.len();
            if versions > VERSIONS_MAX {
                return Err(format!(
                    "the source's registry has more than {VERSIONS_MAX} versions"
                ));
            }
            listing.findings.extend(unknown_keys(&name, unknown));
            listing
                .subjects
                .insert(name::qualified("", &name).into(), subject);
        }
        Ok(listing)
    }

    /// The live versions are asked for last. A version that is registered meanwhile is then never taken for a deleted one.
    fn subject(&self, name: String) -> BoxFuture<'_, Result<Described, String>> {
        Box::pin(async move {
            let segment = segment(&name);
            let all: BTreeSet<i32> = self
                .read(format!("/subjects/{segment}/versions?deleted=true"))
                .await?;
            let mut live: BTreeSet<i32> =
                self.read(format!("/subjects/{segment}/versions")).await?;
            live.retain(|number| all.contains(number));
            let (config, unknown) = config_of(self.read(format!("/config/{segment}")).await?);
            Ok((name, Subject { all, live, config }, unknown))
        })
    }

    /// Stops after `bytes_max`, and tells whether it has all. A version that is gone meanwhile is left out.
    pub(super) async fn versions(
        &self,
        places: Vec<Place>,
        bytes_max: usize,
    ) -> Result<(Vec<(Place, Arc<Given>)>, bool), String> {
        let mut answers = stream::iter(places)
            .map(|place| self.version(place))
            .buffered(ASKED_AT_ONCE);
        let (mut fetched, mut bytes) = (Vec::new(), 0);
        while let Some((place, body)) = answers.next().await {
            if bytes > bytes_max {
                return Ok((fetched, false));
            }
            let Some(body) = body? else { continue };
            bytes += body.len();
            let mut given: Given = parse(&body)?;
            given.version = Some(place.1);
            fetched.push((place, Arc::new(given)));
        }
        Ok((fetched, true))
    }

    fn version(&self, place: Place) -> BoxFuture<'_, (Place, Result<Option<Bytes>, String>)> {
        let path = format!(
            "/subjects/{}/versions/{}?deleted=true",
            segment(&place.0),
            place.1
        );
        Box::pin(async move { (place, self.get(path).await) })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_config_keeps_what_is_known_and_names_the_rest() {
        let fields = json!({"compatibilityLevel": "FULL", "alias": "other", "validateRules": false, "defaultRuleSet": null});
        let (config, unknown) = config_of(serde_json::from_value(fields).unwrap());
        assert_eq!(json!(config.unwrap().compatibility), "FULL");
        assert_eq!(unknown, ["alias"]);
        assert_eq!(config_of(Map::new()), (None, Vec::new()));
    }
}
