//! Whether a listener speaks TLS.

use std::io;

use tokio::net::TcpStream;

use super::Stream;
use super::tls::{self, Tls};

#[derive(Clone, Debug, Default)]
pub enum Transport {
    #[default]
    Plain,
    Tls(Tls),
    /// The client's first byte decides. A running cluster moves to TLS this way.
    Either(Tls),
}

impl Transport {
    pub fn tls(&self) -> Option<&Tls> {
        match self {
            Self::Plain => None,
            Self::Tls(tls) | Self::Either(tls) => Some(tls),
        }
    }

    /// Runs the TLS handshake, if there is one. The caller sets the deadline.
    ///
    /// # Errors
    /// The handshake failed or the client left.
    pub async fn open(&self, socket: TcpStream) -> io::Result<Stream> {
        match self {
            Self::Tls(tls) => tls.accept(socket, &[]).await,
            Self::Either(tls) if tls::begins(&socket).await? => tls.accept(socket, &[]).await,
            Self::Plain | Self::Either(_) => Stream::plain(socket),
        }
    }
}
