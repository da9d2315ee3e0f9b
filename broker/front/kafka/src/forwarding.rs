//! One address for all brokers: a broker forwards a TLS connection whose SNI names another broker.
//!
//! TLS ends at the broker that was named; the forwarding broker only copies bytes. It first announces the client's address
//! over the mesh and gets a ticket, which it sends ahead of the client's hello. So the named broker checks ACLs and slows
//! failed logins by the client's own address, and no client can claim another one.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use broker_auth::{Listener, Origin};
use broker_peer::{Handler, Mesh, Service};
use bytes::{BufMut as _, Bytes};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use machine::metadata::image::Image;
use model::BrokerId;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep};
use uuid::Uuid;

/// Comes before a ticket. No TLS record begins with it.
pub(crate) const TICKET_MARK: u8 = 0xfe;
const TICKET_LIFETIME: Duration = Duration::from_secs(10);
const TICKETS_MAX: usize = 4_096;
const COPY_BYTES: usize = 32 << 10;
/// How long the named broker may still answer after the client has closed.
const LINGER: Duration = Duration::from_secs(10);

pub(crate) struct Forwarder {
    mesh: Mesh,
    tickets: Arc<Tickets>,
}

/// The receiving side. It holds no mesh, because the mesh holds it.
#[derive(Default)]
struct Tickets {
    /// Where each listener that routes by SNI is bound.
    bound: Mutex<HashMap<Arc<str>, SocketAddr>>,
    issued: Mutex<HashMap<Uuid, (SocketAddr, Instant)>>,
}

/// The other broker whose advertised host on `listener` is `server_name`.
pub(crate) fn named_broker(
    image: &Image,
    this: BrokerId,
    listener: &str,
    server_name: &str,
) -> Option<BrokerId> {
    let is_named = |id: &BrokerId| {
        let mut advertised = image
            .security
            .listeners
            .get(id)
            .into_iter()
            .flat_map(|all| all.iter());
        advertised
            .any(|own| &*own.listener == listener && own.host.eq_ignore_ascii_case(server_name))
    };
    image
        .security
        .listeners
        .keys()
        .copied()
        .find(is_named)
        .filter(|_| !is_named(&this))
}

impl Forwarder {
    pub(crate) fn start(mesh: Mesh) -> Arc<Self> {
        let tickets = Arc::new(Tickets::default());
        mesh.serve(Service::Forward, tickets.clone());
        Arc::new(Self { mesh, tickets })
    }

    /// Takes forwarded connections on this socket, if its listener routes by SNI.
    pub(crate) fn offer(&self, listener: &Listener, socket: &TcpListener) {
        if listener.routes_by_sni
            && let Ok(address) = socket.local_addr()
        {
            self.tickets
                .bound
                .lock()
                .entry(listener.name.clone())
                .or_insert(address);
        }
    }

    /// Connects to the same listener of broker `to`, and sends the ticket and the client's `hello`.
    pub(crate) async fn dial(
        &self,
        to: BrokerId,
        client: &Origin,
        hello: &[u8],
    ) -> io::Result<TcpStream> {
        let request = format!("{} {}", client.address, client.listener.name);
        let reply = self
            .mesh
            .call(to, Service::Forward, request.into())
            .await
            .map_err(io::Error::other)?;
        let refused = || io::Error::other(format!("broker {to} takes no forwarded connection"));
        let (ticket, bound) = reply.split_first_chunk::<16>().ok_or_else(refused)?;
        let mut address: SocketAddr = String::from_utf8_lossy(bound)
            .parse()
            .map_err(|_| refused())?;
        if address.ip().is_unspecified() {
            address.set_ip(self.mesh.remote_ip(to).ok_or_else(refused)?);
        }
        let mut socket = TcpStream::connect(address).await?;
        socket.set_nodelay(true)?;
        socket
            .write_all(&[&[TICKET_MARK], &ticket[..], hello].concat())
            .await?;
        Ok(socket)
    }

