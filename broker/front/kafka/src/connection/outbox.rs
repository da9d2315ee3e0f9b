//! Replies on their way out.

use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::sync::Arc;
use std::time::Duration;

use broker_net::{Claim, Progress, Room, Writer};
use broker_partition::{FileRange, Pool, Sent};
use bytes::{Buf, Bytes};
use futures::FutureExt;
use futures::future::BoxFuture;
use kafka_wire::Piece;
use prometheus_client::metrics::counter::Counter;
use tokio::io::{AsyncWrite, AsyncWriteExt};
use tokio::time::Instant;

/// Pieces handed to one write.
const SLICES_MAX: usize = 64;

/// After too many stale ranges, a connection gets copies for so long. Its next ranges would probably be read twice too.
const COPIES_AFTER_STALE: Duration = Duration::from_secs(60);

/// A connection may have one stale byte for so many that `sendfile` has sent.
const SENT_PER_STALE_BYTE: usize = 4;

/// The most stale bytes that earlier ranges make up for.
const STALE_BYTES_MAX: usize = 16 << 20;

/// Pieces of replies in order, none of them copied.
pub(super) struct Outbox {
    pieces: VecDeque<Waiting>,
    /// File ranges count as memory too, because each may have to be loaded.
    len: usize,
    /// Bytes of the first piece that are gone; it stays in memory until all are.
    gone: usize,
    /// TLS has taken every piece, and the socket has not.
    is_flushing: bool,
    /// Reads the first piece, a file range that cannot be sent from the page cache.
    loading: Option<BoxFuture<'static, io::Result<Bytes>>>,
    staleness: Staleness,
    readers: Pool,
    sendfile_bytes: Counter,
    claim: Claim,
    progress: Progress,
}

enum Waiting {
    /// Without the bytes that are gone.
    Bytes(Bytes),
    File(FileRange),
}

/// Tells a slow client from a fast one that has met an evicted page or a pause.
#[derive(Default)]
struct Staleness {
    allowed_bytes: usize,
    /// When a stale range last exceeded `allowed_bytes`.
    exceeded_at: Option<Instant>,
}

impl Staleness {
    fn count_sent(&mut self, bytes: usize) {
        let allowed = self.allowed_bytes + bytes / SENT_PER_STALE_BYTE;
        self.allowed_bytes = allowed.min(STALE_BYTES_MAX);
    }

    fn count_stale(&mut self, bytes: usize) {
        if bytes > self.allowed_bytes {
            self.exceeded_at = Some(Instant::now());
        }
        self.allowed_bytes = self.allowed_bytes.saturating_sub(bytes);
    }

    fn allows_files(&self) -> bool {
        self.exceeded_at
            .is_none_or(|at| at.elapsed() >= COPIES_AFTER_STALE)
    }
}

impl Outbox {
    pub(super) fn new(room: &Arc<Room>, readers: &Pool, sendfile_bytes: &Counter) -> Self {
        Self {
            pieces: VecDeque::new(),
            len: 0,
            gone: 0,
            is_flushing: false,
            loading: None,
            staleness: Staleness::default(),
            readers: readers.clone(),
            sendfile_bytes: sendfile_bytes.clone(),
            claim: room.claim(),
            progress: Progress::default(),
        }
    }

    /// Bytes that wait.
    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn is_empty(&self) -> bool {
        self.len == 0 && !self.is_flushing
    }

    /// Whether the next replies should have file ranges.
    pub(super) fn wants_files(&self) -> bool {
        self.staleness.allows_files()
    }

    /// The client has taken next to nothing for so long, though something waits.
    pub(super) fn is_unread_for(&self, time: Duration) -> bool {
        self.progress.is_late(Instant::now(), time)
    }

    /// A reply; `claim` is what was counted for it before. Fails for an external piece that is no [`FileRange`].
    pub(super) fn push(&mut self, pieces: Vec<Piece>, claim: Option<Claim>) -> io::Result<()> {
        self.pieces.reserve(pieces.len());
        for piece in pieces {
            let (len, waiting) = match piece {
                Piece::Bytes(bytes) if bytes.is_empty() => continue,
                Piece::Bytes(bytes) => (bytes.len(), Waiting::Bytes(bytes)),
                Piece::External(external) => {
                    let range = external.source.downcast_ref::<FileRange>();
                    let range = range.ok_or(io::ErrorKind::Unsupported)?;
                    (range.size_bytes(), Waiting::File(range.clone()))
                }
            };
            self.len += len;
            self.pieces.push_back(waiting);
        }
        if let Some(claim) = claim {
            self.claim.merge(claim);
        }
        self.claim.set(self.len + self.gone);
        self.progress.since(Instant::now());
        Ok(())
    }

