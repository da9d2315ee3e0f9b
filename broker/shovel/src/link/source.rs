//! The addresses and the login of one RabbitMQ, and the questions to its management API.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::admin::{LinkCredentials, LinkFinding, RabbitSource};
use api::secret::Secret;
use broker_link::Reason;
use broker_outbound::{ClientTls, HttpRequest, HttpResponse, Url};
use bytes::Bytes;
use parking_lot::Mutex;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::finding::{blocker, printable, unavailable};
use super::survey::Listed;
use super::{Definitions, Parts};
use crate::client::{Connection, Dialer, Error, Network, Target, Uri};

const SECRET_KEYS: [&str; 5] = ["username", "password", "ca.crt", "tls.crt", "tls.key"];

const DEFINITIONS_BYTES_MAX: usize = 32 << 20;
const LISTING_BYTES_MAX: usize = 16 << 20;
const NAME_BYTES_MAX: usize = 64 << 10;

const QUEUES: &str = "queues?disable_stats=true&columns=vhost,name,type,exclusive,auto_delete";
/// These totals need no metrics collector, and those of classic queues are current. The answer can lack queues.
const TOTALS: &str = "queues?disable_stats=true&enable_queue_totals=true&columns=vhost,name,messages,messages_unacknowledged";

pub(super) struct Source {
    network: Network,
    definitions: Arc<dyn Definitions>,
    link: String,
    management: String,
    /// With the login, and without a virtual host.
    uri: Uri,
    login: (String, Secret),
    tls: Option<ClientTls>,
    /// By virtual host. They carry questions, and no pump.
    asking: Mutex<BTreeMap<Arc<str>, Dialer>>,
}

pub(super) struct Identity {
    /// RabbitMQ's internal cluster id, or the cluster's name if it tells none.
    pub(super) id: Arc<str>,
    pub(super) name: String,
}

#[derive(Deserialize)]
struct Name {
    #[serde(default)]
    name: String,
    #[serde(default)]
    value: String,
}

pub(super) fn validate(
    spec: &RabbitSource,
    credentials: Option<&LinkCredentials>,
) -> Result<(), String> {
    amqp_uri(spec)?;
    let url = Url::parse(&spec.management).ok();
    let is_plain = |url: &Url| url.query().is_none() && url.fragment().is_none();
    if !url.is_some_and(|url| matches!(url.scheme(), "http" | "https") && is_plain(&url)) {
        return Err(
            "rabbitmq.management must be an http:// or https:// URL without a query, such as https://old.example.com:15671"
                .to_owned(),
        );
    }
    if spec.vhosts.iter().any(String::is_empty) {
        return Err("rabbitmq.vhosts has an empty pattern; remove it".to_owned());
    }
    credentials.map_or(Ok(()), |given| login(spec, given).map(drop))
}

fn amqp_uri(spec: &RabbitSource) -> Result<Uri, String> {
    let uri = Uri::parse(&spec.url);
    let uri = uri.map_err(|why| format!("rabbitmq.url is not a valid URI: {why}"))?;
    match (&uri.host, &uri.vhost) {
        (None, _) => Err("rabbitmq.url needs a host, as in amqps://old.example.com".to_owned()),
        (_, Some(_)) => {
            Err("rabbitmq.url names a virtual host; put it into rabbitmq.vhosts".into())
        }
        _ => Ok(uri),
    }
}

