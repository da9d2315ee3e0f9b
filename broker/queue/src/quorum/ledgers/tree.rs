//! The keys of one ledger on this member's disk, in an LSM tree.
//!
//! The tree has no write-ahead log and no threads. It only takes sorted runs, and compacts when it is asked to.

mod filter;
mod leftovers;
#[cfg(test)]
mod tests;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use lsm_tree::compaction::Leveled;
use lsm_tree::compaction::filter::{CompactionFilter, Context, Factory, ItemAccessor, Verdict};
use lsm_tree::config::PinningPolicy;
use lsm_tree::{
    AbstractTree as _, AnyTree, Cache, Config, DescriptorTable, Guard as _, SeqNo,
    SequenceNumberCounter,
};
use machine::ledger::{Entry, Key};

use self::filter::{Filter, Room};
use crate::ledger::call;

/// Of the block cache and the filters together. The filter of 100 million keys needs 125 MB.
const MEMORY_BYTES_MAX: usize = 176 << 20;
/// The cache keeps the blocks of deleted tables, so it always fills up. New keys seldom need it.
const CACHE_BYTES_MAX: usize = 32 << 20;
const OPEN_FILES_MAX: usize = 256;
/// Holds the generation that the tree has reached. It sorts behind every key.
const GENERATION: [u8; 17] = [0xff; 17];
/// Each generation has its own range of sequence numbers, for its run and the compactions after it.
const SEQUENCE_BITS: u32 = 16;
const COMPACTIONS_MAX: usize = 8;
/// Each run spans all keys, so a merge of the new runs rewrites the whole level below them. This is that level's size.
const LEVEL_BYTES: u64 = 256 << 20;
/// From this size on, a tree collects more runs for each merge.
const LARGE_BYTES: u64 = 16 << 20;
const RUNS_OF_SMALL: u8 = 4;
const RUNS_OF_LARGE: u8 = 16;
pub(super) const ENTRY_BYTES_MAX: usize = 48;

/// One block cache, one set of open files and the memory for filters, for all trees of a broker. The first tree makes the cache.
pub(crate) struct Resources {
    cache_bytes: usize,
    filters: Arc<Room>,
    made: OnceLock<(Arc<Cache>, Arc<DescriptorTable>)>,
}

pub(super) struct Tree {
    dir: PathBuf,
    tree: AnyTree,
    filter: Filter,
    sequence: SequenceNumberCounter,
    expiry: Expiry,
}

/// Drops the receipts below a number during compaction.
#[derive(Clone, Default)]
struct Expiry(Arc<AtomicU64>);

impl Resources {
    pub(crate) fn new(queue_memory_bytes: usize) -> Self {
        let bytes = MEMORY_BYTES_MAX.min(queue_memory_bytes / 4);
        let cache_bytes = CACHE_BYTES_MAX.min(bytes / 4);
        Self {
            cache_bytes,
            filters: Arc::new(Room::new(bytes - cache_bytes)),
            made: OnceLock::new(),
        }
    }
}

impl Tree {
    pub(super) fn open(dir: &Path, resources: &Resources) -> io::Result<Self> {
        let (cache, files) = resources.made.get_or_init(|| {
            (
                Arc::new(Cache::with_capacity_bytes(resources.cache_bytes as u64)),
                Arc::new(DescriptorTable::new(OPEN_FILES_MAX)),
            )
        });
        let (sequence, expiry) = (SequenceNumberCounter::default(), Expiry::default());
        // Small blocks of filters and indexes are read when they are needed, so opening does not depend on the size.
        let config = Config::new(dir, sequence.clone(), SequenceNumberCounter::default())
            .use_cache(cache.clone())
            .use_descriptor_table(Some(files.clone()))
            .filter_block_partitioning_policy(PinningPolicy::all(true))
            .index_block_partitioning_policy(PinningPolicy::all(true))
            .filter_block_pinning_policy(PinningPolicy::all(false))
            .index_block_pinning_policy(PinningPolicy::all(false))
            .with_compaction_filter_factory(Some(Arc::new(expiry.clone())));
        Ok(Self {
            dir: dir.to_owned(),
            tree: config.open().map_err(failed)?,
            filter: Filter::new(resources.filters.clone()),
            sequence,
            expiry,
        })
    }

    pub(super) fn get(&self, key: &Key) -> io::Result<Option<Entry>> {
        if !self.filter.may_have(key) {
            return Ok(None);
        }
        self.tree
            .get(key, SeqNo::MAX)
            .map_err(failed)?
            .map(|value| decode(&value))
            .transpose()
    }

    pub(super) fn generation(&self) -> io::Result<u64> {
        self.tree
            .get(GENERATION, SeqNo::MAX)
            .map_err(failed)?
            .map_or(Ok(0), |value| decode(&value))
    }

