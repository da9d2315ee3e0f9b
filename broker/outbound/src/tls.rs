//! The client's side of TLS.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use api::http::{InvalidTls, Tls, Trust, client_config};
use api::secret::Secret;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::connect::{shown, unbracketed};
use super::{Error, Stream};

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// The public CAs are read from files once.
static PUBLIC: LazyLock<Result<ClientTls, Error>> =
    LazyLock::new(|| ClientTls::build(Trust::Public, None));

/// The CAs that a client trusts, and its certificate. Cheap to clone.
#[derive(Clone)]
pub struct ClientTls(Arc<ClientConfig>);

impl ClientTls {
    /// Without `ca_pem` the public CAs verify the server. `identity` is a PEM certificate chain and its PEM private key.
    pub fn new(ca_pem: Option<&str>, identity: Option<(&str, &str)>) -> Result<Self, Error> {
        if ca_pem.is_none() && identity.is_none() {
            return PUBLIC.clone();
        }
        let trust = ca_pem.map_or(Trust::Public, |pem| Trust::Pem(pem.to_owned()));
        let identity = identity.map(|(chain, key)| Secret::new(format!("{chain}\n{key}")));
        Self::build(trust, identity)
    }

    pub(super) fn build(trust: Trust, identity: Option<Secret>) -> Result<Self, Error> {
        let config = client_config(&Tls { trust, identity }).map_err(|error| {
            Error::Invalid(match error {
                InvalidTls::Trust => "ca.crt has no valid PEM certificate".to_owned(),
                InvalidTls::Identity => "tls.key must be an unencrypted PEM private key, and tls.crt the PEM certificate of that key".to_owned(),
                other @ InvalidTls::Provider(_) => other.to_string(),
            })
        })?;
        Ok(Self(Arc::new(config)))
    }

    pub(super) fn config(&self) -> ClientConfig {
        ClientConfig::clone(&self.0)
    }

    pub(super) async fn secure(
        &self,
        socket: TcpStream,
        host: &str,
        port: u16,
    ) -> Result<Stream, Error> {
        let failed = |cause: String| Error::Tls {
            address: shown(host, port),
            cause,
        };
        let name = ServerName::try_from(unbracketed(host).to_owned());
        let name = name.map_err(|error| failed(error.to_string()))?;
        let handshake = TlsConnector::from(Arc::clone(&self.0)).connect(name, socket);
        match timeout(HANDSHAKE_TIMEOUT, Box::pin(handshake)).await {
            Ok(Ok(stream)) => Ok(Stream::secured(stream)),
            Ok(Err(error)) => Err(failed(format!(
                "{error}; check ca.crt, and that the port has TLS"
            ))),
            Err(_) => Err(failed(
                "the server does not answer; check that the port has TLS".to_owned(),
            )),
        }
    }
}

impl std::fmt::Debug for ClientTls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ClientTls").finish_non_exhaustive()
    }
}
