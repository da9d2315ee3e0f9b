//! Reads logs back as they were at a point: first the slabs of all logs, then their pieces, point by point.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use model::archive::{LogKey, ManifestRef};

use crate::read::{self, Read, ahead, flat};
use crate::{Catalog, Chunk, Error, Head, Parcel, Piece, Point, Slab, Timeline};

/// Requests of about 4 MiB each.
const READS_AHEAD: usize = 8;
const INDEXES_AHEAD: usize = 8;
/// The time of a chunk from a parcel.
const NO_TIME: i64 = -1;

type Reads = BoxStream<'static, Result<Read<Tag>, Error>>;

/// A chunk without its bytes.
struct Tag {
    log: LogKey,
    from: i64,
    to: i64,
    max_time_ms: i64,
    is_from_slab: bool,
}

/// Adds up the pieces of each log. They must have the size that the log's head says.
pub(crate) struct Tally {
    catalog: Arc<Catalog>,
    /// For each log that has pieces: its first point, and the bytes so far.
    logs: BTreeMap<LogKey, (u64, u64)>,
}

impl Timeline {
    /// For each log the chunks of its slabs (`true`), then its pieces (`false`). The chunks of different logs are interleaved.
    ///
    /// Chunks that the head does not need at all are left out. A log without a head has no chunk. The stream ends after
    /// its first error, and the logs are whole only if it ends without one.
    pub fn replay(
        &self,
        catalog: Arc<Catalog>,
        logs: BTreeSet<LogKey>,
    ) -> BoxStream<'static, Result<(LogKey, Chunk, bool), Error>> {
        let is_incomplete = |log: &&LogKey| {
            catalog
                .heads
                .get(log)
                .is_some_and(|head| !head.is_complete())
        };
        if let Some(log) = logs.iter().find(is_incomplete) {
            let number = catalog.summary.point.number;
            let text = format!("point {number} lacks the older part of {log}: use a later point");
            return stream::iter([Err(Error::new(text))]).boxed();
        }
        let slabs = self.slab_reads(&catalog, &logs);
        let reads = slabs.chain(self.piece_reads(Tally::new(catalog, logs)));
        self.chunks(reads.boxed())
    }

    /// The pieces of each log from its own first point to `last`, in order. The caller knows that they continue its logs.
    pub fn pieces(
        &self,
        firsts: BTreeMap<LogKey, u64>,
        last: u64,
    ) -> BoxStream<'static, Result<(LogKey, Chunk, bool), Error>> {
        let numbers = firsts.values().copied().min().unwrap_or(u64::MAX)..=last;
        let reads = move |point: Point| {
            let (mut reads, number) = (Vec::new(), point.summary.point.number);
            let is_wanted = |piece: &Piece| firsts.get(&piece.log).is_some_and(|of| *of <= number);
            for mut parcel in point.body.parcels {
                parcel.pieces.retain(is_wanted);
                reads.extend(parcel_reads(parcel));
            }
            reads
        };
        self.chunks(flat(self.points(numbers).map_ok(reads).boxed()))
    }

    fn chunks(&self, reads: Reads) -> BoxStream<'static, Result<(LogKey, Chunk, bool), Error>> {
        let store = self.store.clone();
        let fetch = move |read: Read<Tag>| read.fetch(store.clone());
        let chunks = flat(ahead(reads, READS_AHEAD, fetch)).map(|fetched| {
            let (tag, bytes) = fetched?;
            let chunk = Chunk {
                from: tag.from,
                to: tag.to,
                max_time_ms: tag.max_time_ms,
                bytes: bytes?,
            };
            Ok((tag.log, chunk, tag.is_from_slab))
        });
        until_error(chunks.boxed())
    }

    fn slab_reads(&self, catalog: &Catalog, logs: &BTreeSet<LogKey>) -> Reads {
        let with_base = |&log: &LogKey| {
            let head = catalog.heads.get(&log)?;
            Some((log, head.base()?, head.clone()))
        };
        let bases: Vec<_> = logs.iter().filter_map(with_base).collect();
        let store = self.store.clone();
        let slabs = move |(log, base, head): (LogKey, ManifestRef, Head)| {
            let store = store.clone();
            async move {
                let slabs = store.manifest(&base).await?.slabs.into_iter();
                let needed = slabs.filter(|slab| head.reads_block(slab.from, slab.to));
                Ok(needed.map(|slab| (log, slab, head.clone())).collect())
            }
        };
        let slabs = flat(ahead(stream::iter(bases).map(Ok), INDEXES_AHEAD, slabs));
        let store = self.store.clone();
        let reads = move |(log, slab, head): (LogKey, Slab, Head)| {
            let store = store.clone();
            async move {
                let blocks = store.footer(&slab).await?.blocks.into_iter();
                let needed = blocks.filter(|block| head.reads_block(block.from, block.to));
                let extents = needed.map(|block| {
                    let tag = Tag {
                        log,
                        from: block.from,
                        to: block.to,
                        max_time_ms: block.max_time_ms,
                        is_from_slab: true,
                    };
                    (block.extent, tag)
                });
                Ok(read::plan(slab.object, extents))
            }
        };
        flat(ahead(slabs, INDEXES_AHEAD, reads))
    }

    fn piece_reads(&self, tally: Tally) -> Reads {
        let points = self.points(tally.first_point()..=tally.catalog.summary.point.number);
        let state = (self.clone(), points, tally);
        let lists = stream::try_unfold(state, |(this, mut points, mut tally)| async move {
            let Some(point) = points.try_next().await? else {
                let wrong = tally.wrong().next();
                let number = tally.catalog.summary.point.number;
                return wrong.map_or(Ok(None), |log| Err(this.wrong_size(number, log)));
            };
            let reads = tally.reads(point);
            Ok(Some((reads, (this, points, tally))))
        });
        flat(lists.boxed())
    }

    pub(crate) fn wrong_size(&self, number: u64, log: LogKey) -> Error {
        let how = format!("the pieces of {log} do not add up");
        Error::damaged(&self.path(number), &how)
    }
}

