//! Typed client of the admin HTTP API.
//!
//! Holds the addresses of several brokers, speaks to one, and goes to the next when that one does
//! not answer. Retries nothing else: the caller knows whether its request may be sent twice (every
//! request of this API may, except `produce`).

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use reqwest::{Method, Url};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::admin::{
    Binding, Browse, Browsed, CHANGES_TIMEOUT_MS_MAX, Changes, Cluster, ConfigChanges, Configs,
    Drain, ErrorBody, ErrorCode, Exchange, ExchangeSpec, Group, GroupSummary, Parked, Permit,
    PermitRelease, PermitRequest, Put, Queue, QueueOverrides, QueueSpec, Replay, Replayed, Resolve,
    Resolved, Rewind, Salvaged, Topic, TopicSpec, Verdict,
};
use crate::http::{self, InvalidTls, Trust};

mod access;
mod backup;
mod cluster;
mod contract;
mod details;
mod failure;
mod figures;
mod kafka;
mod link;
mod message;
mod mqtt;
mod owner;
mod rebalance;
mod recovery;
mod restore;
mod security;
mod shard;
#[cfg(test)]
mod tests;
mod unknown;

pub use access::{Access, Login};
pub use unknown::{NO_SUCH_PATH, Unknown};

/// Time for one request other than the long poll, connecting included.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// A day, for a replay that is told to take its time.
const REPLAY_TIMEOUT: Duration = Duration::from_secs(86_400);
/// A salvage reads the whole log of a queue several times.
const SALVAGE_TIMEOUT: Duration = Duration::from_secs(3_600);
/// For each other broker, after one has said that it is cut off. The others are likely to be down.
const SECOND_OPINION_TIMEOUT: Duration = Duration::from_secs(1);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// A long poll may take this much longer than it was told to.
const POLL_GRACE: Duration = Duration::from_secs(5);

/// Cheap to clone; clones share the connection pool and the preferred broker.
#[derive(Clone, Debug)]
pub struct Admin {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    http: reqwest::Client,
    login: Option<Login>,
    brokers: Vec<Url>,
    /// Index into `brokers` of the one that answered last.
    preferred: AtomicUsize,
}

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("'{0}' is not an http address")]
    Address(String),
    #[error(transparent)]
    Tls(#[from] InvalidTls),
    #[error("no admin address given")]
    NoAddress,
    /// None of the brokers answered; the cause is the last one's.
    #[error("no broker answers at {tried}")]
    Unreachable {
        tried: String,
        #[source]
        source: reqwest::Error,
    },
    #[error("{body}")]
    Refused { status: u16, body: ErrorBody },
    #[error("{url} gave an answer that is not understood")]
    Malformed {
        url: String,
        #[source]
        source: reqwest::Error,
    },
}

impl Error {
    /// The broker said that there is no such object.
    #[must_use]
    pub fn is_not_found(&self) -> bool {
        self.code() == Some(ErrorCode::NotFound)
    }

    /// Sending the same again later can succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Unreachable { .. }) || self.code() == Some(ErrorCode::Unavailable)
    }

    #[must_use]
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            Self::Refused { body, .. } => Some(body.code),
            _ => None,
        }
    }
}

impl Admin {
    /// A client of the brokers at `addresses` (`http://host:port` or `host:port`). Connects to
    /// nothing yet.
    ///
    /// # Errors
    /// An address that cannot be parsed, or none at all.
    pub fn new<A: AsRef<str>>(addresses: impl IntoIterator<Item = A>) -> Result<Self, Error> {
        Self::with_access(addresses, Access::default())
    }