    /// Writes and syncs all of `sorted` or nothing.
    pub(super) fn ingest(
        &self,
        generation: u64,
        sorted: impl Iterator<Item = io::Result<(Key, Option<Entry>)>>,
    ) -> io::Result<()> {
        leftovers::removed_after_failure(&self.dir, || self.write_run(generation, sorted))
    }

    fn write_run(
        &self,
        generation: u64,
        sorted: impl Iterator<Item = io::Result<(Key, Option<Entry>)>>,
    ) -> io::Result<()> {
        self.sequence.fetch_max((generation + 1) << SEQUENCE_BITS);
        let mut run = self.tree.ingestion().map_err(failed)?;
        let mut buffer = [0; ENTRY_BYTES_MAX];
        for item in sorted {
            match item? {
                (key, Some(entry)) => {
                    self.filter.add(&key);
                    run.write(key, encode(&entry, &mut buffer)?)
                }
                (key, None) => run.write_tombstone(key),
            }
            .map_err(failed)?;
        }
        run.write(GENERATION, call::encode(&generation))
            .map_err(failed)?;
        run.finish().map_err(failed)
    }

    /// No snapshot that can still be restored counts a receipt below `first`.
    pub(super) fn compact(&self, first: u64) -> io::Result<()> {
        self.expiry.0.store(first, Ordering::Relaxed);
        let runs = if self.tree.disk_space() < LARGE_BYTES {
            RUNS_OF_SMALL
        } else {
            RUNS_OF_LARGE
        };
        let strategy = Leveled::default()
            .with_l0_threshold(runs)
            .with_table_target_size(LEVEL_BYTES / u64::from(runs));
        for _ in 0..COMPACTIONS_MAX {
            let before = self.sequence.get();
            // Readers always read the newest version, so every older one may go.
            leftovers::removed_after_failure(&self.dir, || {
                let strategy = Arc::new(strategy.clone());
                self.tree.compact(strategy, SeqNo::MAX).map_err(failed)
            })?;
            if self.sequence.get() == before {
                break;
            }
        }
        Ok(())
    }

    /// Keeps the filter in step with the tree's size. No run may be written meanwhile.
    pub(super) fn renew_filter(&self) -> io::Result<()> {
        self.filter.renew(self.tree.approximate_len(), |range| {
            let items = self.tree.range::<Key, _>(range, SeqNo::MAX, None);
            items.filter_map(|item| match item.key() {
                Ok(key) => Key::try_from(&*key).ok().map(Ok),
                Err(error) => Some(Err(failed(error))),
            })
        })
    }

    /// The keys in order, as they are now.
    pub(super) fn entries(&self) -> impl Iterator<Item = io::Result<(Key, Option<Entry>)>> + use<> {
        self.tree
            .iter(SeqNo::MAX, None)
            .filter_map(|item| match item.into_inner() {
                Ok((key, value)) => Key::try_from(&*key)
                    .ok()
                    .map(|key| Ok((key, Some(decode(&value)?)))),
                Err(error) => Some(Err(failed(error))),
            })
    }
}

impl Factory for Expiry {
    fn name(&self) -> &str {
        "expiry"
    }

    fn make_filter(&self, _: &Context) -> Box<dyn CompactionFilter> {
        Box::new(self.clone())
    }
}

impl CompactionFilter for Expiry {
    fn filter_item(&mut self, item: ItemAccessor<'_>, _: &Context) -> lsm_tree::Result<Verdict> {
        let first = self.0.load(Ordering::Relaxed);
        let is_expired = first > 0
            && item.key().len() < GENERATION.len()
            && call::decode(&item.value()?).is_ok_and(|entry: Entry| entry.is_below(first));
        Ok(if is_expired {
            Verdict::Remove
        } else {
            Verdict::Keep
        })
    }
}

/// The bytes of [`call::encode`], without an allocation.
pub(super) fn encode<'a>(
    entry: &Entry,
    buffer: &'a mut [u8; ENTRY_BYTES_MAX],
) -> io::Result<&'a [u8]> {
    let encoded = postcard::to_slice(entry, buffer.as_mut_slice())
        .map_err(|error| io::Error::other(error.to_string()))?;
    Ok(encoded)
}

pub(super) fn decode<T: serde::de::DeserializeOwned>(value: &[u8]) -> io::Result<T> {
    call::decode(value).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// Keeps the kind of an IO error, because a snapshot waits while the disk is full.
fn failed(error: lsm_tree::Error) -> io::Error {
    match error {
        lsm_tree::Error::Io(error) => error,
        other => io::Error::new(
            io::ErrorKind::InvalidData,
            format!("the receipts of a ledger are damaged: {other}"),
        ),
    }
}
