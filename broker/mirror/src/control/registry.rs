//! Reads the source's schema registry. It uses only routes that Confluent's, Redpanda's and Millrace's all have.

mod pace;
mod pages;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use api::admin::{LinkCredentials, LinkFinding};
use api::secret::Secret;
use broker_contract::registration::{Given, SUBJECT_BYTES_MAX, is_blank};
use broker_link::Reason;
use broker_link::finding::{blocker, listed, warning};
use broker_outbound::{ClientTls, HttpRequest, HttpResponse, Outbound, Url};
use broker_runtime::clock::wall_ms;
use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::{self, StreamExt as _};
use machine::metadata::registry::{Config, Place, name};
use parking_lot::Mutex;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use tokio::time::{Instant, sleep};

pub(super) use pace::Pace;

use crate::client::Login;
use pace::Setback;
use pages::Pages;

const ASKED_AT_ONCE: usize = 8;
const RESPONSE_BYTES_MAX: usize = 8 << 20;
/// Versions of all subjects together.
const VERSIONS_MAX: usize = 1_000_000;
/// The further pages of one list together.
const PAGES_BYTES_MAX: usize = 16 << 20;
/// A shorter list of versions counts as whole, which saves two requests for most subjects.
const VERSIONS_PAGED_FROM: usize = 100;
/// Apicurio's default bound of the list of subjects.
const SUBJECTS_CUT_AT: usize = 1_000;
const REPEATS_MAX: u32 = 5;
/// A request fails instead of waiting longer, so that the status names the cause.
const WAIT_MAX: Duration = Duration::from_secs(30);

pub(super) struct Registry {
    outbound: Outbound,
    url: String,
    basic: Option<(String, Secret)>,
    tls: Option<ClientTls>,
    pace: Arc<Mutex<Pace>>,
    /// Requests wait for the pace in the order of their arrival.
    turn: tokio::sync::Mutex<()>,
}

pub(super) struct Fetched {
    pub(super) versions: Vec<(Place, Arc<Given>)>,
    /// Whether these are all. The error has ended the fetching.
    pub(super) is_complete: Result<bool, String>,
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

/// `None` for the status 404.
fn body_of(response: HttpResponse) -> Result<Option<Bytes>, String> {
    match response.status {
        200 => Ok(Some(response.body)),
        404 => Ok(None),
        401 | 403 => Err("the source's registry denies the request; check registry.username and registry.password in the Secret".to_owned()),
        status => Err(format!("the source's registry answers with the status {status}")),
    }
}

fn explain(error: &broker_outbound::Error) -> String {
    let text = error.to_string();
    match text.contains("invalid peer certificate") {
        true => format!(
            "{text}; if the registry has another CA than the brokers, set registry.ca.crt in the Secret to that CA, or to `public`"
        ),
        false => text,
    }
}

fn cut_off(names: &Pages<String>) -> Option<LinkFinding> {
    (!names.has_seen_end && names.items.len() == SUBJECTS_CUT_AT).then(|| {
        let message = format!(
            "The source's registry lists exactly {SUBJECTS_CUT_AT} subjects and gives no further page, so subjects may be missing. Raise its limit, such as apicurio.ccompat.max-subjects. If it has no more subjects, register one more there."
        );
        blocker(Reason::SchemasNotCopied, "", message)
    })
}

impl Registry {
    pub(super) fn new(
        outbound: &Outbound,
        url: &str,
        credentials: &LinkCredentials,
        pace: Arc<Mutex<Pace>>,
    ) -> Result<Self, String> {
        let is_secured = Url::parse(url).is_ok_and(|url| url.scheme() == "https");
        let user = credentials.get("registry.username");
        let user = user.map(|user| user.expose().to_owned());
        Ok(Self {
            outbound: outbound.clone(),
            url: url.trim_end_matches('/').to_owned(),
            basic: user.zip(credentials.get("registry.password").cloned()),
            tls: is_secured
                .then(|| Login::registry_tls(credentials))
                .transpose()?,
            pace,
            turn: tokio::sync::Mutex::default(),
        })
    }

    /// Returns the time at which the pace has admitted the request.
    async fn await_turn(&self) -> Result<Instant, String> {
        let _turn = self.turn.lock().await;
        loop {
            let now = Instant::now();
            let admitted = self.pace.lock().admit(now);
            match admitted {
                Ok(()) => return Ok(now),
                Err(wait) if wait <= WAIT_MAX => sleep(wait).await,
                Err(_) => {
                    return Err(format!(
                        "the source's registry has asked for a pause of more than {WAIT_MAX:?}, and the link goes on after it"
                    ));
                }
            }
        }
    }

