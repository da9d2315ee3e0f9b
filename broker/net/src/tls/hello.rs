//! The first bytes of a TLS client, before the handshake is answered.

use std::io;

use rustls::server::Acceptor;
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpStream;

use crate::stream::HANDSHAKE_BYTES_MAX;

/// The content type of a TLS handshake record.
const HANDSHAKE: u8 = 0x16;

pub struct Hello {
    /// The host name that the client asks for (SNI), in lower case.
    pub server_name: Option<String>,
    /// All bytes that were taken off the socket.
    pub bytes: Vec<u8>,
}

/// Waits for the first byte, and leaves it on the socket.
///
/// # Errors
/// The connection was reset.
pub async fn begins(socket: &TcpStream) -> io::Result<bool> {
    let mut first = [0];
    socket.peek(&mut first).await?;
    Ok(first == [HANDSHAKE])
}

impl Hello {
    /// # Errors
    /// The client left, or sent something else.
    pub async fn read(socket: &mut TcpStream) -> io::Result<Self> {
        let mut acceptor = Box::new(Acceptor::default());
        let mut bytes = Vec::new();
        while bytes.len() < HANDSHAKE_BYTES_MAX {
            let before = bytes.len();
            socket.readable().await?;
            bytes.reserve(2 << 10);
            if socket.read_buf(&mut bytes).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            let mut new = &bytes[before..];
            while !new.is_empty() && acceptor.read_tls(&mut new)? > 0 {
                let accepted = acceptor
                    .accept()
                    .map_err(|(error, _)| io::Error::other(error))?;
                if let Some(accepted) = accepted {
                    let server_name = accepted
                        .client_hello()
                        .server_name()
                        .map(str::to_ascii_lowercase);
                    return Ok(Self { server_name, bytes });
                }
            }
        }
        Err(io::Error::other("the TLS hello is too long"))
    }
}
