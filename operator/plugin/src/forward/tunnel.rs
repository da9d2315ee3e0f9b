//! One connection to a pod's port through the API server, with TLS inside it if the listener has TLS.

use std::io;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use kube::api::Portforwarder;
use kube::client::UpgradeConnectionError::ProtocolSwitch;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::ServerName;

use super::relay::Stream;

const OPEN_TIMEOUT: Duration = Duration::from_secs(15);
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct Destination {
    pub(super) pod: String,
    pub(super) port: u16,
    /// The TLS setup, and the name that the broker's certificate must have.
    pub(super) tls: Option<(TlsConnector, String)>,
}

/// Carries the stream that [`Tunnel::open`] returns, until it is dropped.
pub(super) struct Tunnel {
    forwarder: Portforwarder,
    /// Resolves with the node's error message, or without one when the WebSocket has closed.
    ended: BoxFuture<'static, Option<String>>,
}

impl Tunnel {
    pub(super) async fn open(pods: &Api<Pod>, to: &Destination) -> Result<(Self, Box<dyn Stream>)> {
        let opened = timeout(OPEN_TIMEOUT, Box::pin(Self::connect(pods, to))).await;
        (opened.unwrap_or_else(|_| Err(anyhow!("no answer in {OPEN_TIMEOUT:?}"))))
            .with_context(|| format!("cannot reach port {} of the pod {}", to.port, to.pod))
    }

    async fn connect(pods: &Api<Pod>, to: &Destination) -> Result<(Self, Box<dyn Stream>)> {
        let forwarder = pods.portforward(&to.pod, &[to.port]).await;
        let mut forwarder = forwarder.map_err(|error| match error {
            kube::Error::UpgradeConnection(ProtocolSwitch(status)) if status == 403 => {
                anyhow!("your Kubernetes user needs the verbs get and create on pods/portforward")
            }
            other => other.into(),
        })?;
        let taken = (forwarder.take_stream(to.port)).zip(forwarder.take_error(to.port));
        let (stream, ended) = taken.context("the port-forward has no stream")?;
        let ended = ended.boxed();
        let tunnel = Self { forwarder, ended };
        let Some((connector, name)) = &to.tls else {
            return Ok((tunnel, Box::new(stream)));
        };
        let name = ServerName::try_from(name.clone())?;
        match connector.connect(name, stream).await {
            Ok(stream) => Ok((tunnel, Box::new(stream))),
            Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                Err(anyhow!(error).context("the TLS handshake failed"))
            }
            Err(error) => tunnel.close().await.and(Err(error.into())),
        }
    }

    /// Lets the last bytes leave. Fails with the node's message, such as a refused connection.
    pub(super) async fn close(mut self) -> Result<()> {
        match timeout(CLOSE_TIMEOUT, &mut self.ended).await {
            Ok(Some(message)) => Err(anyhow!(message)),
            Ok(None) | Err(_) => Ok(()),
        }
    }
}

impl Drop for Tunnel {
    fn drop(&mut self) {
        self.forwarder.abort();
    }
}
