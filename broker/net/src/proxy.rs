//! HAProxy's PROXY protocol, versions 1 and 2: a load balancer names its client ahead of the client's bytes.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use ipnet::IpNet;
use proxy_header::{Error, ParseConfig, ProxyHeader};
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpStream;

/// Version 2 may carry extensions, which are skipped.
const HEADER_BYTES_MAX: usize = 4096;
const HEADER_TIMEOUT: Duration = Duration::from_secs(5);

/// The addresses whose connections must begin with a header. No other client can send one. The default has none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Proxies {
    sources: Arc<[IpNet]>,
    direct_mark: Option<u8>,
}

impl Proxies {
    /// # Errors
    /// The first entry that is neither an IP address nor a CIDR range.
    pub fn parse<'a>(entries: impl IntoIterator<Item = &'a str>) -> Result<Self, &'a str> {
        let range = |entry: &'a str| {
            let single = || entry.parse::<IpAddr>().map(IpNet::from);
            entry.parse().or_else(|_| single()).map_err(|_| entry)
        };
        Ok(Self {
            sources: entries.into_iter().map(range).collect::<Result<_, _>>()?,
            direct_mark: None,
        })
    }

    pub fn is_empty(&self) -> bool {
        self.sources.is_empty()
    }

    /// A connection that begins with `mark` needs no header. A proxy's client cannot choose the first byte.
    #[must_use]
    pub fn except_after(self, mark: u8) -> Self {
        Self {
            direct_mark: Some(mark),
            ..self
        }
    }

    pub(crate) fn contains(&self, address: IpAddr) -> bool {
        let address = address.to_canonical();
        self.sources.iter().any(|range| range.contains(&address))
    }

    /// Reads the header of a connection from `proxy`, and no byte after it. Returns the client's address.
    pub(crate) async fn client_of(
        &self,
        socket: &mut TcpStream,
        proxy: SocketAddr,
    ) -> io::Result<SocketAddr> {
        let named = tokio::time::timeout(HEADER_TIMEOUT, self.read(socket)).await??;
        Ok(client(proxy, named))
    }

    async fn read(&self, socket: &mut TcpStream) -> io::Result<Option<SocketAddr>> {
        let (mut bytes, mut taken) = (vec![0; HEADER_BYTES_MAX], 0);
        while taken < HEADER_BYTES_MAX {
            let seen = taken + socket.peek(&mut bytes[taken..]).await?;
            if seen == taken {
                return Err(ErrorKind::UnexpectedEof.into());
            }
            if Some(bytes[0]) == self.direct_mark {
                return Ok(None);
            }
            let (end, named) = match ProxyHeader::parse(&bytes[..seen], ParseConfig::default()) {
                Ok((header, end)) => (end, Some(header.proxied_address().map(|of| of.source))),
                Err(Error::BufferTooShort) => (seen, None),
                Err(_) => break,
            };
            socket.read_exact(&mut bytes[taken..end]).await?;
            if let Some(named) = named {
                return Ok(named);
            }
            taken = end;
        }
        Err(ErrorKind::InvalidData.into())
    }
}

/// A proxy's health check names no client. Another machine's loopback address must not get the rights of this one's.
fn client(proxy: SocketAddr, named: Option<SocketAddr>) -> SocketAddr {
    let named = named.map(|of| SocketAddr::new(of.ip().to_canonical(), of.port()));
    let is_local = proxy.ip().to_canonical().is_loopback();
    (named.filter(|of| is_local || !of.ip().is_loopback())).unwrap_or(proxy)
}

#[cfg(test)]
mod tests;
