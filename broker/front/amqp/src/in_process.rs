//! Connections of this broker's own shovels. They follow the rules of any client's connection, with their author's rights.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

use broker_auth::{Author, Listener, Origin};
use broker_net::Stream;
use futures::future::BoxFuture;
use machine::metadata::image::Listener as Kind;
use tokio::net::UnixStream;
use tokio_util::sync::CancellationToken;

use super::connection::{self, Arrival};
use broker_vhost::Front;

/// Stands in for the client's port, so that each connection has its own name.
static NEXT_NUMBER: AtomicU16 = AtomicU16::new(1);

/// The client's end of a new connection. Any login on it is taken as `author`'s.
///
/// The connection outlasts the stop of the listeners, so that its client can settle what it holds.
///
/// # Errors
/// The author may not log in any more, or the process has no file descriptors left.
pub fn connect_in_process(
    front: Arc<Front>,
    author: Author,
) -> BoxFuture<'static, Result<UnixStream, String>> {
    Box::pin(async move {
        let login = front.security.log_in_as(&author).await?;
        let (server, client) = Stream::pair().map_err(|error| error.to_string())?;
        let number = NEXT_NUMBER.fetch_add(1, Ordering::Relaxed);
        let origin = Origin {
            listener: Listener::in_process(Kind::Amqp, author.checks_acls),
            address: (Ipv4Addr::UNSPECIFIED, number).into(),
        };
        let arrival = Arrival::InProcess(Box::new((server, login)));
        let never = CancellationToken::new();
        tokio::spawn(connection::run(arrival, origin, None, front, never));
        Ok(client)
    })
}