    /// Reads the ticket of a connection that does not begin with TLS, and gives the address of its client.
    pub(crate) async fn redeem(&self, socket: &mut TcpStream) -> io::Result<SocketAddr> {
        if socket.read_u8().await? != TICKET_MARK {
            return Err(io::Error::other("the client does not speak TLS"));
        }
        let ticket = Uuid::from_u128(socket.read_u128().await?);
        let issued = self.tickets.issued.lock().remove(&ticket);
        let valid = issued.filter(|(_, at)| at.elapsed() < TICKET_LIFETIME);
        Ok(valid.ok_or_else(|| io::Error::other("unknown ticket"))?.0)
    }
}

impl Tickets {
    fn issue(&self, request: &[u8]) -> Option<Bytes> {
        let (client, listener) = std::str::from_utf8(request).ok()?.split_once(' ')?;
        let (client, bound) = (client.parse().ok()?, *self.bound.lock().get(listener)?);
        let mut issued = self.issued.lock();
        if issued.len() >= TICKETS_MAX {
            issued.retain(|_, (_, at)| at.elapsed() < TICKET_LIFETIME);
        }
        if issued.len() >= TICKETS_MAX {
            return None;
        }
        let ticket = Uuid::new_v4();
        issued.insert(ticket, (client, Instant::now()));
        let mut reply = ticket.as_bytes().to_vec();
        reply.put_slice(bound.to_string().as_bytes());
        Some(reply.into())
    }
}

impl Handler for Tickets {
    fn call(&self, _: BrokerId, request: Bytes) -> BoxFuture<'static, Bytes> {
        std::future::ready(self.issue(&request).unwrap_or_default()).boxed()
    }
}

/// Copies both ways until the broker closes, or until the client has closed and the broker had time to follow.
pub(crate) async fn relay(mut client: TcpStream, mut broker: TcpStream) -> io::Result<()> {
    client.set_nodelay(true)?;
    let ((from_client, mut to_client), (from_broker, mut to_broker)) =
        (client.split(), broker.split());
    let requests = async {
        copy(&from_client, &mut to_broker).await?;
        to_broker.shutdown().await?;
        sleep(LINGER).await;
        Ok(())
    };
    tokio::select! {
        ended = requests => ended,
        ended = copy(&from_broker, &mut to_client) => ended,
    }
}

/// Copies until the end of the stream. It holds no buffer while `from` is empty.
async fn copy(from: &ReadHalf<'_>, to: &mut WriteHalf<'_>) -> io::Result<()> {
    loop {
        from.readable().await?;
        let mut buffer = Vec::<u8>::with_capacity(COPY_BYTES);
        loop {
            match from.try_read_buf(&mut buffer) {
                Ok(0) => return Ok(()),
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(error) => return Err(error),
            }
            to.write_all(&buffer).await?;
            buffer.clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn connected() -> (TcpStream, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let near = TcpStream::connect(address).await.unwrap();
        (near, listener.accept().await.unwrap().0)
    }

    #[tokio::test]
    async fn a_relay_copies_both_ways_and_passes_each_end_on() {
        let (mut client, from_client) = connected().await;
        let (to_broker, mut broker) = connected().await;
        let request: Vec<u8> = (0..1_000_000_u32).map(|n| (n % 251) as u8).collect();
        let asking = async {
            client.write_all(&request).await.unwrap();
            client.shutdown().await.unwrap();
            let mut reply = Vec::new();
            client.read_to_end(&mut reply).await.unwrap();
            reply
        };
        let echoing = async move {
            let mut received = Vec::new();
            broker.read_to_end(&mut received).await.unwrap();
            broker.write_all(&received).await.unwrap();
        };
        let (relayed, reply, ()) = tokio::join!(relay(from_client, to_broker), asking, echoing);
        relayed.unwrap();
        assert!(reply == request);
    }
}
