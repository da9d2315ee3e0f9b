//! Keeps the primary's image and its shards replayed, so that a start need not read their spools. Every method blocks.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use broker_metadata::ImageRebuild;
use broker_queue::backup::{RestoredShard, ShardRestorer};
use broker_raft::{End, Groups};
use machine::metadata::image::Image;
use model::ShardId;
use model::archive::LogKey;

use super::super::directory;
use super::spool::{self, Spool};
use super::state::{Folder, Held, State};

pub(super) struct Machines {
    /// The data directory.
    directory: PathBuf,
    restorer: ShardRestorer,
    /// Each state machine is paired with the part of its spool that it has replayed.
    metadata: Option<(Spool, ImageRebuild)>,
    shards: BTreeMap<ShardId, (Spool, RestoredShard)>,
}

impl Machines {
    pub(super) fn new(directory: &Path, config: &broker_queue::Config) -> Self {
        Self {
            directory: directory.to_owned(),
            restorer: ShardRestorer::new(config),
            metadata: None,
            shards: BTreeMap::new(),
        }
    }

    pub(super) fn image(&mut self, held: &Held) -> io::Result<Image> {
        let spool = held.spool().ok_or_else(|| spool::loss("no metadata"))?;
        let before = self.metadata.take().filter(|of| leads_to(of.0, spool));
        let (from, mut rebuild) = match before {
            Some((taken, rebuild)) => (taken.bytes, rebuild),
            None => (0, ImageRebuild::new(end_of(held))),
        };
        rebuild.aim(end_of(held));
        let path = Folder::of(&self.directory).spool(spool.id);
        spool::read(&path, from..spool.bytes, &mut |_, chunk, is_of_base| {
            rebuild.take(chunk.bytes, is_of_base)
        })?;
        let image = rebuild.image()?;
        self.metadata = Some((spool, rebuild));
        Ok(image)
    }

    /// The spools are cut back to this state, so the image must not be ahead of it.
    pub(super) fn rewind(&mut self, state: Option<&State>) {
        let held = state.and_then(|state| state.logs.get(&LogKey::Metadata)?.spool());
        let is_ahead = |taken: Spool| !held.is_some_and(|held| leads_to(taken, held));
        self.metadata.take_if(|of| is_ahead(of.0));
    }

    pub(super) fn advance_shards(&mut self, state: &State) -> io::Result<()> {
        let mut before = std::mem::take(&mut self.shards);
        for (log, held) in &state.logs {
            if let (LogKey::Shard(id), Some(spool)) = (*log, held.spool()) {
                let known = before.remove(&id).filter(|of| leads_to(of.0, spool));
                let shard = self.advance(id, known, (spool, end_of(held)));
                let named =
                    |error: io::Error| io::Error::new(error.kind(), format!("{log}: {error}"));
                self.shards.insert(id, (spool, shard.map_err(named)?));
            }
        }
        let left: Vec<ShardId> = before.into_keys().collect();
        let mut left = left.into_iter();
        left.try_for_each(|id| directory::remove_shard(&self.directory, id))
    }

    fn advance(
        &self,
        id: ShardId,
        known: Option<(Spool, RestoredShard)>,
        (spool, end): (Spool, End),
    ) -> io::Result<RestoredShard> {
        let (from, mut shard) = match known {
            Some((taken, shard)) => (taken.bytes, shard),
            None => (0, self.restorer.begin(&self.directory, id, end)?),
        };
        shard.aim(end);
        let path = Folder::of(&self.directory).spool(spool.id);
        spool::read(&path, from..spool.bytes, &mut |_, chunk, is_of_base| {
            shard.take(chunk.bytes, is_of_base)
        })?;
        shard.arrive().map(|()| shard)
    }

    /// Gives each shard its storage as a group with the members that it has in `image`.
    pub(super) fn seed(&mut self, groups: &Groups, image: &Image) -> io::Result<()> {
        for (id, (_, shard)) in std::mem::take(&mut self.shards) {
            if let Some(placed) = image.shards.get(&id) {
                shard.seed(groups, &placed.members)?;
            }
        }
        Ok(())
    }
}

fn leads_to(taken: Spool, spool: Spool) -> bool {
    taken.id == spool.id && taken.bytes <= spool.bytes
}

fn end_of(held: &Held) -> End {
    End {
        next_index: held.end.cast_unsigned(),
        term: held.epoch.cast_unsigned(),
    }
}
