//! The listening sockets of a broker, bound before anything else starts, so that a port in use is
//! found while nothing is changed yet.

use broker_auth::{Bound, Listeners};
use broker_config::listener::NamedEndpoint;
use broker_net::{self as net, BindError};
use machine::metadata::image::{Endpoint, Listener};
use tokio::net::TcpListener;

use crate::Config;

/// Bound and not yet accepting, in the order of the configuration.
#[derive(Debug, Default)]
pub struct Sockets(Vec<(NamedEndpoint, Vec<TcpListener>)>);

impl Sockets {
    /// Binds every listener of the configuration.
    ///
    /// # Errors
    /// [`BindError`] names the address and what to do.
    pub async fn bind(config: &Config) -> Result<Self, BindError> {
        let mut sockets = Self::default();
        for endpoint in &config.listeners {
            let bound = net::bind(&endpoint.host, endpoint.port).await?;
            sockets.0.push((endpoint.clone(), bound));
        }
        Ok(sockets)
    }

    /// The port that the listener with this name got.
    fn port(&self, name: &str) -> Option<u16> {
        let (_, bound) = self.0.iter().find(|(endpoint, _)| endpoint.name == name)?;
        Some(bound.first()?.local_addr().ok()?.port())
    }

    /// The sockets of every listener of one kind.
    pub(super) fn take(&mut self, kind: Listener, listeners: &Listeners) -> Vec<Bound> {
        let mut taken = Vec::new();
        for (endpoint, sockets) in self
            .0
            .extract_if(.., |(endpoint, _)| endpoint.listener == kind)
        {
            let listener = listeners.named(&endpoint.name);
            taken.extend(
                sockets
                    .into_iter()
                    .filter_map(|socket| Some((socket, listener?.clone()))),
            );
        }
        taken
    }

    /// What clients are told: the advertised endpoints, with the bound port for port 0 and this
    /// machine's name for an address that stands for all.
    pub(super) fn advertised(&self, config: &Config) -> Vec<NamedEndpoint> {
        let mut advertised = config.advertised.clone();
        for endpoint in &mut advertised {
            if endpoint.port == 0 {
                endpoint.port = self.port(&endpoint.name).unwrap_or(0);
            }
            if matches!(endpoint.host.as_str(), "" | "0.0.0.0" | "::") {
                endpoint.host = rustix::system::uname()
                    .nodename()
                    .to_string_lossy()
                    .into_owned();
            }
        }
        advertised
    }
}

/// A registration has the first endpoint of each kind. No client is sent to the management API or the registry.
pub(super) fn registered(advertised: &[NamedEndpoint]) -> Vec<Endpoint> {
    let mut endpoints: Vec<Endpoint> = Vec::new();
    for named in advertised
        .iter()
        .filter(|named| !matches!(named.listener, Listener::Management | Listener::Registry))
    {
        if endpoints
            .iter()
            .all(|known| known.listener != named.listener)
        {
            endpoints.push(Endpoint {
                listener: named.listener,
                host: named.host.clone(),
                port: named.port,
            });
        }
    }
    endpoints
}