    /// As [`Self::new`]. If `access` has TLS settings, an address without a scheme means `https://`. Without CAs in `access`,
    /// the public CAs verify the broker.
    ///
    /// # Errors
    /// Also PEM text that cannot be used.
    pub fn with_access<A: AsRef<str>>(
        addresses: impl IntoIterator<Item = A>,
        mut access: Access,
    ) -> Result<Self, Error> {
        let scheme = if access.tls == http::Tls::default() {
            "http"
        } else {
            "https"
        };
        let brokers: Vec<Url> = addresses
            .into_iter()
            .map(|a| parse_address(a.as_ref(), scheme))
            .collect::<Result<_, _>>()?;
        if brokers.is_empty() {
            return Err(Error::NoAddress);
        }
        if access.tls.trust == Trust::None && brokers.iter().any(|url| url.scheme() == "https") {
            access.tls.trust = Trust::Public;
        }
        let http = http::builder(&access.tls)?
            .connect_timeout(CONNECT_TIMEOUT)
            .no_proxy()
            .build()
            .map_err(|source| Error::Unreachable {
                tried: "this machine".to_owned(),
                source,
            })?;
        Ok(Self {
            inner: Arc::new(Inner {
                http,
                login: access.login,
                brokers,
                preferred: AtomicUsize::new(0),
            }),
        })
    }

    /// True when some broker answers `/readyz` with 200.
    ///
    /// # Errors
    /// No broker answers at all.
    pub async fn ready(&self) -> Result<bool, Error> {
        let (_, response) = self
            .send(Method::GET, &["readyz"], &[], &(), REQUEST_TIMEOUT)
            .await?;
        Ok(response.status().is_success())
    }

    /// The metrics page of one broker.
    ///
    /// # Errors
    /// See [`Error`]; so for every method below.
    pub async fn metrics(&self) -> Result<String, Error> {
        let (url, response) = self
            .send(Method::GET, &["metrics"], &[], &(), REQUEST_TIMEOUT)
            .await?;
        response.text().await.map_err(|source| Error::Malformed {
            url: url.to_string(),
            source,
        })
    }

    /// Prefers a broker that is not cut off, also for the following requests.
    pub async fn cluster(&self) -> Result<Cluster, Error> {
        let (path, inner) = (["v1", "cluster"], &*self.inner);
        let mut cluster: Cluster = self.get(&path).await?;
        let first = cluster.answered_by;
        for _ in 1..inner.brokers.len() {
            if cluster.cut_off.is_none() {
                break;
            }
            inner.preferred.fetch_add(1, Ordering::Relaxed);
            let sent = self.send(Method::GET, &path, &[], &(), SECOND_OPINION_TIMEOUT);
            let Ok((url, response)) = sent.await else {
                break;
            };
            cluster = decode(&url, response).await.unwrap_or(cluster);
            if cluster.answered_by == first {
                break;
            }
        }
        Ok(cluster)
    }

    pub async fn configs(&self) -> Result<Configs, Error> {
        self.get(&["v1", "configs"]).await
    }

    pub async fn alter_configs(&self, changes: &ConfigChanges) -> Result<Configs, Error> {
        self.json(Method::PATCH, &["v1", "configs"], &[], changes)
            .await
    }

    // === topics ===

    pub async fn topics(&self) -> Result<Vec<Topic>, Error> {
        self.get(&["v1", "topics"]).await
    }

    pub async fn topic(&self, name: &str) -> Result<Topic, Error> {
        self.get(&["v1", "topics", name]).await
    }

    pub async fn put_topic(&self, name: &str, spec: &TopicSpec) -> Result<Put<Topic>, Error> {
        self.json(Method::PUT, &["v1", "topics", name], &[], spec)
            .await
    }

    /// As [`Self::put_topic`], with all that the topic is to be: a provisional topic loses the settings that its
    /// stream gave it.
    pub async fn declare_topic(&self, name: &str, spec: &TopicSpec) -> Result<Put<Topic>, Error> {
        let query = [("take_over", "true".to_owned())];
        self.json(Method::PUT, &["v1", "topics", name], &query, spec)
            .await
    }

