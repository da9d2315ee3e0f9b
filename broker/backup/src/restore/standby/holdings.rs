//! The logs that one broker of a standby holds, and their moves from step to step. The methods of [`Holdings`] block.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, OpenOptions};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use broker_partition::backup::{Followed, Restoration};
use broker_raft::Groups;
use machine::metadata::image::Image;
use model::archive::LogKey;
use model::{Offset, TopicPartition, batch};
use parking_lot::Mutex;

use super::super::directory::unless_missing;
use super::super::trouble::Trouble;
use super::super::{Restores, copy};
use super::machines::Machines;
use super::spool;
use super::state::{self, Folder, Held, Place, State};
use crate::source::{classic, partitions};

/// The holdings, for tasks.
pub(super) struct Shared {
    pub(super) restores: Restores,
    /// `None` after a failure. The holdings are then opened again.
    holdings: Arc<Mutex<Option<Holdings>>>,
}

pub(super) struct Holdings {
    restores: Restores,
    folder: Folder,
    pub(super) held: Option<Arc<State>>,
    pub(super) fetched: Option<Arc<State>>,
    /// An unfinished or dropped fetch may have written to the spools.
    has_leftovers: bool,
    logs: Followed,
    machines: Machines,
}

impl Shared {
    pub(super) fn new(restores: Restores) -> Self {
        let holdings = Arc::default();
        Self { restores, holdings }
    }

    /// Finishes an interrupted adoption, and replays the machines.
    pub(super) async fn open(&self) -> Result<(), Trouble> {
        let (restores, holdings) = (self.restores.clone(), Arc::clone(&self.holdings));
        let open = move || Holdings::new(restores).map(|new| *holdings.lock() = Some(new));
        self.beside(open).await?;
        self.work(Holdings::resume).await
    }

    pub(super) async fn close(&self) -> Result<(), Trouble> {
        let holdings = Arc::clone(&self.holdings);
        let close = move || {
            *holdings.lock() = None;
            Ok(())
        };
        self.beside(close).await
    }

    /// The held and the fetched state. `None` unless the holdings are open.
    pub(super) async fn states(&self) -> Option<[Option<Arc<State>>; 2]> {
        let _turn = self.restores.0.disk.lock().await;
        let holdings = self.holdings.lock();
        (holdings.as_ref()).map(|of| [of.held.clone(), of.fetched.clone()])
    }

    pub(super) async fn work<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Holdings) -> io::Result<T> + Send + 'static,
    ) -> Result<T, Trouble> {
        let holdings = Arc::clone(&self.holdings);
        let guarded = move || {
            let mut holdings = holdings.lock();
            let closed = || io::Error::other("the standby's logs are not open");
            let done = work(holdings.as_mut().ok_or_else(closed)?);
            if let Err(error) = &done
                && let Some(broken) = holdings.take()
                && spool::is_loss(error)
            {
                broken.folder.forget()?;
            }
            done
        };
        self.beside(guarded).await
    }

    /// Runs on a thread. The next work waits for it, also if this future is dropped.
    pub(super) async fn beside<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> io::Result<T> + Send + 'static,
    ) -> Result<T, Trouble> {
        let turn = Arc::clone(&self.restores.0.disk).lock_owned().await;
        copy::blocking(move || {
            let _turn = turn;
            work()
        })
        .await
    }
}

impl Holdings {
    fn new(restores: Restores) -> io::Result<Self> {
        let (own, folder) = (&restores.0, Folder::of(&restores.0.directory));
        let logs = Followed::new(&own.directory, &own.config)?;
        // This also makes the names of the standby's folder and of the partitions' folder durable.
        durable::create_directory(&folder.spools())?;
        Ok(Self {
            held: State::read(&folder.held())?.map(Arc::new),
            fetched: State::read(&folder.fetched())?.map(Arc::new),
            has_leftovers: true,
            logs,
            machines: Machines::new(&own.directory, &own.queue_config),
            folder,
            restores,
        })
    }

    fn resume(&mut self) -> io::Result<()> {
        if self.folder.adopting().try_exists()? {
            let state = State::read(&self.folder.adopting())?;
            self.fetched = None;
            self.apply(Arc::new(state.ok_or_else(|| spool::loss("adopting"))?))?;
        }
        let Some(state) = self.held.clone() else {
            return Ok(());
        };
        let parent = self.parent(&state)?;
        for (partition, held) in partitions_of(&state) {
            self.settle(&parent, partition, held)?;
        }
        self.machines.advance_shards(&state)
    }

