//! Mutual TLS between brokers.
//!
//! A running cluster moves to TLS one broker at a time. Until TLS is required, a broker accepts both, dials with TLS, and
//! dials again in plain text if the peer hangs up on the hello. Once TLS is required, plain connections end.

use std::io;
use std::net::SocketAddr;

use broker_net::tls::Tls;
use broker_net::{Stream, Transport};
use tokio::net::TcpStream;
use tokio_util::sync::CancellationToken;

/// The default is plain text. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Security {
    tls: Option<Tls>,
    /// Cancelled once TLS is required.
    required: CancellationToken,
}

impl Security {
    pub fn new(tls: Option<Tls>, is_required: bool) -> Self {
        let security = Self {
            tls,
            required: CancellationToken::new(),
        };
        if is_required {
            security.require_tls();
        }
        security
    }

    /// Holds until the process ends. Does nothing on a broker without a certificate.
    pub fn require_tls(&self) {
        if self.tls.is_some() {
            self.required.cancel();
        }
    }

    pub fn requires_tls(&self) -> bool {
        self.required.is_cancelled()
    }

    /// Waits until a connection of that kind must end.
    pub(super) async fn forbids(&self, is_tls: bool) {
        if is_tls || self.tls.is_none() {
            std::future::pending::<()>().await;
        }
        self.required.cancelled().await;
    }

    pub(super) async fn accept(&self, socket: TcpStream) -> io::Result<Stream> {
        match self.tls.clone() {
            None => Transport::Plain,
            Some(tls) if self.requires_tls() => Transport::Tls(tls),
            Some(tls) => Transport::Either(tls),
        }
        .open(socket)
        .await
    }

    pub(super) async fn dial(&self, socket: TcpStream, remote: SocketAddr) -> io::Result<Stream> {
        let Some(tls) = &self.tls else {
            return Stream::plain(socket);
        };
        match tls.connect(socket).await {
            Err(error) if is_hang_up(&error) && !self.requires_tls() => {
                Stream::plain(TcpStream::connect(remote).await?)
            }
            secured => secured,
        }
    }
}

/// A broker without TLS takes a hello for an overlong greeting, and closes the connection.
fn is_hang_up(error: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
    matches!(error.kind(), UnexpectedEof | ConnectionReset | BrokenPipe)
}