/// Without a `username` the link logs in as `guest`.
fn login(
    spec: &RabbitSource,
    credentials: &LinkCredentials,
) -> Result<((String, Secret), Option<ClientTls>), String> {
    if let Some(key) = (credentials.keys()).find(|key| !SECRET_KEYS.contains(&key.as_str())) {
        let (key, known) = (printable(key), SECRET_KEYS.join(", "));
        return Err(format!(
            "the Secret has the key '{key}'; a link from RabbitMQ takes only {known}"
        ));
    }
    let get = |key: &str| credentials.get(key).map(Secret::expose);
    let both = |first: &str, second: &str| match (get(first), get(second)) {
        (Some(first), Some(second)) => Ok(Some((first, second))),
        (None, None) => Ok(None),
        _ => Err(format!("the Secret needs both {first} and {second}")),
    };
    let (user, password) = both("username", "password")?.unwrap_or(("guest", "guest"));
    let identity = both("tls.crt", "tls.key")?;
    let is_secure = |url: &str| {
        url.to_ascii_lowercase()
            .split("://")
            .next()
            .is_some_and(|of| of.ends_with('s'))
    };
    let has_tls = is_secure(&spec.url) || is_secure(&spec.management);
    if !has_tls && (identity.is_some() || get("ca.crt").is_some()) {
        return Err(
            "the Secret has a certificate, and neither address has TLS; use amqps:// and https://"
                .to_owned(),
        );
    }
    let tls = has_tls.then(|| ClientTls::new(get("ca.crt"), identity));
    let tls = tls.transpose().map_err(|error| error.to_string())?;
    Ok(((user.to_owned(), Secret::new(password)), tls))
}

impl Source {
    pub(super) fn new(
        parts: &Parts,
        link: &str,
        spec: &RabbitSource,
        credentials: &LinkCredentials,
    ) -> Result<Self, LinkFinding> {
        let invalid = |why: String| blocker(Reason::Invalid, "link", why);
        let (login, tls) = login(spec, credentials).map_err(invalid)?;
        let uri = Uri {
            user: Some(login.0.clone()),
            password: Some(login.1.clone()),
            ..amqp_uri(spec).map_err(invalid)?
        };
        Ok(Self {
            network: parts.network.clone(),
            definitions: Arc::clone(&parts.definitions),
            link: link.to_owned(),
            management: spec.management.trim_end_matches('/').to_owned(),
            uri,
            login,
            tls,
            asking: Mutex::default(),
        })
    }

    pub(super) fn user(&self) -> &str {
        &self.login.0
    }

    /// Each dialer has a connection of its own.
    pub(super) fn dialer(&self, vhost: &str) -> Dialer {
        let target = Target {
            uri: Uri {
                vhost: Some(vhost.to_owned()),
                ..self.uri.clone()
            },
            tls: self.tls.clone().map(Arc::new),
            author: None,
        };
        let name = format!("Millrace link {}", self.link);
        Dialer::new(self.network.clone(), vec![target], name)
    }

    /// A connection for questions. It stays open for as long as the source, or until [`Self::hang_up`].
    pub(super) async fn connection(&self, vhost: &Arc<str>) -> Result<Connection, Error> {
        let dialer = {
            let mut asking = self.asking.lock();
            let entry = asking.entry(Arc::clone(vhost));
            entry.or_insert_with(|| self.dialer(vhost)).clone()
        };
        dialer.connection().await
    }

    pub(super) fn hang_up(&self) {
        self.asking.lock().clear();
    }

    pub(super) async fn identity(&self) -> Result<Identity, LinkFinding> {
        let Name { name, .. } = decoded(&self.get("cluster-name", NAME_BYTES_MAX).await?)?;
        let path = "global-parameters/internal_cluster_id";
        let id = match self.request(path, NAME_BYTES_MAX).await? {
            HttpResponse { status: 404, .. } => name.clone(),
            response => decoded::<Name>(&accepted(path, response)?)?.value,
        };
        if id.is_empty() {
            return Err(unavailable(NOT_RABBIT));
        }
        let id = printable(&id).into();
        Ok(Identity { id, name })
    }

    pub(super) async fn definitions(&self) -> Result<Value, LinkFinding> {
        let json = self.get("definitions", DEFINITIONS_BYTES_MAX).await?;
        let definitions = Arc::clone(&self.definitions);
        let parsed = tokio::task::spawn_blocking(move || definitions.parse(&json)).await;
        let unreadable = |why| unavailable(format!("the source's definitions are unusable: {why}"));
        let parsed = parsed.map_err(unavailable)?.map_err(unreadable)?;
        match parsed.get("vhosts") {
            Some(Value::Array(_)) => Ok(parsed),
            _ => Err(unavailable(NOT_RABBIT)),
        }
    }