    pub async fn delete_topic(&self, name: &str) -> Result<(), Error> {
        self.empty(Method::DELETE, &["v1", "topics", name], &[], &())
            .await
    }

    /// Refused (`in_use`) if a group with members reads the topic and `if_unused` is set, or if the topic has
    /// records and `if_empty` is set. Brokers of level 8 answer `not_found` and delete nothing.
    pub async fn delete_topic_if(
        &self,
        name: &str,
        if_unused: bool,
        if_empty: bool,
    ) -> Result<(), Error> {
        let query = [
            ("if_unused", if_unused.to_string()),
            ("if_empty", if_empty.to_string()),
        ];
        self.empty(Method::POST, &["v1", "topics", name, "delete"], &query, &())
            .await
    }

    // === queues, exchanges, bindings ===

    pub async fn vhosts(&self) -> Result<Vec<String>, Error> {
        self.get(&["v1", "vhosts"]).await
    }

    pub async fn put_vhost(&self, vhost: &str) -> Result<(), Error> {
        self.empty(Method::PUT, &["v1", "vhosts", vhost], &[], &())
            .await
    }

    pub async fn queues(&self, vhost: &str) -> Result<Vec<Queue>, Error> {
        self.get(&["v1", "vhosts", vhost, "queues"]).await
    }

    pub async fn queue(&self, vhost: &str, name: &str) -> Result<Queue, Error> {
        self.get(&["v1", "vhosts", vhost, "queues", name]).await
    }

    pub async fn put_queue(
        &self,
        vhost: &str,
        name: &str,
        spec: &QueueSpec,
    ) -> Result<Put<Queue>, Error> {
        let path = ["v1", "vhosts", vhost, "queues", name];
        self.json(Method::PUT, &path, &[], spec).await
    }

    /// Feeds the queue from another place of its topic on, or of what it retains; see [`Rewind`].
    pub async fn rewind_queue(
        &self,
        vhost: &str,
        name: &str,
        rewind: &Rewind,
    ) -> Result<(), Error> {
        let path = ["v1", "vhosts", vhost, "queues", name, "rewind"];
        self.empty(Method::POST, &path, &[], rewind).await
    }

    /// Shows messages of a queue without delivering them.
    pub async fn browse_queue(
        &self,
        vhost: &str,
        name: &str,
        browse: &Browse,
    ) -> Result<Vec<Browsed>, Error> {
        let path = ["v1", "vhosts", vhost, "queues", name, "browse"];
        self.json(Method::POST, &path, &[], browse).await
    }

    pub async fn override_queue(
        &self,
        vhost: &str,
        name: &str,
        overrides: &QueueOverrides,
    ) -> Result<Queue, Error> {
        let path = ["v1", "vhosts", vhost, "queues", name, "overrides"];
        self.json(Method::PUT, &path, &[], overrides).await
    }

    pub async fn delete_queue(
        &self,
        vhost: &str,
        name: &str,
        if_unused: bool,
        if_empty: bool,
    ) -> Result<(), Error> {
        let path = ["v1", "vhosts", vhost, "queues", name];
        let query = [
            ("if_unused", if_unused.to_string()),
            ("if_empty", if_empty.to_string()),
        ];
        self.empty(Method::DELETE, &path, &query, &()).await
    }

    /// Sends dead letters back to their queues. Takes as long as that does.
    pub async fn replay(
        &self,
        vhost: &str,
        queue: &str,
        replay: &Replay,
    ) -> Result<Replayed, Error> {
        let path = ["v1", "vhosts", vhost, "queues", queue, "replay"];
        let sent = self.send(Method::POST, &path, &[], replay, REPLAY_TIMEOUT);
        let (url, response) = sent.await?;
        decode(&url, response).await
    }

