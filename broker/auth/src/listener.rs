//! Each listener with its certificates, its mechanisms and its token provider.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use api::identity::Role;
use api::secret::Secret;
use broker_config::listener::{Protocol, QueueProtocol};
use broker_net::tls::{Tls, Unusable};
use broker_net::{Certificate, Proxies, Transport, http};
use machine::metadata::image::Listener as Kind;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use super::jwks::Provider;
use super::principal::Rules;
use super::sasl::Mechanism;
use super::settings::{AdminPlaintext, Settings};

#[derive(Debug)]
pub struct Listener {
    pub name: Arc<str>,
    /// Decides the rules of security. MQTT and STOMP have those of [`Kind::Amqp`].
    pub kind: Kind,
    pub queue_protocol: QueueProtocol,
    pub is_websocket: bool,
    pub protocol: Protocol,
    /// The first of its kind: its address is the one in the broker's registration.
    pub is_first: bool,
    pub transport: Transport,
    /// The SASL mechanisms. Empty unless this is a Kafka listener with SASL.
    pub mechanisms: Vec<Mechanism>,
    reauth_after: Vec<(Mechanism, Duration)>,
    pub checks_acls: bool,
    pub routes_by_sni: bool,
    pub proxies: Proxies,
    pub(crate) rules: Rules,
    pub(crate) jaas_users: Vec<(String, Secret)>,
    pub(crate) provider: Option<Arc<Provider>>,
}

/// A listening socket and its listener. A host name may give one listener several sockets.
pub type Bound = (TcpListener, Arc<Listener>);

/// Where a client comes from.
#[derive(Clone, Debug)]
pub struct Origin {
    pub listener: Arc<Listener>,
    pub address: SocketAddr,
}

/// All listeners of a broker. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Listeners {
    all: Arc<[Arc<Listener>]>,
    cluster_id: Arc<str>,
}

impl Listener {
    /// Whether its AMQP and HTTP clients are served only while the broker would hear of a revocation.
    pub fn needs_lease(&self) -> bool {
        self.checks_acls || self.protocol != Protocol::Plaintext
    }

    /// `connections.max.reauth.ms`.
    pub fn reauth_after(&self, mechanism: Mechanism) -> Option<Duration> {
        Some(
            self.reauth_after
                .iter()
                .find(|(limited, _)| *limited == mechanism)?
                .1,
        )
    }

    /// Without TLS, SASL or ACLs.
    pub fn plain(kind: Kind) -> Arc<Self> {
        Self::in_process(kind, false)
    }

    /// As [`Self::plain`], for one of the protocols that reach queues.
    pub fn plain_for(queue_protocol: QueueProtocol, is_websocket: bool) -> Arc<Self> {
        Arc::new(Self {
            name: format!("{queue_protocol:?}").to_uppercase().into(),
            queue_protocol,
            is_websocket,
            is_first: queue_protocol == QueueProtocol::Amqp,
            ..Self::unprotected(Kind::Amqp, false)
        })
    }

    /// For a client inside the broker, which needs neither TLS nor SASL.
    pub fn in_process(kind: Kind, checks_acls: bool) -> Arc<Self> {
        Arc::new(Self::unprotected(kind, checks_acls))
    }

    fn unprotected(kind: Kind, checks_acls: bool) -> Self {
        Self {
            name: format!("{kind:?}").to_uppercase().into(),
            kind,
            queue_protocol: QueueProtocol::Amqp,
            is_websocket: false,
            protocol: Protocol::Plaintext,
            is_first: true,
            transport: Transport::Plain,
            mechanisms: Vec::new(),
            reauth_after: Vec::new(),
            checks_acls,
            routes_by_sni: false,
            proxies: Proxies::default(),
            rules: Rules::default(),
            jaas_users: Vec::new(),
            provider: None,
        }
    }
}

impl Listeners {
    /// Reads the certificates, and keeps them and the providers' keys current until `stop`. Must be called inside a runtime.
    ///
    /// # Errors
    /// The name of a listener whose certificates cannot be used, and the reason.
    pub fn start(
        settings: &Settings,
        cluster_id: &str,
        stop: &CancellationToken,
    ) -> Result<Self, (String, Box<Unusable>)> {
        let mut all = Vec::new();
        let mut providers: Vec<Arc<Provider>> = Vec::new();
        for own in settings.listeners.iter().cloned() {
            let (name, kind) = (own.endpoint.name, own.endpoint.listener);
            let tls = own
                .tls
                .map(|tls| Tls::load(&name, tls))
                .transpose()
                .map_err(|error| (name.clone(), Box::new(error)))?;
            let provider = own.oauth.map(|oauth| {
                providers
                    .iter()
                    .find(|known| known.settings == oauth)
                    .cloned()
                    .unwrap_or_else(|| providers.push_mut(Arc::new(Provider::new(oauth))).clone())
            });
            all.push(Arc::new(Listener {
                name: name.into(),
                kind,
                queue_protocol: own.endpoint.queue_protocol,
                is_websocket: own.endpoint.is_websocket,
                protocol: own.endpoint.protocol,
                is_first: own.is_first,
                transport: match tls {
                    None => Transport::Plain,
                    Some(tls)
                        if kind == Kind::Admin
                            && settings.admin_plaintext != AdminPlaintext::Refuse =>
                    {
                        Transport::Either(tls)
                    }
                    Some(tls) => Transport::Tls(tls),
                },
                mechanisms: own.mechanisms,
                reauth_after: own.reauth_after,
                checks_acls: own.checks_acls,
                routes_by_sni: own.routes_by_sni,
                proxies: own.proxies,
                rules: own.rules,
                jaas_users: own.jaas_users,
                provider,
            }));
        }
        let listeners = Self {
            all: all.into(),
            cluster_id: cluster_id.into(),
        };
        for (_, tls) in listeners.with_tls() {
            tokio::spawn(tls.clone().follow(stop.clone()));
        }
        for provider in providers {
            let stop = stop.clone();
            tokio::spawn(async move { stop.run_until_cancelled(provider.follow()).await });
        }
        Ok(listeners)
    }

    pub fn named(&self, name: &str) -> Option<&Arc<Listener>> {
        self.all.iter().find(|listener| *listener.name == *name)
    }

    /// Each group with each of its scopes, by `millrace.oauthbearer.group.scopes` of the listeners that serve queues.
    pub fn group_scopes(&self) -> impl Iterator<Item = &(String, String)> {
        let all = self.all.iter();
        all.filter(|listener| matches!(listener.kind, Kind::Amqp | Kind::Management))
            .filter_map(|listener| listener.provider.as_deref())
            .flat_map(|provider| &provider.settings.grants.group_scopes)
    }

    pub fn with_tls(&self) -> impl Iterator<Item = (&str, &Tls)> {
        self.all
            .iter()
            .filter_map(|listener| Some((&*listener.name, listener.transport.tls()?)))
    }

    pub fn peer_tls(&self) -> Option<&Tls> {
        self.all
            .iter()
            .find(|listener| listener.kind == Kind::Peer)?
            .transport
            .tls()
    }

    /// The role of a broker's or the operator's certificate. Only the peer listener's CAs may grant one: the CA of
    /// ordinary clients may belong to another team.
    pub fn role_of(&self, client: &http::Client) -> Option<Role> {
        let certificate = Certificate::parse(client.chain.first()?)?;
        let mut roles = [Role::Operator, Role::Broker].into_iter();
        let role = roles.find(|role| certificate.has_uri(&role.uri(&self.cluster_id)))?;
        self.peer_tls()?.trusts(&client.chain).then_some(role)
    }
}
