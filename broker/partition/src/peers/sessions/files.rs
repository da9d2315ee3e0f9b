//! Batches that go from the page cache to a follower with `sendfile`.
//!
//! Only committed batches go this way. A failover often cuts the others, and a cut below a batch that was sent has to copy
//! its segment.

use std::{io, os::fd::BorrowedFd, sync::Arc, time::Duration};

use broker_config::available;
use broker_peer::{Part, Region};
use bytes::Bytes;
use commitlog::{Buffers, Error, FetchOptions, Fetched, FileRange, RangeBudget, Reader, Sent};
use futures::{FutureExt, future::BoxFuture};
use model::Offset;
use parking_lot::Mutex;
use tokio::{runtime, time::Instant};

use crate::Pool;
use crate::large_read;

/// File ranges that wait for followers, each of which keeps a file open. Further reads are copied.
const RANGES_MAX: usize = 256;

/// These ranges take at most one in so many of the descriptors that the process may have.
const DESCRIPTORS_PER_RANGE: usize = 64;

/// Two buffers to check batches in.
const BUFFERS_BYTES: usize = 3 << 20;

/// After a stale range, a session gets copies for so long. Its next ranges would probably be stale too.
const COPIES_AFTER_STALE: Duration = Duration::from_secs(60);

/// What the sessions of all followers share.
#[derive(Clone)]
pub(super) struct Means {
    ranges: Arc<RangeBudget>,
    buffers: Arc<Buffers>,
    readers: Pool,
}

/// Makes the file ranges of one session.
pub(super) struct Files {
    means: Means,
    stale_at: Mutex<Option<Instant>>,
}

/// A file range in an answer.
struct RangeRegion {
    /// `None` only while it is dropped.
    range: Option<FileRange>,
    files: Arc<Files>,
}

// === impl Means ===

impl Means {
    pub(super) fn new(readers: Pool) -> Self {
        let ranges_max = RANGES_MAX.min(available::open_files() / DESCRIPTORS_PER_RANGE);
        Self {
            ranges: RangeBudget::new(ranges_max),
            buffers: Buffers::new(BUFFERS_BYTES),
            readers,
        }
    }
}

// === impl Files ===

impl Files {
    pub(super) fn new(means: &Means) -> Arc<Self> {
        Arc::new(Self {
            means: means.clone(),
            stale_at: Mutex::default(),
        })
    }

    /// As [`Reader::read_until`] up to the log's end. The ranges come before the copies, and end below `committed`.
    pub(super) fn read(
        self: &Arc<Self>,
        reader: &Reader,
        from: Offset,
        committed: Offset,
        bytes_max: usize,
    ) -> Result<(Vec<Part>, Vec<Bytes>), Error> {
        let stale_at = *self.stale_at.lock();
        let was_stale = stale_at.is_some_and(|at| at.elapsed() < COPIES_AFTER_STALE);
        let options = FetchOptions {
            ranges: Some(&self.means.ranges),
            buffers: Some(&self.means.buffers),
            admits: None,
        };
        let mut fetched = match from < committed && !was_stale {
            true => large_read::fetch_blocking(options, |options| {
                reader.fetch(from, committed, bytes_max, options)
            })?,
            false => Fetched::default(),
        };
        let Some(next) = fetched.next_offset() else {
            let batches = large_read::read_blocking(reader, from, reader.end_offset(), bytes_max)?;
            return Ok((Vec::new(), batches));
        };
        let in_files: usize = fetched.files.iter().map(FileRange::size_bytes).sum();
        let left = bytes_max.saturating_sub(in_files + size_of_runs(&fetched.batches));
        let fitting = FetchOptions {
            admits: Some(&|bytes| bytes <= left),
            ..FetchOptions::default()
        };
        // A follower that only ever reached the watermark would not catch up. The next read reports an error.
        if next >= committed
            && left > 0
            && let Ok(Fetched { batches: rest, .. }) =
                reader.fetch(next, reader.end_offset(), left, fitting)
            && size_of_runs(&rest) <= left
        {
            fetched.batches.extend(rest);
        }
        let parts = fetched.files.into_iter().map(|range| {
            Part::File(Box::new(RangeRegion {
                range: Some(range),
                files: self.clone(),
            }))
        });
        Ok((parts.collect(), fetched.batches))
    }
}

fn size_of_runs(runs: &[Bytes]) -> usize {
    runs.iter().map(Bytes::len).sum()
}

// === impl RangeRegion ===

/// A follower refuses batches that end in zeros, and asks again.
impl Region for RangeRegion {
    fn size_bytes(&self) -> usize {
        self.range.as_ref().map_or(0, FileRange::size_bytes)
    }

    fn send(&self, socket: BorrowedFd<'_>, skip: usize) -> io::Result<Option<usize>> {
        match self.range.as_ref().map(|range| range.send(socket, skip)) {
            Some(Ok(Sent::Bytes(sent))) => Ok(Some(sent)),
            Some(Err(error)) if error.kind() == io::ErrorKind::WouldBlock => Err(error),
            // An error of the file must not end the connection. One of the socket comes again with the next write.
            _ => {
                *self.files.stale_at.lock() = Some(Instant::now());
                Ok(None)
            }
        }
    }

    fn load(&self) -> BoxFuture<'static, Option<Bytes>> {
        let (range, readers) = (self.range.clone(), self.files.means.readers.clone());
        async move {
            let range = range?;
            readers.attempt(move || range.load().ok()).await.flatten()
        }
        .boxed()
    }
}

impl Drop for RangeRegion {
    fn drop(&mut self) {
        if let Some(range) = self.range.take()
            && range.may_close_file()
            && let Ok(runtime) = runtime::Handle::try_current()
        {
            runtime.spawn_blocking(move || drop(range));
        }
    }
}