    /// Hands as much to the socket as it takes in one write. Safe to cancel.
    pub(super) async fn write(&mut self, to: &mut Writer) -> io::Result<()> {
        let mut next = self.pieces.iter().take(SLICES_MAX);
        match next.position(|piece| matches!(piece, Waiting::File(_))) {
            None => return self.write_bytes(to).await,
            Some(0) => self.write_file(to).await?,
            Some(_) => {
                let mut slices = [IoSlice::new(&[]); SLICES_MAX];
                let slices = leading_bytes(&self.pieces, &mut slices);
                let written = to.write_before_more(slices).await?;
                self.advance(written)?;
            }
        }
        Ok(())
    }

    /// As [`Self::write`], when no file range is among the next pieces.
    async fn write_bytes(&mut self, to: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
        if self.len > 0 {
            let mut slices = [IoSlice::new(&[]); SLICES_MAX];
            let slices = leading_bytes(&self.pieces, &mut slices);
            let written = to.write_vectored(slices).await?;
            self.advance(written)?;
            self.is_flushing = true;
        }
        if self.len == 0 {
            to.flush().await?;
            self.is_flushing = false;
            self.progress.rest();
        }
        Ok(())
    }

    /// Sends from the first piece, a file range. If the range is stale, puts its remaining bytes in its place.
    async fn write_file(&mut self, to: &Writer) -> io::Result<()> {
        let Some(Waiting::File(range)) = self.pieces.front() else {
            return Ok(());
        };
        let loading = match &mut self.loading {
            Some(loading) => loading,
            idle => {
                let gone = self.gone;
                if let Sent::Bytes(sent) = to.write_with(|socket| range.send(socket, gone)).await? {
                    self.sendfile_bytes.inc_by(sent as u64);
                    self.staleness.count_sent(sent);
                    return self.advance(sent);
                }
                self.staleness.count_stale(range.size_bytes());
                // The time of the disk read must not count as a stall of the client.
                self.progress.rest();
                idle.insert(load(range.clone(), self.readers.clone()).boxed())
            }
        };
        let loaded = loading.await;
        self.loading = None;
        let rest = loaded?.split_off(self.gone);
        release(self.pieces.pop_front());
        self.pieces.push_front(Waiting::Bytes(rest));
        self.progress.since(Instant::now());
        Ok(())
    }

    fn advance(&mut self, written: usize) -> io::Result<()> {
        if written == 0 {
            return Err(io::ErrorKind::WriteZero.into());
        }
        self.len -= written;
        let mut left = written;
        while let Some(front) = self.pieces.front_mut() {
            let unsent = match front {
                Waiting::Bytes(bytes) => bytes.len(),
                Waiting::File(range) => range.size_bytes() - self.gone,
            };
            if unsent > left {
                if let Waiting::Bytes(bytes) = front {
                    bytes.advance(left);
                }
                self.gone += left;
                break;
            }
            left -= unsent;
            self.gone = 0;
            release(self.pieces.pop_front());
        }
        broker_runtime::idle::release(&mut self.pieces);
        self.claim.set(self.len + self.gone);
        if self.is_empty() {
            self.progress.rest();
        } else {
            self.progress.moved(written, Instant::now());
        }
        Ok(())
    }
}

impl Drop for Outbox {
    fn drop(&mut self) {
        while !self.pieces.is_empty() {
            release(self.pieces.pop_front());
        }
    }
}

/// Drops a piece, on a blocking thread if that may wait for the disk.
fn release(piece: Option<Waiting>) {
    if let Some(Waiting::File(range)) = piece
        && range.may_close_file()
        && let Ok(runtime) = tokio::runtime::Handle::try_current()
    {
        runtime.spawn_blocking(move || drop(range));
    }
}

/// Fills `slices` with the pieces before the first file range.
fn leading_bytes<'a, 'b>(
    pieces: &'a VecDeque<Waiting>,
    slices: &'b mut [IoSlice<'a>],
) -> &'b [IoSlice<'a>] {
    let mut count = 0;
    for (slice, piece) in slices.iter_mut().zip(pieces) {
        let Waiting::Bytes(bytes) = piece else {
            break;
        };
        *slice = IoSlice::new(bytes);
        count += 1;
    }
    slices.get(..count).unwrap_or_default()
}

async fn load(range: FileRange, readers: Pool) -> io::Result<Bytes> {
    use broker_runtime::memory::{LARGE_BYTES, PROCESS};
    let loading = readers.run(move || {
        let bytes = range.size_bytes();
        let reservation = (bytes >= LARGE_BYTES).then(|| PROCESS.reserve_or_refuse(bytes));
        let reservation = reservation.transpose().map_err(io::Error::other)?;
        let loaded = range.load();
        reservation.into_iter().for_each(|held| held.keep(bytes));
        io::Result::Ok(loaded)
    });
    let loaded = loading.await.ok_or(io::ErrorKind::Interrupted)??;
    loaded.map_err(|error| {
        tracing::warn!(
            error = &error as &dyn std::error::Error,
            "batches of a fetch response cannot be read again; the connection is closed"
        );
        io::Error::other(error)
    })
}

#[cfg(test)]
mod tests;