    /// Repeats the request after a transient status.
    async fn send(&self, path: &str) -> Result<HttpResponse, String> {
        let request = HttpRequest {
            url: format!("{}{path}", self.url),
            basic: self.basic.clone(),
            tls: self.tls.clone(),
            bytes_max: RESPONSE_BYTES_MAX,
            ..HttpRequest::default()
        };
        let mut repeats = 0;
        loop {
            let sent_at = self.await_turn().await?;
            let response = self.outbound.http(request.clone()).await;
            let response = response.map_err(|error| explain(&error))?;
            if !pace::is_transient(response.status) {
                return Ok(response);
            }
            let header = response.retry_after.as_deref();
            let setback = Setback {
                status: response.status,
                retry_after: header.and_then(|header| pace::parse_retry_after(header, wall_ms())),
                sent_at,
                repeats,
            };
            self.pace.lock().back_off(&setback, Instant::now());
            if repeats == REPEATS_MAX {
                return Ok(response);
            }
            repeats += 1;
        }
    }

    /// `None` for the status 404.
    async fn get(&self, path: String) -> Result<Option<Bytes>, String> {
        body_of(self.send(&path).await?)
    }

    /// Continues the list at `path`, which has a query.
    async fn read_pages<T: Clone + DeserializeOwned + Ord>(
        &self,
        path: &str,
        first_page: Vec<T>,
    ) -> Result<Pages<T>, String> {
        let (mut pages, mut bytes) = (Pages::new(first_page), 0);
        while !pages.has_seen_end {
            let next = format!("{path}&offset={}", pages.offset());
            let response = self.send(&next).await?;
            // A registry without pages may refuse the parameter.
            if matches!(response.status, 400 | 422) {
                break;
            }
            let Some(body) = body_of(response)? else {
                break;
            };
            bytes += body.len();
            if bytes > PAGES_BYTES_MAX {
                return Err(format!(
                    "a list of the source's registry has more than {PAGES_BYTES_MAX} bytes"
                ));
            }
            if !pages.add(parse(&body)?) {
                break;
            }
        }
        Ok(pages)
    }

    async fn version_numbers(
        &self,
        segment: &str,
        with_deleted: bool,
    ) -> Result<BTreeSet<i32>, String> {
        let path = format!("/subjects/{segment}/versions?deleted={with_deleted}");
        let numbers: Vec<i32> = self.read(path.clone()).await?;
        if numbers.len() < VERSIONS_PAGED_FROM {
            return Ok(numbers.into_iter().collect());
        }
        Ok(self.read_pages(&path, numbers).await?.items)
    }

    /// The default for the status 404.
    async fn read<T: DeserializeOwned + Default>(&self, path: String) -> Result<T, String> {
        self.get(path)
            .await?
            .map_or_else(|| Ok(T::default()), |body| parse(&body))
    }

    pub(super) async fn list(&self) -> Result<Listing, String> {
        let path = "/subjects?deleted=true";
        let first_page = parse(&self.get(path.to_owned()).await?.unwrap_or_default())?;
        let names: Pages<String> = self.read_pages(path, first_page).await?;
        let cut_off = cut_off(&names);
        let (names, invalid): (Vec<_>, Vec<_>) =
            names.items.into_iter().partition(|name| is_valid(name));
        let (config, unknown) = config_of(self.read("/config".to_owned()).await?);
        let mut listing = Listing {
            config,
            ..Listing::default()
        };
        listing.findings.extend(cut_off);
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
            let all = self.version_numbers(&segment, true).await?;
            let mut live = self.version_numbers(&segment, false).await?;
            live.retain(|number| all.contains(number));
            let (config, unknown) = config_of(self.read(format!("/config/{segment}")).await?);
            Ok((name, Subject { all, live, config }, unknown))
        })
    }

    /// Stops after `bytes_max`, or at a failure. A version that is gone meanwhile is left out.
    pub(super) async fn versions(&self, places: Vec<Place>, bytes_max: usize) -> Fetched {
        let mut versions = Vec::new();
        let is_complete = self.fetch_into(&mut versions, places, bytes_max).await;
        Fetched {
            versions,
            is_complete,
        }
    }

    async fn fetch_into(
        &self,
        fetched: &mut Vec<(Place, Arc<Given>)>,
        places: Vec<Place>,
        bytes_max: usize,
    ) -> Result<bool, String> {
        let mut answers = stream::iter(places)
            .map(|place| self.version(place))
            .buffered(ASKED_AT_ONCE);
        let mut bytes = 0;
        while let Some((place, body)) = answers.next().await {
            if bytes > bytes_max {
                return Ok(false);
            }
            let Some(body) = body? else { continue };
            bytes += body.len();
            let mut given: Given = parse(&body)?;
            given.version = Some(place.1);
            fetched.push((place, Arc::new(given)));
        }
        Ok(true)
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
