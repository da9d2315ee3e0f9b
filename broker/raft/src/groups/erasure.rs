//! What a broker has of a group that it has left goes as a whole: a mark says that it is going, until all is gone.
//! Half of it, such as a log without its snapshot, must never be started.

use std::fs;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use tokio::task::spawn_blocking;

use super::{Durable, Groups};
use crate::GroupId;

/// What is on this broker's disk of a group that does not run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remains {
    Nothing,
    /// It can be started.
    Whole,
    /// An erasure was cut short, and has to be done again before the group is started.
    Part,
}

impl Groups {
    /// Looks at the disk.
    pub fn remains(&self, id: GroupId) -> Remains {
        let Some(durable) = &self.0.durable else {
            return Remains::Nothing;
        };
        let has_voted = durable.wal.log(id).lock().vote().is_some();
        if mark(durable, id).exists() {
            Remains::Part
        } else if has_voted || !matches!(durable.goals.get(id), Ok(None)) {
            Remains::Whole
        } else {
            Remains::Nothing
        }
    }

    /// The shards of which this broker has a log or a vote.
    pub fn stored_shards(&self) -> Vec<model::ShardId> {
        let groups = self.0.durable.iter().flat_map(|of| of.wal.groups());
        let stored = groups.filter(|id| self.remains(*id) != Remains::Nothing);
        let shards = stored.filter_map(|id| id.0.checked_sub(1));
        shards.map(model::ShardId).collect()
    }

    /// Removes the log, vote and snapshot of a group that does not run here, and the directory that its machine
    /// keeps `beside` them. The group must have committed a membership without this broker.
    ///
    /// # Errors
    /// Those of the disk; it may be tried again.
    pub async fn erase(&self, id: GroupId, beside: PathBuf) -> io::Result<()> {
        self.erase_files(id, Some(beside), false).await
    }

    /// A member that `rejoins` must not take its empty log for that of a new group.
    pub(super) async fn erase_files(
        &self,
        id: GroupId,
        beside: Option<PathBuf>,
        rejoins: bool,
    ) -> io::Result<()> {
        let Some(durable) = &self.0.durable else {
            return Ok(());
        };
        tokio::fs::File::create(mark(durable, id)).await?;
        sync_directory(durable.dir.clone()).await?;
        durable.wal.erase(id).await?;
        let (shelf, goals) = (Arc::clone(&durable.shelf), durable.goals.clone());
        let removing = spawn_blocking(move || {
            unless_gone(shelf.remove(id))?;
            if rejoins {
                goals.distrust([id])?;
            } else {
                unless_gone(goals.remove(id))?;
            }
            let Some(beside) = beside else {
                return Ok(());
            };
            unless_gone(fs::remove_dir_all(&beside))?;
            let parent = beside.parent();
            unless_gone(parent.map_or(Ok(()), durable::sync_directory))
        });
        removing.await??;
        tokio::fs::remove_file(mark(durable, id)).await?;
        sync_directory(durable.dir.clone()).await
    }
}

async fn sync_directory(dir: PathBuf) -> io::Result<()> {
    spawn_blocking(move || durable::sync_directory(&dir)).await?
}

fn mark(durable: &Durable, id: GroupId) -> PathBuf {
    durable.dir.join(format!("{}.erasing", id.0))
}

fn unless_gone(removed: io::Result<()>) -> io::Result<()> {
    match removed {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other,
    }
}
