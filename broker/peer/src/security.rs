//! Mutual TLS between brokers.
//!
//! A running cluster moves to TLS one broker at a time. Until TLS is required, a broker accepts both, dials with TLS, and
//! dials again in plain text if the peer hangs up on the hello. Once TLS is required, plain connections end.
//! A reset looks like such a hang-up, so the broker repeats the hello for as long as its connection is plain.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use broker_net::tls::Tls;
use broker_net::{Stream, Transport};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::connection::GREETING_TIMEOUT;

const HELLO_INTERVAL: Duration = Duration::from_secs(2);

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

    /// Waits until TLS can replace a plain connection to the peer at `remote`.
    pub(super) async fn await_tls_offer(&self, is_tls: bool, remote: SocketAddr) {
        let Some(tls) = self.tls.as_ref().filter(|_| !is_tls) else {
            return std::future::pending().await;
        };
        loop {
            sleep(HELLO_INTERVAL).await;
            let hello = async { tls.connect(TcpStream::connect(remote).await?).await };
            if let Ok(Ok(_)) = timeout(GREETING_TIMEOUT, Box::pin(hello)).await {
                return;
            }
        }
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