    /// Begins to convert a classic queue into a quorum queue, or cancels that.
    pub async fn convert_queue(
        &self,
        vhost: &str,
        name: &str,
        is_wanted: bool,
    ) -> Result<Queue, Error> {
        let path = ["v1", "vhosts", vhost, "queues", name, "conversion"];
        let method = if is_wanted {
            Method::PUT
        } else {
            Method::DELETE
        };
        self.json(method, &path, &[], &()).await
    }

    /// Puts a classic queue with a damaged log back into service, without the messages that cannot be read.
    pub async fn salvage_queue(&self, vhost: &str, queue: &str) -> Result<Salvaged, Error> {
        let path = ["v1", "vhosts", vhost, "queues", queue, "salvage"];
        let sent = self.send(Method::POST, &path, &[], &(), SALVAGE_TIMEOUT);
        let (url, response) = sent.await?;
        decode(&url, response).await
    }

    /// What a queue holds because messages of the same keys failed.
    pub async fn parked(&self, vhost: &str, queue: &str) -> Result<Parked, Error> {
        self.get(&["v1", "vhosts", vhost, "queues", queue, "parked"])
            .await
    }

    /// Decides about that.
    pub async fn resolve_parked(
        &self,
        vhost: &str,
        queue: &str,
        resolve: &Resolve,
    ) -> Result<Resolved, Error> {
        let path = ["v1", "vhosts", vhost, "queues", queue, "parked"];
        self.json(Method::POST, &path, &[], resolve).await
    }

    pub async fn exchanges(&self, vhost: &str) -> Result<Vec<Exchange>, Error> {
        self.get(&["v1", "vhosts", vhost, "exchanges"]).await
    }

    pub async fn exchange(&self, vhost: &str, name: &str) -> Result<Exchange, Error> {
        self.get(&["v1", "vhosts", vhost, "exchanges", name]).await
    }

    pub async fn put_exchange(
        &self,
        vhost: &str,
        name: &str,
        spec: &ExchangeSpec,
    ) -> Result<Put<Exchange>, Error> {
        let path = ["v1", "vhosts", vhost, "exchanges", name];
        self.json(Method::PUT, &path, &[], spec).await
    }

    pub async fn delete_exchange(
        &self,
        vhost: &str,
        name: &str,
        if_unused: bool,
    ) -> Result<(), Error> {
        let path = ["v1", "vhosts", vhost, "exchanges", name];
        let query = [("if_unused", if_unused.to_string())];
        self.empty(Method::DELETE, &path, &query, &()).await
    }

    /// Refused (`in_use`) if the exchange has a binding that is not among `allowed`. Brokers up to release 0.3.0
    /// answer `not_found` and delete nothing.
    pub async fn delete_unused_exchange(
        &self,
        vhost: &str,
        name: &str,
        allowed: &[Binding],
    ) -> Result<(), Error> {
        let path = ["v1", "vhosts", vhost, "exchanges", name, "delete"];
        self.empty(Method::POST, &path, &[], &allowed).await
    }

    pub async fn bind(&self, vhost: &str, exchange: &str, binding: &Binding) -> Result<(), Error> {
        let path = ["v1", "vhosts", vhost, "exchanges", exchange, "bindings"];
        self.empty(Method::POST, &path, &[], binding).await
    }

    pub async fn unbind(
        &self,
        vhost: &str,
        exchange: &str,
        binding: &Binding,
    ) -> Result<(), Error> {
        let path = ["v1", "vhosts", vhost, "exchanges", exchange, "bindings"];
        self.empty(Method::DELETE, &path, &[], binding).await
    }

    // === groups ===

    pub async fn groups(&self) -> Result<Vec<GroupSummary>, Error> {
        self.get(&["v1", "groups"]).await
    }

    /// As [`Self::groups`], but fails while a coordinator is unavailable. Release 0.2.0 leaves its groups out.
    pub async fn every_group(&self) -> Result<Vec<GroupSummary>, Error> {
        let query = [("complete", "true".to_owned())];
        self.json(Method::GET, &["v1", "groups"], &query, &()).await
    }

