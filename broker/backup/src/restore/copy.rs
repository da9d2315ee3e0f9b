//! Streams logs of a point into layouts, one chunk at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use archive::{Catalog, Chunk, Head, Store};
use broker_partition::tier::Stores;
use broker_runtime::disk::Disk;
use futures::StreamExt as _;
use machine::metadata::restore::Source;
use model::archive::LogKey;
use tokio_util::sync::CancellationToken;

use super::report::Tracked;
use super::tiered::Tiered;
use super::trouble::Trouble;
use super::{Restores, inherited};
use crate::source::Layout;
use crate::source::partitions::Inherited;

/// The logs of a point that one broker writes.
pub(super) struct Transfer {
    store: Store,
    catalog: Arc<Catalog>,
    logs: BTreeSet<LogKey>,
    /// About the size of the logs on the disk.
    bytes: u64,
}

/// Gives each log to the layout of its kind.
pub(super) struct Layouts {
    pub(super) partitions: Box<dyn Layout>,
    pub(super) shards: Box<dyn Layout>,
    pub(super) classic: Box<dyn Layout>,
}

impl Layout for Layouts {
    fn take(&mut self, log: LogKey, chunk: Chunk, is_from_slab: bool) -> io::Result<()> {
        let layout = match log {
            LogKey::Partition(_) => &mut self.partitions,
            LogKey::Classic(_) => &mut self.classic,
            LogKey::Shard(_) | LogKey::Metadata => &mut self.shards,
        };
        layout.take(log, chunk, is_from_slab)
    }

    fn finish(self: Box<Self>) -> io::Result<()> {
        self.partitions.finish()?;
        self.shards.finish()?;
        self.classic.finish()
    }
}

impl Transfer {
    /// A log that was never uploaded is left out, and begins empty.
    pub(super) async fn of(
        store: &Store,
        source: &Source,
        logs: Vec<LogKey>,
    ) -> Result<Self, Trouble> {
        let timeline = store.timeline(source.timeline);
        let catalog = Arc::new(timeline.catalog(source.point.number).await?);
        let logs = logs.into_iter();
        let logs: BTreeSet<_> = logs.filter(|log| catalog.heads.contains_key(log)).collect();
        Ok(Self {
            store: store.clone(),
            bytes: catalog.bytes(logs.iter().copied()),
            logs,
            catalog,
        })
    }

    /// Moves the start of each tiered log to its local start. Returns the producers at those offsets.
    pub(super) async fn leave_in_store(
        &mut self,
        tiered: &Tiered,
        stores: &Stores,
    ) -> Result<Inherited, Trouble> {
        let logs = self.logs.iter().copied();
        self.bytes = tiered.local_bytes(&self.catalog, logs.clone());
        let local_starts = tiered.local_starts((stores, &self.catalog), logs).await?;
        let mut inherited = Inherited::new();
        for (log, local_start) in local_starts {
            if let Some(head) = Arc::make_mut(&mut self.catalog).heads.get_mut(&log) {
                head.start = local_start.offset;
                inherited.insert(log, local_start.producers);
            }
        }
        Ok(inherited)
    }

    pub(super) fn catalog(&self) -> Arc<Catalog> {
        Arc::clone(&self.catalog)
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn heads(&self, is_wanted: fn(&LogKey) -> bool) -> BTreeMap<LogKey, Head> {
        let head = |log: &LogKey| Some((*log, self.catalog.heads.get(log)?.clone()));
        let logs = self.logs.iter().filter(|log| is_wanted(log));
        logs.filter_map(head).collect()
    }

    /// After `stop` it returns as soon as no thread is writing.
    pub(super) async fn run(
        &self,
        mut layout: Box<dyn Layout>,
        stores: &Stores,
        tracked: &Tracked,
        stop: &CancellationToken,
    ) -> Result<(), Trouble> {
        let timeline = self.store.timeline(self.catalog.summary.timeline);
        let mut chunks = inherited::replay((&timeline, stores), self.catalog(), self.logs.clone());
        let (mut done, total) = (0, self.bytes());
        loop {
            let Some(next) = stop.run_until_cancelled(chunks.next()).await else {
                return Err(Trouble::Passing("the restore has ended".to_owned()));
            };
            let Some((log, chunk, is_from_slab)) = next.transpose()? else {
                return blocking(move || layout.finish()).await;
            };
            done += chunk.bytes.len() as u64;
            let take = move || layout.take(log, chunk, is_from_slab).map(|()| layout);
            layout = blocking(take).await?;
            tracked.edit(|progress| (progress.bytes, progress.problem) = (done.min(total), None));
        }
    }
}

/// Refuses `needed` bytes if they would leave less than `reserve` free.
pub(super) async fn check_room(
    restores: &Restores,
    needed: u64,
    reserve: u64,
) -> Result<(), Trouble> {
    let free = restores.on_disk(Disk::holding).await?.free_bytes;
    let room = free.saturating_sub(reserve);
    match needed > room {
        true => Err(Trouble::Disk(format!(
            "the restored data take {} MiB, and the disk has room for {} MiB; enlarge the disks",
            needed.div_ceil(1 << 20),
            room >> 20
        ))),
        false => Ok(()),
    }
}

pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> Result<T, Trouble> {
    let done = tokio::task::spawn_blocking(work).await;
    Ok(done.map_err(io::Error::other)??)
}