    /// The queues of all virtual hosts.
    pub(super) async fn queues(&self) -> Result<Vec<Listed>, LinkFinding> {
        let mut queues: Vec<Listed> = decoded(&self.get(QUEUES, LISTING_BYTES_MAX).await?)?;
        let totals: Vec<Listed> = decoded(&self.get(TOTALS, LISTING_BYTES_MAX).await?)?;
        let totals: BTreeMap<_, _> = totals.into_iter().map(|of| (of.key(), of)).collect();
        for queue in &mut queues {
            let total = totals.get(&queue.key());
            queue.messages = total.and_then(|of| of.messages);
            queue.messages_unacknowledged = total.and_then(|of| of.messages_unacknowledged);
        }
        Ok(queues)
    }

    async fn get(&self, path: &str, bytes_max: usize) -> Result<Bytes, LinkFinding> {
        accepted(path, self.request(path, bytes_max).await?)
    }

    async fn request(&self, path: &str, bytes_max: usize) -> Result<HttpResponse, LinkFinding> {
        let request = HttpRequest {
            url: format!("{}/api/{path}", self.management),
            basic: Some(self.login.clone()),
            tls: self.tls.clone(),
            bytes_max,
            ..HttpRequest::default()
        };
        let response = self.network.outbound.http(request).await;
        response.map_err(unavailable)
    }
}

impl Identity {
    pub(super) fn check(&self, pinned: &str) -> Result<(), LinkFinding> {
        if *self.id == *pinned {
            return Ok(());
        }
        let message = format!(
            "the link follows the cluster '{pinned}', and its address now leads to '{}'; correct the address, or run `millrace link resync` to follow that cluster",
            self.id
        );
        Err(blocker(Reason::OtherCluster, "source", message))
    }
}

const NOT_RABBIT: &str =
    "the answer is not one of RabbitMQ's management API; check rabbitmq.management";

fn accepted(path: &str, response: HttpResponse) -> Result<Bytes, LinkFinding> {
    let path = path.split('?').next().unwrap_or(path);
    match response.status {
        200 => Ok(response.body),
        401 | 403 => {
            let message = format!(
                "the management API refuses /api/{path}; check the username and the password, and give the user the tag administrator"
            );
            Err(blocker(Reason::MissingRight, "source", message))
        }
        status => Err(unavailable(format!(
            "the management API answers /api/{path} with the status {status}; check rabbitmq.management"
        ))),
    }
}

/// The parser's error may quote the body, so it is not passed on.
fn decoded<T: DeserializeOwned>(json: &[u8]) -> Result<T, LinkFinding> {
    serde_json::from_slice(json).map_err(|_| unavailable(NOT_RABBIT))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bad_spec_or_secret_is_refused_by_name() {
        let check = |url: &str, management: &str, keys: &[&str]| {
            let spec = RabbitSource {
                url: url.to_owned(),
                management: management.to_owned(),
                ..RabbitSource::default()
            };
            let secret = |key: &&str| ((*key).to_owned(), Secret::new("hunter"));
            validate(&spec, Some(&keys.iter().map(secret).collect()))
        };
        assert_eq!(
            check("amqp://h", "http://h", &["username", "password"]),
            Ok(())
        );
        for (url, management, keys, named) in [
            ("http://h", "http://h", &[][..], "rabbitmq.url"),
            ("amqp://", "http://h", &[], "needs a host"),
            ("amqp://h/v", "http://h", &[], "rabbitmq.vhosts"),
            ("amqp://h", "h:15672", &[], "rabbitmq.management"),
            ("amqp://h", "http://h", &["username"], "password"),
            (
                "amqp://h",
                "http://h",
                &["sasl.mechanism"],
                "sasl.mechanism",
            ),
            ("amqp://h", "http://h", &["ca.crt"], "amqps://"),
        ] {
            let error = check(url, management, keys).unwrap_err();
            assert!(
                error.contains(named) && !error.contains("hunter"),
                "{error}"
            );
        }
    }
}