    pub async fn group(&self, id: &str) -> Result<Group, Error> {
        self.get(&["v1", "groups", id]).await
    }

    /// Refused while the group has members.
    pub async fn delete_group(&self, id: &str) -> Result<(), Error> {
        self.empty(Method::DELETE, &["v1", "groups", id], &[], &())
            .await
    }

    pub async fn group_settings(&self, id: &str) -> Result<crate::admin::GroupSettings, Error> {
        self.get(&["v1", "groups", id, "settings"]).await
    }

    pub async fn change_group_settings(
        &self,
        id: &str,
        change: &crate::admin::GroupSettings,
    ) -> Result<crate::admin::GroupSettings, Error> {
        self.json(
            Method::PATCH,
            &["v1", "groups", id, "settings"],
            &[],
            change,
        )
        .await
    }

    pub async fn reset_group(
        &self,
        id: &str,
        reset: &crate::admin::GroupReset,
    ) -> Result<crate::admin::ResetPlan, Error> {
        self.json(Method::POST, &["v1", "groups", id, "reset"], &[], reset)
            .await
    }

    // === restarts ===

    pub async fn verdict(&self, broker: i32) -> Result<Verdict, Error> {
        self.get(&["v1", "brokers", &broker.to_string(), "verdict"])
            .await
    }

    /// Moves leaderships away from a broker; repeat until none is left that can move.
    pub async fn drain(&self, broker: i32) -> Result<Drain, Error> {
        let id = broker.to_string();
        self.json(Method::POST, &["v1", "brokers", &id, "drain"], &[], &())
            .await
    }

    pub async fn restart_permit(&self) -> Result<Option<Permit>, Error> {
        self.get(&["v1", "restart-permit"]).await
    }

    pub async fn acquire_restart_permit(&self, request: &PermitRequest) -> Result<Permit, Error> {
        self.json(Method::POST, &["v1", "restart-permit"], &[], request)
            .await
    }

    pub async fn release_restart_permit(&self, token: &str) -> Result<(), Error> {
        let release = PermitRelease {
            token: token.to_owned(),
        };
        self.empty(Method::DELETE, &["v1", "restart-permit"], &[], &release)
            .await
    }

    /// Returns once the metadata index has passed `since`, or after `timeout`, which is cut to
    /// [`CHANGES_TIMEOUT_MS_MAX`].
    pub async fn changes(&self, since: u64, timeout: Duration) -> Result<Changes, Error> {
        let timeout = timeout.min(Duration::from_millis(CHANGES_TIMEOUT_MS_MAX));
        let query = [
            ("since", since.to_string()),
            ("timeout_ms", timeout.as_millis().to_string()),
        ];
        let path = ["v1", "changes"];
        let (url, response) = self
            .send(Method::GET, &path, &query, &(), timeout + POLL_GRACE)
            .await?;
        decode(&url, response).await
    }

    // === transport ===

    async fn get<T: DeserializeOwned>(&self, path: &[&str]) -> Result<T, Error> {
        self.json(Method::GET, path, &[], &()).await
    }

