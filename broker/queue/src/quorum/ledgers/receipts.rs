//! The keys of one ledger on one member: recent changes in memory, the rest in a [`Tree`].
//!
//! After a crash the member applies its log again from its last snapshot, and must decide as it did before. So the tree is
//! never ahead of a durable snapshot. Each snapshot ends a *generation* of changes and holds it. The next snapshot moves that
//! generation into the tree.

use std::io;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use machine::ledger::{Entry, Key, Store};
use parking_lot::Mutex;

use super::changes::Changes;
use super::tree::{Resources, Tree};

pub(super) struct Receipts {
    dir: PathBuf,
    resources: Arc<Resources>,
    layers: Mutex<Layers>,
    tree: OnceLock<Tree>,
    /// The generation that the tree has reached. Held while the tree is written.
    flushed: Mutex<u64>,
}

#[derive(Default)]
struct Layers {
    open: Changes,
    /// Oldest first.
    ended: Vec<Arc<Generation>>,
    last: u64,
}

pub(super) struct Generation {
    pub(super) number: u64,
    /// The ledger's oldest receipt at its end.
    first: u64,
    pub(super) changes: Changes,
}

/// A failed read is left in `lost`, which stops the member.
pub(super) struct Access<'a> {
    receipts: &'a Receipts,
    lost: &'a mut Option<io::Error>,
}

impl Receipts {
    pub(super) fn new(dir: PathBuf, resources: Arc<Resources>) -> Self {
        Self {
            dir,
            resources,
            layers: Mutex::default(),
            tree: OnceLock::new(),
            flushed: Mutex::new(0),
        }
    }

    pub(super) fn access<'a>(&'a self, lost: &'a mut Option<io::Error>) -> Access<'a> {
        Access {
            receipts: self,
            lost,
        }
    }

    /// Speeds up the next look-ups of these keys in the recent changes.
    pub(super) fn prefetch(&self, keys: &[Key]) {
        let layers = self.layers.lock();
        layers.open.prefetch(keys);
        for ended in &layers.ended {
            ended.changes.prefetch(keys);
        }
    }

    /// Returns the number of the generation.
    pub(super) fn end_generation(&self, first: u64) -> u64 {
        let mut layers = self.layers.lock();
        layers.last += 1;
        let ended = Generation {
            number: layers.last,
            first,
            changes: std::mem::take(&mut layers.open),
        };
        layers.ended.push(Arc::new(ended));
        layers.last
    }

    /// The generation of the tree, and the later ones up to `last`.
    pub(super) fn unflushed(&self, last: u64) -> (u64, Vec<Arc<Generation>>) {
        let flushed = self.flushed.lock();
        (
            *flushed,
            self.layers
                .lock()
                .ended
                .iter()
                .filter(|ended| ended.number <= last)
                .cloned()
                .collect(),
        )
    }

    /// Moves the generations up to `last` into the tree.
    pub(super) fn flush(&self, last: u64) -> io::Result<()> {
        let mut flushed = self.flushed.lock();
        let ended: Vec<_> = self
            .layers
            .lock()
            .ended
            .iter()
            .filter(|ended| ended.number <= last)
            .cloned()
            .collect();
        for generation in ended {
            if !generation.changes.list().is_empty() {
                let tree = self.open_tree()?;
                tree.ingest(generation.number, generation.changes.sorted().map(Ok))?;
                *flushed = generation.number;
                if let Err(error) = tree.compact(generation.first) {
                    tracing::warn!(dir = %self.dir.display(), %error, "receipts are not compacted; the next snapshot tries again");
                }
                if let Err(error) = tree.renew_filter() {
                    tracing::warn!(dir = %self.dir.display(), %error, "the filter of receipts is not renewed; the next snapshot tries again");
                }
            }
            self.layers
                .lock()
                .ended
                .retain(|ended| ended.number > generation.number);
        }
        Ok(())
    }

    /// The keys of the tree, for a snapshot that ends with generation `last`.
    pub(super) fn stored(
        &self,
        last: u64,
    ) -> io::Result<impl Iterator<Item = io::Result<(Key, Option<Entry>)>> + use<>> {
        let flushed = self.flushed.lock();
        if *flushed > last {
            return Err(io::Error::other("a newer snapshot has replaced this one"));
        }
        Ok(self.tree.get().map(Tree::entries).into_iter().flatten())
    }

    /// Takes the keys of another member's tree. The directory is empty.
    pub(super) fn fill(
        &self,
        base: u64,
        sorted: impl Iterator<Item = io::Result<(Key, Option<Entry>)>>,
    ) -> io::Result<()> {
        self.open_tree()?.ingest(base, sorted)
    }

    /// Continues from a snapshot that holds the changes after generation `base` up to `last`.
    pub(super) fn resume(&self, base: u64, last: u64, changes: Changes) -> io::Result<()> {
        let flushed = if self.dir.exists() {
            self.open_tree()?.generation()?
        } else {
            0
        };
        if !(base..=last).contains(&flushed) {
            let reason = format!(
                "the receipts in {} are of generation {flushed}, and the snapshot needs {base}",
                self.dir.display()
            );
            return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
        }
        *self.flushed.lock() = flushed;
        let ended = (flushed < last).then(|| {
            Arc::new(Generation {
                number: last,
                first: 0,
                changes,
            })
        });
        *self.layers.lock() = Layers {
            open: Changes::new(),
            ended: Vec::from_iter(ended),
            last,
        };
        Ok(())
    }

    fn open_tree(&self) -> io::Result<&Tree> {
        if let Some(tree) = self.tree.get() {
            return Ok(tree);
        }
        let tree = Tree::open(&self.dir, &self.resources)?;
        // A snapshot will count on these directories.
        for dir in self.dir.ancestors().skip(1).take(4) {
            durable::sync_directory(dir)?;
        }
        Ok(self.tree.get_or_init(|| tree))
    }
}

impl Store for Access<'_> {
    fn get(&mut self, key: &Key) -> Option<Entry> {
        let layers = self.receipts.layers.lock();
        let ended = layers.ended.iter().rev().map(|ended| &ended.changes);
        if let Some((_, entry)) = std::iter::once(&layers.open)
            .chain(ended)
            .find_map(|changes| changes.get(key))
        {
            return *entry;
        }
        drop(layers);
        self.receipts.tree.get()?.get(key).unwrap_or_else(|error| {
            self.lost.get_or_insert(error);
            None
        })
    }

    fn put(&mut self, key: Key, entry: Option<Entry>) {
        self.receipts.layers.lock().open.insert(key, entry);
    }
}
