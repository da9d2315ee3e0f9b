//! A reply in parts, which go to the socket from where they are: memory or a file. On the wire it is an ordinary frame.

use std::io;
use std::os::fd::BorrowedFd;
use std::time::Duration;

use broker_net::Writer;
use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::io::AsyncWriteExt;
use tokio::time::{Instant, timeout};

/// How long one frame waits for all its regions to load. Heartbeats and other replies wait behind it.
pub(super) const LOAD_WAIT_MAX: Duration = Duration::from_millis(100);

/// A piece of a reply's payload.
pub enum Part {
    Bytes(Bytes),
    File(Box<dyn Region>),
}

/// Bytes of a file.
///
/// The frame's length is sent before them, and a closed connection would look like the end of this broker. So bytes that
/// can be neither sent nor loaded in time **arrive as zeros**. The service must detect that with a checksum of its own.
pub trait Region: Send + Sync {
    fn size_bytes(&self) -> usize;

    /// Hands the bytes after the first `skip` to a non-blocking socket, and tells how many it took. Must not read the
    /// disk. `None` if the rest has to come from [`Self::load`].
    ///
    /// # Errors
    /// `WouldBlock`. Any other error ends the connection.
    fn send(&self, socket: BorrowedFd<'_>, skip: usize) -> io::Result<Option<usize>>;

    /// All bytes of the region, read on another thread. `None` if they are gone.
    fn load(&self) -> BoxFuture<'static, Option<Bytes>>;
}

impl Part {
    pub fn size_bytes(&self) -> usize {
        match self {
            Self::Bytes(bytes) => bytes.len(),
            Self::File(region) => region.size_bytes(),
        }
    }
}

/// Needs a connection without TLS. The time of a load is taken from `wait_left`.
pub(super) async fn write_region(
    writer: &mut Writer,
    region: &dyn Region,
    wait_left: &mut Duration,
) -> io::Result<()> {
    let size = region.size_bytes();
    let mut sent = 0;
    while sent < size {
        let skip = sent;
        let taken = writer.write_with(|socket| region.send(socket, skip));
        match taken.await? {
            Some(taken) if taken > 0 => sent += taken,
            _ => break,
        }
    }
    if sent >= size {
        return Ok(());
    }
    let began = Instant::now();
    let loaded = timeout(*wait_left, region.load()).await;
    *wait_left = wait_left.saturating_sub(began.elapsed());
    let rest = match loaded {
        Ok(Some(bytes)) if bytes.len() == size => bytes.slice(sent..),
        _ => Bytes::from(vec![0; size - sent]),
    };
    writer.write_all(&rest).await
}
