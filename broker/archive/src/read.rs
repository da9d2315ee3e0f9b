//! Reads extents of objects: several in one request, several requests ahead, and each checked.

use std::ops::Range;

use bytes::Bytes;
use futures::future::{self, Either};
use futures::stream::{self, BoxStream};
use futures::{FutureExt, Stream, StreamExt, TryStreamExt};
use model::archive::ObjectName;
use tokio_util::task::AbortOnDropHandle;

use crate::bucket::READ_BYTES_MAX;
use crate::error::apart;
use crate::store::path_of;
use crate::upload::cancelled;
use crate::{Error, Extent, Store, frame};

/// A request grows up to this size.
const REQUEST_BYTES: u64 = 4 << 20;
/// It is cheaper to read so many bytes in vain than to make another request.
const HOLE_BYTES_MAX: u64 = 256 << 10;

/// One request. Each extent has a tag of the caller's.
pub(crate) struct Read<T> {
    object: ObjectName,
    range: Range<u64>,
    extents: Vec<(Extent, T)>,
}

/// The requests for these extents, in their order.
pub(crate) fn plan<T>(
    object: ObjectName,
    extents: impl IntoIterator<Item = (Extent, T)>,
) -> Vec<Read<T>> {
    let mut reads: Vec<Read<T>> = Vec::new();
    for (extent, tag) in extents {
        let range = range_of(extent);
        match reads.last_mut().filter(|read| read.may_grow_by(&range)) {
            Some(read) => {
                read.range.end = range.end;
                read.extents.push((extent, tag));
            }
            None => reads.push(Read {
                object,
                range,
                extents: vec![(extent, tag)],
            }),
        }
    }
    reads
}

impl<T> Read<T> {
    /// The bytes or the damage of each extent. It fails only if the request fails.
    pub(crate) async fn fetch(self, store: Store) -> Result<Vec<(T, Result<Bytes, Error>)>, Error> {
        let (object, start) = (self.object, self.range.start);
        let read = apart(get(&store, object, self.range).await)?;
        let check = |(extent, tag)| {
            let bytes = read
                .clone()
                .and_then(|all| cut(object, &all, start, extent));
            (tag, bytes)
        };
        Ok(self.extents.into_iter().map(check).collect())
    }

    fn may_grow_by(&self, next: &Range<u64>) -> bool {
        let hole = next.start.checked_sub(self.range.end);
        hole.is_some_and(|hole| hole <= HOLE_BYTES_MAX)
            && next.end - self.range.start <= REQUEST_BYTES
    }
}

pub(crate) async fn one(store: &Store, object: ObjectName, extent: Extent) -> Result<Bytes, Error> {
    let bytes = get(store, object, range_of(extent)).await?;
    cut(object, &bytes, extent.at, extent)
}

/// Runs `work` on up to `count` items at once, and keeps their order. The work goes on while the caller is busy.
pub(crate) fn ahead<I, T, F>(
    items: impl Stream<Item = Result<I, Error>> + Send + 'static,
    count: usize,
    work: impl Fn(I) -> F + Send + 'static,
) -> BoxStream<'static, Result<T, Error>>
where
    T: Send + 'static,
    F: Future<Output = Result<T, Error>> + Send + 'static,
{
    let start = move |item: Result<I, Error>| match item {
        Ok(item) => {
            let task = AbortOnDropHandle::new(tokio::spawn(work(item)));
            Either::Left(task.map(|joined| joined.unwrap_or_else(|_| Err(cancelled()))))
        }
        Err(error) => Either::Right(future::ready(Err(error))),
    };
    items.map(start).buffered(count).boxed()
}

/// The items of each list, one by one.
pub(crate) fn flat<T: Send + 'static>(
    lists: BoxStream<'static, Result<Vec<T>, Error>>,
) -> BoxStream<'static, Result<T, Error>> {
    let items = |list: Vec<T>| stream::iter(list).map(Ok::<T, Error>);
    lists.map_ok(items).try_flatten().boxed()
}

fn range_of(extent: Extent) -> Range<u64> {
    extent.at..extent.at.saturating_add(extent.len.into())
}

pub(crate) async fn get(
    store: &Store,
    object: ObjectName,
    range: Range<u64>,
) -> Result<Bytes, Error> {
    if range.end - range.start > READ_BYTES_MAX {
        return Err(Error::damaged(&object, "a part of it is too large"));
    }
    if range.is_empty() {
        return Ok(Bytes::new());
    }
    store.bucket.get(&path_of(&object), range).await
}

/// The extent within `bytes`, which were read from `start` on.
fn cut(object: ObjectName, bytes: &Bytes, start: u64, extent: Extent) -> Result<Bytes, Error> {
    let from = (extent.at - start) as usize;
    let Some(part) = bytes.get(from..from + extent.len as usize) else {
        return Err(Error::damaged(&object, "it is too short"));
    };
    if frame::crc(part) != extent.crc {
        let how = format!("the checksum from byte {} does not match", extent.at);
        return Err(Error::damaged(&object, &how));
    }
    Ok(bytes.slice_ref(part))
}
