//! The keys of one ledger on this member's disk, in an LSM tree.
//!
//! The tree has no write-ahead log and no threads. It only takes sorted runs, and compacts when it is asked to.

mod leftovers;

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

use crate::ledger::call;

/// The filters of 100 million keys take 125 MB.
const CACHE_BYTES_MAX: usize = 176 << 20;
const OPEN_FILES_MAX: usize = 256;
/// Holds the generation that the tree has reached. It sorts behind every key.
const GENERATION: [u8; 17] = [0xff; 17];
/// Each generation has its own range of sequence numbers, for its run and the compactions after it.
const SEQUENCE_BITS: u32 = 16;
const COMPACTIONS_MAX: usize = 8;

/// One block cache and one set of open files for all trees of a broker. Nothing is allocated before the first tree.
pub(crate) struct Resources {
    cache_bytes: usize,
    made: OnceLock<(Arc<Cache>, Arc<DescriptorTable>)>,
}

pub(super) struct Tree {
    dir: PathBuf,
    tree: AnyTree,
    sequence: SequenceNumberCounter,
    expiry: Expiry,
}

/// Drops the receipts below a number during compaction.
#[derive(Clone, Default)]
struct Expiry(Arc<AtomicU64>);

impl Resources {
    pub(crate) fn new(queue_memory_bytes: usize) -> Self {
        Self {
            cache_bytes: CACHE_BYTES_MAX.min(queue_memory_bytes / 4),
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
            sequence,
            expiry,
        })
    }

    pub(super) fn get(&self, key: &Key) -> io::Result<Option<Entry>> {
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
        for item in sorted {
            match item? {
                (key, Some(entry)) => run.write(key, call::encode(&entry)),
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
        for _ in 0..COMPACTIONS_MAX {
            let before = self.sequence.get();
            // Readers always read the newest version, so every older one may go.
            leftovers::removed_after_failure(&self.dir, || {
                let strategy = Arc::new(Leveled::default());
                self.tree.compact(strategy, SeqNo::MAX).map_err(failed)
            })?;
            if self.sequence.get() == before {
                break;
            }
        }
        Ok(())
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
