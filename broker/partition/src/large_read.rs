//! Reserves the memory of a large batch before it is read from the disk or inflated.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use broker_runtime::memory::{LARGE_BYTES, PROCESS, Reservation};
use bytes::Bytes;
use commitlog::{Error, FetchOptions, Fetched, Reader};
use model::Offset;

use crate::inflate::{self, Unreadable};

const ZSTD: u8 = 4;

/// The large batches that wait for consumers' sockets. A fetch claims room before it knows the size of its first batch.
#[derive(Debug)]
pub(crate) struct LargeReplies {
    bytes: AtomicUsize,
    /// One batch may exceed it.
    bytes_max: usize,
}

/// Counts in [`LargeReplies`] until it is dropped.
struct Counted {
    replies: Arc<LargeReplies>,
    bytes: usize,
    batch: Bytes,
}

/// Waits for the memory of a large batch.
pub(crate) fn fetch_blocking(
    options: FetchOptions<'_>,
    read: impl FnOnce(FetchOptions<'_>) -> Result<Fetched, Error>,
) -> Result<Fetched, Error> {
    let reserve = |bytes| Some((PROCESS.reserve_blocking(bytes), ()));
    fetch(options, reserve, read).map(|(fetched, _)| fetched)
}

/// The batches of [`Reader::read_until`], once the memory for them is there.
pub(crate) fn read_blocking(
    reader: &Reader,
    from: Offset,
    limit: Offset,
    bytes_max: usize,
) -> Result<Vec<Bytes>, Error> {
    let read = |options: FetchOptions<'_>| reader.fetch(from, limit, bytes_max, options);
    Ok(fetch_blocking(FetchOptions::default(), read)?.batches)
}

/// `None` if the payload may be too large to inflate without a reservation.
pub(crate) fn inflate_small(codec: u8, payload: &[u8]) -> Option<Result<Bytes, Unreadable>> {
    match inflate::inflate(codec, payload, 2 * LARGE_BYTES) {
        Err(Unreadable::TooLarge(_)) => None,
        // The window of Zstandard is bounded too.
        Err(_) if codec == ZSTD => None,
        inflated => Some(inflated),
    }
}

/// Inflates up to `max` bytes. The decoder's window takes as much again.
pub(crate) fn inflate_large<E: From<Unreadable>>(
    (codec, payload): (u8, &[u8]),
    max: usize,
    reserve: impl FnOnce(usize) -> Result<Reservation<'static>, E>,
) -> Result<Bytes, E> {
    if let Some(inflated) = inflate_small(codec, payload) {
        return Ok(inflated?);
    }
    let reservation = reserve(2 * max)?;
    let inflated = inflate::inflate(codec, payload, max)?;
    reservation.keep(inflated.len());
    Ok(inflated)
}

/// For a batch that the cluster has accepted.
pub(crate) fn inflate_blocking(codec: u8, payload: &[u8], max: usize) -> Result<Bytes, Unreadable> {
    inflate_large((codec, payload), max, |bytes| {
        Ok(PROCESS.reserve_blocking(bytes))
    })
}

impl LargeReplies {
    pub(crate) fn new(bytes_max: usize) -> Arc<Self> {
        let bytes = AtomicUsize::new(0);
        Arc::new(Self { bytes, bytes_max })
    }

    /// Finds nothing while there is no memory for a large first batch. The consumer asks again.
    pub(crate) fn fetch(
        self: &Arc<Self>,
        options: FetchOptions<'_>,
        read: impl FnOnce(FetchOptions<'_>) -> Result<Fetched, Error>,
    ) -> Result<Fetched, Error> {
        let reserve = |bytes| {
            let counted = self.count(bytes)?;
            Some((PROCESS.try_reserve_late(bytes)?, counted))
        };
        let (mut fetched, counted) = fetch(options, reserve, read)?;
        let large = fetched
            .batches
            .iter_mut()
            .find(|run| run.len() >= LARGE_BYTES);
        if let (Some(large), Some(mut counted)) = (large, counted) {
            counted.batch = std::mem::take(large);
            *large = Bytes::from_owner(counted);
        }
        Ok(fetched)
    }

    fn count(self: &Arc<Self>, bytes: usize) -> Option<Counted> {
        let add = |held| (held < PROCESS.level().bound(self.bytes_max)).then_some(held + bytes);
        self.bytes.try_update(Relaxed, Relaxed, add).ok()?;
        Some(Counted {
            replies: self.clone(),
            bytes,
            batch: Bytes::new(),
        })
    }
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.batch
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.replies.bytes.fetch_sub(self.bytes, Relaxed);
    }
}

fn fetch<T>(
    options: FetchOptions<'_>,
    reserve: impl Fn(usize) -> Option<(Reservation<'static>, T)>,
    read: impl FnOnce(FetchOptions<'_>) -> Result<Fetched, Error>,
) -> Result<(Fetched, Option<T>), Error> {
    let reserved = Cell::new(None);
    let admits = |bytes: usize| {
        if bytes < LARGE_BYTES {
            return true;
        }
        // The read has passed over an earlier batch.
        drop(reserved.take());
        let granted = reserve(bytes);
        let is_granted = granted.is_some();
        reserved.set(granted);
        is_granted
    };
    let fetched = read(FetchOptions {
        admits: Some(&admits),
        ..options
    })?;
    let kept = reserved.take().map(|(reservation, kept)| {
        reservation.keep(fetched.batches.iter().map(Bytes::len).sum());
        kept
    });
    Ok((fetched, kept))
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn a_large_batch_is_read_only_after_the_last_reply_has_gone() {
        let replies = LargeReplies::new(LARGE_BYTES);
        let read = |options: FetchOptions<'_>| {
            let batch = options.admits.unwrap()(LARGE_BYTES).then(|| vec![0; LARGE_BYTES].into());
            Ok(Fetched::from(Vec::from_iter(batch)))
        };
        let fetch = || {
            replies
                .fetch(FetchOptions::default(), read)
                .unwrap()
                .batches
        };
        let unread = fetch();
        assert_eq!((unread.len(), fetch().len()), (1, 0));
        drop(unread);
        assert_eq!(fetch().len(), 1);
    }
}