    pub(super) fn image(&mut self, metadata: &Held) -> io::Result<Image> {
        self.machines.image(metadata)
    }

    /// The primary's metadata in that state.
    pub(super) fn parent(&mut self, state: &State) -> io::Result<Image> {
        let metadata = state.logs.get(&LogKey::Metadata);
        self.image(metadata.ok_or_else(|| spool::loss("no metadata"))?)
    }

    /// Drops a fetched step, and returns the held state.
    pub(super) fn begin_fetch(&mut self) -> io::Result<Option<Arc<State>>> {
        self.folder.clear_next()?;
        let has_leftovers = std::mem::replace(&mut self.has_leftovers, true);
        if self.fetched.take().is_some() || has_leftovers {
            self.machines.rewind(self.held.as_deref());
            self.cut_spools()?;
        }
        Ok(self.held.clone())
    }

    fn cut_spools(&self) -> io::Result<()> {
        let spools = self.held.iter().flat_map(|state| state.spools());
        let sizes: BTreeMap<PathBuf, u64> =
            (spools.map(|of| (self.folder.spool(of.id), of.bytes))).collect();
        for entry in fs::read_dir(self.folder.spools())? {
            let (path, size) = entry.and_then(|of| Ok((of.path(), of.metadata()?.len())))?;
            match sizes.get(&path) {
                Some(&bytes) if size < bytes => return Err(spool::loss(path.display())),
                Some(&bytes) => OpenOptions::new().write(true).open(path)?.set_len(bytes)?,
                None => fs::remove_file(path)?,
            }
        }
        Ok(())
    }

    pub(super) fn end_fetch(
        &mut self,
        state: State,
        written: &BTreeSet<PathBuf>,
    ) -> io::Result<()> {
        if !self.logs.sync_together(written.len()) {
            written.iter().try_for_each(|path| state::sync(path))?;
        }
        state::sync(&self.folder.spools())?;
        state::sync(&self.folder.next())?;
        self.folder.sync()?;
        state.write(&self.folder.fetched())?;
        (self.fetched, self.has_leftovers) = (Some(Arc::new(state)), false);
        Ok(())
    }

    /// Brings the logs to the fetched step. There is no way back from its first rename on.
    pub(super) fn adopt(&mut self) -> io::Result<()> {
        let Some(state) = self.fetched.take() else {
            return Ok(());
        };
        fs::rename(self.folder.fetched(), self.folder.adopting())?;
        self.folder.sync()?;
        self.apply(Arc::clone(&state))?;
        self.machines.advance_shards(&state)
    }

    /// It may be repeated after a crash.
    fn apply(&mut self, state: Arc<State>) -> io::Result<()> {
        let (before, parent) = (self.held.take(), self.parent(&state)?);
        for (partition, _) in before.iter().flat_map(|before| partitions_of(before)) {
            let held = state.logs.get(&LogKey::Partition(partition));
            if held.is_none_or(|held| held.place == Place::Nowhere) {
                self.logs.remove(partition)?;
            }
        }
        let fresh = partitions_of(&state).filter(|of| of.1.place == Place::Log { is_fresh: true });
        for (partition, _) in fresh {
            self.logs.replace(partition, &self.folder.next())?;
        }
        let changed = self.add(&state, &parent)?;
        self.logs.sync(&Vec::from_iter(changed))?;
        for (partition, held) in partitions_of(&state) {
            self.settle(&parent, partition, held)?;
        }
        fs::rename(self.folder.adopting(), self.folder.held())?;
        self.folder.sync()?;
        let kept: BTreeSet<_> = state.spools().map(|spool| spool.id).collect();
        let spools = before.iter().flat_map(|before| before.spools());
        for spool in spools.filter(|spool| !kept.contains(&spool.id)) {
            unless_missing(fs::remove_file(self.folder.spool(spool.id)))?;
        }
        self.held = Some(state);
        self.folder.clear_next()
    }

