//! Copies bytes between a client and a broker, and decides when the connection is over.

use std::io;
use std::pin::pin;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, copy, split};
use tokio::time::timeout;

#[cfg(test)]
mod tests;

/// How long the broker's last bytes may take after the client's direction has ended.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// Relays a protocol that carries no addresses.
pub(super) async fn unchanged(client: impl Stream, broker: impl Stream) -> io::Result<()> {
    let (mut from_client, mut to_client) = split(client);
    let (mut from_broker, mut to_broker) = split(broker);
    let requests = async {
        copy(&mut from_client, &mut to_broker).await?;
        to_broker.shutdown().await
    };
    let responses = async { copy(&mut from_broker, &mut to_client).await.map(drop) };
    both_ways(requests, responses).await
}

/// Ends with the broker's direction. A disconnect of either side is no error.
pub(super) async fn both_ways(
    requests: impl Future<Output = io::Result<()>>,
    responses: impl Future<Output = io::Result<()>>,
) -> io::Result<()> {
    let mut responses = pin!(responses);
    tokio::select! {
        ended = &mut responses => return ignore_disconnect(ended),
        ended = requests => ignore_disconnect(ended)?,
    }
    // A broker that refuses a login sends its reason and closes. The reason must arrive although a write has failed.
    (timeout(DRAIN_TIMEOUT, responses).await).map_or(Ok(()), ignore_disconnect)
}

fn ignore_disconnect(result: io::Result<()>) -> io::Result<()> {
    use io::ErrorKind::{BrokenPipe, ConnectionReset, NotConnected, UnexpectedEof};
    result.or_else(|error| match error.kind() {
        BrokenPipe | ConnectionReset | NotConnected | UnexpectedEof => Ok(()),
        _ => Err(error),
    })
}