    async fn json<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &[&str],
        query: &[(&str, String)],
        body: &impl Serialize,
    ) -> Result<T, Error> {
        let (url, response) = self
            .send(method, path, query, body, REQUEST_TIMEOUT)
            .await?;
        decode(&url, response).await
    }

    async fn empty(
        &self,
        method: Method,
        path: &[&str],
        query: &[(&str, String)],
        body: &impl Serialize,
    ) -> Result<(), Error> {
        let (_, response) = self
            .send(method, path, query, body, REQUEST_TIMEOUT)
            .await?;
        checked(response).await.map(drop)
    }

    /// Sends to the preferred broker, then to the others in turn while the failure is one of
    /// reaching them.
    async fn send(
        &self,
        method: Method,
        path: &[&str],
        query: &[(&str, String)],
        body: &impl Serialize,
        timeout: Duration,
    ) -> Result<(Url, reqwest::Response), Error> {
        // A URL drops such a segment, and would then name another object.
        if let Some(name) = path.iter().find(|segment| matches!(**segment, "." | "..")) {
            let body = ErrorBody {
                code: ErrorCode::Invalid,
                message: format!(
                    "the admin API cannot address the name '{name}'; use another name"
                ),
                field: Some("name".to_owned()),
            };
            return Err(Error::Refused { status: 400, body });
        }
        let inner = &*self.inner;
        let first = inner.preferred.load(Ordering::Relaxed);
        let (mut last, mut starting) = (None, None);
        for turn in 0..inner.brokers.len() {
            let n = (first + turn) % inner.brokers.len();
            let Some(broker) = inner.brokers.get(n) else {
                continue;
            };
            let url = join(broker, path);
            let mut request = inner
                .http
                .request(method.clone(), url.clone())
                .query(query)
                .timeout(timeout);
            if let Some(login) = &inner.login {
                request = login.add_to(request);
            }
            if method != Method::GET {
                request = request.json(body);
            }
            match request.send().await {
                Ok(response) if is_starting(&response) => starting = Some((url, response)),
                Ok(response) => {
                    inner.preferred.store(n, Ordering::Relaxed);
                    return Ok((url, response));
                }
                Err(source) => last = Some(source),
            }
        }
        if let Some(answer) = starting {
            return Ok(answer);
        }
        let tried = inner
            .brokers
            .iter()
            .map(|u| u.authority().to_owned())
            .collect::<Vec<_>>()
            .join(", ");
        match last {
            Some(source) => Err(Error::Unreachable { tried, source }),
            None => Err(Error::NoAddress),
        }
    }
}

/// A broker that serves the API answers in JSON.
fn is_starting(response: &reqwest::Response) -> bool {
    let kind = response.headers().get(reqwest::header::CONTENT_TYPE);
    response.status() == reqwest::StatusCode::SERVICE_UNAVAILABLE
        && kind.is_none_or(|kind| kind != "application/json")
}

async fn decode<T: DeserializeOwned>(url: &Url, response: reqwest::Response) -> Result<T, Error> {
    checked(response)
        .await?
        .json()
        .await
        .map_err(|source| Error::Malformed {
            url: url.to_string(),
            source,
        })
}

async fn checked(response: reqwest::Response) -> Result<reqwest::Response, Error> {
    let status = response.status();
    if status.is_success() {
        return Ok(response);
    }
    let text = response.text().await.unwrap_or_default();
    let body = serde_json::from_str(&text).unwrap_or_else(|_| ErrorBody {
        code: ErrorCode::Unknown,
        message: format!("status {status}: {}", text.trim_end()),
        field: None,
    });
    Err(Error::Refused {
        status: status.as_u16(),
        body,
    })
}

fn parse_address(address: &str, scheme: &str) -> Result<Url, Error> {
    let with_scheme = if address.contains("://") {
        address.to_owned()
    } else {
        format!("{scheme}://{address}")
    };
    match Url::parse(&with_scheme) {
        Ok(url) if matches!(url.scheme(), "http" | "https") && url.has_host() => Ok(url),
        _ => Err(Error::Address(address.to_owned())),
    }
}

/// Segments are percent-encoded, so the vhost `/` travels as `%2F`.
fn join(broker: &Url, path: &[&str]) -> Url {
    const ENCODED: &percent_encoding::AsciiSet = &percent_encoding::NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'.')
        .remove(b'_');
    // `Url` would drop a tab or a line break, and resolve a segment of dots.
    let segments: Vec<String> = path
        .iter()
        .filter(|segment| !matches!(**segment, "." | ".."))
        .map(|segment| percent_encoding::utf8_percent_encode(segment, ENCODED).to_string())
        .collect();
    let mut url = broker.clone();
    url.set_path(&segments.join("/"));
    url
}