impl Tally {
    pub(crate) fn new(catalog: Arc<Catalog>, logs: impl IntoIterator<Item = LogKey>) -> Self {
        let with_pieces = |log| Some((log, (catalog.heads.get(&log)?.since?.number, 0)));
        let logs = logs.into_iter().filter_map(with_pieces).collect();
        Self { catalog, logs }
    }

    /// The first point with a piece. It is behind the catalog's point if there is none.
    pub(crate) fn first_point(&self) -> u64 {
        let first = self.logs.values().map(|&(since, _)| since).min();
        first.unwrap_or(u64::MAX)
    }

    /// Counts a piece of the point `number`, and says whether it belongs to its log.
    pub(crate) fn count(&mut self, number: u64, piece: &Piece) -> bool {
        match self.logs.get_mut(&piece.log) {
            Some((since, bytes)) if *since <= number => {
                *bytes += u64::from(piece.extent.len);
                true
            }
            _ => false,
        }
    }

    /// The logs whose pieces do not have the size that they should.
    pub(crate) fn wrong(&self) -> impl Iterator<Item = LogKey> {
        let heads = &self.catalog.heads;
        let logs = self.logs.iter();
        logs.filter_map(move |(log, &(_, bytes))| (heads.get(log)?.bytes != bytes).then_some(*log))
    }

    fn reads(&mut self, point: Point) -> Vec<Read<Tag>> {
        let mut reads = Vec::new();
        for mut parcel in point.body.parcels {
            parcel.pieces.retain(|piece| {
                let is_read = |head: &Head| head.reads_piece(piece.from, piece.to);
                self.count(point.summary.point.number, piece)
                    && self.catalog.heads.get(&piece.log).is_some_and(is_read)
            });
            reads.extend(parcel_reads(parcel));
        }
        reads
    }
}

impl Head {
    /// Whether a replay reads this range of the slabs. A base is read whole.
    pub(crate) fn reads_block(&self, from: i64, to: i64) -> bool {
        self.has_base || to > self.start || from >= self.start
    }

    /// Whether a replay reads a piece with this range.
    pub(crate) fn reads_piece(&self, from: i64, to: i64) -> bool {
        let is_beyond = |base: ManifestRef| to > base.end || from >= base.end;
        self.reads_block(from, to) && self.base().is_none_or(is_beyond)
    }
}

impl Catalog {
    /// About what a replay of these logs reads.
    pub fn bytes(&self, logs: impl Iterator<Item = LogKey>) -> u64 {
        let heads = logs.filter_map(|log| self.heads.get(&log));
        let sizes = heads.flat_map(|head| [head.bytes, head.base().map_or(0, |base| base.bytes)]);
        sizes.fold(0, u64::saturating_add)
    }

    /// The oldest point that a replay of all logs reads.
    pub(crate) fn first_needed(&self) -> u64 {
        let firsts = self.heads.values().filter_map(|head| head.since);
        firsts.fold(self.summary.checkpoint, |first, since| {
            first.min(since.number)
        })
    }
}

fn parcel_reads(parcel: Parcel) -> Vec<Read<Tag>> {
    let extents = parcel.pieces.into_iter().map(|piece| {
        let tag = Tag {
            log: piece.log,
            from: piece.from,
            to: piece.to,
            max_time_ms: NO_TIME,
            is_from_slab: false,
        };
        (piece.extent, tag)
    });
    read::plan(parcel.object, extents)
}

fn until_error<T: Send + 'static>(
    items: BoxStream<'static, Result<T, Error>>,
) -> BoxStream<'static, Result<T, Error>> {
    let next = |items: Option<BoxStream<'static, Result<T, Error>>>| async move {
        let mut items = items?;
        let item = items.next().await?;
        let rest = item.is_ok().then_some(items);
        Some((item, rest))
    };
    stream::unfold(Some(items), next).fuse().boxed()
}