    /// Appends the additions. Those of a log that turned out to need a fresh copy are left out.
    fn add(&mut self, state: &State, parent: &Image) -> io::Result<BTreeSet<TopicPartition>> {
        let (mut changed, config) = (BTreeSet::new(), &self.restores.0.config);
        let (path, logs) = (self.folder.additions(), &mut self.logs);
        spool::read(&path, 0..state.added_bytes, &mut |key, chunk, _| {
            let place = state.logs.get(&key).map(|held| held.place);
            let (LogKey::Partition(partition), Some(Place::Log { is_fresh: false })) = (key, place)
            else {
                return Ok(());
            };
            let log = logs.open((config, parent), partition).map_err(lost)?;
            let batches = batch::split(chunk.bytes).map_err(spool::loss)?.into_iter();
            let end = log.end_offset();
            let new = batches.filter(|batch| batch.header.next_offset() > end);
            changed.insert(partition);
            let appended = log.append(new.map(|batch| batch.bytes).collect());
            appended.map_err(|error| lost(Restoration::failure(error)))
        })?;
        Ok(changed)
    }

    /// Checks the log's end, and moves its start.
    fn settle(&mut self, parent: &Image, partition: TopicPartition, held: &Held) -> io::Result<()> {
        let log = self.logs.open((&self.restores.0.config, parent), partition);
        let log = log.map_err(lost)?;
        if log.end_offset().0 != held.end {
            let end = held.end;
            return Err(spool::loss(format!("{partition} does not end at {end}")));
        }
        log.trim(Offset(held.start)).map_err(Restoration::failure)
    }

    pub(super) fn tend(&mut self, wall_ms: i64) {
        self.logs.tend(wall_ms);
    }

    /// Leaves the data directory as a restore of the held point does. `image` is the one with which the cluster opens.
    pub(super) fn lay_out(&mut self, groups: &Groups, image: &Image) -> io::Result<()> {
        let state = self.held.clone().ok_or_else(|| spool::loss("no state"))?;
        (self.fetched, self.has_leftovers) = (None, true);
        self.folder.clear_next()?;
        self.lay_out_empty(&state, image)?;
        self.logs.finish()?;
        self.machines.seed(groups, image)?;
        self.lay_out_classic(&state, image)
    }

    /// An empty partition needs a log only if it goes on at a later offset.
    fn lay_out_empty(&mut self, state: &State, image: &Image) -> io::Result<()> {
        let heads = heads_of(state, |log, held| {
            matches!(log, LogKey::Partition(_)) && held.place == Place::Nowhere && held.end > 0
        });
        let (logs, next) = (Vec::from_iter(heads.keys().copied()), self.folder.next());
        if logs.is_empty() {
            return Ok(());
        }
        let contents = (heads, partitions::Inherited::new());
        partitions::layout(&next, &self.restores.0.config, image, contents)?.finish()?;
        for log in logs {
            if let LogKey::Partition(partition) = log {
                self.logs.replace(partition, &next)?;
            }
        }
        self.logs.sync(&[])
    }

    fn lay_out_classic(&self, state: &State, image: &Image) -> io::Result<()> {
        let heads = heads_of(state, |log, held| {
            matches!(log, LogKey::Classic(_)) && held.spool().is_some()
        });
        let spools = heads.keys().filter_map(|log| state.logs.get(log)?.spool());
        let (spools, own) = (Vec::from_iter(spools), &self.restores.0);
        let mut layout = classic::layout(&own.directory, &own.queue_config, image, heads)?;
        for spool in spools {
            let mut take = |log, chunk, is_from_slab| layout.take(log, chunk, is_from_slab);
            spool::read(&self.folder.spool(spool.id), 0..spool.bytes, &mut take)?;
        }
        layout.finish()
    }
}

/// The partitions that have a log.
fn partitions_of(state: &State) -> impl Iterator<Item = (TopicPartition, &Held)> {
    state.logs.iter().filter_map(|(log, held)| match log {
        LogKey::Partition(partition) if held.place != Place::Nowhere => Some((*partition, held)),
        _ => None,
    })
}

fn heads_of(
    state: &State,
    is_wanted: fn(LogKey, &Held) -> bool,
) -> BTreeMap<LogKey, archive::Head> {
    let wanted = state.logs.iter().filter(|of| is_wanted(*of.0, of.1));
    wanted.map(|(log, held)| (*log, held.head())).collect()
}

fn lost(error: io::Error) -> io::Error {
    match error.kind() {
        io::ErrorKind::InvalidData => spool::loss(error),
        _ => error,
    }
}
