//! TLS of one listener, with certificates that can change while it runs.
//!
//! A reload affects new handshakes only. Material that cannot be used changes nothing: the last good certificate stays,
//! and [`Tls::status`] says why.

mod hello;
mod material;
mod pem;
mod refusal;
mod settings;
#[cfg(test)]
mod tests;
mod verifier;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};
use tokio_util::sync::CancellationToken;

use super::stream::Buffered;
use super::{Certificate, Stream};
pub use hello::{Hello, begins};
pub use material::Unusable;
use material::{Loaded, Material};
pub use refusal::refusal;
pub use settings::{ClientAuth, Settings, Source};

const RELOAD_INTERVAL: Duration = Duration::from_secs(1);

/// Cheap to clone.
#[derive(Clone)]
pub struct Tls(Arc<Inner>);

struct Inner {
    listener: String,
    settings: Settings,
    loaded: ArcSwap<Loaded>,
    problem: Mutex<Option<String>>,
}

/// The certificates in use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    pub certificate: Certificate,
    /// SHA-256 of the certificate, in hexadecimal.
    pub fingerprint: String,
    /// The same of each trusted CA.
    pub trusted: Vec<String>,
    pub problem: Option<String>,
}

impl Tls {
    /// A certificate outside its period of validity is taken and reported: the other listeners must still serve.
    ///
    /// # Errors
    /// The key, the certificate or the truststore cannot be used.
    pub fn load(listener: &str, settings: Settings) -> Result<Self, Unusable> {
        let loaded = Loaded::build(Material::read(&settings)?, &settings)?;
        let problem = loaded.check_validity(&settings, now()).err();
        let tls = Self(Arc::new(Inner {
            listener: listener.to_owned(),
            settings,
            loaded: ArcSwap::from_pointee(loaded),
            problem: Mutex::default(),
        }));
        tls.report(problem.map(|problem| problem.to_string()));
        Ok(tls)
    }

    /// Reads the files again. Blocks.
    pub fn reload(&self) {
        let problem = match self.replace() {
            Ok(()) => self
                .0
                .loaded
                .load()
                .check_validity(&self.0.settings, now())
                .err()
                .map(|e| e.to_string()),
            Err(problem) => Some(format!("{problem}; the last good certificate stays in use")),
        };
        self.report(problem);
    }

    fn replace(&self) -> Result<(), Unusable> {
        let settings = &self.0.settings;
        let material = Material::read(settings)?;
        if material == self.0.loaded.load().material {
            return Ok(());
        }
        let loaded = Loaded::build(material, settings)?;
        // A new truststore must not wait for the renewal of a certificate that is in use already.
        if loaded.fingerprint != self.0.loaded.load().fingerprint {
            loaded.check_validity(settings, now())?;
        }
        let (listener, subject) = (&self.0.listener, &loaded.certificate.subject);
        tracing::info!(listener, subject, "TLS certificates reloaded");
        self.0.loaded.store(Arc::new(loaded));
        Ok(())
    }

    /// Logs each problem once.
    fn report(&self, problem: Option<String>) {
        let mut known = self.0.problem.lock();
        if let Some(problem) = problem.as_ref().filter(|_| *known != problem) {
            tracing::error!(listener = self.0.listener, "{problem}");
        }
        *known = problem;
    }

    /// Reloads every second until `stop`. Kubernetes swaps a mounted Secret by a symbolic link, so contents are compared.
    pub async fn follow(self, stop: CancellationToken) {
        let following = async {
            loop {
                tokio::time::sleep(RELOAD_INTERVAL).await;
                let tls = self.clone();
                if tokio::task::spawn_blocking(move || tls.reload())
                    .await
                    .is_err()
                {
                    return;
                }
            }
        };
        stop.run_until_cancelled(following).await;
    }

    pub fn status(&self) -> Status {
        let loaded = self.0.loaded.load();
        Status {
            certificate: loaded.certificate.clone(),
            fingerprint: loaded.fingerprint.clone(),
            trusted: loaded.trusted.clone(),
            problem: self.0.problem.lock().clone(),
        }
    }

    pub fn client_auth(&self) -> ClientAuth {
        self.0.settings.client_auth
    }

    /// The server's side of a handshake. `read` is its beginning, if that was taken off the socket already.
    ///
    /// # Errors
    /// The handshake failed, or the client's certificate lacks [`Settings::required_uri`].
    pub async fn accept(&self, socket: TcpStream, read: &[u8]) -> io::Result<Stream> {
        let acceptor = TlsAcceptor::from(self.0.loaded.load().server.clone());
        // A session is large, and the task of a connection would keep that size for its whole life.
        let accepted = Box::pin(acceptor.accept(Buffered::new(socket, read)?)).await?;
        self.checked(Stream::secured(accepted.into())?)
    }

    /// The client's side of a handshake with another broker, which is known by [`Settings::required_uri`].
    ///
    /// # Errors
    /// As [`Self::accept`].
    pub async fn connect(&self, socket: TcpStream) -> io::Result<Stream> {
        let config = self.0.loaded.load().client.clone();
        let config = config.ok_or_else(|| io::Error::other("the listener has no truststore"))?;
        let name = ServerName::IpAddress(socket.peer_addr()?.ip().into());
        let connecting = TlsConnector::from(config).connect(name, Buffered::new(socket, &[])?);
        self.checked(Stream::secured(Box::pin(connecting).await?.into())?)
    }

    fn checked(&self, stream: Stream) -> io::Result<Stream> {
        match &self.0.settings.required_uri {
            Some(uri) if !stream.certificate().is_some_and(|shown| shown.has_uri(uri)) => {
                let text = format!("the certificate lacks the URI {uri}");
                Err(io::Error::new(io::ErrorKind::InvalidData, text))
            }
            _ => Ok(stream),
        }
    }

    /// Whether this listener's truststore accepts a client's chain that another listener has verified.
    pub fn trusts(&self, chain: &[CertificateDer<'_>]) -> bool {
        let loaded = self.0.loaded.load();
        let (Some(verifier), Some((leaf, rest))) = (&loaded.verifier, chain.split_first()) else {
            return false;
        };
        verifier
            .verify_client_cert(leaf, rest, UnixTime::now())
            .is_ok()
    }
}

impl std::fmt::Debug for Tls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Tls").field(&self.0.listener).finish()
    }
}

fn now() -> i64 {
    i64::try_from(UnixTime::now().as_secs()).unwrap_or(i64::MAX)
}
